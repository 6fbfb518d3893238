//! Reading and defining views.

use serde_json::json;

use super::{Node, event};

fn with_three_events() -> Node {
    let node = Node::start();
    let events = [
        event("1", "OrderPlaced", r#"{"region":"north"}"#),
        event("2", "ItemAdded", r#"{"price":7}"#),
        event("3", "ItemAdded", r#"{"price":5}"#),
    ];
    assert_eq!(node.post("/events", &format!("[{}]", events.join(","))).0, 201);
    node
}

#[test]
fn a_view_is_read_as_it_was_at_a_position() {
    let node = with_three_events();
    let total = |path: &str| node.get(path).1["rows"][0]["total"].clone();

    assert_eq!(total("/views/orders"), json!(12));
    assert_eq!(total("/views/orders?at=2"), json!(7));
    assert_eq!(total("/views/orders"), json!(12), "the present is as it was");
    let (status, problem) = node.get("/views/orders?at=9");
    assert_eq!((status, &problem["head"]), (400, &json!(3)));
}

#[test]
fn rows_are_filtered_and_written_in_other_formats() {
    let node = with_three_events();

    assert_eq!(node.get("/views/orders?where=total%20%3E%20100").1["rows"], json!([]));
    assert_eq!(node.text("/views/orders?format=csv"), "subject,region,total\r\no-1,north,12\r\n");
    assert_eq!(node.text("/views/orders?format=ndjson").lines().count(), 1);
    assert_eq!(node.get("/views/orders?where=totl%3D1").0, 400);
    assert_eq!(node.get("/views/order").0, 404);
}

#[test]
fn a_file_has_all_rows_since_it_cannot_say_that_more_follow() {
    let node = Node::start();
    let placed =
        |id: u32| event(&id.to_string(), "OrderPlaced", "{}").replace("o-1", &format!("o-{id}"));
    let events: Vec<_> = (0..1_500).map(placed).collect();
    assert_eq!(node.post("/events", &format!("[{}]", events.join(","))).0, 201);
    let lines =
        |query: &str| node.text(&format!("/views/orders?after=1500&{query}")).lines().count();

    assert_eq!([lines("format=csv"), lines("format=ndjson")], [1_501, 1_500]);
    assert_eq!(lines("format=ndjson&limit=7"), 7);
    assert_eq!(node.get("/views/orders").1["rows"].as_array().unwrap().len(), 1_000);
}

#[test]
fn rows_for_which_the_condition_cannot_be_computed_are_counted() {
    let answer = with_three_events().get("/views/orders?where=region*2%3E1").1;

    assert_eq!((&answer["rows"], &answer["errors"]), (&json!([]), &json!(1)));
    assert!(answer["error"].as_str().unwrap().contains("expected a number"), "{answer}");
}

#[test]
fn changes_are_sent_as_they_happen() {
    let node = with_three_events();
    let mut changes = node.follow("/views/orders/changes");
    let (name, _, first) = changes.next().unwrap();
    assert_eq!(name, "changes");
    assert!(
        first.contains(r#""changes":[{"key":["o-1"],"before":null,"after":["o-1","north",12]}]"#)
    );

    node.post("/events", &event("4", "ItemAdded", r#"{"price":1}"#));
    let second = changes.next().unwrap().2;
    assert!(
        second.contains(r#""before":["o-1","north",12],"after":["o-1","north",13]"#),
        "{second}"
    );
}

#[test]
fn new_definitions_replace_the_views_and_are_stored() {
    let mut node = with_three_events();
    let counted =
        "[views.counts]\nkey = \"type\"\n[views.counts.on.\"*\"]\nadd = { events = \"1\" }\n";

    assert_eq!(node.put("/definitions", counted).0, 202);
    let rows = json!([{"type": "ItemAdded", "events": 2}, {"type": "OrderPlaced", "events": 1}]);
    let is_built = |node: &Node| node.get("/views").1["building"].is_null();
    while !is_built(&node) {}
    assert_eq!(node.get("/views/counts").1["rows"], rows);
    node.restart();
    assert_eq!(node.get("/views/counts?after=3").1["rows"], rows);
    let (status, problem) = node.put("/definitions", "[views.counts]\nkey = \"\"\n");
    assert_eq!((status, &problem["code"]), (422, &json!("definitions-invalid")));
}

#[test]
fn csv_has_no_formulas() {
    let node = Node::start();
    node.post("/events", &event("1", "OrderPlaced", r#"{"region":"=1+1"}"#));
    node.post("/events", &event("2", "ItemAdded", r#"{"price":-3}"#));

    assert_eq!(node.text("/views/orders?format=csv"), "subject,region,total\r\no-1,'=1+1,-3\r\n");
}
