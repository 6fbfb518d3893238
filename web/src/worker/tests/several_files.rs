//! Several files that are opened as one log, and the preview of a mapping.

use everview_core::{Mapping, Position};

use super::orders;
use crate::worker::opening::{FileOpener, OpeningStep};

/// Reads files and confirms each guess. Returns the opener and the files that it asked about.
fn read(files: &[(&str, &[u8])]) -> (FileOpener, Vec<String>) {
    let mut opening = FileOpener::new("all".into(), None, None, 0.0).of_several(files[0].0.into());
    let mut asked = Vec::new();
    for (index, (name, bytes)) in files.iter().enumerate() {
        if 0 < index {
            opening.next_file((*name).into());
        }
        opening.feed(bytes);
        opening.end();
        loop {
            match opening.step(None).unwrap() {
                OpeningStep::Done => break,
                OpeningStep::Asks(question) => {
                    opening.confirm(&question.guess, None).unwrap();
                    asked.push(question.name);
                }
                step => assert!(matches!(step, OpeningStep::Again)),
            }
        }
    }
    (opening, asked)
}

#[test]
fn files_become_one_log_and_only_other_fields_are_asked_about() {
    let order = orders(1);
    let (mut opening, asked) = read(&[
        ("empty.csv", b""),
        ("a.csv", b"case,action,date,time\n1,Began,2026-01-01,10:00"),
        ("b.ndjson", br#"{"event":"Paid","at":"2026-01-02"}"#),
        ("c.csv", b"time;date;action;case\n11:00;2026-01-03;Ended;1\nshort\n"),
        ("d.ndjson", order.as_bytes()),
        ("e.pdf", b"%PDF-1.7"),
    ]);
    assert_eq!(asked, ["a.csv", "b.ndjson"]);
    let engine = opening.finish().unwrap().engine;
    let types: Vec<_> = engine.log().after(Position::START).map(|it| it.event_type).collect();
    assert_eq!(types, ["Began", "Paid", "Ended", "OrderPlaced"]);
    assert_eq!(engine.log().time(Position::new(3)), "2026-01-03 11:00".parse().ok());
    let views: Vec<_> = engine.views().map(|view| view.name().to_owned()).collect();
    assert_eq!(views, ["records", "streams", "events_by_type"], "no type brings views of its own");
    let losses = opening.losses().unwrap();
    let expected =
        "empty.csv was left out: it is empty. c.csv has 1 refused record. e.pdf was left out: ";
    assert!(losses.starts_with(expected), "{losses}");
}

#[test]
fn files_that_are_all_left_out_do_not_open() {
    let (mut opening, _) = read(&[("a", b""), ("b", b" ")]);
    let error = opening.finish().err().unwrap().to_string();
    assert_eq!(error, "a was left out: it is empty. b was left out: it is empty");
}

#[test]
fn a_preview_has_the_first_events_or_the_problem() {
    let mut opening = FileOpener::new("a.csv".into(), None, None, 0.0);
    opening.feed(b"kind,day\nSold,01/02/1970\n");
    opening.end();
    while matches!(opening.step(None), Ok(OpeningStep::Again)) {}
    let preview = |time: &str, format: &str| {
        let mapping = Mapping { time: Some(time.into()), ..Mapping::default() };
        opening.preview(&mapping, format.parse().ok()).map(|events| events.rows[0].time_ms)
    };
    assert_eq!(preview("day", "month-first"), Ok(Some(86_400_000)));
    assert!(preview("day", "").unwrap_err().contains("01/02/1970"));
    assert!(preview("kind", "").unwrap_err().starts_with("Line 2: `kind`"));
}
