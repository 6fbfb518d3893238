//! Programs in Rust learn of stale rows: on a node, without one, and as its follower.

use std::time::Duration;

use everview_client::Everview;
use everview_core::{NewEvent, Position, Read};
use everview_node::log::MemoryLog;
use serde_json::{Value, json};

use super::{Node, ORDERS};

fn item(order: &str, price: &Value) -> NewEvent {
    NewEvent {
        id: format!("{order}/{price}"),
        source: "/shop".into(),
        event_type: "ItemAdded".into(),
        subject: order.into(),
        time: None,
        data: json!({ "price": price }).to_string(),
        attributes: Vec::new(),
    }
}

fn wait<T>(future: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    runtime.block_on(async { tokio::time::timeout(Duration::from_mins(1), future).await.unwrap() })
}

#[test]
fn pages_and_views_have_the_number_of_stale_rows_with_and_without_a_node() {
    for mut shop in [Everview::in_memory(), Everview::with_log(MemoryLog::default()).unwrap()] {
        shop.define_toml(ORDERS).unwrap();
        shop.append([item("a", &json!(1)), item("b", &json!(2)), item("b", &json!("x"))]).unwrap();

        let read = Read::new("orders").limit(1);
        let first = shop.page::<Value>(read.clone()).unwrap();
        let second = shop.page::<Value>(Read { after: first.next, ..read }).unwrap();

        assert_eq!((first.stale, second.stale, second.next), (1, 1, None));
        assert_eq!(second.rows[0]["subject"], "b");
        assert_eq!(shop.view("orders").unwrap().stale().unwrap(), 1);
        shop.seek(Position::new(2));
        assert_eq!(shop.view("orders").unwrap().stale().unwrap(), 0);
    }
}

#[test]
fn the_live_rows_of_a_follower_get_a_change_of_only_that_number() {
    let node = Node::start();
    let shop = node.running.as_ref().unwrap().everview();
    shop.append([item("a", &json!(1))]).unwrap();
    let follower = Everview::follow(node.address("")).start().unwrap();
    let mut orders = follower.live::<Value>(Read::new("orders"));
    assert_eq!(wait(orders.wait_for(|live| live.rows.len() == 1)).unwrap().stale, 0);

    shop.append([item("a", &json!("x"))]).unwrap();
    let live = wait(orders.wait_for(|live| live.stale == 1)).unwrap();

    assert_eq!(live.rows[0]["total"], 1);
    assert!(live.doubt.is_some() && follower.query::<Value>(Read::new("orders")).is_err());
    assert_eq!(follower.page::<Value>(Read::new("orders")).unwrap().stale, 1);
}
