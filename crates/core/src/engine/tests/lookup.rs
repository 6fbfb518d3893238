//! A decider misses no row because of the way in which a value is written.

use alloc::format;
use alloc::string::ToString as _;
use alloc::vec;

use super::stale::append;
use super::{definitions, query, table};
use crate::command::{LookupError, RowRange};
use crate::{
    ColumnDefinition, ColumnType, Engine, IndexDefinition, RangeScan, Rng, Value, ViewDefinition,
};

/// Returns an engine with a row for each key and value, which are given as JSON.
fn engine(rows: &[(&str, &str)]) -> Engine {
    let view = table("data.k", &[("Set", &["set v = data.v"]), ("Add", &["add v = data.v"])]);
    let mut engine = Engine::default();
    engine.define(&definitions(&[("t", view)])).unwrap();
    for (key, value) in rows {
        append(&mut engine, "Set", "s", &format!(r#""k":{key},"v":{value}"#));
    }
    engine
}

#[test]
fn a_key_finds_the_row_that_equals_finds() {
    let moment = r#""2026-02-01T09:00:00.000Z""#;
    let engine =
        engine(&[(r#""42""#, "1"), ("7", "2"), ("8", "3"), (r#""8""#, "4"), (moment, "5")]);
    let found = |key| engine.row_with("t", &[key]).unwrap().map(|row| row.cells[1].to_string());

    assert_eq!(found(Value::Int(42)).as_deref(), Some("1"));
    assert_eq!(found(Value::text("7")).as_deref(), Some("2"));
    assert_eq!(found(Value::Int(8)).as_deref(), Some("4"));
    assert_eq!(found(Value::text("8")).as_deref(), Some("4"));
    assert_eq!(found(Value::text("2026-02-01T10:00:00+01:00")).as_deref(), Some("5"));
    assert_eq!(found(Value::text("007")), None);
}

#[test]
fn a_row_is_stale_under_either_spelling_of_its_key() {
    let mut engine = engine(&[(r#""42""#, "1")]);
    append(&mut engine, "Add", "s", r#""k":"42","v":"x""#);

    let error = engine.row_with("t", &[Value::Int(42)]).unwrap_err();

    assert_eq!(
        error.to_string(),
        "a row of `t` is stale, since the view `t` has quarantined event #2"
    );
}

#[test]
fn a_range_that_would_order_a_number_and_a_word_gives_no_rows() {
    let mut engine = engine(&[("1", "9"), ("2", r#""9.50""#), ("3", r#""noon""#), ("4", "null")]);
    let mixed = || Err(true);
    let row = |key| RowRange::new("t").eq("k", key);

    for (range, expected) in [
        (row(1).lt("v", 12), Ok(1)),
        (row(2).lt("v", 12), Ok(1)),
        (row(2).lt("v", 9), Ok(0)),
        (row(3).gt("v", "evening"), Ok(1)),
        (row(3).gt("v", "teatime"), Ok(0)),
        (row(4).lt("v", 12), Ok(0)),
        (row(3).lt("v", 12), mixed()),
        (row(3).gte("v", 12), mixed()),
        (row(1).lte("v", "noon"), mixed()),
        (row(1).gt("v", "noon"), mixed()),
    ] {
        let found = engine.rows_in(&range).map(|rows| rows.len());
        let found = found.map_err(|error| error.to_string().contains("found 'noon'"));
        assert_eq!(found, expected, "{range:?}");
    }
}

#[test]
fn a_bound_is_read_as_its_column_reads_values() {
    let ViewDefinition::Table(mut view) = table("data.k", &[("Set", &["set v = data.v"])]) else {
        unreachable!()
    };
    view.columns = vec![(
        "v".into(),
        ColumnDefinition { column_type: Some(ColumnType::Time), ..ColumnDefinition::default() },
    )];
    let mut engine = Engine::default();
    engine.define(&definitions(&[("t", ViewDefinition::Table(view))])).unwrap();
    append(&mut engine, "Set", "s", r#""k":1,"v":"2027-03-01T12:00:00Z""#);
    let refused = || Err(LookupError::BoundType { column: "v".into(), expected: ColumnType::Time });

    for (bound, expected) in [
        (Value::text("Mon, 01 Mar 2027 10:30:00 GMT"), Ok(1)),
        (Value::text("2027/03/01 10:30:00 +00:00"), Ok(1)),
        (Value::text("20270301T123000Z"), Ok(0)),
        (Value::text(""), refused()),
        (Value::Int(5), refused()),
    ] {
        let range = RowRange::new("t").eq("k", 1).gt("v", bound);
        assert_eq!(engine.rows_in(&range).map(|rows| rows.len()), expected, "{range:?}");
    }
}

/// Returns an engine whose view `t` has an index of `room` and `v`, and is sorted in `sorted`.
fn indexed_engine() -> Engine {
    let clauses: &[(&str, &[&str])] = &[
        ("Set", &["set room = data.room", "set v = data.v", "set w = data.w"]),
        ("Remove", &["delete"]),
    ];
    let sorted = query("SELECT k, room, v FROM t ORDER BY w DESC");
    let mut engine = Engine::default();
    engine.define(&definitions(&[("t", table("data.k", clauses)), ("sorted", sorted)])).unwrap();
    for view in ["t", "sorted"] {
        let columns = vec!["room".into(), "v".into()];
        engine
            .add_index(&IndexDefinition { view: view.into(), columns, is_unique: false })
            .unwrap();
    }
    engine
}

#[test]
fn a_range_in_steps_has_the_latest_rows_whatever_changes_between_the_steps() {
    let ranges = [
        RowRange::new("t").eq("room", 1).gt("w", 40).limit(1),
        RowRange::new("t").eq("room", 0).lt("v", 90).order("w DESC").limit(3),
        RowRange::new("t").gte("room", 0).gt("w", 95),
        RowRange::new("sorted").eq("room", 1).gt("v", 10).limit(2),
    ];
    for seed in 0..6 {
        let mut rng = Rng::new(seed);
        let mut engine = indexed_engine();
        let mut change = |engine: &mut Engine, removals: u64| {
            let [k, room, v, w] = [600, 2, 100, 100].map(|bound| rng.below(bound));
            let event_type = if rng.below(100) < removals { "Remove" } else { "Set" };
            append(engine, event_type, "s", &format!(r#""k":{k},"room":{room},"v":{v},"w":{w}"#));
        };
        (0..1_000).for_each(|_| change(&mut engine, 0));
        let mut scans = ranges.each_ref().map(|_| RangeScan::default());
        let mut compared = [0; 4];
        for round in 0..150 {
            // Later, most rows go, and with them all that a scan has retained.
            (0..12).for_each(|_| change(&mut engine, if round < 40 { 10 } else { 95 }));
            for ((range, scan), count) in ranges.iter().zip(&mut scans).zip(&mut compared) {
                if let Some(rows) = engine.rows_in_steps(range, scan, 50).unwrap() {
                    assert_eq!(rows, engine.scan_range(range).unwrap(), "seed {seed}: {range:?}");
                    *count += 1;
                }
            }
        }
        assert!(compared.iter().all(|count| (100..150).contains(count)), "{compared:?}");
    }
}

#[test]
fn the_next_booking_is_found_in_the_index_however_many_there_are() {
    let mut engine = indexed_engine();
    for hour in 0..500 {
        append(&mut engine, "Set", "s", &format!(r#""k":{hour},"room":"attic","v":{hour},"w":0"#));
    }
    let room = || RowRange::new("t").eq("room", "attic");

    for hour in [0, 250, 900] {
        let next = room().gt("v", hour).order("v").limit(1);
        assert!(engine.query(&next.read(), None).unwrap().explain.examined <= 2);
        assert!(!engine.is_long_range(&next, 100));
    }
    assert!(engine.is_long_range(&room().lt("v", 900).gt("w", 900).limit(1), 100));
}
