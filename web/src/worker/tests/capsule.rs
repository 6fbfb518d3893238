//! Sharing an open log as a capsule, and opening it elsewhere.

use everview_core::{Capsule, Edit, NewEvent, Position};
use everview_protocol::session::{Reply, Request, SharedCapsule, Source, Verdict, WhatIf};

use super::{empty, file, orders, page, reply, simulated};
use crate::worker::capsule::uncapsule;
use crate::worker::session::Session;

fn made(session: &mut Session, route: &str) -> SharedCapsule {
    match reply(session, Request::Capsule { route: route.into() }) {
        Reply::Capsule(capsule) => capsule,
        other => panic!("expected a capsule, found {other:?}"),
    }
}

fn read(capsule: &SharedCapsule) -> (Capsule, Vec<u8>) {
    let mut capsule = Capsule::from_bytes(&capsule.bytes, 1 << 24).unwrap();
    let events = capsule.events.take().unwrap();
    (capsule, events)
}

#[test]
fn boards_are_kept_with_a_file_and_go_into_its_capsule() {
    let mut session = file(&orders(30));
    let boards = r#"[{"name":"Shop","tiles":[]}]"#;
    let whole = session.take_unsaved().unwrap();
    reply(&mut session, Request::KeepBoards { before: String::new(), after: boards.into() });

    let kept = crate::worker::saved_session::reopen(
        &whole.about,
        &whole.events.unwrap(),
        Some(session.workspace().clone()),
    )
    .unwrap();
    let (capsule, events) = read(&made(&mut session, ""));
    let (shared, told) = uncapsule(capsule, &events).unwrap();

    assert_eq!(told.place, format!("#/?seen=30:{}", session.state().digest));
    for opened in [kept, shared] {
        let mut again = empty();
        again.open(opened);
        let found = reply(&mut again, Request::Boards);
        assert_eq!(found, Reply::Boards(boards.into()));
    }
}

#[test]
fn a_capsule_is_opened_as_it_was_made() {
    let mut session = file(&orders(30));
    reply(&mut session, Request::Fork(WhatIf::Without { position: 3 }));
    let forks = session.state().forks;
    reply(&mut session, Request::LookAt { fork: None });
    reply(&mut session, Request::Follow);
    let digest = session.state().digest;
    reply(&mut session, Request::LookAt { fork: Some(1) });
    reply(&mut session, Request::Seek { position: 7 });
    let screen = "a=2&sel=row:o1&cell=total&tab=why&bookmark=5:here&break=orders:total";
    let shared = made(&mut session, &format!("#/views/orders?src=file:orders.ndjson&{screen}"));
    let place = format!("#/views/orders?at=7&fork=1&{screen}&seen=7:{}", session.state().digest);
    assert_eq!((shared.name.as_str(), shared.has_events), ("orders.ndjson.everview", true));

    let (capsule, events) = read(&shared);
    let (opened, told) = uncapsule(capsule, &events).unwrap();
    assert_eq!(told.verdict, Verdict::Reproduced { digest, positions: 30 });
    assert_eq!(told.place, place);
    let source = Source::File { name: "capsule of orders.ndjson".into(), url: None };
    assert_eq!(opened.source, source);
    let mut again = empty();
    again.open(opened);
    assert_eq!(again.state().forks, forks);
    reply(&mut again, Request::LookAt { fork: Some(1) });
    reply(&mut again, Request::Seek { position: 7 });
    assert_eq!(again.state().digest, session.state().digest);
    assert_eq!(page(&mut again, "orders", None, ""), page(&mut session, "orders", None, ""));
    // A capsule that is made from an opened one has the same stream.
    assert_eq!(made(&mut again, "").name, shared.name);
}

#[test]
fn a_capsule_without_the_text_of_a_place_opens_at_its_fields() {
    let mut session = file(&orders(30));
    reply(&mut session, Request::Seek { position: 7 });
    let route = "#/views?a=2&bookmark=5:here&break=orders:total";
    let (mut capsule, events) = read(&made(&mut session, route));
    capsule.breakpoints.pop();
    let (_, told) = uncapsule(capsule, &events).unwrap();
    assert_eq!(told.place, "#/?at=7&a=2&bookmark=5:here&break=orders:total");
}

#[test]
fn a_capsule_holds_megabytes_of_events() {
    let long = |number| {
        let note = format!(r#""data":{{"note":"{}","#, format!("{number} ").repeat(40_000));
        super::order_event(number).replace(r#""data":{"#, &note) + "\n"
    };
    let shared = made(&mut file(&(0..30).map(long).collect::<String>()), "");
    let (capsule, events) = read(&shared);
    assert!(shared.has_events && 3_000_000 < events.len(), "{}", events.len());
    let (_, told) = uncapsule(capsule, &events).unwrap();
    assert!(matches!(told.verdict, Verdict::Reproduced { .. }), "{told:?}");
}

#[test]
fn another_stream_diverges_where_it_is_another() {
    let shared = made(&mut file(&orders(30)), "");
    let (capsule, _) = read(&shared);
    let other = orders(30).replacen("\"customer\":\"c1\"", "\"customer\":\"c9\"", 1);
    let (_, events) = read(&made(&mut file(&other), ""));
    let (_, told) = uncapsule(capsule.clone(), &events).unwrap();
    assert!(matches!(told.verdict, Verdict::Diverged { after: 2, at: 3, .. }), "{told:?}");

    let (_, events) = read(&made(&mut file(&orders(28)), ""));
    let (_, told) = uncapsule(capsule, &events).unwrap();
    assert!(matches!(told.verdict, Verdict::Diverged { after: 28, at: 29, .. }), "{told:?}");
}

#[test]
fn a_simulated_shop_is_handed_on_with_its_events() {
    let mut session = simulated(3);
    session.advance(5_000);
    let head = session.state().head;
    let (capsule, events) = read(&made(&mut session, ""));
    assert_eq!(capsule.head(), Position::new(head));
    let (_, told) = uncapsule(capsule, &events).unwrap();
    assert!(matches!(told.verdict, Verdict::Reproduced { .. }), "{told:?}");
}

#[test]
fn futures_that_do_not_fit_are_left_out() {
    let shared = made(&mut file(&orders(30)), "");
    let (mut capsule, events) = read(&shared);
    let event = NewEvent {
        id: "1".into(),
        source: "/s".into(),
        event_type: "T".into(),
        subject: "x".into(),
        time: None,
        data: "{".into(),
        attributes: Vec::new(),
    };
    let plan = everview_core::ForkPlan {
        name: "wrong".into(),
        parent: Some(9),
        head: Position::new(99),
        edits: vec![Edit::add(Position::new(99), vec![event])],
    };
    capsule.forks.push((1, plan));
    let (opened, _) = uncapsule(capsule, &events).unwrap();
    let mut session = empty();
    session.open(opened);
    assert_eq!((session.state().forks.len(), session.state().head), (0, 30));
}
