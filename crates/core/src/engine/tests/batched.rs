//! Views that take their events in batches.

use alloc::collections::BTreeMap;
use alloc::rc::Rc;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use alloc::{format, vec};

use super::{EVENTS, definitions, feed, orders, query, rows};
use crate::encoding::json::Json;
use crate::projection::{AnyProjector, ProjectorInput, Rows};
use crate::value::cell::Cell;
use crate::{
    BatchProjector, Engine, Event, IndexDefinition, Position, ProjectError, Read, RestoreError,
    Row, RowChange, Value,
};

/// Transfers between accounts. A further account, `all`, sums up the amounts.
const MOVES: [(&str, &str, &str); 9] = [
    ("Moved", "x", r#"{"from":"a","to":"b","amount":5}"#),
    ("Moved", "y", r#"{"from":"b","to":"c","amount":1}"#),
    ("Moved", "x", r#"{"from":"a","to":"b","amount":"?"}"#),
    ("Unheard", "x", "{}"),
    ("Moved", "x", r#"{"from":"c","to":"b","amount":3}"#),
    ("Closed", "y", r#"{"account":"c"}"#),
    ("Moved", "z", r#"{"from":"c","to":"a","amount":2}"#),
    ("Wide", "y", "{}"),
    ("Moved", "z", r#"{"from":"a","to":"a","amount":4}"#),
];

fn amount(row: Option<&Row>) -> i64 {
    match row.map(|row| &row[1]) {
        Some(Value::Int(amount)) => *amount,
        _ => 0,
    }
}

/// Returns the changes of one event. `row` returns the rows before it.
fn account(
    event: &Event<'_>,
    row: &dyn Fn(&[Value]) -> Option<Row>,
) -> Result<Vec<RowChange>, ProjectError> {
    let data = Json::parse(&event.data).unwrap();
    let text = |field| data.get(field).and_then(Json::as_str).unwrap_or_default();
    let set = |name: &str, amount: i64| RowChange {
        key: vec![name.into()],
        values: Some(vec![amount.into()]),
    };
    match event.event_type {
        "Closed" => Ok(vec![RowChange { key: vec![(&*text("account")).into()], values: None }]),
        "Wide" => Ok(vec![RowChange { key: vec!["c".into()], values: Some(vec![]) }]),
        _ => {
            let by = data.get("amount").and_then(Json::as_i64);
            let by = by.ok_or_else(|| ProjectError::Refused("no amount".into()))?;
            let now = |name: &str| amount(row(&[name.into()]).as_ref());
            let from = text("from");
            let to = text("to");
            let all = "all";
            let mut changes = vec![set(&from, now(&from) - by)];
            let so_far = if from == to { now(&from) - by } else { now(&to) };
            changes.push(set(&to, so_far + by));
            changes.push(set(all, now(all) + by));
            Ok(changes)
        }
    }
}

const TYPES: &[&str] = &["Moved", "Closed", "Wide"];

#[derive(Debug)]
struct BatchedAccounts;

impl BatchProjector for BatchedAccounts {
    fn key(&self) -> Vec<String> {
        vec!["name".into()]
    }

    fn columns(&self) -> Vec<String> {
        vec!["amount".into()]
    }

    fn reads(&self, event_type: &str) -> bool {
        TYPES.contains(&event_type)
    }

    fn project(
        &self,
        events: &[Event<'_>],
        row: &dyn Fn(&[Value]) -> Option<Row>,
    ) -> Vec<Result<Vec<RowChange>, ProjectError>> {
        let mut seen: BTreeMap<Vec<Value>, Option<Row>> = BTreeMap::new();
        let mut refused = Vec::new();
        let mut answers = Vec::new();
        for event in events {
            if refused.contains(&event.subject) {
                answers.push(Ok(Vec::new()));
                continue;
            }
            let answer = account(event, &|key| match seen.get(key) {
                Some(known) => known.clone(),
                None => row(key),
            });
            match &answer {
                Ok(changes) => {
                    for RowChange { key, values } in changes {
                        let row = values.as_ref().map(|row| [&**key, &**row].concat().into());
                        seen.insert(key.clone(), row);
                    }
                }
                Err(_) => refused.push(event.subject),
            }
            answers.push(answer);
        }
        answers
    }
}

impl Rows<'_> {
    /// Returns a row with all its columns, those of the key first.
    fn get(&self, key: &[Value]) -> Option<Row> {
        let slot = self.recorder.table.find_values(key, self.dictionary)?;
        Some(self.dictionary.values(self.recorder.table.row(slot)?))
    }

    /// Writes the row with this key. `values` are those of the other columns.
    pub(super) fn put(&mut self, key: &[Value], values: &[Value]) -> Result<(), ProjectError> {
        let expected = self.recorder.table.columns.len();
        let found = key.len() + values.len();
        if key.len() != self.recorder.table.key_width() || found != expected {
            return Err(ProjectError::Width { expected, found });
        }
        let mut row: Vec<Cell> =
            key.iter().map(|value| self.dictionary.cell(&value.canonical())).collect();
        let slot = self.recorder.table.slot(&row);
        row.extend(values.iter().map(|value| self.dictionary.cell(value)));
        self.recorder.put(slot, Some(&row));
        Ok(())
    }

    /// Removes a row, if it is there.
    fn remove(&mut self, key: &[Value]) {
        if let Some(slot) = self.recorder.table.find_values(key, self.dictionary) {
            self.recorder.put(slot, None);
        }
    }
}

/// The same view, event by event.
#[derive(Debug)]
struct OneByOne;

impl AnyProjector for OneByOne {
    fn columns(&self) -> Vec<String> {
        vec!["name".into(), "amount".into()]
    }

    fn key_columns(&self) -> usize {
        1
    }

    fn event_types(&self) -> &[&'static str] {
        TYPES
    }

    fn aliases(&self) -> &[&'static str] {
        &[]
    }

    fn fold(
        &self,
        _: usize,
        input: &ProjectorInput<'_>,
        mut rows: Rows<'_>,
    ) -> Result<(), ProjectError> {
        let changes = input.with_event(|event| account(event, &|key| rows.get(key))).unwrap()?;
        for RowChange { key, values } in changes {
            match values {
                Some(values) => rows.put(&key, &values)?,
                None => rows.remove(&key),
            }
        }
        Ok(())
    }
}

fn views() -> crate::Definitions {
    definitions(&[
        ("total", query("SELECT SUM(amount) AS amount, COUNT(*) AS n FROM accounts")),
        ("orders", orders()),
    ])
}

fn events() -> Vec<(&'static str, &'static str, &'static str)> {
    MOVES.iter().chain(&EVENTS).copied().collect()
}

/// An engine whose view takes the events in batches.
fn batched(events: &[(&str, &str, &str)]) -> Engine {
    let mut engine = Engine::default();
    feed(&mut engine, events);
    engine.register_batched("accounts", BatchedAccounts).unwrap();
    engine.define(&views()).unwrap();
    engine
}

fn one_by_one(events: &[(&str, &str, &str)]) -> Engine {
    let mut engine = Engine::default();
    engine.add_projector("accounts", Rc::new(OneByOne)).unwrap();
    engine.define(&views()).unwrap();
    feed(&mut engine, events);
    engine
}

fn quarantine(engine: &Engine) -> Vec<String> {
    let line = |refused: &crate::Quarantined| {
        format!("{} {}: {}", refused.view, refused.position, refused.error)
    };
    engine.quarantine().map(line).collect()
}

#[test]
fn events_in_a_batch_do_what_they_do_one_by_one() {
    let engine = batched(&MOVES);
    assert_eq!(rows(&engine, "accounts"), ["a -3", "all 12", "b 4", "c -2"]);
    assert_eq!(rows(&engine, "total"), ["11 4"]);
    assert_eq!(
        quarantine(&engine),
        [
            "accounts #3: no amount",
            "accounts #5: it waits behind the event at #3",
            "accounts #8: expected a row of 2 values, found 1"
        ]
    );
    let all = batched(&events());
    let each = one_by_one(&events());
    assert_eq!(all.digest(), each.digest());
    assert_eq!(quarantine(&all), quarantine(&each));
}

#[test]
fn however_events_are_batched_the_views_are_the_same() {
    let events = events();
    let whole = batched(&events);
    for size in 1..events.len() {
        let mut engine = batched(&[]);
        for chunk in events.chunks(size) {
            engine.seek(Position::START);
            feed(&mut engine, chunk);
            engine.seek(engine.head());
        }
        assert_eq!(engine.digest(), whole.digest(), "{size} at a time");
        assert_eq!(quarantine(&engine), quarantine(&whole), "{size} at a time");
    }
}

#[test]
fn every_position_can_be_reached_in_a_view_that_takes_batches() {
    let events = events();
    let mut engine = batched(&events);
    for position in [0, 4, 17, 8, 3, 9, 1] {
        engine.seek(Position::new(position));
        let upto = one_by_one(&events[..usize::try_from(position).unwrap()]);
        assert_eq!(engine.digest(), upto.digest(), "at {position}");
    }
    engine.seek(engine.head());
    engine.rewind(Position::new(2));
    feed(&mut engine, &events[4..]);
    let other: Vec<_> = events[..2].iter().chain(&events[4..]).copied().collect();
    assert_eq!(engine.digest(), one_by_one(&other).digest());
    assert_eq!(quarantine(&engine), quarantine(&one_by_one(&other)));
}

#[test]
fn views_of_a_program_go_on_after_a_snapshot() {
    let events = events();
    for cut in 0..=events.len() {
        let blob = batched(&events[..cut]).snapshot();
        for empty in [batched, one_by_one].map(|engine| engine(&[])) {
            let mut engine = empty;
            engine.resume(&blob).unwrap();
            feed(&mut engine, &events[cut..]);
            let whole = batched(&events);
            assert_eq!(engine.digest(), whole.digest(), "after {cut}");
            assert_eq!(quarantine(&engine), quarantine(&whole), "after {cut}");
        }
    }
}

#[test]
fn a_follower_gets_the_changes_that_a_snapshot_brings() {
    let events = events();
    let mut engine = batched(&events[..2]);
    let mut ahead = batched(&events[..5]);
    engine
        .add_index(&IndexDefinition {
            view: "accounts".into(),
            columns: vec!["amount".into()],
            is_unique: false,
        })
        .unwrap();
    engine.drain_deltas("accounts");
    let refused = engine.resume(b"PK").unwrap_err();
    assert_eq!((refused, engine.head()), (RestoreError::Foreign, Position::new(2)));

    engine.resume(&ahead.snapshot()).unwrap();
    assert_eq!((engine.head(), engine.digest()), (Position::new(5), ahead.digest()));
    feed(&mut engine, &[("Moved", "w", r#"{"from":"d","to":"a","amount":1}"#)]);
    let changed = engine.drain_deltas("accounts");
    let names: Vec<_> = changed.iter().map(|delta| delta.key[0].to_string()).collect();
    assert_eq!(names, ["a", "all", "d"]);
    let read = Read { order: Some("amount".into()), view: "accounts".into(), ..Read::default() };
    let found = engine.explain(&read).unwrap().to_string();
    assert_eq!(found, "index amount, in order, rows examined: 5");
    let refused = engine.add_projector("late", Rc::new(OneByOne)).unwrap_err();
    assert_eq!((&*refused.view, &*refused.place), ("late", "history"));
}

#[test]
fn an_event_without_an_answer_is_refused_and_the_others_are_asked_for_again() {
    #[derive(Debug)]
    struct Lazy;

    impl BatchProjector for Lazy {
        fn key(&self) -> Vec<String> {
            vec!["id".into()]
        }

        fn columns(&self) -> Vec<String> {
            vec![]
        }

        fn reads(&self, _: &str) -> bool {
            true
        }

        fn project(
            &self,
            events: &[Event<'_>],
            _: &dyn Fn(&[Value]) -> Option<Row>,
        ) -> Vec<Result<Vec<RowChange>, ProjectError>> {
            let row = |id: &str| RowChange { key: vec![id.into()], values: Some(vec![]) };
            let first = events.first().filter(|event| &*event.id != "2");
            first.map(|event| Ok(vec![row(&event.id)])).into_iter().collect()
        }
    }

    let mut engine = Engine::default();
    feed(&mut engine, &[("A", "x", "1"), ("A", "y", "2"), ("A", "z", "3"), ("A", "y", "4")]);
    engine.register_batched("ids", Lazy).unwrap();
    assert_eq!(rows(&engine, "ids"), ["1", "3"]);
    let refused = [
        "ids #2: the projector returned no result for it",
        "ids #4: it waits behind the event at #2",
    ];
    assert_eq!(quarantine(&engine), refused);
    let error = engine.register_batched("ids", Lazy).unwrap_err();
    assert_eq!(error.to_string(), "view `ids`, name: a second view of this name");
}
