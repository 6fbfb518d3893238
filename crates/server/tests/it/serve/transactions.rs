//! Which events a node marks as one transaction.

use everview_node::Region;
use everview_sync::wire::transaction::is_marked;

use super::{Node, event};

fn batch(ids: &[&str]) -> String {
    format!("[{}]", ids.iter().map(|id| event(id, "Noted", "{}")).collect::<Vec<_>>().join(","))
}

fn marks(node: &Node) -> Vec<bool> {
    let text = node.text("/events");
    assert!(text.lines().all(|json| json.matches("ore\"").count() == usize::from(is_marked(json))));
    text.lines().map(is_marked).collect()
}

#[test]
fn only_the_new_events_of_a_batch_are_its_transaction() {
    let node = Node::start();

    assert_eq!(node.post("/events", &batch(&["a", "b"])).0, 201);
    assert_eq!(node.post("/events", &batch(&["b", "a"])).0, 200);
    assert_eq!(node.post("/events", &batch(&["c", "b", "d", "a", "c"])).0, 201);

    assert_eq!(marks(&node), [true, false, true, false]);
}

#[test]
fn the_marks_of_a_sender_do_not_count() {
    let node = Node::start();
    let marked =
        |ids| batch(ids).replace("{}}", r#"{},"everview\u006dore":1,"everviewmore":true}"#);

    assert_eq!(node.post("/events", &marked(&["a"])).0, 201);
    assert_eq!(node.post("/events", &marked(&["b", "c"])).0, 201);

    assert_eq!(marks(&node), [false, true, false]);
    let exported = format!("[{}]", node.text("/events").trim().replace('\n', ","));
    assert_eq!(node.post("/events", &exported).0, 200);
}

#[test]
fn a_batch_is_refused_if_its_mark_makes_an_event_too_long() {
    let node = Node::start();
    let room = (16 << 20) - 100 - event("a", "Noted", "\"\"").len();
    let long = event("a", "Noted", &format!("\"{}\"", "x".repeat(room)));
    let short = r#"{"id":"b","source":"/s","type":"T","subject":"s"}"#;

    let (status, problem) = node.post("/events", &format!("[{long},{short}]"));

    assert!(status < 500 && problem.to_string().contains("cannot be stored"), "{problem}");
    assert_eq!(node.post("/events", short).1["positions"][0], 1);
}

#[test]
fn another_region_gets_transactions_whole_and_as_they_are() {
    let [lonely, mut one, mut two] = [(); 3].map(|()| Node::start());
    one.restart_with(|server| server.region(Region::new(1, lonely.address(""))));
    // A region appends after 256 KiB.
    let data = |price| format!(r#"{{"price":{price},"note":"{}"}}"#, "x".repeat(100_000));
    for number in 0..10 {
        let [debit, credit] =
            [-5, 5].map(|it| event(&format!("{number}/{it}"), "ItemAdded", &data(it)));
        assert_eq!(one.post("/events", &format!("[{debit},{credit}]")).0, 201);
    }

    two.restart_with(|server| server.region(Region::new(2, one.address(""))));

    let mut position = 0;
    while position < 20 {
        let rows = two.get(&format!("/views/orders?after={}", position + 1)).1;
        assert_eq!(rows["rows"][0]["total"], 0, "{rows}");
        position = rows["position"].as_u64().unwrap();
    }
    assert_eq!(marks(&two), [true, false].repeat(10));
}
