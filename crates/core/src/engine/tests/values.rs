//! Checks very large and small numbers, and values that are written in different ways.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::{definitions, engine, query, rows, table};

#[test]
fn a_number_that_is_too_large_only_affects_its_event() {
    let views =
        definitions(&[("v", table("subject", &[("Measured", &["add n = 1", "set v = data.v"])]))]);
    let measured: Vec<(&str, &str, &str)> = [
        r#"{"v":0.30000000000000004}"#,
        r#"{"v":1.2345678901234567e-5}"#,
        r#"{"v":5e-324}"#,
        r#"{"v":18446744073709551615}"#,
        r#"{"v":1e999}"#,
        r#"{"v":1.7976931348623157e308}"#,
    ]
    .into_iter()
    .map(|data| ("Measured", "s", data))
    .collect();
    let engine = engine(&views, &measured);
    assert_eq!(rows(&engine, "v"), ["s 1.7976931348623157e308 5"]);
    let refused: Vec<String> =
        engine.quarantine().map(|refused| refused.error.to_string()).collect();
    assert_eq!(refused, ["on.Measured.set.v: the number 1e999 in `data.v` is beyond 10^309"]);
}

#[test]
fn texts_of_one_moment_are_equal_and_sorted_by_time() {
    let at = [
        ("Seen", "a", r#"{"at":"2026-01-02T10:00:00Z"}"#),
        ("Seen", "b", r#"{"at":"2026-01-02T10:00:00.678900Z"}"#),
        ("Seen", "c", r#"{"at":"2026-01-02T10:00:00.678Z"}"#),
        ("Seen", "d", r#"{"at":"2026-01-02 11:00:00.000+01:00"}"#),
    ];
    let views = definitions(&[
        ("v", table("subject", &[("Seen", &["set at = data.at"])])),
        ("last", query("SELECT MAX(at) AS at FROM v")),
        ("sorted", query("SELECT subject FROM v ORDER BY at DESC LIMIT 2")),
        ("same", query("SELECT subject FROM v WHERE at = '2026-01-02T10:00:00.000Z'")),
        ("later", query("SELECT subject FROM v WHERE at > '2026-01-02T10:00:00.000Z'")),
        (
            "pairs",
            query(
                "SELECT x.subject AS x, y.subject AS y FROM v AS x JOIN v AS y ON x.at = y.at WHERE x.subject <> y.subject",
            ),
        ),
    ]);
    let engine = engine(&views, &at);
    assert_eq!(rows(&engine, "last"), ["2026-01-02T10:00:00.678900Z"]);
    assert_eq!(rows(&engine, "sorted"), ["b", "c"]);
    assert_eq!(rows(&engine, "same"), ["a", "d"]);
    assert_eq!(rows(&engine, "later"), ["b", "c"]);
    assert_eq!(rows(&engine, "pairs"), ["a d", "d a"]);
}

#[test]
fn a_number_in_a_text_equals_the_number() {
    let views = definitions(&[
        ("customers", table("data.id", &[("Added", &["set name = data.name"])])),
        ("orders", table("subject", &[("Placed", &["set customer = data.customer"])])),
        (
            "named",
            query(
                "SELECT o.subject, c.name FROM orders AS o JOIN customers AS c ON c.id = o.customer",
            ),
        ),
        ("of42", query("SELECT subject FROM orders WHERE customer = 42")),
    ]);
    let events = [
        ("Added", "x", r#"{"id":42,"name":"Ada"}"#),
        ("Placed", "o-1", r#"{"customer":"42"}"#),
        ("Placed", "o-2", r#"{"customer":42}"#),
        ("Placed", "o-3", r#"{"customer":"042"}"#),
    ];
    let engine = engine(&views, &events);
    assert_eq!(rows(&engine, "named"), ["o-1 Ada", "o-2 Ada"]);
    assert_eq!(rows(&engine, "of42"), ["o-1", "o-2"]);
}
