//! The cells of a view that the last event changed.

use std::collections::BTreeMap;

use everview_protocol::board::Unit;
use everview_protocol::session::{Column, DiffQuery, DiffRow, Reply, Request, RowChange};
use leptos::prelude::*;

use crate::model::unit::cell_change;
use crate::reactive::react;
use crate::store::{Store, Turn};

/// The most rows that are marked. An event that changes more of them changes about all.
const ROWS: u32 = 200;

/// The changed cells of each row, by its key and the column, with the amounts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct ChangedCells(BTreeMap<String, Vec<(String, String)>>);

impl ChangedCells {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the changed cells of a row by their places.
    pub(super) fn of(&self, key: &str, columns: &[Column]) -> Vec<(usize, String)> {
        let place = |(name, by): &(String, String)| {
            let column = columns.iter().position(|column| column.name == *name)?;
            Some((column, by.clone()))
        };
        self.0.get(key).into_iter().flatten().filter_map(place).collect()
    }
}

/// Returns what the event at the playhead has changed in a view.
pub(super) fn changes(store: Store, name: StoredValue<String>) -> RwSignal<ChangedCells> {
    let known = RwSignal::new(ChangedCells::default());
    let history = store.history();
    let at = Memo::new(move |_| {
        let stands = store.session.with(|session| session.as_ref().map(|open| open.position));
        (history.get(), stands.unwrap_or_default())
    });
    let turn = StoredValue::new(Turn::Free);
    let want = move || {
        let (_, to) = at.get_untracked();
        let from = Some(to.saturating_sub(1));
        let query = DiffQuery { view: name.get_value(), from, to, first: 0, count: ROWS };
        let answer = move |reply| {
            let Reply::Diff(Some(page)) = reply else {
                return drop(known.try_set(ChangedCells::default()));
            };
            let cells = |row: &DiffRow| {
                let is_new = row.change == RowChange::Added;
                let cells = page.columns.iter().zip(&row.cells);
                let cells = cells.filter_map(|(column, cell)| {
                    let by = match &cell.before {
                        Some(before) => {
                            cell_change(before, &cell.text, Unit::of_column(&column.name))
                                .unwrap_or_else(|| format!("{before} ▸"))
                        }
                        None if is_new => String::new(),
                        None => return None,
                    };
                    Some((column.name.clone(), by))
                });
                (row.key.clone(), cells.collect())
            };
            let there = page.rows.iter().filter(|row| row.change != RowChange::Removed);
            known.try_set(ChangedCells(there.map(cells).collect()));
        };
        (Request::Diff(query), answer)
    };
    react(move || {
        let (_, at) = at.get();
        if store.base() < at {
            store.ask_in_turn(turn, want);
        } else {
            known.set(ChangedCells::default());
        }
    });
    known
}
