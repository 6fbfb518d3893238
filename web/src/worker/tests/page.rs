//! A running page as the source. The oracle is a list of deposits, which is summed anew for each position.

mod playhead;

use std::collections::BTreeMap;

use everview_core::Rng;
use everview_protocol::session::{Keeping, WhatIf};
use serde_json::{Value, json};

use super::*;
use crate::model::inspected::PageReport;

const DEFINITIONS: &str = r#"
[views.declared]
key = "subject"
on.Deposited.add = { cents = "data.cents" }

[views.derived]
sql = "SELECT account, cents FROM recorded"
"#;

/// The id, the account and the cents of an event. A deposit of nothing closes a recorded account.
type Deposit = (u64, u64, u64);

fn balances(log: &[Deposit], closes: bool) -> BTreeMap<u64, u64> {
    let mut balances = BTreeMap::new();
    for &(_, account, cents) in log {
        *balances.entry(account).or_default() += cents;
        if closes && cents == 0 {
            balances.remove(&account);
        }
    }
    balances
}

fn send(session: &mut Session, message: &Value) -> Option<PageReport> {
    session.receive_from_page("http://localhost:5173", Ok(message.to_string()))
}

fn start() -> Value {
    let recorded = json!([{"name": "recorded", "key": ["account"], "columns": ["cents"]}]);
    json!({"type": "start", "version": 1, "definitions": DEFINITIONS, "recorded": recorded})
}

fn tail(log: &[Deposit], after: usize) -> Value {
    let line = |(id, account, cents): &Deposit| {
        let (id, subject) = (id.to_string(), format!("a{account}"));
        let data = json!({"cents": cents});
        json!({"id": id, "source": "/t", "type": "Deposited", "subject": subject, "data": data})
            .to_string()
    };
    let change = |position: usize| {
        let account = log[position - 1].1;
        let values = balances(&log[..position], true).get(&account).map(|it| format!("[{it}]"));
        let key = format!(r#"["a{account}"]"#);
        json!({"view": "recorded", "position": position, "key": key, "values": values})
    };
    let lines = log[after..].iter().map(line).collect::<Vec<_>>().join("\n");
    let changes: Vec<_> = (after + 1..=log.len()).map(change).collect();
    json!({"type": "events", "after": after, "last": log.len(), "lines": lines, "changes": changes})
}

fn link(session: &mut Session, log: &[Deposit]) {
    send(session, &start());
    send(session, &tail(log, 0));
    let report = send(session, &json!({"type": "state"}));
    assert!(matches!(report, Some(PageReport::Current(_))), "{report:?}");
}

fn linked(log: &[Deposit]) -> Session {
    let mut session = empty();
    link(&mut session, log);
    session
}

fn check(session: &mut Session, view: &str, log: &[Deposit]) {
    let row = |(account, cents): (u64, u64)| vec![format!("a{account}"), cents.to_string()];
    let expected: Vec<_> = balances(log, view != "declared").into_iter().map(row).collect();
    let mut found = page(session, view, None, "").rows;
    found.sort();
    assert_eq!(found, expected, "{view} after {log:?}");
}

#[test]
fn the_rows_are_the_pages_at_any_position_while_its_last_events_are_replaced() {
    for seed in 0..20 {
        let mut rng = Rng::new(seed);
        let mut below = |end: usize| usize::try_from(rng.below(end as u64)).unwrap();
        let mut log: Vec<Deposit> = Vec::new();
        let mut session = linked(&log);
        for step in 0..25 {
            let after = log.len().saturating_sub(below(3));
            log.truncate(after);
            for id in 0..below(5) as u64 {
                log.push((10 * step + id, below(4) as u64, below(5) as u64));
            }
            assert_eq!(send(&mut session, &tail(&log, after)), None);
            if below(8) == 0 {
                link(&mut session, &log);
            }
            let position = below(log.len() + 2);
            let request = match log.get(..position) {
                Some(_) => Request::Seek { position: position as u64 },
                None => Request::Follow,
            };
            reply(&mut session, request);
            for view in ["declared", "recorded", "derived"] {
                check(&mut session, view, log.get(..position).unwrap_or(&log));
            }
        }
        assert!(session.take_unsaved().is_none());
        assert_eq!(session.state().keeping, Keeping::Never);
    }
}

#[test]
fn a_page_that_starts_again_is_shown_as_before_until_its_log_is_complete() {
    let log = [(1, 0, 5), (2, 1, 7), (3, 0, 1)];
    let mut session = linked(&log);
    reply(&mut session, Request::Seek { position: 2 });

    send(&mut session, &start());
    send(&mut session, &tail(&[(4, 2, 9)], 0));
    check(&mut session, "recorded", &log[..2]);

    let log = [(4, 2, 9), (5, 2, 1), (6, 2, 1)];
    send(&mut session, &tail(&log, 1));
    send(&mut session, &json!({"type": "state"}));
    check(&mut session, "recorded", &log[..2]);
}

#[test]
fn a_page_needs_no_declared_view() {
    let log = [(1, 0, 5)];
    let mut session = empty();
    let mut start = start();
    start["definitions"] = "".into();

    for message in [start, tail(&log, 0), json!({"type": "state"})] {
        send(&mut session, &message);
    }

    check(&mut session, "recorded", &log);
}

#[test]
fn a_what_if_lacks_the_recorded_views_and_their_readers() {
    let mut log = vec![(1, 0, 5), (2, 1, 7), (3, 0, 1)];
    let mut session = linked(&log);
    for id in [4, 5] {
        assert_eq!(
            reply(&mut session, Request::Fork(WhatIf::Without { position: 1 })),
            Reply::Done
        );
        let views: Vec<_> = session.state().views.into_iter().map(|view| view.name).collect();
        assert_eq!(views, ["declared"]);
        assert_eq!(session.state().left_out, ["recorded", "derived"]);
        check(&mut session, "declared", &log[1..]);

        log[2] = (id, 1, id);
        send(&mut session, &tail(&log, 2));
        reply(&mut session, Request::LookAt { fork: None });
        check(&mut session, "derived", &log);
        assert!(session.state().left_out.is_empty());
    }
}

#[test]
fn the_events_after_the_confirmed_ones_are_predicted_but_not_in_a_what_if() {
    let log = [(1, 0, 5), (2, 1, 7), (3, 0, 1), (4, 0, 1)];
    let mut session = linked(&log[..3]);

    send(&mut session, &json!({"type": "state", "confirmed": 1}));
    // Only the next state says whether this one is confirmed.
    send(&mut session, &tail(&log, 3));
    assert_eq!(session.state().predicted, 2..4);

    reply(&mut session, Request::Fork(WhatIf::Without { position: 1 }));
    assert!(session.state().predicted.is_empty());
}

#[test]
fn a_message_that_does_not_fit_stops_the_copy_until_the_page_starts_again() {
    let log = [(1, 0, 5), (2, 1, 7), (3, 0, 1)];
    let changed = |field: &str, value: Value| {
        let mut message = tail(&log[..2], 1);
        message[field] = value;
        message
    };
    let change = |key| json!([{"view": "recorded", "position": 2, "key": key, "values": "[1]"}]);
    let cases = [
        (tail(&log, 2), "expected events after #1 at the latest, found some after #2"),
        (changed("last", 3.into()), "expected events up to #3, found them up to #2"),
        (changed("lines", "{".into()), "expected events up to #2, found them up to #1: "),
        (changed("changes", change("[1, 2]")), "found one of `recorded` at #2"),
        (changed("after", (-1).into()), "a message cannot be read"),
        (json!({"type": "start", "version": 2, "definitions": ""}), "version 1, found 2"),
        (json!({"type": "unavailable", "reason": "it loads"}), "it loads"),
    ];
    for (message, expected) in cases {
        let mut session = linked(&log[..1]);

        let report = send(&mut session, &message);
        send(&mut session, &tail(&log, 1));

        let is_said = matches!(&report, Some(PageReport::Stopped(it)) if it.contains(expected));
        assert!(is_said, "{report:?}");
        assert_eq!(send(&mut session, &json!({"type": "state"})), None);
        check(&mut session, "recorded", &log[..1]);
        link(&mut session, &log);
        check(&mut session, "recorded", &log);
    }
}

#[test]
fn a_what_if_outlasts_a_reload_of_the_page_but_not_its_events() {
    let log = [(1, 1, 5), (2, 1, 7), (3, 2, 9)];
    let mut session = linked(&log[..2]);
    reply(&mut session, Request::Fork(WhatIf::Without { position: 1 }));
    link(&mut session, &log);
    send(&mut session, &tail(&log[..2], 2));
    assert_eq!(session.state().forks.len(), 1);
    send(&mut session, &tail(&log[..1], 1));
    assert_eq!(session.state().forks, []);

    reply(&mut session, Request::Fork(WhatIf::Without { position: 1 }));
    link(&mut session, &log[1..]);
    assert_eq!(session.state().forks, []);
}
