//! The rows that the grid shows of a view.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::ops::Range;

use everview_core::{Engine, Found, LiveList, Row, Selection, View, quote_name};

use super::rows::{page_of, whole};
use crate::session::{ViewPage, ViewQuery};

/// The fewest rows that are kept in order. Beyond them, their number doubles as a reader scrolls on.
const FIRST_ROWS: usize = 1_024;

/// The filtered and sorted rows of the last query. The engine keeps them in order, so that neither
/// scrolling nor an event sorts them again.
#[derive(Debug, Default)]
pub struct Grid {
    /// The selection without a limit, the limit of its list, and the list.
    open: Option<(Selection, usize, LiveList)>,
}

impl Grid {
    /// Returns some rows of a view, or nothing if there is no such view. `definition` is its text.
    pub fn page(
        &mut self,
        engine: &mut Engine,
        query: &ViewQuery,
        definition: String,
    ) -> Option<ViewPage> {
        let view = engine.view(&query.view)?;
        let rows = rows(query);
        let Some(selection) = selection(view, query) else {
            self.open = None;
            let shown = view.keyed(rows.start, rows.len()).collect();
            return page_of(engine, query, (shown, view.len()), definition);
        };
        match self.read(engine, selection, rows) {
            Some(found) => found_page(engine, query, found, definition),
            // The page says why a view has failed.
            None => page_of(engine, query, (Vec::new(), 0), definition),
        }
    }

    fn read(
        &mut self,
        engine: &mut Engine,
        selection: Selection,
        rows: Range<usize>,
    ) -> Option<Found> {
        let known =
            self.open.as_ref().filter(|(it, limit, _)| *it == selection && rows.end <= *limit);
        // The list may be that of another engine, such as a fork.
        if let Some(found) = known.and_then(|(.., list)| engine.read_list(list, rows.clone()).ok())
        {
            return Some(found);
        }
        let limit = rows.end.max(FIRST_ROWS).checked_next_power_of_two().unwrap_or(usize::MAX);
        self.open = None;
        let list = engine.open_list(&selection.clone().limit(limit)).ok()?;
        let (.., list) = self.open.insert((selection, limit, list));
        engine.read_list(list, rows).ok()
    }
}

/// Returns the indexes of the rows that a query asks for.
pub fn rows(query: &ViewQuery) -> Range<usize> {
    whole(query.first)..whole(query.first.saturating_add(query.count.into()))
}

/// Returns all rows that a query matches, in its order. Returns none if it neither filters nor sorts, since
/// the view itself has these rows at hand.
pub fn selection(view: View<'_>, query: &ViewQuery) -> Option<Selection> {
    let filter = query.filter.trim();
    let all = Selection::new(view.name()).containing(filter).counted();
    match query.sort.as_ref().filter(|sort| view.columns().contains(&sort.column)) {
        Some(sort) => Some(
            all.order(quote_name(&sort.column) + if sort.is_descending { " DESC" } else { "" }),
        ),
        None => (!filter.is_empty()).then_some(all),
    }
}

/// Returns the page with rows of a [`selection`], or nothing if there is no such view.
pub fn found_page(
    engine: &Engine,
    query: &ViewQuery,
    Found { as_of, keys, rows, matching, .. }: Found,
    definition: String,
) -> Option<ViewPage> {
    let shown = (keys.into_iter().zip(rows).collect(), matching.unwrap_or_default());
    let page = page_of(engine, query, shown, definition)?;
    let digest = as_of.digest.to_string();
    Some(ViewPage { position: as_of.position.get(), digest, ..page })
}

/// Returns all rows that a query matches, in its order, or nothing if there is no such view.
pub(super) fn all_rows(engine: &mut Engine, query: &ViewQuery) -> Option<Vec<Row>> {
    let view = engine.view(&query.view)?;
    let Some(selection) = selection(view, query) else { return Some(view.rows().collect()) };
    Some(engine.find(&selection, None).map_or_default(|found| found.rows))
}
