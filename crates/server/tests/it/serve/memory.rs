//! A node with so little memory that it forgets most of its events.

use std::ops::Range;

use everview_core::{Position, Timestamp};
use serde_json::{Value, json};

use super::Node;

/// It leaves a window of 256 KiB.
const MEMORY: u64 = 8 << 20;

const VIEWS: &str =
    "[views.last]\nkey = 'data.k'\non.T.set = { id = 'id', v = 'stream_version' }\n";

fn post(node: &Node, numbers: Range<i64>) {
    let event = |number: i64| {
        let subject = format!("s-{}", number % 4_500);
        let time = Timestamp::from_millis(number);
        let id = number.to_string();
        let data = json!({ "k": number % 10 });
        json!({ "id": id, "source": "/", "type": "T", "subject": subject, "time": time.to_string(), "data": data })
    };
    assert_eq!(node.post("/events", &numbers.map(event).collect::<Value>().to_string()).0, 201);
}

#[test]
fn the_far_past_new_definitions_and_snapshots_reach_the_first_event() {
    let mut node = Node::without_definitions();
    assert_eq!(node.put("/definitions", VIEWS).0, 202);
    node.restart_with(|server| server.memory(MEMORY));
    post(&node, 0..5_000);
    post(&node, 5_000..10_000);
    node.restart_with(|server| server.memory(MEMORY));
    post(&node, 10_000..10_001);
    let first = |query: &str| node.get(&format!("/views/{query}")).1["rows"][0].clone();

    assert_eq!(first("last"), json!({ "k": 0, "id": "10000", "v": 3 }));
    assert_eq!(first("last?at=1"), json!({ "k": 0, "id": "0", "v": 1 }));
    assert_eq!(first("last?at=1970-01-01T00:00:05Z"), json!({ "k": 0, "id": "5000", "v": 2 }));
    assert_eq!(node.get("/views/last?at=10002").1["code"], "position-ahead");
    assert_eq!(node.get("/views").1["notices"], json!([]));

    let mut response = node.agent.get(node.address("/snapshot")).call().unwrap();
    let definitions = everview_sync::definitions::parse(VIEWS).unwrap();
    let bytes = response.body_mut().read_to_vec().unwrap();
    let restored =
        everview_core::Engine::restore(&bytes, &definitions, everview_core::Limits::default());
    assert_eq!(restored.unwrap().log().version("s-7"), 3);

    let counted = [VIEWS, "[views.counted]\nkey = 'type'\non.T.add.n = '1'\n"].concat();
    assert_eq!(node.put("/definitions", &counted).0, 202);
    while node.text("/definitions") != counted {}
    assert_eq!(first("counted")["n"], 10_001);
    assert_eq!(first("counted?at=77")["n"], 77);

    let mut everview = node.running.as_ref().unwrap().everview();
    assert_eq!(everview.seek_time(Timestamp::from_millis(9)).unwrap().position, Position::new(10));
    assert_eq!(everview.view("last").unwrap().get(3).unwrap()["id"], "3".into());
    everview.seek_live();
    let why = everview.view("last").unwrap().why(0, "id").unwrap();
    assert_eq!((why.causes.len(), why.causes[0].position), (1_001, Position::new(1)));
}
