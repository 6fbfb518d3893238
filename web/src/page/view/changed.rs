//! The cells of a view that the last event changed.

use std::collections::BTreeMap;

use everview_protocol::session::{DiffCell, DiffQuery, DiffRow, Reply, Request, RowChange};
use leptos::prelude::*;

use crate::model::column::ColumnFormat;
use crate::reactive::react;
use crate::store::{SerialRequests, Store};
use crate::zone::Zone;

/// The maximum number of rows that are marked. An event that changes more of them changes about all.
const MAX_ROWS: u32 = 200;

/// The changed cells of each row, by its key and the column.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct ChangedCells(BTreeMap<String, Vec<(String, DiffCell)>>);

impl ChangedCells {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the changed cells of a row by their places, each with its amount or earlier text.
    pub(super) fn of(
        &self,
        key: &str,
        formats: &[ColumnFormat],
        zone: Zone,
    ) -> Vec<(usize, String)> {
        let place = |(name, cell): &(String, DiffCell)| {
            let (column, format) = formats.iter().enumerate().find(|(_, it)| it.name == *name)?;
            let by = cell.before.as_ref().map(|before| {
                format.change(before, &cell.text).unwrap_or_else(|| zone.readable(before) + " ▸")
            });
            Some((column, by.unwrap_or_default()))
        };
        self.0.get(key).into_iter().flatten().filter_map(place).collect()
    }
}

/// Returns what the event at the playhead has changed in a view. A finished file shows its result,
/// in which the last event is nothing special.
pub(super) fn changes(store: Store, name: StoredValue<String>) -> Memo<ChangedCells> {
    let known = RwSignal::new(ChangedCells::default());
    let history = store.history();
    let at = Memo::new(move |_| {
        let stands = store.session.with(|session| session.as_ref().map(|open| open.position));
        (history.get(), stands.unwrap_or_default())
    });
    let turn = StoredValue::new(SerialRequests::Free);
    let want = move || {
        let (_, to) = at.get_untracked();
        let from = Some(to.saturating_sub(1));
        let query = DiffQuery { view: name.get_value(), from, to, first: 0, count: MAX_ROWS };
        let on_reply = move |reply| {
            let Reply::Diff(Some(page)) = reply else {
                return drop(known.try_set(ChangedCells::default()));
            };
            let cells = |row: &DiffRow| {
                let is_new = row.change == RowChange::Added;
                let cells = page.columns.iter().zip(&row.cells);
                let cells = cells.filter(|(_, cell)| is_new || cell.before.is_some());
                let cells = cells.map(|(column, cell)| (column.name.clone(), cell.clone()));
                (row.key.clone(), cells.collect())
            };
            let there = page.rows.iter().filter(|row| row.change != RowChange::Removed);
            known.try_set(ChangedCells(there.map(cells).collect()));
        };
        (Request::Diff(query), on_reply)
    };
    react(move || {
        let (_, at) = at.get();
        if store.base() < at {
            store.ask_serially(turn, want);
        } else {
            known.set(ChangedCells::default());
        }
    });
    Memo::new(move |_| if store.is_finished() { ChangedCells::default() } else { known.get() })
}

/// Returns the row at which a live view opens, once it has `rows`: the one that has changed last. A
/// link that sorts, filters or selects rows has chosen its own place.
pub(super) fn first_row(
    store: Store,
    name: StoredValue<String>,
    rows: Memo<u64>,
) -> Signal<Option<u64>> {
    let row = RwSignal::new(None);
    let is_ready = Memo::new(move |_| 0 < rows.get() && !store.is_remote());
    react(move || {
        let is_plain = store
            .route
            .with_untracked(|it| it.sort.is_none() && it.rows.is_empty() && it.selected.is_none());
        if is_ready.get() && is_plain && untrack(|| store.is_following() && store.goes_on()) {
            store.ask(Request::ChangedRow { view: name.get_value() }, move |reply| {
                if let Reply::Place(place) = reply {
                    row.try_set(place);
                }
            });
        }
    });
    row.into()
}
