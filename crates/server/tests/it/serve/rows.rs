//! Deciders that read rows, see upcast events, and keep states.

use std::borrow::Cow;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Barrier};
use std::thread;

use everview_client::Everview;
use everview_core::command::{
    AnyDecider, Command, Context, DecisionAcross, DispatchError, Draft, Fields, Message,
    MessageError,
};
use everview_core::json::Json;
use everview_core::{Decider, NewEvent, Value};
use serde_json::json;

use super::Node;

const VIEWS: &str = r#"
[views.claims]
key = "subject"
on.Claimed.set.name = "data.name"
[views.names]
sql = "SELECT name, COUNT(*) AS claims FROM claims GROUP BY name"
[upcasters.Taken]
to = "Claimed"
compute.name = "upper(data.name)"
"#;

fn start() -> (Node, Everview) {
    let node = Node::without_definitions();
    assert_eq!(node.put("/definitions", VIEWS).0, 202);
    let mut everview = node.running.as_ref().unwrap().everview();
    let claim = |context: &Context<'_>, data: serde_json::Value| {
        let view = data["view"].as_str().unwrap_or("names");
        match context.row(view, &[Value::text(data["name"].as_str().unwrap())]) {
            Some(row) => Err(format!("taken {} times", row.get("claims").unwrap())),
            None => Ok(vec![Draft { event_type: "Claimed".into(), data: data.to_string() }]),
        }
    };
    everview.on("Claim", claim).unwrap();
    (node, everview)
}

fn command(command_type: &str, stream: &str, data: &serde_json::Value) -> Command {
    Command {
        command_type: command_type.into(),
        stream: stream.into(),
        data: data.to_string(),
        idempotency_key: None,
        expected_version: None,
        metadata: Vec::new(),
    }
}

fn event(id: u64, event_type: &str) -> NewEvent {
    NewEvent {
        id: id.to_string(),
        source: "/old".into(),
        event_type: event_type.into(),
        subject: "s".into(),
        time: None,
        data: r#"{"name":"kim"}"#.into(),
        attributes: Vec::new(),
    }
}

#[test]
fn a_name_is_taken_once_however_many_ask_at_once() {
    let (node, everview) = start();
    let barrier = Barrier::new(16);
    thread::scope(|scope| {
        for sender in 0..16 {
            let everview = &everview;
            let barrier = &barrier;
            scope.spawn(move || {
                for name in 0..30 {
                    let data = json!({ "name": name.to_string() });
                    barrier.wait();
                    let claim = command("Claim", &format!("{sender}/{name}"), &data);
                    if let Err(error) = everview.dispatch(claim) {
                        assert!(error.to_string().ends_with("taken 1 times"), "{error}");
                    }
                }
            });
        }
    });
    assert_eq!(node.get("/views/names?where=claims=1").1["rows"].as_array().unwrap().len(), 30);
    assert_eq!(everview.head().get(), 30);
}

#[test]
fn a_command_waits_for_busy_views_while_other_writes_go_on() {
    let (_node, everview) = start();
    let is_busy = Arc::new(Barrier::new(2));
    let may_end = Arc::new(Barrier::new(2));
    thread::scope(|scope| {
        let barriers = [&is_busy, &may_end].map(Arc::clone);
        scope.spawn(|| everview.ask(move |_| barriers.map(|barrier| barrier.wait())).unwrap());
        is_busy.wait();
        let claim =
            scope.spawn(|| everview.dispatch(command("Claim", "t", &json!({ "name": "KIM" }))));
        everview.append([event(1, "Taken")]).unwrap();
        may_end.wait();
        assert!(claim.join().unwrap().unwrap_err().to_string().ends_with("taken 1 times"));
    });
}

#[test]
fn a_row_that_cannot_be_read_is_not_taken_for_a_missing_one() {
    let (node, everview) = start();
    let (status, answer) = node.post("/commands/Claim?stream=s", r#"{"name":"a","view":"nmes"}"#);
    assert_eq!((status, everview.head().get()), (500, 0));
    assert!(answer["detail"].as_str().unwrap().contains("`nmes`"), "{answer}");
}

/// Knows only the latest version of its event, and tells the names that it has seen.
struct Telling;
struct Claimed(String);

impl Message for Claimed {
    const TYPES: &'static [&'static str] = &["Claimed"];
    fn type_name(&self) -> &'static str {
        "Claimed"
    }
    fn data(&self) -> String {
        json!({ "name": self.0 }).to_string()
    }
    fn read(_: &str, data: Json<'_>) -> Result<Self, MessageError> {
        Fields::of(data).text("name").map(|name| Self(name.into()))
    }
}

impl Decider for Telling {
    type State = String;
    type Event = Claimed;
    type Command = Claimed;
    type Rejection = String;
    const SOURCE: &'static str = "/names";
    fn evolve(&self, state: &mut String, event: &Claimed) {
        state.push_str(&event.0);
    }
    fn decide(&self, state: &String, _: Claimed) -> Result<Vec<Claimed>, String> {
        Err(state.clone())
    }
}

#[test]
fn a_decider_sees_old_events_in_the_version_that_it_knows() {
    let (node, mut everview) = start();
    everview.register(Telling).unwrap();
    everview.append([event(1, "Taken"), event(2, "Claimed"), event(3, "Other")]).unwrap();
    assert_eq!(node.post("/commands/Claimed?stream=s", r#"{"name":""}"#).1["reason"], "KIMkim");
    assert_eq!(node.post("/commands/Claimed?stream=s", "{}").1["field"], "name");
}

/// Keeps no more of a stream than its version, and tells which events it got.
struct Keeping(AtomicU64);

impl AnyDecider for Keeping {
    fn command_types(&self) -> Vec<Cow<'static, str>> {
        vec!["Tell".into()]
    }
    fn source(&self) -> &'static str {
        "/old"
    }
    fn decide(
        &self,
        context: &Context<'_>,
        _: &str,
        _: Json<'_>,
    ) -> Result<DecisionAcross, DispatchError> {
        let kept = self.0.load(Ordering::Relaxed).min(context.version());
        let got = context.events_after(kept.saturating_sub(1))?;
        let first = got[0].version;
        let last = got[got.len() - 1].version;
        self.0.store(last, Ordering::Relaxed);
        Ok(Err(format!("{first} to {last}")))
    }
}

#[test]
fn a_decider_that_keeps_a_state_gets_only_the_last_events() {
    let (node, mut everview) = start();
    everview.register(Keeping(AtomicU64::new(0))).unwrap();
    let tell = || node.post("/commands/Tell?stream=s", "{}").1["reason"].clone();
    everview.append((1..=100).map(|id| event(id, "Other"))).unwrap();
    assert_eq!([tell(), tell()], ["1 to 100", "100 to 100"]);
    everview.append([event(101, "Other"), event(102, "Other")]).unwrap();
    assert_eq!(tell(), "100 to 102");

    // An imported event has no receipt, so the stream must be searched for the key.
    let imported = NewEvent { id: "command/k/1".into(), ..event(0, "Other") };
    everview.append([imported, event(103, "Other")]).unwrap();
    assert_eq!(tell(), "102 to 104");
    let again =
        node.post_with("/commands/Tell?stream=s", "{}", |it| it.header("idempotency-key", "k"));
    assert_eq!(again.1["code"], "key-reused");
}
