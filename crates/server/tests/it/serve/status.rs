//! The health, the followers, the last hour and the uptime of a node on its own.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::{Node, event};

impl Node {
    /// Returns the JSON at a path, once it meets a condition.
    fn once(&self, path: &str, holds: impl Fn(&Value) -> bool) -> Value {
        let start = Instant::now();
        loop {
            let (_, report) = self.get(path);
            if holds(&report) {
                return report;
            }
            assert!(start.elapsed() < Duration::from_mins(1), "{report}");
            std::thread::sleep(Duration::from_millis(20));
        }
    }
}

fn all<'a>(report: &'a Value, field: &str) -> &'a [Value] {
    report[field].as_array().unwrap()
}

#[test]
fn the_status_counts_writes_and_leads_to_the_first_refused_event() {
    let node = Node::start();
    node.once("/views/orders", |rows| rows.get("code").is_none());
    for (id, price) in [("1", "5"), ("2", r#""five""#)] {
        let added = event(id, "ItemAdded", &format!(r#"{{"price":{price}}}"#));
        assert_eq!(node.post("/events", &added).0, 201);
    }

    let status = node.once("/status", |status| status["refused"] == 1);

    assert_eq!((&status["first_refused"], &status["store"]), (&json!(2), &Value::Null));
    let own = &status["nodes"][0];
    assert_eq!((&own["state"], &own["write_trouble"]), (&json!("running"), &Value::Null));
    let is_timed =
        |sample: &Value| sample["answer_us"][1].as_u64().is_some_and(|micros| 0 < micros);
    node.once("/status/history", |history| all(history, "hour").iter().any(is_timed));
}

#[test]
fn followers_are_listed_while_they_are_connected() {
    let node = Node::start();
    node.once("/views/orders", |rows| rows.get("code").is_none());
    let paths = ["/events", "/streams/o-1/events", "/slice", "/views/orders/changes?heartbeat=100"];
    let followers = paths.map(|path| node.follow(path));

    let report = node.once("/status/followers", |report| report["total"] == 4);

    let mut reads: Vec<_> =
        all(&report, "followers").iter().map(|it| it["reads"].as_str()).collect();
    reads.sort_unstable();
    assert_eq!(reads, ["everything", "its slice", "one stream", "the view orders"].map(Some));
    drop(followers);
    node.once("/status/followers", |report| report["total"] == 0);
}

#[test]
fn a_follower_that_takes_nothing_falls_behind() {
    let node = Node::without_definitions();
    let request = node.agent.get(node.address("/events")).header("accept", "text/event-stream");
    let _stalled = request.header("accept-encoding", "identity").call().unwrap();
    let data = format!(r#""{}""#, "x".repeat(500_000));

    // The buffers of the connection take some megabytes.
    let lag = (0..100).find_map(|id| {
        assert_eq!(node.post("/events", &event(&id.to_string(), "Noted", &data)).0, 201);
        let lag = node.get("/status/followers").1["followers"][0]["lag"].clone();
        (Some(3) <= lag["events"].as_u64()).then_some(lag)
    });

    assert!(lag.unwrap()["ms"].is_u64());
}

#[test]
fn uptime_outlives_a_restart_and_the_time_between_is_down() {
    let mut node = Node::without_definitions();
    let before = node.once("/status/history", |history| !all(history, "up").is_empty());

    node.restart();

    let is_new = |period: &Value| before["now_ms"].as_u64() < period["from_ms"].as_u64();
    let is_old = |period: &Value| period["from_ms"] == before["up"][0]["from_ms"];
    let after = node.once("/status/history", |history| {
        all(history, "up").iter().any(is_new) && all(history, "up").iter().any(is_old)
    });
    let restart = &after["incidents"][0];
    assert_eq!(restart["cause"], "The server was stopped");
    assert_eq!(all(&after, "down").last().unwrap()["to_ms"], restart["outage"]["to_ms"]);
    assert_eq!(all(&after, "up").last().unwrap()["from_ms"], restart["outage"]["to_ms"]);
}

#[test]
fn only_a_node_that_runs_can_be_made_the_leader() {
    let node = Node::without_definitions();

    let (status, problem) = node.post("/cluster/leader?to=B", "");

    assert_eq!((status, &problem["code"]), (409, &json!("not-a-standby")));
    assert_eq!(node.post("/cluster/leader", "").0, 204);
}
