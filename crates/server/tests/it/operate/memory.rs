//! The peak of a node's resident memory under the largest requests, as Linux counts it.

use std::io::{BufRead as _, BufReader};
use std::sync::Barrier;
use std::{fs, io, thread};

use serde_json::{Value, json};

use super::{Machine, Node, VIEWS};

const MEMORY_MIB: u64 = 384;
const BODY_BYTES: usize = 15 << 20;
const READERS: usize = 32;

fn start(machine: &Machine) -> Node {
    machine.write("views.toml", VIEWS);
    machine.serve(&format!("serve --views views.toml --example 0.01 --memory {MEMORY_MIB}"))
}

/// Returns parts with commas between them, as many as fill so many bytes.
fn fill(bytes: usize, part: impl Fn(usize) -> String) -> String {
    let mut text = part(0);
    for number in 1.. {
        if bytes < text.len() {
            break;
        }
        text.push(',');
        text.push_str(&part(number));
    }
    text
}

impl Node {
    /// Sends some requests at once, and returns their statuses.
    fn send_all(&self, request: &str, headers: &[(&str, &str)], bodies: &[String]) -> Vec<u16> {
        let (method, path) = request.split_once(' ').unwrap();
        let send = |body: &String| {
            let url = format!("http://{}{path}", self.address);
            let mut request = ureq::http::Request::builder().method(method).uri(url);
            for (name, value) in headers {
                request = request.header(*name, *value);
            }
            self.agent.run(request.body(body.as_str()).unwrap()).unwrap().status().as_u16()
        };
        thread::scope(|scope| {
            let sending: Vec<_> = bodies.iter().map(|it| scope.spawn(move || send(it))).collect();
            sending.into_iter().map(|it| it.join().unwrap()).collect()
        })
    }

    fn assert_peak_fits(&self) {
        // The views have folded all events when they respond.
        assert_eq!(self.get("/views").0, 200);
        let status = fs::read_to_string(format!("/proc/{}/status", self.process.id())).unwrap();
        let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
        let mebibytes = peak.trim_end_matches("kB").trim().parse::<u64>().unwrap() >> 10;
        assert!(mebibytes <= MEMORY_MIB, "{mebibytes} MiB");
    }
}

const JSON: [(&str, &str); 1] = [("content-type", "application/json")];

#[test]
fn the_largest_events_wait_for_each_other_and_stay_within_the_memory() {
    let machine = Machine::new();
    let node = start(&machine);
    let text = "x".repeat(BODY_BYTES);
    let event = |id| format!(r#"{{"id":"{id}","source":"/s","type":"Noted","data":"{text}"}}"#);
    let events: Vec<_> = (0..8).map(event).collect();

    assert_eq!(node.send_all("POST /streams/s/events", &JSON, &events), [201; 8]);

    node.assert_peak_fits();
}

#[test]
fn many_readers_of_the_largest_events_get_them_all_within_the_memory() {
    let machine = Machine::new();
    let node = start(&machine);
    let text = "x".repeat(BODY_BYTES);
    let event = |id| format!(r#"{{"id":"{id}","source":"/s","type":"Noted","data":"{text}"}}"#);
    assert_eq!(node.send_all("POST /streams/s/events", &JSON, &[event(1), event(2)]), [201; 2]);
    // No reader takes a byte before all have asked.
    let all_asked = Barrier::new(READERS);
    let read = || {
        let url = format!("http://{}/streams/s/events", node.address);
        let response = node.agent.get(url).header("accept-encoding", "identity").call().unwrap();
        all_asked.wait();
        io::copy(&mut response.into_body().into_reader(), &mut io::sink()).unwrap()
    };

    let lengths = thread::scope(|scope| {
        [(); READERS].map(|()| scope.spawn(read)).map(|reader| reader.join().unwrap())
    });

    assert!(lengths.iter().all(|length| length >> 20 == 30), "{lengths:?}");
    node.assert_peak_fits();
}

#[test]
fn many_readers_of_large_rows_get_them_all_within_the_memory() {
    let machine = Machine::new();
    let views = "[views.texts]\nkey = 'id'\non.Noted.set.text = 'data.text'\n\
        [views.copies]\nsql = 'SELECT c.subject, t.text FROM cards c CROSS JOIN texts t'\n";
    machine.write("views.toml", &[VIEWS, views].concat());
    let node = machine.serve(&format!("serve --views views.toml --memory {MEMORY_MIB}"));
    let text = "x".repeat(50_000);
    let noted = json!({ "id": "text", "source": "/s", "type": "Noted", "subject": "s",
        "data": { "text": text } });
    let paid = |n| {
        json!({ "id": format!("{n}"), "source": "/s", "type": "Paid",
            "subject": format!("c{n:04}"), "data": { "n": 1 } })
    };
    assert_eq!(node.post("/events", &(0..9_000).map(paid).chain([noted]).collect()), 201);
    let line = |n| format!("{{\"subject\":\"c{n:04}\",\"text\":\"{text}\"}}");
    let read = || {
        let url = format!("http://{}/views/copies?limit=400&format=ndjson", node.address);
        let response = node.agent.get(url).header("accept-encoding", "identity").call().unwrap();
        let lines = BufReader::new(response.into_body().into_reader()).lines();
        assert!(lines.map(Result::unwrap).eq((0..400).map(line)));
    };

    thread::scope(|scope| (0..READERS).for_each(|_| drop(scope.spawn(read))));

    let page: Value =
        serde_json::from_str(&node.get("/views/copies?limit=50&count=true").1).unwrap();
    assert_eq!([&page["rows"][49]["subject"], &page["count"]], [&json!("c0049"), &json!(9_000)]);
    // The latest rows are scanned in steps, and those at a position are not.
    for query in ["limit=9000", "limit=9000&at=9001"] {
        let (status, problem) = node.get(&format!("/views/copies?{query}"));
        assert!(status == 400 && problem.contains("rows-too-large"), "{problem}");
    }
    node.assert_peak_fits();
}

#[test]
fn requests_that_would_grow_beyond_the_memory_are_refused_before_they_do() {
    let machine = Machine::new();
    let node = start(&machine);
    let tiny = |id| format!(r#"{{"id":"{id}","source":"/s","type":"T"}}"#);
    let batch = format!("[{}]", (0..20_000).map(tiny).collect::<Vec<_>>().join(","));
    let long_stream = format!("POST /streams/{}/events", "s".repeat(20_000));
    let as_text =
        [("content-type", "text/plain"), ("ce-id", "1"), ("ce-source", "/s"), ("ce-type", "T")];

    assert_eq!(node.send_all(&long_stream, &JSON, &[batch]), [413]);
    let list = format!("x = [{}1]", "1,".repeat(4 << 20));
    assert_eq!(node.send_all("PUT /definitions", &[], &[list]), [413]);
    let escaped = "\u{1}".repeat(BODY_BYTES);
    assert_eq!(node.send_all("POST /streams/s/events", &as_text, &[escaped]), [422]);

    node.assert_peak_fits();
}

#[test]
fn the_texts_that_a_condition_computes_do_not_add_up_over_the_rows() {
    let machine = Machine::new();
    let node = start(&machine);
    let paid = |id| {
        format!(
            r#"{{"id":"{id}","source":"/s","type":"Paid","subject":"card-{id:04}","data":{{"n":1}}}}"#
        )
    };
    let batch = format!("[{}]", (0..500).map(paid).collect::<Vec<_>>().join(","));
    assert_eq!(node.send_all("POST /events", &JSON, &[batch]), [201]);

    let (_, rows) =
        node.get("/views/cards?where=repeat(subject,100000)%3C%3E'a'&limit=1&count=true");

    assert!(rows.contains(r#""count":500"#), "{rows}");
    node.assert_peak_fits();
}

#[test]
fn batches_of_tiny_events_commands_and_lists_of_streams_stay_within_the_memory() {
    if std::env::var_os("EVERVIEW_FULL").is_none() {
        return eprintln!("skipped: it takes minutes, and runs with EVERVIEW_FULL");
    }
    let machine = Machine::new();
    let node = start(&machine);
    let batch = |bytes, source| {
        format!(
            "[{}]",
            fill(bytes, |id| format!(r#"{{"id":"{id:x}","source":"{source}","type":"T"}}"#))
        )
    };
    let command = format!(r#"{{"customer":"{}","region":"north"}}"#, "x".repeat(BODY_BYTES));
    let list = format!("{{{}}}", fill(BODY_BYTES, |number| format!(r#""order-{number}":1"#)));

    assert_eq!(node.send_all("POST /streams/s/events", &JSON, &[batch(14 << 20, "a")]), [413]);
    let largest = ["a", "b"].map(|source| batch(13 << 20, source));
    assert_eq!(node.send_all("POST /streams/s/events", &JSON, &largest), [201; 2]);
    node.assert_peak_fits();
    let mut statuses =
        node.send_all("POST /commands/PlaceOrder?stream=o", &JSON, &vec![command; 4]);
    statuses.sort_unstable();
    assert_eq!(statuses, [200, 422, 422, 422]);
    node.assert_peak_fits();
    let machine = Machine::new();
    let node = start(&machine);
    assert_eq!(node.send_all("POST /slice", &JSON, &vec![list; 2]), [200; 2]);
    node.assert_peak_fits();
}
