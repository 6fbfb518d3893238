//! Deciders in Rust get from old events what views get, whichever upcaster converts them.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Barrier};
use std::thread;

use everview_core::command::{Fields, Message, MessageError};
use everview_core::json::Json;
use everview_core::{Decider, Event};
use serde_json::{Value, json};

use super::{Node, event};

const DEFINITIONS: &str = r#"
[views.spent]
key = "subject"
on.Spent.add.cents = "data.cents"

[upcasters]
"Spent.v1" = { to = "Spent", version = "data.version", compute.cents = "data.cents * 100" }
Cost = { to = "Expense", compute.mills = "data.euros * 1000" }
Expense = { to = "Spent", compute.cents = "data.mills / 10" }
Joked = { to = "Laughed", compute.times = "1 / 0" }
"#;

/// Each form in which the log may say that so many euros were spent.
fn forms(euros: i64) -> [(&'static str, Value); 6] {
    [
        ("Spent", json!({ "cents": euros * 100 })),
        ("Spent", json!({ "version": 1, "cents": euros })),
        ("Spent.v1", json!({ "cents": euros })),
        ("Expense", json!({ "mills": euros * 1000 })),
        ("Cost", json!({ "euros": euros })),
        ("Receipt", json!(format!("{euros} euros"))),
    ]
}

/// Knows only the latest version of its event, and rejects each command with the sum of the cents.
struct Wallet;
struct Spent(i64);

impl Message for Spent {
    const TYPES: &'static [&'static str] = &["Spent"];
    fn type_name(&self) -> &'static str {
        "Spent"
    }
    fn data(&self) -> String {
        json!({ "cents": self.0 }).to_string()
    }
    fn read(_: &str, data: Json<'_>) -> Result<Self, MessageError> {
        Fields::of(data).integer("cents").map(Self)
    }
}

impl Decider for Wallet {
    type State = i64;
    type Event = Spent;
    type Command = Spent;
    type Rejection = String;
    const SOURCE: &'static str = "/wallet";
    fn evolve(&self, sum: &mut i64, event: &Spent) {
        *sum += event.0;
    }
    fn decide(&self, sum: &i64, _: Spent) -> Result<Vec<Spent>, String> {
        Err(sum.to_string())
    }
}

/// Starts a node whose upcaster from `Receipt` is written in Rust, and calls `before` for each event.
fn start(before: impl Fn() + Send + 'static) -> Node {
    let to_cost = move |event: &Event<'_>| {
        before();
        let euros = event.data.trim_matches('"').trim_end_matches(" euros");
        Ok(format!(r#"{{"euros":{euros}}}"#))
    };
    let mut node = Node::without_definitions();
    node.restart_with(|server| {
        server
            .commands(|bus| bus.register(Wallet).unwrap())
            .views(|engine| engine.upcast("Receipt", "Cost", to_cost).unwrap())
    });
    assert_eq!(node.put("/definitions", DEFINITIONS).0, 202);
    node
}

fn append(node: &Node, stream: &str, (event_type, data): &(&str, Value)) {
    let id = format!("{stream} {event_type} {}", data.to_string().len());
    let json = event(&id, event_type, &data.to_string()).replace("o-1", stream);
    let (status, response) = node.post("/events", &json);
    assert!(status < 300, "{response}");
}

fn decide(node: &Node, stream: &str) -> Value {
    node.post(&format!("/commands/Spent?stream={stream}"), r#"{"cents":0}"#).1
}

#[test]
fn any_two_forms_of_an_event_give_a_decider_and_a_view_the_same_sum() {
    let node = start(|| ());
    for (first_index, first) in forms(90).iter().enumerate() {
        for (second_index, second) in forms(5).iter().enumerate() {
            let stream = format!("s{first_index}{second_index}");
            append(&node, &stream, first);
            append(&node, &stream, &("Joked", json!({})));
            append(&node, &stream, second);

            assert_eq!(decide(&node, &stream)["reason"], "9500", "{first:?} {second:?}");
        }
    }
    let (_, view) = node.get("/views/spent");
    let sums: Vec<_> = view["rows"].as_array().unwrap().iter().map(|row| &row["cents"]).collect();
    assert_eq!(sums, [&json!(9500); 36]);
}

#[test]
fn an_event_that_an_upcaster_refuses_is_not_skipped_or_read_as_recorded() {
    let node = start(|| ());
    append(&node, "early", &("Cost", json!({ "euros": "many" })));
    append(&node, "same", &("Spent", json!({ "version": 1, "cents": i64::MAX })));

    for (stream, step) in [("early", "from `Cost` to `Expense`"), ("same", "from `Spent.v1`")] {
        let response = decide(&node, stream);
        assert!(response["detail"].as_str().is_some_and(|it| it.contains(step)), "{response}");
    }
}

#[test]
fn a_slow_upcaster_in_rust_delays_its_command_but_no_other_write() {
    let gate = Arc::new((AtomicBool::new(false), Barrier::new(2)));
    let shared = Arc::clone(&gate);
    let node = start(move || {
        let (is_closed, barrier) = &*shared;
        if is_closed.swap(false, Ordering::SeqCst) {
            barrier.wait();
            barrier.wait();
        }
    });
    append(&node, "a", &forms(7)[5]);
    assert_eq!(node.get("/views/spent").1["rows"][0]["cents"], 700);
    let (is_closed, barrier) = &*gate;
    is_closed.store(true, Ordering::SeqCst);

    let response = thread::scope(|scope| {
        let command = scope.spawn(|| decide(&node, "a"));
        barrier.wait();
        append(&node, "a", &forms(1)[0]);
        barrier.wait();
        command.join().unwrap()
    });

    assert_eq!(response["reason"], "800", "{response}");
}
