//! Sorted result rows, of which the first ones of each partition are shown.

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::cmp::Ordering;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use crate::collections::paged::PagedRows;
use crate::collections::sorted_list::{SortedList, SortedPlace};
use crate::sql::EnumLabels;
use crate::table::{Slot, Table};
use crate::value::cell::{Cell, Dictionary};
use crate::value::collation;

/// A column of a result row to sort by, and the direction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TopKSortKey {
    pub(crate) column: usize,
    pub(crate) is_downwards: bool,
    /// The order of its texts, unless it is that of code points.
    pub(crate) collation: Option<SortCollation>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum SortCollation {
    /// The order of a dictionary. Only queries have it; a derived view computes a column for that.
    Unicode,
    Enum(EnumLabels),
}

impl TopKSortKey {
    pub(crate) fn new(column: usize, is_downwards: bool, labels: Option<EnumLabels>) -> Self {
        Self { column, is_downwards, collation: labels.map(SortCollation::Enum) }
    }

    /// Compares two cells of its column.
    #[inline]
    pub(crate) fn compare(&self, a: Cell, b: Cell, dictionary: &Dictionary) -> Ordering {
        let upwards = match &self.collation {
            None => dictionary.compare(a, b),
            Some(order) => dictionary.collate(a, b, &|a, b| match order {
                SortCollation::Unicode => collation::compare(a, b),
                SortCollation::Enum(labels) => (labels.rank(a), a).cmp(&(labels.rank(b), b)),
            }),
        };
        if self.is_downwards { upwards.reverse() } else { upwards }
    }
}

/// The result rows, shown or not, by their slots in the result's table.
#[derive(Debug, Clone)]
pub(super) struct ResultCells {
    /// Each row comes after a cell that is TRUE while the row exists.
    cells: PagedRows<Cell>,
}

impl ResultCells {
    pub(super) fn share(&mut self, other: &Self) {
        self.cells.share(&other.cells);
    }

    pub(super) fn new(width: usize) -> Self {
        Self { cells: PagedRows::new(width + 1) }
    }

    pub(super) const fn row_bytes(&self) -> usize {
        self.cells.width() * size_of::<Cell>()
    }

    #[inline]
    pub(super) fn get(&self, slot: Slot) -> Option<&[Cell]> {
        let (is_there, row) = self.cells.get(slot as usize)?.split_first()?;
        (*is_there == Cell::TRUE).then_some(row)
    }

    #[inline]
    pub(super) fn put(&mut self, slot: Slot, row: Option<&[Cell]>) {
        let cells = self.cells.get_mut(slot as usize);
        cells[0] = row.is_some().into();
        if let Some(row) = row {
            cells[1..=row.len()].copy_from_slice(row);
        }
    }
}

/// The data that the order of rows depends on.
#[derive(Clone, Copy)]
pub(super) struct SortContext<'a> {
    pub(super) rows: &'a ResultCells,
    pub(super) table: &'a Table,
    pub(super) dictionary: &'a Dictionary,
}

impl<'a> SortContext<'a> {
    #[inline]
    fn row(self, slot: Slot) -> &'a [Cell] {
        self.rows.get(slot).unwrap_or_default()
    }
}

/// A row that is now shown (true) or hidden (false).
pub(super) type VisibilityChange = (Slot, bool);

/// A row with its place in an order. It holds until a row is added or removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct RowAt {
    pub(super) place: SortedPlace,
    pub(super) slot: Slot,
}

/// An order of rows that shows only the first ones of each partition.
#[derive(Debug, Clone)]
pub(super) struct TopK {
    /// The columns that divide the rows into partitions.
    pub(super) partition: Vec<usize>,
    terms: Vec<TopKSortKey>,
    pub(super) limit: usize,
    /// The number of each partition. A partition without rows keeps its number.
    numbers: HashMap<Box<[Cell]>, u32, FixedState>,
    state: TopKState,
    key: Vec<Cell>,
}

/// The state of an order that depends on the rows.
#[derive(Debug, Clone)]
pub(super) struct TopKState {
    /// The rows by partition, then by the terms, then by key.
    sorted: SortedList<Slot>,
    /// The partitions by number.
    partitions: PagedRows<TopKPartition>,
    /// The partition of each row, by the row's slot.
    places: PagedRows<RowPlacement>,
}

impl Default for TopKState {
    fn default() -> Self {
        Self {
            sorted: SortedList::default(),
            partitions: PagedRows::new(1),
            places: PagedRows::new(1),
        }
    }
}

impl TopKState {
    pub(super) fn share(&mut self, other: &Self) {
        self.sorted.share(&other.sorted);
        self.partitions.share(&other.partitions);
        self.places.share(&other.places);
    }

    fn partition(&self, number: u32) -> TopKPartition {
        self.partitions.get(number as usize).map_or_else(TopKPartition::default, |of| of[0])
    }

    fn partition_mut(&mut self, number: u32) -> &mut TopKPartition {
        &mut self.partitions.get_mut(number as usize)[0]
    }

    #[inline]
    fn placed(&self, slot: Slot) -> RowPlacement {
        self.places.get(slot as usize).map_or_else(RowPlacement::default, |of| of[0])
    }

    #[inline]
    fn placed_mut(&mut self, slot: Slot) -> &mut RowPlacement {
        &mut self.places.get_mut(slot as usize)[0]
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct TopKPartition {
    shown: usize,
    /// The last row that is shown, if there is one.
    last: Slot,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct RowPlacement {
    partition: u32,
    is_shown: bool,
}

impl TopK {
    /// Returns true if all partitions together have more rows than one may show.
    pub(super) const fn exceeds_limit(&self) -> bool {
        self.limit < self.state.sorted.len()
    }

    pub(super) fn terms(&self) -> &[TopKSortKey] {
        &self.terms
    }

    pub(super) fn new(partition: Vec<usize>, terms: Vec<TopKSortKey>, limit: Option<u64>) -> Self {
        let limit = limit.and_then(|limit| usize::try_from(limit).ok()).unwrap_or(usize::MAX);
        Self {
            partition,
            terms,
            limit,
            numbers: HashMap::default(),
            state: TopKState::default(),
            key: Vec::new(),
        }
    }

    pub(super) fn checkpoint(&self) -> TopKState {
        self.state.clone()
    }

    pub(super) fn restore(&mut self, kept: &TopKState) {
        self.state.clone_from(kept);
    }

    /// Returns the rows that are shown, in order. There must be no partitions.
    pub(super) fn shown(&self) -> impl Iterator<Item = Slot> {
        self.state.sorted.iter().take(self.state.partition(0).shown)
    }

    pub(super) fn is_shown(&self, slot: Slot) -> bool {
        self.state.placed(slot).is_shown
    }

    /// Returns the number of a row's partition.
    fn partition_of(&self, slot: Slot) -> u32 {
        self.state.placed(slot).partition
    }

    /// Returns the place of a row, if it exists.
    pub(super) fn at(&self, slot: Slot, sort_context: SortContext<'_>) -> Option<RowAt> {
        sort_context.rows.get(slot)?;
        Some(RowAt { place: self.find(slot, sort_context).ok()?, slot })
    }

    /// Returns the row before another one in its partition.
    pub(super) fn before(&self, row: RowAt) -> Option<RowAt> {
        self.in_partition(self.state.sorted.place_before(row.place)?, row.slot)
    }

    /// Returns the row after another one in its partition.
    pub(super) fn after(&self, row: RowAt) -> Option<RowAt> {
        self.in_partition(self.state.sorted.place_after(row.place), row.slot)
    }

    /// Returns the row at a place, if it is in the partition of `other`.
    #[inline(never)]
    fn in_partition(&self, place: SortedPlace, other: Slot) -> Option<RowAt> {
        let slot = self.state.sorted.get(place)?;
        (self.partition_of(slot) == self.partition_of(other)).then_some(RowAt { place, slot })
    }

    /// Returns the first or the last of a row's peers: the rows of its partition that are equal to
    /// it in the order, and itself.
    pub(super) fn outer_peer(
        &self,
        row: RowAt,
        is_last: bool,
        sort_context: SortContext<'_>,
    ) -> RowAt {
        let next = if is_last { self.after(row) } else { self.before(row) };
        if !next.is_some_and(|next| self.is_equal(next.slot, row.slot, sort_context)) {
            return row;
        }
        let sorted = &self.state.sorted;
        let partition = self.partition_of(row.slot);
        let edge = sorted.find(|other| {
            let by_terms =
                || self.by_terms(sort_context.row(other), sort_context.row(row.slot), sort_context);
            let of_peer = if is_last { Ordering::Less } else { Ordering::Greater };
            self.partition_of(other).cmp(&partition).then_with(by_terms).then(of_peer)
        });
        let edge = edge.unwrap_or_else(|place| place);
        let place = if is_last { sorted.place_before(edge) } else { Some(sorted.place_at(edge)) };
        place.and_then(|place| self.in_partition(place, row.slot)).unwrap_or(row)
    }

    /// Returns the number of rows from one up to a later one.
    pub(super) fn distance(&self, from: RowAt, to: RowAt) -> usize {
        self.state.sorted.distance(from.place, to.place)
    }

    /// Returns true if the terms say nothing about which of two rows comes first.
    pub(super) fn is_equal(&self, a: Slot, b: Slot, sort_context: SortContext<'_>) -> bool {
        self.by_terms(sort_context.row(a), sort_context.row(b), sort_context).is_eq()
    }

    /// Returns true if two rows have the same partition and are equal in the order.
    pub(super) fn is_same_place(&self, a: &[Cell], b: &[Cell]) -> bool {
        let columns =
            self.terms.iter().map(|term| term.column).chain(self.partition.iter().copied());
        columns.into_iter().all(|column| a[column] == b[column])
    }

    /// Returns the place of a row among the sorted ones.
    fn find(&self, slot: Slot, sort_context: SortContext<'_>) -> Result<SortedPlace, SortedPlace> {
        let row = sort_context.row(slot);
        self.state.sorted.find(|other| self.order(other, slot, row, sort_context))
    }

    #[inline]
    fn order(&self, a: Slot, b: Slot, row: &[Cell], sort_context: SortContext<'_>) -> Ordering {
        let by_partition = if self.partition.is_empty() {
            Ordering::Equal
        } else {
            self.partition_of(a).cmp(&self.partition_of(b))
        };
        if by_partition.is_ne() || a == b {
            return by_partition;
        }
        self.by_terms(sort_context.row(a), row, sort_context)
            .then_with(|| sort_context.table.by_key(a, b, sort_context.dictionary))
    }

    #[inline]
    fn by_terms(&self, a: &[Cell], b: &[Cell], sort_context: SortContext<'_>) -> Ordering {
        for term in &self.terms {
            let order = term.compare(a[term.column], b[term.column], sort_context.dictionary);
            if order.is_ne() {
                return order;
            }
        }
        Ordering::Equal
    }

    /// Adds a row without showing it. Returns the number of its partition.
    #[inline]
    pub(super) fn add(&mut self, slot: Slot, sort_context: SortContext<'_>) -> u32 {
        let number = self.number(slot, sort_context);
        *self.state.placed_mut(slot) = RowPlacement { partition: number, is_shown: false };
        let place = self.find(slot, sort_context);
        self.state.sorted.insert(place.unwrap_or_else(|place| place), slot);
        number
    }

    /// Removes a row that is not shown.
    pub(super) fn take(&mut self, row: RowAt) {
        self.state.sorted.remove(row.place);
    }

    /// Adds a row. Returns the row that is now shown, and the one that is hidden in exchange.
    pub(super) fn insert(
        &mut self,
        slot: Slot,
        sort_context: SortContext<'_>,
    ) -> [Option<VisibilityChange>; 2] {
        let number = self.add(slot, sort_context);
        let partition = self.state.partition(number);
        let is_last = partition.shown == 0
            || self.order(partition.last, slot, sort_context.row(slot), sort_context).is_lt();
        if partition.shown < self.limit {
            if is_last {
                self.state.partition_mut(number).last = slot;
            }
            return [Some(self.show(slot, true)), None];
        }
        if is_last {
            return [None, None];
        }
        let shown = self.show(slot, true);
        let hidden = self.show(partition.last, false);
        if let Ok(place) = self.find(partition.last, sort_context) {
            let before = self.state.sorted.before(place);
            self.state.partition_mut(number).last = before.unwrap_or(slot);
        }
        [Some(shown), Some(hidden)]
    }

    /// Removes a row, which `sort_context` must still have. Returns it if it was shown, and the row that
    /// is now shown in its place.
    pub(super) fn remove(
        &mut self,
        slot: Slot,
        sort_context: SortContext<'_>,
    ) -> [Option<VisibilityChange>; 2] {
        if let Ok(place) = self.find(slot, sort_context) {
            self.state.sorted.remove(place);
        }
        let RowPlacement { partition: number, is_shown } = self.state.placed(slot);
        if !is_shown {
            return [None, None];
        }
        let hidden = self.show(slot, false);
        let last = self.state.partition(number).last;
        let next = match self.find(last, sort_context) {
            Ok(place) => self.state.sorted.after(place),
            // The last row itself was removed.
            Err(place) => {
                let before = self.state.sorted.before(place);
                self.state.partition_mut(number).last = before.unwrap_or(slot);
                self.state.sorted.get(place)
            }
        };
        let next = next.filter(|next| self.state.placed(*next).partition == number);
        let shown = next.map(|next| {
            self.state.partition_mut(number).last = next;
            self.show(next, true)
        });
        [Some(hidden), shown]
    }

    fn show(&mut self, slot: Slot, is_shown: bool) -> VisibilityChange {
        let placed = self.state.placed_mut(slot);
        placed.is_shown = is_shown;
        let number = placed.partition;
        let shown = &mut self.state.partition_mut(number).shown;
        *shown = if is_shown { *shown + 1 } else { *shown - 1 };
        (slot, is_shown)
    }

    /// Returns the number of a row's partition.
    fn number(&mut self, slot: Slot, sort_context: SortContext<'_>) -> u32 {
        let row = sort_context.row(slot);
        self.key.clear();
        self.key.extend(self.partition.iter().map(|column| row[*column]));
        if let Some(number) = self.numbers.get(&*self.key) {
            return *number;
        }
        let number = u32::try_from(self.numbers.len()).unwrap_or(u32::MAX);
        self.numbers.insert(self.key.as_slice().into(), number);
        number
    }
}
