//! Decides whether a stale row may match a selection, so that its result may be wrong.
//!
//! The stale rows of the selection's view, or of its `SELECT`, have to pass its conditions, in which an
//! unknown value may be any. The order and the limit narrow nothing, since any row can move the others.

use alloc::rc::Rc;
use alloc::string::String;

use super::source::RowSource;
use crate::query::{CompiledQuery, is_excluded};
use crate::stale::{StaleSearch, ValuePattern};
use crate::table::Table;
use crate::{Engine, EvaluateError, LeftOut, Selection, Stale, StaleRow, Value};

/// The maximum number of stale rows that a read tests. Any further one is taken to match.
const MAX_TESTED_ROWS: usize = 20_000;

/// The errors that a read has found. Without any, its result has no doubt.
#[derive(Clone, Copy)]
pub(super) struct Shortfall<'a> {
    /// The number of stale source rows, whether or not they match the read's conditions.
    pub(super) stale: usize,
    /// The rows that the query itself could not compute.
    pub(super) left_out: Option<&'a LeftOut>,
}

impl Shortfall<'_> {
    const fn is_empty(self) -> bool {
        self.stale == 0 && self.left_out.is_none()
    }
}

impl Engine {
    /// Returns the [doubt](crate::Found::doubt) of a selection whose source is up to date.
    pub(super) fn doubt(
        &self,
        source: &RowSource,
        selection: &Selection,
        query: &CompiledQuery,
        shortfall: Shortfall<'_>,
    ) -> Option<Stale> {
        if shortfall.is_empty() {
            return None;
        }
        if let Some(doubt) = shortfall.left_out.and_then(LeftOut::doubt) {
            return Some(doubt);
        }
        let cause = |row: &StaleRow| Stale::clone(&row.cause);
        let (rows, views, view) = match source {
            RowSource::View(view) => (self.cached_stale_rows(*view), &self.views, *view),
            // With a subquery, a limited reader could search the stale rows of other groups.
            RowSource::Select(_) if selection.is_limited() => {
                let rows = self.views.index(selection.view()).map(|it| self.cached_stale_rows(it));
                let of_query = || shortfall.left_out.map(|it| Stale::of_query(&it.error));
                return rows.and_then(|rows| rows.first().map(cause)).or_else(of_query);
            }
            RowSource::Select(select) => {
                (Rc::from(select.stale_rows(self)), &select.views, select.result())
            }
        };
        let table = &views.all[view].table;
        let search = &mut StaleSearch::new(&views.dictionary);
        let matching = rows.iter().take(MAX_TESTED_ROWS).find(|row| {
            let shown = selection.is_limited().then(|| shown_cells(row, table, selection, search));
            query.may_pass(shown.as_ref().unwrap_or(&row.cells), search)
        });
        matching.or(rows.get(MAX_TESTED_ROWS)).map(cause)
    }

    /// Does the same for a single read, whose constants leave the dictionary afterwards.
    pub(super) fn doubt_once(
        &mut self,
        source: &mut RowSource,
        selection: &Selection,
        shortfall: Shortfall<'_>,
    ) -> Option<Stale> {
        if shortfall.is_empty() {
            return None;
        }
        let (views, view) = source.views(&mut self.views);
        let mark = views.dictionary.mark();
        let query = CompiledQuery::new(selection, &views.all[view].source(), &mut views.dictionary);
        // The read has compiled the same query.
        let doubt = query.ok().and_then(|query| self.doubt(source, selection, &query, shortfall));
        source.views(&mut self.views).0.dictionary.forget_since(mark);
        doubt
    }
}

impl Stale {
    /// Returns the reason for a row that a query itself cannot compute.
    pub(crate) fn of_query(error: &EvaluateError) -> Self {
        Self {
            view: String::new(),
            event: None,
            error: Some(error.clone()),
            is_of_later_release: false,
        }
    }
}

/// Returns the cells of a stale row that a limited reader can read anyway, and its group. With conditions on
/// the others, the reader could guess the values of a row that is closed to them.
fn shown_cells(
    row: &StaleRow,
    table: &Table,
    selection: &Selection,
    search: &StaleSearch<'_>,
) -> ValuePattern {
    let dictionary = search.dictionary;
    let within = selection.within.as_ref().and_then(|(name, groups)| {
        Some((table.columns.iter().position(|column| column == name)?, groups))
    });
    let slot = row.whole_key().and_then(|key| table.find_values(&key, dictionary));
    let shown = slot.and_then(|slot| table.row(slot)).filter(|cells| {
        !is_excluded(&selection.excluded, cells, dictionary)
            && within.is_none_or(|(at, groups)| groups.contains(&dictionary.value(cells[at])))
    });
    let is_shown = |at: usize, value: &Value| {
        within.is_some_and(|(group, _)| group == at)
            || shown.is_some_and(|cells| dictionary.value(cells[at]) == *value)
    };
    let cells = row.cells.iter().enumerate();
    cells.map(|(at, cell)| cell.clone().filter(|value| is_shown(at, value))).collect()
}
