//! Sends the traces of a node to a simulated collector.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpListener;
use std::sync::mpsc::{Receiver, channel};
use std::thread;

use serde_json::Value;

use super::{Node, everview};

/// Starts a collector. Returns its address and the spans that it receives.
fn collect() -> (String, Receiver<Value>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    let (sender, spans) = channel();
    thread::spawn(move || {
        for connection in listener.incoming() {
            let mut connection = BufReader::new(connection.unwrap());
            let mut length = 0;
            loop {
                let mut line = String::new();
                connection.read_line(&mut line).unwrap();
                match line.trim_end().to_ascii_lowercase().split_once(": ") {
                    Some(("content-length", value)) => length = value.parse().unwrap(),
                    Some(_) => {}
                    None if line.trim_end().is_empty() => break,
                    None => assert_eq!(line.trim_end(), "POST /v1/traces HTTP/1.1"),
                }
            }
            let mut body = vec![0; length];
            connection.read_exact(&mut body).unwrap();
            let answer = b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\nconnection: close\r\n\r\n{}";
            connection.get_mut().write_all(answer).unwrap();
            let body: Value = serde_json::from_slice(&body).unwrap();
            for span in body["resourceSpans"][0]["scopeSpans"][0]["spans"].as_array().unwrap() {
                // The test may have all the spans that it needs.
                let _ = sender.send(span.clone());
            }
        }
    });
    (address, spans)
}

#[test]
fn a_trace_has_the_request_the_append_and_the_fold() {
    let folder = tempfile::tempdir().unwrap();
    let (collector, spans) = collect();
    let mut command = everview();
    command
        .env("OTEL_EXPORTER_OTLP_ENDPOINT", collector)
        .env("OTEL_EXPORTER_OTLP_PROTOCOL", "http/json")
        .env("OTEL_BSP_SCHEDULE_DELAY", "50");
    let node = Node::start_with(command, folder.path());
    let trace = "0af7651916cd43dd8448eb211c80319c";
    let sender = "b7ad6b7169203331";
    let event = r#"{"specversion":"1.0","id":"1","source":"/s","type":"T","subject":"a"}"#;

    let request = node.agent.post(format!("{}/events", node.address));
    let request = request.header("traceparent", format!("00-{trace}-{sender}-01"));
    assert_eq!(request.content_type("application/json").send(event).unwrap().status(), 201);

    let mut found: Vec<Value> =
        spans.iter().filter(|span| span["traceId"] == trace).take(3).collect();
    found.sort_by_key(|span| span["startTimeUnixNano"].to_string());
    let names: Vec<_> = found.iter().map(|span| &span["name"]).collect();
    assert_eq!(names, ["POST /events", "append", "fold"]);
    assert_eq!(found[0]["parentSpanId"], sender);
    assert_eq!(found[1]["parentSpanId"], found[0]["spanId"]);
    assert_eq!(found[2]["parentSpanId"], found[1]["spanId"]);
}
