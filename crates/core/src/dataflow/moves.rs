//! The latest rows that have moved in the order of a result.
//!
//! A row that is sorted by a column which it does not show can move without a change of its table.

use alloc::vec::Vec;

use crate::table::Slot;

/// The maximum number of moves that are kept. A reader who has missed more reads all rows again.
const MAX_MOVES: usize = 4_096;

#[derive(Debug, Clone, Default)]
pub(crate) struct MovedRows {
    count: u64,
    latest: Vec<Slot>,
}

impl MovedRows {
    /// Returns the number of all moves so far.
    pub(crate) const fn count(&self) -> u64 {
        self.count
    }

    /// Returns the rows that have moved after so many moves, unless they are no longer known.
    pub(crate) fn since(&self, count: u64) -> Option<&[Slot]> {
        let missed = usize::try_from(self.count.checked_sub(count)?).ok()?;
        self.latest.get(self.latest.len().checked_sub(missed)?..)
    }

    pub(super) fn note(&mut self, slot: Slot) {
        if self.latest.len() == MAX_MOVES {
            self.latest.drain(..MAX_MOVES / 2);
        }
        self.latest.push(slot);
        self.count += 1;
    }

    /// Notes that any row may have moved.
    pub(super) fn note_all(&mut self) {
        self.latest.clear();
        self.count += 1;
    }
}
