//! The rows of a view as a file.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::json::quote;
use everview_core::{Columns, Engine, Row, Value, write_csv};

use super::grid::all_rows;
use crate::FORMULA_SIGNS;
use crate::session::{RowsFormat, RowsQuery};

#[cfg(test)]
mod tests;

/// Returns all rows that a query matches, or nothing if there is no such view.
pub fn file(engine: &mut Engine, query: &RowsQuery) -> Option<String> {
    let columns = Columns::from(engine.view(&query.rows.view)?);
    Some(file_of(&columns, &all_rows(engine, &query.rows)?, query.format))
}

/// Returns some rows in a format.
pub fn file_of(columns: &Columns, rows: &[Row], format: RowsFormat) -> String {
    match format {
        RowsFormat::Csv => table(columns.names(), rows, write_csv),
        RowsFormat::Tabs => table(columns.names(), rows, write_tabs),
        RowsFormat::Json => json(columns.names(), columns.nested(), rows),
    }
}

/// Returns a row that no spreadsheet takes for formulas: anybody's events may be in a download.
pub fn without_formulas(row: &[Value]) -> Vec<Value> {
    let cell = |cell: &Value| match cell {
        Value::Text(text) if text.starts_with(FORMULA_SIGNS) => Value::text(&format!("'{text}")),
        other => other.clone(),
    };
    row.iter().map(cell).collect()
}

fn table(columns: &[String], rows: &[Row], write: fn(&[Value], &mut String)) -> String {
    let names: Row = columns.iter().map(|name| Value::text(name)).collect();
    let mut out = String::new();
    for row in core::iter::once(&names).chain(rows) {
        write(&without_formulas(row), &mut out);
    }
    out
}

fn write_tabs(row: &[Value], out: &mut String) {
    for (column, value) in row.iter().enumerate() {
        out.push_str(if column == 0 { "" } else { "\t" });
        if !value.is_null() {
            out.push_str(&value.to_string().replace(['\t', '\n', '\r'], " "));
        }
    }
    out.push('\n');
}

/// Returns JSON with spaces, for people.
fn json(columns: &[String], nested: &[usize], rows: &[Row]) -> String {
    let mut out = String::from("[");
    for (place, row) in rows.iter().enumerate() {
        out.push_str(if place == 0 { "\n  {" } else { ",\n  {" });
        for (column, (name, value)) in columns.iter().zip(row.iter()).enumerate() {
            out.push_str(if column == 0 { "" } else { ", " });
            quote(name, &mut out);
            out.push_str(": ");
            value.write_json(nested.contains(&column), &mut out);
        }
        out.push('}');
    }
    out + "\n]\n"
}
