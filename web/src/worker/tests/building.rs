//! The view that the builder edits.

use everview_protocol::session::{DraftRequest, Reply, Request, ViewEdit, ViewProblem};
use everview_protocol::session::{WhatIf, WorkerMessage};

use super::{file, orders, page, reply, simulated};
use crate::model::view_edit::sentence;
use crate::worker::session::Session;

const TOML: &str = r#"# Each order.
[views.orders]
key = "subject"
on.ItemAdded.add = { items = "data.quantity" }

[views.total]
sql = "SELECT SUM(items) AS items FROM orders"
"#;

const JSON: &str = r#"{"views":{"orders":{"key":"subject","on":{"ItemAdded":{"add":{"items":"data.quantity"}}}},"total":{"sql":"SELECT SUM(items) AS items FROM orders"}}}"#;

const COUNT: &str = "SELECT COUNT(*) AS n\nFROM orders";

fn defined(text: &str) -> Session {
    let mut session = file(&orders(20));
    assert_eq!(reply(&mut session, Request::Define { text: text.into() }), Reply::Done);
    session
}

fn new(name: &str, text: &str) -> ViewEdit {
    ViewEdit { name: name.into(), text: text.into(), replaces: None, draft: None }
}

fn preview(session: &mut Session, edit: ViewEdit) -> Result<Vec<Vec<String>>, ViewProblem> {
    session.handle(1, Request::Draft(DraftRequest::Preview { edit, sort: None }));
    session.work(&mut || false);
    let shown = session.drain().into_iter().find_map(|message| match message {
        WorkerMessage::Reply { reply: Reply::Preview(shown), .. } => Some(shown),
        _ => None,
    });
    shown.unwrap().map(|it| it.rows.rows)
}

fn keep(session: &mut Session, edit: ViewEdit) -> Reply {
    reply(session, Request::Draft(DraftRequest::Keep(edit)))
}

#[test]
fn a_preview_changes_nothing_and_a_kept_view_has_its_rows_in_a_what_if_too() {
    for text in [TOML, JSON] {
        let mut session = defined(text);
        let before = session.state();
        assert_eq!(preview(&mut session, new("n", COUNT)).unwrap(), [["10"]]);
        assert_eq!(session.state(), before);
        assert_eq!(reply(&mut session, Request::Definitions), Reply::Definitions(text.into()));

        reply(&mut session, Request::Fork(WhatIf::Without { position: 2 }));
        reply(&mut session, Request::Seek { position: 9 });
        assert_eq!(preview(&mut session, new("n", COUNT)).unwrap(), [["4"]]);
        assert_eq!(keep(&mut session, new("n", COUNT)), Reply::Done);
        assert_eq!(page(&mut session, "n", None, "").rows, [["4"]]);
        reply(&mut session, Request::Discard { fork: 1 });
        assert_eq!(page(&mut session, "n", None, "").rows, [["10"]]);
    }
}

#[test]
fn a_preview_follows_a_log_that_goes_on() {
    let mut session = simulated(1);
    let edit = new("n", "[views.n]\nkey = \"'all'\"\non.'*'.add = { n = '1' }");
    for _ in 0..3 {
        (0..20).for_each(|_| session.advance(100));
        let rows = preview(&mut session, edit.clone()).unwrap();
        assert_eq!(rows[0][1], session.state().position.to_string());
    }
}

#[test]
fn a_mistake_is_placed_in_the_text_that_was_typed() {
    let cases = [
        ("[views.n]\nkey = \"subject\n", "Line 2, column 15: "),
        ("SELECT 'ä\"\\',\n  nothing FROM orders", "Line 2, column 3: no column `nothing`"),
        ("\nSELECT * FROM ordrs", "Line 2, column 15: no view `ordrs`"),
        ("SELEC 1", "Line 1, column 1: expected SELECT"),
        ("[views.n]\nkey = 'id'\non.A.add = { n = 1 }", "Line 3, column 18: invalid type"),
        ("[views.n]\nkey = 'id'\non.A.add = { n = '1 +' }", "Line 3, column 22: on.A.add.n: "),
        ("key = 'id'", "Line 1, column 1: expected a SELECT, or a declaration that begins with"),
        ("[views.n]\nsql = 'SELECT 1'\n[views.m]\nsql = 'SELECT 2'", "Line 3, column 1: expected"),
    ];
    for text in [TOML, JSON] {
        let mut session = defined(text);
        for (typed, expected) in cases {
            let problem = preview(&mut session, new("n", typed)).unwrap_err();
            assert!(sentence(&problem).starts_with(expected), "{problem:?}");
            assert_eq!(keep(&mut session, new("n", typed)), Reply::Preview(Err(problem)));
        }
        assert_eq!(reply(&mut session, Request::Definitions), Reply::Definitions(text.into()));
    }
}

#[test]
fn a_view_takes_only_its_own_place_and_breaks_no_other() {
    let mut session = defined(TOML);
    let taken = ViewProblem::NameTaken("total".into());
    assert_eq!(preview(&mut session, new("total", COUNT)), Err(taken));

    let changed = |view: &str, edit| ViewEdit { replaces: Some(view.into()), ..edit };
    let breaking = preview(&mut session, changed("orders", new("other", "SELECT 1 AS n")));
    assert!(matches!(breaking, Err(ViewProblem::Elsewhere(it)) if it.contains("`total`")));

    assert_eq!(keep(&mut session, changed("total", new("n", "SELECT 1 AS n"))), Reply::Done);
    let (first, _) = TOML.split_once("[views.total]").unwrap();
    let text = format!("{first}[views.n]\nsql = \"SELECT 1 AS n\"\n");
    assert_eq!(reply(&mut session, Request::Definitions), Reply::Definitions(text));
}
