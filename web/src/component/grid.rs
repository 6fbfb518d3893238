//! A table of any length, of which only the visible rows are in the document.
//!
//! The grid reports its visible range, and its owner loads those rows. Rows that are not loaded yet
//! show a placeholder. `model/virtual_list.rs` converts between rows and the scroll bar.

mod head;
mod row;
mod scroll;

use leptos::html;
use leptos::prelude::*;
use wasm_bindgen::JsCast as _;
use web_sys::{HtmlElement, KeyboardEvent, WheelEvent};

use head::{Head, Widths};
use row::{GridSelection, Rows, cell_id, row_id};
use scroll::ScrollPosition;

use crate::dom::show_later;
use crate::reactive::react;

/// A column of a grid.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct GridColumn {
    pub(crate) title: String,
    /// Its width in characters.
    pub(crate) width_ch: usize,
    /// True if it holds numbers, which are aligned to the right.
    pub(crate) is_number: bool,
    /// The way the rows are sorted by it.
    pub(crate) sorting: ColumnSorting,
}

/// The way the rows are sorted by a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ColumnSorting {
    /// They cannot be sorted by it.
    Never,
    /// They can be, but are not.
    Unsorted,
    /// The least value comes first.
    Ascending,
    /// The greatest value comes first.
    Descending,
}

/// The loaded rows of a grid.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct GridRows {
    /// The index of the first one in the grid, from 0.
    pub(crate) first: u64,
    pub(crate) rows: Vec<GridRow>,
}

/// A row of a grid.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct GridRow {
    /// The text of each column.
    pub(crate) cells: Vec<String>,
    /// Its position relative to the playhead.
    pub(crate) mark: RowMark,
    /// True for an event that a page has predicted, and no server has confirmed.
    pub(crate) is_predicted: bool,
    /// The cells that the last event changed, by their columns, with the amounts.
    pub(crate) changes: Vec<(usize, String)>,
    /// A cell with a bar beside its number, and the length of the bar in percent.
    pub(crate) length: Option<(usize, u32)>,
}

/// The position of a row relative to the playhead.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum RowMark {
    /// Before the playhead, or in a list without one.
    #[default]
    Plain,
    /// At the playhead.
    Playhead,
    /// After the playhead.
    Later,
}

/// The chosen cell of a grid, by the indices of its row and column.
#[derive(Clone, Copy)]
pub(crate) struct GridCursor {
    /// The chosen cell, if its row is known.
    pub(crate) at: Signal<Option<(u64, usize)>>,
    /// Called with the cell that the user chooses.
    pub(crate) choose: Callback<(u64, usize)>,
    /// Called when the user opens the chosen cell.
    pub(crate) open: Callback<()>,
}

/// A table that scrolls.
#[component]
pub(crate) fn Grid(
    /// The accessible name of the table.
    label: &'static str,
    #[prop(into)] columns: Signal<Vec<GridColumn>>,
    /// The number of rows, loaded or not.
    #[prop(into)]
    count: Signal<u64>,
    /// The loaded rows; the others show a placeholder.
    #[prop(into)]
    rows: Signal<GridRows>,
    /// Called with the first visible row and the number of them, when they change.
    #[prop(into)]
    on_window: Callback<(u64, u64)>,
    /// Called with the index of a row that the user opens.
    #[prop(into, optional)]
    on_open: Option<Callback<u64>>,
    /// The chosen cell, if single cells can be chosen.
    #[prop(optional)]
    cursor: Option<GridCursor>,
    /// Called with the index of a column whose title is pressed.
    #[prop(into, optional)]
    on_sort: Option<Callback<usize>>,
    /// A row to scroll into view, whenever it is set.
    #[prop(optional)]
    reveal: Option<Signal<Option<u64>>>,
    /// True if a visible last row stays visible while rows are added.
    #[prop(into, default = false.into())]
    is_tailing: Signal<bool>,
    /// True if each row has two lines, and the titles are only read out.
    #[prop(optional)]
    is_tall: bool,
) -> impl IntoView {
    let pane = NodeRef::<html::Div>::new();
    let scroll = ScrollPosition::new(pane, count, is_tailing, is_tall);
    let row_chosen = RwSignal::new(None::<u64>);
    let chosen = Signal::derive(move || match cursor {
        Some(cursor) => cursor.at.get().map(|(place, _)| place),
        None => row_chosen.get(),
    });
    react(move || on_window.run((scroll.first.get(), scroll.shown())));
    react(move || {
        if let Some(place) = reveal.and_then(|reveal| reveal.get()) {
            scroll.centre(place);
        }
    });
    let column = move || cursor.and_then(|cursor| cursor.at.get_untracked()).map_or(0, |at| at.1);
    let choose = move |place: u64, column: usize| match cursor {
        Some(cursor) => cursor.choose.run((place, column)),
        None => row_chosen.set(Some(place)),
    };
    let open = move |place: u64| match (cursor, on_open) {
        (Some(cursor), _) => cursor.open.run(()),
        (None, Some(open)) => open.run(place),
        (None, None) => {}
    };
    let on_pick = Callback::new(move |(place, column): (u64, usize)| {
        choose(place, column);
        open(place);
    });
    let press = move |event: KeyboardEvent| {
        let key = event.key();
        let at = chosen.get_untracked();
        let beside = at.filter(|_| cursor.is_some()).and_then(|at| {
            let last = columns.with_untracked(Vec::len).saturating_sub(1);
            Some((at, beside(&key, column(), last)?))
        });
        if key == "Enter" {
            if let Some(place) = at {
                open(place);
            }
        } else if let Some((place, column)) = beside {
            event.prevent_default();
            choose(place, column);
            show_later(cell_id(label, place, column));
        } else if let Some(place) = moved(&key, at, scroll) {
            event.prevent_default();
            let place = place.min(count.get_untracked().saturating_sub(1));
            choose(place, column());
            scroll.reveal(place);
        }
    };
    let active = Signal::derive(move || match cursor.map(|cursor| cursor.at.get()) {
        Some(at) => at.map(|(place, column)| cell_id(label, place, column)),
        None => chosen.get().map(|place| row_id(label, place)),
    });
    let picking = GridSelection { cursor: cursor.map(|cursor| cursor.at), chosen, on_pick };
    let turn = move |event: WheelEvent| {
        if scroll.turn(event.delta_y()) {
            event.prevent_default();
        }
    };
    view! {
        <div
            class="grid"
            class:grid-tall=is_tall
            class:grid-opens=on_open.is_some() || cursor.is_some()
            node_ref=pane
            role="grid"
            tabindex="0"
            aria-label=label
            aria-rowcount=Signal::derive(move || count.get() + 1)
            aria-activedescendant=active
            on:scroll=move |event| scroll.scrolled(&event_target::<HtmlElement>(&event))
            on:wheel=turn
            on:keydown=press
        >
            <div class="grid-content" role="presentation" style=content_style(scroll, columns)>
                <table class="grid-table" role="presentation">
                    <Widths columns />
                    <Head columns on_sort />
                    <Rows label columns rows count scroll picking />
                </table>
            </div>
        </div>
    }
}

/// Returns the column to which a key moves the chosen cell.
fn beside(key: &str, column: usize, last: usize) -> Option<usize> {
    match key {
        "ArrowRight" => Some((column + 1).min(last)),
        "ArrowLeft" => Some(column.saturating_sub(1)),
        _ => None,
    }
}

/// Returns the row to which a key moves the choice. Beyond the last row means the last one.
fn moved(key: &str, chosen: Option<u64>, scroll: ScrollPosition) -> Option<u64> {
    let first = scroll.first.get_untracked();
    let at = chosen.unwrap_or(first);
    let page = scroll.fit().max(1);
    Some(match key {
        "ArrowDown" | "j" => chosen.map_or(first, |at| at + 1),
        "ArrowUp" | "k" => at.saturating_sub(1),
        "PageDown" => at + page,
        "PageUp" => at.saturating_sub(page),
        "Home" => 0,
        "End" => u64::MAX,
        _ => return None,
    })
}

/// Returns the size of the scrolled content: the travel of the scroll bar, and all columns.
fn content_style(scroll: ScrollPosition, columns: Signal<Vec<GridColumn>>) -> Signal<String> {
    Signal::derive(move || {
        let width = columns.with(|columns| columns.iter().map(GridColumn::width).sum::<usize>());
        format!("height: {}; min-width: {width}ch", scroll.height())
    })
}

impl GridColumn {
    /// Its width in characters, with the space around the text.
    fn width(&self) -> usize {
        self.width_ch + 3
    }
}

/// Returns true if an element is a grid, which handles the arrow keys itself.
pub(crate) fn is_grid(element: &web_sys::Element) -> bool {
    element.dyn_ref::<HtmlElement>().is_some_and(|element| element.class_list().contains("grid"))
}
