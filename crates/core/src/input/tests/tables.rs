//! Tests for what is suggested for a table, and for long and unordered ones.

use alloc::format;
use alloc::string::{String, ToString as _};

use crate::{Engine, Format, Mapping, Position, Reader, sample};

pub(super) fn suggested(input: &str) -> Mapping {
    let records = sample(Format::detect(input.as_bytes()), input.as_bytes(), usize::MAX);
    Mapping::suggest(&records).unwrap_or_default()
}

pub(super) fn opened(input: &str, chunk_bytes: usize) -> Engine {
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
        ("Date,Time,Level\n2026-03-02,09:15:00,INFO\n", "Level - Date+Time"),
        ("Date,Time\n081109,203615\n", "- - Date+Time"),
        ("Datum;Uhrzeit\n13.02.2026;09:15\n", "- - Datum+Uhrzeit"),
        ("start_date,end_time,start_time\n2026-03-02,10:00,09:15\n", "- - start_date+start_time"),
        ("date,response_time,duration\n2026-03-02,00:15,00:20\n", "- - date"),
        ("date,time\n2026-03-02,09:15\n2026-03-02,soon\n", "- - date"),
        (
            "date,time\n32/13/2026,09:00\n2026-03-02,09:15\n2026-03-02,09:30\n2026-03-03,09:45\n",
            "- - date+time",
        ),
        ("date,time\n2026-03-02 09:15,09:15\n", "- - date"),
        ("day,level,method\n2026-03-02,7,cash\n", "- - day"),
        ("time,n\n20260302-9:15:0:7,1\n", "- - time"),
        ("sort_code,n\n20-12-30,1\n", "- - -"),
        ("amount,phone\n46024,1772355600\n", "- - -"),
    ] {
        let Mapping { event_type, subject, time, .. } = suggested(input);
        let found = [event_type, subject, time].map(|field| field.unwrap_or("-".into()));
        assert_eq!(found.join(" "), expected, "{input}");
    }
}

#[test]
fn a_type_is_suggested_by_its_values_under_any_name() {
    for (header, values, expected) in [
        ("who,what", "opened assigned commented closed reopened", Some("what")),
        ("name,x", "login page_view AddToCart buy logout", Some("x")),
        ("ticket_id,was", "neu in_Arbeit wartet erledigt zu", Some("was")),
        ("who,region", "north south east west centre", None),
        ("who,colour", "red green striped blue black", None),
        ("who,status", "200 404 500 301 302", None),
    ] {
        let values: alloc::vec::Vec<&str> = values.split(' ').collect();
        let mut input = format!("when,currency,{header}\n");
        for row in 0..40 {
            let who = ["Ahmed", "Ann", "Bo", "Cy", "Di", "Ed", "Flo", "Gus"][row / 5];
            let currency = ["USD", "JPY", "EUR"][row % 3];
            input.extend(["2026-01-01,", currency, ",", who, ",", values[row % 5], "\n"]);
        }
        assert_eq!(suggested(&input).event_type.as_deref(), expected, "{header}");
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

#[test]
fn a_month_or_a_year_stands_for_its_first_day() {
    for (input, expected) in [
        ("period,sales\n2026-02,1\n2026-03,2\n", "2026-03-01"),
        ("period,sales\n02/2026,1\n03/2026,2\n", "2026-03-01"),
        ("period,sales\nFeb 2026,1\nMarch 2026,2\n", "2026-03-01"),
        ("Year,sales\n1949,1\n1950,2\n", "1950-01-01"),
        (r#"[{"fiscal_year":"2025"},{"fiscal_year":"2026"}]"#, "2026-01-01"),
        ("year,sold\n2025,2025-05-06\n2026,2026-05-06\n", "2026-05-06"),
    ] {
        let mut restored = Engine::default();
        restored.read_stored(&opened(input, 100).log().store(Position::START)).unwrap();
        let time = restored.log().time(Position::new(2)).unwrap();
        assert_eq!(time.to_string(), format!("{expected}T00:00:00.000Z"), "{input}");
    }
    assert_eq!(suggested("amount,part\n2025,4711-03\n2026,4711-04\n").time, None);
}

#[test]
fn a_late_number_that_differs_only_in_its_zeros_causes_a_notice() {
    let input =
        format!("day,v\n{}2026-01-02,1.10\n2026-01-02,1.20\n", "2026-01-01,1.1\n".repeat(9));
    let engine = opened(&input, 60);
    let [notice] = engine.notices() else { panic!("{:?}", engine.notices()) };
    assert_eq!(notice.count, 1);
    assert!(notice.to_string().starts_with("/in, line 11: `1.10` in `v` is read as a number"));
}
