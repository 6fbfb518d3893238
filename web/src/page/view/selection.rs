//! The selected cell. Its row is known by its key, so it stays selected when the row moves.

use leptos::prelude::*;

use crate::component::grid::GridCursor;
use crate::model::route::SelectedRow;
use crate::reactive::react;
use crate::store::Store;

/// The visible rows by their keys, and the columns that can be selected.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct VisibleRows {
    /// The index of the first row.
    pub(super) first: u64,
    pub(super) keys: Vec<String>,
    /// The names of the columns; `None` for a column that is not one of the view's.
    pub(super) columns: Vec<Option<String>>,
}

impl VisibleRows {
    fn selected(&self, place: u64, column: usize) -> Option<SelectedRow> {
        let row = usize::try_from(place.checked_sub(self.first)?).ok()?;
        let column = self.columns.get(column).cloned().flatten();
        Some(SelectedRow { key: self.keys.get(row)?.clone(), column })
    }

    fn place(&self, selected: &SelectedRow) -> Option<(u64, usize)> {
        let row = self.keys.iter().position(|key| *key == selected.key)?;
        let column = self.columns.iter().position(|column| *column == selected.column);
        Some((self.first + row as u64, column.unwrap_or(0)))
    }
}

/// Connects the selection of a grid with the one in the route.
pub(super) fn cursor(store: Store, visible: Signal<VisibleRows>) -> GridCursor {
    // A selected cell whose row is not loaded yet.
    let wanted = RwSignal::new(None::<(u64, usize)>);
    react(move || {
        let Some((place, column)) = wanted.get() else { return };
        if let Some(selected) = visible.with(|visible| visible.selected(place, column)) {
            wanted.set(None);
            store.route.update(|route| route.selected = Some(selected));
        }
    });
    let at = Memo::new(move |_| {
        let chosen = store.route.with(|route| route.selected.clone());
        wanted.get().or_else(|| visible.with(|visible| visible.place(&chosen?)))
    });
    GridCursor {
        at: at.into(),
        choose: Callback::new(move |at| wanted.set(Some(at))),
        open: Callback::new(move |()| {
            store.route.update(|route| {
                route.is_explained = true;
                route.event = None;
            });
        }),
    }
}
