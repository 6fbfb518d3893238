//! Invalid and hostile requests.

use serde_json::json;

use super::{Node, event};

#[test]
fn an_invalid_request_is_refused_with_a_status_a_code_and_a_sentence() {
    let node = Node::start();
    assert_eq!(node.post("/events", &event("1", "OrderPlaced", "{}")).0, 201);
    let cursor_of_another_log = format!("/events?after={}.1", "f".repeat(32));
    let get = |path: &str| node.get(path);
    let post = |path: &str, body: &str| node.post(path, body);
    let typed = |kind: &'static str, body: &str| {
        node.post_with("/events", body, |request| request.content_type(kind))
    };
    let headed = |name: &'static str, value: &'static str| {
        let body = event("2", "ItemAdded", "{}");
        node.post_with("/streams/o-1/events", &body, |request| request.header(name, value))
    };
    let dropped = |path: &str| super::read(node.agent.delete(node.address(path)).call().unwrap());
    let refused = [
        (post("/events", "{"), 400, "json-invalid"),
        (post("/events", "[1]"), 422, "event-invalid"),
        (post("/events", &"[".repeat(100_000)), 400, "json-invalid"),
        (typed("text/html", "<p>"), 415, "media-type-unknown"),
        (typed("application/x-ndjson", ""), 400, "events-missing"),
        (headed("content-encoding", "gzip"), 415, "encoding-unknown"),
        (post("/commands/PlaceOrder?stream=", "{}"), 400, "stream-missing"),
        (post("/commands/PayOrder?stream=o-9", r#"{"method":"card"}"#), 422, "command-rejected"),
        (post("/streams/o-2/events", &event("3", "ItemAdded", "{}")), 400, "stream-differs"),
        (headed("if-match", "\"7\""), 412, "version-conflict"),
        (headed("if-match", "\"0\""), 412, "version-conflict"),
        (headed("if-match", "newest"), 400, "version-invalid"),
        (headed("origin", "https://elsewhere.example"), 403, "origin-refused"),
        (headed("host", "elsewhere.example"), 421, "host-unknown"),
        (get("/events?after=7"), 410, "cursor-gone"),
        (get(&cursor_of_another_log), 410, "cursor-gone"),
        (get("/events?after=x"), 400, "cursor-invalid"),
        (get("/events?befor=1"), 400, "request-invalid"),
        (get("/views/nothing"), 404, "not-found"),
        (get("/views/orders?where=totl%3D1"), 400, "query-invalid"),
        (get("/views/orders?order=totl"), 400, "query-invalid"),
        (get("/views/orders?limit=-1"), 400, "request-invalid"),
        (get("/views/orders/changes?at=1"), 400, "request-invalid"),
        (get("/views/orders/changes?limit=-1"), 400, "request-invalid"),
        (get("/views/orders/changes?order=totl"), 400, "query-invalid"),
        (get("/views/orders?at=9"), 400, "position-ahead"),
        (get("/views/orders?at=soon"), 400, "moment-invalid"),
        (get("/views/orders?format=xml"), 400, "format-unknown"),
        (get("/views/%ff"), 400, "request-invalid"),
        (get("/nothing"), 404, "not-found"),
        (dropped("/events"), 405, "method-unknown"),
        (node.put("/definitions", "views = 1"), 422, "definitions-invalid"),
    ];

    for (index, ((status, problem), expected, code)) in refused.into_iter().enumerate() {
        assert_eq!((status, &problem["code"]), (expected, &json!(code)), "{index}: {problem}");
        assert_eq!(problem["status"], json!(expected));
        assert!(problem["detail"].as_str().is_some_and(|detail| 10 < detail.len()), "{problem}");
    }
    assert_eq!(node.text("/events").lines().count(), 1, "nothing was lost or added");
}

#[test]
fn a_body_that_is_too_large_is_refused_before_it_is_sent() {
    use std::io::{BufRead as _, BufReader, Write as _};

    let node = Node::start();
    let mut stream =
        std::net::TcpStream::connect(node.running.as_ref().unwrap().address()).unwrap();
    stream
        .write_all(b"POST /events HTTP/1.1\r\nHost: localhost\r\nContent-Length: 99999999\r\n\r\n")
        .unwrap();

    let mut line = String::new();
    BufReader::new(stream).read_line(&mut line).unwrap();
    assert_eq!(line, "HTTP/1.1 413 Payload Too Large\r\n");
}

#[test]
fn a_client_that_sends_its_whole_body_before_it_reads_gets_the_refusal() {
    use std::io::{Read as _, Write as _};

    let node = Node::start();
    let body = " ".repeat(32 << 20);
    let sized = format!("Content-Length: {}\r\n\r\n{body}", body.len());
    for (rest, status) in [
        (
            format!("Transfer-Encoding: chunked\r\n\r\n{:x}\r\n{body}\r\n0\r\n\r\n", body.len()),
            "413",
        ),
        (format!("Origin: https://elsewhere.example\r\n{sized}"), "403"),
        (format!("Cookie: {}\r\n{sized}", "c".repeat(100_000)), "431"),
        (sized, "413"),
    ] {
        let address = node.running.as_ref().unwrap().address();
        let mut stream = std::net::TcpStream::connect(address).unwrap();
        write!(stream, "POST /events HTTP/1.1\r\nHost: localhost\r\n{rest}").unwrap();

        let mut answer = String::new();
        stream.read_to_string(&mut answer).unwrap();
        assert_eq!(answer.split(' ').nth(1), Some(status), "{answer}");
        assert!(status != "413" || answer.contains("connection: close"), "{answer}");
    }
}

#[test]
fn markup_in_an_event_stays_text() {
    let node = Node::start();
    let markup = "<script>alert(1)</script>";
    let placed = event("1", "OrderPlaced", &json!({ "region": markup }).to_string());
    assert_eq!(node.post("/events", &placed).0, 201);

    let response = node.agent.get(node.address("/views/orders")).call().unwrap();
    assert_eq!(response.headers()["content-type"], "application/json");
    assert_eq!(response.headers()["x-content-type-options"], "nosniff");
    assert_eq!(node.get("/views/orders").1["rows"][0]["region"], json!(markup));
}

#[test]
fn an_event_that_outgrows_the_limit_as_json_is_refused_and_the_views_go_on() {
    let node = Node::start();
    let (status, problem) =
        node.post_with("/streams/o-1/events", &"\u{1}".repeat(3 << 20), |request| {
            let request = request.content_type("text/plain").header("ce-specversion", "1.0");
            request.header("ce-id", "1").header("ce-source", "/shop").header("ce-type", "Noted")
        });

    assert_eq!(status, 422, "{problem}");
    assert!(problem["detail"].as_str().unwrap().starts_with("longer than"));
    assert_eq!(node.get("/readyz").0, 200);
}
