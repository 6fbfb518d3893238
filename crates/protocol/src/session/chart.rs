//! A view as a chart, and its rows as a file.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::ViewQuery;

/// A request for a view as a chart.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChartQuery {
    /// The view's name.
    pub view: String,
    /// The column to draw. Without it, or if it has no numbers, the first one that has.
    pub column: Option<String>,
}

/// The rows of a view as bars.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ChartPage {
    /// The column that is drawn.
    pub column: String,
    /// The time from one bar to the next, in milliseconds. None if the rows are no times.
    pub unit_ms: Option<i64>,
    /// The bars in the order of time, or the longest first.
    pub bars: Vec<Bar>,
    /// The number of rows without a bar.
    pub rest: u64,
}

/// A row as a bar.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Bar {
    /// The key of the row, as in [`ViewPage::keys`](super::ViewPage::keys).
    pub key: String,
    /// The name of the row.
    pub label: String,
    /// The time that the row is about, in milliseconds since 1970.
    pub time_ms: Option<i64>,
    /// The length of the bar.
    pub value: f64,
    /// The exact value as text.
    pub text: String,
}

/// A request for all rows of a view as a file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowsQuery {
    /// The view, with its filter and order. All rows are returned that it matches.
    pub rows: ViewQuery,
    /// The format of the file.
    pub format: RowsFormat,
}

/// A format for the rows of a view.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum RowsFormat {
    /// A table as in RFC 4180. Texts that a spreadsheet would take for formulas begin with `'`.
    Csv,
    /// A list of objects.
    Json,
    /// Cells between tabs, for the clipboard.
    Tabs,
}
