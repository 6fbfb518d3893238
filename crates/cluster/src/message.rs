//! The messages between nodes, and between clients and nodes.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

use everview_core::command::{Command, DispatchError, Outcome};
use everview_core::{Epoch, Event, NewEvent, Position};

use crate::{Cursor, History, Lineage, NodeId, Role, Snapshot};

/// An event with its position in a log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// The position in the log.
    pub position: Position,
    /// The epoch of the term in which it was accepted.
    pub epoch: Epoch,
    /// The event.
    pub event: Arc<NewEvent>,
}

impl From<Event<'_>> for Entry {
    fn from(event: Event<'_>) -> Self {
        let position = event.position;
        let epoch = event.epoch;
        Self { position, epoch, event: Arc::new(event.to_new()) }
    }
}

/// The state that a node repeatedly sends about itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Heartbeat {
    /// The node.
    pub node: NodeId,
    /// The node's role.
    pub role: Role,
    /// The highest epoch it knows.
    pub epoch: Epoch,
    /// The lineage of its log.
    pub lineage: Lineage,
    /// The last position that it would send now.
    pub head: Position,
}

/// A message from one node to another.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PeerMessage {
    /// The sender is alive.
    Heartbeat(Heartbeat),
    /// The sender holds the lease: accept nothing from earlier epochs, and report your log.
    Fence {
        /// The candidate's epoch.
        epoch: Epoch,
    },
    /// The sender has promised to accept nothing from earlier epochs, and reports its log.
    Fenced {
        /// The candidate's epoch.
        epoch: Epoch,
        /// The history of the log.
        history: History,
        /// The last position of the log.
        head: Position,
    },
    /// A candidate asks for the events it lacks.
    Fetch {
        /// The candidate's epoch.
        epoch: Epoch,
        /// The last position that both have.
        after: Position,
    },
    /// The events that a candidate lacks.
    Fetched {
        /// The candidate's epoch.
        epoch: Epoch,
        /// The position before the first entry.
        after: Position,
        /// The events, in order.
        entries: Vec<Entry>,
    },
    /// Events of the leader's log after `after`.
    Replicate {
        /// The leader's epoch.
        epoch: Epoch,
        /// The history of the leader's log.
        history: History,
        /// The position before the first entry.
        after: Position,
        /// The events, in order.
        entries: Vec<Entry>,
        /// The last position that is committed.
        committed: Position,
    },
    /// The sender's log is a beginning of the leader's.
    Replicated {
        /// The leader's epoch.
        epoch: Epoch,
        /// The last position of the sender's log.
        head: Position,
    },
    /// The sender's log is a beginning of the leader's, and ends before `after`.
    Missing {
        /// The leader's epoch.
        epoch: Epoch,
        /// The last position of the sender's log.
        head: Position,
    },
    /// The recipient is fenced.
    Refused {
        /// The epoch that fences it.
        epoch: Epoch,
    },
    /// The sender led at this epoch and has released the lease: the recipient is to take over.
    TakeOver {
        /// The epoch.
        epoch: Epoch,
    },
}

/// A client, as nodes know it. Shown as `client`, `client-1`, …
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClientId(pub u64);

impl fmt::Display for ClientId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            0 => f.pad("client"),
            number => write!(f, "client-{number}"),
        }
    }
}

/// The number by which a client matches a reply to its command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ticket(pub u64);

/// One attempt of a follower to follow a node. Responses to earlier attempts are ignored.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Session(pub u64);

/// A request of a client to a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Request {
    /// Follow the log from a cursor.
    Resume {
        /// The attempt.
        session: Session,
        /// The client's place in the log.
        after: Cursor,
        /// A node that did not answer the client. The client is not sent there again, unless that
        /// node has been heard since.
        silent: Option<NodeId>,
        /// Whether the client needs every event, so that a snapshot is no use.
        needs_all: bool,
    },
    /// Decide this command.
    Dispatch {
        /// Identifies the reply.
        ticket: Ticket,
        /// The command.
        command: Command,
    },
    /// Append events to one stream. They were decided on a copy of the leader's log.
    Append {
        /// Identifies the reply.
        ticket: Ticket,
        /// The epoch of the leader whose log was copied.
        epoch: Epoch,
        /// The stream.
        stream: String,
        /// The number of events in the stream when they were decided.
        expected_version: u64,
        /// The events. If there are none, the request only checks the version of the stream.
        events: Vec<NewEvent>,
    },
}

/// A response of a node to a client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Response {
    /// The answer to [`Request::Resume`].
    Answer {
        /// The attempt.
        session: Session,
        /// The answer.
        answer: Answer,
    },
    /// Events, in order.
    Events {
        /// The attempt.
        session: Session,
        /// The leader's epoch.
        epoch: Epoch,
        /// The events.
        entries: Vec<Entry>,
    },
    /// The node is alive.
    Heartbeat {
        /// The attempt.
        session: Session,
        /// The node's state.
        heartbeat: Heartbeat,
    },
    /// The reply to [`Request::Dispatch`] or [`Request::Append`].
    Reply {
        /// The command's ticket.
        ticket: Ticket,
        /// The outcome.
        reply: Reply,
    },
}

/// The answer to a client that wants to follow a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// The client continues from its cursor.
    Continue {
        /// The node's epoch.
        epoch: Epoch,
        /// The history of the node's log.
        history: History,
        /// The id of the node's event at the cursor, so that the client can check it.
        event_id: Option<String>,
    },
    /// The client's events after this position are not in the log: it rewinds and continues.
    RewindTo {
        /// The node's epoch.
        epoch: Epoch,
        /// The history of the node's log.
        history: History,
        /// The last position that both have.
        position: Position,
    },
    /// The client lacks events that are no longer sent: it restores the snapshot and asks again
    /// from there. Nothing else is sent before.
    StartFrom {
        /// The node's epoch.
        epoch: Epoch,
        /// The history of the node's log.
        history: History,
        /// The last position that both have and that the client can rewind to.
        shared: Position,
        /// The views at a later position of the node's log.
        snapshot: Box<Snapshot>,
    },
    /// This node does not lead; that one does.
    GoTo(NodeId),
    /// This node does not lead, and cannot hear of a leader. A node that can sends heartbeats until
    /// it knows one, and then answers.
    Unavailable,
}

/// The outcome of a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reply {
    /// The command was decided, and the outcome is final: a quorum has the log up to there.
    Decided(Result<Outcome, DispatchError>),
    /// The command was decided, but the node stopped leading before a quorum had it. Send it again
    /// with the same idempotency key.
    Unknown,
    /// Nothing was done, because this node does not lead. Names the leader, if it is known.
    NotLeader(Option<NodeId>),
    /// Nothing was done, because no server accepts commands now. Send it again later.
    Busy,
}
