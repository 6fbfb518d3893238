//! Events that each have a type of their own.

use std::time::Instant;

use everview_core::{Engine, Epoch, NewEvent};
use everview_sync::definitions::parse;

/// Reading is the yardstick, so that the speed of the machine does not count. A search that compares
/// each type with each other one takes many times as long.
#[test]
fn names_are_checked_against_many_types_sooner_than_the_events_are_read() {
    let views = r#"views.a = { key = "subject", on."*".add = { total = "data.amuont" } }"#;
    let mut engine = Engine::default();
    engine.define(&parse(views).unwrap()).unwrap();
    let start = Instant::now();
    for number in 0..30_000 {
        let event = NewEvent {
            id: number.to_string(),
            source: "/test".into(),
            event_type: format!("T{number}"),
            subject: "s".into(),
            time: None,
            data: r#"{"amount":1}"#.into(),
            attributes: Vec::new(),
        };
        engine.append(Epoch::new(1), &event).unwrap();
    }
    let reading = start.elapsed();
    let is_sooner = |_| {
        let start = Instant::now();
        // Of so many events without a shape, too few are read to be sure that none has the field.
        assert!(engine.unmatched().is_empty());
        start.elapsed() < reading
    };
    assert!((0..5).any(is_sooner), "reading took {reading:?}");
}
