//! The rows of a view that belong to the groups of an end user.

use std::collections::BTreeSet;

use everview_core::{Engine, Selection};
use everview_sync::definitions::slices::groups_of;

use super::RowsError;
use crate::slices::values_of;

/// Returns the column with the groups of a view's rows, if it names one.
pub(crate) fn group_column<'e>(engine: &'e Engine, view: &str) -> Option<&'e String> {
    engine.view(&groups_of(view))?.columns().first()
}

/// Returns a selection of only the rows of some groups. A caller without groups has no slice, and may read
/// all rows.
pub(super) fn narrow(
    engine: &Engine,
    selection: &Selection,
    groups: Option<&BTreeSet<String>>,
) -> Result<Selection, RowsError> {
    let Some(groups) = groups else { return Ok(selection.clone()) };
    let column = group_column(engine, selection.view()).ok_or(RowsError::Closed)?;
    let opened = selection.clone().within(column, values_of(groups));
    if !engine.has_unknown_values() {
        return Ok(opened);
    }
    // A row may pass the view's condition only because NULL stands for a value that the log lacks.
    Ok(opened.excluding(engine.leaving_rows(selection.view())))
}
