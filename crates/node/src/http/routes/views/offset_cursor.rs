//! The cursors of paced queries, which only count rows.
//!
//! A cursor of the engine has the key of a row. That may be a column which a public view leaves out, such as
//! an email address. A made-up cursor could also probe such keys, or make the node read the past.

use everview_core::Found;

use crate::http::Problem;

const PREFIX: &str = "row-";

/// Returns the number of rows before the page of a cursor.
pub(super) fn read(cursor: Option<&str>) -> Result<usize, Problem> {
    let rows = cursor.map_or(Some(0), |text| text.strip_prefix(PREFIX)?.parse().ok());
    let detail = "expected the `next` of the previous page as the cursor, found something else";
    rows.ok_or_else(|| Problem::bad_request("query-invalid", detail))
}

/// Replaces the engine's cursor in a page that begins after so many rows.
pub(super) fn replace(mut page: Found, skipped: usize) -> Found {
    page.next = page.next.map(|_| format!("{PREFIX}{}", skipped + page.rows.len()));
    page
}
