//! The reasons why a tile shows nothing, as sentences for its reader.

use alloc::format;
use alloc::string::{String, ToString as _};

use everview_core::{ReadError, WhyError};

use super::{BoardsError, MAX_FILTERS};

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum TileError {
    #[error("The view is too large to be read at once.")]
    Later,
    #[error("There is no view `{0}` any more.")]
    View(String),
    #[error("The view `{view}` has no column `{column}` any more.")]
    Column { view: String, column: String },
    #[error(
        "`{0}` has averages, shares or the like, whose sum means nothing. Choose its average or median."
    )]
    NoSum(String),
    #[error(
        "The filter names `{0}`, which is only known for whole groups. Filter by the other columns."
    )]
    FilterOfGroups(String),
    #[error("The filter has a `)` without a `(` before it.")]
    Parenthesis,
    #[error("No event so far has a time.")]
    Undated,
    #[error(
        "The rows of `{0}` have no time, so this cannot be split into periods. Show all rows, or give the view a column with a time."
    )]
    NoTime(String),
    #[error(
        "Only sums and counts of a table view can go by the times of events. Choose a column with a time."
    )]
    NoChanges,
    #[error("Expected times such as 2026-01-31T12:00:00Z in `{0}`, found other values.")]
    NotTimes(String),
    #[error(
        "`{0}` has only dates, so it cannot be split into hours or less. Choose a longer period."
    )]
    OnlyDates(String),
    #[error("Only sums and counts have a running total.")]
    NoRunningTotal,
    #[error(
        "This needs all events, and only the latest are here. A view with a time in its rows needs none."
    )]
    Forgotten,
    #[error("Expected a time zone such as Europe/Berlin, found `{0}`.")]
    Zone(String),
    #[error("Expected at most {0} points, found more. Choose a longer period.")]
    Points(usize),
    #[error("Expected a number, found `{0}`.")]
    NotNumber(String),
    #[error("Expected a date such as 2026-01-31, found `{0}`.")]
    NotDate(String),
    #[error("Expected a range of at least 1 hour or day, found 0.")]
    EmptySpan,
    #[error("Expected at most {MAX_FILTERS} filters, found more.")]
    Filters,
    #[error(
        "Expected at most {max} {unit}, found more. Filter the board, or download the rows from the page of the view."
    )]
    CsvSize { unit: &'static str, max: usize },
    #[error("Write a SELECT in the menu of this tile.")]
    NoSelect,
    #[error("The query fails: {0}.")]
    Query(String),
    #[error("It is not there at this moment.")]
    Gone,
    #[error(
        "An alert cannot follow these changes of `{0}`. Give the view a column with a time, and let the tile go by that."
    )]
    NoAlert(String),
    #[error("{0}")]
    Boards(#[from] BoardsError),
}

impl TileError {
    /// Returns the error of a `SELECT`.
    pub(super) fn of_select(sql: &str, error: ReadError) -> Self {
        Self::Query(match error {
            ReadError::ChangesForgotten { .. } => return Self::Forgotten,
            ReadError::UnknownView { name, known } => {
                format!("there is no view `{name}`. There are {known}")
            }
            ReadError::Sql { problem, .. } => {
                let line = sql.get(..problem.offset).unwrap_or(sql).split('\n').count();
                format!("in line {line}, {}", problem.problem)
            }
            ReadError::SelectFailed(reason) => reason.to_string(),
            other => other.to_string(),
        })
    }
}

impl From<WhyError> for TileError {
    fn from(error: WhyError) -> Self {
        Self::Query(error.to_string())
    }
}
