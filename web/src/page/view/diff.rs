//! The difference of a view between two positions.

use everview_protocol::session::{
    Column, DiffCell, DiffPage, DiffQuery, DiffRow, Reply, Request, RowChange,
};
use leptos::prelude::*;

use super::selection::{VisibleRows, cursor};
use super::{grid_columns, widen};
use crate::component::grid::{ColumnSorting, Grid, GridColumn, GridRow, GridRows};
use crate::model::changes::fields_line;
use crate::model::column::{ColumnFormat, KeyedCell};
use crate::model::format::{fork_name, grouped, position};
use crate::reactive::{When, react};
use crate::store::Store;
use crate::zone::Zone;

/// The width of the longest word for a change, in characters.
const CHANGE_WIDTH: usize = 10;

/// A position beyond every head: the largest whole number of JavaScript.
const LATEST: u64 = (1 << 53) - 1;

/// The rows that differ between mark A and mark B or the playhead.
#[component]
pub(super) fn DiffPane(name: StoredValue<String>) -> impl IntoView {
    let store = expect_context::<Store>();
    let zone = Zone::of_page();
    let known = RwSignal::new(None::<DiffPage>);
    let widths = RwSignal::new(Vec::<usize>::new());
    let shown = RwSignal::new((0_u64, 0_u64));
    let history = store.history();
    let marks = Memo::new(move |_| store.route.with(|route| route.marks));
    let stands = Memo::new(move |_| {
        store.session.with(|session| session.as_ref().map_or(0, |session| session.position))
    });
    let fork = Memo::new(move |_| store.fork());
    let problem = RwSignal::new(None::<String>);
    let is_past = Memo::new(move |_| stands.get() < store.head());
    let ends = Memo::new(move |_| {
        let marks = marks.get();
        let here = stands.get();
        // Without mark A, a fork is compared with its parent, and the past with the latest rows.
        if marks.a.is_some() || fork.with(Option::is_some) {
            return Some((marks.a, marks.b.unwrap_or(here)));
        }
        let other = marks.b.unwrap_or(LATEST);
        is_past.get().then_some((Some(here.min(other)), here.max(other)))
    });
    // A mark beyond the head moves with it. Elsewhere new events change nothing.
    let beyond = Memo::new(move |_| {
        let head = store.head();
        ends.get().filter(|(from, to)| head < from.unwrap_or_default().max(*to)).map(|_| head)
    });
    react(move || {
        let (first, count) = shown.get();
        let _ = (history.get(), beyond.get());
        let Some((from, to)) = ends.get() else { return known.set(None) };
        let count = u32::try_from(count).unwrap_or(u32::MAX);
        let query = DiffQuery { view: name.get_value(), from, to, first, count };
        store.ask(Request::Diff(query), move |reply| {
            let (page, reason) = match reply {
                Reply::Diff(page) => (page, None),
                Reply::Impossible(reason) => (None, Some(format!("Nothing to show: {reason}."))),
                _ => return,
            };
            // The node may answer after the pane is closed.
            if problem.try_set(reason).is_some() {
                return;
            }
            if let Some(page) = &page {
                let rows = untrack(|| grid_rows(page, zone));
                widths.update(|widths| widen(widths, &page.columns, |index| widest(&rows, index)));
            }
            known.set(page);
        });
    });
    let columns = Signal::derive(move || {
        let widths = widths.get();
        known.with(|page| page.as_ref().map_or_else(Vec::new, |page| columns(page, &widths)))
    });
    let rows = Signal::derive(move || {
        known
            .with(|page| page.as_ref().map_or_else(GridRows::default, |page| grid_rows(page, zone)))
    });
    let count = Memo::new(move |_| {
        known.with(|page| page.as_ref().map_or(0, |page| page.added + page.changed + page.removed))
    });
    let words = move || {
        let sides = fork.get().filter(|_| marks.get().a.is_none());
        let sides = sides.map(|fork| (fork_name(fork.parent), fork_name(Some(fork.number))));
        known.with(|page| page.as_ref().map(|page| words(page, sides))).or_else(|| problem.get())
    };
    let visible = Memo::new(move |_| {
        known.with(|page| page.as_ref().map_or_else(VisibleRows::default, visible))
    });
    let cursor = cursor(store, visible.into());
    view! {
        <p class="search" role="status" id="diff-summary">{Signal::derive(words)}</p>
        <div class="grid-frame">
            <When is_true=move || ends.get().is_none()>
                <p class="empty">
                    "Go to an earlier moment to see what has changed since. To compare it with another one than the latest, set mark A there, with the button on the time bar or the key a."
                </p>
            </When>
            <When is_true=move || known.with(Option::is_some) && count.get() == 0>
                <p class="empty">"No row differs between the two."</p>
            </When>
            <Grid label="Rows that differ" columns count rows on_window=move |window| shown.set(window) cursor />
        </div>
    }
}

fn visible(page: &DiffPage) -> VisibleRows {
    let names = page.columns.iter().map(|column| Some(column.name.clone()));
    VisibleRows {
        first: page.first,
        keys: page.rows.iter().map(|row| row.key.clone()).collect(),
        columns: std::iter::once(None).chain(names).collect(),
    }
}

fn words(page: &DiffPage, sides: Option<(String, String)>) -> String {
    let from = position(page.from);
    let to = position(page.to);
    let (from, to) = match sides {
        Some((parent, fork)) => (format!("{parent} at {from}"), format!("{fork} at {to}")),
        None => (from, to),
    };
    format!(
        "from {from} to {to}: + {} added, ~ {} changed, − {} removed",
        grouped(page.added),
        grouped(page.changed),
        grouped(page.removed)
    )
}

fn columns(page: &DiffPage, widths: &[usize]) -> Vec<GridColumn> {
    let change = GridColumn {
        title: "change".into(),
        width_ch: CHANGE_WIDTH,
        is_number: false,
        sorting: ColumnSorting::Never,
    };
    let of_view = grid_columns(&page.columns, widths, |_| ColumnSorting::Never);
    std::iter::once(change).chain(of_view).collect()
}

fn grid_rows(page: &DiffPage, zone: Zone) -> GridRows {
    let format = |(index, column): (usize, &Column)| {
        let rows = page.rows.iter();
        let cells = rows
            .filter_map(|row| Some(KeyedCell { key: &row.key, text: &row.cells.get(index)?.text }));
        ColumnFormat::new(column, cells)
    };
    let formats: Vec<_> = page.columns.iter().enumerate().map(format).collect();
    let row = |row: &DiffRow| {
        let change = match row.change {
            RowChange::Added => "+ added",
            RowChange::Changed => "~ changed",
            RowChange::Removed => "− removed",
        };
        let cells =
            row.cells.iter().zip(&formats).map(|(cell, format)| cell_text(cell, format, zone));
        GridRow {
            cells: std::iter::once(change.to_owned()).chain(cells).collect(),
            ..GridRow::default()
        }
    };
    GridRows { first: page.first, rows: page.rows.iter().map(row).collect() }
}

fn cell_text(cell: &DiffCell, format: &ColumnFormat, zone: Zone) -> String {
    let shown = |text: &str| zone.readable(&format.text(text));
    if let Some(fields) = fields_line(cell.before.as_deref(), &cell.text) {
        return fields;
    }
    match &cell.before {
        Some(before) => format!("{} ▸ {}", shown(before), shown(&cell.text)),
        None => shown(&cell.text),
    }
}

/// Returns the width of a column of the view. The kind of change stands before those.
fn widest(rows: &GridRows, index: usize) -> usize {
    let cells = rows.rows.iter().filter_map(|row| row.cells.get(index + 1));
    cells.map(|cell| cell.chars().count() + 1).max().unwrap_or(0)
}
