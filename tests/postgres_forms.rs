//! The forms of `PostgreSQL` give its results, or a warning.

use everview_core::{Engine, Limits, Read, WarningKind};
use everview_sync::definitions::parse;

use crate::comparisons::{definitions, engine, query, require, rows, select};

const DAYS: [&str; 1] = [r#"{"v":"2026-07-05","w":"2026-07-02T12:00:00Z"}"#];

#[test]
fn times_are_subtracted_and_days_added() {
    for (expr, expected) in [
        ("v::date - w::date", "3"),
        ("w::date - v", "-3"),
        ("v - w", "2.5"),
        ("v + 30", "2026-08-04"),
        ("1 + v - 2", "2026-07-04"),
        ("w + (v - DATE '2026-07-04')", "2026-07-03T12:00:00.000Z"),
        ("'2026-07-02 09:00' - 1", "2026-07-01T09:00:00.000"),
        ("extract(epoch FROM v - w)", "216000"),
        ("extract(day FROM v - w) || ' ' || extract(hour FROM w - v)", "2 -12"),
        ("extract(day FROM v - 1)", "4"),
        ("v - w > INTERVAL '2 days 11 hours'", "true"),
        ("v - w > INTERVAL '2 days 12 hours'", "false"),
        ("v - NULL", "NULL"),
    ] {
        assert_eq!(select(&format!("SELECT {expr} FROM t"), &DAYS), expected, "{expr}");
    }
    for (expr, expected) in [
        ("v + 0.5", "a whole number of days"),
        ("v + w", "a whole number of days"),
        ("v + 9223372036854775807", "overflows"),
        ("1 - v", "expected a number"),
        ("'20260702' + 1", "expected a number"),
        ("extract(month FROM v - w)", "a length of time"),
    ] {
        let engine = engine(&query("q", &format!("SELECT {expr} FROM t")), &DAYS);
        let (_, error) = engine.view("q").unwrap().errors().next().unwrap();
        assert!(error.to_string().contains(expected), "{expr}: {error}");
    }
}

#[test]
fn a_time_is_local_by_its_value_wherever_it_comes_from() {
    let nine = "v::date + INTERVAL '9 hours'";
    let views = "[views.kept]\nkey = 'subject'\non.T.set.nine = \"data.v + INTERVAL '9 hours'\"\n";
    for source in [
        "kept".to_owned(),
        format!("(SELECT {nine} AS nine FROM t)"),
        format!("(SELECT MAX(coalesce(NULL, {nine})) AS nine FROM t)"),
        "(SELECT date_trunc('day', v::timestamp) + INTERVAL '9 hours' AS nine FROM t)".into(),
        "(SELECT hop(nine, '1 hour', '1 hour') AS nine FROM kept GROUP BY 1)".into(),
        "(SELECT tumble(nine::timestamp, '3 hours') AS nine FROM kept)".into(),
        "(SELECT '2026-07-05T13:00Z' AT TIME ZONE 'America/New_York' AS nine)".into(),
    ] {
        let sql = format!(
            "SELECT date_trunc('hour', nine) AT TIME ZONE 'America/New_York' FROM {source}"
        );
        let mut engine = engine(&(query("q", &sql) + views), &DAYS);
        assert_eq!(rows(&mut engine, &Read::new("q")), "2026-07-05T13:00:00.000Z", "{source}");
    }
    let of_date =
        "SELECT (date_trunc('day', v) + INTERVAL '9 hours') AT TIME ZONE 'EST5EDT' FROM t";
    assert_eq!(select(of_date, &DAYS), "2026-07-05T13:00:00.000Z");
    let in_utc = "SELECT v::timestamptz + INTERVAL '9 hours' FROM t";
    assert_eq!(select(in_utc, &DAYS), "2026-07-05T09:00:00.000Z");
}

#[test]
fn a_day_is_one_group_however_its_times_are_spelt() {
    let data = [r#"{"v":"2026-07-02 10:00"}"#, r#"{"v":"2026-07-02T11:00:00Z"}"#];
    for time in ["v::timestamp", "v", "v + INTERVAL '1 hour'"] {
        let sql = format!("SELECT COUNT(*) FROM t GROUP BY date_trunc('day', {time})");
        assert_eq!(select(&sql, &data), "2", "{time}");
    }
}

#[test]
fn grouping_by_a_key_allows_the_other_columns_of_its_view() {
    let data = [r#"{"v":"a"}"#, r#"{"v":"b","w":"s0"}"#, r#"{"v":"c","w":"s0"}"#];
    let grouped = |value: &str, parents: &str, key: &str| {
        format!(
            "SELECT {value} || COUNT(c.v) FROM {parents} p LEFT JOIN t c ON c.w = p.s GROUP BY {key}"
        )
    };
    let named = "(SELECT v, subject AS s FROM t)";
    let counted = "(SELECT COUNT(*) AS n, w AS s FROM t GROUP BY w)";
    let of_table = grouped("p.v", "t", "p.s").replace("p.s", "p.subject");
    assert_eq!(select(&of_table, &data), "a2 b0 c0");
    assert_eq!(select(&grouped("p.v", named, "p.s"), &data), "a2 b0 c0");
    assert_eq!(select(&grouped("p.n", counted, "p.s"), &data), "10 22");
    for sql in [
        grouped("c.v", named, "p.s"),
        grouped("p.s", named, "p.v"),
        grouped("p.v", "(SELECT v, w AS s FROM t)", "p.s"),
        grouped("p.v", "(SELECT t.subject AS s, u.v FROM t, t u)", "p.s"),
        grouped("p.v", "(SELECT v, w AS s FROM t GROUP BY v, w)", "p.s"),
    ] {
        let error = Engine::default().define(&definitions(&query("q", &sql))).unwrap_err();
        assert!(error.to_string().contains("must be in GROUP BY"), "{sql}: {error}");
    }
}

#[test]
fn a_quoted_literal_is_read_as_the_boolean_or_number_beside_it() {
    let data = [
        r#"{"v":true}"#,
        r#"{"v":"true"}"#,
        r#"{"v":1}"#,
        r#"{"v":7}"#,
        r#"{"v":"7"}"#,
        r#"{"v":"007"}"#,
    ];
    require("= 'true'", &data, "s0 s1");
    require("<> 'yes'", &data, "s1 s2 s3 s4 s5");
    require("= '007'", &data, "s3 s5");
    require("IN ('t', '7.0')", &data, "s0 s3");
    let flags = [r#"{"v":{"urgent":true}}"#, r#"{"v":{"urgent":false}}"#];
    assert_eq!(select("SELECT subject FROM t WHERE v ->> 'urgent' = 'true'", &flags), "s0");
    assert_eq!(select("SELECT subject FROM t WHERE v ->> 'urgent' = TRUE", &flags), "s0");
}

#[test]
fn two_objects_are_merged_and_stay_json_if_both_were() {
    let data = [r#"{"v":{"a":1,"b":2},"w":{"b":3}}"#];
    let engine = engine(&query("q", "SELECT v || w AS a, json(v) || json(w) AS b FROM t"), &data);
    let view = engine.view("q").unwrap();
    let merged = r#"{"a":1,"b":3}"#;
    assert_eq!(*view.rows().next().unwrap(), [merged.into(), merged.into()]);
    assert_eq!((view.nested_columns(), engine.warnings()), (vec![1], vec![]));
}

#[test]
fn an_operator_that_sees_only_texts_is_named_and_ordinary_uses_are_not() {
    let data = [r#"{"v":{"n":9,"at":"2026-01-05","tags":["a"]},"w":{"n":10}}"#];
    let warnings = |views: &str| {
        engine(views, &data).warnings().iter().map(ToString::to_string).collect::<String>()
    };
    let in_select = |rest: &str| warnings(&query("q", &format!("SELECT 1 FROM t {rest}")));
    for (misread, word, fine) in [
        ("WHERE v || (w -> 'n') <> ''", "`||`", "WHERE 'tags: ' || v || '.' <> ''"),
        ("WHERE v = w", "`=` compares JSON", "WHERE v <> '{}' AND v -> 'tags' <> '[]'"),
        ("WHERE v -> 'n' < w -> 'n'", "`<` and ORDER BY", "WHERE v ->> 'n' < w ->> 'n'"),
        ("ORDER BY v -> 'n'", "`<` and ORDER BY", "ORDER BY v ->> 'n'"),
        ("WHERE v ->> 'n' IS '9.0'", "without quotes", "WHERE v ->> 'n' IN ('9.0', '', 'none')"),
        ("WHERE v ->> 'at' > 'Jan 1 2026'", "letter by letter", "WHERE v ->> 'at' > '2026-01'"),
    ] {
        assert!(in_select(misread).contains(word), "{misread}: {}", in_select(misread));
        assert_eq!(in_select(fine), "", "{fine}");
    }
    let comparing = "[views.m]\nkey = 'subject'\non.T.set.same = 'data.v = data.w'\n";
    assert!(warnings(comparing).contains("`=` compares JSON"));
}

#[test]
fn a_spelling_in_an_upcaster_is_told_once_and_blames_no_view() {
    let upcaster = "[upcasters.Old]\nto = 'New'\ncompute.n = 'json_array(1) < json_array(2)'\n";
    let views = format!("[views.second]\nkey = 'subject'\non.New = {{}}\n{upcaster}");
    let told: Vec<_> = engine(&views, &DAYS).warnings().iter().map(ToString::to_string).collect();
    assert!(matches!(&*told, [only] if only.starts_with("upcaster `Old`: unlike")), "{told:?}");
}

/// Resumes a snapshot that `fixtures/corrected/local/make.mjs` made before the corrections.
fn resumed(snapshot: &[u8]) -> Engine {
    let definitions = parse(include_str!("fixtures/corrected/local/views.toml")).unwrap();
    Engine::restore(snapshot, &definitions, Limits::default()).unwrap()
}

#[test]
fn an_earlier_snapshot_with_ilike_and_local_times_is_folded_again() {
    let mut engine = resumed(include_bytes!("fixtures/corrected/local/with-events.evsnapshot"));

    assert_eq!(rows(&mut engine, &Read::new("found")), "t-1");
    assert_eq!(rows(&mut engine, &Read::new("reminders")), "2026-07-02T13:00:00.000Z");
    assert_eq!(resumed(&engine.snapshot_of_views()).warnings(), []);
}

#[test]
fn such_a_snapshot_without_events_warns_of_those_views_alone() {
    let engine = resumed(include_bytes!("fixtures/corrected/local/views-only.evsnapshot"));
    let told: Vec<_> = engine.warnings().into_iter().map(|it| (it.view, it.concern)).collect();
    assert_eq!(
        told,
        ["tasks", "found", "late"].map(|view| (view.to_owned(), WarningKind::Outdated))
    );
}
