//! The promises that a simulation can find broken.

use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{Epoch, Position};

use super::super::service::Service;
use super::super::{Decided, Endpoint};
use crate::clock::Stamp;
use crate::{ClientId, NodeId, Ticket};

/// A broken promise. The simulation stops at that moment.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Violation {
    /// Two nodes lead at one epoch.
    #[error("expected {first} alone to lead at {epoch}, found {second} too")]
    TwoLeaders {
        /// The epoch.
        epoch: Epoch,
        /// The node that led first.
        first: NodeId,
        /// The other node.
        second: NodeId,
    },
    /// The same number of a region names two changes.
    #[error("expected one change {stamp}, found another on {node}")]
    TwoChanges {
        /// The node.
        node: NodeId,
        /// The change that came second.
        stamp: Stamp,
    },
    /// A region accepted a change before one of its causes, or with no later time than theirs.
    #[error("expected {cause} before {effect}, found it missing or later on {node}")]
    EffectBeforeCause {
        /// The node.
        node: NodeId,
        /// The cause.
        cause: Stamp,
        /// The effect.
        effect: Stamp,
    },
    /// Regions that can reach each other have different changes, or show different rows.
    #[error("expected {node} to show what {other} does, found another {what}")]
    RegionsDiffer {
        /// The node.
        node: NodeId,
        /// The node it is compared with.
        other: NodeId,
        /// The part that differs.
        what: String,
    },
    /// A confirmed change is missing.
    #[error("expected {stamp}, which was confirmed, found it missing on {node}")]
    ChangeLost {
        /// The node.
        node: NodeId,
        /// The change.
        stamp: Stamp,
    },
    /// A change does not show, was not seen by the one that replaced it, and is in no conflict.
    #[error("expected {stamp} to show in {row} or to be listed as overruled, found neither")]
    OverruledUntold {
        /// The change.
        stamp: Stamp,
        /// The row.
        row: String,
    },
    /// Two logs have different events of one epoch at one position.
    #[error("expected one event of {epoch} at {position}, found another on {node}")]
    LogsDiffer {
        /// The node.
        node: NodeId,
        /// The epoch.
        epoch: Epoch,
        /// The position.
        position: Position,
    },
    /// A node has another event than the committed one, or leads without it.
    #[error("expected the committed `{expected}` at {position}, found `{found}` on {node}")]
    CommittedChanged {
        /// The node.
        node: NodeId,
        /// The position.
        position: Position,
        /// The event that was committed.
        expected: String,
        /// The event that is there now; empty if there is none.
        found: String,
    },
    /// A node accepts events of an epoch below the one it has promised.
    #[error("expected {node} to take nothing from before {expected}, found it at {found}")]
    PromiseForgotten {
        /// The node.
        node: NodeId,
        /// The promised epoch.
        expected: Epoch,
        /// The epoch it is at.
        found: Epoch,
    },
    /// A leader counts an event as committed that too few nodes have.
    #[error(
        "expected {expected} nodes to have what {node} counts as committed at {position}, found {found}"
    )]
    HeldByFew {
        /// The leader.
        node: NodeId,
        /// The position.
        position: Position,
        /// The number of nodes that must have the event.
        expected: usize,
        /// The number that do.
        found: usize,
    },
    /// A client was told of an event that is not in the committed log.
    #[error(
        "expected the event at {position}, which {ticket:?} was told of, found it not committed"
    )]
    AcknowledgedLost {
        /// The command.
        ticket: Ticket,
        /// The position of its event.
        position: Position,
    },
    /// A command was carried out twice.
    #[error("expected the event `{id}` once, found it or its effect again at {second}")]
    Doubled {
        /// The event.
        id: String,
        /// The first position, if both have the same id.
        first: Position,
        /// The second position.
        second: Position,
    },
    /// A repeated payment got another outcome, or another payment with its key was accepted.
    #[error("expected `{key}` to stand for the payment at {position} alone, found {answers:?}")]
    KeyForgotten {
        /// The idempotency key.
        key: String,
        /// The position of the payment.
        position: Position,
        /// The outcomes of the same payment, and of the other one.
        answers: Vec<Option<Decided>>,
    },
    /// A payment overdrew its account: it was decided on a state other than the one it follows.
    #[error(
        "expected no account to be overdrawn, found that the payment at {position} overdraws one"
    )]
    Overdrawn {
        /// The payment.
        position: Position,
    },
    /// A follower was given an event out of turn.
    #[error("expected {client} to be given {expected}, found {found}")]
    FollowerGap {
        /// The client.
        client: ClientId,
        /// The next position.
        expected: Position,
        /// The position of the event that came.
        found: Position,
    },
    /// A follower rewinds to before the snapshot that it started from.
    #[error("expected {client} to go back no further than its snapshot at {base}, found {found}")]
    BeforeSnapshot {
        /// The client.
        client: ClientId,
        /// The position of the snapshot.
        base: Position,
        /// The position that it rewinds to.
        found: Position,
    },
    /// A follower has an event that is not in the committed log.
    #[error("expected {client} to have the committed event at {position}, found `{found}`")]
    FollowerDiffers {
        /// The client.
        client: ClientId,
        /// The position.
        position: Position,
        /// The follower's event there.
        found: String,
    },
    /// The times or the commands of a client do not add up.
    #[error("expected {client} to account for {passed_us} µs and all it asked, found {service:?}")]
    DoesNotAddUp {
        /// The client.
        client: ClientId,
        /// The time that passed.
        passed_us: i64,
        /// The times and commands that the client counted.
        service: Service,
    },
    /// Some time after all faults were mended, somebody lacks committed events.
    #[error("expected {who} to reach {expected}, found it at {found}")]
    NotConverged {
        /// The node, server or client.
        who: Endpoint,
        /// The end of the committed log.
        expected: Position,
        /// The last position that it has.
        found: Position,
    },
    /// Some time after all faults were mended, commands are undecided.
    #[error("expected every command of {client} to be decided, found {waiting} that are not")]
    Undecided {
        /// The client.
        client: ClientId,
        /// The number of undecided commands.
        waiting: usize,
    },
    /// The views of a client differ from the fold of the log.
    #[error("expected the views of {client} to be the fold of the log up to {position}")]
    ViewsDiffer {
        /// The client.
        client: ClientId,
        /// The end of the log.
        position: Position,
    },
}
