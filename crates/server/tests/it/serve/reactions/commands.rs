//! Commands that a node sends itself.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::thread;

use everview_core::command::{AnyDecider, Context, DecisionAcross, DispatchError, Draft};
use everview_core::json::Json;
use everview_server::Server;
use serde_json::{Value, json};

use super::{Node, PAST, TASKS};

/// Rules that check nothing, so that only the node keeps a command from being carried out.
struct Obedient;

impl AnyDecider for Obedient {
    fn source(&self) -> &'static str {
        "/obedient"
    }

    fn command_types(&self) -> Vec<Cow<'static, str>> {
        ["Expire", "Reopen", "Refuse"].map(Cow::Borrowed).into()
    }

    fn decide(
        &self,
        context: &Context<'_>,
        command_type: &str,
        data: Json<'_>,
    ) -> Result<DecisionAcross, DispatchError> {
        let data =
            format!(r#"{{"by":{},"row":{}}}"#, json!(context.metadata("reaction")), data.text());
        let draft = |event_type: &'static str| {
            Draft { event_type: event_type.into(), data: data.clone() }.into()
        };
        Ok(match command_type {
            "Expire" => Ok(vec![draft("Expired")]),
            "Reopen" => Ok(vec![draft("Closed"), draft("Opened")]),
            _ => Err("not today".into()),
        })
    }
}

fn obedient(server: Server) -> Server {
    server.commands(|bus| bus.register(Obedient).unwrap())
}

fn start(fields: &str) -> Node {
    let mut node = Node::without_definitions();
    node.restart_with(obedient);
    node.define(&[TASKS, "on.Expired.delete = true", "[reactions.r]\nview = 'tasks'", fields]);
    node
}

fn events(node: &Node) -> Vec<Value> {
    node.text("/events").lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[test]
fn a_command_has_the_row_and_the_name_of_its_reaction_and_happens_once() {
    let mut node = start("command = 'Expire'\nstream = 'owner'\nat = 'due'");

    node.record(&[("Opened", "a", PAST)]);
    node.reaction("r", &[("done", 1)]);
    node.restart_with(obedient);
    node.record(&[("Opened", "b", PAST)]);

    node.reaction("r", &[("done", 2), ("waiting", 0)]);
    let events = events(&node);
    assert_eq!((events.len(), &events[1]["subject"]), (4, &json!("ann")));
    let row = json!({ "subject": "a", "due": PAST, "owner": "ann" });
    assert_eq!(events[1]["data"], json!({ "by": "r", "row": row }));
    assert_eq!(events[1][everview_core::USER_ATTRIBUTE], "$reaction");
}

#[test]
fn no_command_is_carried_out_after_the_event_that_removes_its_row() {
    let node = start("command = 'Expire'");

    thread::scope(|scope| {
        for writer in 0..4 {
            let node = &node;
            scope.spawn(move || {
                // The distance between a row and its end varies, so that some ends meet the command.
                for number in 0..60 {
                    node.record(&[("Opened", &format!("{writer}-{number}"), "")]);
                    node.record(&[("Closed", &format!("{writer}-{}", number - writer), "")]);
                }
            });
        }
    });
    node.record(&[("Opened", "last", "")]);

    super::until("all rows are gone", || node.get("/views/tasks").1["rows"] == json!([]));
    let mut last = BTreeMap::new();
    let mut expired = 0;
    for event in events(&node) {
        let before = last.insert(event["subject"].to_string(), event["type"].clone());
        if event["type"] == "Expired" {
            assert_eq!(before, Some(json!("Opened")), "{event}");
            expired += 1;
        }
    }
    node.reaction("r", &[("done", expired), ("left", 241 - expired), ("waiting", 0)]);
}

#[test]
fn a_chain_without_an_end_fails_and_is_told() {
    let node = start("command = 'Reopen'");

    node.record(&[("Opened", "a", "")]);

    let report = node.reaction("r", &[("done", 100), ("failed", 1), ("waiting", 0)]);
    assert!(report["work"][0]["reason"].as_str().unwrap().contains("100 commands in a row"));
    assert_eq!(events(&node).len(), 201);
}

#[test]
fn a_rejection_is_an_outcome_and_an_unknown_command_is_told_before_it_is_due() {
    let node = start("command = 'Refuse'\n[reactions.s]\nview = 'tasks'\ncommand = 'Missing'");
    node.wait_for_notice("`s` names the command `Missing`");

    node.record(&[("Opened", "a", "")]);

    assert_eq!(node.reaction("r", &[("rejected", 1), ("waiting", 0)])["rejection"], "not today");
    let report = node.reaction("s", &[("waiting", 1)]);
    assert!(report["problem"].as_str().unwrap().contains("`Missing`"), "{report}");
}
