//! Finds the stale rows of a view, for deciders, reactions and permissions.
//!
//! Only table views store state for this. A request goes down to them with the values and columns
//! of interest, and their stale rows come up through the derived views.

mod candidates;
mod quarantine_effects;
mod source_gaps;

use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use crate::dataflow::DataflowView;
use crate::engine::query::row_range::RowRange;
use crate::engine::{Engine, FoldStrategy, ViewState};
use crate::stale::{ROW_WORK, StaleSearch, WantedRows, exactly, known};
use crate::table::{FROZEN, LOOSE, QuarantineEffect, QuarantinedKey, Slot};
use crate::value::cell::{Cell, Dictionary};
use crate::{Key, Position, ProjectError, Stale, StaleRow, Value};
pub use candidates::StreamReader;
pub(in crate::engine) use source_gaps::ViewGaps;

impl Engine {
    /// Returns the reason if the row with a key is stale at the playhead, or may be missing: if it
    /// could differ once all quarantined events are folded and all rows can be computed.
    pub fn stale_row(&self, view: &str, key: &[Value]) -> Option<Stale> {
        let mut is_missing = true;
        let rows = self.search_stale(view, &mut |wanted| {
            wanted.key = exactly(key);
            if let Some(row) = self.view(view).and_then(|view| view.get(key)) {
                wanted.cells = exactly(&row);
                is_missing = false;
            }
        });
        rows.iter().find(|row| row.is_missing == is_missing).map(|row| Stale::clone(&row.cause))
    }

    /// Returns the reason if a row of a range is stale or may be missing. Only the values of
    /// [`RowRange::eq`] narrow the search.
    pub fn stale_range(&self, range: &RowRange) -> Option<Stale> {
        let columns = self.view(range.view())?.columns();
        let rows = self.search_stale(range.view(), &mut |wanted| {
            for bound in range.bounds.iter().filter(|bound| bound.operator == "=") {
                if let Some(column) = columns.iter().position(|name| *name == bound.column) {
                    wanted.cells[column] = Some(bound.value.clone());
                }
            }
        });
        rows.first().map(|row| Stale::clone(&row.cause))
    }

    /// Returns all rows that a view may have wrongly or may lack. A row may be listed several times.
    ///
    /// In a table view, a column's value counts as unknown if its expression fails, or if the quarantined events of one
    /// key change it more than once.
    ///
    /// If the event's key is known, only that row is affected, or one row per element with `each`. If part of the key
    /// is known, all rows that match that part are affected. If none of it is known, the event affects the rows that
    /// other events of its stream touch, and rows whose key contains:
    ///
    /// - the stream's name;
    /// - the value of an event field that has the name of a key column; or
    /// - the string value of an event field that is not named after any column, because it may be a misspelt key, as in
    ///   `{"usr":"ann"}` for the key `data.user`.
    ///
    /// If an upcaster rejects the event, or the view is written in Rust, only a `subject` part of the key is known.
    /// Every column that the event may write is then unknown. In a view in Rust, a row is stale if its key occurs
    /// anywhere in the event's data.
    ///
    /// In a derived view, it depends on the SQL:
    ///
    /// | The view uses | A stale source row affects |
    /// |---|---|
    /// | None of the affected columns | No rows, unless the source row may appear or disappear |
    /// | Conditions, joins, subqueries | Rows that it contributes to, could contribute to, or could exclude |
    /// | `GROUP BY` with aggregates | Groups that it is in or could enter |
    /// | `DISTINCT`, `UNION` | Rows that could gain their first source row or lose their last |
    /// | Window functions, `QUALIFY` | Its partition |
    /// | `LIMIT`, `OFFSET` | All rows |
    ///
    /// - Except for a read of a table view by key, each check goes through all quarantined keys of the source views.
    /// - After `Engine::restore`, any clause counts as possible for the row of a quarantined event. An event without a
    ///   key makes the whole view stale unless its stream's events are available.
    pub fn stale_rows(&self, view: &str) -> Vec<StaleRow> {
        self.search_stale(view, &mut |_| {})
    }

    fn search_stale(&self, name: &str, narrow: &mut dyn FnMut(&mut WantedRows)) -> Vec<StaleRow> {
        let has_failure = self.views.all.iter().any(ViewState::has_failure);
        let Some(index) = has_failure.then(|| self.views.index(name)).flatten() else {
            return Vec::new();
        };
        let table = &self.views.all[index].table;
        let mut wanted = WantedRows::new(table.key_width(), table.columns.len(), true);
        narrow(&mut wanted);
        self.stale_in(index, &wanted, &mut StaleSearch::new(&self.views.dictionary))
    }

    pub(crate) fn stale_in(
        &self,
        index: usize,
        wanted: &WantedRows,
        search: &mut StaleSearch<'_>,
    ) -> Vec<StaleRow> {
        let all = &self.views.all;
        let view = &all[index];
        let mut dependencies = all.iter().zip(self.views.dependencies(index));
        let Some((failing, _)) =
            dependencies.find(|(view, is_read)| *is_read && view.has_failure())
        else {
            return Vec::new();
        };
        search.work += ROW_WORK + all.len();
        if search.is_exhausted() {
            return view.everything(
                failing.cause(
                    failing.table.quarantine_effects.keys.first().map(QuarantinedKey::first),
                ),
            );
        }
        let mut rows = Vec::new();
        if let FoldStrategy::Query { code, .. } = &view.fold {
            rows = (code.stale)(self, index, wanted, search);
        } else if view.gaps.has_all_rows(search) {
            rows = view.all_rows(wanted, search);
        } else {
            view.add_unknown_cells(wanted, search, &mut rows);
            for quarantined in view.quarantined_keys(wanted, search.dictionary) {
                let Some(effect) = quarantined.effect_at(self.position()) else { continue };
                let mut found =
                    QuarantinedRows { view, quarantined, effect, wanted, search, rows: &mut rows };
                if !quarantined.key().contains(&Cell::UNREADABLE) {
                    found.add_key(quarantined.key());
                } else if found.search.may_have(quarantined.key(), &wanted.key) {
                    self.add_candidates(&mut found);
                }
            }
        }
        rows.retain(|row| wanted.may_include(row));
        if let Some(table_rows) = search.table_rows.as_mut().filter(|_| !view.is_derived()) {
            table_rows.push((index, rows.clone()));
        }
        rows
    }

    /// Asks the sources of a derived view, and returns what their stale rows make of its own.
    pub(in crate::engine) fn stale_in_derived(
        &self,
        index: usize,
        wanted: &WantedRows,
        search: &mut StaleSearch<'_>,
    ) -> Vec<StaleRow> {
        let all = &self.views.all;
        let view = &all[index];
        let FoldStrategy::Query { sources, query, .. } = &view.fold else { return Vec::new() };
        let tables: Vec<_> = sources.iter().map(|source| &all[*source].table).collect();
        let requests = query.source_requests(wanted, &tables, search.is_for_leaving);
        let results =
            requests.iter().zip(sources).map(|(it, source)| self.stale_in(*source, it, search));
        let results = results.collect();
        query.stale(
            DataflowView { name: view.definition(), table: &view.table },
            wanted,
            results,
            search,
        )
    }
}

impl ViewState {
    fn has_failure(&self) -> bool {
        match &self.fold {
            FoldStrategy::Query { query, .. } => query.errors().next().is_some(),
            _ => self.lacks_events(),
        }
    }

    /// Returns true for a table view with quarantined events, or with gaps in its source.
    pub(in crate::engine) fn lacks_events(&self) -> bool {
        !self.gaps.is_empty() || !self.table.quarantine_effects.keys.is_empty()
    }

    fn cause(&self, event: Option<Position>) -> Arc<Stale> {
        let kept = self.quarantine.kept();
        let refused = kept.binary_search_by_key(&event, |it| Some(it.position));
        let is_of_later_release =
            refused.is_ok_and(|at| kept[at].error == ProjectError::LaterRelease);
        Arc::new(Stale { view: self.definition().into(), event, error: None, is_of_later_release })
    }

    fn everything(&self, cause: Arc<Stale>) -> Vec<StaleRow> {
        StaleRow::everything(cause, self.table.key_width(), self.table.columns.len())
    }

    /// Returns the keys with quarantined events that may match a request.
    fn quarantined_keys(
        &self,
        wanted: &WantedRows,
        dictionary: &Dictionary,
    ) -> Vec<&QuarantinedKey> {
        let effects = &self.table.quarantine_effects;
        let Some(key) = known(&wanted.key) else { return effects.keys.iter().collect() };
        let mut keys = Vec::new();
        for slot in self.table.find_spellings(&key, dictionary) {
            for tag in [FROZEN, LOOSE] {
                keys.extend(effects.get(&[self.table.key(slot), &[tag]].concat()));
            }
        }
        keys.extend(effects.vague());
        keys
    }

    /// Returns the row that a key has before its first event.
    fn new_row(&self, key: &[Cell]) -> Vec<Cell> {
        let mut row = match &self.fold {
            FoldStrategy::Declared(declared) => declared.new_row(key),
            _ => key.to_vec(),
        };
        // The events might have kept a row that has expired since.
        if self.table.retention.is_some() {
            row.truncate(self.key_columns);
        }
        row.resize(self.table.columns.len(), Cell::UNREADABLE);
        row
    }
}

/// Collects the rows that the quarantined events of one key make stale.
struct QuarantinedRows<'a, 's> {
    view: &'a ViewState,
    quarantined: &'a QuarantinedKey,
    effect: &'a QuarantineEffect,
    wanted: &'a WantedRows,
    search: &'a mut StaleSearch<'s>,
    rows: &'a mut Vec<StaleRow>,
}

impl QuarantinedRows<'_, '_> {
    fn add(&mut self, slot: Option<Slot>, key: &[Cell]) {
        let before = slot.and_then(|slot| self.view.table.row(slot));
        let mut after = before.map_or_else(|| self.view.new_row(key), <[Cell]>::to_vec);
        self.effect.apply(&mut after);
        let mut differs = before.is_none() && self.effect.may_write;
        let mut counts_down = false;
        for (column, old) in before.unwrap_or_default().iter().enumerate() {
            if after[column] != *old {
                differs |= self.wanted.is_read[column];
                counts_down |=
                    self.search.is_for_totals && self.counts_down(column, *old, after[column]);
                // A later event may have written it again.
                if self.quarantined.tag() != FROZEN {
                    after[column] = Cell::UNREADABLE;
                }
            }
        }
        if let Some(before) = before.filter(|_| differs || self.effect.may_delete) {
            let count = self.rows.len();
            self.push(key, before, false);
            if let Some(row) = self.rows.get_mut(count) {
                row.has_leaving_part = counts_down;
            }
        }
        if differs {
            let count = self.rows.len();
            self.push(key, &after, true);
            if let Some(row) = self.rows.get_mut(count)
                && self.search.is_for_leaving
                && self.effect.may_delete
            {
                row.key.fill(None);
            }
        }
    }

    /// Returns true if a wanted column is a counter, and a change may take something off it.
    fn counts_down(&self, column: usize, old: Cell, new: Cell) -> bool {
        let dictionary = self.search.dictionary;
        self.wanted.is_read[column]
            && (new == Cell::UNREADABLE || dictionary.compare(new, old).is_lt())
            && matches!(&self.view.fold, FoldStrategy::Declared(it) if it.decrements(column, dictionary))
    }

    /// Adds the row of a key. Unless its events wait, that row may have another spelling by now.
    fn add_key(&mut self, key: &[Cell]) {
        let table = &self.view.table;
        let dictionary = self.search.dictionary;
        if self.quarantined.tag() != FROZEN && table.has_spellings(dictionary) {
            return self.add_values(&dictionary.values::<Key>(key));
        }
        self.add(table.find(key), key);
    }

    /// Adds the row of a key whose values the dictionary may lack.
    fn add_values(&mut self, key: &[Value]) {
        let table = &self.view.table;
        let dictionary = self.search.dictionary;
        if let Some(slot) =
            table.find_row(key, dictionary).or_else(|| table.find_values(key, dictionary))
        {
            return self.add(Some(slot), table.key(slot));
        }
        let count = self.rows.len();
        self.add(None, &vec![Cell::UNREADABLE; key.len()]);
        if let Some(row) = self.rows.get_mut(count) {
            row.key = exactly(key);
            if self.view.key_columns == key.len() {
                row.cells[..key.len()].clone_from_slice(&row.key);
            }
        }
    }

    fn push(&mut self, key: &[Cell], cells: &[Cell], is_missing: bool) {
        let Self { search, wanted, .. } = self;
        if search.may_have(key, &wanted.key) && search.may_have(cells, &wanted.cells) {
            search.work += ROW_WORK;
            self.rows.push(StaleRow {
                key: search.pattern(key),
                cells: search.pattern(cells),
                is_missing,
                cause: self.view.cause(Some(self.quarantined.first())),
                has_leaving_part: false,
            });
        }
    }
}
