//! The forms of `PostgreSQL` give its results, or a warning.

use everview_core::{Engine, Limits, Read, WarningKind};
use everview_sync::definitions::parse;

use crate::comparisons::{definitions, engine, query, rows, select};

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
fn a_day_is_one_group_however_its_times_are_spelt_and_local_ones_among_moments_are_told() {
    let told = |time: &str| {
        let sql = format!("SELECT date_trunc('day', {time}) AS day, COUNT(*) FROM t GROUP BY 1");
        let data = [r#"{"v":"2026-07-02 10:00"}"#, r#"{"v":"2026-07-02T11:00:00Z"}"#];
        engine(&query("q", &sql), &data).warnings().pop().map(|warning| warning.concern)
    };
    assert_eq!(told("v::timestamp"), Some(WarningKind::MixedTimes { column: "day".into() }));
    assert_eq!([told("v"), told("v + INTERVAL '1 hour'")], [None, None]);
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
fn a_spelling_with_another_meaning_is_told_and_its_advice_ends_that() {
    let told = |expr: &str| {
        let data = [r#"{"v":{"urgent":true},"w":true}"#, r#"{"v":2.7}"#];
        let warnings = engine(&query("q", &format!("SELECT {expr} FROM t")), &data).warnings();
        warnings.iter().map(ToString::to_string).collect::<String>()
    };
    for (spelling, word, mended) in [
        ("v ->> 'urgent' = 'true'", "boolean", "v ->> 'urgent' = TRUE"),
        ("w IN ('t', 'yes')", "boolean", "subject IN ('t', 'yes')"),
        (r"subject LIKE 's\\_%'", "ESCAPE", r"subject LIKE 's\\_%' ESCAPE '\\'"),
        ("left(subject, -1)", "negative", "left(subject, length(subject) - 1)"),
        ("greatest(w, FALSE)", "coalesce", "max(w, FALSE)"),
        ("round(1250, -2)", "digits", "round(1250 / 100.0) * 100"),
        ("v::integer", "fraction", "round(v)::integer"),
        ("AVG(1)::int", "fraction", "CAST(AVG(1) AS INTEGER)"),
        ("(v * 2)::int", "fraction", "round(v * 2)::int"),
    ] {
        assert!(told(spelling).contains(word), "{spelling}: {}", told(spelling));
        assert_eq!(told(mended), "", "{mended}");
    }
}

#[test]
fn an_operator_that_sees_only_texts_is_named_and_ordinary_uses_are_not() {
    let data = [r#"{"v":{"n":9,"at":"2026-01-05","tags":["a"]},"w":{"n":10}}"#];
    let warnings = |views: &str| {
        engine(views, &data).warnings().iter().map(ToString::to_string).collect::<String>()
    };
    let in_select = |rest: &str| warnings(&query("q", &format!("SELECT 1 FROM t {rest}")));
    for (misread, word, fine) in [
        ("WHERE v || w <> ''", "`||`", "WHERE 'tags: ' || v || '.' <> ''"),
        ("WHERE v = w", "`=` compares JSON", "WHERE v <> '{}' AND v -> 'tags' <> '[]'"),
        ("WHERE v -> 'n' < w -> 'n'", "`<` and ORDER BY", "WHERE v ->> 'n' < w ->> 'n'"),
        ("ORDER BY v -> 'n'", "`<` and ORDER BY", "ORDER BY v ->> 'n'"),
        ("WHERE v ->> 'n' = '9.0'", "without quotes", "WHERE v ->> 'n' IN ('9', '', 'none')"),
        ("WHERE v ->> 'at' > 'Jan 1 2026'", "letter by letter", "WHERE v ->> 'at' > '2026-01'"),
    ] {
        assert!(in_select(misread).contains(word), "{misread}: {}", in_select(misread));
        assert_eq!(in_select(fine), "", "{fine}");
    }
    let merging = "[views.m]\nkey = 'subject'\non.T.set.all = 'data.v || data.w'\n";
    assert!(warnings(merging).contains("`||`"));
}

#[test]
fn a_spelling_in_an_upcaster_is_told_once_and_blames_no_view() {
    let upcaster = "[upcasters.Old]\nto = 'New'\ncompute.n = '2.5::int'\n";
    let views = format!("[views.second]\nkey = 'subject'\non.New = {{}}\n{upcaster}");
    let told: Vec<_> = engine(&views, &DAYS).warnings().iter().map(ToString::to_string).collect();
    assert!(matches!(&*told, [only] if only.starts_with("upcaster `Old`: unlike")), "{told:?}");
}

#[test]
fn greatest_gets_no_warning_where_null_is_tested() {
    let data = [r#"{"v":1}"#, r#"{"w":1}"#];
    let count = |sql| engine(&query("q", sql), &data).warnings().len();
    assert_eq!(count("SELECT greatest(v, 0) FROM t WHERE w IS NOT NULL"), 1);
    assert_eq!(count("SELECT greatest(v, 0) FROM t WHERE v IS NOT NULL"), 0);
    assert_eq!(count("SELECT CASE WHEN v IS NULL THEN 0 ELSE greatest(v, 0) END FROM t"), 0);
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
    let used = [("found", "ILIKE"), ("reminders", "local times"), ("tasks", "local times")];
    let mut corrected = engine.corrected_views();
    corrected.sort_unstable();
    assert_eq!(corrected, used);
}

#[test]
fn such_a_snapshot_without_events_warns_of_those_views_alone() {
    let engine = resumed(include_bytes!("fixtures/corrected/local/views-only.evsnapshot"));
    let told: Vec<_> = engine.warnings().into_iter().map(|it| (it.view, it.concern)).collect();
    assert_eq!(told, ["tasks", "found"].map(|view| (view.to_owned(), WarningKind::Outdated)));
}
