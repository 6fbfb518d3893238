//! The nodes that must have an event before it is acknowledged.

use core::fmt;

/// The nodes that must have an event before it is committed, and the number of promises that a
/// candidate needs.
///
/// In database terms, each node is a replica and the leader is the primary. The two numbers belong
/// together: as long as every group that confirms an event shares a node with every group that
/// promises to follow a candidate, no committed event is lost.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Replication {
    /// More than half of the nodes confirm an event, and as many promise. Works without the others.
    #[default]
    Quorum,
    /// All nodes confirm an event, so a candidate needs no promises: any replica can be promoted.
    /// Nothing is committed while a node is missing.
    Synchronous,
    /// Only the leader confirms. A promotion takes the most advanced replica that answers, and
    /// loses the events it lacks, **acknowledged or not**.
    Asynchronous,
}

impl Replication {
    /// All modes.
    pub const ALL: [Self; 3] = [Self::Quorum, Self::Synchronous, Self::Asynchronous];

    /// Returns true if every later leader has all committed events.
    pub const fn is_lossless(self) -> bool {
        !matches!(self, Self::Asynchronous)
    }

    /// Returns how many of `nodes` must have an event, the leader included.
    pub const fn confirmations(self, nodes: usize) -> usize {
        match self {
            Self::Quorum => nodes / 2 + 1,
            Self::Synchronous => nodes,
            Self::Asynchronous => 1,
        }
    }

    /// Returns how many of `nodes` must promise before a candidate leads, the candidate included.
    pub const fn promises(self, nodes: usize) -> usize {
        match self {
            Self::Quorum => nodes / 2 + 1,
            Self::Synchronous | Self::Asynchronous => 1,
        }
    }

    /// Returns the name used in scenarios.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Quorum => "quorum",
            Self::Synchronous => "synchronous",
            Self::Asynchronous => "asynchronous",
        }
    }
}

impl fmt::Display for Replication {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
