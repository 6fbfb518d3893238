//! Writes views as JSON, NDJSON, CSV, tables or lists.

pub(crate) mod json;
mod table;

use std::io;

use everview_core::{Columns, Digest, Position, Row, View, write_csv};
use everview_node::platform::quoting::csv_header;

/// The format in which views are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum OutputFormat {
    /// One object with the position and, for each view, its digest and rows.
    Json,
    /// The rows of one view after a line with its columns (RFC 4180).
    Csv,
    /// For reading in a terminal.
    Table,
    /// A line for each cell, for views that are too wide for a table.
    List,
    /// The rows of one view, an object in each line.
    Ndjson,
}

/// The rows of a view, to be written once.
pub(crate) struct RowListing<'a> {
    pub(crate) name: &'a str,
    /// The digest of all rows of the view, also of those that are not listed.
    pub(crate) digest: Digest,
    pub(crate) columns: Columns,
    pub(crate) len: usize,
    pub(crate) rows: Box<dyn Iterator<Item = Row> + 'a>,
}

impl<'a> From<View<'a>> for RowListing<'a> {
    fn from(view: View<'a>) -> Self {
        Self {
            name: view.name(),
            digest: view.digest(),
            columns: view.into(),
            len: view.len(),
            rows: Box::new(view.rows()),
        }
    }
}

/// Writes the views, which are at `position`.
pub(crate) fn write(
    format: OutputFormat,
    position: Position,
    views: Vec<RowListing<'_>>,
    out: &mut impl io::Write,
) -> io::Result<()> {
    match format {
        OutputFormat::Json => json::write(position, views, out)?,
        OutputFormat::Csv => {
            views.into_iter().try_for_each(|view| write_csv_lines(view, &mut *out))?;
        }
        OutputFormat::Ndjson => {
            views.into_iter().try_for_each(|view| json::write_lines(view, &mut *out))?;
        }
        OutputFormat::List => table::write_turned(position, views, out)?,
        OutputFormat::Table => table::write(position, views, out)?,
    }
    out.flush()
}

fn write_csv_lines(view: RowListing<'_>, out: &mut impl io::Write) -> io::Result<()> {
    let mut line = csv_header(&view.columns);
    out.write_all(line.as_bytes())?;
    for row in view.rows {
        line.clear();
        write_csv(&row, &mut line);
        out.write_all(line.as_bytes())?;
    }
    Ok(())
}
