//! Erasing a subject from an encrypted log.

use std::fs;

use everview_client::Running;
use everview_core::orders::Orders;
use everview_node::ServeError;
use everview_server::Server;
use serde_json::json;

use super::guard::everview;
use super::{Node, ORDERS, event};

const SUMS: &str = r#"
[views.sums]
sql = "SELECT COUNT(*) AS orders, SUM(total) AS total FROM orders"
[views.others]
sql = "SELECT subject, total FROM orders WHERE subject = 'o-1'"
"#;

fn start(node: &Node, keys: &str) -> Result<Running, ServeError> {
    let server = Server::new(node.folder.path().join("data")).listen(([127, 0, 0, 1], 0).into());
    let server = server.commands(|bus| bus.register(Orders).unwrap());
    server
        .first_definitions([ORDERS, SUMS].concat())
        .log_keys(node.folder.path().join(keys))
        .start()
}

/// Stops the node, runs a command, and starts the node again.
fn meanwhile(node: &mut Node, command: &[&str]) {
    node.running.take().unwrap().stop();
    everview(node.folder.path(), command);
    node.running = Some(start(node, "log.keys").unwrap());
}

fn marked(id: &str) -> String {
    event(id, "ItemAdded", r#"{"price":7,"note":"marker"}"#).replace("o-1", "a/marker")
}

/// Returns a node with two subjects. One has events under two keys of the log.
fn filled() -> Node {
    let mut node = Node::without_definitions();
    for id in ["marker-1", "marker-2"] {
        meanwhile(&mut node, &["log-key", "log.keys"]);
        assert_eq!(node.post("/events", &marked(id)).0, 201);
    }
    assert_eq!(node.post("/events", &event("3", "ItemAdded", r#"{"price":5}"#)).0, 201);
    assert_eq!(node.get("/views/sums").1["rows"], json!([{ "orders": 2, "total": 19 }]));
    node
}

fn erase(node: &Node) {
    everview(node.folder.path(), &["erase", "a/marker", "--node", &node.address("")]);
}

#[test]
fn an_erased_subject_is_nowhere_and_stays_erased_when_a_backup_is_restored() {
    let mut node = filled();
    let others = node.get("/views/others").1["digest"].clone();
    everview(node.folder.path(), &["backup", "before", "--data", "data"]);
    let check = |node: &Node| {
        for path in ["/events", "/views/orders", "/views/orders?at=2", "/streams/a%2Fmarker/events"]
        {
            assert!(!node.text(path).contains("marker"), "{path}");
        }
        assert_eq!(node.get("/views/sums").1["rows"], json!([{ "orders": 2, "total": 5 }]));
        assert_eq!(node.get("/views/others").1["digest"], others);
        assert_eq!(node.post("/events", &marked("marker-1")).1["code"], "stream-erased");
        assert_eq!(node.post("/commands/PlaceOrder?stream=a/marker", "{}").0, 410);
        assert_eq!(node.get("/readyz").0, 200);
    };

    erase(&node);
    erase(&node);

    check(&node);
    assert_eq!(node.text("/streams/$audit/events").matches("SubjectErased").count(), 1);
    assert_eq!(node.agent.delete(node.address("/streams/nobody")).call().unwrap().status(), 404);
    meanwhile(&mut node, &["restore", "before", "--data", "data", "--replace"]);
    check(&node);
}

#[test]
fn a_refused_batch_names_its_erased_stream_and_the_event() {
    let node = filled();
    erase(&node);
    let batch = format!("[{},{}]", event("4", "ItemAdded", "{}"), marked("5"));

    let (status, problem) = node.post("/events", &batch);

    assert_eq!(
        (status, &problem["stream"], &problem["event"]),
        (410, &json!("a/marker"), &json!(2))
    );
    assert!(problem["detail"].as_str().unwrap().contains("`a/marker`"), "{problem}");
}

#[test]
fn a_follower_is_sent_back_to_the_start_once() {
    let mut node = filled();
    let mut events = node.follow("/events").filter(|(name, ..)| name == "message");
    let (_, cursor, _) = events.nth(4).unwrap();

    erase(&node);

    assert_eq!(events.next(), None);
    let mut again = node.follow(&format!("/events?after={cursor}"));
    let (name, _, answer) = again.next().unwrap();
    assert!(name == "rewind" && answer.ends_with(r#""position":0}"#), "{name}: {answer}");
    let events: Vec<_> = again.filter(|(name, ..)| name == "message").take(6).collect();
    assert!(events.iter().all(|(.., json)| !json.contains("marker")), "{events:?}");
    meanwhile(&mut node, &["log-key", "log.keys"]);
    assert_eq!(
        node.follow(&format!("/events?after={}", events[5].1)).next().unwrap().0,
        "continue"
    );
}

#[test]
fn a_node_does_not_start_without_the_keys_of_its_subjects_or_with_keys_among_its_data() {
    let mut node = filled();
    node.running.take().unwrap().stop();
    for (keys, problem) in
        [("copy", "copy.subjects: expected the keys"), ("data/keys", "move them out")]
    {
        fs::copy(node.folder.path().join("log.keys"), node.folder.path().join(keys)).unwrap();

        let error = start(&node, keys).unwrap_err().to_string();

        assert!(error.contains(problem), "{error}");
    }
}
