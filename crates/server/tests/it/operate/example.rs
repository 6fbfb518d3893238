//! The past with which `--example` begins.

use std::time::UNIX_EPOCH;

use everview_core::Timestamp;
use serde_json::Value;

use super::{Machine, Node};

/// Starts a shop, and returns it with the number of its events at the moment when it opens.
fn open_shop(machine: &Machine, options: &str) -> (Node, u64) {
    let node = machine.serve(&format!("serve --log-format json --example {options}"));
    let line: Value = serde_json::from_str(&node.says("the example shop opens")).unwrap();
    (node, line["events"].as_u64().unwrap())
}

/// Waits for the event after a position, and returns one of its attributes.
fn next_attribute(node: &Node, after: u64, name: &str) -> String {
    node.until("an event", || {
        let text = node.get(&format!("/events?after={after}")).1;
        Some(text.split_once(&format!(r#""{name}":""#))?.1.split('"').next()?.to_owned())
    })
}

#[test]
fn a_new_shop_begins_a_week_ago_and_continues_its_orders_after_a_restart() {
    let machine = Machine::new();
    let node = machine.serve("serve --example");
    let first: Timestamp = next_attribute(&node, 0, "time").parse().unwrap();
    let age = UNIX_EPOCH.elapsed().unwrap().as_secs() - first.millis().unsigned_abs() / 1_000;
    // It begins shortly after midnight.
    assert!((7 * 24 - 1..=8 * 24).contains(&(age / 3_600)), "{first}");
    // The whole week would take a debug build half a minute.
    node.stop();

    let (node, events) = open_shop(&machine, "");
    let stream = next_attribute(&node, events, "subject");
    assert_eq!(stream.len(), "order-0000011".len(), "{stream} is numbered as the week's orders");
    assert!(!node.stop().concat().contains("past orders"));
}

#[test]
fn a_log_with_events_gets_no_past() {
    let machine = Machine::new();
    assert_eq!(machine.serve("serve").pay("card", 1), 201);

    assert_eq!(open_shop(&machine, "").1, 0);
}

#[test]
fn there_is_no_past_with_zero_days_a_rate_or_a_reaction() {
    for options in ["--example-days 0", "0.01", "--views cancel.toml"] {
        let machine = Machine::new();
        machine.write(
            "cancel.toml",
            "[views.placed]\nkey = 'subject'\non.OrderPlaced.set.reason = 'type'\n\
             [reactions.cancel]\nview = 'placed'\ncommand = 'CancelOrder'\n",
        );

        assert_eq!(open_shop(&machine, options).1, 0, "{options}");
    }
}
