//! Tests for the forms of other databases, and for the limits of definitions.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::{define, engine, feed, rows};
use crate::{Clause, Definitions, Engine, TableDefinition, ViewDefinition};

fn refusal(sql: &str) -> String {
    let error = define(&[("q", sql)]).map(drop).expect_err(sql).to_string();
    error.trim_start_matches("view `q`, sql: ").into()
}

/// Each line is a statement and, after `=>`, the beginning of its error and a part of the hint.
#[test]
fn a_refused_form_is_named_with_what_to_write_instead() {
    let mut wrong = Vec::new();
    for line in include_str!("refused.txt").lines() {
        let (sql, told) = line.split_once(" => ").unwrap();
        let (form, hint) = told.split_once("; ").unwrap_or((told, ""));
        let error = refusal(sql);
        if !error.starts_with(form) || !error.split_once(" at byte ").unwrap().1.contains(hint) {
            wrong.push(format!("{sql}: {error}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn rewritten_forms_work_with_why_and_snapshots() {
    for (sql, expected, causes) in [
        ("SELECT 7 AS g", "7", &[][..]),
        ("SELECT (SELECT SUM(g) FROM l) AS g", "3", &[]),
        ("SELECT g FROM l EXCEPT SELECT g FROM r", "1", &["l"]),
        ("SELECT g FROM l INTERSECT SELECT g FROM r", "2", &["l", "r"]),
        ("SELECT g FROM r FULL JOIN l USING (g) WHERE r.id IS NULL", "1", &["l"]),
        ("SELECT SUM(l.g) AS g FROM r RIGHT JOIN l ON r.g > 5", "3", &["l"]),
        ("SELECT x.g FROM r RIGHT JOIN l USING (g) JOIN r x ON x.g > l.g", "2", &["r"]),
        ("SELECT g FROM l EXCEPT ALL SELECT g FROM r", "1", &["l"]),
        ("SELECT g FROM l x (g, k) WHERE k = 1", "a", &["l"]),
    ] {
        let mut engine = engine(sql);
        feed(&mut engine, &[r#"l+ a {"g":1}"#, r#"l+ b {"g":2}"#, r#"r+ x {"g":2}"#]);
        assert_eq!(rows(&engine, "q"), [expected], "{sql}");
        let (key, _) = engine.view("q").unwrap().keyed(0, 1).next().unwrap();
        let why = engine.why("q", &key, "g", 9).unwrap();
        let has = |view: &&str| why.causes.iter().any(|cause| cause.view == *view);
        assert!(causes.iter().all(has), "{sql}: {why:?}");
        let bytes = engine.snapshot();
        let limits = engine.limits();
        let restored = Engine::restore(&bytes, engine.definitions(), limits).unwrap();
        assert_eq!(rows(&restored, "q"), [expected], "{sql}");
    }
}

#[test]
fn a_view_with_too_many_columns_is_refused() {
    let select = |count: usize| {
        let items: Vec<String> = (0..count).map(|number| format!("g AS c{number}")).collect();
        format!("SELECT {} FROM l", items.join(", "))
    };
    let widest = select(4_096);
    assert_eq!(engine(&widest).view("q").unwrap().columns().len(), 4_096);
    assert!(refusal(&select(100_000)).starts_with("more than 4096 columns"));
    assert!(refusal(&format!("SELECT *, 1 FROM ({widest})")).starts_with("more than 4096 columns"));
    let set = (0..100_000).map(|number| (format!("c{number}"), "1".into())).collect();
    let on = [("A".into(), Clause { set, ..Clause::default() })].into();
    let table = TableDefinition { key: ["subject".into()].into(), on, ..Default::default() };
    let views = [("t".into(), ViewDefinition::Table(table))].into();
    let error = Engine::default().define(&Definitions { views, ..Definitions::default() });
    let message = "view `t`, columns: expected at most 4096 columns, found 100000";
    assert_eq!(error.unwrap_err().to_string(), message);
}

#[test]
fn a_chain_of_too_many_views_is_refused() {
    let chain = |length: usize| {
        let source = |number| if number == 1 { "l".into() } else { format!("v{}", number - 1) };
        let view = |number| (format!("v{number}"), format!("SELECT g FROM {}", source(number)));
        // The last view comes first, which is the worst order.
        let views: Vec<(String, String)> = (1..=length).rev().map(view).collect();
        define(&views.iter().map(|(name, sql)| (&**name, &**sql)).collect::<Vec<_>>())
    };
    let mut engine = chain(1_000).unwrap();
    feed(&mut engine, &[r#"l+ a {"g":1}"#]);
    assert_eq!(rows(&engine, "v1000"), ["1"]);
    assert_eq!(engine.why("v1000", &["a".into()], "g", 9).unwrap().causes.len(), 1);
    assert_eq!(
        chain(10_000).map(drop).unwrap_err().to_string(),
        "view `v1001`, sql: a chain of more than 1000 derived views, each of which reads the one \
         before it"
    );
    let unions = ["SELECT g FROM l"].repeat(5_000).join(" UNION ");
    assert!(refusal(&unions).starts_with("more than 4096 nested SELECTs"));
}

#[test]
fn a_long_row_of_conditions_may_stand_anywhere() {
    let row = |term: &str, between| {
        let terms = (2..4_000).map(|number| format!("{term} {number}"));
        terms.collect::<Vec<_>>().join(between)
    };
    let any = row("l.g + 1 =", " OR ");
    let all = row("l.g + r.n <>", " AND ");
    for sql in [
        format!("SELECT id FROM l WHERE {any}"),
        format!("SELECT id FROM l GROUP BY id, g HAVING {any}"),
        format!("SELECT l.id FROM l JOIN r ON l.g = r.g AND {all}"),
        format!("SELECT l.id FROM l, r WHERE l.g = r.g AND ({any})"),
        format!("SELECT id FROM l WHERE g IN (SELECT g FROM r WHERE {})", row("n <>", " AND ")),
    ] {
        let mut engine = engine(&sql);
        feed(&mut engine, &[r#"l+ a {"g":1}"#, r#"l+ b {"g":0}"#, r#"r+ x {"g":1,"n":0}"#]);
        assert_eq!(rows(&engine, "q"), ["a"], "{}", &sql[..60]);
    }
}
