//! Long queries beside other work.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use everview_core::NewEvent;

use super::Node;

const ROWS: u64 = 30_000;

fn item(id: u64, order: u64, price: u64) -> NewEvent {
    NewEvent {
        id: id.to_string(),
        source: "/shop".into(),
        event_type: "ItemAdded".into(),
        subject: format!("o-{order}"),
        time: None,
        data: format!(r#"{{"price":{price}}}"#),
        attributes: Vec::new(),
    }
}

#[test]
fn long_queries_have_the_rows_of_their_position_while_events_come() {
    let node = Node::start();
    let everview = node.running.as_ref().unwrap().everview();
    everview.append((0..ROWS).map(|order| item(order, order, 1))).unwrap();
    let is_done = AtomicBool::new(false);
    thread::scope(|scope| {
        // The first and the last row grow in one write, so they are equal at every position between writes.
        scope.spawn(|| {
            for id in
                (ROWS..).step_by(2).take(5_000).take_while(|_| !is_done.load(Ordering::Relaxed))
            {
                everview.append([item(id, 0, 1), item(id + 1, ROWS - 1, 1)]).unwrap();
            }
        });
        let read =
            || node.get(&format!("/views/orders?order=total%20DESC&limit=2&after={}", ROWS + 2)).1;
        let readers: Vec<_> = (0..12).map(|_| scope.spawn(read)).collect();
        let answers: Vec<_> = readers.into_iter().map(thread::ScopedJoinHandle::join).collect();
        is_done.store(true, Ordering::Relaxed);
        for answer in answers.into_iter().map(Result::unwrap) {
            let total = 1 + (answer["position"].as_u64().unwrap() - ROWS) / 2;
            assert_eq!([&answer["rows"][0]["total"], &answer["rows"][1]["total"]], [total, total]);
            assert_eq!(answer["rows"][1]["subject"], format!("o-{}", ROWS - 1));
        }
    });
}
