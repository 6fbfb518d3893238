use everview_core::{Engine, Epoch, NewEvent};
use everview_protocol::inquiry::row::{history, why};
use everview_protocol::session::{HistoryQuery, WhyQuery};
use everview_sync::definitions;

use super::*;

const VIEWS: &str = r#"
[views.trips]
key = "subject"
on.Began.set = { team = "'red'", began = "position" }
on.Ended.set = { ended = "position" }
[views.teams]
sql = "SELECT team, AVG(ended - began) AS length FROM trips GROUP BY team"
[views.longest]
sql = "SELECT MAX(length) AS length FROM teams"
"#;

/// Returns an engine after three trips of two events each.
fn trips() -> Engine {
    let mut engine = Engine::default();
    engine.define(&definitions::parse(VIEWS).unwrap()).unwrap();
    for event_type in ["Began", "Ended"] {
        for trip in ["a", "b", "c"] {
            let event = NewEvent {
                id: format!("{event_type}-{trip}"),
                source: "/test".into(),
                event_type: event_type.into(),
                subject: trip.into(),
                time: None,
                data: "{}".into(),
                attributes: Vec::new(),
            };
            engine.append(Epoch::new(1), &event).unwrap();
        }
    }
    engine
}

/// Explains a length after these trips.
fn explained(view: &str, key: &str) -> WhyPage {
    let query = WhyQuery { view: view.into(), key: key.into(), column: Some("length".into()) };
    why(&mut trips(), &query).unwrap()
}

#[test]
fn an_event_that_wrote_several_source_cells_is_listed_once() {
    let why = explained("teams", "red");

    let positions: Vec<_> = why.causes.iter().map(|cause| cause.position).collect();
    assert_eq!(positions, [6, 5, 4, 3, 2, 1]);
    assert_eq!(computation(&why, ""), "Computed from 3 rows.");
    assert!(has_all_events(&why));
}

#[test]
fn the_events_behind_computed_rows_are_not_taken_for_complete() {
    assert!(!has_all_events(&explained("longest", "")));
}

#[test]
fn only_a_plain_aggregate_is_named() {
    let named = |item| aggregate(&format!("SELECT COUNT(*) AS n2,\n  {item} AS n\nFROM t"), "n");

    assert_eq!(named("SUM(a * b)"), Some("Sum of"));
    assert_eq!(named("avg(a)"), Some("Average of"));
    for item in
        ["SUM(a) / SUM(b)", "2 * SUM(a)", "MAX(a, b)", "MAX(a, SUM(b))", "COUNT(DISTINCT a)"]
    {
        assert_eq!(named(item), None, "{item}");
    }
}

#[test]
fn causes_and_history_are_one_list_with_each_event_once() {
    let mut engine = trips();
    let (view, key) = ("teams".to_owned(), "red".to_owned());
    let query = HistoryQuery { view, key, before: None, count: 2 };
    let history = history(&mut engine, &query).unwrap().versions;
    let causes = explained("teams", "red").causes;

    let events = row_events(&causes, &history, "length");

    let listed: Vec<_> = events.iter().map(|it| (it.position, &*it.cells[0].column)).collect();
    // The row came with the first event, and got its length with the fourth.
    assert_eq!(
        listed,
        [(6, "ended"), (5, "ended"), (4, "length"), (3, "began"), (2, "began"), (1, "team")]
    );
}
