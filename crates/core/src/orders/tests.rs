use alloc::borrow::ToOwned as _;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use xxhash_rust::xxh3::Xxh3;

use super::*;
use crate::command::{CommandBus, Message as _, Outcome};
use crate::encoding::json::Json;
use crate::{Epoch, Log, NewEvent, Position};

/// The 100,000th event of the shop of seed 42.
const LAST: &str = r#"{"specversion":"1.0","id":"command/order-016916-3/1","source":"/shop","type":"OrderShipped","subject":"order-016916","time":"2026-03-02T19:53:55.234Z","data":{"carrier":"post"}}"#;

fn placed() -> OrderEvent {
    OrderEvent::OrderPlaced { customer: "Ada Okafor".to_owned(), region: "north".to_owned() }
}

fn added() -> OrderEvent {
    OrderEvent::ItemAdded { sku: "tea".to_owned(), quantity: 2, price_cents: 1_290 }
}

fn paid() -> OrderEvent {
    OrderEvent::OrderPaid { method: "card".to_owned(), amount_cents: 2_580 }
}

fn shipped() -> OrderEvent {
    OrderEvent::OrderShipped { carrier: "post".to_owned() }
}

fn cancelled() -> OrderEvent {
    OrderEvent::OrderCancelled { reason: String::new() }
}

fn place() -> OrderCommand {
    OrderCommand::PlaceOrder { customer: "Ada Okafor".to_owned(), region: "north".to_owned() }
}

fn add(quantity: i64, price_cents: i64) -> OrderCommand {
    OrderCommand::AddItem { sku: "tea".to_owned(), quantity, price_cents }
}

fn pay() -> OrderCommand {
    OrderCommand::PayOrder { method: "card".to_owned() }
}

fn ship() -> OrderCommand {
    OrderCommand::ShipOrder { carrier: "post".to_owned() }
}

fn cancel() -> OrderCommand {
    OrderCommand::CancelOrder { reason: String::new() }
}

/// Decides a command after the events of its stream.
fn decide(events: &[OrderEvent], command: OrderCommand) -> Result<Vec<OrderEvent>, String> {
    let mut state = <Orders as Decider>::State::default();
    for event in events {
        Orders.evolve(&mut state, event);
    }
    Orders.decide(&state, command).map_err(|rejection| rejection.to_string())
}

#[test]
fn an_order_is_placed_then_paid_then_shipped() {
    assert_eq!(decide(&[], place()), Ok([placed()].into()));
    assert_eq!(decide(&[placed()], add(2, 1_290)), Ok([added()].into()));
    assert_eq!(decide(&[placed(), added()], pay()), Ok([paid()].into()));
    assert_eq!(decide(&[placed(), added(), paid()], ship()), Ok([shipped()].into()));
}

#[test]
fn an_order_is_paid_with_what_its_items_cost() {
    let expected = OrderEvent::OrderPaid { method: "card".to_owned(), amount_cents: 5_160 };
    assert_eq!(decide(&[placed(), added(), added()], pay()), Ok([expected].into()));
}

#[test]
fn an_order_is_placed_once() {
    let reason = "expected the order to be unknown, found it placed";
    assert_eq!(decide(&[placed()], place()).unwrap_err(), reason);
}

#[test]
fn nothing_is_done_to_an_order_that_was_not_placed() {
    for command in [add(1, 1), pay()] {
        let reason = "expected the order to be placed, found it unknown";
        assert_eq!(decide(&[], command).unwrap_err(), reason);
    }
    let reason = "expected the order to be paid, found it unknown";
    assert_eq!(decide(&[], ship()).unwrap_err(), reason);
    let reason = "expected the order to be placed or paid, found it unknown";
    assert_eq!(decide(&[], cancel()).unwrap_err(), reason);
}

#[test]
fn an_empty_order_is_not_paid() {
    assert_eq!(decide(&[placed()], pay()).unwrap_err(), "an order without items cannot be paid");
}

#[test]
fn a_paid_order_takes_no_items_and_is_not_paid_again() {
    for command in [add(1, 1), pay()] {
        let reason = "expected the order to be placed, found it paid";
        assert_eq!(decide(&[placed(), added(), paid()], command).unwrap_err(), reason);
    }
}

#[test]
fn an_unpaid_order_is_not_shipped() {
    let reason = "expected the order to be paid, found it placed";
    assert_eq!(decide(&[placed(), added()], ship()).unwrap_err(), reason);
}

#[test]
fn an_order_is_cancelled_until_it_is_shipped() {
    assert_eq!(decide(&[placed()], cancel()), Ok([cancelled()].into()));
    assert_eq!(decide(&[placed(), added(), paid()], cancel()), Ok([cancelled()].into()));
    let reason = "expected the order to be placed or paid, found it shipped";
    assert_eq!(decide(&[placed(), added(), paid(), shipped()], cancel()).unwrap_err(), reason);
    let reason = "expected the order to be placed or paid, found it cancelled";
    assert_eq!(decide(&[placed(), cancelled()], cancel()).unwrap_err(), reason);
}

#[test]
fn quantities_and_prices_have_limits() {
    for quantity in [i64::MIN, -1, 0, 1_001] {
        let reason = OrderRejection::Quantity { found: quantity }.to_string();
        assert_eq!(decide(&[placed()], add(quantity, 1)).unwrap_err(), reason);
    }
    for price in [-1, 100_000_001, i64::MAX] {
        let reason = OrderRejection::Price { found: price }.to_string();
        assert_eq!(decide(&[placed()], add(1, price)).unwrap_err(), reason);
    }
}

#[test]
fn required_texts_may_not_be_empty() {
    let nobody = OrderCommand::PlaceOrder { customer: " ".to_owned(), region: "north".to_owned() };
    assert_eq!(decide(&[], nobody).unwrap_err(), "expected a customer, found an empty text");
    let nothing = OrderCommand::AddItem { sku: String::new(), quantity: 1, price_cents: 1 };
    assert_eq!(decide(&[placed()], nothing).unwrap_err(), "expected a sku, found an empty text");
}

#[test]
fn commands_and_events_are_read_back_as_they_were_written() {
    for command in [place(), add(2, 1_290), pay(), ship(), cancel()] {
        let data = command.data();
        let read = OrderCommand::read(command.type_name(), Json::parse(&data).unwrap());
        assert_eq!(read, Ok(command));
    }
    for event in [placed(), added(), paid(), shipped(), cancelled()] {
        let data = event.data();
        let read = OrderEvent::read(event.type_name(), Json::parse(&data).unwrap());
        assert_eq!(read, Ok(event));
    }
}

#[test]
fn dispatching_the_generated_commands_gives_the_generated_events() {
    let mut bus = CommandBus::new();
    bus.register(Orders).unwrap();
    let mut log = Log::new();
    for generated in OrderStream::new(3).take(600) {
        let command = generated.to_command();
        let epoch = Epoch::new(1);
        let outcome = bus.dispatch(&mut log, epoch, generated.time, &command).unwrap();
        assert!(matches!(outcome, Outcome::Accepted { .. }), "{generated:?}: {outcome:?}");
    }
    let dispatched: Vec<NewEvent> = log.after(Position::START).map(|e| e.to_new()).collect();
    let generated: Vec<NewEvent> = OrderStream::new(3).events().take(600).collect();
    assert_eq!(dispatched, generated);
}

#[test]
fn another_seed_generates_another_shop() {
    let events = |seed| OrderStream::new(seed).events().take(20).collect::<Vec<_>>();
    assert_eq!(events(1), events(1));
    assert_ne!(events(1), events(2));
}

/// The expected values are fixed, so that no platform and no change generates another shop
/// unnoticed: digests in other tests depend on it.
#[test]
fn the_generated_shop_stays_the_same() {
    let mut hasher = Xxh3::new();
    let mut last = String::new();
    for event in OrderStream::new(42).events().take(100_000) {
        last = event.to_json();
        hasher.update(last.as_bytes());
    }
    assert_eq!(last, LAST);
    assert_eq!(format!("{:032x}", hasher.digest128()), "e36c78535c48eb995ccbb46b09fe54b1");
}

#[test]
fn the_generated_shop_is_realistic() {
    let generated: Vec<Generated> = OrderStream::new(42).take(60_000).collect();
    assert!(generated.is_sorted_by_key(|one| one.time));
    let mut types: BTreeMap<&str, usize> = BTreeMap::new();
    let mut customers: BTreeMap<&str, usize> = BTreeMap::new();
    let mut regions = BTreeSet::new();
    let mut minutes: BTreeMap<i64, usize> = BTreeMap::new();
    for one in &generated {
        *types.entry(one.event.type_name()).or_default() += 1;
        if let OrderEvent::OrderPlaced { customer, region } = &one.event {
            *customers.entry(customer).or_default() += 1;
            regions.insert(region.as_str());
            *minutes.entry(one.time.millis() / 60_000).or_default() += 1;
        }
    }
    let orders = types["OrderPlaced"];
    assert_eq!(types.len(), 5);
    assert_eq!(regions.len(), 5);
    assert!(types["ItemAdded"] > 2 * orders, "{types:?}");
    assert!((orders / 20..orders / 6).contains(&types["OrderCancelled"]), "{types:?}");
    let most = customers.values().max().unwrap();
    assert!(*most > 40 * orders / customers.len(), "one in {} customers: {most}", customers.len());
    let mut busy: Vec<usize> = minutes.into_values().collect();
    busy.sort_unstable();
    assert!(*busy.last().unwrap() > 8 * busy[busy.len() / 2], "{busy:?}");
}

#[test]
fn customers_have_different_names() {
    let names: BTreeSet<_> = (0..catalogue::CUSTOMERS).map(catalogue::customer).collect();
    assert_eq!(names.len(), catalogue::CUSTOMERS);
}
