//! Views that are too large, or slow to build.

use serde_json::json;

use super::{Node, event};

const TABLE: &str = "[views.t]\nkey = \"data.v\"\non.T.set = { g = \"1\" }\n";

fn with_join(condition: &str) -> String {
    format!("{TABLE}[views.a]\nsql = \"SELECT a.v, b.v AS w FROM t a JOIN t b ON {condition}\"\n")
}

fn post(node: &Node, numbers: std::ops::Range<u64>) {
    let events = numbers.map(|v| event(&v.to_string(), "T", &format!(r#"{{"v":{v}}}"#)));
    assert_eq!(node.post("/events", &format!("[{}]", events.collect::<Vec<_>>().join(","))).0, 201);
}

fn limited(definitions: &str) -> Node {
    let mut node = Node::without_definitions();
    assert_eq!(node.put("/definitions", definitions).0, 202);
    node.restart_with(|server| server.view_budget(1 << 20));
    node
}

#[test]
fn definitions_that_outgrow_the_budget_are_refused_and_not_stored() {
    let mut node = limited(TABLE);
    post(&node, 0..300);

    // On a busy machine the answer may come before the end of the build.
    let (status, answer) = node.put("/definitions", &with_join("a.g = b.g"));
    let reason = "view `a`, sql: it needs more memory than its budget of 1 MiB";
    let placed = json!(format!("line 5, column 7: {reason}"));
    assert!(status == 202 || (status, &answer["detail"]) == (422, &placed), "{answer}");
    while !node.get("/views").1["building"].is_null() {}
    assert!(node.get("/views").1["notices"][0].as_str().unwrap().ends_with(reason));
    assert_eq!(node.text("/definitions"), TABLE);
    node.restart();
    assert_eq!((node.text("/definitions"), node.get("/views/a").0), (TABLE.to_owned(), 404));
}

#[test]
fn a_file_whose_view_outgrows_the_budget_at_a_start_replaces_nothing() {
    let mut node = limited(TABLE);
    post(&node, 0..300);
    let file = node.folder.path().join("given.toml");
    std::fs::write(&file, with_join("a.g = b.g")).unwrap();

    node.restart_with(|server| server.view_budget(1 << 20).definitions(&file));
    while node.get("/views/a").0 != 404 {
        assert_ne!(node.get("/views/a").0, 200);
    }
    assert_eq!(node.text("/definitions"), TABLE);
    node.restart();
    assert_eq!(node.text("/definitions"), TABLE);

    // With a larger budget, the same file is tried again.
    node.restart_with(|server| server.definitions(&file));
    assert_eq!(node.get("/views/a?limit=1").0, 200);
}

#[test]
fn a_view_that_grows_too_large_later_fails_alone_also_after_a_start() {
    let mut node = limited(&with_join("a.g = b.g"));
    post(&node, 0..10);
    assert_eq!(node.get("/views/a").0, 200);
    post(&node, 10..300);

    for _ in 0..2 {
        let (status, problem) = node.get("/views/a");
        assert_eq!((status, &problem["code"]), (500, &json!("view-failed")));
        assert!(problem["detail"].as_str().unwrap().starts_with("the view `a` has failed"));
        assert_eq!(node.get("/views/t").1["rows"].as_array().unwrap().len(), 300);
        assert!(node.text("/metrics").contains("everview_failed_views 1\n"));
        node.restart_with(|server| server.view_budget(1 << 20));
    }
}

#[test]
fn the_old_views_answer_while_a_slow_one_is_built_and_the_node_can_stop() {
    let mut node = Node::without_definitions();
    assert_eq!(node.put("/definitions", TABLE).0, 202);
    // The join compares 900 million pairs.
    post(&node, 0..30_000);

    assert_eq!(node.put("/definitions", &with_join("abs(b.v - a.v) < 2")).0, 202);
    post(&node, 30_000..30_001);
    assert_eq!(node.get("/views/t?where=v%3D30000").1["rows"], json!([{"v": 30_000, "g": 1}]));
    assert!(node.text("/metrics").contains("everview_views_lag 0\n"));
    assert_eq!(node.text("/definitions"), TABLE);
    assert!(!node.get("/views").1["building"].is_null());
    node.restart();
    assert_eq!(node.text("/definitions"), TABLE);
}
