//! Looking through the rows and the events of a log.

use everview_protocol::session::{Filter, Reply, Request, Sort, Update, WorkerMessage};

use super::{file, orders, page, reply};

#[test]
fn a_view_is_another_one_in_the_past_and_the_same_one_back_at_the_head() {
    let mut session = file(&orders(20));
    let head = page(&mut session, "orders", None, "");
    reply(&mut session, Request::Seek { position: 7 });
    let past = page(&mut session, "orders", None, "");
    assert_eq!((past.total, past.position), (4, 7));
    assert_ne!(past.digest, head.digest);
    reply(&mut session, Request::Follow);
    assert_eq!(page(&mut session, "orders", None, ""), head);
}

#[test]
fn rows_are_sorted_and_filtered() {
    let mut session = file(&orders(20));
    let sort = Some(Sort { column: "customer".into(), is_descending: true });
    let sorted = page(&mut session, "orders", sort, "");
    let customers: Vec<&str> = sorted.rows.iter().map(|row| row[1].as_str()).collect();
    assert_eq!(customers, ["c2", "c2", "c2", "c1", "c1", "c1", "c0", "c0", "c0", "c0"]);
    let filtered = page(&mut session, "orders", None, " C1 ");
    assert_eq!((filtered.matching, filtered.total, filtered.rows.len()), (3, 10, 3));
}

#[test]
fn a_search_is_told_with_what_it_found() {
    let mut session = file(&orders(20));
    let filter = Filter { types: vec!["ItemAdded".into()], ..Filter::default() };
    session.handle(1, Request::Filter(filter));
    assert!(!session.work(&mut || false));
    let told = session.drain();
    let search = told.iter().rev().find_map(|told| match told {
        WorkerMessage::Update(Update::Search(search)) => Some(*search),
        _ => None,
    });
    assert_eq!(search.map(|search| (search.found, search.scanned)), Some((10, 20)));
    assert_eq!(reply(&mut session, Request::Step { forward: false }), Reply::Place(Some(18)));
}
