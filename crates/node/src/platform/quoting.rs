//! Writes the parts of JSON and CSV that responses, webhooks and the command line share.

use everview_core::json::quote;
use everview_core::{Columns, Value, write_csv};

/// Returns the line of CSV with the names of some columns.
pub fn csv_header(columns: &Columns) -> String {
    let names: Vec<Value> = columns.names().iter().map(|name| Value::text(name)).collect();
    let mut line = String::new();
    write_csv(&names, &mut line);
    line
}

/// Returns a text as a JSON string.
pub fn quoted(text: &str) -> String {
    let mut out = String::new();
    quote(text, &mut out);
    out
}
