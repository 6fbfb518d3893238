//! Tests for what is suggested for a table, and for long and unordered ones.

use alloc::format;
use alloc::string::{String, ToString as _};

use crate::{Engine, Format, Mapping, Position, Reader, sample};

fn suggested(input: &str) -> Mapping {
    let records = sample(Format::detect(input.as_bytes()), input.as_bytes(), usize::MAX);
    Mapping::suggest(&records).unwrap_or_default()
}

fn opened(input: &str, chunk_bytes: usize) -> Engine {
    let mut engine = Engine::default();
    let format = Format::detect(input.as_bytes());
    let mut reader = Reader::new(format, &suggested(input), "/in", engine.limits()).unwrap();
    input.as_bytes().chunks(chunk_bytes).for_each(|chunk| engine.read(&mut reader, chunk));
    engine.finish(&mut reader);
    assert_eq!(engine.intake().refusals.first(), None);
    engine
}

#[test]
fn type_stream_and_time_are_suggested_by_values_and_names() {
    for (input, expected) in [
        ("pickup,dropoff\n2019-03-23 20:21,2019-03-23 20:27\n", "- - pickup"),
        ("InvoiceNo,Datum\n7,1.2.2026\n7,2.2.2026\n8,3.2.2026\n", "- InvoiceNo Datum"),
        (
            "of,birthday,seen\np-1,1990-01-01,2026-01-01\np-1,1990-01-01,2026-01-02\np-2,1991-01-01,2026-01-02\n",
            "- of seen",
        ),
        ("event_date,event_timestamp\n20260301,1772355600000000\n", "- - event_timestamp"),
        ("time,phone,day\n12.5,1772355600,2026-01-01\n", "- - day"),
        ("type,date\ncash,2026-01-01\n,2026-01-02\n", "- - date"),
        ("type,time\nA,5\n", "type - time"),
        (r#"{"rows":[{"sold":"2026-01-01"}]}"#, "- - sold"),
        ("amount,phone\n46024,1772355600\n", "- - -"),
    ] {
        let Mapping { event_type, subject, time, .. } = suggested(input);
        let found = [event_type, subject, time].map(|field| field.unwrap_or("-".into()));
        assert_eq!(found.join(" "), expected, "{input}");
    }
}

#[test]
fn the_last_row_of_a_long_table_is_read_like_that_of_a_short_one() {
    for (header, first, last) in [
        ("at,n", "01/02/2026,1", "13/02/2026,1"),
        ("at,n", "01/01/2026,1", "13/01/2026,1\n01/02/2026,1"),
        ("at,n", ",1", "1767225600,1"),
        ("a;n", "x;1", "x;12,5"),
        ("a;n", "x;", "x;1,250"),
        ("a,version", "x,1", "x,1.10"),
        ("a,n", "x,1", "x,1234567890123456789012345678901234567890123"),
    ] {
        let [short, long] = [1, 30_000].map(|rows| {
            let input = format!("{header}\n{}{last}\n", format!("{first}\n").repeat(rows));
            let engine = opened(&input, input.len());
            let event = engine.log().get(engine.head()).unwrap();
            (event.time, event.data.to_string())
        });
        assert_eq!(long, short, "{last}");
    }
}

#[test]
fn the_times_of_a_long_list_within_an_object_are_detected() {
    for (event, end) in
        [(r#"{"type":"A","at":1767225600}"#, "\n"), (r#"{"n":12345,"at":1767225600}"#, "")]
    {
        let events = alloc::vec![event; 12_000].join(",");
        let engine = opened(&format!("{{\"events\":[{events}]}}{end}"), 4_096);
        assert_eq!(engine.log().time(Position::new(12_000)), "2026-01-01".parse().ok());
    }
}

#[test]
fn events_of_the_same_time_keep_their_sequence() {
    for rows in [
        // Newest first, with and without numbers.
        "d,x,3,2 c,x,2,2 b,x,1,1 a,x,0,1",
        "d,x,,2 c,x,,2 b,x,,1 a,x,,1",
        "c,x,2,2 d,x,3,2 a,x,0,1 b,x,1,1",
        // Shuffled: without numbers, with those of the source, and with those of each stream.
        "b,x,,2 a,x,,1 c,x,,2 d,x,,2",
        "d,x,3,2 a,y,0,1 b,x,1,2 c,y,2,2",
        "d,x,2,2 a,x,0,1 c,y,0,2 b,x,1,2",
    ] {
        let input = format!("type,stream,sequence,time\n{}\n", rows.replace(' ', "\n"));
        let mut engine = opened(&input, input.len());
        engine.order_by_time().unwrap();
        let types: String = engine.log().after(Position::START).map(|it| it.event_type).collect();
        assert_eq!(types, "abcd", "{rows}");
    }
}
