//! Writes views as tables for a terminal.

use std::io;

use comfy_table::{Cell, CellAlignment, Table, presets};
use everview_core::{Position, Value};
use everview_node::platform::logging::printable;

use super::RowListing;

/// Writes a table for each view.
pub(super) fn write(
    position: Position,
    views: Vec<RowListing<'_>>,
    out: &mut impl io::Write,
) -> io::Result<()> {
    for view in views {
        write_title(position, &view, out)?;
        let mut table = Table::new();
        table.load_style(presets::UTF8_FULL_CONDENSED);
        table.set_header(view.columns.names().iter().map(|name| printable(name)));
        for row in view.rows {
            table.add_row(row.iter().map(cell));
        }
        // The width of the terminal is ignored, since a file has none and a terminal can scroll.
        for line in table.lines() {
            writeln!(out, "{line}")?;
        }
        writeln!(out)?;
    }
    Ok(())
}

/// Writes each cell in a line of its own, after the name of its column.
pub(super) fn write_turned(
    position: Position,
    views: Vec<RowListing<'_>>,
    out: &mut impl io::Write,
) -> io::Result<()> {
    for view in views {
        write_title(position, &view, out)?;
        writeln!(out)?;
        let names: Vec<String> = view.columns.names().iter().map(|name| printable(name)).collect();
        let width = names.iter().map(|name| name.chars().count()).max().unwrap_or(0).min(40);
        for row in view.rows {
            for (name, value) in names.iter().zip(&*row) {
                writeln!(out, "{name:width$}  {}", printable(&value.to_string()))?;
            }
            writeln!(out)?;
        }
    }
    Ok(())
}

fn write_title(
    position: Position,
    view: &RowListing<'_>,
    out: &mut impl io::Write,
) -> io::Result<()> {
    let rows = if view.len == 1 { "row" } else { "rows" };
    let name = printable(view.name);
    writeln!(out, "{name}: {} {rows} at {position}, digest {}", view.len, view.digest)
}

fn cell(value: &Value) -> Cell {
    match value {
        Value::Null => Cell::new("NULL"),
        Value::Text(text) => Cell::new(printable(text)),
        Value::Bool(truth) => Cell::new(truth),
        Value::Int(number) => Cell::new(number).set_alignment(CellAlignment::Right),
        Value::Decimal(number) => Cell::new(number).set_alignment(CellAlignment::Right),
    }
}
