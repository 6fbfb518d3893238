//! Tests for which records are the same event.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::super::{Format, Mapping, Reader};
use crate::{Engine, Limits, NewEvent, Notice, NoticeKind, Position};

fn read_all(mapping: &Mapping, inputs: &[(&str, &str)]) -> Engine {
    let mut engine = Engine::default();
    for (name, input) in inputs {
        let format = Format::detect(input.as_bytes());
        let mut reader = Reader::new(format, mapping, *name, Limits::default()).unwrap();
        engine.read(&mut reader, input.as_bytes());
        engine.finish(&mut reader);
    }
    engine
}

fn counts(engine: &Engine) -> (u64, u64) {
    (engine.intake().accepted, engine.intake().duplicates)
}

fn ids(engine: &Engine) -> Vec<String> {
    engine.log().after(Position::START).map(|event| event.id.to_string()).collect()
}

#[test]
fn empty_fields_get_their_defaults_where_that_is_allowed() {
    let read = |mapping: &Mapping, lines: &[&str]| {
        let mut engine = Engine::default();
        let reader = Reader::new(Format::Ndjson, mapping, "in", Limits::default()).unwrap();
        engine.read(&mut reader.with_empty_fields_allowed(), (lines.join("\n") + "\n").as_bytes());
        engine
    };
    let mapping =
        Mapping { id: Some("id".into()), event_type: Some("type".into()), ..Mapping::default() };
    let lines = [
        r#"{"id":2,"source":"s","type":"A"}"#,
        r#"{"id":null,"source":"s","type":"A"}"#,
        r#"{"source":"s","type":"A"}"#,
        r#"{"id":3,"source":"s","type":null}"#,
        r#"{"id":4,"source":"s"}"#,
    ];
    let engine = read(&mapping, &lines);
    let mut reopened = Engine::default();
    reopened.read_stored(&engine.log().store(Position::START)).unwrap();

    let events = reopened.log().after(Position::START);
    let events: Vec<_> = events.map(|it| format!("{} {}", it.id, it.event_type)).collect();
    assert_eq!(events, ["2 A", "~2 A", "~3 A", "3 record"]);
    assert_eq!(
        engine.notices()[0].to_string(),
        "in, line 2: 3 events read with a default for an empty field, such as the id in `id`"
    );
    assert_eq!(ids(&read(&Mapping::cloud_events(), &lines)), ["2"]);
    let misspelt = Mapping { id: Some("idd".into()), ..mapping };
    assert_eq!(read(&misspelt, &lines).intake().refused, 5);
}

#[test]
fn records_without_ids_are_the_same_only_in_the_same_input() {
    let mapping = Mapping { source: Some("source".into()), ..Mapping::default() };
    let monday = "{\"source\":\"web\",\"at\":1}\n{\"source\":\"web\",\"at\":2}\n";
    let tuesday = "{\"source\":\"web\",\"at\":1}\n{\"source\":\"web\",\"at\":4}\n{\"source\":\"web\",\"at\":5}\n";
    let inputs = [("mon", monday), ("tue", tuesday), ("tue", tuesday), ("mon", monday)];
    let engine = read_all(&mapping, &inputs);
    assert_eq!(counts(&engine), (5, 5));
    assert_eq!(ids(&engine), ["1", "2", "tue#1", "tue#2", "tue#3"]);

    // An input with the same name but different content is another input.
    let engine = read_all(&Mapping::default(), &[("in", "{\"a\":1}"), ("in", "{\"a\":2}")]);
    assert_eq!(counts(&engine), (2, 0));
}

#[test]
fn records_with_the_same_id_are_different_events() {
    let mapping = Mapping { id: Some("case".into()), ..Mapping::default() };
    let line = |n| format!("{{\"case\":{},\"step\":{n}}}\n", n % 4);
    let lines = (0..40).map(line).collect::<Vec<_>>().concat();
    let engine = read_all(&mapping, &[("in", &lines), ("in", &lines)]);
    assert_eq!(counts(&engine), (40, 40));
    let same: u64 = engine
        .notices()
        .iter()
        .filter(|notice| matches!(notice.remark, NoticeKind::SameId { .. }))
        .map(|notice| notice.count)
        .sum();
    assert_eq!(same, 36);

    let mut other = Engine::default();
    other.read_stored(&engine.store(Position::START)).unwrap();
    assert_eq!(ids(&other), ids(&engine));
}

#[test]
fn inputs_that_overlap_add_each_event_once() {
    let table = |ids: core::ops::Range<u32>| {
        let rows = ids.map(|id| format!("e{id},{},{id}\n", 1_767_225_600 + id));
        format!("id,at,n\n{}", rows.collect::<Vec<_>>().concat())
    };
    let lines = |ids: core::ops::Range<u32>| {
        let line = |id| format!("{{\"n\":{id},\"id\":\"e{id}\",\"at\":{}}}\n", 1_767_225_600 + id);
        ids.map(line).collect::<Vec<_>>().concat()
    };
    for time in [Some("at".into()), None] {
        let mapping = Mapping { id: Some("id".into()), time, ..Mapping::default() };
        let inputs = [
            ("a", &*table(100..350)),
            ("b", &*lines(300..600)),
            ("c", &*lines(0..150)),
            ("a", &*table(100..360)),
        ];
        assert_eq!(counts(&read_all(&mapping, &inputs)), (600, 360));
    }
}

#[test]
fn inputs_that_each_count_from_one_keep_their_events_and_ids() {
    let mapping = Mapping { id: Some("id".into()), ..Mapping::default() };
    let twice = "id,n\n1,5\n1,6\n";
    let engine = read_all(&mapping, &[("a", twice), ("b", "id,n\n1,7\n"), ("c", twice)]);
    assert_eq!(counts(&engine), (3, 2));
    assert_eq!(ids(&engine)[2], "1");
}

#[test]
fn a_cloudevent_with_a_known_source_and_id_is_a_duplicate_or_is_refused() {
    let event = |total: u32| {
        format!(
            "{{\"specversion\":\"1.0\",\"id\":\"1\",\"source\":\"/s\",\"type\":\"T\",\"data\":{{\"total\":{total},\"of\":1}}}}\n"
        )
    };
    // The same event may be written with other spaces and another order.
    let spaced = event(1).replace("\"total\":1,\"of\":1", "\"of\": 1, \"total\": 1");
    let input = [event(1), spaced, event(2)].concat();
    let engine = read_all(&Mapping::cloud_events(), &[("in", &input)]);
    assert_eq!(counts(&engine), (1, 1));
    let reported: Vec<(u64, &NoticeKind)> =
        engine.notices().iter().map(|notice| (notice.line, &notice.remark)).collect();
    assert_eq!(reported, [(2, &NoticeKind::Repeated { id: "1".into() })]);
    let [refused] = &engine.intake().refusals[..] else { panic!("expected one refusal") };
    assert_eq!(refused.line, 3);
    assert!(matches!(
        refused.reason,
        crate::RefuseReason::Append(crate::AppendError::OtherEvent { .. })
    ));
}

#[test]
fn a_sequence_may_count_within_streams() {
    let mapping =
        Mapping { subject: Some("s".into()), sequence: Some("n".into()), ..Mapping::default() };
    let lines: String = [("a", 1), ("b", 1), ("a", 2), ("a", 3), ("b", 2), ("c", 1), ("a", 4)]
        .map(|(stream, number)| format!("{{\"s\":\"{stream}\",\"n\":\"{number}\"}}\n"))
        .concat();
    let engine = read_all(&mapping, &[("in", &lines)]);
    assert_eq!((counts(&engine), engine.intake().refused), ((7, 0), 0));
    assert_eq!(engine.intake().gap_count, 0);
}

#[test]
fn a_cloudevent_is_written_as_it_was_read() {
    let line = r#"{"specversion":"1.0","id":"1","source":"/s","type":"T","datacontenttype":"application/json","tenantid":"t-9","sequence":"0007","epoch":3,"data":{"a": 1}}"#;
    let engine = read_all(&Mapping::cloud_events(), &[("in", line)]);
    let event = engine.log().get(Position::new(1)).unwrap();
    assert_eq!(event.to_json(), line);
}

#[test]
fn a_text_that_looks_like_json_is_read_back_as_that_text() {
    for data in [r#""[1]""#, r#"" {}""#, r#""\n[1]""#, r#""e30=""#, r#""hello""#] {
        let line =
            format!(r#"{{"specversion":"1.0","id":"1","source":"/s","type":"T","data":{data}}}"#);
        let event = NewEvent::from_json(&line).unwrap();
        let engine = read_all(&Mapping::cloud_events(), &[("in", &event.to_json())]);
        let read = engine.log().get(Position::new(1)).unwrap();
        assert_eq!((&*read.data, read.to_new().to_json()), (data, event.to_json()));
    }
}

#[test]
fn events_without_their_stream_are_reported_only_for_their_own_input() {
    let mapping = Mapping { subject: Some("case".into()), ..Mapping::default() };
    let inputs = [
        ("a", "{\"case\":\"x\",\"n\":1}\n{\"n\":2}\n"),
        ("b", "{\"case\":\"x\",\"n\":3}\n"),
        ("c", "{\"case\":\"x\",\"n\":4}\n{\"n\":5}\n{\"n\":6}\n"),
    ];
    let engine = read_all(&mapping, &inputs);
    let notices: Vec<_> = engine.notices().iter().map(Notice::to_string).collect();
    assert_eq!(
        notices,
        [
            "a: 1 event without `case` is in the stream `a`",
            "c: 2 events without `case` are in the stream `c`"
        ]
    );
}
