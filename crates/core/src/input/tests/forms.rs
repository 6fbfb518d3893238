//! Tests for the many forms of inputs.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::super::{Format, Mapping, NoticeKind, Reader, sample};
use super::{event, ndjson, read, read_in};
use crate::{Engine, Limits};

const BOTH: [&str; 2] = ["/s 1 T x {\"n\":1}", "/s 2 T x {\"n\":2}"];

/// Reads a CSV file with the columns `what`, `who` and `note`.
fn table(input: impl AsRef<[u8]>) -> Vec<String> {
    let mapping = Mapping {
        event_type: Some("what".into()),
        subject: Some("who".into()),
        data: Some("note".into()),
        ..Mapping::default()
    };
    read(Format::Csv, &mapping, input)
}

/// Returns the remarks about an input.
fn notice_kinds(mapping: &Mapping, input: &[u8]) -> Vec<NoticeKind> {
    let mut engine = Engine::default();
    let mut reader = Reader::new(Format::detect(input), mapping, "/in", Limits::default()).unwrap();
    engine.read(&mut reader, input);
    engine.finish(&mut reader);
    engine.notices().iter().map(|notice| notice.remark.clone()).collect()
}

#[test]
fn json_over_several_lines_is_read() {
    let spread = |id: &str| event(id).replace(",\"", ",\n  \"").replace('{', "{\n  ");
    let data = |n: u32| format!("/s {n} T x {{\n  \"n\":{n}}}");
    let input = format!("{}\n{}", spread("1"), spread("2"));
    assert_eq!(ndjson(&input), [data(1), data(2)]);
    // A missing bracket only affects its own event.
    let input = format!("{}\n{}\n{}", spread("1"), spread("3").trim_end_matches('}'), spread("2"));
    let read = ndjson(&input);
    assert_eq!(read[..2], [data(1), data(2)]);
    assert_eq!(read.len(), 3, "{read:?}");
}

#[test]
fn batches_are_read_on_one_line_and_one_after_the_other() {
    let batch = format!("[{}, {}]\n", event("1"), event("2"));
    let input = format!("{batch}{}\n[]\n[{}]\n", event("3"), event("4"));
    let expected: Vec<String> = (1..5).map(|n| format!("/s {n} T x {{\"n\":{n}}}")).collect();
    assert_eq!(read(Format::JsonArray, &Mapping::cloud_events(), &input), expected);
    assert_eq!(ndjson(format!("{}\n{input}", event("0")))[1..], expected);
}

#[test]
fn events_within_a_member_are_read() {
    let [one, two] = [event("1"), event("2")];
    for page in [
        format!("{{\"events\":[{one},{two}],\"next\":\"x\"}}"),
        format!("{{\"next\":null,\"page\":{{\"size\":2,\"items\":[{one},{two}]}}}}"),
        format!("{{\n\"events\": [\n{one},\n{two}]\n}}"),
        format!("{{\"events\":[{one}]}}\n{{\"events\":[{two}]}}\n{{\"events\":[]}}"),
    ] {
        assert_eq!(ndjson(&page), BOTH, "{page}");
        assert_eq!(sample(Format::Ndjson, page.as_bytes(), 2), [&*one, &two], "{page}");
    }
    // A list within an event is a part of that event.
    let order = "{\"type\":\"Placed\",\"items\":[{\"type\":\"lamp\"}]}";
    assert_eq!(sample(Format::Ndjson, order.as_bytes(), 2), [order]);
}

#[test]
fn json_after_other_text_is_read() {
    let [one, two] = [event("1"), event("2")];
    for input in [
        format!("data: {one}\n\ndata: {two}\n\n"),
        format!(": hello\nevent: T\nid: 7\ndata:{one}\n\nevent: T\ndata:{two}\n"),
        format!("\u{1e}{one}\n\u{1e}{two}\n"),
        format!("2026-01-01 10:00 INFO {one}\n2026-01-01 10:01 INFO {two}\n"),
        format!("[10:00:01] {one}\n[10:00:02] {two}\n"),
    ] {
        assert_eq!(Format::detect(input.as_bytes()), Format::Ndjson, "{input}");
        assert_eq!(ndjson(&input), BOTH, "{input}");
    }
    let input = format!("web-1 | {one}\nweb-1 | {two}\n");
    let text = NoticeKind::TextBefore { text: "web-1 |".into() };
    assert_eq!(notice_kinds(&Mapping::cloud_events(), input.as_bytes()), [text]);
}

#[test]
fn many_prefixes_in_a_line_do_not_overflow_the_stack() {
    let input = format!("{}\n{}{}\n", event("1"), "data:".repeat(2_000_000), event("2"));
    let mapping = Mapping::cloud_events();
    let read = read_in(input.len(), Format::Ndjson, &mapping, input.as_bytes(), Limits::default());
    assert_eq!(read, BOTH);
}

#[test]
fn tables_are_read_as_spreadsheets_write_them() {
    let expected = ["/file 1 Opened c1 \"a\"", "/file 2 Closed c1 \"b\""];
    for input in [
        "sep=;\r\nwhat;who;note\r\nOpened;c1;a\r\nClosed;c1;b\r\n",
        "Export of May,,\nwhat,who,note\nOpened,c1,a\nClosed,c1,b\n",
        "what, who, note\nOpened, c1, a\nClosed, \"c1\", b\n",
        "what\twho\tnote\rOpened\tc1\ta\rClosed\tc1\tb\r",
        "what,who,note\nOpened,c1,a\n,,\nClosed,c1,b,,\n,,\n",
        "# Exported in May\n# by Ada\nwhat,who,note\nOpened,c1,a\nClosed,c1,b\n",
        "Details,,,\nwhat,who,note,more\nOpened,c1,a,\nClosed,c1,b,\n",
        "what ,who ,note \nOpened,c1,a\nClosed,c1,b\n",
    ] {
        assert_eq!(table(input), expected, "{input}");
    }
}

#[test]
fn a_quote_does_not_affect_other_lines() {
    assert_eq!(
        table("what,who,note\nOpened,c1,a 12\" pipe\nClosed,c1,\"b\"\n"),
        ["/file 1 Opened c1 \"a 12\\\" pipe\"", "/file 2 Closed c1 \"b\""]
    );
    let many = (0..500).map(|n| format!("Seen,c{n},x\n")).collect::<Vec<_>>().concat();
    let read = table(format!("what,who,note\nOpened,c1,\"a\n{many}Closed,c1,\"b\"\n"));
    assert_eq!(read.len(), 502);
    assert!(read[501].ends_with("a quote that is never closed at byte 10"), "{}", read[501]);
}

#[test]
fn repeated_columns_and_unclear_numbers_are_noted() {
    let twice = NoticeKind::SameColumn { column: "a".into(), given: "a_2".into() };
    assert_eq!(notice_kinds(&Mapping::default(), b"a,b,a\n1,2,3\n4,5,6\n"), [twice]);
    let either = NoticeKind::UnclearNumber { value: "1.234".into(), column: "b".into() };
    assert_eq!(notice_kinds(&Mapping::default(), b"a;b\nx;1.234\ny;2.500\n"), [either]);
}

#[test]
fn json_in_a_string_becomes_the_data_of_any_record() {
    let mapping = Mapping { data: Some("p".into()), ..Mapping::default() };
    let input =
        "{\"p\":\"ab\"}\n{\"p\":\"{\\\"a\\\":1}\"}\n{\"p\":\"eyJhIjoxfQ==\"}\n{\"p\":\"end\"}";
    let data = ["\"ab\"", "{\"a\":1}", "{\"a\":1}", "\"end\""];
    let expected: Vec<String> =
        (1..).zip(data).map(|(n, data)| format!("/file {n} record /file {data}")).collect();
    assert_eq!(read(Format::Ndjson, &mapping, input), expected);
}

#[test]
fn a_path_may_lead_through_json_in_a_string() {
    let mapping = Mapping {
        event_type: Some("p.type".into()),
        subject: Some("p.of".into()),
        data: Some("p".into()),
        ..Mapping::default()
    };
    let line = r#"{"p":"{\"type\":\"Placed\",\"of\":\"o-1\"}"}"#;
    let data = r#"{"type":"Placed","of":"o-1"}"#;
    assert_eq!(
        read(Format::Ndjson, &mapping, format!("{line}\n{line}\n")),
        [format!("/file 1 Placed o-1 {data}"), format!("/file 2 Placed o-1 {data}")]
    );
}

#[test]
fn a_file_without_events_is_recognised_and_not_read() {
    for (input, name) in [
        (&b"<?xml version='1.0'?>\n<log xes.version='1.0'>\n"[..], "XES"),
        (b"\xef\xbb\xbf<!DOCTYPE html>\n<p>Sign in\n", "HTML"),
        (b"PK\x03\x04\x14\0\x08\0\x08\0\0\0!\0\0\0\0\0\0\0\0\0\0\0\0\0\x13\0\0\0[Content_Types].xml", "spreadsheet"),
        (b"PAR1\x15\x04\n\n", "Parquet"),
        (b"404: Not Found", "a line of text"),
    ] {
        let read = read(Format::detect(input), &Mapping::default(), input);
        assert_eq!(read.len(), 1, "{read:?}");
        assert!(read[0].contains(name), "{}", read[0]);
    }
    assert!(Format::foreign(b"PARTNER,what\n").is_none(), "a header may begin like a Parquet file");
}

#[test]
fn a_missing_field_is_noted_with_a_similar_one() {
    let mapping = Mapping { subject: Some("custmer".into()), ..Mapping::default() };
    let expected = NoticeKind::NoField {
        field: "custmer".into(),
        role: "stream",
        closest: Some("customer".to_string()),
    };
    assert_eq!(
        notice_kinds(&mapping, b"{\"customer\":\"ada\"}\n{\"customer\":\"ben\"}\n"),
        [expected]
    );
}

#[test]
fn a_mapping_for_cloudevents_may_name_only_some_fields() {
    let mapping = Mapping { subject: Some("data.n".into()), ..Mapping::default() };
    assert_eq!(read(Format::Ndjson, &mapping, event("1")), ["/s 1 T 1 {\"n\":1}"]);
}

#[test]
fn comments_may_stand_before_json() {
    let array = format!("[\n  {},\n  {}\n]\n", event("1"), event("2"));
    for comment in
        ["// exported [on Monday]\n", "# a\r\n\n# [b\n", "/* a * b\n[1] **/ ", "/**/// c\n"]
    {
        let input = format!("{comment}{array}");
        assert_eq!(Format::detect(input.as_bytes()), Format::JsonArray, "{comment}");
        assert_eq!(read(Format::JsonArray, &Mapping::cloud_events(), &input), BOTH, "{comment}");
    }
    let spread = format!("// exported\n{}", event("1").replace(",\"", ",\n  \""));
    assert_eq!(Format::detect(spread.as_bytes()), Format::Ndjson);
    let read = ndjson(&spread);
    assert!(read.len() == 2 && read.iter().any(|line| line == BOTH[0]), "{read:?}");
    assert_eq!(Format::detect(b"# exported\n[id],[type]\n1,a\n"), Format::Csv);
}

#[test]
fn objects_need_no_line_ends() {
    assert_eq!(ndjson(event("1") + &event("2")), BOTH);
    assert_eq!(ndjson(format!("{}\n{} {}\n", event("0"), event("1"), event("2")))[1..], BOTH);
    let long: String = (0..2_000).map(|id| event(&id.to_string())).collect();
    let limits = Limits { record_bytes: 1_000, ..Limits::default() };
    let read = read_in(4_096, Format::Ndjson, &Mapping::cloud_events(), long.as_bytes(), limits);
    assert_eq!((read.len(), &*read[2]), (2_000, BOTH[1]));
}

#[test]
fn a_text_sequence_goes_on_after_a_truncated_record() {
    let read = ndjson(format!("\u{1e}{}\n\u{1e}{{\"id\":\"cu\u{1e}{}\n", event("1"), event("2")));
    assert_eq!((&read[..2], read.len()), (&BOTH.map(String::from)[..], 3));
}

#[test]
fn a_server_sent_event_has_several_lines_and_a_name() {
    let input = ": {\"n\":0}\r\nevent: Placed\r\nid: [{\"offset\":7}]\r\ndata: {\"n\":\r\n: wait\r\ndata: 1}\r\n\r\n\
                 event: Cut\ndata: {\"n\":\n\ndata\n\ndata: {\"n\":2}\n\n";
    let mapping =
        Mapping { event_type: Some("event".into()), data: Some("n".into()), ..Mapping::default() };
    let read = read(Format::detect(input.as_bytes()), &mapping, input);
    assert_eq!(read[..2], ["/file 1 Placed /file 1", "/file 3 message /file 2"]);
    assert!(matches!(&read[2..], [cut] if cut.starts_with("line 9 ")), "{read:?}");
}

#[test]
fn each_record_of_an_opentelemetry_batch_is_an_event_with_its_resource() {
    let batch = r#"{"resourceLogs":[
        {"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"shop"}}]},"scopeLogs":[{},
            {"logRecords":[{"eventName":"A","attributes":[{"key":"n","value":{"intValue":"7"}},
                {"key":"tags","value":{"arrayValue":{"values":[{"stringValue":"07"},{}]}}}]}]}]},
        {"scopeLogs":[{"logRecords":[{"eventName":"B","attributes":[]}]}]}]}"#;
    let mapping = Mapping {
        event_type: Some("eventName".into()),
        subject: Some("resource.attributes.\"service.name\"".into()),
        data: Some("attributes".into()),
        ..Mapping::default()
    };
    assert_eq!(
        read(Format::Ndjson, &mapping, batch),
        [r#"/file 1 A shop {"n":7,"tags":["07",null]}"#, "/file 2 B /file {}"]
    );
}
