//! Cursors that deliver a table's changes to a reader, in bounded steps.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::history::HistoryCursor;
use super::{ChangedRow, FrozenRows, Slot, Table, present};
use crate::collections::paged::PagedRows;
use crate::value::cell::Cell;

/// Emits the net changes of rows. It shares the memory of the rows that have not changed.
#[derive(Debug, Clone)]
pub(crate) struct RowCursor {
    /// The reader has the rows of `target`, except those in `pending`, which it has as in `seen`.
    seen: FrozenRows,
    target: FrozenRows,
    pending: Vec<Slot>,
}

impl RowCursor {
    /// Creates the cursor of a reader who has no rows.
    pub(crate) fn new(table: &Table) -> Self {
        let nothing = FrozenRows { cells: PagedRows::new(table.stride()), slots: 0 };
        Self { seen: nothing.clone(), target: nothing, pending: Vec::new() }
    }

    /// Emits up to `max_rows` changes. Returns true if the reader has the table's rows then.
    pub(crate) fn advance(
        &mut self,
        table: &Table,
        max_rows: usize,
        emit: &mut dyn FnMut(ChangedRow<'_>),
    ) -> bool {
        let is_fresh = self.pending.is_empty();
        if is_fresh {
            self.pending.extend(table.changes_since(&self.target).map(|(slot, ..)| slot));
            if self.pending.is_empty() {
                return true;
            }
            self.pending.reverse();
            self.seen = core::mem::replace(&mut self.target, table.frozen());
        }
        for slot in self.pending.drain(self.pending.len().saturating_sub(max_rows)..).rev() {
            emit((slot, self.seen.row(slot), self.target.row(slot)));
        }
        if self.pending.is_empty() {
            self.seen.cells = PagedRows::new(table.stride());
            self.pending = Vec::new();
        }
        // The table may have changed since an earlier step.
        is_fresh && self.pending.is_empty()
    }
}

/// Emits the changes of rows event by event, from the first event on.
#[derive(Debug, Clone)]
pub(crate) struct EventCursor {
    cells: PagedRows<Cell>,
    /// The number of changes in the history that `cells` include.
    applied: usize,
}

impl EventCursor {
    pub(crate) fn new(table: &Table) -> Self {
        Self { cells: PagedRows::new(table.stride()), applied: 0 }
    }

    /// Returns true if the cursor has emitted events that the table does not include.
    pub(crate) const fn is_ahead_of(&self, table: &Table) -> bool {
        table.history.applied() < self.applied
    }

    /// Goes towards the table's state by whole events, until about `max_rows` changes are emitted. Each comes
    /// with its event, and as the event made it, also on the way back.
    ///
    /// Returns true if it has arrived, and none if the history cannot be read back.
    pub(crate) fn advance(
        &mut self,
        table: &Table,
        max_rows: usize,
        emit: &mut dyn FnMut(u32, ChangedRow<'_>),
    ) -> Option<bool> {
        let goes_back = self.is_ahead_of(table);
        let mut history = HistoryCursor::new(&table.history, self.applied);
        while !history.has_arrived() && history.applied.abs_diff(self.applied) < max_rows {
            let mut touched = BTreeMap::new();
            let event = history.pass_event(&mut |slot, index, difference| {
                let row = self.cells.get_mut(slot as usize);
                touched.entry(slot).or_insert_with(|| row.to_vec());
                row[index] = row[index].plus(difference);
            })?;
            for (slot, left) in touched {
                let left = present(&left);
                let reached = self.cells.get(slot as usize).and_then(present);
                if left != reached {
                    emit(
                        event,
                        if goes_back { (slot, reached, left) } else { (slot, left, reached) },
                    );
                }
            }
        }
        self.applied = history.applied;
        if history.has_arrived() {
            self.cells.clone_from(&table.cells);
        }
        Some(history.has_arrived())
    }
}
