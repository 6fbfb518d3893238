//! Definitions that are wrong.

use everview_protocol::inquiry::rows::ALL_ROWS;
use everview_protocol::session::{DraftRequest, Reply, Request, WorkerMessage};

use super::{file, opened, orders, page, reply};
use crate::worker::session::Session;

#[test]
fn definitions_that_are_wrong_leave_the_views_as_they_are() {
    let mut session = file(&orders(4));
    let Reply::Definitions(before) = reply(&mut session, Request::Definitions) else { panic!() };
    for wrong in ["[views.x", "[views.x]\nsql = \"SELECT nothing FROM orders\""] {
        let answer = reply(&mut session, Request::Define { text: wrong.into() });
        assert!(matches!(answer, Reply::Invalid(_)), "{answer:?}");
    }
    assert_eq!(reply(&mut session, Request::Definitions), Reply::Definitions(before));
    assert_eq!(page(&mut session, "orders", None, "").total, 2);
}

#[test]
fn a_field_without_its_path_is_explained_and_a_misspelt_one_is_found() {
    let mut session = file(&orders(4));
    let text = |field: &str| {
        format!(
            "[views.x]\nkey = \"subject\"\n[views.x.on.OrderPlaced]\nset = {{ c = \"{field}\" }}\n"
        )
    };
    let bare = reply(&mut session, Request::Define { text: text("customer") });
    let Reply::Invalid(reason) = bare else { panic!("{bare:?}") };
    assert!(reason.ends_with("no `customer`. Did you mean `data.customer`?"), "{reason}");
    assert_eq!(reply(&mut session, Request::Define { text: text("data.custmer") }), Reply::Done);
    let Reply::Noticed(noticed) = reply(&mut session, Request::Noticed) else { panic!() };
    let names = noticed.notices;
    assert!(
        names
            .iter()
            .any(|it| it.ends_with("no event has `data.custmer`; there is `data.customer`")),
        "{names:?}"
    );
}

#[test]
fn a_view_that_outgrows_its_budget_is_not_applied_or_says_that_it_failed() {
    let table = "[views.t]\nkey = \"id\"\non.\"*\".set = { n = \"1\" }\n";
    let text = format!("{table}[views.a]\nsql = \"SELECT a.id FROM t a, t b\"\n");
    let limited = || {
        let mut opened = opened("orders.ndjson", orders(6_000).as_bytes()).unwrap();
        opened.engine.set_view_budget(4 << 20);
        opened
    };
    let mut session = Session::new();
    session.open(limited());
    let before = reply(&mut session, Request::Definitions);

    session.handle(1, Request::Define { text: text.clone() });
    assert!(!session.work(&mut || false));
    let reason = "view `a`, sql: it needs more memory than its budget of 4 MiB";
    assert!(
        session
            .drain()
            .contains(&WorkerMessage::Reply { id: 1, reply: Reply::Invalid(reason.into()) })
    );
    assert_eq!(reply(&mut session, Request::Definitions), before);

    let mut grown = limited();
    grown.engine.seek(everview_core::Position::new(1));
    grown.engine.define(&everview_sync::definitions::parse(&text).unwrap()).unwrap();
    session.open(grown);
    reply(&mut session, Request::Follow);
    assert_eq!(page(&mut session, "a", None, "").missing[0].key, ALL_ROWS);
    assert_eq!(page(&mut session, "t", None, "").total, 6_000);
}

#[test]
fn a_dry_run_replays_the_whole_log_and_leaves_the_views_and_the_playhead() {
    let mut session = file(&orders(6));
    let in_use = "views.sums = { key = 'subject', on.ItemAdded.add.n = '10 / (position - 4)' }";
    assert_eq!(reply(&mut session, Request::Define { text: in_use.into() }), Reply::Done);
    reply(&mut session, Request::Seek { position: 2 });
    let before = session.state();
    let dry_run = |text: &str| {
        Request::Draft(DraftRequest::DryRun {
            in_use: in_use.into(),
            text: text.into(),
            event: None,
        })
    };

    session.handle(1, dry_run(&in_use.replace("10", "20")));
    session.handle(2, dry_run(&in_use.replace("- 4", "+ 4")));
    assert!(!session.work(&mut || false));

    let told = session.drain();
    let [
        WorkerMessage::Reply { id: 1, reply: Reply::Done },
        WorkerMessage::Reply { reply: Reply::DryRun(Ok(run)), .. },
    ] = &told[..]
    else {
        panic!("{told:?}")
    };
    assert_eq!(
        (run.position, run.repaired, run.views[0].added, run.views[0].changed),
        (6, 1, 1, 2)
    );
    assert_eq!(session.state(), before);
    let wrong = reply(&mut session, dry_run(&in_use.replace("10", ")")));
    assert!(matches!(&wrong, Reply::DryRun(Err(it)) if it.column == 55), "{wrong:?}");
}

#[test]
fn a_dry_run_lists_a_removed_reaction_with_or_without_a_replay() {
    let mut session = file(&orders(6));
    let views = "views.sums = { key = 'subject', on.ItemAdded.add.n = '1' }";
    let in_use = format!("{views}\nreactions.r = {{ view = 'sums', command = 'C' }}");
    assert_eq!(reply(&mut session, Request::Define { text: in_use.clone() }), Reply::Done);

    for text in [views.into(), views.replace('1', "2")] {
        let request = DraftRequest::DryRun { in_use: in_use.clone(), text, event: None };
        session.handle(1, Request::Draft(request));
        session.work(&mut || false);
        let told = session.drain();
        let [WorkerMessage::Reply { reply: Reply::DryRun(Ok(run)), .. }] = &told[..] else {
            panic!("{told:?}")
        };
        assert_eq!(run.removed, ["reactions.r"]);
    }
}
