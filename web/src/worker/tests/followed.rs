//! Following a server, without a network.

use everview_cluster::{History, Lineage, Role, Term};
use everview_core::{Digest, Epoch, Position, Timestamp};
use everview_protocol::definitions::ANY_STREAM;
use everview_protocol::session::{CaughtUp, Condition, ConnectionState};
use everview_protocol::wire::{Frame, LinkInput, Pulse};

use super::*;

const URL: &str = "http://127.0.0.1:4300";

fn at(millis: i64) -> Timestamp {
    Timestamp::from_millis(millis)
}

/// Returns the definitions of some views, and a position that the server has reached.
fn views(position: u64) -> (String, Position) {
    (ANY_STREAM.into(), Position::new(position))
}

fn lineage() -> Lineage {
    Lineage::new(7)
}

/// Returns a server's answer to a request for the events after a position. `head` is the end of its
/// log.
fn answer(after: u32, head: u32) -> String {
    let epoch = Epoch::new(1);
    let term = Term { lineage: lineage(), epoch, first: Position::new(1) };
    let history: History = [term].into_iter().collect();
    let event_id = after.checked_sub(1).map(|number| number.to_string());
    let mut text = String::new();
    Frame::Continue { epoch, history, event_id }.write(&mut text);
    for number in after..head {
        let position = Position::new(u64::from(number) + 1);
        Frame::Event { lineage: lineage(), position, json: order_event(number) }.write(&mut text);
    }
    let head = Position::new(u64::from(head));
    Frame::Heartbeat(Pulse {
        node: "shop".into(),
        role: Role::Leader,
        epoch,
        lineage: lineage(),
        head,
        position: head,
        digest: Digest::default(),
    })
    .write(&mut text);
    text
}

/// Returns the last state of the connection that was sent.
fn connection(session: &mut Session) -> Option<ConnectionState> {
    let mut told = session.drain().into_iter().filter_map(|told| match told {
        Told::Update(Update::Connection(connection)) => Some(*connection),
        _ => None,
    });
    told.next_back()
}

#[test]
fn events_come_as_they_happen_and_an_interruption_changes_nothing_but_the_age() {
    let mut session = simulated(1);
    session.follow_server(URL.into(), views(4), at(0)).unwrap();
    let asked = session.hear_server(at(0), LinkInput::Tick).unwrap();
    assert_eq!(asked.address, format!("{URL}/events?after=0"));
    assert!(!connection(&mut session).unwrap().is_complete);

    let bytes = answer(0, 4);
    session.hear_server(at(10), LinkInput::Bytes { request: 1, bytes: bytes.as_bytes() });
    let known = connection(&mut session).unwrap();
    assert_eq!((known.condition, known.is_complete), (Condition::Live, true));
    assert_eq!(known.check.map(|check| check.is_equal()), Some(false), "it told of no views");
    assert_eq!(page(&mut session, "streams", None, "").total, 2);

    session.hear_server(at(20), LinkInput::Closed { request: 1 });
    let asked = session.hear_server(at(5_020), LinkInput::Tick).unwrap();
    assert!(asked.address.ends_with(".4"), "{}", asked.address);
    let known = connection(&mut session).unwrap();
    assert_eq!((known.condition, known.silent_s), (Condition::Reconnecting, 5));
    assert_eq!(page(&mut session, "streams", None, "").total, 2);

    let bytes = answer(4, 6);
    let request = asked.number;
    session.hear_server(at(5_030), LinkInput::Bytes { request, bytes: bytes.as_bytes() });
    let known = connection(&mut session).unwrap();
    assert_eq!((known.condition, known.caught_up), (Condition::Live, None), "more may come");
    session.hear_server(at(6_030), LinkInput::Tick);
    let known = connection(&mut session).unwrap();
    let late = CaughtUp { events: 2, after_ms: 5_020, rewound: None };
    assert_eq!((known.condition, known.caught_up), (Condition::Live, Some(late)));
    assert_eq!(page(&mut session, "streams", None, "").total, 3);
    session.hear_server(at(6_040), LinkInput::Tick);
    assert_eq!(connection(&mut session), None, "nothing changed");
}

#[test]
fn the_definitions_of_a_server_are_taken_over_when_they_change() {
    let mut session = simulated(1);
    session.follow_server(URL.into(), views(4), at(0)).unwrap();
    session.hear_server(at(0), LinkInput::Tick);
    let bytes = answer(0, 4);
    session.hear_server(at(10), LinkInput::Bytes { request: 1, bytes: bytes.as_bytes() });
    assert_eq!([session.doubts_definitions(), session.doubts_definitions()], [true, false]);

    let others = ANY_STREAM.replace("streams", "things");
    session.note_definitions(others.clone());
    assert_eq!(page(&mut session, "things", None, "").total, 2);

    reply(&mut session, Request::Define { text: ANY_STREAM.into() });
    session.note_definitions(others);
    assert_eq!(page(&mut session, "streams", None, "").total, 2, "the user's own stay");
}

#[test]
fn who_looks_at_the_past_of_a_server_stays_there() {
    let mut session = simulated(1);
    session.follow_server(URL.into(), views(4), at(0)).unwrap();
    session.hear_server(at(0), LinkInput::Tick);
    let (first, more) = (answer(0, 4), answer(4, 6));
    session.hear_server(at(10), LinkInput::Bytes { request: 1, bytes: first.as_bytes() });
    reply(&mut session, Request::Seek { position: 4 });
    let (_, more) = more.split_once("\n\n").unwrap();
    session.hear_server(at(20), LinkInput::Bytes { request: 1, bytes: more.as_bytes() });

    let state = session.state();
    assert_eq!((state.head, state.position, state.is_following), (6, 4, false));
    reply(&mut session, Request::Follow);
    assert_eq!(session.state().position, 6);
}

#[test]
fn definitions_that_are_not_understood_leave_what_is_open() {
    let mut session = simulated(1);
    let error = session
        .follow_server(URL.into(), ("views = 1".into(), Position::START), at(0))
        .unwrap_err();
    assert!(error.to_string().starts_with("its definitions are not understood: "), "{error}");
    assert_eq!(session.state().source, Source::Simulation { seed: 1 });
}
