//! The requests of the replay screen, and playing with a filter.

use everview_protocol::session::{Filter, Pace, StreamList};

use super::*;

/// Opens 100 orders of two events each, and chooses a stream.
fn choosing(stream: &str) -> Session {
    let mut session = file(&orders(200));
    session.handle(1, Request::Filter(Filter { stream: Some(stream.into()), ..Filter::default() }));
    session.work(&mut || false);
    session
}

fn current(session: &mut Session) -> Option<u64> {
    match reply(session, Request::Changes) {
        Reply::Changes(Ok(changes)) => changes.map(|changes| changes.event.position),
        other => panic!("expected changes, found {other:?}"),
    }
}

#[test]
fn playing_and_steps_visit_only_the_events_of_the_list() {
    let mut session = choosing("o70");
    assert_eq!(current(&mut session), Some(142));
    assert_eq!(reply(&mut session, Request::Step { forward: false }), Reply::Place(Some(141)));

    reply(&mut session, Request::Seek { position: 0 });
    assert_eq!(current(&mut session), None);
    let play = Request::Play { elapsed_ms: 250, pace: Pace::Count(2), limit: None };
    let places = [(); 5].map(|()| reply(&mut session, play.clone()));
    assert_eq!(places, [Some(0), Some(141), Some(141), Some(142), None].map(Reply::Place));
}

#[test]
fn streams_are_listed_by_their_latest_events_or_found_by_name() {
    let mut session = choosing("o3");
    let mut names = |text: &str| match reply(&mut session, Request::Streams { text: text.into() }) {
        Reply::Streams(Some(StreamList { streams, rest })) => {
            assert!(streams.iter().all(|(_, events)| *events == 2));
            (streams.into_iter().map(|(name, _)| name).collect::<Vec<_>>(), rest)
        }
        other => panic!("expected streams, found {other:?}"),
    };
    let (recent, rest) = names("");
    assert_eq!(recent[..3], ["o3", "o99", "o98"]);
    assert_eq!(recent.len() as u64 + rest, 100);
    assert_eq!(names(" O42 "), (vec!["o3".into(), "o42".into()], 0));
}

#[test]
fn the_row_that_changed_last_is_found_among_the_rows_of_its_view() {
    let mut session = file(&orders(120));
    let keys = page(&mut session, "orders", None, "").keys;
    let place = keys.iter().position(|key| key == "o59").map(|place| place as u64);
    let found = reply(&mut session, Request::ChangedRow { view: "orders".into() });
    assert_eq!((found, place.is_some()), (Reply::Place(place), true));
}
