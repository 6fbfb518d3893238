//! The contents of tiles, and the questions and answers of a [`BoardReader`](super::BoardReader).

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::{Measure, Outline, Period, Tile};

/// A request of a board to the dashboard's worker.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum BoardRequest {
    /// Answers a question at the playhead.
    Ask(Question),
    /// Returns the boards of the open session.
    Kept,
    /// Replaces the boards of the open session, which are JSON.
    Keep(String),
}

/// The reply to a [`BoardRequest`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum BoardReply {
    /// To [`BoardRequest::Ask`].
    Answer(BoardAnswer),
    /// The boards as JSON; empty if there are none.
    Kept(String),
}

/// A question about the views of an engine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = BoardQuestion))]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Question {
    /// Returns the columns of the views, and a board that suits them.
    Outline {
        /// True if the log grows, so that the present period matters most.
        is_live: bool,
    },
    /// Returns what some tiles show.
    Read(BoardQuery),
    /// Explains a [`Figure`] by the latest events that changed it.
    Changes {
        /// The measure of the tile.
        measure: Measure,
        /// [`Figure::group`].
        group: Option<String>,
        /// [`Figure::positions`].
        positions: (u64, u64),
    },
    /// Explains a cell of a query by the rows that it is computed from.
    Sources {
        /// The `SELECT`.
        sql: String,
        /// The index of the row.
        row: u32,
        /// The name of the column.
        column: String,
    },
}

/// A request for what some tiles show.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default, deny_unknown_fields)]
pub struct BoardQuery {
    /// The tiles.
    pub tiles: Vec<Tile>,
    /// The period. Without it, one that suits the engine's log.
    pub period: Option<Period>,
    /// The minutes by which the reader's time zone is ahead of UTC.
    pub ahead_minutes: i16,
    /// False if the answer is wanted at once, so that large views are not read.
    pub is_thorough: bool,
}

/// The answer to a [`Question`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum BoardAnswer {
    /// To [`Question::Outline`].
    Outline(Outline),
    /// To [`Question::Read`].
    Reading(Reading),
    /// To [`Question::Changes`] and [`Question::Sources`].
    Explanation(Explanation),
    /// The reason why there is no answer, as a sentence.
    Problem(String),
}

/// The content of tiles at one position.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Reading {
    /// The position.
    pub position: u64,
    /// The latest time up to there, in milliseconds since 1970; none if the events have no times.
    pub time_ms: Option<i64>,
    /// The period that was used.
    pub period: Period,
    /// False if a tile or a curve is still missing.
    pub is_complete: bool,
    /// The content of each tile.
    pub tiles: Vec<TileContent>,
}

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

/// The reasons for a value.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Explanation {
    /// The latest events, or the rows that contribute most.
    pub parts: Vec<Contributor>,
    /// The number of rows that are not listed.
    pub rest: u64,
    /// The sum to which the events add up, if it is known.
    pub sum: Option<f64>,
    /// The number by which the sum is divided.
    pub divisor: Option<f64>,
}

/// An event or a row that contributes to a value.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Contributor {
    /// The stream of the event, or the text of the row's key.
    pub name: String,
    /// The position of the event.
    pub position: Option<u64>,
    /// The time of the event.
    pub time_ms: Option<i64>,
    /// The view of the row, and the column that is used.
    pub cell: Option<(String, Option<String>)>,
    /// Its contribution.
    pub amount: Option<f64>,
}
