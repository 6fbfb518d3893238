//! The rows that one event changes, until all its changes are known.

use alloc::vec::Vec;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use crate::table::Slot;
use crate::value::cell::Cell;

/// Rows that are not in the table yet.
#[derive(Debug, Clone, Default)]
pub(super) struct PendingRows {
    rows: Vec<RowState>,
    /// The cells of the rows, one row after the other.
    cells: Vec<Cell>,
    /// The index of each row, for events that come to a row again.
    by_slot: HashMap<Slot, usize, FixedState>,
}

/// The state of a row.
#[derive(Debug, Clone, Copy)]
pub(super) struct RowState {
    slot: Slot,
    is_there: bool,
    is_changed: bool,
}

impl RowState {
    pub(super) fn becomes(&mut self, is_there: bool) {
        self.is_there = is_there;
        self.is_changed = true;
    }
}

impl PendingRows {
    #[inline]
    pub(super) fn clear(&mut self) {
        self.rows.clear();
        self.cells.clear();
        if !self.by_slot.is_empty() {
            self.by_slot.clear();
        }
    }

    /// Adds a row and returns its index. A row that is not in the table gets its cells when
    /// [`PendingRows::row`] is called.
    #[inline]
    pub(super) fn add(&mut self, slot: Slot, row: Option<&[Cell]>) -> usize {
        self.rows.push(RowState { slot, is_there: row.is_some(), is_changed: false });
        self.cells.extend_from_slice(row.unwrap_or_default());
        self.rows.len() - 1
    }

    /// Returns true if [`PendingRows::find_or_add`] has added a row.
    pub(super) fn has(&self, slot: Slot) -> bool {
        self.by_slot.contains_key(&slot)
    }

    /// Returns the index of a row, and true if the row was just added.
    pub(super) fn find_or_add(&mut self, slot: Slot, row: Option<&[Cell]>) -> (usize, bool) {
        if let Some(index) = self.by_slot.get(&slot) {
            return (*index, false);
        }
        let index = self.add(slot, row);
        self.by_slot.insert(slot, index);
        (index, true)
    }

    /// Returns a row of `width` columns.
    #[inline]
    pub(super) fn row(&mut self, index: usize, width: usize) -> (&mut RowState, &mut [Cell]) {
        let end = (index + 1) * width;
        if self.cells.len() < end {
            self.cells.resize(end, Cell::NULL);
        }
        (&mut self.rows[index], &mut self.cells[end - width..end])
    }

    /// Returns the changed rows, in the order in which the event came to them.
    #[inline]
    pub(super) fn changed(&self, width: usize) -> impl Iterator<Item = (Slot, Option<&[Cell]>)> {
        let cells = move |index: usize| &self.cells[index * width..(index + 1) * width];
        let row = move |(index, state): (usize, &RowState)| {
            (state.slot, state.is_there.then(|| cells(index)))
        };
        self.rows.iter().enumerate().filter(|(_, state)| state.is_changed).map(row)
    }
}
