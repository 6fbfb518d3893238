//! A client on a made-up clock, whose requests the tests answer.

mod backend;
mod backoff;
mod blocks;
mod chunks;
mod commands;
mod persistence;
mod phases;
mod projectors;
mod snapshots;
mod table_cache;
mod transactions;

use everview_cluster::{History, Lineage, Role, Term};
use everview_core::{Command, Digest, Epoch, Outcome};

use super::*;
use crate::definitions::{self, ANY_STREAM};
use crate::wire::{Frame, NodeHeartbeat};

const STREAM: &str = "content-type: text/event-stream";

struct Driver {
    client: Client,
    engine: Engine,
    now: i64,
    /// The requests that are under way, and all with their times.
    open: Vec<Fetch>,
    asked: Vec<(i64, Fetch)>,
    /// The other outputs.
    told: Vec<ClientOutput>,
}

impl Driver {
    fn new(addresses: &[&str], seed: u64) -> Self {
        let mut target = Target::nodes(addresses.iter().map(|it| (*it).to_owned()).collect());
        target.may_be_other = addresses == ["http://a/events"];
        Self::of(target, seed)
    }

    fn of(target: Target, seed: u64) -> Self {
        let client = Client::new(target, seed, Timestamp::from_millis(0));
        let open = Vec::new();
        let asked = Vec::new();
        let told = Vec::new();
        let mut driver = Self { client, engine: Engine::default(), now: 0, open, asked, told };
        driver.step(ClientInput::Tick);
        driver
    }

    /// Returns a client that follows the first of these nodes, whose log is empty.
    fn following(addresses: &[&str], seed: u64) -> Self {
        let mut driver = Self::new(addresses, seed);
        driver.find(0);
        driver.stream(&introduction());
        driver
    }

    fn find(&mut self, position: u64) {
        self.answer("/cluster", 200, "", "{}");
        self.answer("/definitions", 200, "", ANY_STREAM);
        self.answer("/views", 200, "", &format!("{{\"position\":{position}}}"));
    }

    fn step(&mut self, input: ClientInput<'_>) {
        self.client.step(Timestamp::from_millis(self.now), input);
        while self.client.has_news() {
            self.client.apply(&mut self.engine).unwrap();
            self.engine.seek(self.engine.head());
        }
        self.client.compare(&self.engine);
        while let Some(output) = self.client.next_output() {
            match output {
                ClientOutput::Fetch(fetch) => {
                    self.asked.push((self.now, fetch.clone()));
                    self.open.push(fetch.clone());
                    self.step(ClientInput::Sent { request: fetch.request });
                }
                ClientOutput::Abort(request) => self.open.retain(|it| it.request != request),
                ClientOutput::Opened { definitions, .. } | ClientOutput::Redefined(definitions) => {
                    self.engine.define(&definitions::parse(&definitions).unwrap()).unwrap();
                }
                output => self.told.push(output),
            }
        }
    }

    /// Lets time pass, with a step whenever the client asks for one.
    fn wait(&mut self, millis: i64) {
        let end = self.now + millis;
        while self.client.until().millis() <= end {
            assert!(self.now < self.client.until().millis(), "it asks for steps without a pause");
            self.now = self.client.until().millis();
            self.step(ClientInput::Tick);
        }
        self.now = end;
    }

    /// Lets time pass until there is a request for a path, and returns its number.
    fn request(&mut self, path: &str) -> u64 {
        for _ in 0..100 {
            if let Some(fetch) = self.open.iter().find(|fetch| fetch.address.contains(path)) {
                return fetch.request;
            }
            self.wait(self.client.until().millis() - self.now);
        }
        panic!("there is no request for {path}");
    }

    fn begin(&mut self, path: &str, status: u16, headers: &str) -> u64 {
        let request = self.request(path);
        self.step(ClientInput::Head { request, head: AnswerHead { status, headers } });
        request
    }

    fn answer(&mut self, path: &str, status: u16, headers: &str, body: &str) {
        let request = self.begin(path, status, headers);
        self.step(ClientInput::Bytes { request, bytes: body.as_bytes() });
        self.open.retain(|fetch| fetch.request != request);
        self.step(ClientInput::End { request, error: None });
    }

    fn lose(&mut self, path: &str) {
        let request = self.request(path);
        self.open.retain(|fetch| fetch.request != request);
        self.step(ClientInput::End { request, error: Some("no route") });
    }

    /// Begins the answer to the request for events.
    fn stream(&mut self, text: &str) {
        self.begin("/events", 200, STREAM);
        self.more(text);
    }

    fn more(&mut self, text: &str) {
        let request = self.request("/events");
        self.step(ClientInput::Bytes { request, bytes: text.as_bytes() });
    }

    /// Lets time pass with heartbeats that have a digest of the views.
    fn beat(&mut self, millis: i64, digest: Digest) {
        for _ in 0..millis / 500 {
            self.wait(500);
            self.more(&heartbeat(self.client.position().get(), digest, NodeHeartbeat::default()));
        }
    }

    /// Answers the check before a command. Returns true if the command may leave.
    fn passes_check(&mut self, headers: &str) -> bool {
        let request = self.request("/commands");
        self.step(ClientInput::Checked { request, head: AnswerHead { status: 200, headers } });
        self.open.iter().any(|it| it.request == request && it.check.is_some())
    }

    fn send(&mut self, ticket: u64) {
        self.send_with(ticket, "{}");
    }

    fn send_with(&mut self, ticket: u64, data: &str) {
        let command = Command {
            command_type: "Add".into(),
            stream: format!("s/{ticket}"),
            data: data.into(),
            idempotency_key: Some(format!("k-{ticket}")),
            expected_version: None,
            metadata: Vec::new(),
        };
        self.step(ClientInput::Send { ticket, command: Some(&command) });
    }

    fn times(&self, path: &str) -> Vec<i64> {
        self.asked.iter().filter(|(_, it)| it.address.contains(path)).map(|(at, _)| *at).collect()
    }

    fn decided(&self) -> Vec<(u64, Result<Outcome, String>)> {
        let decided = self.told.iter().filter_map(|output| match output.clone() {
            ClientOutput::Decided { ticket, outcome } => {
                Some((ticket, outcome.map_err(|it| it.code)))
            }
            _ => None,
        });
        decided.collect()
    }
}

fn written(frame: &Frame) -> String {
    let mut text = String::new();
    frame.write(&mut text);
    text
}

fn history() -> History {
    let term = Term { lineage: Lineage::new(7), epoch: Epoch::new(1), first: Position::new(1) };
    [term].into_iter().collect()
}

fn introduction() -> String {
    written(&Frame::Continue { epoch: Epoch::new(1), history: history(), event_id: None })
}

fn event(position: u64) -> String {
    let json = format!(r#"{{"specversion":"1.0","id":"{position}","source":"/s","type":"T"}}"#);
    written(&Frame::Event { lineage: Lineage::new(7), position: Position::new(position), json })
}

/// Returns a heartbeat that has the optional fields of the given one.
fn heartbeat(head: u64, digest: Digest, mut heartbeat: NodeHeartbeat) -> String {
    heartbeat.node = "A".into();
    heartbeat.role = Role::Leader;
    heartbeat.epoch = Epoch::new(1);
    heartbeat.lineage = Lineage::new(7);
    heartbeat.head = Position::new(head);
    heartbeat.position = heartbeat.head;
    heartbeat.digest = digest;
    let mut text = String::new();
    Frame::Heartbeat(heartbeat).write(&mut text);
    text
}

fn problem(code: &str) -> String {
    format!(r#"{{"type":"urn:everview:problem:{code}","code":"{code}"}}"#)
}

fn accepted(position: u64) -> String {
    format!(r#"{{"outcome":"accepted","positions":[{position}],"version":1}}"#)
}

#[test]
fn an_address_keeps_its_prefix_and_its_filter_or_is_refused() {
    for (given, asked) in [
        ("https://a/log/", "https://a/log/events?after=0"),
        ("https://a/events", "https://a/events/events?after=0"),
        ("http://a/log/streams/x%2Fy/events", "http://a/log/streams/x%2Fy/events?after=0"),
        ("http://a/events?type=A,B&heartbeat=9", "http://a/events?type=A,B&after=0"),
        ("http://a/?stream=x&after=0", "http://a/events?stream=x&after=0"),
    ] {
        let mut driver = Driver::new(&[given], 1);
        while driver.client.link().is_none() {
            driver.answer("", 200, "", ANY_STREAM);
        }
        assert_eq!(driver.open[0].address, asked);
    }
    for given in [
        &["http://a/events?after=9"][..],
        &["http://a?typ=A"],
        &["http://a?type=A", "http://b"],
        &["a"],
        &[],
    ] {
        let told = Driver::new(given, 1).told;
        assert!(matches!(&told[..], [ClientOutput::Failed(it)] if it.code == "argument-invalid"));
    }
}

#[test]
fn a_part_of_the_log_has_no_gaps_and_resumes_and_rewinds_by_the_positions_of_the_node() {
    let mut driver = Driver::new(&["http://a/streams/x/events"], 1);
    driver.answer("/cluster", 403, "", "");
    driver.answer("/definitions", 200, "", ANY_STREAM);
    let sent = |last| NodeHeartbeat { sent: Some(Position::new(last)), ..NodeHeartbeat::default() };
    driver.stream(
        &(introduction() + &heartbeat(9, Digest::default(), sent(0)) + &event(3) + &event(7)),
    );
    assert_eq!((driver.client.phase(), driver.engine.head().get()), (Phase::Loading, 2));
    driver.more(&heartbeat(9, Digest::default(), sent(9)));
    assert_eq!((driver.client.phase(), driver.client.position().get()), (Phase::Following, 7));

    driver.lose("/events");
    driver.request("7.9");
    let epoch = Epoch::new(1);
    let position = Position::new(5);
    driver.stream(&written(&Frame::Rewind { epoch, history: history(), position }));
    assert_eq!((driver.engine.head().get(), driver.client.position().get()), (1, 3));
}

#[test]
fn commands_go_one_by_one_and_end_when_their_events_have_arrived() {
    let mut driver = Driver::following(&["http://a", "http://b"], 1);
    (1..=4).for_each(|ticket| driver.send(ticket));
    driver.step(ClientInput::Cancel { ticket: 3 });
    driver.answer("a/commands/Add?stream=s%2F1", 307, "", "");
    driver.lose("b/commands");
    // A portal of a hotel answers.
    driver.answer("a/commands", 200, "", "<html>");
    assert!(driver.times("s%2F2").is_empty());
    driver.answer("b/commands/Add?stream=s%2F1", 200, "", &accepted(1));
    driver.answer("b/commands/Add?stream=s%2F2", 500, "", &problem("command-undecided"));
    assert_eq!(driver.decided(), [(2, Err("command-undecided".into()))]);

    driver.more(&event(1));
    driver.step(ClientInput::Close { problem: None });
    let outcome = Outcome::Accepted { positions: vec![Position::new(1)], version: 1 };
    assert_eq!(driver.decided()[1..], [(1, Ok(outcome)), (4, Err("closed".into()))]);
    assert!(driver.times("s%2F3").is_empty());
}

#[test]
fn a_command_whose_events_the_log_has_lost_is_sent_again() {
    let mut driver = Driver::following(&["http://a"], 1);
    driver.send(1);
    driver.answer("/commands", 200, "", &accepted(5));
    driver.beat(1_500, driver.engine.digest());
    assert_eq!(driver.client.problem().unwrap(), "a command waits: its events have not arrived");
    driver.beat(1_000, driver.engine.digest());
    driver.answer("/commands", 200, "", &accepted(1));
    driver.more(&event(1));
    assert_eq!(driver.decided().len(), 1);
}

#[test]
fn rows_that_differ_are_loaded_anew_once_and_not_while_the_node_builds_views() {
    let mut driver = Driver::following(&["http://a"], 1);
    driver.more(&event(1));
    let views = |building| format!(r#"{{"building":{building},"views":[{{}},{{}}]}}"#);
    driver.differ(&views("{}"));
    assert_eq!(driver.client.phase(), Phase::Following);
    driver.differ(&views("null"));
    assert_eq!((driver.client.status(), driver.engine.head().get()), (Status::Reconnecting, 0));
    driver.stream(&(introduction() + &event(1)));
    driver.differ(&views("null"));
    assert!(driver.client.problem().unwrap().ends_with("also after loading its log anew"));
    driver.beat(500, driver.engine.digest());
    assert_eq!((driver.client.status(), driver.client.problem()), (Status::Live, None));
}

#[test]
fn a_node_that_does_not_know_its_digest_raises_no_doubt() {
    let mut driver = Driver::following(&["http://a"], 1);
    driver.more(&event(1));
    driver.beat(10_000, Digest::default());
    assert!(!driver.open.iter().any(|fetch| fetch.address.ends_with("/definitions")));
    assert_eq!((driver.client.check(), driver.client.problem()), (None, None));
}

impl Driver {
    /// Sends another digest until the client asks for `/views`, and answers that.
    fn differ(&mut self, views: &str) {
        while !self.open.iter().any(|fetch| fetch.address.ends_with("/views")) {
            assert!(self.now < 60_000);
            self.beat(500, Digest::of(b"other"));
            if self.open.iter().any(|fetch| fetch.address.ends_with("/definitions")) {
                self.answer("/definitions", 200, "", ANY_STREAM);
            }
        }
        self.answer("/views", 200, "", views);
    }
}
