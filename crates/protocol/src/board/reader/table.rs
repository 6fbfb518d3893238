//! The first rows of a view or of a query, and all rows of a tile as CSV.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{Found, Row, Selection, Value, sql_enclosed, sql_name, write_csv};

use super::ReadPass;
use crate::board::error::TileError;
use crate::board::filter::{FilterPushdown, RowRestriction};
use crate::board::plan::{column, view};
use crate::board::times::time_of;
use crate::board::{
    BoardFilter, Kind, Size, TableRow, TileAnswer, TileContent, TileSpec, TileTable, Unit,
};
use crate::inquiry::key::text_from_key;
use crate::inquiry::rows::{is_identifier, text};
use crate::inquiry::saved::without_formulas;

/// The maximum number of rows and bytes of a CSV file.
const MAX_CSV_ROWS: usize = 100_000;
const MAX_CSV_BYTES: usize = 32_000_000;

/// The rows of a table or query, as far as the board's filters and span keep them.
pub(super) struct TablePlan {
    pub(super) selection: Selection,
    /// The same as a `SELECT`.
    pub(super) sql: String,
    pub(super) is_recomputed: bool,
    pub(super) time_column: Option<String>,
    pub(super) ignored_filters: Vec<String>,
}

/// Returns the number of rows for which a tile has room.
pub(super) const fn room(size: Size) -> usize {
    match size {
        Size::Small => 1,
        Size::Medium | Size::Wide | Size::Full => 6,
        Size::Large => 10,
    }
}

/// Returns true if a column has ids or groups, which are no quantities even if they are written with digits.
fn is_label(found: &Found, index: usize) -> bool {
    let names = found.columns.names();
    let name = &names[index];
    let column_of_key = |part: usize| {
        (0..names.len()).find(|at| {
            found.keys.iter().zip(&found.rows).all(|(key, row)| key.get(part) == row.get(*at))
        })
    };
    let key_parts = found.keys.first().map_or(0, |key| key.len());
    Unit::of_column(name) == Unit::Plain
        && (is_identifier(name) || (0..key_parts).any(|part| column_of_key(part) == Some(index)))
}

fn table_of(found: &Found) -> TileTable {
    let columns = found.columns.names().iter().enumerate().map(|(index, name)| {
        let first = found.rows.iter().map(|row| &row[index]).find(|cell| !cell.is_null());
        (
            name.clone(),
            matches!(first, Some(Value::Int(_) | Value::Decimal(_))) && !is_label(found, index),
        )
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

impl ReadPass<'_> {
    /// Plans a query, or the rows of a view with the largest values in the column of a tile.
    pub(super) fn table_plan(&self, tile: &TileSpec) -> Result<TablePlan, TileError> {
        let mut pushdown = FilterPushdown::new(self.engine, &self.filters);
        if self.chosen_span.is_some()
            && !tile.names_range()
            && let Some(times) = self.times
        {
            pushdown.pending.push(RowRestriction::Range(&self.calendar, times.range));
        }
        let name = &tile.measure.view;
        let mut conditions = Vec::new();
        let mut order = None;
        let select = if tile.kind == Kind::Table {
            let view = view(self.engine, name)?;
            if !tile.filter.trim().is_empty() {
                conditions.push(sql_enclosed(tile.filter.trim()).ok_or(TileError::Parenthesis)?);
            }
            if let Some(sorted) = &tile.measure.column {
                order = Some(column(view, sorted)? + " DESC");
            }
            conditions.extend(pushdown.take_for_view(name, None));
            pushdown.rewrite_view(name, 1)
        } else if tile.sql.trim().is_empty() {
            return Err(TileError::NoSelect);
        } else {
            pushdown.rewrite_select(&tile.sql, 0).or_else(|| Some(tile.sql.clone()))
        };
        let mut selection = match &select {
            Some(select) => self.selection(select, room(tile.size)),
            // A selection of the view gives its first rows without copying all others.
            None => Selection::new(name).limit(room(tile.size)).counted(),
        };
        let mut sql = match &select {
            Some(select) if conditions.is_empty() && order.is_none() => select.clone(),
            Some(select) => format!("SELECT * FROM ({select})"),
            None => format!("SELECT * FROM {}", sql_name(name)),
        };
        if !conditions.is_empty() {
            let all = conditions.join("\n  AND ");
            sql = format!("{sql}\nWHERE {all}");
            selection = selection.filter(all);
        }
        if let Some(order) = order {
            sql = format!("{sql}\nORDER BY {order}");
            selection = selection.order(order);
        }
        Ok(TablePlan {
            selection,
            sql,
            is_recomputed: select.is_some(),
            ignored_filters: pushdown.ignored_filters(),
            time_column: pushdown.time_column,
        })
    }

    pub(super) fn table(&mut self, tile: &TileSpec) -> Result<TileContent, TileError> {
        let name = &tile.measure.view;
        let plan = self.table_plan(tile)?;
        self.shown_sql.clone_from(&plan.sql);
        let found = self.find(&plan.selection, &plan.sql)?;
        let mut table = table_of(&found);
        let position = self.engine.position();
        if !plan.is_recomputed && self.engine.log().earliest() < position {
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

    /// Returns the columns with names or ids on which a filter would reach the tile itself.
    pub(super) fn filter_columns(&self, tile: &TileSpec, table: &TileTable) -> Vec<String> {
        let facts = self.facts_of(tile);
        let is_reached = |name: &str| {
            let filters = [BoardFilter::new(name, "")];
            let mut pushdown = FilterPushdown::new(self.engine, &filters);
            if tile.kind == Kind::Table {
                return !pushdown.take_for_view(&tile.measure.view, None).is_empty();
            }
            // The cells of `upper(city) AS city` are not those of the view.
            !facts.is_computed(name) && pushdown.rewrite_select(&tile.sql, 0).is_some()
        };
        let has_times = |index: usize| {
            table.rows.iter().any(|row| time_of(&Value::text(&row.cells[index])).is_some())
        };
        let columns = table.columns.iter().enumerate();
        let columns = columns.filter(|(index, (name, is_number))| {
            !is_number && !has_times(*index) && is_reached(name)
        });
        columns.map(|(_, (name, _))| name.clone()).collect()
    }

    pub(super) fn csv(&mut self, tile: &TileSpec) -> Result<TileAnswer, TileError> {
        let found = if matches!(tile.kind, Kind::Table | Kind::Query) {
            let plan = self.table_plan(tile)?;
            let selection = plan.selection.limit(MAX_CSV_ROWS);
            self.find(&selection, &plan.sql)?
        } else {
            self.content(tile)?;
            self.select(&self.shown_sql.clone(), MAX_CSV_ROWS)?
        };
        if Some(MAX_CSV_ROWS) < found.matching {
            return Err(TileError::CsvSize { unit: "rows", max: MAX_CSV_ROWS });
        }
        let names: Row = found.columns.names().iter().map(|name| Value::text(name)).collect();
        let mut csv = String::new();
        for row in [&names].into_iter().chain(&found.rows) {
            write_csv(&without_formulas(row), &mut csv);
            if MAX_CSV_BYTES < csv.len() {
                return Err(TileError::CsvSize { unit: "bytes", max: MAX_CSV_BYTES });
            }
        }
        Ok(TileAnswer::Csv(csv))
    }
}
