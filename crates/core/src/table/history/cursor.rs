//! Reads a history event by event, without moving its table.

use super::{Slot, UndoHistory, UnpackedBlock};

/// A place in a history, on the way to the changes that the table includes.
pub(in crate::table) struct HistoryCursor<'a> {
    history: &'a UndoHistory,
    /// The number of changes before it.
    pub(in crate::table) applied: usize,
    unpacked: UnpackedBlock,
}

impl<'a> HistoryCursor<'a> {
    pub(in crate::table) fn new(history: &'a UndoHistory, applied: usize) -> Self {
        Self { history, applied, unpacked: UnpackedBlock::default() }
    }

    pub(in crate::table) const fn has_arrived(&self) -> bool {
        self.applied == self.history.applied
    }

    /// Passes the changes of one event, and returns its number. `change` adds a difference to a cell.
    /// Returns none if a block cannot be read.
    pub(in crate::table) fn pass_event(
        &mut self,
        change: &mut dyn FnMut(Slot, usize, i64),
    ) -> Option<u32> {
        let goes_back = self.history.applied < self.applied;
        let mut passed = None;
        while !self.has_arrived() {
            let next = self.applied - usize::from(goes_back);
            let (block, within) = self.history.place(next);
            if !self.history.unpack(block, &mut self.unpacked) {
                return None;
            }
            let (event, slot, cells) = self.unpacked.change(within);
            if *passed.get_or_insert(event) != event {
                break;
            }
            for (index, by) in cells {
                change(slot, *index, if goes_back { by.wrapping_neg() } else { *by });
            }
            self.applied = next + usize::from(!goes_back);
        }
        passed
    }
}
