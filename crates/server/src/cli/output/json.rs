//! Writes views as one JSON object, row by row.

use std::io;

use everview_core::Position;
use everview_node::platform::quoting::quoted;

use super::RowListing;

/// Writes the position, and each view with its digest and rows.
pub(super) fn write(
    position: Position,
    views: Vec<RowListing<'_>>,
    out: &mut impl io::Write,
) -> io::Result<()> {
    write!(out, "{{\"position\":{},\"views\":{{", position.get())?;
    for (index, view) in views.into_iter().enumerate() {
        let comma = if index == 0 { "" } else { "," };
        let name = quoted(view.name);
        write!(out, "{comma}\n{name}:{{\"digest\":\"{}\",\"rows\":[", view.digest)?;
        write_rows(view, out)?;
        out.write_all(b"]}")?;
    }
    out.write_all(b"}}\n")
}

fn write_rows(view: RowListing<'_>, out: &mut impl io::Write) -> io::Result<()> {
    let mut line = String::new();
    for (index, row) in view.rows.enumerate() {
        line.clear();
        line.push_str(if index == 0 { "\n" } else { ",\n" });
        view.columns.write_object(&row, &mut line);
        out.write_all(line.as_bytes())?;
    }
    Ok(())
}

/// Writes each row as a line.
pub(super) fn write_lines(view: RowListing<'_>, out: &mut impl io::Write) -> io::Result<()> {
    let mut line = String::new();
    for row in view.rows {
        line.clear();
        view.columns.write_object(&row, &mut line);
        writeln!(out, "{line}")?;
    }
    Ok(())
}
