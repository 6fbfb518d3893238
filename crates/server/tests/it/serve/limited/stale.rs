//! Commands wait for stale rows and closed rights, and are decided after the repair.

use std::io::{BufRead as _, BufReader};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::{Shop, admin, token};

const APP: &str = "export default {
  views: {
    staff: { key: 'subject', on: {
      Hired: { set: { company: 'data.company' } }, Fired: { delete: true },
      Rated: { set: { day: 'date(data.day)' } } } },
    accounts: { key: 'subject', on: {
      Opened: { set: { company: 'data.company', balance: '100' } },
      Withdrawn: { add: { balance: '-90' }, set: { day: 'date(data.day)' } } } },
  },
  slices: { streams: 'SELECT subject, company FROM accounts', members: 'SELECT subject, company FROM staff' },
  deciders: [{ source: '/app', initial: () => 0, evolve: () => 0, decide: {
    Open: () => [{ type: 'Opened', data: { company: 7 } }],
    Note: () => [{ type: 'Noted' }],
    Count: (_, __, { rows, stream }) => rows('accounts', { eq: { subject: stream } }) && [],
    Withdraw: (_, data, { row, stream }) =>
      row('accounts', stream).balance < 90 ? { rejected: 'too little' } : [{ type: 'Withdrawn', data }],
  } }] }";

fn user(name: &str) -> String {
    token(json!({ "sub": name, "role": "user" }))
}

fn append(shop: &Shop, event_type: &str, stream: &str, data: &Value) {
    let id = format!("{stream}/{event_type}/{data}");
    let event =
        json!({ "id": id, "source": "/t", "type": event_type, "subject": stream, "data": data });
    assert_eq!(shop.json(&admin(), "POST /events", "", &event.to_string()).0, 201);
}

/// Starts a bank in which each company has the account with the number of the other.
fn bank() -> Shop {
    let shop = Shop::start("", "[views]");
    assert_eq!(shop.json(&admin(), "PUT /app", "", APP).0, 202);
    for (name, company) in [("ann", 7), ("bob", 7), ("cy", 8)] {
        append(&shop, "Hired", name, &json!({ "company": company }));
    }
    append(&shop, "Opened", "8", &json!({ "company": 7 }));
    append(&shop, "Opened", "7", &json!({ "company": 8 }));
    shop
}

fn repair(shop: &Shop) {
    assert_eq!(
        shop.json(&admin(), "PUT /app", "", &APP.replace("date(data.day)", "data.day")).0,
        202
    );
    let start = Instant::now();
    while shop.ask(&admin(), "GET /views", "", "").contains("has quarantined") {
        assert!(start.elapsed() < Duration::from_mins(1));
    }
}

/// Sends a command, always under the same key. Returns its outcome or the code of its error.
fn send(shop: &Shop, name: &str, command: &str) -> String {
    let (_, answer) = shop.command(&user(name), command, command, "{}");
    answer["outcome"].as_str().or(answer["code"].as_str()).unwrap().into()
}

fn is_told(shop: &Shop, name: &str) -> bool {
    let stream = shop.begin(&user(name), "GET /slice", "accept: text/event-stream\r\n", "");
    let mut lines = BufReader::new(stream).lines().map(Result::unwrap);
    lines.find(|line| line.contains("\"sum\"")).unwrap().contains("\"closed\":true")
}

#[test]
fn a_stale_row_gives_no_decision_and_keeps_no_receipt() {
    let shop = bank();
    append(&shop, "Withdrawn", "7", &json!({ "day": "" }));
    let shop = Shop::open(shop.stop(), "[views]");

    let (status, answer) = shop.command(&admin(), "Withdraw?stream=7", "", "{}");
    assert_eq!((status, &answer["view"]), (503, &json!("accounts")), "{answer}");
    assert!(answer["detail"].to_string().contains(&format!("event #{}", answer["position"])));
    let (_, answer) = shop.command(&user("cy"), "Withdraw?stream=7", "", "{}");
    assert!(!answer.to_string().contains("accounts") && answer["position"].is_null(), "{answer}");
    assert_eq!(send(&shop, "cy", "Withdraw?stream=7"), "row-stale");
    assert_eq!(send(&shop, "cy", "Count?stream=7"), "row-stale");
    assert_eq!(send(&shop, "ann", "Count?stream=8"), "accepted");
    assert_eq!(send(&shop, "cy", "Note?stream=7"), "accepted");
    assert_eq!(send(&shop, "ann", "Withdraw?stream=8"), "accepted");
    assert!(shop.ask(&admin(), "GET /views", "", "").contains("`accounts` has quarantined"));
    let metrics = shop.ask(&admin(), "GET /metrics", "", "");
    assert!(metrics.contains("stale_commands_total 4") && metrics.contains("slices_closed 0"));

    repair(&shop);
    assert_eq!(send(&shop, "cy", "Withdraw?stream=7"), "rejected");
}

#[test]
fn commands_wait_while_a_change_of_their_right_waits_behind_a_quarantined_event() {
    let shop = bank();
    let users = ["ann", "bob", "cy", "dee"];
    let read = |name| shop.ask(&user(name), "GET /streams/8/events", "", "")[9..12].to_owned();
    for name in ["ann", "bob", "cy"] {
        append(&shop, "Rated", name, &json!({ "day": "" }));
    }
    assert_eq!(users.map(read), ["200", "200", "403", "403"]);

    append(&shop, "Fired", "ann", &json!({}));
    append(&shop, "Hired", "cy", &json!({ "company": 7 }));
    assert_eq!(users.map(read), ["403", "200", "403", "403"]);
    assert_eq!(users.map(|name| is_told(&shop, name)), [true, false, true, false]);
    let note = |name| send(&shop, name, "Note?stream=8");
    assert_eq!(users.map(note), ["slice-closed", "accepted", "slice-closed", "not-allowed"]);
    let open = |name| send(&shop, name, &format!("Open?stream=of-{name}"));
    assert_eq!(users.map(open), ["slice-closed", "accepted", "slice-closed", "not-allowed"]);

    repair(&shop);
    assert_eq!(users.map(open), ["not-allowed", "accepted", "accepted", "not-allowed"]);
    assert_eq!(users.map(note), ["not-allowed", "accepted", "accepted", "not-allowed"]);
    assert_eq!(users.map(|name| is_told(&shop, name)), [false; 4]);
}
