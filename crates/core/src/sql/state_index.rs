//! The hidden column of a view whose rows stand for objects of its host.
//!
//! A `projection` of the npm package keeps its states in JavaScript. The last cell of a row is the index of its
//! state, so every seek and rewind restores the state with the row. The index depends on which predictions an engine
//! has seen, so `*`, natural joins and digests leave it out.

use alloc::string::String;
use alloc::vec::Vec;

/// The name of the column. The package's `messages/change.ts` has it too.
#[doc(hidden)]
pub const STATE_INDEX: &str = "(state index)";

/// Returns true if the rows of a view with these columns end with the index of a state.
pub(crate) fn has_state_index(columns: &[String]) -> bool {
    columns.last().is_some_and(|last| last == STATE_INDEX)
}

/// Lists the columns that exist, for the error about one that does not.
pub(crate) fn known_columns(columns: &[String]) -> String {
    let shown: Vec<&str> =
        columns.iter().map(String::as_str).filter(|name| *name != STATE_INDEX).collect();
    let mut list = if shown.is_empty() { "none".into() } else { shown.join(", ") };
    if shown.len() < columns.len() {
        list += " (add other fields to the `columns` of the view)";
    }
    list
}
