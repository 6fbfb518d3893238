//! Writes a view as CSV (RFC 4180).

use std::io;

use csv::{ErrorKind, Terminator, WriterBuilder};
use everview_core::Value;

use super::Listing;

/// Writes the columns and rows of a view.
pub(crate) fn write(view: Listing<'_>, out: &mut impl io::Write) -> io::Result<()> {
    write_rows(view, out).map_err(|error| match error.into_kind() {
        // The caller checks for a broken pipe, so the error keeps its kind.
        ErrorKind::Io(error) => error,
        other => io::Error::other(format!("{other:?}")),
    })
}

fn write_rows(view: Listing<'_>, out: &mut impl io::Write) -> csv::Result<()> {
    let mut writer = WriterBuilder::new().terminator(Terminator::CRLF).from_writer(out);
    writer.write_record(&view.columns)?;
    for row in view.rows {
        for value in &*row {
            match value {
                Value::Null => writer.write_field("")?,
                Value::Text(text) => writer.write_field(&**text)?,
                number => writer.write_field(number.to_string())?,
            }
        }
        writer.write_record(None::<&[u8]>)?;
    }
    Ok(writer.flush()?)
}
