//! The first rows of a view.

use alloc::vec::Vec;

use everview_core::{Engine, Key, Row, Value, View};

use super::levels::{Allowance, Levels, Miss, column, view};
use super::{Size, TableRow, Tile, TileTable};
use crate::inquiry::key::text_from_key;
use crate::inquiry::rows::text;

/// Returns the number of rows for which a tile has room.
pub(super) const fn room(size: Size) -> usize {
    match size {
        Size::Small => 1,
        Size::Medium | Size::Wide | Size::Full => 6,
        Size::Large => 10,
    }
}

/// Returns rows of a view as a table.
pub(super) fn table(view: View<'_>, rows: &[(Key, Row)]) -> TileTable {
    let column = |(index, name): (usize, &alloc::string::String)| {
        let mut cells = rows.iter().filter_map(|(_, row)| row.get(index));
        let first = cells.find(|cell| !cell.is_null());
        (name.clone(), matches!(first, Some(Value::Int(_) | Value::Decimal(_))))
    };
    let row = |(key, row): &(Key, Row)| TableRow {
        key: text_from_key(key),
        cells: row.iter().map(text).collect(),
        before: Vec::new(),
    };
    TileTable {
        columns: view.columns().iter().enumerate().map(column).collect(),
        rows: rows.iter().map(row).collect(),
        total: view.len() as u64,
    }
}

/// Returns the rows with the largest values in the column of a tile, or else the first ones.
pub(super) fn of_view(
    engine: &mut Engine,
    tile: &Tile,
    levels: &mut Levels,
    allowance: &mut Allowance,
) -> Result<TileTable, Miss> {
    let (view, most) = (view(engine, &tile.measure.view)?, room(tile.size));
    let sorted = tile.measure.column.as_ref().map(|name| column(view, name)).transpose()?;
    allowance.spend(view.len() as u64)?;
    let mut rows: Vec<(Key, Row)> = Vec::new();
    if let Some(sorted) = sorted {
        for (key, row) in view.keyed(0, usize::MAX) {
            let place = rows.partition_point(|(_, known)| row.get(sorted) <= known.get(sorted));
            if place < most {
                rows.truncate(most - 1);
                rows.insert(place, (key, row));
            }
        }
    } else {
        rows.extend(view.keyed(0, most));
    }
    let mut table = table(view, &rows);
    let position = engine.position();
    if engine.log().base() < position {
        let last = levels.diff(engine, &tile.measure.view, (position.get() - 1, position.get()))?;
        for ((key, _), shown) in rows.iter().zip(&mut table.rows) {
            let delta = last.deltas.iter().find(|delta| delta.key == *key);
            let before = delta.and_then(|delta| delta.before.as_ref());
            shown.before = before.iter().flat_map(|row| row.iter().map(text)).collect();
        }
    }
    Ok(table)
}
