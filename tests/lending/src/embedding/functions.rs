//! Reactions that call async functions.

use std::collections::BTreeMap;
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use everview::prelude::*;
use everview::server::{ReactionCall, ReactionError, Running};
use serde_json::{Value as Json, json};
use tempfile::TempDir;

use super::{TIMEOUT, eventually, get};

const DEFINITIONS: &str = "[views]\n[reactions.ship]\nview = 'parcels'\npost = 'rust:ship'\n";
const WITH_COMMANDS: &str = "attempts = 2\non_response = 'Report'\non_failure = 'Report'";

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, Message)]
struct Parcel {
    label: String,
    books: Vec<String>,
    fees: BTreeMap<String, Decimal>,
}

fn server(folder: &TempDir, fields: &str) -> Server {
    let parcels = Projection::new().on_event(|row: &mut Parcel, parcel: Parcel| *row = parcel);
    let server = super::server(folder).domain(Domain::new().project("parcels", parcels));
    server.first_definitions([DEFINITIONS, fields].concat())
}

fn pack(node: &Running, label: &str) -> Parcel {
    let fees = BTreeMap::from([("postage".into(), "4.95".parse().unwrap())]);
    let parcel = Parcel { label: label.into(), books: vec!["Emma".into(), "[]".into()], fees };
    node.everview().append([NewEvent::new("/tests", label, label, &parcel)]).unwrap();
    parcel
}

/// Returns the data of the commands of `on_response` and `on_failure`.
fn reports(node: &Running) -> Receiver<Json> {
    let (sender, reports) = channel();
    let decide = move |_: &Context<'_>, data: Json| {
        sender.send(data).unwrap();
        Ok(vec![Draft::named("Reported", &1)])
    };
    node.everview().on("Report", decide).unwrap();
    reports
}

fn listed(node: &Running) -> Json {
    serde_json::from_str::<Json>(&get(node, "/reactions").1).unwrap()["reactions"][0].take()
}

#[test]
fn a_panic_costs_one_attempt_and_the_result_of_the_next_reaches_the_rules() {
    let folder = TempDir::new().unwrap();
    let (sender, calls) = channel();
    let ship = move |parcel: Parcel, call: ReactionCall| {
        sender.send((parcel.clone(), call.id, call.attempt)).unwrap();
        assert_ne!(call.attempt, 1);
        async move { Ok(parcel.books) }
    };
    let node = server(&folder, WITH_COMMANDS).reaction_function("ship", ship).start().unwrap();
    let reports = reports(&node);

    let parcel = pack(&node, "a");

    assert_eq!(reports.recv_timeout(TIMEOUT).unwrap()["body"], json!(["Emma", "[]"]));
    eventually(|| listed(&node)["done"] == 1);
    let calls: Vec<_> = calls.try_iter().collect();
    assert_eq!(calls, [1, 2].map(|attempt| (parcel.clone(), calls[0].1.clone(), attempt)));
    assert_eq!(get(&node, "/readyz").0, 200);
}

#[test]
fn a_repeated_call_has_the_row_of_the_first() {
    let folder = TempDir::new().unwrap();
    let (sender, calls) = channel();
    let is_changed = Arc::new(OnceLock::new());
    let changed = Arc::clone(&is_changed);
    let ship = move |parcel: Parcel, _: ReactionCall| {
        sender.send(parcel).unwrap();
        changed.wait();
        async { Err::<(), _>("the line is down".into()) }
    };
    let node = server(&folder, "").reaction_function("ship", ship).start().unwrap();
    let parcel = pack(&node, "a");
    calls.recv_timeout(TIMEOUT).unwrap();

    let emptied = NewEvent::new("/tests", "a", "a", &Parcel::default());
    node.everview().append([NewEvent { id: "again".into(), ..emptied }]).unwrap();
    is_changed.set(()).unwrap();

    assert_eq!(calls.recv_timeout(TIMEOUT).unwrap(), parcel);
}

#[test]
fn each_kind_of_final_failure_reaches_the_rules_with_its_reason() {
    async fn ship(parcel: Parcel, call: ReactionCall) -> Result<(), ReactionError> {
        let reason = format!("attempt {}", call.attempt);
        match &*parcel.label {
            "error" => Err(std::io::Error::other(reason).into()),
            "permanent" => Err(ReactionError::permanent(reason)),
            "panic" => panic!("{reason}"),
            "pending" => std::future::pending().await,
            _ => loop {
                std::thread::park();
            },
        }
    }
    let folder = TempDir::new().unwrap();
    let server = server(&folder, WITH_COMMANDS).webhook_timeout(Duration::from_secs(2));
    let node = server.reaction_function("ship", ship).start().unwrap();
    let reports = reports(&node);
    let expected = BTreeMap::from([
        ("error", "attempt 2"),
        ("permanent", "attempt 1"),
        ("panic", "the function panicked: attempt 2"),
        ("pending", "the function did not end within 2s"),
        ("blocked", "the function did not end within 2s"),
    ]);

    for label in expected.keys() {
        pack(&node, label);
    }

    for _ in 0..expected.len() {
        let report = reports.recv_timeout(TIMEOUT).unwrap();
        assert_eq!(report["reason"], expected[report["row"]["label"].as_str().unwrap()]);
    }
    eventually(|| listed(&node)["rejected"] == expected.len());
}

#[test]
fn throttling_pauses_and_uses_up_no_attempt() {
    let folder = TempDir::new().unwrap();
    let (sender, calls) = channel();
    let ship = move |_: Parcel, call: ReactionCall| {
        sender.send((Instant::now(), call.attempt)).unwrap();
        async { Err::<(), _>(ReactionError::throttled("busy", Duration::from_secs(2))) }
    };
    let node = server(&folder, "attempts = 1").reaction_function("ship", ship).start().unwrap();

    pack(&node, "a");

    let [(first, _), (second, attempt)] = [(); 2].map(|()| calls.recv_timeout(TIMEOUT).unwrap());
    assert!(Duration::from_millis(1_900) < second - first);
    assert_eq!(attempt, 1);
}

#[test]
fn work_keeps_its_id_through_a_missing_function_and_a_stop_and_stays_done() {
    let folder = TempDir::new().unwrap();
    let (sender, ids) = channel();
    let start = |name: &str, hangs: bool| {
        let sender = sender.clone();
        let ship = move |_: Parcel, call: ReactionCall| {
            sender.send(call.id).unwrap();
            async move { if hangs { std::future::pending().await } else { Ok(()) } }
        };
        server(&folder, "").reaction_function(name, ship).start().unwrap()
    };
    let node = start("shop", false);
    pack(&node, "a");
    eventually(|| listed(&node)["waiting"] == 1);
    eventually(|| get(&node, "/views").1.contains("no Rust function `ship`"));
    let waiting = listed(&node);
    assert_eq!(
        waiting["problem"],
        "the node has no Rust function `ship`: add it with `Server::reaction_function`. It has: shop"
    );
    node.stop();

    for hangs in [true, false] {
        let node = start("ship", hangs);
        assert_eq!(waiting["work"][0]["id"], ids.recv_timeout(TIMEOUT).unwrap());
        eventually(|| hangs || listed(&node)["done"] == 1);
        node.stop();
    }

    let node = start("ship", false);
    pack(&node, "b");
    eventually(|| listed(&node)["done"] == 2);
    assert_eq!(ids.try_iter().count(), 1);
}

#[test]
fn definitions_and_rows_that_do_not_fit_a_function_are_named() {
    let folder = TempDir::new().unwrap();
    let ship = async |_: BTreeMap<String, bool>, _| Ok(());
    let node = server(&folder, "").reaction_function("ship", ship).start().unwrap();
    let refusal = |text: String| node.everview().define_toml(&text).unwrap_err().to_string();

    assert!(refusal(DEFINITIONS.replace(":ship", ":sail")).contains("no Rust function `sail`"));
    assert!(refusal(format!("{DEFINITIONS}method = 'PUT'")).contains("reactions.ship.method"));
    pack(&node, "a");
    eventually(|| listed(&node)["failed"] == 1);
    assert!(listed(&node)["work"][0]["reason"].as_str().unwrap().starts_with("the row is no `"));
}

#[test]
fn a_function_may_hold_and_read_its_own_node() {
    let folder = TempDir::new().unwrap();
    let handle = Arc::new(OnceLock::<Everview>::new());
    let shared = Arc::clone(&handle);
    let ship = move |parcel: Parcel, _| {
        let everview = shared.wait().clone();
        async move { Ok(everview.view("parcels")?.get(&parcel.label)?.to::<Parcel>()?) }
    };
    let node = server(&folder, "").reaction_function("ship", ship).start().unwrap();
    handle.set(node.everview()).unwrap();
    drop(handle);

    pack(&node, "a");

    eventually(|| listed(&node)["done"] == 1);
    node.stop();
    eventually(|| Everview::open(folder.path().join("log")).is_ok());
}
