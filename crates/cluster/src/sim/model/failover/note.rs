//! Notes about a node, for observers.

use core::fmt;

use everview_core::{Epoch, Position};

use super::Rewound;
use crate::{NodeId, Term};

/// Something that a node did or noticed. Nothing depends on it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Note {
    /// A peer has been quiet for too long.
    Suspects(NodeId),
    /// A peer that was quiet is heard again.
    HearsAgain(NodeId),
    /// The node got the lease.
    Acquired(Epoch),
    /// A quorum has promised to accept nothing from before this epoch.
    Fenced(Epoch),
    /// The node has every event of the most advanced log in the quorum.
    CaughtUp {
        /// The end of the log.
        head: Position,
        /// The number of events that it lacked.
        fetched: u64,
    },
    /// The node leads.
    Promoted(Term),
    /// The node stopped leading or being a candidate.
    SteppedDown {
        /// The epoch of its lease.
        epoch: Epoch,
        /// The reason.
        reason: StepDown,
    },
    /// The node removed events that are not in the leader's log.
    Rewound(Rewound),
    /// The node refused a message of a deposed leader or candidate.
    Refused {
        /// The sender.
        from: NodeId,
        /// The sender's epoch.
        found: Epoch,
        /// The epoch that fences it.
        expected: Epoch,
    },
    /// The node was given a snapshot at this position that is not of its log, and ignores it.
    SnapshotOfOtherLog(Position),
    /// The node could not append a leader's event, because its log contradicts its history.
    Stuck(Position),
}

/// The reason why a leader or candidate stepped down.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StepDown {
    /// Its lease was about to expire, or another node has it.
    LeaseLost,
    /// It heard of this higher epoch.
    Deposed(Epoch),
    /// It cannot reach a quorum.
    NoQuorum,
    /// It handed over to this node.
    HandedOver(NodeId),
}

impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Suspects(node) => write!(f, "suspects {node}"),
            Self::HearsAgain(node) => write!(f, "hears {node} again"),
            Self::Acquired(epoch) => write!(f, "has the lease at {epoch}"),
            Self::Fenced(epoch) => write!(f, "has a quorum's promise for {epoch}"),
            Self::CaughtUp { head, fetched: 0 } => write!(f, "is complete at {head}"),
            Self::CaughtUp { head, fetched } => {
                write!(f, "is complete at {head}, fetched {fetched}")
            }
            Self::Promoted(term) => write!(f, "leads at {} from {}", term.epoch, term.first),
            Self::SteppedDown { epoch, reason } => write!(f, "steps down from {epoch}: {reason}"),
            Self::Rewound(Rewound { from, to }) => write!(f, "rewinds from {from} to {to}"),
            Self::Refused { from, found, expected } => {
                write!(f, "refuses {from} at {found}: fenced by {expected}")
            }
            Self::SnapshotOfOtherLog(position) => {
                write!(f, "does not use a snapshot at {position}: it is of another log")
            }
            Self::Stuck(position) => write!(f, "cannot take the event at {position}"),
        }
    }
}

impl fmt::Display for StepDown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::LeaseLost => f.write_str("lost the lease"),
            Self::Deposed(epoch) => write!(f, "deposed by {epoch}"),
            Self::NoQuorum => f.write_str("reaches no quorum"),
            Self::HandedOver(node) => write!(f, "hands over to {node}"),
        }
    }
}
