//! Follows the query of `keep` until the switch, and refuses it if it may have missed a stream.

use std::collections::HashSet;

use everview_core::{Engine, ListEdit, LiveList, Selection};

use super::CompactionError;
use crate::slices::name_of;

#[derive(Debug)]
pub(super) struct KeepQuery(LiveList);

/// The rows that a query has gained.
#[derive(Debug, Default)]
pub(super) struct SelectedStreams {
    pub(super) names: HashSet<String>,
    /// True also if all rows are NULL.
    pub(super) has_rows: bool,
}

pub(super) fn refused(problem: impl std::fmt::Display) -> CompactionError {
    CompactionError::Options(format!("the query of `keep`: {problem}"))
}

impl KeepQuery {
    pub(super) fn open(engine: &mut Engine, query: &str) -> Result<Self, CompactionError> {
        Ok(Self(engine.open_list(&Selection::select(query))?))
    }

    /// Returns the streams that it has selected since the last call.
    pub(super) fn poll(&self, engine: &mut Engine) -> Result<SelectedStreams, CompactionError> {
        let mut selected = SelectedStreams::default();
        let Some(update) = engine.poll_list(&self.0)? else { return Ok(selected) };
        let width = update.columns.names().len();
        if width != 1 {
            return Err(refused(format!("expected one column with streams, found {width}")));
        }
        if update.left_out.is_some() {
            return Err(refused("some of its rows cannot be computed"));
        }
        if 0 < update.stale {
            return Err(refused(
                "it reads stale rows, so it may miss streams: repair the views that /views names",
            ));
        }
        for edit in update.edits {
            let ListEdit::Insert(row) = edit else { continue };
            selected.has_rows = true;
            for cell in row.iter().filter(|cell| !cell.is_null()) {
                let wrong = || refused(format!("expected the name of a stream, found `{cell}`"));
                selected.names.insert(name_of(cell).ok_or_else(wrong)?);
            }
        }
        Ok(selected)
    }
}
