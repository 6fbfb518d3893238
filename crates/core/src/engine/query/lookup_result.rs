//! The rows of views that a decider reads.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::row_range::MAX_ROWS;
use crate::{ColumnType, ReadError, Row, Stale, Value};

/// A row that a decider has read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FoundRow {
    /// The names of the columns.
    pub columns: Arc<[String]>,
    /// A value for each column.
    pub cells: Row,
    /// The [`View::nested_columns`](crate::View::nested_columns).
    pub nested: Vec<usize>,
}

impl FoundRow {
    /// Returns the value of a column, or none if there is no such column.
    pub fn get(&self, column: &str) -> Option<&Value> {
        self.cells.get(self.columns.iter().position(|name| name == column)?)
    }
}

/// The row with a key, none if there is no such row, or the reason why the lookup failed.
pub type RowAnswer = Result<Option<FoundRow>, String>;

/// The reason why no decision may rest on a row or a range.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum LookupError {
    /// The log has no rows for its last position, for this reason.
    #[error("{0}")]
    Unavailable(&'static str),
    /// There is no view of this name.
    #[error("expected the name of a view, found `{0}`")]
    UnknownView(String),
    /// This view, which is read directly or through others, has outgrown its budget.
    #[error("the view `{0}` has outgrown its budget")]
    OverBudget(String),
    /// The key has too few or too many values.
    #[error("expected {expected} values for a key of `{view}`, found {found}")]
    KeyWidth {
        /// The view.
        view: String,
        /// The number of values in its keys.
        expected: usize,
        /// The number of values that were given.
        found: usize,
    },
    /// A row is stale, or may be missing.
    #[error("a row of `{view}` is stale, since {cause}")]
    Stale {
        /// The view that was read.
        view: String,
        /// The reason.
        cause: Box<Stale>,
    },
    /// No index of this view serves the range.
    #[error(
        "expected a range of `{0}` that compares the first column of its key or of an index: add `indexes` to the view"
    )]
    NoIndex(String),
    /// This column is compared with NULL.
    #[error("expected a value as the bound of `{0}`, found NULL")]
    NullBound(String),
    /// A bound cannot be compared with the values of its column.
    #[error("expected a bound of the type {} for `{column}`, found another value", expected.name())]
    BoundType {
        /// The column.
        column: String,
        /// Its type.
        expected: ColumnType,
    },
    /// The range of this view has too many rows.
    #[error(
        "expected at most {MAX_ROWS} rows in a range of `{0}`, found more: give it a limit up to that"
    )]
    TooManyRows(String),
    /// The range is no valid query, or cannot be computed for a row.
    #[error(transparent)]
    Read(#[from] ReadError),
}
