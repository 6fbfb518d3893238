//! Keys whose events wait behind a quarantined one.

use alloc::vec::Vec;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use crate::Position;

/// The keys of a view for which an event was refused, each with that event. Later events of the key
/// wait behind it.
///
/// A key is identified by the slot of its row. In a view that does not declare the keys of its events,
/// the number of the stream in the log takes its place.
#[derive(Debug, Clone, Default)]
pub(crate) struct BlockedKeys {
    first: HashMap<u32, Position, FixedState>,
    order: Vec<(Position, u32)>,
}

impl BlockedKeys {
    /// Returns the event behind which the events of a key wait.
    #[inline]
    pub(crate) fn behind(&self, key: u32) -> Option<Position> {
        if self.order.is_empty() { None } else { self.first.get(&key).copied() }
    }

    /// Blocks a key from the event at `position` on, unless it is blocked already.
    pub(crate) fn add(&mut self, key: u32, position: Position) {
        if self.first.try_insert(key, position).is_ok() {
            self.order.push((position, key));
        }
    }

    /// Drops the keys that were blocked after a position.
    pub(crate) fn truncate(&mut self, last: Position) {
        let kept = self.order.partition_point(|(position, _)| *position <= last);
        for (_, key) in self.order.drain(kept..) {
            self.first.remove(&key);
        }
    }

    /// Gives the keys other numbers.
    pub(crate) fn renumber(&mut self, new: impl Fn(u32) -> Option<u32>) {
        for (position, key) in core::mem::take(self).order {
            if let Some(key) = new(key) {
                self.add(key, position);
            }
        }
    }

    /// Returns each key after its first refused event, in the order of the events.
    pub(crate) fn iter(&self) -> impl ExactSizeIterator<Item = (Position, u32)> {
        self.order.iter().copied()
    }
}
