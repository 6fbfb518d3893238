//! The ancestry of logs: which logs share which past.
//!
//! A leader mints a new [`Lineage`] when it is promoted. A lineage therefore names one log, and
//! every copy is a beginning of that log. A [`History`] lists the lineages that a log went through,
//! and two logs part where their histories differ. Positions and epochs are not enough: after a
//! restore they can come back with other events.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

use everview_core::{Epoch, Position, Rng};

/// The name of one leader's continuation of a log, never used twice.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Lineage(u128);

impl Lineage {
    /// Creates a new lineage from 128 random bits.
    pub const fn mint(rng: &mut Rng) -> Self {
        let high = rng.next_u64() as u128;
        let low = rng.next_u64() as u128;
        Self(high << 64 | low)
    }

    /// Returns the lineage with these bits.
    pub const fn new(bits: u128) -> Self {
        Self(bits)
    }

    /// Returns the bits.
    pub const fn get(self) -> u128 {
        self.0
    }
}

impl fmt::Display for Lineage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

/// The time of one leader over a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Term {
    /// The name of the leader's part of the log.
    pub lineage: Lineage,
    /// The leader's fencing token.
    pub epoch: Epoch,
    /// The position of the first event that the leader could accept.
    pub first: Position,
}

/// The terms that a log went through, the oldest first. Cheap to clone.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct History(Arc<[Term]>);

impl History {
    /// Returns the terms, the oldest first.
    pub fn terms(&self) -> &[Term] {
        &self.0
    }

    /// Returns the latest term, or `None` if there was no leader yet.
    pub fn last(&self) -> Option<Term> {
        self.0.last().copied()
    }

    /// Returns the epoch of the latest term, or 0 if there was no leader yet.
    pub fn epoch(&self) -> Epoch {
        self.last().map_or(Epoch::default(), |term| term.epoch)
    }

    /// Returns the lineage of the latest term, or 0 if there was no leader yet.
    pub fn lineage(&self) -> Lineage {
        self.last().map_or(Lineage::default(), |term| term.lineage)
    }

    /// Returns this history with one more term.
    pub fn followed_by(&self, term: Term) -> Self {
        Self(self.0.iter().copied().chain([term]).collect())
    }

    /// Returns the history of the log up to `head`: the terms that had begun by then. A copy that
    /// is behind must not claim later terms, or it would count as more advanced than it is.
    pub fn until(&self, head: Position) -> Self {
        let begun = self.0.partition_point(|term| term.first <= head.next());
        if begun == self.0.len() {
            return self.clone();
        }
        Self(self.0[..begun].into())
    }

    /// Returns the position where two logs part: the last one up to which the log with this history
    /// and `head` is a beginning of the log with the history `other`.
    pub fn parting(&self, head: Position, other: &Self) -> Position {
        let shared = self.0.iter().zip(other.0.iter()).take_while(|(mine, theirs)| mine == theirs);
        let shared = shared.count();
        [self, other]
            .into_iter()
            .filter_map(|history| history.0.get(shared))
            .map(|unshared| unshared.first.previous())
            .fold(head, Position::min)
    }
}

impl FromIterator<Term> for History {
    fn from_iter<I: IntoIterator<Item = Term>>(terms: I) -> Self {
        Self(terms.into_iter().collect::<Vec<_>>().into())
    }
}

/// The place in a log from which a client resumes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Cursor {
    /// The history of the log as the client has it; its latest lineage names the log.
    pub history: History,
    /// The position of the last event that the client has.
    pub position: Position,
    /// The id of that event, as a check; `None` after a rewind, when the client does not know it.
    pub event_id: Option<String>,
    /// The first position that the client can rewind to. After a start from a snapshot, it has no
    /// events before that.
    pub base: Position,
}

impl Cursor {
    /// Returns the lineage of the client's log.
    pub fn lineage(&self) -> Lineage {
        self.history.lineage()
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.lineage(), self.position.get())
    }
}

#[cfg(test)]
mod tests;
