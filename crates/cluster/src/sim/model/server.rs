//! A server beside the nodes, which decides commands on a copy of the log. There can be several.
//!
//! A server has no disk. It follows the log like any client, decides a command on its copy, and
//! asks the leader to append the events. The leader refuses them if the stream has another version
//! than the copy, or if the term has changed. The server then catches up and decides again. If two
//! servers decide on one stream at once, one succeeds and the other decides again.
//!
//! The server checks every outcome with the leader, even a rejection, because its copy may be
//! behind. The ids of a command's events follow from its idempotency key. So a command that another
//! server has carried out is found in the log and gets the same answer, and another command with
//! the same key is refused. A rejection leaves nothing in the log; a server therefore gives a
//! command up before its sender turns to another server.
//!
//! ```text
//!             decides on its copy            the stream is as expected
//!  waiting ────────────────────────► asked ────────────────────────────► answered
//!     ▲                                │
//!     └── another version or term ─────┘
//! ```
//!
//! The server sends nothing and reads no clock: [`Server::step`] gets the time and a
//! [`ServerInput`].

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use everview_core::command::{Command, CommandBus, DispatchError, Outcome, Past, is_event_of};
use everview_core::{AppendError, Epoch, Log, Rng, Timestamp};

use crate::{
    BrokenRule, Follower, FollowerConfig, FollowerInput, FollowerOutput, NodeId, Reply, Request,
    Response, Ticket,
};

/// The settings of a server.
#[derive(Debug, Clone)]
pub struct ServerConfig {
    /// The nodes to follow, and how.
    pub follower: FollowerConfig,
    /// The time in milliseconds after which the server gives a command up. It must be shorter than
    /// the time after which the sender tries another server.
    pub patience_ms: i64,
}

/// An input of a server.
#[derive(Debug, Clone)]
pub enum ServerInput {
    /// Time has passed.
    Tick,
    /// A client sent a command.
    Dispatch {
        /// Identifies the reply. No two commands have the same ticket.
        ticket: Ticket,
        /// The command.
        command: Command,
    },
    /// A node sent a response.
    Response(Response),
}

/// An output of a server.
#[derive(Debug, Clone)]
pub enum ServerOutput {
    /// Send a request to a node.
    Send {
        /// The recipient.
        to: NodeId,
        /// The request.
        request: Request,
    },
    /// Send a reply to the client.
    Reply {
        /// The command's ticket.
        ticket: Ticket,
        /// The outcome.
        reply: Reply,
    },
    /// The copy changed, for views to follow: only [`FollowerOutput::Apply`],
    /// [`FollowerOutput::Rewind`] and [`FollowerOutput::Forget`].
    Changed(FollowerOutput),
    /// A note for observers.
    Note(ServerNote),
    /// Step again at this time, if nothing happens before. Every step ends with one of these.
    WaitUntil(Timestamp),
}

/// Something that a server noticed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ServerNote {
    /// Another server was faster, so the command is decided again.
    Conflict {
        /// The stream.
        stream: String,
        /// The number of events that the stream had in the copy.
        expected: u64,
        /// The number of events that it has.
        found: u64,
    },
    /// There is another leader, so the command is decided again.
    OtherTerm,
    /// The command's events are already in the log: it was carried out before, here or elsewhere.
    Known(Ticket),
    /// The command was given up.
    GivenUp(Ticket),
}

/// Decides commands for a log that is stored by nodes.
#[derive(Debug)]
pub struct Server {
    follower: Follower,
    timeout_ms: i64,
    weakness: BrokenRule,
    log: Log,
    bus: CommandBus,
    /// The commands without a final outcome, by their clients' tickets.
    open: BTreeMap<Ticket, OpenCommand>,
    /// The ticket of the last request to the leader.
    asked: u64,
}

#[derive(Debug)]
struct OpenCommand {
    command: Command,
    until: Timestamp,
    stage: CommandStage,
}

#[derive(Debug)]
enum CommandStage {
    /// It is decided once the stream has this version, or at this time.
    Waiting { version: u64, until: Timestamp },
    /// The leader was asked. Without an answer, the command is decided again at this time.
    Asked { ticket: Ticket, leader: (NodeId, Epoch), decided: Decision, until: Timestamp },
}

/// A decision on the copy.
#[derive(Debug)]
enum Decision {
    /// There are events to append. The leader returns their positions.
    Events,
    /// There are no events to append: the command was rejected, or carried out before.
    Nothing(Result<Outcome, DispatchError>),
}

impl Server {
    /// Creates a server that starts at `now` with an empty copy, and decides with `bus`.
    ///
    /// # Panics
    ///
    /// Panics if there are no nodes to follow.
    pub fn new(config: ServerConfig, bus: CommandBus, now: Timestamp) -> Self {
        let seed = config.follower.seed;
        // A decision needs all events of the stream.
        let follower = FollowerConfig { needs_all: true, ..config.follower };
        Self {
            timeout_ms: config.patience_ms,
            weakness: follower.weakness,
            follower: Follower::new(follower, now),
            log: Log::new(),
            bus,
            open: BTreeMap::new(),
            // Starts at a random ticket, so that answers to an earlier process here are not
            // mistaken for its own.
            asked: Rng::new(seed).next_u64() >> 1,
        }
    }

    /// Returns the copy of the log.
    pub const fn log(&self) -> &Log {
        &self.log
    }

    /// Returns the follower that keeps the copy.
    pub const fn follower(&self) -> &Follower {
        &self.follower
    }

    /// Returns the number of commands without a final outcome.
    pub fn waiting(&self) -> usize {
        self.open.len()
    }

    /// Handles an input at `now` and adds to `out` what is to be done.
    pub fn step(&mut self, now: Timestamp, input: ServerInput, out: &mut Vec<ServerOutput>) {
        self.give_up(now, out);
        match input {
            ServerInput::Tick => {}
            ServerInput::Dispatch { ticket, command } => {
                let until = now.plus_millis(self.timeout_ms);
                let stage = CommandStage::Waiting { version: 0, until: now };
                self.open.insert(ticket, OpenCommand { command, until, stage });
            }
            ServerInput::Response(response) => self.receive_response(now, response, out),
        }
        let mut outputs = Vec::new();
        self.follower.step(now, FollowerInput::Tick, &mut outputs);
        self.follow(outputs, out);
        self.decide_due(now, out);
        let has_leader = self.follower.node().is_some();
        let due =
            |open: &OpenCommand| if has_leader { open.until.min(open.due()) } else { open.until };
        out.extend(self.open.values().map(due).min().map(ServerOutput::WaitUntil));
    }

    fn give_up(&mut self, now: Timestamp, out: &mut Vec<ServerOutput>) {
        for (ticket, _) in self.open.extract_if(.., |_, open| open.until <= now) {
            out.push(ServerOutput::Note(ServerNote::GivenUp(ticket)));
            out.push(ServerOutput::Reply { ticket, reply: Reply::Unknown });
        }
    }

    fn receive_response(
        &mut self,
        now: Timestamp,
        response: Response,
        out: &mut Vec<ServerOutput>,
    ) {
        let mut outputs = Vec::new();
        let reply = self.follower.hear(now, response, &mut outputs);
        self.follow(outputs, out);
        if let Some((ticket, reply)) = reply {
            self.receive_reply(now, ticket, reply, out);
        }
    }

    /// Applies the follower's outputs to the copy, and passes them on.
    fn follow(&mut self, outputs: Vec<FollowerOutput>, out: &mut Vec<ServerOutput>) {
        for output in outputs {
            match &output {
                FollowerOutput::Connect { node, session, after, silent, needs_all } => {
                    let to = *node;
                    let after = after.clone();
                    let session = *session;
                    let silent = *silent;
                    let needs_all = *needs_all;
                    let request = Request::Resume { session, after, silent, needs_all };
                    out.push(ServerOutput::Send { to, request });
                    continue;
                }
                FollowerOutput::WaitUntil(at) => {
                    out.push(ServerOutput::WaitUntil(*at));
                    continue;
                }
                // If the log refuses an event, the copy is behind, and the leader refuses whatever
                // is decided on it.
                FollowerOutput::Apply(entry) => drop(self.log.append(entry.epoch, &entry.event)),
                FollowerOutput::Rewind(to) => self.log.truncate(*to),
                FollowerOutput::Forget => self.log = Log::new(),
                // The server asks for every event, so it uses no snapshots.
                FollowerOutput::Restore(_) | FollowerOutput::Refuse { .. } => continue,
            }
            out.push(ServerOutput::Changed(output));
        }
    }

    /// Decides every command that is due, if there is a leader.
    fn decide_due(&mut self, now: Timestamp, out: &mut Vec<ServerOutput>) {
        let Some(node) = self.follower.node() else { return };
        let leader = (node, self.follower.epoch());
        let Self { log, bus, open, asked, .. } = self;
        for (&ticket, open) in open {
            if !open.is_due(now, log, leader) {
                continue;
            }
            let head = log.head();
            self.weakness.change_key(&mut open.command, head);
            let command = &open.command;
            let mut copy = Past::new(log, head);
            let decided = bus.decide(&mut copy, leader.1, now, command);
            let events = copy.into_events();
            let decided =
                if events.is_empty() { Decision::Nothing(decided) } else { Decision::Events };
            *asked += 1;
            let request = Request::Append {
                ticket: Ticket(*asked),
                epoch: leader.1,
                stream: command.stream.clone(),
                expected_version: log.version(&command.stream),
                events,
            };
            if decided.is_known() {
                out.push(ServerOutput::Note(ServerNote::Known(ticket)));
            }
            out.push(ServerOutput::Send { to: node, request });
            let until = now.plus_millis(self.timeout_ms / 3);
            open.stage = CommandStage::Asked { ticket: Ticket(*asked), leader, decided, until };
        }
    }

    fn receive_reply(
        &mut self,
        now: Timestamp,
        asked: Ticket,
        reply: Reply,
        out: &mut Vec<ServerOutput>,
    ) {
        let is_it = |open: &OpenCommand| matches!(open.stage, CommandStage::Asked { ticket, .. } if ticket == asked);
        let Some((&ticket, open)) = self.open.iter_mut().find(|(_, open)| is_it(open)) else {
            return;
        };
        // Long enough for a message: by then, another leader is followed or the copy has caught up.
        let later = now.plus_millis(self.timeout_ms / 6);
        let (version, note) = match reply {
            Reply::Decided(Err(DispatchError::Conflict { stream, expected, found })) => {
                (found, Some(ServerNote::Conflict { stream, expected, found }))
            }
            Reply::Decided(Err(DispatchError::Append(AppendError::Fenced { .. }))) => {
                (u64::MAX, Some(ServerNote::OtherTerm))
            }
            Reply::Decided(appended) => {
                let Some(OpenCommand {
                    command, stage: CommandStage::Asked { decided, .. }, ..
                }) = self.open.remove(&ticket)
                else {
                    return;
                };
                let decided = match (appended, decided) {
                    (Ok(_), Decision::Nothing(decided)) => decided,
                    (appended, _) => appended.map_err(|error| of_append(error, &command)),
                };
                out.push(ServerOutput::Reply { ticket, reply: Reply::Decided(decided) });
                return;
            }
            Reply::Unknown | Reply::NotLeader(_) | Reply::Busy => (u64::MAX, None),
        };
        open.stage = CommandStage::Waiting { version, until: later };
        out.extend(note.map(ServerOutput::Note));
    }
}

/// Turns the leader's refusal into the command's error. If the leader has events with the command's
/// ids that the copy lacked, the key was used before.
fn of_append(error: DispatchError, command: &Command) -> DispatchError {
    match (error, &command.idempotency_key) {
        (DispatchError::Append(AppendError::Duplicate { id, .. }), Some(key))
            if is_event_of(key, &id) =>
        {
            DispatchError::KeyReused { key: key.clone() }
        }
        (error, _) => error,
    }
}

impl fmt::Display for ServerNote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Conflict { stream, expected, found } => {
                write!(f, "decides again: {stream} is at {found}, not {expected}")
            }
            Self::OtherTerm => f.write_str("decides again: another leads"),
            Self::Known(_) => f.write_str("finds that a command was done before"),
            Self::GivenUp(_) => f.write_str("gives a command up"),
        }
    }
}

impl OpenCommand {
    const fn due(&self) -> Timestamp {
        match self.stage {
            CommandStage::Waiting { until, .. } | CommandStage::Asked { until, .. } => until,
        }
    }

    fn is_due(&self, now: Timestamp, log: &Log, leader: (NodeId, Epoch)) -> bool {
        self.due() <= now
            || match &self.stage {
                CommandStage::Waiting { version, .. } => {
                    *version <= log.version(&self.command.stream)
                }
                CommandStage::Asked { leader: asked, .. } => *asked != leader,
            }
    }
}

impl Decision {
    /// Returns true if the command was carried out before.
    fn is_known(&self) -> bool {
        matches!(self, Self::Nothing(Ok(Outcome::Accepted { positions, .. })) if !positions.is_empty())
    }
}

#[cfg(test)]
mod tests;
