//! Sending commands.

use serde_json::{Value, json};

use super::Node;

fn send(node: &Node, command: &str, data: &str, key: &str) -> (u16, Value) {
    let path = format!("/commands/{command}?stream=order-1");
    node.post_with(&path, data, |request| request.header("idempotency-key", key))
}

#[test]
fn a_repeated_command_gets_the_first_answer_also_after_a_restart() {
    let mut node = Node::start();
    let place = r#"{"customer":"Ada","region":"north"}"#;
    let accepted = json!({"outcome": "accepted", "positions": [1], "version": 1});

    for is_restarted in [false, true] {
        if is_restarted {
            node.restart();
        }
        assert_eq!(send(&node, "PlaceOrder", place, "k1"), (200, accepted.clone()));
        let (status, problem) = send(&node, "ShipOrder", r#"{"carrier":"post"}"#, "k1");
        assert_eq!((status, &problem["code"]), (422, &json!("key-reused")));
        let (status, refused) = send(&node, "PayOrder", r#"{"method":"card"}"#, "k2");
        assert_eq!((status, &refused["outcome"]), (422, &json!("rejected")), "{refused}");
    }
    assert_eq!(node.text("/events").lines().count(), 1);
}

#[test]
fn a_rejected_command_stays_rejected_for_the_same_key() {
    let node = Node::start();
    send(&node, "PlaceOrder", r#"{"customer":"Ada","region":"north"}"#, "k1");
    let refused = send(&node, "PayOrder", r#"{"method":"card"}"#, "k2");
    send(&node, "AddItem", r#"{"sku":"tea","quantity":1,"price_cents":450}"#, "k3");

    assert_eq!(send(&node, "PayOrder", r#"{"method":"card"}"#, "k2"), refused);
    assert_eq!(send(&node, "PayOrder", r#"{"method":"card"}"#, "k4").0, 200);
}

#[test]
fn commands_are_listed_with_their_fields_and_an_unknown_one_is_an_error() {
    let node = Node::start();
    let (status, listed) = node.get("/commands");
    let known = listed["commands"].as_array().unwrap();
    let add = known.iter().find(|known| known["type"] == "AddItem").unwrap();
    let properties = json!({
        "sku": { "type": "string" },
        "quantity": { "type": "integer" },
        "price_cents": { "type": "integer" },
    });
    assert_eq!((status, known.len(), &add["schema"]["properties"]), (200, 5, &properties));

    let (status, problem) = send(&node, "Fly", "{}", "k1");
    assert_eq!((status, &problem["code"]), (404, &json!("command-unknown")));
}
