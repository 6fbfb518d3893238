//! The versions of a list share their elements, and are texts like any other.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec;
use alloc::vec::Vec;

use super::{clause, definitions, engine, feed, query};
use crate::{Append, Definitions, Engine, Position, Read, Rng, TableDefinition, ViewDefinition};

/// Returns a view in which `Add` appends to `list` and `Set` replaces it, and a count of equal lists.
fn lists(limit: u32) -> Definitions {
    let mut add = clause(&[]);
    add.append.push(("list".into(), Append { value: "data.v".into(), limit }));
    let on = vec![("Add".into(), add), ("Set".into(), clause(&["set list = data.v"]))];
    let table = TableDefinition { key: vec!["subject".into()], on, ..TableDefinition::default() };
    let equal = query("SELECT list, COUNT(*) AS n FROM a GROUP BY list ORDER BY list");
    definitions(&[("a", ViewDefinition::Table(table)), ("equal", equal)])
}

fn add(engine: &mut Engine, subject: &str, value: &str) {
    feed(engine, &[("Add", subject, &format!(r#"{{"v":{value}}}"#))]);
}

fn list(engine: &Engine, subject: &str) -> String {
    let row = engine.view("a").unwrap().rows().find(|row| row[0] == subject.into());
    row.map_or("[]".into(), |row| row[1].to_string())
}

fn numbers(numbers: core::ops::Range<u32>) -> String {
    format!("[{}]", numbers.map(|it| it.to_string()).collect::<Vec<_>>().join(","))
}

#[test]
fn a_list_takes_memory_for_its_events_and_not_for_its_limit() {
    let mut engine = engine(&lists(1_000), &[]);
    for number in 0..3_000 {
        add(&mut engine, "s", &number.to_string());
        add(&mut engine, "t", &(number + 5_000).to_string());
    }
    assert!(engine.memory().dictionary < 6_000 * 100, "{:?}", engine.memory());
    assert_eq!(list(&engine, "s"), numbers(2_000..3_000));
    engine.seek(Position::new(2_400));
    assert_eq!(list(&engine, "t"), numbers(5_200..6_200));
}

#[test]
fn lists_have_their_last_elements_after_rewinds_and_restores() {
    let values = [
        "1",
        "2.5",
        "true",
        r#""a,\"]""#,
        r#""größer als die kürzeste Liste, die Elemente mit anderen teilt""#,
    ];
    for (seed, limit) in [1, 2, 7, 30].into_iter().enumerate() {
        let mut rng = Rng::new(seed as u64);
        let mut engine = engine(&lists(limit), &[]);
        let mut below = |bound: usize| usize::try_from(rng.below(bound as u64)).unwrap();
        let mut added: Vec<(&str, &str)> = Vec::new();
        for _ in 0..400 {
            if below(10) == 0 {
                added.truncate(added.len().saturating_sub(below(4)));
                engine.rewind(Position::new(added.len() as u64));
            }
            let subject = ["s", "t"][below(2)];
            let value = values[below(values.len())];
            add(&mut engine, subject, value);
            added.push((subject, value));
            let own: Vec<&str> = added.iter().filter(|it| it.0 == subject).map(|it| it.1).collect();
            let last = &own[own.len().saturating_sub(limit as usize)..];
            assert_eq!(list(&engine, subject), format!("[{}]", last.join(",")));
        }
        let mut restored = super::engine(&lists(limit), &[]);
        restored.resume(&engine.snapshot_of_views()).unwrap();
        for value in values {
            add(&mut engine, "s", value);
            add(&mut restored, "s", value);
            assert_eq!(restored.digest(), engine.digest());
        }
    }
}

#[test]
fn a_list_equals_the_same_text_from_an_event_whichever_came_first() {
    let mut engine = engine(&lists(40), &[]);
    let set = |engine: &mut Engine, subject, text: String| {
        feed(engine, &[("Set", subject, &format!(r#"{{"v":"{text}"}}"#))]);
    };
    set(&mut engine, "early", numbers(0..40));
    for number in 0..41 {
        add(&mut engine, "long", &number.to_string());
        if number < 40 {
            add(&mut engine, "short", &number.to_string());
        }
    }
    set(&mut engine, "late", numbers(1..41));
    let equal = engine.view("equal").unwrap().rows().map(|row| format!("{} {}", row[0], row[1]));
    assert_eq!(equal.collect::<Vec<_>>(), [numbers(0..40) + " 2", numbers(1..41) + " 2"]);
    let read = Read::new("a").filter(format!("list = '{}' AND list > '[0'", numbers(1..41)));
    assert_eq!(engine.query(&read, None).unwrap().rows.len(), 2);
    let why = engine.why("a", &["long".into()], "list", 9).unwrap();
    let last = why.causes.last().unwrap();
    assert_eq!((why.causes.len(), last.before.to_string()), (41, numbers(0..40)));
    assert_eq!(last.clause.as_deref(), Some("on.Add.append.list"));
}

#[test]
fn a_rehearsal_leaves_no_lists_behind() {
    let mut engine = engine(&lists(40), &[]);
    (0..60).for_each(|number| add(&mut engine, "s", &number.to_string()));
    let mark = format!("{:?}", engine.views.dictionary.mark());
    engine.rehearse(&lists(50)).unwrap();
    assert_eq!(format!("{:?}", engine.views.dictionary.mark()), mark);
    engine.define(&lists(50)).unwrap();
    add(&mut engine, "s", "60");
    assert_eq!(list(&engine, "s"), numbers(11..61));
}
