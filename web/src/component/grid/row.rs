//! The visible rows.

use leptos::prelude::*;

use super::scroll::ScrollPosition;
use super::{GridColumn, GridRow, GridRows, RowMark};
use crate::reactive::part;

/// The chosen row or cell, and the callback to choose another.
#[derive(Clone, Copy)]
pub(super) struct GridSelection {
    /// The chosen cell, if single cells can be chosen.
    pub(super) cursor: Option<Signal<Option<(u64, usize)>>>,
    pub(super) chosen: Signal<Option<u64>>,
    /// Called with the indices of the row and the column.
    pub(super) on_pick: Callback<(u64, usize)>,
}

/// The visible rows.
#[component]
pub(super) fn Rows(
    /// The accessible name of the table, from which ids are made.
    label: &'static str,
    columns: Signal<Vec<GridColumn>>,
    /// The loaded rows.
    rows: Signal<GridRows>,
    /// The number of rows, loaded or not.
    count: Signal<u64>,
    /// The scroll position.
    scroll: ScrollPosition,
    picking: GridSelection,
) -> impl IntoView {
    let numbers = Memo::new(move |_| {
        columns.with(|columns| columns.iter().map(|column| column.is_number).collect::<Vec<_>>())
    });
    let visible = move || {
        let first = scroll.first.get();
        let last = (first + scroll.shown()).min(count.get());
        let rows = rows.read();
        let numbers = numbers.read();
        let row = |place| {
            let content = RowContent { known: rows.at(place), numbers: &numbers };
            content.draw(label, place, picking)
        };
        (first..last).map(row).collect_view()
    };
    view! { <tbody role="rowgroup">{part(visible)}</tbody> }
}

/// Returns the id of a row's element.
pub(super) fn row_id(label: &str, place: u64) -> String {
    format!("{}-row-{place}", label.replace(' ', "-").to_lowercase())
}

/// Returns the id of a cell's element.
pub(super) fn cell_id(label: &str, place: u64, column: usize) -> String {
    format!("{}-{column}", row_id(label, place))
}

impl GridRows {
    fn at(&self, place: u64) -> Option<&GridRow> {
        self.rows.get(usize::try_from(place.checked_sub(self.first)?).ok()?)
    }
}

/// The text of a row, and which of its cells are numbers.
struct RowContent<'a> {
    known: Option<&'a GridRow>,
    numbers: &'a [bool],
}

impl RowContent<'_> {
    fn draw(&self, label: &str, place: u64, picking: GridSelection) -> impl IntoView + use<> {
        let GridSelection { cursor, chosen, on_pick } = picking;
        let cells = self.known.map_or_else(|| vec!["…".to_owned()], |row| row.cells.clone());
        let changes = self.known.map_or_else(Vec::new, |row| row.changes.clone());
        let length = self.known.and_then(|row| row.length);
        let cell = |(column, (text, &is_number)): (usize, (String, &bool))| {
            let change = changes.iter().find(|(at, _)| *at == column).map(|(_, by)| by.clone());
            let is_changed = change.is_some();
            let length = length.filter(|(at, _)| *at == column).map(|(_, percent)| percent);
            let is_cell =
                cursor.map(|at| Signal::derive(move || at.get() == Some((place, column))));
            view! {
                <td
                    role="gridcell"
                    id=cursor.map(|_| cell_id(label, place, column))
                    class:grid-number=is_number
                    class:grid-changed=is_changed
                    class:grid-length=length.is_some()
                    style:--share=length.map(|percent| format!("{percent}%"))
                    class:grid-cell-chosen=move || is_cell.is_some_and(|is_cell| is_cell.get())
                    aria-selected=move || is_cell.map(|is_cell| is_cell.get().to_string())
                    on:click=move |_| on_pick.run((place, column))
                >
                    {change.filter(|by| !by.is_empty()).map(|by| view! { <span class="grid-change">{by}</span> })}
                    {text}
                </td>
            }
        };
        let cells = cells.into_iter().zip(self.numbers).enumerate().map(cell).collect_view();
        let mark = self.known.map_or(RowMark::Plain, |row| row.mark);
        let is_chosen = Signal::derive(move || chosen.get() == Some(place));
        view! {
            <tr
                role="row"
                id=row_id(label, place)
                class="grid-row"
                class:grid-row-playhead=mark == RowMark::Playhead
                class:grid-row-later=mark == RowMark::Later
                class:grid-row-predicted=self.known.is_some_and(|row| row.is_predicted)
                class:grid-row-chosen=is_chosen
                aria-rowindex=place + 2
                aria-selected=Signal::derive(move || is_chosen.get().to_string())
                aria-current=(mark == RowMark::Playhead).then_some("true")
            >
                {cells}
            </tr>
        }
    }
}
