//! Dates beside moments, numbers in texts, and aggregates over no rows give right answers, or a
//! warning.

use everview_core::{Engine, Epoch, Limits, NewEvent, Position, Read, WarningKind};
use everview_sync::definitions::parse;

const TABLE: &str = r#"
[views.t]
key = "subject"
on.T.set = { v = "data.v", w = "data.w" }
indexes = ["v"]
"#;

/// Returns an engine with a row of the view `t` for each object, and with more views.
pub(crate) fn engine(views: &str, rows: &[impl AsRef<str>]) -> Engine {
    let mut engine = Engine::default();
    engine.define(&definitions(views)).unwrap();
    for data in rows {
        let subject = format!("s{}", engine.head().get());
        append(&mut engine, &subject, data.as_ref());
    }
    engine
}

pub(crate) fn definitions(views: &str) -> everview_core::Definitions {
    parse(&format!("{TABLE}{views}")).unwrap()
}

pub(crate) fn append(engine: &mut Engine, subject: &str, data: &str) {
    let event = NewEvent {
        id: engine.head().next().get().to_string(),
        source: "/test".into(),
        event_type: "T".into(),
        subject: subject.into(),
        time: None,
        data: data.into(),
        attributes: Vec::new(),
    };
    engine.append(Epoch::new(1), &event).unwrap();
}

pub(crate) fn query(name: &str, sql: &str) -> String {
    format!("[views.{name}]\nsql = \"{sql}\"\n")
}

pub(crate) fn rows(engine: &mut Engine, read: &Read) -> String {
    let rows = engine.query(read, None).unwrap().rows;
    rows.iter().map(|row| row[0].to_string()).collect::<Vec<_>>().join(" ")
}

pub(crate) fn select(sql: &str, data: &[&str]) -> String {
    rows(&mut engine(&query("q", sql), data), &Read::new("q"))
}

/// Requires the same rows of a derived view, of a clause, and of a query through an index.
pub(crate) fn require(condition: &str, data: &[&str], expected: &str) {
    let when = format!("data.v {condition}");
    let clause = format!(
        "[views.c]\nkey = \"subject\"\non.T = {{ when = \"{when}\", set = {{ n = \"1\" }} }}\n"
    );
    let views = query("q", &format!("SELECT subject FROM t WHERE v {condition}")) + &clause;
    let mut engine = engine(&views, data);
    let indexed = Read::new("t").filter(format!("v {condition}")).order("subject");
    for read in [Read::new("q"), Read::new("c"), indexed] {
        assert_eq!(rows(&mut engine, &read), expected, "v {condition} in {}", read.view);
    }
}

#[test]
fn a_date_is_its_midnight_beside_a_moment() {
    let data = [
        r#"{"v":"2026-01-31"}"#,
        r#"{"v":"2026-02-01"}"#,
        r#"{"v":"2026-02-01T00:00:00.000Z"}"#,
        r#"{"v":"2026-02-01T01:00:00+01:00"}"#,
        r#"{"v":"2026-02-01T10:00:00Z"}"#,
    ];
    require("< '2026-01-01' + INTERVAL '1 month'", &data, "s0");
    require(">= date_trunc('month', '2026-02-11')", &data, "s1 s2 s3 s4");
    require("= '2026-02-01'", &data, "s1 s2 s3");
    require("<> '2026-02-01 00:00'", &data, "s0 s4");
    require("> '2026-02-01'", &data, "s4");
    require("IN ('2026-02-01', '2027-01-01')", &data, "s1 s2 s3");
    require("BETWEEN '2026-01-31T00:00Z' AND '2026-02-01'", &data, "s0 s1 s2 s3");
    require("IS NOT DISTINCT FROM '2026-01-31T00:00Z'", &data, "s0");
    let day = "date_trunc('day', b.v)";
    let joined =
        format!("SELECT a.subject FROM t a JOIN t b ON a.v = {day} WHERE b.subject = 's4'");
    assert_eq!(select(&joined, &data), "s1 s2 s3");
    let within = format!("SELECT subject FROM t WHERE v IN (SELECT {day} FROM t b)");
    assert_eq!(select(&within, &data), "s0 s1 s2 s3");
}

const AMOUNTS: [&str; 5] =
    [r#"{"v":"19.90"}"#, r#"{"v":"5.00"}"#, r#"{"v":"100.10"}"#, r#"{"v":"-3.50"}"#, r#"{"v":7}"#];

#[test]
fn a_text_with_a_number_is_ordered_as_that_number_beside_another() {
    require("> 10", &AMOUNTS, "s0 s2");
    require("<= 5", &AMOUNTS, "s1 s3");
    require("< 0", &AMOUNTS, "s3");
    require("BETWEEN 5 AND 19.9", &AMOUNTS, "s0 s1 s4");
    require("> '10'", &[r#"{"v":9}"#, r#"{"v":11}"#], "s1");
    assert_eq!(select("SELECT greatest(v, 10) FROM t", &AMOUNTS[..2]), "19.90 10");
    let first = Read::new("t").filter("v > 50").order("v").limit(1);
    assert_eq!(rows(&mut engine("", &AMOUNTS), &first), "s2");
}

#[test]
fn texts_with_numbers_that_are_compared_as_texts_are_told_with_the_cast() {
    let told = |views: &str, data: &[&str]| {
        let warnings = engine(views, data).warnings();
        warnings.iter().any(|it| it.view == "q" && it.to_string().contains("CAST(… AS DECIMAL)"))
    };
    for sql in [
        "SELECT MAX(v) FROM t",
        "SELECT subject, v AS amount FROM t ORDER BY amount DESC",
        "SELECT subject FROM t WHERE v = 5",
        "SELECT subject FROM t WHERE v IN (5, 6)",
        "SELECT subject FROM t WHERE v > '10'",
        "SELECT RANK() OVER (ORDER BY v) FROM t",
        "SELECT subject FROM t WHERE subject IN (SELECT subject FROM t ORDER BY v LIMIT 1)",
    ] {
        assert!(told(&query("q", sql), &AMOUNTS), "{sql}");
        assert!(!told(&query("q", sql), &[r#"{"v":19}"#, r#"{"v":5}"#]), "{sql}");
    }
    assert!(told("[views.q]\nkey = \"type\"\non.T.max = { top = \"data.v\" }", &AMOUNTS[..4]));
    assert!(!told(&query("q", "SELECT subject FROM t WHERE v > 10"), &AMOUNTS));
    assert!(!told(&query("q", "SELECT MAX(CAST(v AS DECIMAL)) FROM t"), &AMOUNTS));
}

#[test]
fn a_correlated_aggregate_over_no_rows_meets_its_having() {
    let data = [r#"{"v":1,"w":2}"#, r#"{"v":2,"w":2}"#, r#"{"v":3,"w":1}"#];
    for (value, rest, expected) in [
        ("COUNT(*)", "HAVING COUNT(*) < 2", "1 NULL 0"),
        ("COUNT(*) AS n", "HAVING n <> 1", "NULL 2 0"),
        ("COUNT(*)", "HAVING COUNT(*) > 0", "1 2 NULL"),
        ("coalesce(SUM(b.v), 0)", "HAVING MAX(b.v) IS NULL", "NULL NULL 0"),
        ("7", "HAVING COUNT(*) = 0", "NULL NULL 7"),
        ("COUNT(*)", "LIMIT 1", "1 2 0"),
    ] {
        let sql = format!("SELECT (SELECT {value} FROM t b WHERE b.w = a.v {rest}) FROM t a");
        assert_eq!(select(&sql, &data), expected, "{sql}");
    }
    assert_eq!(select("SELECT (SELECT COUNT(*) FROM t LIMIT 0) FROM t", &data[..1]), "NULL");
}

/// Resumes a snapshot that `fixtures/corrected/make.mjs` made with the last release.
fn resumed(snapshot: &[u8]) -> Engine {
    let definitions = parse(include_str!("fixtures/corrected/views.toml")).unwrap();
    Engine::restore(snapshot, &definitions, Limits::default()).unwrap()
}

#[test]
fn a_snapshot_from_before_the_corrections_is_folded_again() {
    let mut engine = resumed(include_bytes!("fixtures/corrected/with-events.evsnapshot"));

    assert_eq!(rows(&mut engine, &Read::new("large")), "p-1");
    assert_eq!(rows(&mut engine, &Read::new("january")), "1");
    assert_eq!((engine.head(), engine.warnings()), (Position::new(2), vec![]));
}

#[test]
fn such_a_snapshot_without_events_opens_with_a_warning_that_stays() {
    let mut engine = resumed(include_bytes!("fixtures/corrected/views-only.evsnapshot"));
    let told = |engine: &Engine| -> Vec<_> {
        engine.warnings().into_iter().map(|warning| (warning.view, warning.concern)).collect()
    };

    assert_eq!(rows(&mut engine, &Read::new("january")), "1");
    assert_eq!(told(&engine), [("large".to_owned(), WarningKind::Outdated)]);
    assert_eq!(told(&resumed(&engine.snapshot())), told(&engine));
    engine.clear().unwrap();
    assert_eq!(told(&resumed(&engine.snapshot())), []);
}
