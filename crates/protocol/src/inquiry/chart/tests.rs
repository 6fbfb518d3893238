use crate::session::ChartQuery;
use everview_core::orders::{OrderStream, VIEWS};
use everview_core::{Engine, Format, Limits, Mapping, Reader};
use everview_sync::definitions;

use super::chart;

fn engine() -> Engine {
    let mut engine = Engine::default();
    engine.define(&definitions::parse(VIEWS).unwrap()).unwrap();
    let events = OrderStream::new(3).events().take(3_000);
    let text: String = events.map(|event| event.to_json() + "\n").collect();
    let mut reader =
        Reader::new(Format::Ndjson, &Mapping::cloud_events(), "/t", Limits::default()).unwrap();
    engine.read(&mut reader, text.as_bytes());
    engine.finish(&mut reader);
    engine
}

fn query(view: &str, column: Option<&str>) -> ChartQuery {
    ChartQuery { view: view.into(), column: column.map(Into::into) }
}

#[test]
fn rows_with_times_are_drawn_over_time() {
    let page = chart(&engine(), &query("orders_per_minute", None)).unwrap();
    assert_eq!((page.column.as_str(), page.unit_ms), ("orders", Some(60_000)));
    assert!(page.bars.is_sorted_by_key(|bar| bar.time_ms));
    assert_eq!(page.bars[0].key, "2026-03-02T08:00");
}

#[test]
fn other_rows_are_drawn_with_the_longest_bar_first() {
    let engine = engine();
    let page = chart(&engine, &query("revenue_by_region", Some("revenue_cents"))).unwrap();
    assert_eq!((page.column.as_str(), page.unit_ms, page.rest), ("revenue_cents", None, 0));
    assert!(page.bars.is_sorted_by(|one, other| other.value <= one.value));
    let other = chart(&engine, &query("top_customers", Some("customer"))).unwrap();
    assert_eq!((other.column.as_str(), other.bars.len()), ("orders", 10), "a name is no number");
}

#[test]
fn a_row_for_each_of_many_streams_gives_no_chart() {
    assert_eq!(chart(&engine(), &query("orders", Some("items"))), None);
}

#[test]
fn a_view_that_is_not_there_has_no_chart() {
    assert_eq!(chart(&engine(), &query("nothing", None)), None);
}

#[test]
fn a_bar_is_named_by_all_the_columns_that_tell_its_row_apart() {
    let mut engine = engine();
    let sql = "SELECT region, status, count(*) AS n FROM orders GROUP BY region, status";
    let views = format!("{VIEWS}\n[views.both]\nsql = \"{sql}\"\n");
    engine.define(&definitions::parse(&views).unwrap()).unwrap();
    let page = chart(&engine, &query("both", None)).unwrap();
    assert!(page.bars.iter().any(|bar| bar.label == "north, paid"), "{page:?}");
}

#[test]
fn the_bar_of_an_event_is_not_named_by_a_bare_position() {
    let mut engine = engine();
    let views = "[views.records]\nkey = \"position\"\non.\"*\".set = { amount = \"position\" }\n";
    engine.define(&definitions::parse(views).unwrap()).unwrap();
    let page = chart(&engine, &query("records", None)).unwrap();
    assert_eq!(page.bars[0].label, "Event #3000");
}

#[test]
fn amounts_in_several_currencies_are_not_compared_even_if_their_column_is_chosen() {
    let mut engine = engine();
    let sql = "SELECT CASE WHEN region = 'north' THEN 'JPY' ELSE 'USD' END AS currency, \
               sum(revenue_cents) AS amount FROM revenue_by_region GROUP BY 1";
    let views = format!("{VIEWS}\n[views.sums]\nsql = \"{sql}\"\n");
    engine.define(&definitions::parse(&views).unwrap()).unwrap();
    assert_eq!(chart(&engine, &query("sums", Some("amount"))), None);
}
