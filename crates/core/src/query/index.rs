//! Secondary indexes: the rows of a table in the order of some columns, updated from its changes.
//!
//! Rows that are equal in the columns are in the order of their keys. So the order of an index does
//! not depend on how it came about. A reader can go on after any row, even if that row is gone.

use alloc::string::String;
use alloc::vec::Vec;
use core::cmp::Ordering;
use core::ops::{ControlFlow, Range};

use super::index_chunks::{EntryPlace, SortedEntries};
use super::interval::{IntervalCut, IntervalSet, ValueInterval};
use crate::table::{Slot, Table};
use crate::value::cell::{Cell, Dictionary};
use crate::{Key, Row, Value};

/// An index. It is built when it is first read.
#[derive(Debug, Clone)]
pub(crate) struct SecondaryIndex {
    pub(crate) name: String,
    pub(crate) columns: Vec<usize>,
    is_unique: bool,
    made: Option<BuiltIndex>,
}

#[derive(Debug, Clone)]
struct BuiltIndex {
    sorted: SortedEntries,
    /// In a unique index, the number of entries that are equal to the one before them.
    repeated: usize,
}

/// Rows that are equal in the columns of a unique index. No command can add such a row, but an appended event can.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// The name of the index.
    pub index: String,
    /// The values in the index's columns. NULL is never equal to NULL.
    pub values: Vec<Value>,
    /// The keys of the rows, in order.
    pub keys: Vec<Key>,
}

/// The part of an index column that is read, and the direction.
#[derive(Debug, Clone)]
pub(super) struct IndexLevel {
    pub(super) intervals: IntervalSet,
    pub(super) downwards: bool,
}

impl IndexLevel {
    fn is_plain(&self) -> bool {
        !self.downwards && self.intervals.is_whole()
    }
}

/// The row after which reading continues: its cells in the columns that the rows are sorted by, and
/// its key.
#[derive(Debug, Clone)]
pub(super) struct ResumePoint {
    pub(super) cells: Vec<Option<Cell>>,
    pub(super) key: Vec<Cell>,
}

impl ResumePoint {
    /// Returns the row in a slot, for an index over these columns.
    pub(super) fn row(slot: Slot, columns: &[usize], table: &Table) -> Self {
        let row = table.row(slot).unwrap_or_default();
        let cells = columns.iter().map(|column| Some(row[*column])).collect();
        Self { cells, key: table.key(slot).to_vec() }
    }
}

/// Returns true if building the index anew takes less time than applying so many changes.
const fn is_bulk(changes: usize, rows: usize) -> bool {
    changes > 64 && changes > rows / 8
}

impl SecondaryIndex {
    pub(crate) const fn new(name: String, columns: Vec<usize>, is_unique: bool) -> Self {
        Self { name, columns, is_unique, made: None }
    }

    /// Returns true if both have the same columns, and both are unique or neither.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        (&self.columns, self.is_unique) == (&other.columns, other.is_unique)
    }

    pub(crate) const fn is_unique(&self) -> bool {
        self.is_unique
    }

    /// Returns true if it was read. It is kept up to date since then.
    pub(crate) const fn is_built(&self) -> bool {
        self.made.is_some()
    }

    /// Builds the index before it is read.
    pub(crate) fn make(&mut self, table: &Table, dictionary: &Dictionary) {
        self.made(table, dictionary);
    }

    /// Drops the entries. The index is built again when it is read.
    pub(crate) fn forget(&mut self) {
        self.made = None;
    }

    /// Applies the changes that the table's last settling found.
    pub(crate) fn follow(&mut self, table: &Table, dictionary: &Dictionary) {
        let Some(mut made) = self.made.take_if(|_| table.has_changes()) else { return };
        if is_bulk(table.changes().count(), table.len()) {
            return;
        }
        let mut old = Vec::new();
        let mut new = Vec::new();
        for (slot, before, after) in table.changes() {
            self.project(before, &mut old);
            self.project(after, &mut new);
            if before.is_some() && after.is_some() && old == new {
                continue;
            }
            let order = EntryOrder { table, dictionary };
            if before.is_some() {
                let is_before = |cells: &[Cell], other| order.is_less((cells, other), (&old, slot));
                made.sorted.remove(is_before);
                let place = made.sorted.seek(is_before);
                made.repeated -= usize::from(self.is_repeated(&made.sorted, place, &old, order));
            }
            if after.is_some() {
                let is_before = |cells: &[Cell], other| order.is_less((cells, other), (&new, slot));
                let place = made.sorted.seek(is_before);
                made.repeated += usize::from(self.is_repeated(&made.sorted, place, &new, order));
                made.sorted.insert(&new, slot, is_before);
            }
        }
        self.made = Some(made);
    }

    fn project(&self, row: Option<&[Cell]>, cells: &mut Vec<Cell>) {
        cells.clear();
        cells
            .extend(row.into_iter().flat_map(|row| self.columns.iter().map(|column| row[*column])));
    }

    /// Returns true if the index is unique and an entry at this place would be equal to a
    /// neighbour.
    fn is_repeated(
        &self,
        sorted: &SortedEntries,
        place: EntryPlace,
        cells: &[Cell],
        order: EntryOrder<'_>,
    ) -> bool {
        self.is_unique
            && [sorted.before(place), sorted.entry(place)]
                .into_iter()
                .flatten()
                .any(|(other, _)| order.is_same(other, cells))
    }

    fn made(&mut self, table: &Table, dictionary: &Dictionary) -> &BuiltIndex {
        let columns = &self.columns;
        let is_unique = self.is_unique;
        self.made.get_or_insert_with(|| {
            let order = EntryOrder { table, dictionary };
            let width = columns.len();
            let slots: Vec<Slot> = table.ordered(dictionary).collect();
            let mut cells = Vec::with_capacity(slots.len() * width);
            for slot in &slots {
                let row = table.row(*slot).unwrap_or_default();
                cells.extend(columns.iter().map(|column| row[*column]));
            }
            let of = |at: usize| &cells[at * width..(at + 1) * width];
            // The slots are in the order of their keys, and equal entries keep that order.
            let entries = crate::collections::sort::order(slots.len(), &mut |a, b| {
                order.compare(of(a), of(b))
            });
            let is_repeated = |pair: &&[usize]| order.is_same(of(pair[0]), of(pair[1]));
            let repeated =
                if is_unique { entries.windows(2).filter(is_repeated).count() } else { 0 };
            let sorted = SortedEntries::new(width, entries.iter().map(|at| (of(*at), slots[*at])));
            BuiltIndex { sorted, repeated }
        })
    }

    /// Returns the index, ready to be read.
    pub(super) fn open<'a>(
        &'a mut self,
        table: &'a Table,
        dictionary: &'a Dictionary,
    ) -> OpenIndex<'a> {
        let order = EntryOrder { table, dictionary };
        OpenIndex { sorted: &self.made(table, dictionary).sorted, order }
    }

    /// Returns true if some rows are equal although the index should be unique.
    pub(crate) fn has_duplicates(&mut self, table: &Table, dictionary: &Dictionary) -> bool {
        self.is_unique && 0 < self.made(table, dictionary).repeated
    }

    /// Returns values that several rows have, and more rows than before the table's last settling. The index must
    /// have followed that.
    pub(crate) fn new_duplicate(&mut self, table: &Table, dictionary: &Dictionary) -> Option<Row> {
        if !self.has_duplicates(table, dictionary) {
            return None;
        }
        let sorted = &self.made.as_ref()?.sorted;
        let order = EntryOrder { table, dictionary };
        let mut cells = Vec::new();
        let mut other = Vec::new();
        for (_, _, after) in table.changes().filter(|(_, _, after)| after.is_some()) {
            self.project(after, &mut cells);
            let first = sorted.seek(|entry, _| order.compare(entry, &cells).is_lt());
            let end = sorted.seek(|entry, _| order.compare(entry, &cells).is_le());
            if cells.contains(&Cell::NULL) || sorted.slots(first..end).nth(1).is_none() {
                continue;
            }
            let mut count = |row: Option<&[Cell]>| {
                self.project(row, &mut other);
                i64::from(row.is_some() && order.is_same(&other, &cells))
            };
            let changes = table.changes().map(|(_, before, after)| count(after) - count(before));
            if 0 < changes.sum::<i64>() {
                return Some(dictionary.values(&cells));
            }
        }
        None
    }

    /// Returns the rows that are equal although the index should be unique.
    pub(crate) fn violations(&mut self, table: &Table, dictionary: &Dictionary) -> Vec<Violation> {
        let name = self.name.clone();
        let made = self.made(table, dictionary);
        let mut violations: Vec<Violation> = Vec::new();
        if made.repeated == 0 {
            return violations;
        }
        let order = EntryOrder { table, dictionary };
        let mut last: Option<(&[Cell], Slot)> = None;
        let mut is_open = false;
        for (cells, slot) in made.sorted.entries() {
            let key = |slot| dictionary.values(table.key(slot));
            match (last.filter(|(other, _)| order.is_same(other, cells)), violations.last_mut()) {
                (Some(_), Some(open)) if is_open => open.keys.push(key(slot)),
                (Some((_, first)), _) => {
                    let keys = alloc::vec![key(first), key(slot)];
                    let values = dictionary.values(cells);
                    violations.push(Violation { index: name.clone(), values, keys });
                    is_open = true;
                }
                (None, _) => is_open = false,
            }
            last = Some((cells, slot));
        }
        violations
    }
}

/// Compares the entries of an index.
#[derive(Debug, Clone, Copy)]
struct EntryOrder<'a> {
    table: &'a Table,
    dictionary: &'a Dictionary,
}

impl EntryOrder<'_> {
    fn compare(self, a: &[Cell], b: &[Cell]) -> Ordering {
        let pairs = a.iter().zip(b);
        let different = pairs.map(|(a, b)| self.dictionary.compare(*a, *b)).find(|is| is.is_ne());
        different.unwrap_or(Ordering::Equal)
    }

    fn is_less(self, a: (&[Cell], Slot), b: (&[Cell], Slot)) -> bool {
        let by_key = || self.compare(self.table.key(a.1), self.table.key(b.1));
        self.compare(a.0, b.0).then_with(by_key).is_lt()
    }

    fn is_same(self, a: &[Cell], b: &[Cell]) -> bool {
        !a.iter().any(|cell| cell.is_null()) && self.compare(a, b).is_eq()
    }
}

/// Entries that follow each other.
type EntryRange = Range<EntryPlace>;

/// An index as of the last settling, ready to be read.
#[derive(Debug, Clone, Copy)]
pub(super) struct OpenIndex<'a> {
    sorted: &'a SortedEntries,
    order: EntryOrder<'a>,
}

/// A function that gets each row that is read.
pub(super) type RowVisitor<'v> = &'v mut dyn FnMut(Slot) -> ControlFlow<()>;

impl OpenIndex<'_> {
    /// Reads the rows that the levels select, sorted by the first column first. Rows that are equal
    /// in the columns are in the ascending order of their keys.
    ///
    /// A level that goes downwards is read value by value from its end. So one index can provide
    /// any mixture of directions.
    pub(super) fn read(
        self,
        levels: &[IndexLevel],
        after: Option<&ResumePoint>,
        visit: RowVisitor<'_>,
    ) {
        let range = EntryPlace::START..self.sorted.end();
        let _ = LevelScan { open: self, levels }.level(&mut Vec::new(), range, after, visit);
    }

    /// Returns the part of an interval that begins with a value.
    fn rest(self, interval: ValueInterval, last: Option<Cell>, downwards: bool) -> ValueInterval {
        match last {
            Some(last) if downwards => {
                interval.up_to(IntervalCut::Above(last), self.order.dictionary)
            }
            Some(last) => interval.from(IntervalCut::Below(last), self.order.dictionary),
            None => interval,
        }
    }

    /// Returns the range of the entries that begin with these cells and have the next one in the
    /// interval.
    pub(super) fn range(self, prefix: &[Cell], interval: ValueInterval) -> EntryRange {
        self.seek(prefix, interval.low)..self.seek(prefix, interval.high)
    }

    /// Returns the first group of entries that are also equal in the next column, or the last one.
    fn group(self, prefix: &[Cell], range: &EntryRange, from_end: bool) -> (EntryRange, Cell) {
        let entry =
            if from_end { self.sorted.before(range.end) } else { self.sorted.entry(range.start) };
        let cell = entry.map_or(Cell::NULL, |(cells, _)| cells[prefix.len()]);
        if !from_end {
            return (range.start..self.seek(prefix, IntervalCut::Above(cell)).min(range.end), cell);
        }
        // Most groups have one entry, which a comparison with the previous entry shows.
        let last = self.sorted.previous(range.end).unwrap_or(range.start);
        let is_same = |(cells, _): (&[Cell], Slot)| {
            self.order.dictionary.compare(cells[prefix.len()], cell).is_eq()
        };
        let is_alone = last <= range.start || !self.sorted.before(last).is_some_and(is_same);
        let start = if is_alone { last } else { self.seek(prefix, IntervalCut::Below(cell)) };
        (start.max(range.start)..range.end, cell)
    }

    fn seek(self, prefix: &[Cell], cut: IntervalCut) -> EntryPlace {
        self.sorted.seek(|cells, _| match self.order.compare(cells, prefix) {
            Ordering::Equal => cut.is_after(cells[prefix.len()], self.order.dictionary),
            unequal => unequal.is_lt(),
        })
    }

    /// Returns the first entry with these cells that comes after a row. All further columns must be
    /// read upwards.
    fn behind(self, prefix: &[Cell], after: &ResumePoint) -> EntryPlace {
        let rest: Vec<Cell> = after.cells[prefix.len()..].iter().copied().flatten().collect();
        self.sorted.seek(|cells, slot| {
            let by_rest = || self.order.compare(&cells[prefix.len()..], &rest);
            let by_key = || self.order.compare(self.order.table.key(slot), &after.key);
            self.order.compare(cells, prefix).then_with(by_rest).then_with(by_key).is_le()
        })
    }
}

/// An index, and the levels by which it is read.
#[derive(Clone, Copy)]
struct LevelScan<'a> {
    open: OpenIndex<'a>,
    levels: &'a [IndexLevel],
}

impl LevelScan<'_> {
    /// Reads the rows in a range of entries that begin with these cells.
    fn level(
        self,
        prefix: &mut Vec<Cell>,
        range: EntryRange,
        after: Option<&ResumePoint>,
        visit: RowVisitor<'_>,
    ) -> ControlFlow<()> {
        let Self { open, levels } = self;
        let depth = prefix.len();
        if levels[depth..].iter().all(IndexLevel::is_plain) {
            let start = after.map_or(range.start, |after| open.behind(prefix, after));
            let rest = start.max(range.start)..range.end;
            return open.sorted.slots(rest).try_for_each(visit);
        }
        let IndexLevel { intervals: IntervalSet(intervals), downwards } = &levels[depth];
        let last = after.and_then(|after| after.cells[depth]);
        for at in 0..intervals.len() {
            let at = if *downwards { intervals.len() - 1 - at } else { at };
            let interval = open.rest(intervals[at], last, *downwards);
            let mut range = open.range(prefix, interval);
            while range.start < range.end {
                let (group, cell) = open.group(prefix, &range, *downwards);
                if *downwards {
                    range.end = group.start;
                } else {
                    range.start = group.end;
                }
                let is_last = |last| open.order.dictionary.compare(cell, last).is_eq();
                let after = after.filter(|_| last.is_none_or(is_last));
                prefix.push(cell);
                self.level(prefix, group, after, visit)?;
                prefix.pop();
            }
        }
        ControlFlow::Continue(())
    }
}
