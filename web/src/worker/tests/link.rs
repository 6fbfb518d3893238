//! Opening the link of one session in another.

use everview_protocol::session::{ExpectedLink, WhatIf};

use super::*;

/// Makes forks, each from the one before. Returns the link to the last.
fn link_after(session: &mut Session, what_ifs: &[WhatIf]) -> ExpectedLink {
    for what in what_ifs {
        session.handle(1, Request::Fork(what.clone()));
    }
    let setup = session.drain().into_iter().rev().find_map(|message| match message {
        WorkerMessage::Update(Update::Setup(setup)) => Some(setup),
        _ => None,
    });
    let position = Some(session.state().position);
    ExpectedLink { setup: setup.unwrap(), position, is_own: false, is_open: true }
}

fn follow(session: &mut Session, link: &ExpectedLink) -> Reply {
    if let Some(change) = session.take_workspace_change(0) {
        let stored = change.apply(None, &mut Vec::new());
        session.receive_workspace(change, Ok(stored), &[]);
    }
    session.handle(9, Request::Expect(Some(link.clone())));
    while session.work(&mut || false) {}
    session.handle(1, Request::Seek { position: link.position.unwrap() });
    let reply = session.drain().into_iter().find_map(|message| match message {
        WorkerMessage::Reply { id: 9, reply } => Some(reply),
        _ => None,
    });
    reply.expect("the link is answered")
}

#[test]
fn a_what_if_joins_those_of_the_receiver_once() {
    let mut sender = file(&orders(30));
    let changed = WhatIf::Changed { position: 1, data: r#"{"region":"far"}"#.into() };
    let link = link_after(&mut sender, &[WhatIf::Without { position: 4 }, changed]);
    let mut receiver = file(&orders(30));
    reply(&mut receiver, Request::Fork(WhatIf::Without { position: 9 }));
    let own = receiver.state().forks;

    for _ in 0..2 {
        assert_eq!(follow(&mut receiver, &link), Reply::Place(Some(3)));
        let state = receiver.state();
        assert_eq!(state.digest, sender.state().digest);
        assert_eq!(state.forks.len(), 3);
        assert_eq!(state.forks[..1], own);
    }
}

#[test]
fn a_what_if_that_does_not_fit_leaves_those_of_the_receiver() {
    let link = link_after(&mut file(&orders(30)), &[WhatIf::Without { position: 29 }]);
    let mut receiver = file(&orders(10));
    reply(&mut receiver, Request::Fork(WhatIf::Without { position: 9 }));

    assert!(matches!(follow(&mut receiver, &link), Reply::Impossible(_)));
    assert_eq!(receiver.state().forks.len(), 1);
}

#[test]
fn a_what_if_is_made_again_on_a_longer_file_but_not_on_events_that_have_moved() {
    let link = link_after(&mut file(&orders(20)), &[WhatIf::Without { position: 4 }]);
    assert_eq!(follow(&mut file(&orders(30)), &link), Reply::Place(Some(1)));

    let longer = orders(30);
    let mut moved = file(longer.split_once('\n').unwrap().1);
    assert!(matches!(follow(&mut moved, &link), Reply::Impossible(_)));
    assert_eq!(moved.state().forks, []);
}

#[test]
fn a_simulation_goes_on_until_it_has_the_events_of_a_link() {
    let mut sender = simulated(3);
    (0..70).for_each(|_| sender.advance(97));
    let link = link_after(&mut sender, &[WhatIf::Without { position: 1 }]);
    let mut receiver = simulated(3);
    assert!(receiver.state().head < sender.state().head);

    assert_eq!(follow(&mut receiver, &link), Reply::Place(Some(1)));
    assert_eq!(receiver.state().digest, sender.state().digest);
}

#[test]
fn the_views_of_a_link_to_a_simulation_are_shown_and_not_stored() {
    let views =
        |name: &str| format!("[views.{name}]\nkey = \"type\"\non.\"*\".add = {{ n = \"1\" }}\n");
    let [mut sender, mut receiver] = ["sent", "mine"].map(|name| {
        let mut session = simulated(3);
        session.handle(1, Request::Define { text: views(name) });
        while session.work(&mut || false) {}
        session
    });
    let link = link_after(&mut sender, &[WhatIf::Without { position: 1 }]);

    assert_eq!(follow(&mut receiver, &link), Reply::Place(Some(1)));
    assert_eq!(receiver.state().digest, sender.state().digest);
    assert!(receiver.take_workspace_change(60_000).is_none());
}
