use everview_core::{Epoch, Log, NewEvent, Position};

use super::{EventCondition, advice};
use crate::proposal::fields;

fn log() -> Log {
    let mut log = Log::new();
    for number in 1..=6_u64 {
        let (event_type, data) = match number % 3 {
            0 => ("Paid", r#"{"note":"data position","odd name":1,"to":{"city":"Köln"}}"#.into()),
            _ => ("Added", format!(r#"{{"sku":"Tea","quantity":{number},"tags":["t{number}"]}}"#)),
        };
        let id = format!("e{number}");
        let subject = format!("o-{}", number % 2);
        let source = "/t".into();
        let event_type = event_type.into();
        let event =
            NewEvent { id, source, event_type, subject, time: None, data, attributes: Vec::new() };
        log.append(Epoch::new(number / 4 + 1), &event).unwrap();
    }
    log
}

#[test]
fn a_condition_reads_all_parts_of_an_event() {
    let log = log();
    // Without the first event, the positions differ from those in the condition's own engine.
    let events: Vec<_> = log.after(Position::new(1)).collect();
    let cases: [(&str, &[u64]); 13] = [
        ("data.quantity > 2", &[4, 5]),
        ("data.quantity>=2 and subject='o-0'", &[2, 4]),
        ("data.sku = 'Tea' AND NOT data.quantity IN (2, 5)", &[4]),
        ("data.sku = 'tea'", &[]),
        ("data.sku is null", &[3, 6]),
        ("data.tags[0] = 't4'", &[4]),
        ("data.to.city LIKE 'Kö%'", &[3, 6]),
        (r#"data."odd name" = 1"#, &[3, 6]),
        ("data.note = 'data position' AND position('p' IN data.note) = 6", &[3, 6]),
        ("position BETWEEN 3 AND 4", &[3, 4]),
        ("stream_version = 2 AND epoch = 2 AND caused_by IS NULL", &[4]),
        ("type != 'Added' OR id = 'e2'", &[2, 3, 6]),
        ("10 / (data.quantity - 4) > 0", &[5]),
    ];
    for (text, expected) in cases {
        let condition = EventCondition::of(text).unwrap_or_else(|| panic!("{text}"));
        assert_eq!(condition.matches(&events), expected, "{text}");
        assert_eq!(advice(text, || fields(&log)), None, "{text}");
    }
}

#[test]
fn a_text_that_compares_nothing_is_searched_for() {
    for text in ["", "tea", "data.csv", "a=b", "<img src=x>", "this is fine", "it's", "\"", "é>"] {
        assert!(EventCondition::of(text).is_none(), "{text}");
        assert_eq!(advice(text, Vec::new).is_some(), text == "é>", "{text}");
    }
}

#[test]
fn a_wrong_condition_gets_advice() {
    let log = log();
    for (text, expected) in [
        ("quantity > 2", "Did you mean data.quantity?"),
        ("data.sku = Tea", "single quotes, 'Tea'"),
        (r#"data.sku = "Tea""#, "single quotes, 'Tea'"),
        ("stream = 'o-1'", "called subject"),
        ("data.quantity >", "After “data.quantity >”: expected"),
        ("data.sku = 'Tea", "For now, it is searched for as text."),
        ("data.quantty > 2", "has data.quantty. They have data.quantity, "),
        ("data.city = 'Köln'", "They have data.to.city, "),
        ("data.sku * 2 > 1", "Events of the type Added are left out: "),
    ] {
        let found = advice(text, || fields(&log)).unwrap_or_default();
        assert!(found.contains(expected) && !found.contains("at byte"), "{text}: {found}");
    }
}
