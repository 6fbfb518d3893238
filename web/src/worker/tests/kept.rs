//! Caching events as bytes, and the workspaces of sessions.

use everview_protocol::session::{Bookmark, Keeping, Reply, Request, Source};

use super::{empty, file, opened, order_event, orders, page, reply, simulated};
use crate::worker::opening::{FileOpener, OpenedLog, OpeningStep};
use crate::worker::saved_session::{Description, reopen};
use crate::worker::session::Session;
use crate::worker::workspace::Workspace;

/// Merges the changes of a session into a stored workspace, as the shell does.
fn save(session: &mut Session, stored: &mut Option<Workspace>) {
    while let Some(change) = session.take_workspace_change(0) {
        let mut notices = Vec::new();
        *stored = change.apply(stored.as_ref(), &mut notices);
        session.receive_workspace(change, Ok(stored.clone()), &notices);
    }
    while session.work(&mut || false) {}
}

/// Adds a view that counts the events by an expression.
fn add_view(session: &mut Session, name: &str, key: &str) {
    let Reply::Definitions(text) = reply(session, Request::Definitions) else { panic!("no text") };
    let text =
        format!("{text}\n[views.{name}]\nkey = \"{key}\"\non.\"*\".add = {{ events = \"1\" }}\n");
    assert_eq!(reply(session, Request::Define { text }), Reply::Done);
}

fn has_view(session: &Session, name: &str) -> bool {
    session.state().views.iter().any(|view| view.name == name)
}

fn newer_file(lines: &str, stored: Option<&Workspace>) -> OpenedLog {
    let workspace = stored.cloned().unwrap_or_default();
    OpenedLog { workspace, ..opened("orders.ndjson", lines.as_bytes()).unwrap() }
}

#[test]
fn cached_events_open_with_the_views_of_their_workspace() {
    let mut stored = None;
    let mut session = file(&orders(40));
    let whole = session.take_unsaved().expect("it is not cached yet");
    session.note_keeping(&whole.name, Keeping::Kept);
    add_view(&mut session, "kinds", "type");
    assert_eq!(session.state().keeping, Keeping::Writing);
    save(&mut session, &mut stored);
    assert_eq!(session.state().keeping, Keeping::Kept);
    assert!(session.take_unsaved().is_none(), "its events are the same");
    assert!(Description::from_bytes(&whole.about).unwrap().workspace.is_none());

    let opened = reopen(&whole.about, &whole.events.unwrap(), stored).unwrap();
    assert_eq!(opened.source, Source::File { name: "orders.ndjson".into(), url: None });
    let mut again = empty();
    again.open(opened);
    assert_eq!(reply(&mut again, Request::Definitions), reply(&mut session, Request::Definitions));
    assert_eq!(page(&mut again, "kinds", None, ""), page(&mut session, "kinds", None, ""));
}

#[test]
fn a_session_of_the_last_release_has_its_views_and_board() {
    let about = include_bytes!("../../../../tests/fixtures/released/26a20ce8/dashboard/about");
    let events = include_bytes!("../../../../tests/fixtures/released/26a20ce8/dashboard/events");
    let workspace = Description::from_bytes(about).unwrap().workspace;
    assert_eq!(workspace.as_ref().unwrap().summary(), "4 views, 1 board");
    let mut session = empty();
    session.open(reopen(about, events, workspace).unwrap());
    assert_eq!(page(&mut session, "takings", None, "").rows.len(), 3);
    assert!(
        matches!(reply(&mut session, Request::Boards), Reply::Boards(it) if it.contains("My tile"))
    );
}

#[test]
fn two_tabs_keep_a_view_and_a_bookmark_each() {
    let mut stored = None;
    let mut tabs = [(); 2].map(|()| Box::new(file(&orders(8))));
    for tab in &mut tabs {
        save(tab, &mut stored);
    }
    for (position, tab) in (1..).zip(&mut tabs) {
        add_view(tab, &format!("view_{position}"), "type");
        reply(tab, Request::KeepBookmark(Bookmark { position, name: String::new() }));
        save(tab, &mut stored);
    }
    let [first, second] = &mut tabs;
    assert!(has_view(second, "view_1") && has_view(second, "view_2"));
    assert!(!second.state().can_go_back, "going back would remove the other tab's view");
    reply(first, Request::RemoveBookmark { position: 1 });
    save(first, &mut stored);
    assert!(has_view(first, "view_2"));
    assert_eq!(first.state().bookmarks, [Bookmark { position: 2, name: String::new() }]);
}

#[test]
fn a_newer_file_gets_the_views_and_its_bookmarks_stay_with_their_events() {
    let mut stored = None;
    let mut session = file(&orders(8));
    add_view(&mut session, "regions_seen", "data.region");
    reply(&mut session, Request::KeepBookmark(Bookmark { position: 5, name: "here".into() }));
    save(&mut session, &mut stored);

    let later = (2..20).map(order_event).collect::<Vec<_>>().join("\n");
    let mut newer = newer_file(&later, stored.as_ref());
    assert_eq!(newer.workspace.try_on(&mut newer.engine), [""; 0]);
    session.open(newer);
    session.note_file_events();
    save(&mut session, &mut stored);
    assert!(has_view(&session, "regions_seen"));
    assert_eq!(session.state().bookmarks, [Bookmark { position: 3, name: "here".into() }]);

    let mut other = newer_file(&later.replace("region", "area"), stored.as_ref());
    let problems = other.workspace.try_on(&mut other.engine);
    let expected = "view `regions_seen` reads `data.region`, which no event has".to_owned();
    assert!(problems.contains(&expected), "{problems:?}");

    // The bookmarked event has other data here, and another position.
    let renamed = newer_file(&orders(8).replace("region", "area"), stored.as_ref());
    session.open(renamed);
    session.note_file_events();
    assert_eq!(session.state().bookmarks, [Bookmark { position: 5, name: "here".into() }]);
}

#[test]
fn a_mapping_is_used_again_until_a_file_lacks_its_fields() {
    let step = |text: &str, workspace: &Workspace| {
        let mut opener = FileOpener::new("a.csv".into(), None, None, 0.0);
        opener.use_workspace(workspace.clone());
        opener.feed(text.as_bytes());
        opener.end();
        loop {
            match opener.step(None).unwrap() {
                OpeningStep::Again => {}
                step => return (step, opener),
            }
        }
    };
    let (OpeningStep::Asks(question), mut opener) = step("a,b\nx,y\n", &Workspace::default())
    else {
        panic!("the first file asks")
    };
    let mapping = everview_core::Mapping { event_type: Some("b".into()), ..question.guess };
    opener.confirm(&mapping, None).unwrap();
    let workspace = opener.finish().unwrap().workspace;
    assert!(matches!(step("a,b,c\nx,z,1\n", &workspace).0, OpeningStep::Done));
    let OpeningStep::Unreadable(_, problem) = step("a,c\nx,1\n", &workspace).0 else {
        panic!("a file without the field asks")
    };
    assert_eq!(problem, "a.csv lacks “b”, by which earlier files of this name were read.");
}

#[test]
fn the_simulation_has_a_workspace_once_there_is_work_and_no_cached_events() {
    let mut stored = None;
    let mut session = simulated(1);
    save(&mut session, &mut stored);
    assert_eq!(stored, None);
    assert_eq!(session.state().keeping, Keeping::Never);
    add_view(&mut session, "kinds", "type");
    save(&mut session, &mut stored);
    assert!(session.take_unsaved().is_none());
    assert_eq!(stored.as_ref().unwrap().summary(), "1 view");

    let mut again = simulated(1);
    save(&mut again, &mut stored);
    assert!(has_view(&again, "kinds"));
}

#[test]
fn a_view_that_cannot_be_defined_stays_in_the_workspace() {
    let text = "[views.lost]\nsql = \"SELECT n FROM gone\"\n\n[views.one]\nkey = \"type\"\non.\"*\".add = { n = \"1\" }\n";
    let mut stored = Some(Workspace::of_file(text.into(), String::new()));
    let mut session = empty();
    session.open(newer_file(&orders(4), stored.as_ref()));
    assert!(has_view(&session, "one") && !has_view(&session, "lost"));
    add_view(&mut session, "kinds", "type");
    save(&mut session, &mut stored);
    assert_eq!(stored.unwrap().summary(), "3 views");
}

#[test]
fn refused_records_and_notices_are_still_there_after_a_reload() {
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
        let mut again = empty();
        again.open(reopen(&about, &events, None).unwrap());
        assert_eq!(report(&mut again), expected);
        // This has the description written again.
        reply(&mut again, Request::Discard { fork: 1 });
        about = again.take_unsaved().unwrap().about;
    }
}

#[test]
fn what_is_damaged_or_of_another_session_is_refused() {
    let whole = file(&orders(40)).take_unsaved().unwrap();
    let other = file(&orders(38)).take_unsaved().unwrap();
    let about = whole.about;
    let events = whole.events.unwrap();
    let refused =
        |about: &[u8], events: &[u8]| reopen(about, events, None).err().unwrap().to_string();

    assert!(refused(&about[..about.len() - 1], &events).contains("damaged"));
    assert!(refused(&about, &events[..events.len() - 1]).contains("damaged"));
    assert!(refused(b"a stranger", &events).contains("no Everview capsule"));
    assert!(refused(&about, b"a stranger").contains("no stored events"));
    assert!(
        refused(&about, &other.events.unwrap()).contains("expected a log up to #40, found one")
    );
}
