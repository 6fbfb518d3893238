//! Generates the commands of a busy shop from a seed.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::catalogue::{
    ARTICLES, CARRIERS, CUSTOMERS, METHODS, REASONS, REGIONS, Zipf, customer, pick,
};
use super::{OrderCommand, OrderEvent, Orders};
use crate::command::{Command, Decider as _, Message as _};
use crate::{NewEvent, Rng, Timestamp};

/// 2026-03-02T08:00:00Z, a Monday morning.
const OPENING: Timestamp = Timestamp::from_millis(1_772_438_400_000);

const SECOND: u64 = 1_000;
const MINUTE: u64 = 60 * SECOND;

/// A command of the generated shop, with its time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Generated {
    /// The time.
    pub time: Timestamp,
    /// The stream of the order.
    pub stream: String,
    /// The number of earlier commands for the order.
    pub version: u64,
    /// The command.
    pub command: OrderCommand,
    /// The event that it causes. The rules allow every generated command.
    pub event: OrderEvent,
}

impl Generated {
    /// Returns the command for a command bus. It has a key, so it can safely be sent twice.
    pub fn to_command(&self) -> Command {
        let Self { stream, version, .. } = self;
        Command::new(stream.clone(), &self.command).with_key(format!("{stream}-{version}"))
    }

    /// Returns the event with the id that a command bus would give it.
    pub fn to_event(&self) -> NewEvent {
        let Self { stream, version, .. } = self;
        NewEvent {
            id: format!("command/{stream}-{version}/1"),
            source: Orders::SOURCE.into(),
            event_type: self.event.type_name().into(),
            subject: stream.clone(),
            time: Some(self.time),
            data: self.event.data(),
            attributes: Vec::new(),
        }
    }
}

/// The commands of a generated shop, in order of time and without end.
///
/// A few customers buy much and many little. Orders come in bursts. Some are paid late, and some
/// are cancelled. The same seed gives the same commands on every platform.
///
/// ```
/// use everview_core::orders::OrderStream;
///
/// let first = OrderStream::new(7).next().unwrap();
/// assert_eq!(first.stream, "order-000001");
/// assert_eq!(OrderStream::new(7).next(), Some(first));
/// ```
#[derive(Debug, Clone)]
pub struct OrderStream {
    rng: Rng,
    customers: Zipf,
    articles: Zipf,
    /// The time of the next new order, in milliseconds.
    next_order: i64,
    /// The number of orders that are left in the current burst.
    burst: u64,
    orders: u64,
    /// The next step of each open order, by time and number.
    open: BTreeMap<(i64, u64), OpenOrder>,
}

#[derive(Debug, Clone, Copy)]
struct OpenOrder {
    next: OrderStep,
    version: u64,
    total_cents: i64,
}

#[derive(Debug, Clone, Copy)]
enum OrderStep {
    /// Adds an item, and `more` after it.
    Add {
        more: u64,
    },
    Pay,
    Ship,
    Cancel,
}

impl OrderStream {
    /// Creates the shop of this seed.
    pub fn new(seed: u64) -> Self {
        Self {
            rng: Rng::new(seed),
            customers: Zipf::new(CUSTOMERS),
            articles: Zipf::new(ARTICLES.len()),
            next_order: OPENING.millis(),
            burst: 0,
            orders: 0,
            open: BTreeMap::new(),
        }
    }

    /// Returns the events that the commands cause.
    pub fn events(self) -> OrderEvents {
        OrderEvents(self)
    }

    fn place(&mut self) -> Generated {
        let time = self.next_order;
        self.orders += 1;
        if self.burst == 0 && self.rng.chance(4_000) {
            self.burst = self.rng.between(40, 300);
        }
        let mean = if self.burst == 0 { 4 * SECOND } else { SECOND / 8 };
        self.burst = self.burst.saturating_sub(1);
        self.next_order = self.later(time, 1, 2 * mean);

        let [first, last] = customer(self.customers.draw(&mut self.rng));
        let customer = format!("{first} {last}");
        let region = String::from(self.region());
        let more = self.rng.below(3) + self.rng.below(3);
        let order = OpenOrder { next: OrderStep::Add { more }, version: 0, total_cents: 0 };
        let command =
            OrderCommand::PlaceOrder { customer: customer.clone(), region: region.clone() };
        let event = OrderEvent::OrderPlaced { customer, region };
        let number = self.orders;
        self.generated(time, number, order, command, event, Some(order.next))
    }

    fn step(&mut self, time: i64, number: u64, mut order: OpenOrder) -> Generated {
        let (command, event, next) = match order.next {
            OrderStep::Add { more } => {
                let (article, price) = ARTICLES[self.articles.draw(&mut self.rng)];
                let sku = String::from(article);
                let quantity = i64::from(self.rng.chance(250_000)) * self.small() + 1;
                let price_cents = price.cast_signed();
                order.total_cents += quantity * price_cents;
                let command = OrderCommand::AddItem { sku: sku.clone(), quantity, price_cents };
                let event = OrderEvent::ItemAdded { sku, quantity, price_cents };
                (command, event, Some(self.after_item(more)))
            }
            OrderStep::Pay => {
                let method = String::from(pick(&mut self.rng, &METHODS));
                let amount_cents = order.total_cents;
                let command = OrderCommand::PayOrder { method: method.clone() };
                let event = OrderEvent::OrderPaid { method, amount_cents };
                let next =
                    if self.rng.chance(30_000) { OrderStep::Cancel } else { OrderStep::Ship };
                (command, event, Some(next))
            }
            OrderStep::Ship => {
                let carrier = String::from(pick(&mut self.rng, &CARRIERS));
                let command = OrderCommand::ShipOrder { carrier: carrier.clone() };
                (command, OrderEvent::OrderShipped { carrier }, None)
            }
            OrderStep::Cancel => {
                let reason = String::from(pick(&mut self.rng, &REASONS));
                let command = OrderCommand::CancelOrder { reason: reason.clone() };
                (command, OrderEvent::OrderCancelled { reason }, None)
            }
        };
        self.generated(time, number, order, command, event, next)
    }

    fn after_item(&mut self, more: u64) -> OrderStep {
        match more.checked_sub(1) {
            Some(more) => OrderStep::Add { more },
            None if self.rng.chance(70_000) => OrderStep::Cancel,
            None => OrderStep::Pay,
        }
    }

    /// Returns one command, and schedules the next step of its order.
    fn generated(
        &mut self,
        time: i64,
        number: u64,
        order: OpenOrder,
        command: OrderCommand,
        event: OrderEvent,
        next: Option<OrderStep>,
    ) -> Generated {
        if let Some(next) = next {
            let then = self.time_of(time, next);
            let order = OpenOrder { next, version: order.version + 1, ..order };
            self.open.insert((then, number), order);
        }
        let time = Timestamp::from_millis(time);
        let stream = format!("order-{number:06}");
        Generated { time, stream, version: order.version, command, event }
    }

    fn time_of(&mut self, now: i64, step: OrderStep) -> i64 {
        match step {
            OrderStep::Add { .. } => self.later(now, SECOND / 2, 15 * SECOND),
            OrderStep::Pay if self.rng.chance(150_000) => self.later(now, 5 * MINUTE, 90 * MINUTE),
            OrderStep::Pay => self.later(now, 3 * SECOND, 2 * MINUTE),
            OrderStep::Ship => self.later(now, MINUTE, 20 * MINUTE),
            OrderStep::Cancel => self.later(now, 10 * SECOND, 12 * MINUTE),
        }
    }

    fn later(&mut self, now: i64, min: u64, max: u64) -> i64 {
        now + self.rng.between(min, max).cast_signed()
    }

    fn small(&mut self) -> i64 {
        self.rng.between(1, 4).cast_signed()
    }

    fn region(&mut self) -> &'static str {
        let drawn = self.rng.below(REGIONS.iter().map(|(_, share)| share).sum());
        let mut sum = 0;
        let found = REGIONS.iter().find(|(_, share)| {
            sum += share;
            drawn < sum
        });
        found.map_or(REGIONS[0].0, |(region, _)| region)
    }
}

impl Iterator for OrderStream {
    type Item = Generated;

    fn next(&mut self) -> Option<Generated> {
        let is_due = |&(time, _): &(i64, u64)| time < self.next_order;
        if self.open.first_key_value().is_some_and(|(place, _)| is_due(place)) {
            let ((time, number), order) = self.open.pop_first()?;
            return Some(self.step(time, number, order));
        }
        Some(self.place())
    }
}

/// The events of a generated shop, without end; see [`OrderStream`].
///
/// ```
/// use everview_core::orders::OrderStream;
/// use everview::engine::{Epoch, Log};
///
/// let mut log = Log::new();
/// for event in OrderStream::new(7).events().take(1_000) {
///     log.append(Epoch::new(1), &event)?;
/// }
/// assert_eq!(log.head().get(), 1_000);
/// # Ok::<(), everview_core::AppendError>(())
/// ```
#[derive(Debug, Clone)]
pub struct OrderEvents(OrderStream);

impl Iterator for OrderEvents {
    type Item = NewEvent;

    fn next(&mut self) -> Option<NewEvent> {
        self.0.next().map(|generated| generated.to_event())
    }
}
