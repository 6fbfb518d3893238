//! The cursors that only count rows: those of paced queries, and of views whose keys are hidden.
//!
//! A cursor of the engine has the key of a row. That may be a column which the view leaves out, such as
//! an email address. A made-up cursor could also probe such keys, or make the node read the past.

use everview_core::Found;

const PREFIX: &str = "row-";

/// Returns the number of rows before the page of a cursor, or none if it is another kind of cursor.
pub(super) fn read(cursor: &str) -> Option<usize> {
    cursor.strip_prefix(PREFIX)?.parse().ok()
}

/// Replaces the engine's cursor in a page that begins after so many rows.
pub(super) fn replace(mut page: Found, skipped: usize) -> Found {
    page.next = page.next.map(|_| format!("{PREFIX}{}", skipped + page.rows.len()));
    page
}
