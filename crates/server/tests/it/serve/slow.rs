//! Clients that read or send slowly.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use super::{Node, event};

/// The number of events, of 1 MiB each. The node and the system do not keep all of them in memory.
const EVENTS: u64 = 32;

fn connect(node: &Node, request: &str) -> TcpStream {
    let mut stream = TcpStream::connect(node.running.as_ref().unwrap().address()).unwrap();
    stream.write_all(request.as_bytes()).unwrap();
    stream
}

#[test]
fn a_follower_that_reads_a_byte_a_second_delays_no_other_and_gets_every_event() {
    let node = Node::start();
    let request = "GET /events HTTP/1.1\r\nhost: localhost\r\naccept: text/event-stream\r\n\r\n";
    let mut slow = connect(&node, request);
    let mut quick = node.follow("/events").filter(|(name, _, _)| name == "message");
    let begin = Instant::now();
    let mut bytes = Vec::new();
    let text = format!("\"{}\"", "x".repeat(1 << 20));
    for id in 0..EVENTS {
        let sent = event(&id.to_string(), "Noted", &text);
        assert_eq!(node.post("/events", &sent).0, 201);
        assert_eq!(quick.next().unwrap().2, sent);
        if Duration::from_secs(bytes.len() as u64) <= begin.elapsed() {
            let mut byte = [0];
            slow.read_exact(&mut byte).unwrap();
            bytes.extend(byte);
        }
    }

    let lines = BufReader::new(bytes.as_slice().chain(slow)).lines().map(Result::unwrap);
    let mut events = lines.filter(|line| line.starts_with("data: {\"specversion\""));
    for id in 0..EVENTS {
        let line = events.next().unwrap();
        assert!(line == format!("data: {}", event(&id.to_string(), "Noted", &text)), "event {id}");
    }
}

#[test]
fn short_requests_do_not_wait_for_long_ones_that_are_sent_slowly() {
    let node = Node::start();
    let lengths = ["content-length: 16777216", "transfer-encoding: chunked"];
    let _slow: Vec<TcpStream> = (0..40)
        .map(|number| {
            let length = lengths[number % 2];
            let body = if number % 2 == 0 { "[" } else { "1\r\n[\r\n" };
            connect(
                &node,
                &format!("POST /events HTTP/1.1\r\nhost: localhost\r\n{length}\r\n\r\n{body}"),
            )
        })
        .collect();
    // All of the slow requests are handled before this one, whose connection is the last.
    let begin = Instant::now();
    assert_eq!(node.post("/events", &event("1", "Noted", "{}")).0, 201);
    assert!(begin.elapsed() < Duration::from_secs(10), "{:?}", begin.elapsed());
}

#[test]
fn an_incomplete_request_times_out() {
    let node = Node::start();
    let mut half = connect(&node, "GET /events HTTP/1.1\r\nhost: loc");

    half.set_read_timeout(Some(Duration::from_secs(20))).unwrap();
    let mut answer = String::new();
    half.read_to_string(&mut answer).unwrap();
    assert!(!answer.contains("200 OK"), "{answer}");
}
