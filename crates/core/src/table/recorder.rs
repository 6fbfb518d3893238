//! The changes of a table by one event.

use alloc::vec::Vec;

use super::{CellChange, Slot, Table};
use crate::value::cell::Cell;

/// Changes rows of one view for one event.
#[derive(Debug)]
pub(crate) struct ChangeRecorder<'a> {
    pub(crate) table: &'a mut Table,
    pub(crate) changes: &'a mut Vec<CellChange>,
}

impl ChangeRecorder<'_> {
    pub(crate) fn reborrow(&mut self) -> ChangeRecorder<'_> {
        ChangeRecorder { table: self.table, changes: self.changes }
    }

    /// Puts a row into the table and notes the change, so that it can be undone.
    pub(crate) fn put(&mut self, slot: Slot, after: Option<&[Cell]>) {
        self.table.put(slot, after, &mut |change| self.changes.push(change));
        if let Some(retention) = &mut self.table.retention {
            retention.touch(slot, after.is_some());
        }
    }

    /// Undoes the event's changes.
    pub(crate) fn take_back(&mut self) {
        for change in self.changes.drain(..).rev() {
            self.table.take_back(change);
        }
    }
}
