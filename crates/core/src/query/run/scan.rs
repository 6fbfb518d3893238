//! A query that looks at all rows in steps, while the view goes on changing.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use core::cmp::Ordering;
use core::ops::ControlFlow;

use super::{CompiledQuery, CursorRow, IndexRequest, PageCursor, PageEnd, ReadOrder, ReadSource};
use crate::collections::sorted_list::SortedList;
use crate::dataflow::{Dataflow, TopKSortKey};
use crate::table::{FrozenRows, Slot, Table};
use crate::value::cell::{Cell, Dictionary};
use crate::{Digest, EvaluateError, Key, Position, Row};

/// The progress of a query through the rows that a view had when it began.
#[derive(Debug)]
pub(crate) struct ScanState {
    frozen: FrozenRows,
    next: Slot,
    pub(crate) examined: usize,
    /// The first rows so far, in order, and one more than the limit if there are more.
    best: SortedList<Slot>,
    /// The last of them, once they are enough.
    last: Option<Slot>,
    /// The keys and values of the wanted ones, once all rows were looked at.
    pub(crate) keys: Vec<Key>,
    pub(crate) rows: Vec<Row>,
    matching: usize,
    pub(crate) errors: BTreeMap<Key, EvaluateError>,
}

impl ScanState {
    pub(crate) fn new(table: &Table) -> Self {
        Self {
            frozen: table.frozen(),
            next: 0,
            examined: 0,
            best: SortedList::default(),
            last: None,
            keys: Vec::new(),
            rows: Vec::new(),
            matching: 0,
            errors: BTreeMap::new(),
        }
    }
}

impl CompiledQuery {
    /// Returns true if the query would look at more than `max_rows` rows, and can do that in steps.
    pub(crate) fn is_long(
        &self,
        source: &mut ReadSource<'_>,
        has_cursor: bool,
        max_rows: usize,
        dictionary: &mut Dictionary,
    ) -> bool {
        let key = source.key();
        let table = source.table;
        let wanted = IndexRequest { filter: &self.filter, order: &self.order, key: &key };
        if table.len() <= max_rows
            || self.order == ReadOrder::View
            || wanted.by_key(table, dictionary).is_some()
        {
            return false;
        }
        // Counting looks at all rows that may match, however few are wanted.
        let counts = self.is_counted && self.is_filtered();
        let is_page = self.range.len() < max_rows && !counts;
        let is_kept = self.is_natural && source.query.and_then(Dataflow::ordered).is_some();
        if is_page && is_kept && self.filter.parts.is_empty() && !has_cursor {
            return false;
        }
        let Some(found) = wanted.best(source.indexes, dictionary) else { return true };
        let is_checked = found.served.len() < self.filter.parts.len();
        // Pages follow each other, so they repay the time that building an index takes.
        if is_page && found.is_sorted && (has_cursor || !is_checked) {
            return false;
        }
        let index = &mut source.indexes[found.index];
        if !index.is_built() && !found.narrows() {
            return true;
        }
        let mut slots = Vec::new();
        index.open(table, dictionary).read(&found.levels, None, &mut |slot| {
            slots.push(slot);
            if slots.len() <= max_rows { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        });
        let rows = slots.iter().filter_map(|slot| table.row(*slot));
        let mut passing = rows.filter(|row| self.passes(row, dictionary));
        max_rows < slots.len()
            && (counts || !found.is_sorted || passing.nth(self.range.end).is_none())
    }

    /// Looks at up to `max_rows` more rows. Returns true when the scan has all rows of the result.
    pub(crate) fn scan(
        &self,
        scan: &mut ScanState,
        table: &Table,
        after: Option<&PageCursor>,
        max_rows: usize,
        dictionary: &mut Dictionary,
    ) -> bool {
        let ScanState { frozen, next, examined, best, last, keys, rows, matching, errors } = scan;
        let terms = &self.sort_terms;
        let place = |slot: Slot| (frozen.row(slot).unwrap_or_default(), table.key(slot));
        let after = after.map(|cursor| CursorRow::of(cursor, dictionary));
        let count = Slot::try_from(max_rows).unwrap_or(Slot::MAX).min(frozen.slots() - *next);
        let slots = *next..*next + count;
        *next = slots.end;
        for (slot, row) in slots.filter_map(|slot| Some((slot, frozen.row(slot)?))) {
            *examined += 1;
            let passes = self.test(row, dictionary).unwrap_or_else(|error| {
                errors.insert(dictionary.values(table.key(slot)), error);
                false
            });
            let by = |one: Slot, other: Slot| {
                let one = place(one);
                let other = place(other);
                let term = |at: usize| (one.0[terms[at].column], other.0[terms[at].column]);
                compare(terms, term, (one.1, other.1), dictionary)
            };
            let is_after =
                |cursor: &CursorRow| cursor.is_before(terms, row, table.key(slot), dictionary);
            *matching += usize::from(passes);
            if !passes
                || last.is_some_and(|last| by(last, slot).is_lt())
                || !after.as_ref().is_none_or(is_after)
            {
                continue;
            }
            if let Err(free) = best.find(|other| by(other, slot)) {
                best.insert(free, slot);
            }
            if let Some(Ok(beyond)) = last.map(|last| best.find(|other| by(other, last))) {
                best.remove(beyond);
            }
            if self.range.end < best.len() {
                *last = best.find(|_| Ordering::Less).err().and_then(|end| best.before(end));
            }
        }
        if 0 < count {
            return false;
        }
        let wanted = self.range.start..best.len().min(self.range.end);
        let left = best
            .iter_after(wanted.start + rows.len())
            .take(max_rows.min(wanted.len() - rows.len()));
        for slot in left {
            keys.push(dictionary.values(table.key(slot)));
            rows.push(dictionary.values(place(slot).0));
        }
        rows.len() == wanted.len()
    }

    /// Returns the keys and cells of the result, if the next step of a scan begins to copy them.
    pub(crate) fn uncopied<'a>(
        &self,
        scan: &'a ScanState,
        table: &'a Table,
    ) -> Option<impl Iterator<Item = [&'a [Cell]; 2]>> {
        (scan.next == scan.frozen.slots() && scan.rows.is_empty()).then(|| {
            let slots = scan.best.iter_after(self.range.start).take(self.range.len());
            slots.map(|slot| [table.key(slot), scan.frozen.row(slot).unwrap_or_default()])
        })
    }

    /// Returns the number of rows that a finished scan has found to match, if the query counts them.
    pub(crate) fn matching(&self, scan: &ScanState) -> Option<usize> {
        self.is_counted.then_some(scan.matching)
    }

    /// Returns the cursor for the page after a finished scan, if there are more rows.
    pub(crate) fn cursor_after(
        &self,
        scan: &ScanState,
        position: Position,
        digest: Digest,
        source: &mut ReadSource<'_>,
        dictionary: &Dictionary,
    ) -> Option<String> {
        let table = source.table;
        let slot = scan.last.and(scan.best.iter_after(self.range.end.checked_sub(1)?).next())?;
        let end = PageEnd { cells: scan.frozen.row(slot)?, key: table.key(slot), following: None };
        Some(self.cursor_at(end, position, digest, source, dictionary))
    }

    /// Returns true if the query has a condition.
    pub(crate) const fn is_filtered(&self) -> bool {
        !self.filter.parts.is_empty()
    }
}

/// Compares two rows by their sort terms, and then by their keys. `term` returns the cells of both.
pub(in crate::query) fn compare(
    terms: &[TopKSortKey],
    term: impl Fn(usize) -> (Cell, Cell),
    keys: (&[Cell], &[Cell]),
    dictionary: &Dictionary,
) -> Ordering {
    let by_term = terms.iter().enumerate().map(|(at, sort_key)| {
        let (one, other) = term(at);
        sort_key.compare(one, other, dictionary)
    });
    let by_key = keys.0.iter().zip(keys.1).map(|(one, other)| dictionary.compare(*one, *other));
    by_term.chain(by_key).find(|is| is.is_ne()).unwrap_or(Ordering::Equal)
}
