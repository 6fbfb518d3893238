//! Appending events.

use serde_json::json;

use super::{Node, event};

#[test]
fn a_client_reads_its_own_writes_after_the_answer() {
    let mut node = Node::start();
    let placed = event("1", "OrderPlaced", r#"{"region":"north"}"#);

    assert_eq!(node.post("/events", &placed), (201, json!({"positions": [1], "version": 1})));
    let rows = json!([{"subject": "o-1", "region": "north", "total": null}]);
    assert_eq!(node.get("/views/orders").1["rows"], rows);

    node.restart();
    assert_eq!(node.get("/views/orders?after=1").1["rows"], rows, "it is on disk");
    assert_eq!(node.text("/events"), format!("{placed}\n"));
}

#[test]
fn a_repeated_event_changes_nothing_and_another_with_its_id_is_refused() {
    let node = Node::start();
    let placed = event("1", "OrderPlaced", r#"{"region":"north"}"#);
    node.post("/events", &placed);

    assert_eq!(node.post("/events", &placed), (200, json!({"positions": [1], "version": 1})));
    let (status, problem) = node.post("/events", &event("1", "OrderPlaced", "{}"));
    assert_eq!(
        (status, &problem["code"], &problem["position"]),
        (409, &json!("id-taken"), &json!(1))
    );
}

#[test]
fn a_batch_is_taken_as_a_whole_or_not_at_all() {
    let node = Node::start();
    let one = event("1", "OrderPlaced", "{}");
    let two = event("2", "ItemAdded", r#"{"price":7}"#);

    let (status, problem) = node.post("/events", &format!("[{one},{{\"id\":\"x\"}}]"));
    assert_eq!((status, &problem["event"]), (400, &json!(2)));
    assert_eq!(node.text("/events"), "");
    let both = node.post("/events", &format!("[{one},\n{two}]"));
    assert_eq!(both, (201, json!({"positions": [1, 2], "version": 2})));
}

#[test]
fn a_version_conflict_reports_the_expected_and_the_found_version() {
    let node = Node::start();
    let expecting = |version: &str, id: &str| {
        let body = event(id, "ItemAdded", r#"{"price":7}"#);
        node.post_with("/streams/o-1/events", &body, |request| request.header("if-match", version))
    };

    assert_eq!(expecting("\"0\"", "1").0, 201);
    let (status, problem) = expecting("\"0\"", "2");
    assert_eq!((status, &problem["expected"], &problem["found"]), (412, &json!(0), &json!(1)));
    assert_eq!(expecting("\"0\"", "1").0, 200, "a retry gets the first answer");
    assert_eq!(expecting("\"1\"", "2").0, 201);
}

#[test]
fn an_event_in_headers_takes_its_stream_from_the_address() {
    let node = Node::start();
    let sent = node.post_with("/streams/o-1/events", r#"{"price": 7.50}"#, |request| {
        request
            .content_type("application/json")
            .header("ce-specversion", "1.0")
            .header("ce-id", "a%20b")
            .header("ce-source", "/shop")
            .header("ce-type", "ItemAdded")
            .header("ce-color", "red")
            .header("ce-place", ureq::http::HeaderValue::from_bytes(b"Z\xfcrich").unwrap())
    });

    assert_eq!(sent.0, 201, "{sent:?}");
    let found: serde_json::Value = serde_json::from_str(node.text("/events").trim()).unwrap();
    let attributes = ["id", "color", "place"].map(|name| found[name].as_str().unwrap());
    assert_eq!(attributes, ["a b", "red", "Zürich"]);
    assert_eq!(node.get("/views/orders").1["rows"][0]["total"], json!(7.5));
}

#[test]
fn an_invalid_event_is_refused_with_the_missing_attribute() {
    let node = Node::start();
    let refused = |body: &str| {
        let (status, problem) = node.post("/events", body);
        (status, problem["detail"].as_str().unwrap_or_default().to_owned())
    };

    assert_eq!(refused("{").0, 400);
    assert_eq!(
        refused(r#"{"specversion":"1.0","subject":"o-1","source":"/shop","type":"T"}"#),
        (422, "no `id`, which is the event's id".into())
    );
    assert!(
        refused(r#"{"specversion":"1.0","id":"1","source":"/s","type":"T"}"#).1.contains("subject")
    );
    assert_eq!(node.text("/events"), "");
}
