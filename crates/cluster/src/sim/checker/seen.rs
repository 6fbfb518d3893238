//! Hashes of a log's events, to compare logs without reading them again.

use alloc::vec::Vec;

use everview_core::{Epoch, Position};

/// The epoch and a hash of each event of a log.
#[derive(Debug, Clone, Default)]
pub(crate) struct EventHashes(Vec<(Epoch, u64)>);

impl EventHashes {
    pub(crate) fn head(&self) -> Position {
        Position::new(self.0.len() as u64)
    }

    pub(crate) fn truncate(&mut self, last: Position) {
        self.0.truncate(usize::try_from(last.get()).unwrap_or(usize::MAX));
    }

    pub(super) fn get(&self, position: Position) -> Option<(Epoch, u64)> {
        let index = usize::try_from(position.get()).ok()?.checked_sub(1)?;
        self.0.get(index).copied()
    }

    /// Returns true if two logs have the same event at a position.
    pub(crate) fn is_same_at(&self, other: &Self, position: Position) -> bool {
        let event = self.get(position);
        event.is_some() && event == other.get(position)
    }

    pub(super) fn push(&mut self, epoch: Epoch, hash: u64) {
        self.0.push((epoch, hash));
    }

    /// Returns the last position up to which two logs are the same.
    pub(super) fn shared(&self, other: &Self) -> Position {
        let mut shared = self.head().min(other.head());
        // Within an epoch there is only one log, so everything before a common event is the same.
        while shared != Position::START && self.get(shared) != other.get(shared) {
            shared = shared.previous();
        }
        shared
    }
}
