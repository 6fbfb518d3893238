//! Window functions cost what a change changes.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use super::{definitions, engine, feed, query, table};
use crate::engine::FoldStrategy;
use crate::{Engine, Position};

/// Returns an engine with a query over so many rows, in which `v` counts up from 0.
fn counted(sql: &str, rows: i64) -> Engine {
    let t = table("subject", &[("Put", &["set v = data.v", "set g = 1"]), ("Drop", &["delete"])]);
    let mut engine = engine(&definitions(&[("t", t.clone())]), &[]);
    (0..rows).for_each(|row| put(&mut engine, row, Some(row)));
    engine.define(&definitions(&[("t", t), ("q", query(sql))])).unwrap();
    engine
}

fn put(engine: &mut Engine, row: i64, v: Option<i64>) {
    let data = format!(r#"{{"v":{}}}"#, v.unwrap_or(0));
    feed(engine, &[(if v.is_some() { "Put" } else { "Drop" }, &format!("s{row}"), &data)]);
}

fn work(engine: &Engine) -> u64 {
    let queries = engine.views.all.iter().map(|view| match &view.fold {
        FoldStrategy::Query { query, .. } => query.work(),
        _ => 0,
    });
    queries.sum()
}

/// Returns the work of a row that comes, changes and leaves at a place, from 0 to 2 for the first,
/// the middle and the last one.
fn cost(sql: &str, rows: i64, place: i64) -> u64 {
    let mut engine = counted(sql, rows);
    let before = work(&engine);
    let v = [-2, rows / 2, rows][usize::try_from(place).unwrap()];
    for v in [Some(v), Some(v + 1), None] {
        put(&mut engine, rows, v);
    }
    work(&engine) - before
}

fn require_same_cost(sql: &str, places: &[i64]) {
    for place in places {
        let few = cost(sql, 60, *place);
        let many = cost(sql, 600, *place);
        assert!(0 < many && many <= 2 * few, "{few} and {many} at {place}: {sql}");
    }
}

fn rows(engine: &Engine) -> Vec<String> {
    let line = |row: crate::Row| row.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ");
    engine.view("q").unwrap().rows().map(line).collect()
}

#[test]
fn a_row_at_the_end_of_a_partition_costs_no_pass_over_it() {
    for function in ["SUM(v)", "COUNT(*)", "AVG(v)", "ROW_NUMBER()", "RANK()", "DENSE_RANK()"] {
        require_same_cost(
            &format!("SELECT {function} OVER (PARTITION BY g ORDER BY v) FROM t"),
            &[2],
        );
    }
}

#[test]
fn a_row_anywhere_costs_only_the_values_that_it_changes() {
    for (call, places) in [
        ("LAG(v, 1, 0) OVER (ORDER BY v)", &[0, 1, 2][..]),
        ("LEAD(v, 2) OVER (ORDER BY v)", &[0, 1, 2]),
        ("SUM(v) OVER (ORDER BY v ROWS 6 PRECEDING)", &[0, 1, 2]),
        ("MIN(v) OVER (ORDER BY v ROWS 6 PRECEDING)", &[0, 1, 2]),
        ("MAX(v) OVER (ORDER BY v)", &[0, 1, 2]),
        ("LAST_VALUE(v) OVER (ORDER BY v)", &[0, 1, 2]),
        ("FIRST_VALUE(v) OVER (ORDER BY v)", &[1, 2]),
        ("MIN(v) OVER (PARTITION BY g)", &[1, 2]),
        ("RANK() OVER (ORDER BY g)", &[1]),
    ] {
        require_same_cost(&format!("SELECT {call} FROM t"), places);
    }
}

#[test]
fn a_limit_on_a_rank_costs_only_the_rows_within_it() {
    for rank in ["ROW_NUMBER", "RANK", "DENSE_RANK"] {
        let ranked = format!("SELECT *, {rank}() OVER (PARTITION BY g ORDER BY v) AS N FROM t");
        require_same_cost(&format!("SELECT * FROM ({ranked}) WHERE n <= 10"), &[0, 1, 2]);
    }
    let ranked = "WITH r AS (SELECT *, ROW_NUMBER() OVER (ORDER BY v) AS n, \
                  RANK() OVER (ORDER BY v) AS place FROM t)";
    for select in [
        "SELECT v FROM r WHERE n = 1",
        "SELECT b FROM r AS x (a, b, c, place, n) WHERE place <= 3",
        "SELECT v FROM r WHERE v > 3 AND 11 > r.n ORDER BY n",
        "SELECT SUM(v) FROM r WHERE n BETWEEN 5 AND 10",
        "SELECT v FROM r WHERE n IN (1, 2) OR n < 5",
        "SELECT v FROM r WHERE n = 1 UNION ALL SELECT v FROM r WHERE n = 3",
        "SELECT t.v FROM t LEFT JOIN r ON r.subject = t.subject AND n = 1",
        "SELECT v FROM t WHERE subject IN (SELECT subject FROM r WHERE n <= 3)",
        "SELECT v FROM (SELECT v, n AS m FROM (SELECT * FROM r ORDER BY v)) WHERE m <= 10",
    ] {
        require_same_cost(&format!("{ranked} {select}"), &[0]);
    }
    let qualify = "SELECT v FROM t QUALIFY ROW_NUMBER() OVER (ORDER BY v) <= 10";
    let subquery =
        "SELECT v FROM (SELECT v, ROW_NUMBER() OVER (ORDER BY v) AS n FROM t) WHERE n <= 10";
    assert!(cost(subquery, 600, 1) <= 4 * cost(qualify, 600, 1));
}

#[test]
fn a_limit_on_another_column_with_the_name_of_a_rank_hides_no_row() {
    let ranked = "WITH r AS (SELECT v, ROW_NUMBER() OVER (ORDER BY v DESC) AS n FROM t)";
    let engine = counted(&format!("{ranked} SELECT * FROM r AS x (n, v) WHERE n <= 1"), 5);
    assert_eq!(rows(&engine), ["0 5", "1 4"]);
}

#[test]
fn limited_ranks_and_running_sums_are_explained_and_restored() {
    let sql = "SELECT v, n, total FROM (SELECT v, ROW_NUMBER() OVER (ORDER BY v DESC) AS n, \
               SUM(v) OVER (ORDER BY v DESC) AS total FROM t) WHERE n <= 2";
    let mut engine = counted(sql, 5);
    let why = engine.why("q", &["s3".into()], "n", 9).unwrap();
    assert_eq!((why.value, why.causes[0].position), (2.into(), Position::new(4)));
    let snapshot = engine.snapshot_of_views();
    let mut restored = counted(sql, 0);
    restored.resume(&snapshot).unwrap();
    for engine in [&mut engine, &mut restored] {
        put(engine, 4, None);
        assert_eq!(rows(engine), ["2 2 5", "3 1 3"]);
    }
}

#[test]
fn a_value_that_cannot_be_summed_leaves_out_the_rows_from_it_on() {
    let mut engine = counted("SELECT SUM(v) OVER (ORDER BY subject) FROM t", 4);
    feed(&mut engine, &[("Put", "s2", r#"{"v":"x"}"#)]);
    let errors = |engine: &Engine| engine.view("q").unwrap().errors().count();
    assert_eq!((rows(&engine).join(","), errors(&engine)), ("0,1".into(), 2));
    put(&mut engine, 2, None);
    assert_eq!((rows(&engine).join(","), errors(&engine)), ("0,1,4".into(), 0));
}
