//! Typed rows with their cursor, their total, and the counts of missing and stale rows.

use alloc::string::String;
use alloc::vec::Vec;

use serde::de::DeserializeOwned;

use super::RowError;
use crate::{Found, LeftOut, Stale};

/// The rows of a selection, each as a `T`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct RowPage<T> {
    /// The rows in order.
    pub rows: Vec<T>,
    /// The cursor for [`Read::after`](crate::Read::after), if there are more rows.
    pub next: Option<String>,
    /// The number of all rows that match, if the selection is [counted](crate::Selection::counted).
    pub matching: Option<usize>,
    /// Present if rows may be missing, because they could not be computed.
    pub left_out: Option<LeftOut>,
    /// The number of [stale source rows](crate::Engine::count_stale).
    pub stale: usize,
    /// Present if the rows may be wrong, because such a row may meet the conditions.
    pub doubt: Option<Stale>,
}

impl<T: DeserializeOwned> TryFrom<Found> for RowPage<T> {
    type Error = RowError;

    fn try_from(found: Found) -> Result<Self, RowError> {
        let Found { columns, rows, next, matching, left_out, stale, doubt, .. } = found;
        let rows =
            rows.into_iter().map(|row| columns.deserialize(row)).collect::<Result<_, _>>()?;
        Ok(Self { rows, next, matching, left_out, stale, doubt })
    }
}
