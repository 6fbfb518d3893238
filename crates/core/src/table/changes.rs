//! The rows of a table that have changed, as they were before.

use alloc::vec::Vec;

use super::{Slot, present};
use crate::collections::paged::{PagedList, PagedRows};
use crate::value::cell::Cell;

/// Rows by slot, with the cells that they had.
#[derive(Debug, Clone, Default)]
pub(super) struct ChangedRows {
    pub(super) slots: Vec<Slot>,
    /// A row that did not exist has only its first cell here, since a long load adds nearly all rows.
    before: Vec<Cell>,
}

/// Returns the number of cells that [`ChangedRows`] has for the row at the start of these.
#[inline]
fn noted_len(cells: &[Cell], stride: usize) -> usize {
    if cells[0] == Cell::TRUE { stride } else { 1 }
}

impl ChangedRows {
    #[inline]
    pub(super) fn iter(&self, stride: usize) -> impl Iterator<Item = (Slot, &[Cell])> {
        let mut rest = &self.before[..];
        self.slots.iter().map(move |slot| {
            let before;
            (before, rest) = rest.split_at(noted_len(rest, stride));
            (*slot, before)
        })
    }

    /// Removes the rows for which `is_kept` returns false.
    #[inline]
    pub(super) fn retain(&mut self, stride: usize, mut is_kept: impl FnMut(Slot, &[Cell]) -> bool) {
        let mut read = 0;
        let mut written = 0;
        self.slots.retain(|slot| {
            let row = read..read + noted_len(&self.before[read..], stride);
            read = row.end;
            let is_kept = is_kept(*slot, &self.before[row.clone()]);
            if is_kept {
                if written < row.start {
                    self.before.copy_within(row.clone(), written);
                }
                written += row.len();
            }
            is_kept
        });
        self.before.truncate(written);
    }

    /// Adds a row as it is now, unless it was already added.
    #[inline]
    pub(super) fn note(
        &mut self,
        slot: Slot,
        is_there: &mut PagedList<bool>,
        cells: &PagedRows<Cell>,
    ) {
        if !is_there[slot as usize] {
            is_there[slot as usize] = true;
            self.add(slot, cells.get(slot as usize).unwrap_or_default());
        }
    }

    #[inline(never)]
    pub(super) fn add(&mut self, slot: Slot, before: &[Cell]) {
        self.slots.push(slot);
        match present(before) {
            Some(_) => self.before.extend_from_slice(before),
            None => self.before.push(Cell::NULL),
        }
    }

    #[inline]
    pub(super) fn clear(&mut self) {
        // Free the memory that a large change needed, because few others will need it.
        const MAX_RETAINED_CAPACITY: usize = 1 << 12;
        if self.slots.capacity() > MAX_RETAINED_CAPACITY {
            *self = Self::default();
        }
        self.slots.clear();
        self.before.clear();
    }

    /// Removes all rows, so that they can be noted again.
    pub(super) fn forget(&mut self, is_there: &mut PagedList<bool>) {
        for slot in &self.slots {
            is_there[*slot as usize] = false;
        }
        self.clear();
    }

    pub(super) fn memory(&self) -> usize {
        self.slots.capacity() * size_of::<Slot>() + self.before.capacity() * size_of::<Cell>()
    }
}
