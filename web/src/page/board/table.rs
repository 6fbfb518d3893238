//! Draws the rows of a table or query. A name filters the board, and a number answers Why.

use everview_protocol::board::{
    BoardFilter, Kind, Size, TableRow, TileFigure, TileSpec, TileTable, Unit,
};
use leptos::prelude::*;

use super::content::{label, no_rows};
use super::reading::ShownTile;
use super::tile::Slot;
use crate::model::format::{counted, grouped};
use crate::model::route::Page;
use crate::model::unit::{capital, change, rounded_column, words};

/// A column for which a tile has room.
struct ShownColumn {
    index: usize,
    name: String,
    unit: Unit,
    is_sorted: bool,
    /// The formatted number of each row, if it has numbers.
    numbers: Option<Vec<String>>,
}

fn shown_columns(tile: &TileSpec, table: &TileTable) -> Vec<ShownColumn> {
    let TileTable { columns, rows, .. } = table;
    let is_query = tile.kind == Kind::Query;
    let sorted = tile.measure.column.clone().filter(|_| !is_query);
    // The chosen unit is that of the sorted column, or else of the last one with numbers.
    let measured = columns.iter().position(|(name, _)| Some(name) == sorted.as_ref());
    let measured = measured.or_else(|| columns.iter().rposition(|(_, is_number)| *is_number));
    let unit = |index: usize| {
        tile.unit.filter(|_| Some(index) == measured).unwrap_or(Unit::of_column(&columns[index].0))
    };
    let room = match tile.size {
        Size::Small | Size::Medium => 3,
        Size::Wide | Size::Large => 6,
        Size::Full => 10,
    };
    let mut shown: Vec<usize> = (0..columns.len()).collect();
    shown.sort_by_key(|index| (*index != 0, Some(*index) != measured, !columns[*index].1));
    // In a narrow tile, further texts would take the room of the first column.
    let is_numeric = room == 3 && !is_query && measured.is_some();
    shown.retain(|index| !is_numeric || *index == 0 || columns[*index].1);
    shown.truncate(if is_query { usize::MAX } else { room });
    shown.sort_unstable();
    let column = |index: usize| {
        let (name, is_number) = columns[index].clone();
        let cells: Vec<_> =
            rows.iter().map(|row| row.cells.get(index).cloned().unwrap_or_default()).collect();
        let numbers = is_number.then(|| rounded_column(&cells, unit(index)));
        ShownColumn {
            index,
            is_sorted: Some(&name) == sorted.as_ref(),
            name,
            unit: unit(index),
            numbers,
        }
    };
    shown.into_iter().map(column).collect()
}

fn cell(
    slot: Slot,
    shown: &ShownTile,
    column: &ShownColumn,
    number: u32,
    row: &TableRow,
) -> AnyView {
    let store = slot.board_state.store();
    let text = row.cells.get(column.index).map_or("", String::as_str);
    let Some(formatted) = column.numbers.as_ref().and_then(|all| all.get(number as usize)) else {
        if shown.reading.filter_columns.contains(&column.name) {
            return view! { <td>{slot.filter_button(BoardFilter::new(&column.name, text))}</td> }
                .into_any();
        }
        let text = label(text, slot.board_state.zone());
        return view! { <td title=text.clone()>{text.clone()}</td> }.into_any();
    };
    // The last event of a finished file is no news.
    let before = row.before.get(column.index).filter(|_| !store.is_finished());
    let by = before.and_then(|old| Some(text.parse::<f64>().ok()? - old.parse::<f64>().ok()?));
    let by = by.filter(|by| *by != 0.0).map(|by| change(by, column.unit));
    let is_recomputed = shown.reading.is_recomputed || slot.tile.with(|it| it.kind == Kind::Query);
    let name = column.name.clone();
    let key = row.key.clone();
    let explain = move |_| {
        if is_recomputed {
            return slot.explain(TileFigure::Cell { row: number, column: name.clone() });
        }
        let view = slot.tile.get_untracked().measure.view;
        store.go(&store.route.with_untracked(|it| it.on_cell(&view, &key, Some(&name))));
    };
    view! {
        <td class="number" class:changed=by.is_some()>
            {by.clone().map(|by| view! { <small title="The change by the latest event">{by}</small> })}
            <button type="button" class="ask" title="Why?" on:click=explain>{formatted.clone()}</button>
        </td>
    }
    .into_any()
}

pub(super) fn table(slot: Slot, tile: &TileSpec, table: &TileTable, shown: &ShownTile) -> AnyView {
    let TileTable { rows, total, .. } = table;
    let columns = shown_columns(tile, table);
    let head = |column: &ShownColumn| {
        let text = format!(
            "{}{}",
            capital(&words(&column.name)),
            if column.is_sorted { " ↓" } else { "" }
        );
        view! { <th scope="col" class:number=column.numbers.is_some() aria-sort=column.is_sorted.then_some("descending")>{text}</th> }
    };
    let row = |(number, row)| view! { <tr>{columns.iter().map(|column| cell(slot, shown, column, number, row)).collect_view()}</tr> };
    let has_more_rows = (rows.len() as u64) < *total;
    // The page of the view knows neither filters nor ranges.
    let is_whole_view =
        tile.kind == Kind::Table && shown.choice.filters.is_empty() && shown.reading.time.is_none();
    let page = Page::View(tile.measure.view.clone());
    let href =
        move || slot.board_state.store().route.with(|route| route.on(page.clone()).to_string());
    let note = |text: String| view! { <p class="tile-more">{text}</p> }.into_any();
    let foot = if *total == 0 {
        Some(note(no_rows(shown).into()))
    } else if is_whole_view && (has_more_rows || columns.len() < table.columns.len()) {
        Some(view! { <a class="tile-more" href=Signal::derive(href)>{format!("All {}", grouped(*total))}</a> }.into_any())
    } else {
        has_more_rows.then(|| note(format!("{} of {}", rows.len(), counted(*total, "row"))))
    };
    view! {
        <div class="tile-table">
            <table class="table">
                <thead><tr>{columns.iter().map(head).collect_view()}</tr></thead>
                <tbody>{(0..).zip(rows).map(row).collect_view()}</tbody>
            </table>
        </div>
        {foot}
    }
    .into_any()
}
