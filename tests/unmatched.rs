//! An engine with a part of a log reports no name that the engine with the whole log finds in order.

use std::ops::Range;

use everview_core::{Engine, Format, Limits, Mapping, Reader, TableDumpReader};
use everview_sync::definitions::{parse, sources};

const VIEWS: &str = r#"
[views.orders]
key = "subject"
on.Placed.set = { cents = "data.cents", tenant = "extension.tenant", scan = "data.scan" }
[views.paid]
key = "subject"
on.Paid.set = { by = "data.card", at = "time" }
"#;

/// The only events with `Placed`, `card`, `time`, `scan` and `tenant`. The last one is too large for a shape.
fn first_events() -> String {
    let scan = format!(r#""tenant":"a","data":{{"scan":"{}"}}"#, "x".repeat(20_000));
    line("a", "Placed", r#""data":{"cents":5}"#)
        + &line("b", "Paid", r#""time":"2026-01-01T00:00:00Z","data":{"card":1}"#)
        + &line("c", "Placed", &scan)
}

fn later_events(ids: Range<u32>) -> String {
    ids.map(|id| line(&id.to_string(), "Paid", r#""data":{"cash":1}"#)).collect()
}

fn line(id: &str, event_type: &str, rest: &str) -> String {
    let envelope = format!(r#""specversion":"1.0","id":"{id}","source":"/s","subject":"o-1""#);
    format!("{{{envelope},\"type\":\"{event_type}\",{rest}}}\n")
}

fn with_events(views: &str, lines: &str) -> Engine {
    let mut engine = Engine::default();
    engine.define(&parse(views).unwrap()).unwrap();
    read(&mut engine, lines);
    engine
}

fn read(engine: &mut Engine, lines: &str) {
    let mapping = Mapping::cloud_events();
    let mut reader = Reader::new(Format::Ndjson, &mapping, "/s", Limits::default()).unwrap();
    engine.read(&mut reader, lines.as_bytes());
    engine.finish(&mut reader);
}

fn names(engine: &Engine) -> Vec<String> {
    sources::unmatched(engine).into_iter().map(|unmatched| unmatched.name).collect()
}

#[test]
fn snapshots_and_slices_report_only_other_spellings_of_their_own_events() {
    let views = format!("{VIEWS}[views.wrong]\nkey = 'subject'\non.paid = {{}}");
    let mut whole = with_events(&views, &first_events());
    let mut resumed = with_events(&views, "");
    resumed.resume(&whole.snapshot_of_views()).unwrap();
    let mut slice = with_events(&views, "");
    slice.set_partial(true);

    for engine in [&mut whole, &mut resumed, &mut slice] {
        read(engine, &later_events(0..1));

        assert_eq!(names(engine), ["paid"]);
    }
}

#[test]
fn a_window_and_its_image_report_what_the_whole_log_does() {
    let views = format!("{VIEWS}[views.wrong]\nkey = 'subject'\non.Paid.set.n = 'data.none'");
    let mut engine = with_events(&views, &(first_events() + &later_events(0..5_000)));
    assert_eq!(names(&engine), ["data.none"]);
    let mut reader = TableDumpReader::new(engine.blank_tables(engine.definitions()).unwrap());
    let mut image = engine.image().unwrap();
    while let Some(piece) = image.next_piece(&engine) {
        reader.take(&piece).unwrap();
    }

    assert!(engine.forget_up_to(engine.head()));

    for window in [engine, reader.finish().unwrap()] {
        assert_eq!(names(&window), ["data.none"]);
    }
}

#[test]
fn the_audit_of_a_node_says_nothing_about_names() {
    let engine = with_events(VIEWS, &line("a", "everview.SubjectErased", r#""data":{}"#));

    assert_eq!(names(&engine), [""; 0]);
}
