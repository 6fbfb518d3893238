//! Joins and subqueries cost what a change changes, and give the rows of a comparison of all pairs.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::table;
use crate::engine::{Engine, FoldStrategy};
use crate::{Definitions, Epoch, Limits, NewEvent, Rng, Value, ViewDefinition};

/// Returns an engine with the table `t` and the queries `q0`, `q1` and so on.
fn engine(queries: &[&str]) -> Engine {
    let set = ["set v = data.v", "set w = data.w", "set g = data.g"];
    let mut views =
        Vec::from([("t".into(), table("subject", &[("Set", &set), ("Gone", &["delete"])]))]);
    for (number, sql) in queries.iter().enumerate() {
        views.push((format!("q{number}"), ViewDefinition::Query((*sql).into())));
    }
    let mut engine = Engine::new(Limits { checkpoint_events: 16, ..Limits::default() });
    let defined = engine.define(&Definitions { views, ..Definitions::default() });
    assert_eq!(defined, Ok(()), "{queries:?}");
    engine
}

fn append(engine: &mut Engine, event_type: &str, subject: u64, data: String) {
    let event = NewEvent {
        id: engine.head().next().get().to_string(),
        source: "/test".into(),
        event_type: event_type.into(),
        subject: format!("s{subject}"),
        time: None,
        data,
        attributes: Vec::new(),
    };
    engine.append(Epoch::new(1), &event).unwrap();
}

fn put(engine: &mut Engine, subject: u64, v: u64) {
    append(engine, "Set", subject, format!(r#"{{"v":{v},"w":{},"g":1}}"#, v + 1));
}

/// Returns the work and the memory of all queries.
fn cost(engine: &Engine) -> [u64; 2] {
    let mut sums = [0; 2];
    for view in &engine.views.all {
        if let FoldStrategy::Query { query, .. } = &view.fold {
            sums = [sums[0] + query.work(), sums[1] + query.bytes(&view.table)];
        }
    }
    sums
}

/// Returns the work of new, changed and deleted rows after so many, and the memory for each row.
fn cost_after(sql: &str, rows: u64) -> [u64; 2] {
    let mut engine = engine(&[sql]);
    (0..rows).for_each(|row| put(&mut engine, row, row));
    let [before, bytes] = cost(&engine);
    for step in 0..8 {
        put(&mut engine, rows + step, rows + step);
        put(&mut engine, rows / 3 + step, rows / 3 + step + 1);
        append(&mut engine, "Gone", rows / 4 + step, "{}".into());
    }
    assert_eq!(engine.view("q0").unwrap().errors().count(), 0, "{sql}");
    [cost(&engine)[0] - before, bytes / rows]
}

fn is_cheap(sql: &str) -> bool {
    let [small, large] = [100, 1_000].map(|rows| cost_after(sql, rows));
    large[0] <= 2 * small[0] && large[1] <= 2 * small[1]
}

#[test]
fn at_ten_times_the_rows_a_change_costs_at_most_twice_as_much() {
    for from in [
        "t a, t b, t c WHERE a.v = c.v AND b.v = c.v",
        "t a CROSS JOIN t b JOIN t c ON a.v = c.v AND b.w = c.w",
        "t a JOIN t b ON a.g = b.g JOIN t c ON c.subject = a.subject AND c.subject = b.subject",
        "t a JOIN t b ON TRUE WHERE a.v = b.w",
        "t a LEFT JOIN t b ON a.g = b.g WHERE a.v = b.w",
        "t a, t b LEFT JOIN t d ON d.v = b.w, t c WHERE a.v = c.v AND b.v = c.v",
        "t a, t b WHERE (a.v = b.v AND a.v < 10) OR (b.v = a.v AND b.v > 50)",
        "t a LEFT JOIN t b ON (a.v = b.v AND a.g = 2) OR (a.v = b.v AND b.g = 1)",
        "t a JOIN t b ON a.v = b.v OR a.v = b.w",
        "t a JOIN t b ON a.g = b.g AND a.v IN (b.v, b.w)",
        "t a JOIN t b ON b.v BETWEEN a.v AND a.v + 1",
        "t a LEFT JOIN t b ON a.g = b.g AND a.v < b.w AND b.v < a.w",
        "t a, t b WHERE a.subject < b.subject AND b.v BETWEEN a.v AND a.w",
        "t a, t b WHERE a.g = b.g AND a.v < 3 AND b.v < 3",
        "t a, t b WHERE (a.v = 1 AND b.v = 2) OR (a.v = 2 AND b.v = 1)",
        "t WHERE v = (SELECT MAX(v) FROM t)",
        "t WHERE v = (SELECT COUNT(*) - 1 FROM t)",
        "t WHERE v = (SELECT v FROM t ORDER BY v DESC LIMIT 1)",
        "t WHERE v IN (SELECT MAX(v) FROM t)",
        "t WHERE v > (SELECT AVG(v) FROM t)",
        "t WHERE v > (SELECT AVG(v) FROM t) + 2 * (SELECT MIN(w) FROM t)",
        "t WHERE v BETWEEN (SELECT AVG(v) FROM t) AND (SELECT MAX(v) FROM t) - 3",
        "t a, (SELECT MAX(v) AS most FROM t) b WHERE a.v <= b.most / 2",
        "t a WHERE v = (SELECT MAX(v) FROM t b WHERE b.g = a.g)",
        "t a WHERE v < (SELECT 0.5 * AVG(v) FROM t b WHERE b.g = a.g)",
        "t a WHERE NOT EXISTS (SELECT 1 FROM t b WHERE b.g = a.g AND b.v > a.v)",
        "t a WHERE EXISTS (SELECT 1 FROM t b WHERE a.v <= b.v)",
        "t a WHERE EXISTS (SELECT 1 FROM t b WHERE b.g = a.g AND b.v <> a.v)",
        "t a WHERE 1 < (SELECT COUNT(*) FROM t b WHERE b.v BETWEEN a.v AND a.w)",
        "t GROUP BY v HAVING SUM(w) > (SELECT AVG(w) FROM t) ORDER BY MAX(w)",
    ] {
        assert!(is_cheap(&format!("SELECT COUNT(*) FROM {from}")), "{from}");
    }
    assert!(is_cheap("SELECT subject, v FROM t WHERE v >= (SELECT AVG(v) FROM t)"));
    assert!(!is_cheap("SELECT COUNT(*) FROM t a JOIN t b ON abs(a.v - b.v) < 2"));
}

#[test]
fn a_change_that_only_a_filter_reads_touches_no_pair() {
    let mut engine = engine(&["SELECT COUNT(*) FROM t a JOIN t b USING (g) WHERE a.v >= 0"]);
    (0..100).for_each(|row| put(&mut engine, row, row));
    let [before, _] = cost(&engine);
    put(&mut engine, 7, 70);
    assert!(cost(&engine)[0] - before < 20);
}

/// Returns the keys and rows of a view, and the events behind the first cell.
fn answer(engine: &mut Engine, view: &str) -> String {
    let state = &engine.views.all[engine.views.index(view).unwrap()];
    let slots = engine.view(view).unwrap().slots();
    let keys: Vec<Vec<Value>> =
        slots.map(|slot| engine.views.dictionary.values(state.table.key(slot))).collect();
    let rows: Vec<_> = engine.view(view).unwrap().rows().collect();
    let why = keys.first().map(|key| engine.why(view, key, "x", 1_000).unwrap().causes);
    format!("{keys:?} {rows:?} {why:?}")
}

const VALUES: [&str; 14] = [
    "null",
    "true",
    "false",
    "1.0",
    "2.5",
    r#""2""#,
    r#""10""#,
    r#""2.50""#,
    r#""a""#,
    r#""""#,
    r#""2026-01-02""#,
    r#""2026-01-02T00:00:00.000Z""#,
    r#""2026-01-02T01:00:00+01:00""#,
    r#""2026-01-01T23:00:00.000Z""#,
];

/// The number of the first [`VALUES`], which can all be ordered against each other.
const ORDERED_VALUES: usize = 8;

/// Requires equal answers of two queries while rows with values of all kinds change, and after seeks.
fn require_same(fast: &str, plain: &str, rows: u64, answer: fn(&mut Engine, &str) -> String) {
    let mut engine = engine(&[fast, plain]);
    let mut rng = Rng::new(rows);
    let mut answers = Vec::new();
    // An error counts as a partner, so a left join gets no text that it cannot order against a number.
    let kinds = if fast.contains("LEFT JOIN") { ORDERED_VALUES } else { VALUES.len() };
    for step in 0..120 {
        let subject = rng.below(rows);
        let is_gone = rng.below(6) == 0;
        let g = rng.below(2);
        let [v, w] = [(); 2].map(|()| match usize::try_from(rng.below(40)).unwrap() {
            odd if odd < kinds && step >= 40 => VALUES[odd].to_string(),
            _ => rng.below(rows).to_string(),
        });
        let data = format!(r#"{{"v":{v},"w":{w},"g":{g}}}"#);
        append(&mut engine, if is_gone { "Gone" } else { "Set" }, subject, data);
        if step % 3 == 2 {
            answers.push((engine.head(), answer(&mut engine, "q1")));
            assert_eq!(answer(&mut engine, "q0"), answers[step / 3].1, "{fast} at {step}");
        }
    }
    assert!(answers.iter().any(|(_, other)| *other != answers[0].1), "{fast} never changes");
    for (position, expected) in answers.iter().rev().step_by(7) {
        engine.seek(*position);
        assert_eq!(answer(&mut engine, "q0"), *expected, "{fast} back at {position}");
    }
}

#[test]
fn rows_keys_order_and_causes_are_those_of_all_pairs_in_the_written_order() {
    for (from, rows) in [
        ("t a JOIN t b ON [b.v BETWEEN a.v AND a.w]", 30),
        ("t a LEFT JOIN t b ON [a.g = b.g AND a.v < b.w AND b.v <= a.w]", 30),
        ("t a LEFT JOIN t b ON [a.v > b.w]", 8),
        ("t a JOIN t b ON [a.v + 1 >= b.w]", 8),
        ("t a LEFT JOIN t b ON [a.v = b.v OR a.w = b.v OR a.v > b.w AND a.g = 1]", 8),
        ("t a, t b WHERE [a.v IN (b.v, b.w) AND b.g = 1]", 12),
        ("t a, t b, t c WHERE [a.v = c.v AND b.w = c.w]", 6),
        ("t c, t b, t a WHERE [a.v = b.v AND c.w < b.w AND c.g = 1]", 6),
        ("t a, t b, t c WHERE [a.g = c.g AND b.v = c.w AND a.v < c.v AND a.w > 1]", 6),
        ("t a, t b WHERE [(a.v = b.v AND a.g = 0) OR (b.v = a.v AND b.w > 2 AND a.g = 1)]", 8),
    ] {
        let Some((start, rest)) = from.split_once('[') else { panic!("{from}") };
        let condition = rest.trim_end_matches(']');
        for (items, end) in [("a.subject AS x, b.g", ""), ("SUM(a.g) AS x", " GROUP BY b.g")] {
            let fast = format!("SELECT {items} FROM {start}{condition}{end}");
            let plain = format!("SELECT {items} FROM {start}({condition}) IS TRUE{end}");
            require_same(&fast, &plain, rows, answer);
        }
    }
}

#[test]
fn subqueries_compare_values_of_all_kinds_as_their_conditions_do() {
    let rows = |engine: &mut Engine, view: &str| {
        format!("{:?}", engine.view(view).unwrap().rows().collect::<Vec<_>>())
    };
    for comparison in ["b.v > a.w", "b.v <= a.w", "a.w <> b.v", "a.v >= b.v AND a.g = b.g"] {
        let fast =
            format!("SELECT subject FROM t a WHERE EXISTS (SELECT 1 FROM t b WHERE {comparison})");
        let plain = format!("SELECT DISTINCT a.subject FROM t a, t b WHERE ({comparison}) IS TRUE");
        for count in [3, 4, 9] {
            require_same(&fast, &plain, count, rows);
        }
    }
    for comparison in [
        "v = (SELECT MAX(w) FROM t)",
        "v > (SELECT MIN(w) FROM t)",
        "v < (SELECT COUNT(w) FROM t) - (SELECT MAX(g) FROM t)",
    ] {
        let fast = format!("SELECT subject FROM t WHERE {comparison}");
        require_same(
            &fast,
            &format!("SELECT subject FROM t WHERE ({comparison}) IS TRUE"),
            5,
            rows,
        );
        let fast = format!("SELECT v FROM t GROUP BY v HAVING {comparison} ORDER BY MAX(w) DESC");
        let plain = fast.replace(comparison, &format!("({comparison}) IS TRUE"));
        require_same(&fast, &plain, 5, rows);
    }
}

#[test]
fn a_row_stays_when_it_moves_from_one_result_of_a_subquery_to_another() {
    let value = "a.g = (SELECT MAX(s.g) FROM t s WHERE s.w > a.v OR s.v = b.w)";
    let fast = format!("SELECT a.subject AS x, b.subject FROM t a, t b WHERE {value}");
    require_same(&fast, &fast.replace(value, &format!("({value}) IS TRUE")), 5, answer);
}

#[test]
fn outer_values_that_are_equal_but_compute_differently_stay_apart() {
    let mut engine =
        engine(&["SELECT (SELECT COUNT(*) || json_quote(a.v) FROM t b WHERE b.g > a.g) FROM t a"]);
    for (subject, data) in
        [r#"{"v":2,"g":1}"#, r#"{"v":"2","g":1}"#, r#"{"g":3}"#].into_iter().enumerate()
    {
        append(&mut engine, "Set", subject as u64, data.into());
    }
    let rows: Vec<_> = engine.view("q0").unwrap().rows().map(|row| row[0].to_string()).collect();
    assert_eq!(rows, ["12", "1\"2\"", "0null"]);
}

#[test]
fn a_filter_that_cannot_be_computed_is_an_error_only_for_a_pair() {
    let mut engine = engine(&["SELECT a.subject FROM t a JOIN t b ON a.w = b.v WHERE 6 / a.v > 0"]);
    let errors = |engine: &Engine| engine.view("q0").unwrap().errors().count();
    put(&mut engine, 0, 0);
    assert_eq!(errors(&engine), 0);
    put(&mut engine, 1, 1);
    assert_eq!(errors(&engine), 1);
    append(&mut engine, "Set", 0, r#"{"v":3,"w":1}"#.into());
    assert_eq!((errors(&engine), engine.view("q0").unwrap().rows().count()), (0, 1));
}
