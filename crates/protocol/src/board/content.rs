//! The contents of tiles.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

/// A time in milliseconds since 1970, and the value then.
pub type Point = (i64, f64);

/// The content of a tile.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum TileContent {
    /// It takes more effort than was allowed.
    Later,
    /// The reason why nothing can be shown, as a sentence.
    Problem(String),
    /// A number.
    Number {
        /// The number and its curve.
        line: Series,
        /// The number a period earlier.
        earlier: Option<f64>,
        /// The curve of the previous period, moved to the times of this one.
        #[cfg_attr(feature = "openapi", schema(value_type = Vec<(i64, f64)>))]
        before: Vec<Point>,
    },
    /// Lines over time.
    Lines {
        /// The times at which the chart begins and ends.
        times: (i64, i64),
        /// The usual time that each point covers, in milliseconds; none for running totals.
        window_ms: Option<i64>,
        /// The lines of the largest groups.
        lines: Vec<Series>,
        /// The number of other groups.
        rest: u64,
    },
    /// The last periods, each with the time at which it begins.
    Columns(Vec<(i64, Figure)>),
    /// Groups.
    Bars {
        /// The largest groups first.
        bars: Vec<Figure>,
        /// The number of other groups.
        rest: u64,
        /// The sum of all groups, if each is a share of it.
        whole: Option<f64>,
    },
    /// Rows.
    Table(TileTable),
}

/// A value of a measure.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Figure {
    /// The group; none for all rows.
    pub group: Option<String>,
    /// The value; none if there is nothing to divide by.
    pub value: Option<f64>,
    /// The start of its period; none for a total.
    pub since_ms: Option<i64>,
    /// The last position before its period, and the last one within it. A total begins at 0.
    pub positions: (u64, u64),
}

/// A value and the way to it.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Series {
    /// The value at the playhead.
    pub figure: Figure,
    /// The values up to it; empty while they are computed.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<(i64, f64)>))]
    pub points: Vec<Point>,
}

/// The first rows of a view or query.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct TileTable {
    /// The names of the columns, each with true if it has numbers.
    pub columns: Vec<(String, bool)>,
    /// The rows.
    pub rows: Vec<TableRow>,
    /// The number of all rows.
    pub total: u64,
}

/// A row of a [`TileTable`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct TableRow {
    /// The text of its key.
    pub key: String,
    /// The texts of its cells.
    pub cells: Vec<String>,
    /// The texts before the event at the playhead; empty unless that changed the row.
    pub before: Vec<String>,
}
