//! Following a server: applies the client's events to the engine, and reports the connection's
//! health and interruptions to the page.
//!
//! `copy` decides when the tab loads the log, when its engine takes over from the node, and when
//! the browser stores the log.

mod copy;

use std::collections::BTreeMap;

use everview_core::command::RejectionReason;
use everview_core::json::Json;
use everview_core::{DefineError, Engine, Limits, Outcome, Position, Timestamp};
use everview_protocol::inquiry::question::LogHead;
use everview_protocol::session::{
    CaughtUp, CommandOutcome, CommandResult, Condition, ConnectionState, DigestCheck, KnownCommand,
    KnownField, NodeReport, Reply, Source, Update, WorkerMessage,
};
use everview_sync::client::{Client, ClientError, ClientInput, ClientOutput, Phase, Status};
use everview_sync::definitions::{self, DefinitionsError};
use everview_sync::wire::{Link, NodeHeartbeat};

use super::Session;
use super::mode::SessionMode;
use super::remote::RemoteLog;
use crate::worker::cluster::LogUpdate;
use crate::worker::opening::{LIMITS, OpenedLog, OpeningError};
use crate::worker::saved_session::ReadReport;
use crate::worker::workspace::Workspace;
use copy::LogCopy;

/// The shortest interruption that is reported, in milliseconds.
const NOTICEABLE: i64 = 1_000;

/// The time after an interruption until the reported head of the server's log is up to date, in
/// milliseconds.
const SETTLED: i64 = 1_000;

/// The time for which the end of an interruption is reported, in milliseconds.
const RECOVERY_NOTICE_MS: i64 = 20_000;

/// The state of the connection to a server, as it is reported to the page.
pub(super) struct FollowedServer {
    /// The number of the opening that it came from.
    opening: u32,
    state: ConnectionState,
    reported: Option<ConnectionState>,
    /// The time at which the page moved on from another node.
    moved: Option<Timestamp>,
    /// The current interruption.
    lost: Option<Interruption>,
    /// The time at which the last interruption ended.
    caught_up: Option<Timestamp>,
    /// The position of the last event.
    position: u64,
    /// For each command that waits, that position when it was sent.
    sent: BTreeMap<u32, u64>,
    /// The text of the server's definitions.
    definitions: String,
    /// True if the node answers in place of the engine when it is asked to.
    can_inquire: bool,
    /// The node's state, while it does so.
    pub(super) remote: Option<RemoteLog>,
    copy: LogCopy,
}

/// An interruption.
struct Interruption {
    since: Timestamp,
    /// The last position before the interruption, or an earlier one after a rewind.
    head: Position,
    rewound: Option<Position>,
    /// The time at which the server was heard again.
    back: Option<Timestamp>,
}

/// The reason why a server cannot be followed.
#[derive(Debug, thiserror::Error)]
pub(in crate::worker) enum FollowError {
    /// The definitions of its views cannot be read.
    #[error("its definitions are not understood: {0}")]
    Parse(#[from] DefinitionsError),
    /// Its views cannot be defined here.
    #[error("its views cannot be defined: {0}")]
    Define(#[from] DefineError),
}

impl Session {
    /// Opens the log of a server, given the definitions of its views and its list of commands.
    /// [`Session::apply_server_updates`] adds the events. With the URL of a node and its head, that node
    /// answers until they are there.
    ///
    /// # Errors
    ///
    /// Returns an error if its views cannot be defined here.
    pub(in crate::worker) fn follow_server(
        &mut self,
        url: &str,
        definitions: String,
        commands: &str,
        opening: u32,
        head: Option<(String, LogHead)>,
        now: Timestamp,
    ) -> Result<(), FollowError> {
        let mut engine = blank_engine();
        // A key for some views gets no definitions, and never any events.
        if head.as_ref().is_none_or(|(_, head)| head.node.is_some()) {
            let definitions = definitions::parse(&definitions)?;
            engine.expect_server_views(&definitions);
            engine.define(&definitions)?;
        }
        let source = Source::Server { url: url.into() };
        self.open(OpenedLog {
            source,
            engine,
            definitions: definitions.clone(),
            workspace: Workspace::default(),
            forks: Vec::new(),
            is_stored: false,
            report: ReadReport::default(),
        });
        let remote = head.map(|(node, head)| RemoteLog::new(node, head, now));
        let state = ConnectionState {
            url: url.into(),
            moved_from: None,
            condition: Condition::Reconnecting,
            heard_ms: 0,
            silent_s: 0,
            is_complete: false,
            progress: None,
            caught_up: None,
            problem: None,
            node: None,
            commands: known_commands(commands),
            check: None,
            nodes: Vec::new(),
            absence: None,
        };
        self.mode = SessionMode::Server(Box::new(FollowedServer {
            opening,
            state,
            reported: None,
            moved: None,
            lost: None,
            caught_up: None,
            position: 0,
            sent: BTreeMap::new(),
            definitions,
            can_inquire: remote.is_some(),
            copy: LogCopy::new(remote.as_ref().map(|remote| remote.end().get()), now),
            remote,
        }));
        if self.mode.remote().is_none() {
            let absent = self.fork_set.root().absent_views().to_vec();
            self.report_missing_views(&absent);
        }
        Ok(())
    }

    /// Returns true if the server's log from this opening is still open.
    pub(in crate::worker) fn is_following_server(&self, opening: u32) -> bool {
        self.mode.server().is_some_and(|server| server.opening == opening)
    }

    /// Applies the updates of a client after a step at `now`. `date` is the time since 1970.
    pub(in crate::worker) fn apply_server_updates(
        &mut self,
        client: &mut Client,
        now: Timestamp,
        date: Timestamp,
    ) {
        let mut rewound = None;
        while client.has_news() && client.phase() != Phase::Closed {
            let engine = self.fork_set.root_mut();
            let base = engine.log().earliest();
            let position = engine.position();
            let stopped = match client.apply(engine) {
                Ok(mirrored) => {
                    rewound = rewound.into_iter().chain(mirrored.rewound).min();
                    let events = engine.head().get();
                    let news = mirrored.rewound.map_or(LogUpdate::Events, LogUpdate::Rewind);
                    // Streams enter and leave before the playhead, which has stayed at its event.
                    let has_moved = mirrored.rewound.is_some() && client.identity().has_slice;
                    let position = if has_moved { engine.position() } else { position };
                    self.hand_back(client, now);
                    let kept = self.follow_log(base, position, news);
                    if kept.is_err() && self.mode.remote().is_some() {
                        self.overflow(client);
                        break;
                    }
                    kept.err().map(|bytes| OpeningError::Full { events, bytes }.to_string())
                }
                Err(error) => Some(error.to_string()),
            };
            if stopped.is_some() {
                client.step(now, ClientInput::Close { problem: stopped.as_deref() });
            }
        }
        client.compare(self.fork_set.root());
        self.hand_back(client, now);
        self.tend_copy(client, rewound, now);
        self.poll_node(now);
        let absence = self.absence();
        let Some(server) = self.mode.server_mut() else { return };
        server.state.absence = absence;
        if let Some(link) = client.link().filter(|link| link.addresses() != server.state.nodes) {
            server.state.nodes = link.addresses().to_vec();
        }
        server.note_rewind(rewound);
        if let Some(remote) = server.remote.take() {
            server.note_remote(&remote, now, date);
            server.remote = Some(remote);
        } else {
            server.note_state(client, now, date);
            server.note_interruption(client, self.fork_set.root().head(), now);
        }
        let is_old =
            |at: Option<Timestamp>| at.is_none_or(|at| RECOVERY_NOTICE_MS < now.millis_since(at));
        server.state.caught_up.take_if(|_| is_old(server.caught_up));
        server.state.moved_from.take_if(|_| is_old(server.moved));
    }

    /// Carries out an output of the client that needs no network.
    pub(in crate::worker) fn receive_output(&mut self, output: ClientOutput) {
        match output {
            // If they cannot be built here, the client notices that the views differ.
            ClientOutput::Redefined(text) => {
                if let Some(server) = self.mode.server_mut() {
                    server.definitions.clone_from(&text);
                }
                self.define_as_server(text);
            }
            ClientOutput::Decided { ticket, outcome } => {
                let Ok(id) = u32::try_from(ticket) else { return };
                let head = self.mode.server_mut().and_then(|server| server.sent.remove(&id));
                let result = result(outcome, head.unwrap_or_default());
                self.reply(id, Reply::Command(CommandOutcome { node: None, result }));
            }
            _ => {}
        }
    }

    /// Builds the views of the server's definitions, except those that need its views in Rust.
    fn define_as_server(&mut self, text: String) {
        if let Ok(definitions) = definitions::parse(&text) {
            self.fork_set.root_mut().expect_server_views(&definitions);
        }
        self.note_given_definitions(&text);
        self.define(text);
    }

    /// Sends the state of the connection to the page if it has changed.
    pub(super) fn send_connection(&mut self) {
        let Some(server) = self.mode.server_mut() else { return };
        if server.reported.as_ref() != Some(&server.state) {
            self.outbox
                .push(WorkerMessage::Update(Update::Connection(Box::new(server.state.clone()))));
            server.reported = Some(server.state.clone());
        }
    }
}

impl Interruption {
    /// Returns the report of its end, if it was long enough or rewound the log.
    fn over(self, position: Position) -> Option<CaughtUp> {
        let after_ms = self.back?.millis_since(self.since);
        let caught_up = CaughtUp {
            events: position.get().saturating_sub(self.head.get()),
            after_ms: after_ms.unsigned_abs(),
            rewound: self.rewound.map(Position::get),
        };
        (NOTICEABLE <= after_ms || self.rewound.is_some()).then_some(caught_up)
    }
}

impl FollowedServer {
    /// Notes that the command of a request is sent.
    pub(super) fn note_command(&mut self, id: u32) {
        self.sent.insert(id, self.position);
    }

    fn note_rewind(&mut self, rewound: Option<Position>) {
        if let (Some(lost), Some(to)) = (&mut self.lost, rewound) {
            lost.head = lost.head.min(to);
            lost.rewound = Some(lost.rewound.map_or(to, |before| before.min(to)));
        }
    }

    /// Returns true once the tab or the node has every event to which a link may lead.
    pub(super) const fn is_complete(&self) -> bool {
        self.state.is_complete
    }

    /// Returns the URLs of all known nodes.
    pub(super) fn nodes(&self) -> &[String] {
        &self.state.nodes
    }

    /// Records which node is followed, and since when it was not heard.
    fn note_health(
        &mut self,
        node: Option<&str>,
        condition: Condition,
        last_received: Timestamp,
        problem: Option<String>,
        now: Timestamp,
        date: Timestamp,
    ) {
        let state = &mut self.state;
        if let Some(node) = node.filter(|node| *node != state.url.trim_end_matches('/')) {
            state.moved_from = Some(std::mem::replace(&mut state.url, node.into()));
            self.moved = state.is_complete.then_some(now);
        }
        // While the server is heard, the time is left out, since it would change the state with
        // every message.
        let is_waiting = matches!(condition, Condition::Silent | Condition::Reconnecting);
        let age = if is_waiting { now.millis_since(last_received) } else { 0 };
        let silent_s = age.unsigned_abs() / 1_000;
        if !is_waiting || state.heard_ms == 0 || silent_s < state.silent_s {
            state.heard_ms = if is_waiting { date.millis() - age } else { 0 };
        }
        state.condition = condition;
        state.silent_s = silent_s;
        state.problem = problem;
    }

    fn note_remote(&mut self, remote: &RemoteLog, now: Timestamp, date: Timestamp) {
        let state = &mut self.state;
        state.is_complete = true;
        state.progress = None;
        state.check = None;
        state.node.clone_from(&remote.head.node);
        self.position = remote.end().get();
        let (condition, last_received, problem) = remote.health(now);
        self.note_health(Some(remote.node()), condition, last_received, problem, now, date);
    }

    fn note_state(&mut self, client: &Client, now: Timestamp, date: Timestamp) {
        let condition = match client.status() {
            Status::Live => Condition::Live,
            Status::Stale => Condition::Silent,
            Status::Reconnecting => Condition::Reconnecting,
            Status::Closed => Condition::Stopped,
        };
        self.note_health(client.node(), condition, client.heard(), client.problem(), now, date);
        let state = &mut self.state;
        state.is_complete |= client.phase() == Phase::Following;
        state.progress = client.progress().map(|it| (it.loaded.get(), it.total.get()));
        let pulse = client.link().and_then(Link::pulse);
        let is_slice = client.identity().has_slice;
        state.node = pulse.map(|pulse| report(pulse, is_slice)).or(state.node.take());
        state.check = client.check().map(|(position, own, theirs)| DigestCheck {
            position: position.get(),
            views: own.to_string(),
            log: theirs.to_string(),
        });
        self.position = client.position().get();
    }

    /// Records interruptions and their ends. `head` is the end of the log here.
    fn note_interruption(&mut self, client: &Client, head: Position, now: Timestamp) {
        let is_slice = self.state.is_slice();
        let pulse = client.link().and_then(Link::pulse);
        let position = if is_slice { head } else { client.position() };
        // A slice is live only when it is complete, and need not have the server's last event.
        let has_all = is_slice || pulse.is_some_and(|pulse| pulse.head <= position);
        match (client.status(), &mut self.lost) {
            (Status::Live, None) => {}
            (Status::Live, Some(lost)) => {
                let back = *lost.back.get_or_insert(now);
                if has_all && SETTLED <= now.millis_since(back) {
                    self.state.caught_up = self.lost.take().and_then(|lost| lost.over(position));
                    self.caught_up = Some(now);
                }
            }
            (_, Some(lost)) => lost.back = None,
            // Before the first events there is nothing to interrupt.
            (_, None) if !self.state.is_complete => {}
            (_, None) => {
                let since = client.heard();
                self.lost = Some(Interruption { since, head: position, rewound: None, back: None });
            }
        }
    }
}

/// Returns the result of a command. `head` was the end of the log before.
fn result(outcome: Result<Outcome, ClientError>, head: u64) -> CommandResult {
    match outcome {
        Ok(Outcome::Accepted { positions, .. }) => {
            let first = positions.first().copied().unwrap_or_default().get();
            let last = positions.last().copied().unwrap_or_default().get();
            if last <= head {
                CommandResult::Repeated { first, last }
            } else {
                CommandResult::Accepted { first, last }
            }
        }
        Ok(Outcome::Rejected(reason)) => {
            CommandResult::Rejected { reason: RejectionReason::split(&reason).message.into() }
        }
        Err(ClientError { field: Some(field), message, .. }) => {
            CommandResult::Invalid { field, reason: message }
        }
        Err(error) => CommandResult::Unavailable { reason: error.message },
    }
}

/// Reads the commands that a server lists.
fn known_commands(text: &str) -> Vec<KnownCommand> {
    let listed = Json::parse(text).ok().and_then(|listed| listed.get("commands"));
    let commands = listed.into_iter().flat_map(Json::elements).filter_map(|command| {
        let command_type = command.get("type")?.as_str()?.into_owned();
        Some(KnownCommand { command_type, fields: known_fields(command.get("schema")) })
    });
    commands.collect()
}

/// Returns the properties of a JSON Schema, or else one field for the whole data.
fn known_fields(schema: Option<Json<'_>>) -> Vec<KnownField> {
    let part = |name: &str| schema?.get(name);
    let Some(properties) = part("properties") else {
        let name = String::new();
        let schema = r#"{"default":{}}"#.to_owned();
        return vec![KnownField { name, is_number: false, is_required: true, schema }];
    };
    let required = part("required").into_iter().flat_map(Json::elements);
    let required: Vec<_> = required.filter_map(Json::as_str).collect();
    let fields = properties.members().map(|(name, schema)| KnownField {
        is_required: required.contains(&name),
        name: name.into_owned(),
        is_number: schema.get("type").and_then(Json::as_str).as_deref() == Some("integer"),
        schema: schema.text().to_owned(),
    });
    fields.collect()
}

fn report(pulse: &NodeHeartbeat, is_slice: bool) -> NodeReport {
    let report = NodeReport::of(pulse);
    if is_slice { NodeReport { digest: String::new(), ..report } } else { report }
}

fn blank_engine() -> Engine {
    Engine::new(Limits { input_bytes: u64::MAX, ..LIMITS })
}
