//! The rows of a table view that are stale because the log lacks a part of its source.

use alloc::string::String;
use alloc::vec::Vec;
use core::cell::RefCell;

use crate::engine::{Engine, ViewState};
use crate::stale::{ROW_WORK, StaleSearch, WantedRows, known};
use crate::table::Slot;
use crate::value::cell::Cell;
use crate::{Key, ReadError, SourceGaps, Stale, StaleRow, UnknownCells, Value};

/// The maximum number of keys of a view whose rows are listed one by one. A pattern for all rows costs
/// nothing, but makes all rows of a `UNION` with other views stale.
const MAX_LISTED_KEYS: Slot = 10_000;

/// The [`SourceGaps`] of a view.
#[derive(Debug, Clone, Default)]
pub(in crate::engine) struct ViewGaps {
    gaps: SourceGaps,
    /// The number of slots that were searched for unknown cells, and those with one, each with its digest.
    found: RefCell<(Slot, Vec<(Slot, u64)>)>,
}

impl Engine {
    /// Sets what the log lacks for some table views. It lacks nothing for the others. Returns true if that
    /// is a change.
    #[doc(hidden)]
    pub fn set_source_gaps(&mut self, all: &[(String, SourceGaps)]) -> bool {
        let none = SourceGaps::default();
        let mut has_changed = false;
        for view in self.views.all.iter_mut().filter(|view| !view.is_derived()) {
            let gaps = all.iter().find(|(name, _)| *name == view.name).map_or(&none, |(_, it)| it);
            if view.gaps.gaps != *gaps {
                view.gaps = ViewGaps { gaps: gaps.clone(), found: RefCell::default() };
                has_changed = true;
            }
        }
        if has_changed {
            self.views.stale_cache.clear();
        }
        has_changed
    }

    /// Checks that a view and all that it reads have got the rows with which their source began. Otherwise not
    /// even their past is right.
    ///
    /// # Errors
    ///
    /// Returns [`ReadError::Stale`] for the first one that has not, or an error if there is no such view.
    #[doc(hidden)]
    pub fn require_first_rows(&self, view: &str) -> Result<(), ReadError> {
        let is_read = self.views.dependencies(self.views.number(view)?);
        let mut read = self.views.all.iter().zip(is_read).filter(|(_, is_read)| *is_read);
        match read.find(|(view, _)| view.gaps.gaps.is_uncopied) {
            Some((view, _)) => Err(ReadError::Stale(Stale::clone(&view.cause(None)).into())),
            None => Ok(()),
        }
    }

    /// Returns true if some view may have values that its source never had.
    #[doc(hidden)]
    pub fn has_unknown_values(&self) -> bool {
        let mut all = self.views.all.iter().map(|view| &view.gaps.gaps);
        all.any(|gaps| gaps.is_uncopied || !gaps.unknown.is_empty())
    }
}

impl ViewGaps {
    pub(super) fn is_empty(&self) -> bool {
        self.gaps == SourceGaps::default()
    }

    /// Returns true if all rows are stale, as far as a search is concerned.
    pub(super) const fn has_all_rows(&self, search: &StaleSearch<'_>) -> bool {
        self.gaps.is_uncopied || self.gaps.is_behind && !search.is_for_leaving
    }
}

impl ViewState {
    /// Returns the stale rows of a view of which nothing is certain.
    pub(super) fn all_rows(&self, wanted: &WantedRows, search: &StaleSearch<'_>) -> Vec<StaleRow> {
        let table = &self.table;
        let mut rows = self.everything(self.cause(None));
        if table.slots() <= MAX_LISTED_KEYS && known(&wanted.key).is_none() {
            let any = rows.swap_remove(0);
            for (slot, _, cells) in table.rows() {
                let cells = search.pattern(cells.unwrap_or_default());
                rows.push(any.with(search.pattern(table.key(slot)), cells));
            }
        }
        rows
    }

    /// Adds the rows with an unknown cell that matters: each as it is, and as it may be. Also adds those
    /// that were left out.
    pub(super) fn add_unknown_cells(
        &self,
        wanted: &WantedRows,
        search: &mut StaleSearch<'_>,
        rows: &mut Vec<StaleRow>,
    ) {
        let table = &self.table;
        if self.gaps.gaps.may_lack_rows {
            rows.extend(self.everything(self.cause(None)).pop());
        }
        for cells in &self.gaps.gaps.unknown {
            let column = table.columns.iter().position(|name| *name == cells.column);
            let Some(column) = column.filter(|column| wanted.is_read[*column]) else { continue };
            let any = self.everything(self.cause(None)).swap_remove(0);
            let mut add = |mut row: StaleRow| {
                rows.push(row.clone());
                row.cells[column] = None;
                rows.push(row.opposite());
            };
            let Some(slots) = self.slots_with(cells, wanted, search) else {
                let mut pattern = any;
                pattern.cells[column] = Some(Value::Null);
                add(pattern);
                continue;
            };
            for slot in slots {
                let is_unknown = |row: &&[Cell]| cells.keys.is_some() || row[column].is_null();
                if let Some(row) = table.row(slot).filter(is_unknown) {
                    search.work += ROW_WORK;
                    add(any.with(search.pattern(table.key(slot)), search.pattern(row)));
                }
            }
        }
    }

    /// Returns the slots whose rows may have one of some cells, or none if they are too many.
    fn slots_with(
        &self,
        cells: &UnknownCells,
        wanted: &WantedRows,
        search: &StaleSearch<'_>,
    ) -> Option<Vec<Slot>> {
        let table = &self.table;
        let Some(keys) = &cells.keys else {
            return match known(&wanted.key) {
                Some(key) => Some(table.find_spellings(&key, search.dictionary)),
                None => (table.slots() <= MAX_LISTED_KEYS).then(|| (0..table.slots()).collect()),
            };
        };
        let (scanned, found) = &mut *self.gaps.found.borrow_mut();
        for slot in core::mem::replace(scanned, table.slots())..table.slots() {
            let digest = UnknownCells::digest_of(&search.dictionary.values::<Key>(table.key(slot)));
            let mut listed = self.gaps.gaps.unknown.iter().filter_map(|it| it.keys.as_ref());
            found.extend(
                listed.any(|it| it.binary_search(&digest).is_ok()).then_some((slot, digest)),
            );
        }
        let own = found.iter().filter(|(_, digest)| keys.binary_search(digest).is_ok());
        Some(own.map(|(slot, _)| *slot).collect())
    }
}
