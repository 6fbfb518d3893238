//! The first rows of a view.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::{Engine, Found, Key, Row, Selection, Value, quote_name};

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

/// Returns the rows of a counted selection as a table.
pub(super) fn table(found: &Found) -> TileTable {
    table_of(found.columns.names(), &found.keys, &found.rows, found.matching.unwrap_or_default())
}

fn table_of(columns: &[String], keys: &[Key], rows: &[Row], total: usize) -> TileTable {
    let column = |(index, name): (usize, &String)| {
        let first = rows.iter().filter_map(|row| row.get(index)).find(|cell| !cell.is_null());
        (name.clone(), matches!(first, Some(Value::Int(_) | Value::Decimal(_))))
    };
    let row = |(key, row): (&Key, &Row)| TableRow {
        key: text_from_key(key),
        cells: row.iter().map(text).collect(),
        before: Vec::new(),
    };
    TileTable {
        columns: columns.iter().enumerate().map(column).collect(),
        rows: keys.iter().zip(rows).map(row).collect(),
        total: total as u64,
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
    let (mut table, keys) = if let Some(sorted) = sorted {
        let order = quote_name(&view.columns()[sorted]) + " DESC";
        let largest = Selection::new(view.name()).order(order).limit(most).counted();
        let found = engine.find(&largest, None).map_err(|it| Miss::Problem(it.to_string()))?;
        (table(&found), found.keys)
    } else {
        let (keys, rows): (Vec<Key>, Vec<Row>) = view.keyed(0, most).unzip();
        (table_of(view.columns(), &keys, &rows, view.len()), keys)
    };
    let position = engine.position();
    if engine.log().base() < position {
        let last = levels.diff(engine, &tile.measure.view, (position.get() - 1, position.get()))?;
        for (key, shown) in keys.iter().zip(&mut table.rows) {
            let delta = last.deltas.iter().find(|delta| delta.key == *key);
            let before = delta.and_then(|delta| delta.before.as_ref());
            shown.before = before.iter().flat_map(|row| row.iter().map(text)).collect();
        }
    }
    Ok(table)
}
