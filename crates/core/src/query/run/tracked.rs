//! A query that is computed in steps, and whose result is that of the latest rows.
//!
//! A [scan](super::scan) gives the rows as they were when it began. That is no use for a decision,
//! which must see all events before its command. So each step of a tracked query first checks the
//! rows that have changed since the last step. Once all candidates are checked, a further step costs
//! only as much as those changes.

use alloc::vec::Vec;
use core::cmp::Ordering;
use core::ops::ControlFlow;

use super::{CompiledQuery, IndexRequest, ReadSource, compare};
use crate::EvaluateError;
use crate::collections::sort;
use crate::table::{FrozenRows, Slot};
use crate::value::cell::{Cell, Dictionary};

/// How many matching rows are retained beyond the limit, to replace those that leave the result.
const SPARE_ROWS: usize = 64;

/// The progress of a tracked query.
#[derive(Debug)]
pub(crate) struct TrackedQuery {
    /// The rows at the last step.
    seen: FrozenRows,
    /// The rows that may match and are not checked yet.
    candidates: Vec<Slot>,
    /// All checked rows that match and do not sort after `boundary`.
    matches: Vec<Slot>,
    /// The cells and the key of the last row that was retained, once later ones were dropped.
    boundary: Option<(Vec<Cell>, Vec<Cell>)>,
}

impl CompiledQuery {
    /// Returns true if the query would look at more than `max_rows` rows in one go.
    pub(crate) fn needs_steps(
        &self,
        source: &mut ReadSource<'_>,
        max_rows: usize,
        dictionary: &mut Dictionary,
    ) -> bool {
        if self.has_hidden_order() && max_rows < source.table.len() {
            let wanted =
                IndexRequest { filter: &self.filter, order: &self.order, key: &source.key() };
            return wanted
                .by_key(source.table, dictionary)
                .is_none_or(|(slots, _)| 1 < slots.len());
        }
        self.is_long(source, false, max_rows, dictionary)
    }

    /// Begins a tracked query, with the candidates that the best index gives.
    pub(crate) fn track(
        &self,
        source: &mut ReadSource<'_>,
        dictionary: &Dictionary,
    ) -> TrackedQuery {
        let table = source.table;
        let wanted = IndexRequest { filter: &self.filter, order: &self.order, key: &source.key() };
        let mut candidates = Vec::new();
        match wanted.best(source.indexes, dictionary).filter(super::IndexMatch::narrows) {
            Some(found) => {
                let index = source.indexes[found.index].open(table, dictionary);
                index.read(&found.levels, None, &mut |slot| {
                    candidates.push(slot);
                    ControlFlow::Continue(())
                });
            }
            None => candidates.extend(0..table.slots()),
        }
        // They are taken from the end. The first ones mostly sort first, and then exclude the others.
        candidates.reverse();
        TrackedQuery { seen: table.frozen(), candidates, matches: Vec::new(), boundary: None }
    }

    /// Checks the changed rows, and up to `max_rows` candidates. Returns the result once it is complete.
    pub(crate) fn advance(
        &self,
        query: &mut TrackedQuery,
        source: &mut ReadSource<'_>,
        max_rows: usize,
        dictionary: &mut Dictionary,
    ) -> Result<Option<Vec<Slot>>, EvaluateError> {
        let table = source.table;
        let mut slots: Vec<Slot> = table.changes_since(&query.seen).map(|it| it.0).collect();
        sort::sort(&mut slots, Ord::cmp);
        query.seen = table.frozen();
        query.matches.retain(|slot| slots.binary_search(slot).is_err());
        slots.extend(query.candidates.drain(query.candidates.len().saturating_sub(max_rows)..));

        let place = |slot| (self.sorted_cells(source, slot).unwrap_or_default(), table.key(slot));
        for slot in slots {
            let Some(row) = table.row(slot) else { continue };
            let is_beyond = query.boundary.as_ref().is_some_and(|(cells, key)| {
                self.compare_rows((cells, key), place(slot), dictionary).is_lt()
            });
            if !is_beyond && self.test(row, dictionary)? {
                query.matches.push(slot);
            }
        }

        // A hidden order can change although no row does, so no boundary would hold.
        let retained = if self.has_hidden_order() {
            usize::MAX
        } else {
            self.range.end.saturating_add(SPARE_ROWS)
        };
        let is_complete = query.candidates.is_empty();
        if is_complete || retained < query.matches.len() {
            let by = |a: &Slot, b: &Slot| self.compare_rows(place(*a), place(*b), dictionary);
            sort::sort(&mut query.matches, by);
            // A changed row may have been a candidate too.
            query.matches.dedup();
        }
        if retained < query.matches.len() {
            query.matches.truncate(retained);
            let last = query.matches.last().map(|slot| place(*slot));
            query.boundary = last.map(|(cells, key)| (cells.to_vec(), key.to_vec()));
        }
        if !is_complete {
            return Ok(None);
        }
        if query.boundary.is_some() && query.matches.len() < self.range.end {
            *query = self.track(source, dictionary);
            return Ok(None);
        }
        Ok(Some(query.matches.iter().copied().take(self.range.end).collect()))
    }

    /// Compares two rows, each given as its sorted cells and its key.
    fn compare_rows(
        &self,
        one: (&[Cell], &[Cell]),
        other: (&[Cell], &[Cell]),
        dictionary: &Dictionary,
    ) -> Ordering {
        let terms = &self.sort_terms;
        let term = |at: usize| (one.0[terms[at].column], other.0[terms[at].column]);
        compare(terms, term, (one.1, other.1), dictionary)
    }
}
