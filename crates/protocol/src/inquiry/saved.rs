//! The rows of a view as a file.

use alloc::borrow::ToOwned as _;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::json::quote;
use everview_core::{Engine, Row, Value};

use super::rows::RowCache;
use crate::FORMULA_SIGNS;
use crate::session::{RowsFormat, RowsQuery};

#[cfg(test)]
mod tests;

/// Returns all rows that a query matches, or nothing if there is no such view.
pub fn saved(rows: &mut RowCache, engine: &Engine, query: &RowsQuery) -> Option<String> {
    let columns = engine.view(&query.rows.view)?.columns();
    let rows = rows.all(engine, &query.rows)?;
    Some(match query.format {
        RowsFormat::Csv => table(columns, &rows, ",", "\r\n", csv_cell),
        RowsFormat::Tabs => table(columns, &rows, "\t", "\n", |text, is_number| {
            without_formula(text, is_number).replace(['\t', '\n', '\r'], " ")
        }),
        RowsFormat::Json => json(columns, &engine.nested_columns(&query.rows.view), &rows),
    })
}

fn table(
    columns: &[String],
    rows: &[Row],
    between: &str,
    end: &str,
    cell: impl Fn(&str, bool) -> String,
) -> String {
    let line = |cells: Vec<String>| cells.join(between) + end;
    let head = line(columns.iter().map(|name| cell(name, false)).collect());
    let value = |value: &Value| match value {
        Value::Null => String::new(),
        Value::Text(text) => cell(text, false),
        other => cell(&other.to_string(), true),
    };
    rows.iter().fold(head, |text, row| text + &line(row.iter().map(value).collect()))
}

/// Returns a cell that no spreadsheet takes for a formula.
fn without_formula(text: &str, is_number: bool) -> String {
    let is_formula = !is_number && text.starts_with(FORMULA_SIGNS);
    if is_formula { format!("'{text}") } else { text.to_owned() }
}

fn csv_cell(text: &str, is_number: bool) -> String {
    let text = without_formula(text, is_number);
    if text.contains([',', '"', '\n', '\r']) {
        format!("\"{}\"", text.replace('"', "\"\""))
    } else {
        text
    }
}

fn json(columns: &[String], nested: &[usize], rows: &[Row]) -> String {
    let mut out = String::from("[");
    for (place, row) in rows.iter().enumerate() {
        out.push_str(if place == 0 { "\n  {" } else { ",\n  {" });
        for (place, (name, value)) in columns.iter().zip(row.iter()).enumerate() {
            if 0 < place {
                out.push_str(", ");
            }
            quote(name, &mut out);
            out.push_str(": ");
            match value {
                Value::Null => out.push_str("null"),
                Value::Text(text) => {
                    match nested.contains(&place).then(|| value.as_json()).flatten() {
                        Some(json) => json.write_compact(&mut out),
                        None => quote(text, &mut out),
                    }
                }
                other => out.push_str(&other.to_string()),
            }
        }
        out.push('}');
    }
    out + "\n]\n"
}
