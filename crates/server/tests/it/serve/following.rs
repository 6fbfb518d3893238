//! Following the log.

use super::{Node, event};

#[test]
fn a_follower_gets_every_event_with_its_cursor_and_resumes_from_it() {
    let mut node = Node::start();
    node.post("/events", &event("1", "OrderPlaced", "{}"));
    let mut frames = node.follow("/events").filter(|(name, _, _)| name != "heartbeat");
    assert_eq!(frames.next().unwrap().0, "continue");
    let (_, cursor, first) = frames.next().unwrap();
    assert_eq!(first, event("1", "OrderPlaced", "{}"));

    node.post("/events", &event("2", "ItemAdded", "{}"));
    assert_eq!(frames.next().unwrap().2, event("2", "ItemAdded", "{}"));
    drop(frames);
    node.restart();
    let resumed = node.follow(&format!("/events?after={cursor}"));
    let mut resumed = resumed.filter(|(name, _, _)| name != "heartbeat");
    let (name, id, _) = resumed.next().unwrap();
    assert_eq!((&*name, id), ("continue", cursor));
    assert_eq!(resumed.next().unwrap().2, event("2", "ItemAdded", "{}"));
}

#[test]
fn a_follower_with_a_cursor_of_another_log_starts_at_the_first_event() {
    let node = Node::start();
    node.post("/events", &event("1", "OrderPlaced", "{}"));
    let other = format!("/events?after={}.7", "f".repeat(32));
    let mut frames = node.follow(&other).filter(|(name, _, _)| name != "heartbeat");

    let (name, _, data) = frames.next().unwrap();
    assert_eq!(name, "rewind");
    assert!(data.ends_with("\"position\":0}"), "{data}");
    assert_eq!(frames.next().unwrap().2, event("1", "OrderPlaced", "{}"));
    assert_eq!(node.get("/events?after=x").0, 400);
    assert_eq!(node.get("/events?after=7").0, 410);
}

#[test]
fn a_follower_of_a_damaged_log_gets_the_events_before_the_damage_and_the_reason() {
    let mut node = Node::start();
    for id in ["1", "2", "3"] {
        assert_eq!(node.post("/events", &event(id, "Noted", "{}")).0, 201);
    }
    node.running.take().unwrap().stop();
    let file = node.folder.path().join("log/log.sqlite");
    let log = rusqlite::Connection::open(file).unwrap();
    log.execute("UPDATE events SET version = 9 WHERE position = 2", []).unwrap();
    drop(log);
    node.running = Some(super::serve(node.folder.path()));

    let frames = node.follow("/events").filter(|(name, _, _)| name != "heartbeat");
    let frames: Vec<(String, String, String)> = frames.collect();

    let names: Vec<&str> = frames.iter().map(|(name, _, _)| name.as_str()).collect();
    assert_eq!(names, ["continue", "message", "problem"]);
    assert!(frames[2].2.contains("event #2 of the log is damaged"), "{}", frames[2].2);
    let (status, problem) = node.get("/readyz");
    assert!(status == 503 && problem["detail"].as_str().unwrap().contains("damaged"), "{problem}");
    let refused = node.agent.get(node.address("/readyz")).call().unwrap();
    assert_eq!(refused.headers()["retry-after"], "1");
}

#[test]
fn one_stream_and_some_types_can_be_followed() {
    let node = Node::start();
    let mut frames = node.follow("/streams/o-1/events?type=ItemAdded,OrderPaid");
    let other = event("1", "ItemAdded", "{}").replace("o-1", "o-2");
    for body in [event("2", "OrderPlaced", "{}"), other, event("3", "ItemAdded", "{}")] {
        assert_eq!(node.post("/events", &body).0, 201);
    }

    let found = frames.find(|(name, _, _)| name == "message").unwrap();
    assert_eq!(found.2, event("3", "ItemAdded", "{}"));
}
