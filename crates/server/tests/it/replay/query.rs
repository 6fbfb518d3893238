//! Queries over a view.

use serde_json::json;

use super::shop;

#[test]
fn a_view_is_filtered_sorted_and_limited_and_the_plan_is_explained() {
    let run = shop(&[
        "--view",
        "orders",
        "--where",
        "subject > 'order-'",
        "--order-by",
        "total_cents DESC",
        "--limit",
        "1",
        "--explain",
    ]);
    assert_eq!(run.code, 0, "{}", run.err);
    assert_eq!(run.rows("orders")[0]["subject"], "order-1");
    assert_eq!(run.rows("orders").as_array().unwrap().len(), 1);
    let found = "found by: index key, range subject, sorted afterwards, rows examined: 2";
    assert!(run.err.contains(found), "{}", run.err);

    let (_, rest) = run.err.split_once("--after ").unwrap();
    let cursor = rest.split_whitespace().next().unwrap();
    let query = ["--view", "orders", "--where", "subject > 'order-'"];
    let order = ["--order-by", "total_cents DESC", "--after", cursor];
    let next = shop(&[&query[..], &order].concat());
    assert_eq!(next.rows("orders")[0]["subject"], "order-2");
    let other = shop(&["--view", "orders", "--after", cursor]);
    assert_eq!(other.code, 2);
    assert!(other.err.contains("the cursor belongs to another query"), "{}", other.err);
}

#[test]
fn a_condition_that_postgresql_reads_otherwise_gets_advice() {
    let told = |condition| shop(&["--view", "orders", "--where", condition]).err;
    assert!(told("total_cents IS '1.0'").contains("--where: unlike in PostgreSQL"));
    assert!(!told("total_cents = 1.0").contains("PostgreSQL"));
}

#[test]
fn aggregates_are_one_row() {
    let aggregates = "COUNT(*) AS orders, SUM(total_cents) AS cents";
    let run = shop(&["--view", "orders", "--aggregate", aggregates]);
    assert_eq!(run.rows("orders"), json!([{"orders": 2, "cents": 4070}]));
}

#[test]
fn a_query_needs_one_view_and_known_columns() {
    let run = shop(&["--where", "TRUE"]);
    assert_eq!(run.code, 2);
    assert!(run.err.contains("a query reads one view, found 2"), "{}", run.err);
    let run = shop(&["--view", "orders", "--where", "totl > 1"]);
    assert_eq!(run.code, 2);
    assert!(run.err.contains("--where: no column `totl`"), "{}", run.err);
}
