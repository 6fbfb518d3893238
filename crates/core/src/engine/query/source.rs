//! The view that a selection reads: one of the engine, or a `SELECT` of its own.

use alloc::boxed::Box;
use alloc::vec;
use alloc::vec::Vec;

use super::select::PrivateSelect;
use crate::engine::{FoldStrategy, ViewSet};
use crate::query::{CompiledQuery, FoundRows};
use crate::{AsOf, Engine, Found, LeftOut, Log, ReadError, Selection};

#[derive(Debug, Clone)]
pub(super) enum RowSource {
    View(usize),
    Select(Box<PrivateSelect>),
}

impl RowSource {
    pub(super) fn of(selection: &Selection, engine: &ViewSet) -> Result<Self, ReadError> {
        if selection.is_computed() {
            return Ok(Self::Select(PrivateSelect::new(selection, engine)?.into()));
        }
        Ok(Self::View(engine.number(selection.view())?))
    }

    /// Returns the source of a selection with the rows at the playhead.
    pub(super) fn filled(
        selection: &Selection,
        engine: &mut ViewSet,
        log: &Log,
    ) -> Result<Self, ReadError> {
        let mut source = Self::of(selection, engine)?;
        if let Self::Select(select) = &mut source {
            while !select.step(engine, log, usize::MAX)? {}
        }
        Ok(source)
    }

    /// Returns the views that have its rows, and its index among them.
    pub(super) fn views<'a>(&'a mut self, engine: &'a mut ViewSet) -> (&'a mut ViewSet, usize) {
        match self {
            Self::View(view) => (engine, *view),
            Self::Select(select) => {
                let result = select.result();
                (&mut select.views, result)
            }
        }
    }
}

impl Engine {
    /// Returns [`Found::hides_key`] for a selection of a view.
    #[doc(hidden)]
    pub fn hides_key(&self, selection: &Selection) -> bool {
        let view = self.views.index(selection.view());
        selection.hides_key_of(view.and_then(|view| self.views.all[view].fold.query()))
    }
}

impl ViewSet {
    /// Returns the rows that a view and its sources leave out. A reader of some groups gets none,
    /// since nobody knows the group of a row that does not exist.
    pub(super) fn left_out(&self, view: usize, selection: &Selection) -> Option<LeftOut> {
        // A subquery is computed from the reader's own rows alone.
        let has_others = selection.within.is_some() && !selection.has_subquery();
        if has_others { None } else { self.left_out_behind([view].into_iter()) }
    }

    /// Returns the rows that some views leave out, and all that they are derived from. Each counts once.
    pub(super) fn left_out_behind(&self, views: impl Iterator<Item = usize>) -> Option<LeftOut> {
        let mut is_read = vec![false; self.all.len()];
        for view in views {
            is_read[view] = true;
        }
        let mut left_out = self.left_out_of_copies.clone();
        for view in self.derived.iter().rev() {
            let FoldStrategy::Query { sources, query, .. } = &self.all[*view].fold else {
                continue;
            };
            if !is_read[*view] {
                continue;
            }
            for source in sources {
                is_read[*source] = true;
            }
            if let Some((_, error)) = query.errors().next() {
                let first = || LeftOut { rows: 0, error: error.clone(), is_of_view: true };
                left_out.get_or_insert_with(first).rows += query.errors().len();
            }
        }
        left_out
    }

    /// Returns the values of rows that were found in a view, without their keys and anything about stale rows.
    pub(super) fn found(
        &self,
        view: usize,
        selection: &Selection,
        rows: FoundRows,
        as_of: AsOf,
    ) -> Found {
        let table = &self.all[view].table;
        let cells = rows.slots.iter().filter_map(|slot| table.row(*slot));
        let errors = rows.errors.iter().map(|(_, error)| error);
        Found {
            as_of,
            columns: self.all[view].columns(),
            keys: Vec::new(),
            rows: cells.map(|row| self.dictionary.values(row)).collect(),
            matching: rows.matching,
            next: None,
            since: None,
            left_out: LeftOut::of(errors, self.left_out(view, selection)),
            stale: 0,
            doubt: None,
            errors: rows.errors,
            explain: rows.explain,
            hides_key: selection.hides_key_of(self.all[view].fold.query()),
        }
    }

    /// Compiles a query that is followed. Its constants stay in the dictionary.
    pub(in crate::engine) fn compile_selection(
        &mut self,
        view: usize,
        selection: &Selection,
    ) -> Result<CompiledQuery, ReadError> {
        let before = self.dictionary.memory();
        let compiled =
            CompiledQuery::new(selection, &self.all[view].source(), &mut self.dictionary);
        self.dictionary.constants_bytes += self.dictionary.memory().saturating_sub(before);
        compiled
    }
}
