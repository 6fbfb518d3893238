//! Whatever a node accepts, its views and every follower fold, to the same digest.

use std::fmt::Write as _;

use everview_core::{Engine, Position, Rng, Timestamp};
use everview_sync::wire::{LinkInput, Mirror};
use serde_json::Value;

use super::Node;

const VIEWS: &str = r#"
[views.events]
key = "position"
on."*".set = { name = "id", origin = "source", kind = "type", stream = "subject", at = "time", n = "data.n", whole = "data" }
"#;

/// For each attribute, ways to write it. `#` is the number of the event. The first is the usual one.
const ATTRIBUTES: [(&str, &[&str]); 6] = [
    (
        "id",
        &[
            r#""e-#""#,
            "#",
            "-#.50",
            "#e2",
            "true",
            r##""#""##,
            r##""\"#""##,
            r#""\ud800#""#,
            r#""""#,
        ],
    ),
    ("source", &[r#""/shop""#, "7", "false", r#""\u002fshop""#, "\"\u{2028}\"", "null"]),
    ("type", &[r#""Noted""#, "1.0", r#""\n""#, r#""\\""#, "[]"]),
    ("subject", &[r#""o-1""#, "7", r#""5\" disk""#, r#""\u0000""#, "null"]),
    (
        "time",
        &[
            r#""2026-01-02T03:04:05.678Z""#,
            r#""2026-01-02 03:04+02:00""#,
            r#""13/01/2026""#,
            r#""01/13/2026""#,
            r#""05.01.2026""#,
            r#""26.01.05""#,
            r#""Thu, 01 Jan 2026 00:00:00 GMT""#,
            r#""1767225600000""#,
            r#""20260102151731""#,
            r#""NULL""#,
            "1767225600000",
            "1767225600000.5",
            "1767225600",
            "20260102",
            "5000",
            "null",
        ],
    ),
    (
        "data",
        &[
            r#"{"n":#}"#,
            r#"{"n":1,"n":2,"id":3,"time":4}"#,
            r#"{"n":1e400}"#,
            r#""{\n\"n\":#}""#,
            r#""eyJuIjoxfQ==""#,
            r#""{no json""#,
            r#"[{"id":"1","source":"/s","type":"T"}]"#,
            r#"null,"data_base64":"eyJuIjoxfQ==""#,
            r#"1,"sequence":"3""#,
            "\r\n7",
        ],
    ),
];

fn odd_event(rng: &mut Rng, number: u64) -> String {
    let mut json = String::from("{\"specversion\":\"1.0\"");
    for (name, values) in ATTRIBUTES {
        let index = if rng.below(2) == 0 { 0 } else { rng.below(values.len() as u64) };
        let value = values[usize::try_from(index).unwrap()].replace('#', &number.to_string());
        match rng.below(8) {
            0 => write!(json, ", \"{name}\" : {value}"),
            1 => write!(json, ",\"\\u00{:x}{}\":{value}", name.as_bytes()[0], &name[1..]),
            _ => write!(json, ",\"{name}\":{value}"),
        }
        .unwrap();
    }
    json + "}"
}

/// Returns the digest of a follower that gets the first `head` events, so many at a time.
fn followed(node: &Node, head: u64, together: u64) -> String {
    let now = Timestamp::from_millis(0);
    let mut mirror = Mirror::new(vec![String::new()], 7, now);
    let mut engine = Engine::default();
    engine.define(&everview_sync::definitions::parse(VIEWS).unwrap()).unwrap();
    let request = mirror.step(now, LinkInput::Tick).open.unwrap();
    let mut frames = node.follow(&request.address).filter(|(name, _, _)| name != "heartbeat");
    for position in 0..=head {
        let (name, id, data) = frames.next().unwrap();
        let name = if name == "message" { "" } else { &name };
        let frame = format!("event: {name}\nid: {id}\ndata: {data}\n\n");
        mirror.step(now, LinkInput::Bytes { request: request.number, bytes: frame.as_bytes() });
        assert_eq!(mirror.link().position().get(), position, "{:?}", mirror.link().problem());
        if position % together == 0 || position == head {
            mirror.apply(&mut engine).unwrap();
        }
        let event = everview_core::json::Json::parse(&data).unwrap();
        assert!(position == 0 || event.get("id").unwrap().as_str().is_some(), "{data}");
    }
    engine.seek(Position::new(head));
    engine.digest().to_string()
}

/// Sends events with a restart in between, and checks that all agree on those that were accepted.
fn check(events: &[String]) -> u64 {
    let mut node = Node::without_definitions();
    assert_eq!(node.put("/definitions", VIEWS).0, 202);
    let mut head = 0;
    for (index, event) in events.iter().enumerate() {
        if index == events.len() / 2 {
            node.restart();
        }
        let (status, answer) = node.post("/events", event);
        assert!(status < 500, "{event}: {answer}");
        head += u64::from(status == 201);
    }
    let digest = |node: &Node| {
        let (status, answer) = node.get(&format!("/views/events?after={head}&at={head}&limit=1"));
        assert_eq!(
            (status, node.get("/readyz").1),
            (200, "ready\n".into()),
            "{answer} {events:#?}"
        );
        node.get("/views").1["digest"].clone()
    };
    let live = digest(&node);
    node.restart();
    assert_eq!(digest(&node), live, "{events:#?}");
    for together in [1, 7, u64::MAX] {
        assert_eq!(Value::from(followed(&node, head, together)), live, "{events:#?}");
    }
    head
}

#[test]
fn every_follower_folds_what_a_node_accepts() {
    let seeds = if std::env::var_os("EVERVIEW_FULL").is_some() { 300 } else { 8 };
    for seed in 0..seeds {
        let mut rng = Rng::new(seed);
        let events: Vec<String> = (0..40).map(|number| odd_event(&mut rng, number)).collect();
        assert!(10 < check(&events), "seed {seed}");
    }
}

#[test]
fn the_first_event_does_not_decide_how_the_others_are_read() {
    let event = |id: u8, more: &str| {
        format!(r#"{{"id":"{id}","source":"/shop","type":"Noted","subject":"o-1",{more}}}"#)
    };
    // A tar archive has these letters at byte 257.
    let before = 257 - event(1, "\"data\":\"m").trim_end_matches('}').len();
    let mustard = format!("\"data\":\"{}mustard\"", " ".repeat(before));
    for first in [r#""data":"5\" disk""#, r#""time":"13/01/2026""#, r#""time":20260113"#, &mustard]
    {
        let later = [r#""time":"01/13/2026""#, r#""time":1767225600000"#];
        let events = [event(1, first), event(2, later[0]), event(3, later[1])];
        assert_eq!(check(&events), 3, "{first}");
    }
}

#[test]
fn a_program_cannot_append_data_that_is_too_deep_for_followers() {
    let everview =
        everview_client::Everview::with_log(everview_node::log::MemoryLog::default()).unwrap();
    let append = |depth: usize| {
        let json = r#"{"id":"1","source":"/shop","type":"Noted"}"#;
        let mut event = everview_core::NewEvent::from_json(json).unwrap();
        event.data = format!("{}1{}", "[".repeat(depth), "]".repeat(depth));
        everview.append([event])
    };

    assert!(append(128).unwrap_err().to_string().contains("nested deeper"));
    append(127).unwrap();
}
