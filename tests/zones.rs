//! Local days: `AT TIME ZONE`, and zones in `date_trunc` and `tumble`.

use everview_core::{Engine, Limits, Position, Read, Timestamp, Value};

use crate::comparisons::{append, definitions, engine, query};

/// Returns the value of an expression or its error. `v` is a moment, and `w` is a zone.
fn value(expr: &str) -> String {
    let mut engine = Engine::default();
    if let Err(error) = engine.define(&definitions(&query("q", &format!("SELECT {expr} FROM t")))) {
        return error.to_string();
    }
    append(&mut engine, "s", r#"{"v":"2026-07-01T22:30:00Z","w":"europe/berlin"}"#);
    rows(&engine, "q")
}

fn rows(engine: &Engine, view: &str) -> String {
    let line = |row: &[Value]| row.iter().map(Value::to_string).collect::<Vec<_>>().join(" ");
    engine.view(view).unwrap().rows().map(|row| line(&row)).collect::<Vec<_>>().join(", ")
}

#[test]
fn each_form_takes_a_name_or_a_column() {
    for (expr, expected) in [
        ("v AT TIME ZONE @", "2026-07-02T00:30:00.000"),
        ("timezone(@, v)", "2026-07-02T00:30:00.000"),
        ("date(v at time zone @)", "2026-07-02"),
        ("(v AT TIME ZONE @)::DATE", "2026-07-02"),
        ("CAST(v AS TIMESTAMP) AT TIME ZONE @", "2026-07-02T00:30:00.000"),
        ("strftime('%w %H', v AT TIME ZONE @)", "4 00"),
        ("extract(day FROM v AT TIME ZONE @)", "2"),
        ("'at ' || v AT TIME ZONE @ || '!'", "at 2026-07-02T00:30:00.000!"),
        ("date_trunc('day', v AT TIME ZONE @)", "2026-07-02T00:00:00.000"),
        ("date_trunc('day', v AT TIME ZONE @) AT TIME ZONE @", "2026-07-01T22:00:00.000Z"),
        ("date(v AT TIME ZONE @ - INTERVAL '4 hours')", "2026-07-01"),
        ("(v AT TIME ZONE @ + INTERVAL '6 months') AT TIME ZONE @", "2027-01-01T23:30:00.000Z"),
        ("date_trunc('day', v, @)", "2026-07-01T22:00:00.000Z"),
        ("date_trunc('week', v, @)", "2026-06-28T22:00:00.000Z"),
        ("date_trunc('year', v, @)", "2025-12-31T23:00:00.000Z"),
        ("tumble(v, INTERVAL '6 hours', @)", "2026-07-01T22:00:00.000Z"),
        ("'2026-07-02 09:00' AT TIME ZONE @", "2026-07-02T07:00:00.000Z"),
        ("'2026-07-02 09:00'::TIMESTAMP AT TIME ZONE @", "2026-07-02T07:00:00.000Z"),
        ("TIMESTAMP '2026-07-02 09:00' AT TIME ZONE @", "2026-07-02T07:00:00.000Z"),
        ("timezone(@, TIMESTAMP '2026-07-02 09:00')", "2026-07-02T07:00:00.000Z"),
        ("TIMESTAMP '2026-07-02 09:00Z' AT TIME ZONE @", "2026-07-02T11:00:00.000"),
        ("TIMESTAMPTZ '2026-07-02 09:00' AT TIME ZONE @", "2026-07-02T11:00:00.000"),
        ("TIMESTAMP WITH TIME ZONE '2026-07-02 09:00' AT TIME ZONE @", "2026-07-02T11:00:00.000"),
        ("DATE '2026-07-02' AT TIME ZONE @", "2026-07-01T22:00:00.000Z"),
        ("'Jul 2 09:00:00 2026' AT TIME ZONE @", "2026-07-02T07:00:00.000Z"),
        ("'2026-07-02 09:00'::TIMESTAMPTZ AT TIME ZONE @", "2026-07-02T11:00:00.000"),
        ("'2026-07-02 09:00' AT TIME ZONE 'UTC' AT TIME ZONE @", "2026-07-02T11:00:00.000"),
        ("'2026-07-02 09:00-01' AT TIME ZONE @", "2026-07-02T12:00:00.000"),
        ("'Thu, 02 Jul 2026 09:00:00 GMT' AT TIME ZONE @", "2026-07-02T11:00:00.000"),
        ("NULL AT TIME ZONE @ IS NULL AND date_trunc('day', v, NULL) IS NULL", "true"),
    ] {
        for zone in ["'Europe/Berlin'", "w"] {
            assert_eq!(value(&expr.replace('@', zone)), expected, "{expr} in {zone}");
        }
    }
    assert_eq!(value("w at"), "europe/berlin");
}

#[test]
fn days_and_hours_begin_where_clocks_change() {
    for (part, zone, moment, start) in [
        ("day", "Europe/Berlin", "2026-03-29T21:59", "2026-03-28T23:00"),
        ("day", "Europe/Berlin", "2026-10-25T22:59", "2026-10-24T22:00"),
        ("day", "Europe/Berlin", "2126-07-01T12:00", "2126-06-30T22:00"),
        ("hour", "Europe/Berlin", "2026-10-25T00:30", "2026-10-25T00:00"),
        ("hour", "Europe/Berlin", "2026-10-25T01:30", "2026-10-25T01:00"),
        ("hour", "Asia/Kathmandu", "2026-01-01T10:00", "2026-01-01T09:15"),
        // Midnight is skipped, is repeated, and comes an hour later.
        ("day", "America/Sao_Paulo", "2018-11-04T12:00", "2018-11-04T03:00"),
        ("day", "America/Havana", "2025-11-02T05:30", "2025-11-02T04:00"),
        ("day", "America/Sao_Paulo", "2019-02-17T02:30", "2019-02-16T02:00"),
        // Half an hour is skipped, and repeated.
        ("hour", "Australia/Lord_Howe", "2025-10-04T15:45", "2025-10-04T15:30"),
        ("hour", "Australia/Lord_Howe", "2025-04-05T15:15", "2025-04-05T14:00"),
        // The day before was left out.
        ("day", "Pacific/Apia", "2011-12-30T12:00", "2011-12-30T10:00"),
    ] {
        for expr in [
            format!("date_trunc('{part}', '{moment}Z', '{zone}')"),
            format!("tumble('{moment}Z', '1 {part}', '{zone}')"),
        ] {
            assert_eq!(value(&expr), format!("{start}:00.000Z"), "{expr}");
        }
    }
    let berlin = |local| value(&format!("'{local}' AT TIME ZONE 'Europe/Berlin'"));
    assert_eq!(berlin("2026-03-29 02:30"), "2026-03-29T01:30:00.000Z");
    assert_eq!(berlin("2026-10-25 02:30"), "2026-10-25T01:30:00.000Z");
}

#[test]
fn mistakes_are_refused_with_what_to_write() {
    for (expr, words) in [
        (
            "v AT TIME ZONE 'Europe/Berln'",
            "no time zone 'Europe/Berln'; the closest is 'Europe/Berlin'",
        ),
        ("date_trunc('day', v, 'New York')", "the closest is 'America/New_York'"),
        ("tumble(v, '1 day', 'Asia/Berlin')", "the closest is 'Europe/Berlin'"),
        ("v AT TIME ZONE ''", "write a name such as"),
        ("v AT TIME ZONE 'UTC+2'", "add an INTERVAL"),
        ("v AT TIME ZONE -2", "a number as a time zone"),
        ("v AT LOCAL", "AT LOCAL is not supported"),
        ("v + INTERVAL '1 day' AT TIME ZONE w", "put the sum in parentheses"),
        ("hop(v, '1 hour', '2 hours', w)", "a zone in hop"),
        ("date_trunc('day', v, w, w)", "date_trunc takes 2 or 3 arguments, found 4"),
        (&format!("v{}", " AT TIME ZONE w".repeat(100)), "nested deeper"),
    ] {
        assert!(value(expr).contains(words), "{expr}: {}", value(expr));
    }
}

#[test]
fn an_event_with_an_unknown_zone_or_beyond_the_years_is_quarantined() {
    let view = "[views.d]\nkey = \"subject\"\non.T.set = { at = \"data.v AT TIME ZONE data.w\" }\n";
    let engine = engine(
        view,
        &[
            r#"{"v":"2026-01-01T00:00:00Z","w":"Mars/Base"}"#,
            r#"{"v":"2026-01-01T00:00:00Z","w":2}"#,
            r#"{"v":"9999-12-31T23:30:00Z","w":"Asia/Tokyo"}"#,
            r#"{"v":"0000-01-01T00:30:00Z","w":"Asia/Tokyo"}"#,
        ],
    );
    let errors: Vec<_> = engine.quarantine().map(|event| event.error.to_string()).collect();
    for (number, words) in
        ["found 'Mars/Base'", "expected a time zone", "overflows"].iter().enumerate()
    {
        assert!(errors[number].contains(words), "{errors:?}");
    }
    assert_eq!(rows(&engine, "d"), "s3 0000-01-01T09:48:59.000");
}

/// Returns an event's data for each of so many hours from 2026-10-23T22:00Z, a midnight in Berlin.
fn hours(count: i64) -> Vec<String> {
    let first: Timestamp = "2026-10-23T22:00:00Z".parse().unwrap();
    let data = |hour: i64| format!(r#"{{"v":"{}"}}"#, first.plus_millis(hour * 3_600_000));
    (0..count).map(data).collect()
}

const LOCAL: &str = "v AT TIME ZONE 'Europe/Berlin'";

#[test]
fn local_days_work_with_seek_why_snapshots_and_queries() {
    let day = format!("date_trunc('day', {LOCAL})");
    let views =
        query("q", &format!("SELECT date({day}) AS day, COUNT(*) AS n FROM t GROUP BY {day}"))
            + &format!("[views.d]\nkey = \"date(data.{LOCAL})\"\non.T.add = {{ n = \"1\" }}\n");
    let mut engine = engine(&views, &hours(50));
    let all = "2026-10-24 24, 2026-10-25 25, 2026-10-26 1";
    assert_eq!([rows(&engine, "q"), rows(&engine, "d")], [all; 2]);

    let read = Read::new("t").filter(format!("hour({LOCAL}) = 2"));
    assert_eq!(engine.query(&read, None).unwrap().rows.len(), 3);
    let why = engine.why("d", &[Value::text("2026-10-25")], "n", 100).unwrap();
    assert_eq!(why.causes.len(), 25);
    let restored =
        Engine::restore(&engine.snapshot(), &definitions(&views), Limits::default()).unwrap();
    assert_eq!(restored.digest(), engine.digest());
    engine.seek(Position::new(30));
    assert_eq!([rows(&engine, "q"), rows(&engine, "d")], ["2026-10-24 24, 2026-10-25 6"; 2]);
}

#[test]
fn local_times_on_the_way_take_none_of_the_budget() {
    let fails = |key: &str| {
        let mut engine = Engine::default();
        let view = format!("[views.d]\nkey = \"{key}\"\non.T.add = {{ n = \"1\" }}\n");
        engine.define(&everview_sync::definitions::parse(&view).unwrap()).unwrap();
        engine.set_view_budget(100_000);
        for data in hours(4_000) {
            append(&mut engine, "s", &data);
        }
        engine.view("d").unwrap().failure().is_some()
    };
    assert!(!fails(&format!("year(data.{LOCAL} - INTERVAL '4 hours')")));
    assert!(fails(&format!("length(data.{LOCAL})")));
}
