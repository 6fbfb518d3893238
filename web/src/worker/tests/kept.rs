//! Storing an open session as bytes, and restoring it.

use everview_protocol::session::{Keeping, Reply, Request, Source};

use super::{file, orders, page, reply, simulated};
use crate::worker::saved_session::reopen;
use crate::worker::session::Session;

fn keeping(session: &mut Session) -> Keeping {
    session.note_keeping("another", Keeping::Deleted);
    session.state().keeping
}

#[test]
fn a_kept_session_is_the_same_again_with_its_definitions() {
    let mut session = file(&orders(40));
    let text = r#"
        [views.kinds]
        key = "type"
        on."*".add = { events = "1" }
    "#;
    assert_eq!(keeping(&mut session), Keeping::Writing);
    let whole = session.take_unsaved().expect("it is not kept yet");
    session.note_keeping(&whole.name, Keeping::Kept);
    assert!(session.take_unsaved().is_none(), "it is kept as it is");
    reply(&mut session, Request::Seek { position: 7 });
    assert_eq!(reply(&mut session, Request::Define { text: text.into() }), Reply::Done);
    let about = session.take_unsaved().expect("its definitions are others");
    assert!(about.events.is_none(), "its events are the same");

    let opened = reopen(&about.about, &whole.events.unwrap()).unwrap();
    assert_eq!(opened.source, Source::File { name: "orders.ndjson".into(), url: None });
    let mut again = Session::new();
    again.open(opened);
    assert_eq!(reply(&mut again, Request::Definitions), Reply::Definitions(text.into()));
    reply(&mut session, Request::Follow);
    assert_eq!(page(&mut again, "kinds", None, ""), page(&mut session, "kinds", None, ""));
}

#[test]
fn refused_records_and_notices_are_still_there_after_each_reload() {
    let report = |session: &mut Session| {
        let intake = session.state().intake;
        let lists = [Request::Refused, Request::Noticed].map(|request| reply(session, request));
        ((intake.refused, intake.duplicates), lists)
    };
    let mut session = file(&format!("{}\n{}\n{{\"id\":\"z\",\"ty", orders(4), orders(1)));
    let expected = report(&mut session);
    assert_eq!(expected.0, (1, 1));
    let whole = session.take_unsaved().unwrap();
    let events = whole.events.unwrap();
    let mut about = whole.about;
    for _ in 0..2 {
        let mut again = Session::new();
        again.open(reopen(&about, &events).unwrap());
        assert_eq!(report(&mut again), expected);
        about = again.take_unsaved().unwrap().about;
    }
}

#[test]
fn what_is_damaged_or_of_another_session_is_refused() {
    let whole = file(&orders(40)).take_unsaved().unwrap();
    let other = file(&orders(38)).take_unsaved().unwrap();
    let about = whole.about;
    let events = whole.events.unwrap();
    let refused = |about: &[u8], events: &[u8]| reopen(about, events).err().unwrap().to_string();

    assert!(refused(&about[..about.len() - 1], &events).contains("damaged"));
    assert!(refused(&about, &events[..events.len() - 1]).contains("damaged"));
    assert!(refused(b"a stranger", &events).contains("no Everview capsule"));
    assert!(refused(&about, b"a stranger").contains("no stored events"));
    assert!(
        refused(&about, &other.events.unwrap()).contains("expected a log up to #40, found one")
    );
}

#[test]
fn the_simulated_cluster_is_not_kept() {
    let mut session = simulated(1);
    session.drain();
    assert!(session.take_unsaved().is_none());
    assert_eq!(keeping(&mut session), Keeping::Never);
}
