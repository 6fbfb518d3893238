//! Views at a time, and events whose times are odd.

use std::time::Duration;

use serde_json::json;

use super::{Node, event};

const SEEN: &str = r#"
[views.seen]
key = "id"
retain = { time = "30 days" }
on.Seen.set = { at = "time", region = "data.regon" }
"#;

fn post(node: &Node, times: &[&str]) -> (u16, serde_json::Value) {
    let dated = |time: &&str| {
        let event = event(&format!("at {time}"), "Seen", r#"{"region":"north"}"#);
        event.replacen('{', &format!(r#"{{"time":"{time}T08:00:00Z","#), 1)
    };
    node.post("/events", &format!("[{}]", times.iter().map(dated).collect::<Vec<_>>().join(",")))
}

fn started() -> Node {
    let node = Node::without_definitions();
    assert_eq!(node.put("/definitions", SEEN).0, 202);
    node
}

#[test]
fn a_view_at_a_time_has_no_later_event_and_tells_of_earlier_ones_that_it_lacks() {
    let node = started();
    post(&node, &["2026-03-01", "2026-03-02", "2026-03-04", "2020-01-01", "2026-03-05"]);

    let early = node.get("/views/seen?at=2026-03-02T12:00:00Z").1;
    assert_eq!((&early["position"], &early["left_out"]), (&json!(2), &json!(1)));
    assert!(early["notice"].as_str().unwrap().contains("#3"), "{early}");
    let csv = node.agent.get(node.address("/views/seen?at=2026-03-03&format=csv")).call().unwrap();
    assert_eq!(csv.headers()["everview-left-out"], "1");
    let late = node.get("/views/seen?at=2026-03-04T12:00:00Z").1;
    assert_eq!((&late["position"], late.get("left_out")), (&json!(4), None));

    let mut everview = node.running.as_ref().unwrap().everview();
    assert_eq!(everview.seek_time("2026-03-03".parse().unwrap()).unwrap().left_out, 1);
    assert!(everview.view("seen").unwrap().find("at 2026-03-04").unwrap().is_none());
}

#[test]
fn a_seek_to_before_the_cut_of_a_compaction_is_refused_and_leaves_the_playhead() {
    let node = started();
    post(&node, &["2020-01-01"]);
    let rules = r#"{"before":"2021-01-01T00:00:00Z","drop":["*"],"may_change":["seen"]}"#;
    let (_, report) = node.post("/compactions", rules);
    assert_eq!(report["dropped_events"], 1, "{report}");
    post(&node, &["2026-03-01"]);
    let mut everview = node.running.as_ref().unwrap().everview();

    let error = everview.seek_time("2020-12-31T23:59:59Z".parse().unwrap()).unwrap_err();

    assert!(error.to_string().contains("expected a time from 2021-01-01"), "{error}");
    assert!(everview.view("seen").unwrap().find("at 2026-03-01").unwrap().is_some());
    everview.seek_time("2021-01-01".parse().unwrap()).unwrap();
    assert!(everview.view("seen").unwrap().find("at 2026-03-01").unwrap().is_none());
}

#[test]
fn a_node_tells_of_an_event_far_ahead_and_of_fields_that_no_event_has() {
    let mut node = started();
    node.restart_with(|server| server.max_ahead(Duration::from_hours(24 * 365 * 100)));
    post(&node, &["2026-03-01", "2099-01-01"]);

    let notices = node.get("/views").1["notices"].to_string();
    assert!(notices.contains("the event at #2 (id `at 2099-01-01`) is dated 2099"), "{notices}");
    assert!(notices.contains("no event has `data.regon`; there is `data.region`"), "{notices}");
}

#[test]
fn an_ambiguous_time_is_refused_with_a_form_that_the_node_reads() {
    let dated = event("1", "Seen", "{}").replacen('{', r#"{"time":"01/02/2026","#, 1);
    let detail = started().post("/events", &dated).1["detail"].to_string();
    assert!(detail.contains("write it as 2026-"), "{detail}");
}

#[test]
fn a_time_far_ahead_is_refused_while_a_view_retains_by_time() {
    let node = started();
    assert_eq!(post(&node, &["9000-01-01"]).1["code"], "time-ahead");

    assert_eq!(node.put("/definitions", &SEEN.replace("time = \"30 days\"", "rows = 9")).0, 202);
    assert_eq!(post(&node, &["9000-01-01"]).0, 201);
}

#[test]
fn a_node_can_refuse_times_that_are_far_ahead() {
    let mut node = Node::start();
    node.restart_with(|server| server.max_ahead(Duration::from_hours(1)));

    let (status, problem) = post(&node, &["2020-03-01", "9000-01-01"]);
    assert_eq!(
        (status, &problem["code"], &problem["event"]),
        (422, &json!("time-ahead"), &json!(2))
    );
    assert_eq!(post(&node, &["2020-03-02"]).1["positions"], json!([1]));
}
