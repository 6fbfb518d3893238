//! Tables: the rows of a view by key, with the history that undoes their changes.
//!
//! A [`Table`] gives each key a [`Slot`], the number of its row in copy-on-write pages of cells. So
//! a checkpoint ([`TableState`]) shares all pages that are not written afterwards.
//!
//! ```text
//! put, apply ─┬─► cells ─► settle ─► net changes ─► derived views
//! seek ───────┘
//! ```
//!
//! The first write to a row saves its old cells. *Settling* compares these with the current ones,
//! so a row that a batch changes a thousand times is passed on once. The digest and the order of
//! the keys are computed only when they are first read.
//!
//! A table view also records each event's changes in its [`UndoHistory`], as differences between
//! cells. A seek adds or subtracts these and runs no projector. Derived views keep no history,
//! since they are computed from the tables that they read.
//!
//! Invariants:
//!
//! - A key keeps its slot when its row is removed, so histories and checkpoints can refer to slots.
//! - Each spelling of a key, such as 42 and '42', has its own slot. `spellings` finds the others.
//! - Except on a node, undo history is spilled to a file and not dropped: folding the events again
//!   would need the projectors, upcasters and retention of that time. A node drops it, and folds
//!   its log again with the present ones.
//! - An event that cannot be folded is *quarantined*. The rows that it might change are *stale*,
//!   and are identified on request. A table stores only the keys that wait behind a quarantined
//!   event ([`BlockedKeys`]) and what such events would do ([`QuarantineEffects`]). So folding pays
//!   nothing while all is well, and rewinds and eviction need no further state.

mod blocked_keys;
mod changes;
mod cursor;
mod digest;
mod history;
mod key_order;
mod quarantine_effects;
mod recorder;
mod retention;
mod slots;
mod spellings;
mod spilled_history;

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cell::RefCell;
use core::ops::Range;

use crate::collections::paged::{PagedList, PagedRows};
use crate::value::cell::{Cell, Dictionary};
use crate::{Digest, Key, Position, Row, Value};
use blocked_keys::BlockedKeys;
use changes::ChangedRows;
pub(crate) use cursor::{EventCursor, RowCursor};
use digest::RowsDigest;
pub(crate) use history::{CellChange, UndoHistory};
use key_order::KeyOrder;
pub(crate) use quarantine_effects::{
    CandidateRows, FROZEN, LOOSE, QuarantineEffect, QuarantineEffects, QuarantinedKey,
};
pub(crate) use recorder::ChangeRecorder;
pub(crate) use retention::{EventTimeClock, RetentionMoment, RetentionQueue};
use slots::KeySlots;
use spellings::KeySpellings;

/// The net change of one row. A row that does not exist is none.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Delta {
    /// The key of the row.
    pub key: Key,
    /// The row before.
    pub before: Option<Row>,
    /// The row after.
    pub after: Option<Row>,
}

impl Delta {
    /// Returns the numbers of the columns that differ. In a row that was added or removed, these
    /// are all columns.
    ///
    /// ```
    /// use everview::engine::Delta;
    /// use everview::values::Value;
    ///
    /// let row = |total| Some([Value::text("order-1"), Value::Int(total)].into());
    /// let delta = Delta { key: [Value::text("order-1")].into(), before: row(17), after: row(19) };
    /// assert_eq!(delta.columns().collect::<Vec<_>>(), [1]);
    /// ```
    pub fn columns(&self) -> impl Iterator<Item = usize> {
        let row = |row: &Option<Row>| row.as_ref().map_or_default(Row::clone);
        let before = row(&self.before);
        let after = row(&self.after);
        let is_same = move |column: &usize| match (before.get(*column), after.get(*column)) {
            (Some(before), Some(after)) => before.is_same(after),
            _ => false,
        };
        let width = self.before.iter().chain(&self.after).map(|row| row.len()).max();
        (0..width.unwrap_or(0)).filter(move |column| !is_same(column))
    }
}

/// The number of a row in its table. A key keeps its slot while it has no row.
pub(crate) type Slot = u32;

/// The rows of a view. Every change goes through [`Table::put`] or [`Table::apply`] or, to undo
/// events and do them again, through [`Table::seek`]. They note the rows before, for the next
/// [`Table::settle`].
#[derive(Debug, Clone)]
pub(crate) struct Table {
    pub(crate) columns: Arc<[String]>,
    key_width: usize,
    slots: KeySlots,
    spellings: RefCell<KeySpellings>,
    keys: PagedRows<Cell>,
    pub(crate) history: UndoHistory,
    /// The rows one after the other, each after a cell that is TRUE while the row exists. All cells
    /// of a missing row are NULL.
    cells: PagedRows<Cell>,
    /// The rows that changed since the last settling, as they were then.
    touched: ChangedRows,
    /// The net changes that the last settling found.
    settled: ChangedRows,
    is_touched: PagedList<bool>,
    /// The number of rows at the last settling.
    len: usize,
    order: KeyOrder,
    digest: RefCell<RowsDigest>,
    pub(crate) blocked: BlockedKeys,
    pub(crate) quarantine_effects: QuarantineEffects,
    /// The rule by which old rows are removed, if there is one.
    pub(crate) retention: Option<RetentionQueue>,
    pub(crate) sorted_columns: SortedColumns,
}

/// The columns by which queries have sorted a table, among its first 128. Only warnings depend on them.
#[derive(Debug, Clone, Default)]
pub(crate) struct SortedColumns(core::cell::Cell<u128>);

impl SortedColumns {
    fn bit(column: usize) -> u128 {
        if column < u128::BITS as usize { 1 << column } else { 0 }
    }

    pub(crate) fn add(&self, column: usize) {
        self.0.set(self.0.get() | Self::bit(column));
    }

    pub(crate) fn has(&self, column: usize) -> bool {
        self.0.get() & Self::bit(column) != 0
    }
}

/// A table as it was at a settling.
#[derive(Debug, Clone)]
pub(crate) struct TableState {
    cells: PagedRows<Cell>,
    len: usize,
    digest: Option<Digest>,
    digest_width: usize,
    /// The number of changes in the history that it includes.
    pub(crate) applied: usize,
}

/// The state that folding writes to a table beside its rows and keys. Checkpoints leave it out.
#[derive(Debug, Clone)]
pub(crate) struct TableJournal {
    pub(crate) history: UndoHistory,
    blocked: BlockedKeys,
    quarantine_effects: QuarantineEffects,
    retention: Option<RetentionQueue>,
}

impl TableState {
    pub(crate) fn share(&mut self, other: &Self) {
        self.cells.share(&other.cells);
    }

    /// Computes the digest if there is none. If another state has one, only the pages that are not
    /// shared with it are read.
    pub(crate) fn complete(&mut self, other: Option<&Self>, dictionary: &Dictionary) {
        let cells = &self.cells;
        self.digest.get_or_insert_with(|| match other {
            Some(Self { cells: before, digest: Some(known), .. }) => {
                let mut rows = cells.unshared(before).map(|row| (before.get(row), cells.get(row)));
                digest::changed(*known, &mut rows, self.digest_width, dictionary)
            }
            _ => digest::of(cells, self.digest_width, dictionary),
        });
    }
}

/// The change of a row: its slot, and its cells before and after.
pub(crate) type ChangedRow<'a> = (Slot, Option<&'a [Cell]>, Option<&'a [Cell]>);

/// The rows that a table had at some time.
#[derive(Debug, Clone)]
pub(crate) struct FrozenRows {
    cells: PagedRows<Cell>,
    slots: Slot,
}

impl FrozenRows {
    pub(crate) const fn slots(&self) -> Slot {
        self.slots
    }

    pub(crate) fn row(&self, slot: Slot) -> Option<&[Cell]> {
        present(self.cells.get(slot as usize)?)
    }

    /// Returns the rows in these slots, as changes that add them.
    pub(crate) fn added(&self, slots: Range<Slot>) -> impl Iterator<Item = ChangedRow<'_>> {
        slots.filter_map(|slot| Some((slot, None, Some(self.row(slot)?))))
    }
}

/// Returns the columns of a row's cells, if the row exists.
fn present(cells: &[Cell]) -> Option<&[Cell]> {
    let (is_there, columns) = cells.split_first()?;
    (*is_there == Cell::TRUE).then_some(columns)
}

/// Returns true if building anew takes less time than applying so many changes.
const fn is_bulk(changes: usize, rows: usize) -> bool {
    changes > rows / 4
}

impl Table {
    pub(crate) fn new(columns: Vec<String>, key_width: usize) -> Self {
        Self {
            cells: PagedRows::new(columns.len() + 1),
            digest: RowsDigest::new(&columns).into(),
            columns: columns.into(),
            key_width,
            slots: KeySlots::default(),
            spellings: RefCell::default(),
            keys: PagedRows::new(key_width),
            history: UndoHistory::default(),
            touched: ChangedRows::default(),
            settled: ChangedRows::default(),
            is_touched: PagedList::default(),
            len: 0,
            order: KeyOrder::default(),
            blocked: BlockedKeys::default(),
            quarantine_effects: QuarantineEffects::default(),
            retention: None,
            sorted_columns: SortedColumns::default(),
        }
    }

    pub(crate) const fn key_width(&self) -> usize {
        self.key_width
    }

    fn stride(&self) -> usize {
        self.columns.len() + 1
    }

    #[inline]
    fn cells_of(&self, slot: Slot) -> &[Cell] {
        self.cells.get(slot as usize).unwrap_or_default()
    }

    /// Returns the columns of a row, if it exists.
    #[inline]
    pub(crate) fn row(&self, slot: Slot) -> Option<&[Cell]> {
        present(self.cells_of(slot))
    }

    #[inline]
    pub(crate) fn key(&self, slot: Slot) -> &[Cell] {
        self.keys.get(slot as usize).unwrap_or_default()
    }

    #[inline]
    pub(crate) fn find(&self, key_cells: &[Cell]) -> Option<Slot> {
        self.slots.find(key_cells, |slot| self.key(slot))
    }

    /// Returns the slot of a key, which gets one if it has none.
    #[inline]
    pub(crate) fn slot(&mut self, key_cells: &[Cell]) -> Slot {
        self.find(key_cells).unwrap_or_else(|| self.add_slot(key_cells))
    }

    #[inline(never)]
    fn add_slot(&mut self, key_cells: &[Cell]) -> Slot {
        let keys = &self.keys;
        let next = self.slots();
        self.slots.add(key_cells, next, |slot| keys.get(slot as usize).unwrap_or_default());
        self.keys.get_mut(next as usize).copy_from_slice(key_cells);
        self.is_touched.push(false);
        self.cells.cover(self.is_touched.len());
        self.order.note_new_slot();
        next
    }

    /// Returns the changes of a row by events, up to the table's current state and the latest
    /// first: the event's number in the history, the row before and the row after.
    pub(crate) fn row_history(
        &self,
        slot: Slot,
    ) -> impl Iterator<Item = (u32, Option<Vec<Cell>>, Option<Vec<Cell>>)> {
        let row = |cells: Vec<Cell>| present(&cells).map(<[Cell]>::to_vec);
        let changes = self.history.of_row(slot, self.cells_of(slot));
        changes.map(move |change| (change.event, row(change.before), row(change.after)))
    }

    /// Returns the number of rows at the last settling.
    pub(crate) const fn len(&self) -> usize {
        self.len
    }

    /// Writes a row, or removes it if `after` is none. Calls `changed` for each cell that changes.
    #[inline]
    pub(crate) fn put(
        &mut self,
        slot: Slot,
        after: Option<&[Cell]>,
        changed: &mut impl FnMut(CellChange),
    ) {
        if self.row(slot) == after {
            return;
        }
        self.touch(slot);
        let Some((is_there, row)) = self.cells.get_mut(slot as usize).split_first_mut() else {
            return;
        };
        let mut set = |index: usize, at: &mut Cell, after: Cell| {
            let before = core::mem::replace(at, after);
            if before != after {
                changed(CellChange { slot, index, before, after });
            }
        };
        set(0, is_there, if after.is_some() { Cell::TRUE } else { Cell::NULL });
        match after {
            Some(after) => {
                for (index, (at, after)) in row.iter_mut().zip(after).enumerate() {
                    set(index + 1, at, *after);
                }
            }
            None => {
                for (index, at) in row.iter_mut().enumerate() {
                    set(index + 1, at, Cell::NULL);
                }
            }
        }
    }

    /// Writes changes of cells, which are all in one row.
    #[inline]
    pub(crate) fn apply(&mut self, changes: &[CellChange]) {
        let Some(first) = changes.first() else { return };
        self.touch(first.slot);
        let cells = self.cells.get_mut(first.slot as usize);
        for change in changes {
            cells[change.index] = change.after;
        }
    }

    /// Undoes a change that is not in the history yet.
    pub(crate) fn take_back(&mut self, change: CellChange) {
        self.cells.get_mut(change.slot as usize)[change.index] = change.before;
    }

    /// Moves the rows to their state after an event, given by its number in the history.
    pub(crate) fn seek(&mut self, event: u32) {
        let Self { history, touched, is_touched, cells, .. } = self;
        history.seek(event, |slot, index, difference| {
            touched.note(slot, is_touched, cells);
            let cell = &mut cells.get_mut(slot as usize)[index];
            *cell = cell.plus(difference);
        });
    }

    /// Returns the rows as the last settling left them. Copies share what neither of them changes.
    pub(crate) fn checkpoint(&self, dictionary: &Dictionary) -> TableState {
        debug_assert!(self.touched.slots.is_empty(), "the table is settled");
        let cells = self.cells.clone();
        let digest = self.digest.borrow_mut().kept(&cells, dictionary);
        let digest_width = self.digest.borrow().width;
        TableState { cells, len: self.len, digest, digest_width, applied: self.history.applied() }
    }

    /// Goes back to an earlier state. It is settled at once, unless its changes are needed.
    pub(crate) fn restore(&mut self, kept: &TableState, is_followed: bool) {
        let mut cells = kept.cells.clone();
        cells.cover(self.is_touched.len());
        self.history.go_on_from(kept.applied);
        if is_followed {
            for row in self.cells.unshared(&cells).collect::<Vec<_>>() {
                if self.cells.get(row) != cells.get(row)
                    && let Ok(slot) = Slot::try_from(row)
                {
                    self.touch(slot);
                }
            }
            self.cells = cells;
            return;
        }
        self.touched.forget(&mut self.is_touched);
        self.settled.clear();
        self.take_order();
        self.cells = cells;
        self.len = kept.len;
        self.digest.get_mut().set(kept.digest);
    }

    pub(crate) fn journal(&self) -> TableJournal {
        TableJournal {
            history: self.history.clone(),
            blocked: self.blocked.clone(),
            quarantine_effects: self.quarantine_effects.clone(),
            retention: self.retention.clone(),
        }
    }

    pub(crate) const fn exchange_journal(&mut self, other: &mut TableJournal) {
        core::mem::swap(&mut self.history, &mut other.history);
        core::mem::swap(&mut self.blocked, &mut other.blocked);
        core::mem::swap(&mut self.quarantine_effects, &mut other.quarantine_effects);
        core::mem::swap(&mut self.retention, &mut other.retention);
    }

    /// Shares equal data with another table, apart from the rows.
    pub(crate) fn share(&mut self, other: &Self) {
        self.history.share(&other.history);
        self.is_touched.share(&other.is_touched);
    }

    /// Drops the blocked keys, quarantine effects and retention entries of the events after a position.
    pub(crate) fn truncate(&mut self, last: Position) {
        self.blocked.truncate(last);
        self.quarantine_effects.truncate(last);
        if let Some(retention) = &mut self.retention {
            retention.truncate(last);
        }
    }

    #[inline]
    fn touch(&mut self, slot: Slot) {
        self.touched.note(slot, &mut self.is_touched, &self.cells);
    }

    /// Finds the net changes since the last settling.
    pub(crate) fn settle(&mut self, dictionary: &Dictionary) {
        let stride = self.stride();
        let Self { touched, settled, is_touched, cells, len, .. } = self;
        settled.clear();
        if touched.slots.is_empty() {
            return;
        }
        let mut moved = 0;
        touched.retain(stride, |slot, before| {
            is_touched[slot as usize] = false;
            let before = present(before);
            let after = cells.get(slot as usize).and_then(present);
            *len = *len - usize::from(before.is_some()) + usize::from(after.is_some());
            moved += usize::from(before.is_some() != after.is_some());
            before != after
        });
        core::mem::swap(touched, settled);
        self.digest.get_mut().follow(settled, stride, *len);
        if moved > 0 {
            self.settle_order(moved, dictionary);
        }
    }

    /// Returns the net changes that the last settling found: the slot, the row before and the row
    /// after.
    #[inline]
    pub(crate) fn changes(&self) -> impl Iterator<Item = (Slot, Option<&[Cell]>, Option<&[Cell]>)> {
        let change = |(slot, before)| (slot, present(before), self.row(slot));
        self.settled.iter(self.stride()).map(change)
    }

    /// Returns true if the last settling found changes.
    pub(crate) const fn has_changes(&self) -> bool {
        !self.settled.slots.is_empty()
    }

    /// Returns the number of rows whose changes the last settling found.
    pub(crate) const fn changed_rows(&self) -> usize {
        self.settled.slots.len()
    }

    /// Returns every row as a change that adds it.
    pub(crate) fn rows(&self) -> impl Iterator<Item = (Slot, Option<&[Cell]>, Option<&[Cell]>)> {
        (0..)
            .zip(self.cells.rows())
            .filter_map(|(slot, cells)| Some((slot, None, Some(present(cells)?))))
    }

    /// Returns the number of keys that ever had a row.
    pub(crate) fn slots(&self) -> Slot {
        Slot::try_from(self.is_touched.len()).unwrap_or(Slot::MAX)
    }

    /// Returns the rows as they are now. The copy shares what the table does not change.
    pub(crate) fn frozen(&self) -> FrozenRows {
        FrozenRows { cells: self.cells.clone(), slots: self.slots() }
    }

    /// Returns the keys by slot. The copy shares them with the table.
    pub(crate) fn frozen_keys(&self) -> PagedRows<Cell> {
        self.keys.clone()
    }

    /// Adds a settled row to a table that nothing has read yet. Returns none if the key has one.
    #[inline]
    pub(crate) fn load(&mut self, key: &[Cell], row: &[Cell]) -> Option<Slot> {
        let slot = self.slot(key);
        let (is_there, cells) = self.cells.get_mut(slot as usize).split_first_mut()?;
        cells.copy_from_slice(row);
        self.len += 1;
        (core::mem::replace(is_there, Cell::TRUE) != Cell::TRUE).then_some(slot)
    }

    /// Returns the digest of the settled rows, unless that would read them all.
    pub(crate) fn known_digest(&self, dictionary: &Dictionary) -> Option<Digest> {
        self.digest.borrow_mut().kept(&self.cells, dictionary)
    }

    pub(crate) fn set_digest(&mut self, digest: Digest) {
        self.digest.get_mut().set(Some(digest));
    }

    /// Returns the net changes since the rows were frozen.
    pub(crate) fn changes_since<'a>(
        &'a self,
        then: &'a FrozenRows,
    ) -> impl Iterator<Item = ChangedRow<'a>> {
        let slots = self.cells.unshared(&then.cells).filter_map(|row| Slot::try_from(row).ok());
        let rows = slots.map(|slot| (slot, then.row(slot), self.row(slot)));
        rows.filter(|(_, before, after)| before != after)
    }

    /// Returns the digest of the rows at the last settling.
    pub(crate) fn digest(&self, dictionary: &Dictionary) -> Digest {
        debug_assert!(self.touched.slots.is_empty(), "the table is settled");
        let mut known = self.digest.borrow_mut();
        known.kept(&self.cells, dictionary).unwrap_or_else(|| {
            let digest = digest::of(&self.cells, known.width, dictionary);
            known.set(Some(digest));
            digest
        })
    }

    /// Returns the memory of its rows in bytes.
    pub(crate) fn memory(&self) -> usize {
        self.keys.memory()
            + self.cells.memory()
            + self.slots.memory()
            + self.is_touched.memory()
            + self.touched.memory()
            + self.settled.memory()
            + self.digest.borrow().memory()
    }

    /// Returns the memory of a state's rows that neither the table nor a later state shares, in
    /// bytes.
    pub(crate) fn memory_beside(&self, state: &TableState, later: Option<&TableState>) -> usize {
        state.cells.memory_beside(later.map_or(&self.cells, |later| &later.cells))
    }

    /// Returns the slot of a key in just this spelling, if it has one.
    pub(crate) fn find_values(&self, values: &[Value], dictionary: &Dictionary) -> Option<Slot> {
        let cell = |value: &Value| dictionary.find(&value.canonical());
        self.find(&values.iter().map(cell).collect::<Option<Vec<_>>>()?)
    }
}

#[cfg(test)]
mod tests;
