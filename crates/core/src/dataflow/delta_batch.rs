//! Batches of row changes, which pass from one operator to the next.

use alloc::vec::Vec;

use crate::table::Slot;
use crate::value::cell::Cell;

/// The change of one row.
#[derive(Debug, Clone, Copy)]
pub(super) struct RowDelta<'a> {
    /// The number of the row, by which the operator recognises it.
    pub(super) slot: Slot,
    /// The key of the row.
    pub(super) key: &'a [Cell],
    pub(super) before: Option<&'a [Cell]>,
    pub(super) after: Option<&'a [Cell]>,
}

/// Changes of rows with the same width, in order. A row may change several times.
#[derive(Debug, Clone, Default)]
pub(super) struct DeltaBatch {
    key_width: usize,
    width: usize,
    slots: Vec<Slot>,
    /// For each change, the key, the row before and the row after.
    cells: Vec<Cell>,
    /// For each change, true if there is a row before, and true if there is one after.
    sides: Vec<(bool, bool)>,
}

impl DeltaBatch {
    pub(super) fn new(key_width: usize, width: usize) -> Self {
        Self { key_width, width, ..Self::default() }
    }

    pub(super) fn len(&self) -> usize {
        self.slots.len()
    }

    pub(super) fn clear(&mut self) {
        self.slots.clear();
        self.cells.clear();
        self.sides.clear();
    }

    /// Adds a change. Key and rows are given in two parts, one after the other.
    pub(super) fn push(
        &mut self,
        slot: Slot,
        key: [&[Cell]; 2],
        before: Option<[&[Cell]; 2]>,
        after: Option<[&[Cell]; 2]>,
    ) {
        self.slots.push(slot);
        self.sides.push((before.is_some(), after.is_some()));
        let end = self.cells.len() + self.key_width;
        for (end, parts) in
            [(end, Some(key)), (end + self.width, before), (end + 2 * self.width, after)]
        {
            for part in parts.into_iter().flatten() {
                self.cells.extend_from_slice(part);
            }
            self.cells.resize(end, Cell::NULL);
        }
    }

    pub(super) fn pop(&mut self) {
        self.slots.pop();
        self.sides.pop();
        self.cells.truncate(self.slots.len() * self.stride());
    }

    /// Rearranges each key so that it has the cells with these indexes. Does nothing without any.
    pub(super) fn arrange_keys(&mut self, order: &[usize]) {
        if order.is_empty() {
            return;
        }
        let stride = self.stride();
        let mut key = Vec::new();
        for change in self.cells.chunks_exact_mut(stride) {
            key.clear();
            key.extend(order.iter().map(|index| change[*index]));
            change[..key.len()].copy_from_slice(&key);
        }
    }

    fn stride(&self) -> usize {
        self.key_width + 2 * self.width
    }

    /// Returns the changes from an index on.
    pub(super) fn iter_from(&self, first: usize) -> impl Iterator<Item = RowDelta<'_>> {
        let changes = self.slots[first..].iter().zip(&self.sides[first..]);
        (first..).zip(changes).map(|(index, (slot, sides))| {
            let cells = &self.cells[index * self.stride()..][..self.stride()];
            let (key, rows) = cells.split_at(self.key_width);
            let (before, after) = rows.split_at(self.width);
            RowDelta {
                slot: *slot,
                key,
                before: sides.0.then_some(before),
                after: sides.1.then_some(after),
            }
        })
    }
}
