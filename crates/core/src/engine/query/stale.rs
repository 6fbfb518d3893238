//! Counts the rows behind a selection that quarantined events make stale.
//!
//! Most readers get the number of stale rows in the table views that the selection reads. That number would
//! tell a reader with limited permissions about rows that are closed to them. Such a reader gets the number of
//! stale rows of the view itself, in their groups.
//!
//! The search takes time for each quarantined key. So its result does not depend on a reader's condition, and
//! is cached for all readers until the views change.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::rc::Rc;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cell::RefCell;

use super::select::PrivateSelect;
use crate::collections::sort;
use crate::engine::ViewState;
use crate::stale::{StaleSearch, WantedRows};
use crate::table::Table;
use crate::{Engine, Row, Selection, StaleRow, Value};

/// The maximum number of results that are cached, since readers may send any number of different
/// `SELECT`s.
const MAX_CACHED_COUNTS: usize = 256;

/// The results of the searches since the views last changed.
#[derive(Debug, Clone, Default)]
pub(in crate::engine) struct StaleCache {
    counts: RefCell<Vec<(CountedRows, Rc<StaleCount>)>>,
    /// The results of [`Engine::leaving_rows`], each after the index of its view.
    leaving: RefCell<Vec<(usize, Arc<[Row]>)>>,
    /// The stale rows of views, each after its index.
    rows: RefCell<Vec<(usize, Rc<[StaleRow]>)>>,
}

impl StaleCache {
    pub(in crate::engine) fn clear(&mut self) {
        self.counts.get_mut().clear();
        self.leaving.get_mut().clear();
        self.rows.get_mut().clear();
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum CountedRows {
    SourcesOfView(usize),
    SourcesOfSelect(Box<Selection>),
    OwnRows { view: usize, group_column: Option<usize> },
}

#[derive(Debug, Default)]
struct StaleCount {
    total: usize,
    /// Each known group with the number of a stale row in it, sorted. A row may be moving between groups.
    by_group: Vec<(Value, usize)>,
}

impl Engine {
    /// Returns the number of stale source rows of a selection at the playhead: the rows of the table views
    /// behind it that could change, come or go once their quarantined events are folded. It is 0 if that would
    /// change no row of the selection's view, or if there is no such view. Conditions and limits have no effect.
    ///
    /// A selection [within](Selection::within) some groups, or [without sources](Selection::without_sources),
    /// counts the stale rows of its view instead.
    ///
    /// For example, a view has three correct rows and a count of 1 if the event that would create a fourth is
    /// quarantined.
    ///
    /// ```
    /// use everview::engine::Engine;
    /// use everview::Selection;
    ///
    /// assert_eq!(Engine::default().count_stale(&Selection::new("revenue")), 0);
    /// ```
    #[doc(hidden)]
    pub fn count_stale(&self, selection: &Selection) -> usize {
        let counted = self.has_stale_tables().then(|| self.counted_rows(selection));
        let Some(counted) = counted.flatten() else { return 0 };
        let count = self.cached_count(counted);
        let Some((_, groups)) = &selection.within else { return count.total };
        let mut numbers = Vec::new();
        for group in groups {
            let first = count.by_group.partition_point(|(other, _)| other < group);
            let rows = count.by_group[first..].iter().take_while(|(other, _)| other == group);
            numbers.extend(rows.map(|(_, number)| *number));
        }
        sort::sort(&mut numbers, Ord::cmp);
        numbers.dedup();
        numbers.len()
    }

    /// Returns the rows of a view that quarantined events, or those that wait behind one, would delete or
    /// hide. A row counts if a condition cannot be computed for it then, and if it has a count, a sum or a list
    /// that may lose a part. The rows are sorted.
    #[doc(hidden)]
    pub fn leaving_rows(&self, view: &str) -> Arc<[Row]> {
        let Some(view) = self.views.index(view).filter(|_| self.has_stale_tables()) else {
            return Arc::default();
        };
        let cache = &self.views.stale_cache.leaving;
        if let Some((_, rows)) = cache.borrow().iter().find(|(other, _)| *other == view) {
            return Arc::clone(rows);
        }
        let table = &self.views.all[view].table;
        let mut search =
            StaleSearch { is_for_leaving: true, ..StaleSearch::new(&self.views.dictionary) };
        let wanted = |is_read| WantedRows::new(table.key_width(), table.columns.len(), is_read);
        let mut rows = self.stale_in(view, &wanted(false), &mut search);
        // Several events may concern a row, and each has to leave a successor.
        let mut balance = BTreeMap::<_, isize>::new();
        for row in &rows {
            *balance.entry(row.key.clone()).or_default() += if row.is_missing { 1 } else { -1 };
        }
        rows.retain(|row| row.has_leaving_part || row.key.contains(&None) || balance[&row.key] < 0);
        search.is_for_totals = true;
        let totals = self.stale_in(view, &wanted(true), &mut search);
        rows.extend(totals.into_iter().filter(|row| row.has_leaving_part || search.is_exhausted()));
        rows.retain(|row| !row.is_missing);
        let (patterns, mut present): (Vec<_>, Vec<_>) =
            rows.into_iter().partition(|row| row.key.contains(&None));
        present.extend(matching_rows(&patterns, table, &search));
        let values = |row: StaleRow| row.cells.iter().flatten().map(Value::canonical).collect();
        let rows: BTreeSet<Row> = present.into_iter().map(values).collect();
        let rows: Arc<[Row]> = rows.into_iter().collect();
        cache.borrow_mut().push((view, Arc::clone(&rows)));
        rows
    }

    /// Returns [`Engine::stale_rows`] of the view with an index.
    pub(super) fn cached_stale_rows(&self, view: usize) -> Rc<[StaleRow]> {
        let cache = &self.views.stale_cache.rows;
        if let Some((_, rows)) = cache.borrow().iter().find(|(other, _)| *other == view) {
            return Rc::clone(rows);
        }
        let rows: Rc<[StaleRow]> = self.stale_rows(&self.views.all[view].name).into();
        cache.borrow_mut().push((view, Rc::clone(&rows)));
        rows
    }

    fn has_stale_tables(&self) -> bool {
        self.views.all.iter().any(ViewState::lacks_events)
    }

    fn counted_rows(&self, selection: &Selection) -> Option<CountedRows> {
        let is_limited = selection.is_limited();
        if selection.is_computed() && !is_limited {
            return Some(CountedRows::SourcesOfSelect(selection.clone().into()));
        }
        let view = self.views.index(selection.view())?;
        if !is_limited {
            return Some(CountedRows::SourcesOfView(view));
        }
        let columns = &self.views.all[view].table.columns;
        let group_column = match &selection.within {
            Some((name, _)) => Some(columns.iter().position(|column| column == name)?),
            None => None,
        };
        Some(CountedRows::OwnRows { view, group_column })
    }

    fn cached_count(&self, counted: CountedRows) -> Rc<StaleCount> {
        let cache = &self.views.stale_cache.counts;
        if let Some((_, count)) = cache.borrow().iter().find(|(other, _)| *other == counted) {
            return Rc::clone(count);
        }
        let count = Rc::new(self.search_count(&counted));
        let mut cache = cache.borrow_mut();
        cache.truncate(MAX_CACHED_COUNTS - 1);
        cache.push((counted, Rc::clone(&count)));
        count
    }

    fn search_count(&self, counted: &CountedRows) -> StaleCount {
        let mut search = StaleSearch {
            table_rows: Some(Vec::new()),
            ..StaleSearch::new(&self.views.dictionary)
        };
        let all_rows = |view: usize| {
            let table = &self.views.all[view].table;
            WantedRows::new(table.key_width(), table.columns.len(), true)
        };
        let source_requests = match counted {
            CountedRows::SourcesOfView(view) => alloc::vec![(*view, all_rows(*view))],
            CountedRows::SourcesOfSelect(selection) => {
                let select = PrivateSelect::new(selection, &self.views);
                select.map_or_default(|select| select.source_requests(&self.views))
            }
            CountedRows::OwnRows { view, group_column } => {
                let rows = self.stale_in(*view, &all_rows(*view), &mut search);
                return count_rows(rows, &self.views.all[*view].table, *group_column, &mut search);
            }
        };
        StaleCount {
            total: self.count_source_rows(&source_requests, &mut search),
            by_group: Vec::new(),
        }
    }

    fn count_source_rows(
        &self,
        source_requests: &[(usize, WantedRows)],
        search: &mut StaleSearch<'_>,
    ) -> usize {
        let mut is_stale = false;
        for (view, wanted) in source_requests {
            is_stale |= !self.stale_in(*view, wanted, search).is_empty();
        }
        if !is_stale {
            return 0;
        }
        // A table view is asked once for each way on which it is read.
        let mut source_results = search.table_rows.take().unwrap_or_default();
        let mut total = 0;
        for (index, view) in self.views.all.iter().enumerate() {
            let mut rows = Vec::new();
            for (_, result) in source_results.iter_mut().filter(|(table, _)| *table == index) {
                rows.append(result);
            }
            total += count_rows(rows, &view.table, None, search).total;
        }
        // A search that has run out of work may not have come to the table views.
        total.max(1)
    }
}

/// Counts the different keys among the stale rows of a view.
fn count_rows(
    rows: Vec<StaleRow>,
    table: &Table,
    group_column: Option<usize>,
    search: &mut StaleSearch<'_>,
) -> StaleCount {
    let (patterns, mut rows): (Vec<_>, Vec<_>) =
        rows.into_iter().partition(|row| !row.is_missing && row.key.contains(&None));
    rows.extend(matching_rows(&patterns, table, search));
    sort::sort(&mut rows, |one, other| one.key.cmp(&other.key));
    let mut count = StaleCount::default();
    for same_key in rows.chunk_by(|one, other| one.key == other.key) {
        let groups = same_key.iter().filter_map(|row| row.cells.get(group_column?)?.clone());
        count.by_group.extend(groups.map(|group| (group, count.total)));
        count.total += 1;
    }
    sort::sort(&mut count.by_group, Ord::cmp);
    count
}

/// Returns the rows of a view that have the known values of any pattern. Patterns with known values in the
/// same places are searched together, since there may be as many patterns as rows.
fn matching_rows(patterns: &[StaleRow], table: &Table, search: &StaleSearch<'_>) -> Vec<StaleRow> {
    let Some(first) = patterns.first() else { return Vec::new() };
    let mut known: Vec<(Vec<usize>, Vec<Value>)> = Vec::new();
    for pattern in patterns {
        let values = pattern.cells.iter().chain(&pattern.key).enumerate();
        let values = values.filter_map(|(at, value)| Some((at, value.as_ref()?.common())));
        known.push(values.unzip());
    }
    sort::sort(&mut known, Ord::cmp);
    let by_places: Vec<_> = known.chunk_by(|one, other| one.0 == other.0).collect();
    let mut rows = Vec::new();
    for (slot, _, cells) in table.rows() {
        let row =
            first.with(search.pattern(table.key(slot)), search.pattern(cells.unwrap_or_default()));
        let matches = by_places.iter().any(|patterns| {
            let value = |at: &usize| row.cells.iter().chain(&row.key).nth(*at)?.as_ref();
            let values = patterns[0].0.iter().filter_map(value);
            let values: Vec<Value> = values.map(Value::common).collect();
            patterns.binary_search_by(|(_, known)| known.cmp(&values)).is_ok()
        });
        rows.extend(matches.then_some(row));
    }
    rows
}
