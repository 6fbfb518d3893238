//! Defining other views: their build, and definitions that are wrong.

use everview_protocol::inquiry::rows::ALL_ROWS;
use everview_protocol::session::{
    BuildingState, DraftRequest, Reply, Request, Update, WorkerMessage,
};

use super::{empty, file, opened, orders, page, reply};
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
    let mut session = empty();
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
fn views_of_the_workspace_that_outgrow_their_budget_are_reported() {
    let text = "views.t = { key = 'id', on.'*'.set.n = '1' }\n\
                views.a.sql = 'SELECT a.id FROM t a, t b'\n";
    let mut session = file(&orders(4));
    assert_eq!(reply(&mut session, Request::Define { text: text.into() }), Reply::Done);
    let mut longer = opened("orders.ndjson", orders(6_000).as_bytes()).unwrap();
    longer.engine.set_view_budget(4 << 20);
    longer.workspace = session.workspace().clone();

    session.open(longer);
    assert!(!session.work(&mut || false));

    let warnings = session.drain().into_iter().filter_map(|told| match told {
        WorkerMessage::Update(Update::Warning(warning)) => Some(warning.text),
        _ => None,
    });
    let expected = "These views are kept, but not shown: \
                    view `a`, sql: it needs more memory than its budget of 4 MiB.";
    assert_eq!(warnings.collect::<Vec<_>>(), [expected]);
    assert_eq!(page(&mut session, "orders", None, "").total, 3_000);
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

/// Returns the last progress of building views that was sent, and if there are previous
/// definitions.
fn told(session: &mut Session) -> (Option<BuildingState>, bool) {
    let told = session.drain().into_iter().rev().find_map(|told| match told {
        WorkerMessage::Update(Update::Session(state)) => Some((state.building, state.can_go_back)),
        _ => None,
    });
    told.expect("something changed")
}

const COUNTS: &str = r#"
    [views.orders]
    key = "subject"
    [views.orders.on."*"]
    add = { events = "1" }
"#;

#[test]
fn views_answer_until_others_are_built_and_can_be_had_back() {
    let mut session = file(&orders(12_000));
    let columns = |session: &mut Session| page(session, "orders", None, "").columns.len();
    let before = columns(&mut session);
    session.handle(1, Request::Define { text: COUNTS.into() });
    assert_eq!(told(&mut session), (Some(BuildingState { done: 5_120, total: 12_000 }), false));
    assert_eq!(columns(&mut session), before);
    let text = Reply::Definitions(COUNTS.into());
    assert_eq!(reply(&mut session, Request::Definitions), text);

    assert!(!session.work(&mut || false));
    assert_eq!((told(&mut session), columns(&mut session)), ((None, true), 2));
    assert_eq!(reply(&mut session, Request::UndoDefine), Reply::Done);
    assert_eq!(columns(&mut session), before, "nothing had to be folded again");
    assert_eq!(reply(&mut session, Request::UndoDefine), Reply::Done);
    assert_eq!(reply(&mut session, Request::Definitions), text);
}

#[test]
fn a_slow_build_of_a_short_log_shows_its_progress() {
    let mut session = Session::new(|| {
        let mut steps = 0..1;
        Box::new(move || steps.next().is_none())
    });
    session.open(opened("orders.ndjson", orders(1_000).as_bytes()).unwrap());

    session.handle(1, Request::Define { text: COUNTS.into() });

    assert_eq!(told(&mut session).0, Some(BuildingState { done: 256, total: 1_000 }));
}

#[test]
fn views_that_are_being_built_can_be_given_up() {
    let mut session = file(&orders(12_000));
    let before = page(&mut session, "orders", None, "");
    session.handle(1, Request::Define { text: COUNTS.into() });
    assert_eq!(reply(&mut session, Request::CancelDefine), Reply::Done);
    assert!(!session.work(&mut || false));
    assert_eq!(page(&mut session, "orders", None, ""), before);
    let answer = reply(&mut session, Request::UndoDefine);
    assert!(matches!(answer, Reply::Impossible(_)), "{answer:?}");
}

#[test]
fn a_view_that_divides_by_zero_on_one_event_tells_which_and_goes_on() {
    let text = r#"
        [views.shares]
        key = "subject"
        [views.shares.on.OrderPlaced]
        set = { share = "10 / (position - 3)" }
    "#;
    let mut session = file(&orders(6));
    assert_eq!(reply(&mut session, Request::Define { text: text.into() }), Reply::Done);
    let shares = page(&mut session, "shares", None, "");
    assert_eq!(shares.total, 2);
    let [held] = shares.quarantined.as_slice() else { panic!("{:?}", shares.quarantined) };
    assert_eq!((held.position, held.error.as_str()), (3, "on.OrderPlaced.set.share: `/` by zero"));
}
