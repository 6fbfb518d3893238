//! Keeps the rows of a query in order, from the changed rows of its view.
//!
//! A list has the first rows that match, and a reserve behind its limit. It runs the query again
//! only when the reserve is used up, or when that is less work than taking in the changes.

mod edits;

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::cmp::Ordering;
use core::ops::Range;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use super::run::{CompiledQuery, ReadSource, compare};
use crate::collections::sorted_list::{SortedList, SortedPlace};
use crate::dataflow::{Dataflow, MovedRows};
use crate::table::{Slot, Table};
use crate::value::cell::{Cell, Dictionary};
use crate::{EvaluateError, Key};
use edits::DeliveredRows;
pub(crate) use edits::SlotEdit;

/// The minimum size of the reserve. A higher limit has a reserve of its own size.
const RESERVE: usize = 256;

/// The cells that a row is shown and sorted with, by its slot.
type CachedCells = HashMap<Slot, Box<[Cell]>, FixedState>;

/// The rows of a followed query, and what its reader has of them.
#[derive(Debug, Clone, Default)]
pub(crate) struct ListState {
    /// The first rows that match, as of the last refresh.
    kept: SortedList<Slot>,
    cells: CachedCells,
    /// True if all rows that match are kept.
    is_whole: bool,
    /// The number of rows that match, if the query counts them.
    pub(crate) matching: Option<usize>,
    pub(crate) errors: BTreeMap<Key, EvaluateError>,
    /// The rows that have changed since the last refresh, each with whether it matched then. None if the
    /// query has to be run.
    backlog: Option<BTreeMap<Slot, bool>>,
    /// The number of the view's moves that the backlog includes.
    moves: u64,
    delivered: DeliveredRows,
    /// The number of rows that it has looked at so far.
    pub(crate) examined: usize,
}

impl ListState {
    /// Takes note of the changes that the table's last settling found.
    pub(crate) fn follow(
        &mut self,
        query: &CompiledQuery,
        table: &Table,
        view: Option<&Dataflow>,
        dictionary: &mut Dictionary,
    ) {
        let Some(mut backlog) = self.backlog.take() else { return };
        let moves = view.filter(|_| query.has_hidden_order()).map(Dataflow::moves);
        let Some(shifted) = moves.map_or(Some(&[][..]), |moves| moves.since(self.moves)) else {
            return;
        };
        if backlog.len() + table.changed_rows() > RESERVE + table.len() / 8 {
            return;
        }
        let changed = table.changes().map(|(slot, before, _)| (slot, before));
        for (slot, before) in changed.chain(shifted.iter().map(|slot| (*slot, table.row(*slot)))) {
            let matched = || before.is_some_and(|row| query.passes(row, dictionary));
            backlog.entry(slot).or_insert_with(matched);
        }
        self.moves = moves.map_or(0, MovedRows::count);
        self.backlog = Some(backlog);
    }

    /// Returns the number of rows that a refresh would take in, or none if it would run the query.
    pub(crate) fn backlog(&self) -> Option<usize> {
        self.backlog.as_ref().map(BTreeMap::len)
    }

    /// Lets go of a table that is about to be replaced. The reader's rows are found again by their keys.
    pub(crate) fn detach(&mut self, table: &Table, dictionary: &Dictionary) {
        self.delivered.detach(&self.cells, table, dictionary);
        let delivered = core::mem::take(&mut self.delivered);
        *self = Self { delivered, examined: self.examined, ..Self::default() };
    }

    /// Brings the rows up to date with the view.
    pub(crate) fn refresh(
        &mut self,
        query: &CompiledQuery,
        source: &mut ReadSource<'_>,
        dictionary: &mut Dictionary,
    ) {
        let backlog = self.backlog.replace(BTreeMap::new());
        let is_followed = backlog.is_some();
        self.take_in(backlog.unwrap_or_default(), query, source, dictionary);
        if !is_followed || !self.is_whole && self.kept.len() < query.range.end {
            self.fill(query, source, dictionary);
        }
    }

    /// Returns the number of the query's rows, as of the last refresh.
    pub(crate) fn len(&self, query: &CompiledQuery) -> usize {
        self.kept.len().min(query.range.end).saturating_sub(query.range.start)
    }

    /// Returns the rows of the query with these indexes, as of the last refresh.
    pub(crate) fn slots(&self, query: &CompiledQuery, part: Range<usize>) -> Vec<Slot> {
        let first = query.range.start.saturating_add(part.start);
        let end = query.range.start.saturating_add(part.end).min(query.range.end);
        self.kept.iter_after(first).take(end.saturating_sub(first)).collect()
    }

    /// Returns the edits that give the reader the rows of the last refresh, unless it has them.
    pub(crate) fn take_edits(
        &mut self,
        query: &CompiledQuery,
        table: &Table,
        dictionary: &Dictionary,
    ) -> Option<Vec<SlotEdit>> {
        let slots = self.delivered.may_differ().then(|| self.slots(query, 0..usize::MAX))?;
        self.delivered.deliver(slots, table, dictionary)
    }

    /// Returns its memory in bytes, roughly.
    pub(crate) fn memory(&self) -> usize {
        let cells = self.cells.values().next().map_or(0, |cells| size_of_val(&**cells));
        self.cells.allocation_size() + self.kept.len() * (cells + 2 * size_of::<Slot>())
    }

    fn take_in(
        &mut self,
        backlog: BTreeMap<Slot, bool>,
        query: &CompiledQuery,
        source: &ReadSource<'_>,
        dictionary: &mut Dictionary,
    ) {
        let table = source.table;
        let mut arriving = Vec::new();
        self.examined += backlog.len();
        for (slot, has_matched) in backlog {
            let matches = self.test(slot, query, table, dictionary);
            if let Some(matching) = &mut self.matching {
                *matching = *matching + usize::from(matches) - usize::from(has_matched);
            }
            let cells = query.sorted_cells(source, slot).filter(|_| matches);
            if self.cells.get(&slot).map(|kept| &**kept) == cells {
                continue;
            }
            let order = RowOrder { query, table, dictionary };
            if let Some(kept) = self.remove(slot, order) {
                let shown = ..table.columns.len();
                let is_same = cells.is_some_and(|cells| cells[shown] == kept[shown]);
                self.delivered.note(slot, is_same);
            }
            arriving.extend(cells.map(|cells| (slot, cells)));
        }
        // Only now is the last kept row one that stays.
        for (slot, cells) in arriving {
            self.insert(slot, cells, RowOrder { query, table, dictionary });
        }
    }

    /// Returns true if a row matches, and keeps its error.
    fn test(
        &mut self,
        slot: Slot,
        query: &CompiledQuery,
        table: &Table,
        dictionary: &mut Dictionary,
    ) -> bool {
        let tested = table.row(slot).map_or(Ok(false), |row| query.test(row, dictionary));
        if tested.is_err() || !self.errors.is_empty() {
            let key: Key = dictionary.values(table.key(slot));
            match &tested {
                Ok(_) => self.errors.remove(&key),
                Err(error) => self.errors.insert(key, error.clone()),
            };
        }
        tested.unwrap_or(false)
    }

    fn remove(&mut self, slot: Slot, order: RowOrder<'_>) -> Option<Box<[Cell]>> {
        if let Ok(place) = self.place(slot, self.cells.get(&slot)?, order) {
            self.kept.remove(place);
        }
        self.cells.remove(&slot)
    }

    fn insert(&mut self, slot: Slot, cells: &[Cell], order: RowOrder<'_>) {
        let place = self.place(slot, cells, order).unwrap_or_else(|place| place);
        // Rows that are not kept may lie between the last kept one and this one.
        if !self.is_whole && self.kept.get(place).is_none() {
            return self.delivered.note(slot, false);
        }
        self.kept.insert(place, slot);
        self.cells.insert(slot, cells.into());
        self.delivered.note(slot, true);
        if self.kept.len() > capacity(order.query)
            && let Some(last) = self.kept.pop()
        {
            self.cells.remove(&last);
            self.delivered.note(last, false);
            self.is_whole = false;
        }
    }

    fn place(
        &self,
        slot: Slot,
        cells: &[Cell],
        order: RowOrder<'_>,
    ) -> Result<SortedPlace, SortedPlace> {
        self.kept.find(|other| order.compare(other, &self.cells[&other], slot, cells))
    }

    fn fill(
        &mut self,
        query: &CompiledQuery,
        source: &mut ReadSource<'_>,
        dictionary: &mut Dictionary,
    ) {
        let found = query.run_for(0..capacity(query), source, None, dictionary);
        let row = |slot: &Slot| Some((*slot, query.sorted_cells(source, *slot)?.into()));
        let cells: CachedCells = found.slots.iter().filter_map(row).collect();
        self.delivered.compare(&self.cells, &cells, source.table.columns.len());
        self.cells = cells;
        self.kept = found.slots.into_iter().collect();
        self.is_whole = found.following.is_none();
        self.matching = found.matching;
        self.errors.clear();
        self.errors.extend(found.errors);
        self.moves = source.query.map_or(0, |view| view.moves().count());
        self.examined += found.explain.examined;
    }
}

/// Returns the maximum number of rows that are kept for a query.
fn capacity(query: &CompiledQuery) -> usize {
    query.range.end.saturating_add(query.range.len().max(RESERVE))
}

/// Compares rows as a query sorts them.
#[derive(Clone, Copy)]
struct RowOrder<'a> {
    query: &'a CompiledQuery,
    table: &'a Table,
    dictionary: &'a Dictionary,
}

impl RowOrder<'_> {
    fn compare(self, one: Slot, cells: &[Cell], other: Slot, other_cells: &[Cell]) -> Ordering {
        let terms = &self.query.sort_terms;
        let term = |at: usize| (cells[terms[at].column], other_cells[terms[at].column]);
        compare(terms, term, (self.table.key(one), self.table.key(other)), self.dictionary)
    }
}
