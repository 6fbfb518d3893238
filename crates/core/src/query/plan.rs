//! Chooses the access path of a query: the key, an index, the view's own order, or all rows.

use alloc::string::String;
use alloc::vec::Vec;

use super::filter::QueryFilter;
use super::index::{IndexLevel, SecondaryIndex};
use super::interval::IntervalSet;
use crate::dataflow::TopKSortKey;
use crate::table::{Slot, Table};
use crate::value::cell::{Cell, Dictionary};

/// The requested order of rows. Equal rows are in the order of their keys.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum ReadOrder {
    Terms(Vec<TopKSortKey>),
    /// The order of a view that sorts by something else than its columns.
    View,
}

/// An index, and how well it serves a query.
#[derive(Debug, Clone)]
pub(super) struct IndexMatch {
    pub(super) index: usize,
    pub(super) levels: Vec<IndexLevel>,
    /// The parts of the filter that need not be checked on the rows.
    pub(super) served: Vec<usize>,
    /// The number of leading levels that have single values only.
    pub(super) points: usize,
    pub(super) has_range: bool,
    pub(super) is_sorted: bool,
}

impl IndexMatch {
    /// Returns true if it selects fewer than all rows.
    pub(super) const fn narrows(&self) -> bool {
        self.points > 0 || self.has_range
    }

    /// Returns how useful the index is. Single values narrow more than a range, and sorted rows
    /// count least.
    const fn worth(&self) -> (usize, bool, bool) {
        (self.points, self.has_range, self.is_sorted)
    }
}

/// The query that an index is chosen for.
#[derive(Debug, Clone, Copy)]
pub(super) struct IndexRequest<'a> {
    pub(super) filter: &'a QueryFilter,
    pub(super) order: &'a ReadOrder,
    /// The columns that show the key; empty if they do not show all of it.
    pub(super) key: &'a [usize],
}

impl IndexRequest<'_> {
    /// Returns the index that serves best, the first of equally good ones.
    pub(super) fn best(
        self,
        indexes: &[SecondaryIndex],
        dictionary: &Dictionary,
    ) -> Option<IndexMatch> {
        let mut best: Option<IndexMatch> = None;
        for (number, index) in indexes.iter().enumerate() {
            let found = self.levels(number, &index.columns, dictionary);
            let worth = best.as_ref().map_or((0, false, false), IndexMatch::worth);
            if found.worth() > worth {
                best = Some(found);
            }
        }
        best
    }

    fn levels(self, index: usize, columns: &[usize], dictionary: &Dictionary) -> IndexMatch {
        let mut found = IndexMatch {
            index,
            levels: Vec::new(),
            served: Vec::new(),
            points: 0,
            has_range: false,
            is_sorted: false,
        };
        for column in columns {
            let narrows = found.points == found.levels.len();
            let Some(intervals) = self.filter.of_column(*column, dictionary).filter(|_| narrows)
            else {
                found.levels.push(IndexLevel { intervals: IntervalSet::whole(), downwards: false });
                continue;
            };
            found.served.extend(self.filter.numbers(&[*column]));
            if intervals.is_points() {
                found.points += 1;
            } else {
                found.has_range = true;
            }
            found.levels.push(IndexLevel { intervals, downwards: false });
        }
        found.is_sorted = self.direct(columns, &mut found.levels, IntervalSet::may_be_single);
        found
    }

    /// Sets the directions of the levels, if the index can provide the requested order.
    pub(super) fn direct(
        self,
        columns: &[usize],
        levels: &mut [IndexLevel],
        is_single: fn(&IntervalSet) -> bool,
    ) -> bool {
        let ReadOrder::Terms(terms) = self.order else { return false };
        if terms.iter().any(|term| term.collation.is_some()) {
            return false;
        }
        let mut terms = terms.as_slice();
        let mut key = self.key;
        let mut fixed: Vec<usize> = Vec::new();
        let mut directions = Vec::with_capacity(levels.len());
        for (column, level) in columns.iter().zip(&*levels) {
            while let Some((term, rest)) = terms.split_first()
                && fixed.contains(&term.column)
            {
                terms = rest;
            }
            if is_single(&level.intervals) {
                fixed.push(*column);
                directions.push(false);
            } else if let Some((term, rest)) = terms.split_first() {
                if term.column != *column {
                    return false;
                }
                terms = rest;
                fixed.push(*column);
                directions.push(term.is_downwards);
            } else {
                // Rows that are equal so far are requested in the order of their keys.
                match key.split_first() {
                    Some((first, rest)) if first == column => key = rest,
                    _ => return false,
                }
                directions.push(false);
            }
        }
        for term in terms.iter().filter(|term| !fixed.contains(&term.column)) {
            match key.split_first() {
                Some((first, rest)) if *first == term.column && !term.is_downwards => key = rest,
                _ => return false,
            }
        }
        for (level, downwards) in levels.iter_mut().zip(directions) {
            level.downwards = downwards;
        }
        true
    }

    /// Returns the rows whose whole keys the filter contains, and the parts of the filter with
    /// these keys.
    pub(super) fn by_key(
        self,
        table: &Table,
        dictionary: &mut Dictionary,
    ) -> Option<(Vec<Slot>, Vec<usize>)> {
        const MAX_KEYS: usize = 1_024;
        if self.key.is_empty() {
            return None;
        }
        let mut keys: Vec<Vec<Cell>> = alloc::vec![Vec::new()];
        for column in self.key {
            let points = self.filter.of_column(*column, dictionary)?;
            let values: Option<Vec<Cell>> =
                points.0.iter().map(|interval| interval.value()).collect();
            let values = values.filter(|values| keys.len() * values.len() <= MAX_KEYS)?;
            let values: Vec<Cell> =
                values.into_iter().map(|cell| dictionary.canonical(cell)).collect();
            let with = |key: &Vec<Cell>, cell: &Cell| {
                let mut key = key.clone();
                key.push(*cell);
                key
            };
            keys = keys
                .iter()
                .flat_map(|key| values.iter().map(move |cell| with(key, cell)))
                .collect();
        }
        let is_there = |slot: &Slot| table.row(*slot).is_some();
        let slots = keys.iter().filter_map(|key| table.find(key)).filter(is_there).collect();
        Some((slots, self.filter.numbers(self.key).collect()))
    }
}

/// How a query found its rows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Explain {
    /// The way to the rows.
    pub access: Access,
    /// The columns of the index that were matched with single values, by `=`, `IN` or `IS NULL`.
    pub equal: Vec<String>,
    /// The column after those that was matched with a range or a prefix.
    pub range: Option<String>,
    /// True if a part of the condition had to be checked on each row.
    pub is_filtered: bool,
    /// True if the rows came in the requested order and needed no sorting.
    pub is_sorted: bool,
    /// The number of rows that were looked at.
    pub examined: usize,
}

/// A way to the rows of a view.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Access {
    /// By key: the condition contains the whole key.
    Key,
    /// An index, by its name. The index of the key is called `key`.
    Index(String),
    /// The order in which a derived view keeps its rows.
    View,
    /// Every row was looked at.
    Scan,
}

impl core::fmt::Display for Explain {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match &self.access {
            Access::Key => f.write_str("by key")?,
            Access::Index(name) => write!(f, "index {name}")?,
            Access::View => f.write_str("the view's order")?,
            Access::Scan => f.write_str("every row")?,
        }
        if !self.equal.is_empty() {
            write!(f, ", equal {}", self.equal.join(", "))?;
        }
        if let Some(column) = &self.range {
            write!(f, ", range {column}")?;
        }
        if self.is_filtered {
            f.write_str(", rest of the condition checked")?;
        }
        f.write_str(if self.is_sorted { ", in order" } else { ", sorted afterwards" })?;
        write!(f, ", rows examined: {}", self.examined)
    }
}
