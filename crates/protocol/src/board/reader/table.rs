//! The first rows of a view or of a query.

use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use everview_core::{Found, Selection, Value, sql_name};

use super::Pass;
use crate::board::error::TileError;
use crate::board::plan::{column, view};
use crate::board::{Size, TableRow, TileContent, TileSpec, TileTable};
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

fn table_of(found: &Found) -> TileTable {
    let columns = found.columns.names().iter().enumerate().map(|(index, name)| {
        let first = found.rows.iter().map(|row| &row[index]).find(|cell| !cell.is_null());
        (name.clone(), matches!(first, Some(Value::Int(_) | Value::Decimal(_))))
    });
    let rows = found.keys.iter().zip(&found.rows).map(|(key, row)| TableRow {
        key: text_from_key(key),
        cells: row.iter().map(text).collect(),
        before: Vec::new(),
    });
    TileTable {
        columns: columns.collect(),
        rows: rows.collect(),
        total: found.matching.unwrap_or(0) as u64,
    }
}

impl Pass<'_> {
    /// Returns the rows with the largest values in the column of a tile, or else the first ones.
    pub(super) fn table(&mut self, tile: &TileSpec) -> Result<TileContent, TileError> {
        let name = &tile.measure.view;
        let view = view(self.engine, name)?;
        // A selection of the view gives the rows of this SELECT without copying all others.
        let mut selection = Selection::new(name).limit(room(tile.size)).counted();
        let mut lines: Vec<String> = vec![format!("SELECT * FROM {}", sql_name(name))];
        if !tile.filter.trim().is_empty() {
            selection = selection.filter(&tile.filter);
            lines.push(format!("WHERE {}", tile.filter.trim()));
        }
        if let Some(sorted) = &tile.measure.column {
            let order = column(view, sorted)? + " DESC";
            lines.push(format!("ORDER BY {order}"));
            selection = selection.order(order);
        }
        self.shown_sql = lines.join("\n");
        let found = self.find(&selection, &tile.filter)?;
        let mut table = table_of(&found);
        let position = self.engine.position();
        if self.engine.log().base() < position {
            let last = self.engine.diff(name, position.previous(), position);
            let last = last.map_err(|error| TileError::of_select("", error))?;
            for (key, shown) in found.keys.iter().zip(&mut table.rows) {
                let delta = last.deltas.iter().find(|delta| delta.key == *key);
                let before = delta.and_then(|delta| delta.before.as_ref());
                shown.before = before.iter().flat_map(|row| row.iter().map(text)).collect();
            }
        }
        Ok(TileContent::Table(table))
    }

    /// Returns the first rows of a query, whose text takes the room of two.
    pub(super) fn query(&mut self, tile: &TileSpec) -> Result<TileContent, TileError> {
        if tile.sql.trim().is_empty() {
            return Err(TileError::NoSelect);
        }
        self.shown_sql.clone_from(&tile.sql);
        Ok(TileContent::Table(table_of(&self.select(&tile.sql, room(tile.size).max(3) - 2)?)))
    }
}
