//! Conditional requests, and the versions in answers.

use serde_json::{Value, json};

use super::{Node, event};

type Headers<'a> = &'a [(&'a str, &'a str)];

fn send(node: &Node, request: &str, headers: Headers<'_>, body: &str) -> (u16, Value) {
    let (method, path) = request.split_once(' ').unwrap();
    let request = ureq::http::Request::builder().method(method).uri(node.address(path));
    let request =
        headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
    let request = request.header("content-type", "application/json").body(body).unwrap();
    super::read(node.agent.run(request).unwrap())
}

#[test]
fn a_repeated_write_gets_the_version_of_the_first_answer() {
    let mut node = Node::start();
    let noted = |id: &str| event(id, "Noted", "{}");
    let elsewhere = noted("c").replace("o-1", "o-2");
    let requests = [
        noted("1"),
        format!("[{},{}]", noted("2"), noted("3")),
        format!("[{},{}]", noted("4"), noted("1")),
        format!("[{0},{0}]", noted("5")),
        format!("[{},{elsewhere}]", noted("6")),
    ];
    let first = requests.clone().map(|body| node.post("/events", &body).1);
    assert_eq!(first.clone().map(|answer| answer["version"].clone()), [1, 3, 4, 5, 1]);
    node.post("/events", &format!("[{},{}]", noted("7"), elsewhere.replace("\"c\"", "\"d\"")));
    node.restart();

    assert_eq!(requests.map(|body| node.post("/events", &body).1), first);
    let repeated =
        node.agent.post(node.address("/streams/o-1/events")).content_type("application/json");
    assert_eq!(repeated.send(&noted("1")).unwrap().headers()["etag"], "\"1\"");
}

#[test]
fn events_and_commands_are_written_only_if_their_conditions_hold() {
    // Each with its outcome for a stream without events, and with one.
    let conditions: [(Headers<'_>, [bool; 2]); 8] = [
        (&[("if-match", "*")], [false, true]),
        (&[("if-match", "1")], [false, true]),
        (&[("if-match", "\"7\", \"0\"")], [true, false]),
        (&[("if-match", "\"7\""), ("if-match", "\"1\"")], [false, true]),
        (&[("if-none-match", "*")], [true, false]),
        (&[("if-none-match", "\"0\", \"7\"")], [false, true]),
        (&[("if-none-match", "W/\"1\"")], [true, false]),
        (&[("if-match", "\"1\""), ("if-none-match", "*")], [false, false]),
    ];
    let node = Node::start();
    let cases = conditions
        .iter()
        .flat_map(|(headers, holds)| (0..2).map(move |had| (headers, had, holds[had])));
    for (number, (headers, had, holds)) in cases.enumerate() {
        for is_command in [false, true] {
            let stream = format!("{number}-{is_command}");
            let noted =
                |id| event(&format!("{stream}-{id}"), "Noted", "{}").replace("o-1", &stream);
            if had == 1 {
                node.post("/events", &noted(1));
            }
            let (request, body) = if is_command {
                let place = r#"{"customer":"Ada","region":"north"}"#;
                (format!("POST /commands/PlaceOrder?stream={stream}"), place.into())
            } else {
                (format!("POST /streams/{stream}/events"), noted(2))
            };
            let headers = [headers, &[("idempotency-key", stream.as_str())][..]].concat();

            let (status, answer) = send(&node, &request, &headers, &body);

            let found = node.text(&format!("/streams/{stream}/events")).lines().count();
            assert_eq!(
                (status != 412, found),
                (holds, had + usize::from(holds)),
                "{headers:?} {answer}"
            );
            assert_eq!(send(&node, &request, &headers, &body).1, answer, "it is repeated");
        }
    }
}

#[test]
fn a_condition_that_is_not_checked_is_refused() {
    let node = Node::start();
    let document = node.get("/openapi.json").1;
    let date = "Thu, 01 Jan 2026 00:00:00 GMT";
    let mut unchecked =
        vec![("if-match", "W/\"0\""), ("if-match", ""), ("if-unmodified-since", date)];
    for method in ["get", "post", "put", "delete"] {
        if method == "post" {
            unchecked.extend([("if-none-match", "\"new\""), ("if-modified-since", date)]);
        }
        let paths = document["paths"].as_object().unwrap().iter();
        for (path, _) in paths.filter(|(_, item)| item.get(method).is_some()) {
            let path = path.replace("{type}", "PlaceOrder?stream=o-1").replace("{stream}", "o-1");
            let path = path.replace("{version}", "1");
            let request = format!("{} {}", method.to_uppercase(), path.replace("{view}", "orders"));
            for header in &unchecked {
                let (status, problem) = send(&node, &request, &[*header], "");
                let code = problem["code"].as_str().unwrap_or_default();
                assert!(
                    status == 400 && code.starts_with("version-"),
                    "{request} {header:?}: {problem}"
                );
            }
        }
    }
    assert_eq!(send(&node, "GET /views", &[("if-modified-since", date)], "").0, 200);
}

#[test]
fn a_stream_is_read_with_its_version() {
    let node = Node::start();
    let mut version = 0;
    for id in 0..20 {
        let read = node.agent.get(node.address("/streams/o-1/events?type=None")).call().unwrap();
        assert_eq!(read.headers()["etag"], format!("\"{version}\""));
        let is_own = id % 7 < 3;
        let stream = if is_own { "o-1" } else { "o-2" };
        node.post("/events", &event(&id.to_string(), "Noted", "{}").replace("o-1", stream));
        version += u64::from(is_own);
    }

    let status = |name, tag| send(&node, "GET /streams/o-1/events", &[(name, tag)], "").0;
    assert_eq!([status("if-none-match", "\"9\""), status("if-none-match", "\"8\"")], [304, 200]);
    assert_eq!([status("if-match", "\"9\""), status("if-match", "\"8\"")], [200, 412]);
}

#[test]
fn an_empty_batch_appends_nothing_and_its_condition_counts() {
    let node = Node::start();
    node.post("/events", &event("1", "Noted", "{}"));
    let expecting = |tag| send(&node, "POST /streams/o-1/events", &[("if-match", tag)], "[]");

    assert_eq!(node.post("/events", "[]"), (200, json!({ "positions": [] })));
    assert_eq!(expecting("\"1\""), (200, json!({ "positions": [], "version": 1 })));
    assert_eq!(expecting("\"0\"").0, 412);
}
