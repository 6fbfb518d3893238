//! Definitions that are read, edited and sent back.

use everview_server::Server;
use serde_json::{Value, json};

use super::super::read;
use super::{Node, TASKS};

const REACTION: &str = "[reactions.late]\nview = 'tasks'\ncommand = 'CancelOrder'\n";
const AS_JSON: &str = r#"{"views":{"tasks":{"key":"subject","on":{"Opened":{}}}}}"#;

fn start() -> Node {
    let node = Node::without_definitions();
    node.define(&[TASKS, REACTION]);
    node
}

/// Sends definitions with the `ETag` of an address.
fn put_after(node: &Node, path: &str, text: &str) -> (u16, Value) {
    let fetched = node.agent.get(node.address(path)).call().unwrap();
    let request = node.agent.put(node.address("/definitions"));
    read(request.header("if-match", &fetched.headers()["etag"]).send(text).unwrap())
}

#[test]
fn a_text_that_was_read_without_its_reactions_does_not_remove_them() {
    let node = start();
    let partial = node.text("/definitions");
    let with = |more: &str| [&partial, more].join("\n");

    for (status, problem) in [
        node.put("/definitions", &with("[views.all]\nsql = 'SELECT subject FROM tasks'")),
        node.put("/definitions", &with(&REACTION.replace("late", "other"))),
        node.put("/definitions", &with(&REACTION.replace("Cancel", "Pay"))),
        node.post("/definitions/dry-run", &partial),
        put_after(&node, "/definitions", AS_JSON),
    ] {
        assert_eq!(status, 422, "{problem}");
        assert!(problem["detail"].as_str().unwrap().contains("reactions.late: would be lost"));
    }
    assert!(node.text("/definitions?original=true").contains(REACTION));
    assert_eq!(put_after(&node, "/definitions", &with(REACTION)).0, 202);
}

#[test]
fn such_a_text_does_not_remove_them_as_the_file_of_a_start() {
    let mut node = start();
    let file = node.folder.path().join("fetched.toml");
    std::fs::write(&file, node.text("/definitions")).unwrap();
    node.running.take().unwrap().stop();

    let server = Server::new(node.folder.path()).listen(([127, 0, 0, 1], 0).into());
    let error = server.definitions(file).start().unwrap_err().to_string();
    assert!(error.contains("reactions.late: would be lost"), "{error}");
}

#[test]
fn a_sender_who_has_seen_them_removes_them_and_is_told() {
    let node = start();
    let removed = json!(["reactions.late"]);

    assert_eq!(node.post("/definitions/dry-run", TASKS).1["removed"], removed);
    assert_eq!(put_after(&node, "/definitions?original=true", AS_JSON).1["removed"], removed);
    node.define(&[&node.text("/definitions/versions/1")]);
    assert_eq!(node.put("/app", &format!("export default {AS_JSON};")).1["removed"], removed);
}
