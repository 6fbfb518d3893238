//! The dashboard's boards, and the example's history that they show.

mod oracle;

use std::time::{Duration, Instant};

use everview_core::orders::VIEWS;
use serde_json::{Value, json};

use super::{Node, event};

fn boards(version: u64, name: &str) -> String {
    let tile = json!({ "measure": { "view": "orders", "column": "total" } });
    json!({ "version": version, "boards": [{ "name": name, "tiles": [tile] }] }).to_string()
}

#[test]
fn of_two_saves_from_one_version_the_first_counts_and_outlasts_a_restart() {
    let mut node = Node::start();
    assert_eq!(node.get("/boards").1["version"], 0);
    for version in 0..5 {
        assert_eq!(node.post("/boards", &boards(version, "First")).1["version"], version + 1);
    }

    for version in [0, 4, 6, u64::MAX] {
        let (status, problem) = node.post("/boards", &boards(version, "Second"));
        assert_eq!((status, &problem["code"]), (409, &json!("boards-changed")), "{version}");
    }
    node.restart();
    let saved = node.get("/boards").1;
    assert_eq!((&saved["version"], &saved["boards"][0]["name"]), (&json!(5), &json!("First")));
}

#[test]
fn boards_that_are_wrong_or_too_large_are_not_saved() {
    let node = Node::start();
    let misspelt = boards(0, "Shop").replace("column", "colunm");
    for (body, status, told) in [
        (misspelt, 400, "unknown field `colunm`"),
        (boards(0, ""), 400, "expected a name"),
        (boards(0, &"n".repeat(200_000)), 413, "at most 131072 bytes"),
    ] {
        let (found, problem) = node.post("/boards", &body);
        assert_eq!(found, status);
        assert!(problem["detail"].as_str().unwrap().contains(told), "{problem}");
    }
    assert_eq!(node.get("/boards").1["version"], 0);
}

#[test]
fn the_node_computes_tiles_at_the_head_and_in_the_past() {
    let node = Node::start();
    for (id, price) in [("1", 5), ("2", 7)] {
        let added = event(id, "ItemAdded", &format!(r#"{{"price":{price}}}"#));
        assert_eq!(node.post("/streams/o-1/events", &added).0, 201);
    }
    let tile = json!({ "measure": { "view": "orders", "column": "total" } });
    let question = json!({ "read": { "tiles": [tile] } }).to_string();
    let reading = |path: &str| node.post(path, &question).1["reading"].clone();
    let value = |reading: &Value| {
        reading["tiles"][0]["content"]["number"]["line"]["figure"]["value"].as_f64()
    };

    let latest = reading("/boards/tiles");
    let before = latest["position"].as_u64().unwrap() - 1;
    assert_eq!(value(&latest), Some(12.0));
    assert_eq!(value(&reading(&format!("/boards/tiles?at={before}"))), Some(5.0));
}

#[test]
fn the_example_begins_with_days_of_orders_that_are_fewer_by_night() {
    let mut node = Node::without_definitions();
    let by_hour = "[views.hours]\nkey = \"tumble(time, '1 hour')\"\non.'*'.add = { events = '1' }";
    assert_eq!(node.put("/definitions", &format!("{VIEWS}\n{by_hour}")).0, 202);
    node.restart_with(|server| server.example(0.05).example_days(2));

    let start = Instant::now();
    // Only the first day is looked at, since today has some hours and lacks others.
    let events = |hour: usize| {
        let rows = node.get("/views/hours").1["rows"].clone();
        rows.as_array().filter(|rows| rows.len() > 24)?[hour]["events"].as_u64()
    };
    while events(11).zip(events(2)).is_none_or(|(day, night)| day < 100 || day < 3 * night) {
        assert!(start.elapsed() < Duration::from_secs(30), "{:?}", node.get("/views/hours"));
        std::thread::sleep(Duration::from_millis(50));
    }
}
