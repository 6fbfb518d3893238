//! The past with which `--example` begins.

use serde_json::Value;

use super::{Machine, Node};

const DAYS: &str = "[views.days]\nkey = 'substr(time, 1, 10)'\non.OrderPlaced.add.orders = '1'\n";

/// Starts a shop, and returns it with the number of its events at the moment when it opens.
fn open_shop(machine: &Machine, options: &str) -> (Node, u64) {
    let node = machine.serve(&format!("serve --log-format json --example {options}"));
    let line: Value = serde_json::from_str(&node.says("the example shop opens")).unwrap();
    (node, line["events"].as_u64().unwrap())
}

#[test]
fn a_new_shop_has_a_week_of_orders_and_continues_them_after_a_restart() {
    let machine = Machine::new();
    machine.write("days.toml", DAYS);
    let (node, _) = open_shop(&machine, "--views days.toml");
    let days: Value = serde_json::from_str(&node.get("/views/days").1).unwrap();
    // Around midnight, today may have no order yet, or be over.
    assert!((7..=9).contains(&days["rows"].as_array().unwrap().len()), "{days}");
    node.stop();

    let (node, events) = open_shop(&machine, "--views days.toml");
    let stream = node.until("a new event", || {
        let text = node.get(&format!("/events?after={events}")).1;
        Some(text.split_once(r#""subject":""#)?.1.split('"').next()?.to_owned())
    });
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
