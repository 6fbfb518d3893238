//! The questions that a [`TileReader`](super::TileReader) answers.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::{BoardFilter, Outline, Period, TileContent, TileSpec, TileTime};
use crate::session::WhyPage;

/// A question about tiles.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[non_exhaustive]
pub enum TileQuestion {
    /// Returns the columns of the views, and a board that suits them.
    Outline {
        /// True if the log grows.
        is_live: bool,
        /// The time now, if the events are dated by a real clock.
        clock_ms: Option<i64>,
    },
    /// Returns what some tiles show.
    Read {
        /// The tiles.
        tiles: Vec<TileSpec>,
        /// The period that they show.
        #[serde(default)]
        range: BoardRange,
    },
    /// Returns the rows or events behind a figure.
    Why {
        /// The tile.
        tile: TileSpec,
        /// The period that it shows.
        #[serde(default)]
        range: BoardRange,
        /// The figure.
        figure: TileFigure,
    },
    /// Returns definitions that watch a tile from the present period on.
    Alert {
        /// The tile.
        tile: TileSpec,
        /// The length and the time zone of the periods.
        #[serde(default)]
        range: BoardRange,
        /// The limit, and the webhook to call.
        threshold: Threshold,
    },
    /// Returns all rows of a tile as CSV, also those for which it has no room.
    Csv {
        /// The tile.
        tile: TileSpec,
        /// The period that it shows.
        #[serde(default)]
        range: BoardRange,
    },
}

/// The period and the rows that a board shows. Times are milliseconds since 1970.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct BoardRange {
    /// Its length. Without it, one that suits the log.
    pub period: Option<Period>,
    /// A time within it. Without it, now.
    pub within_ms: Option<i64>,
    /// The time now. Without it, now is the time of the playhead.
    pub clock_ms: Option<i64>,
    /// The name of the calendar's time zone, such as `Europe/Berlin`.
    pub zone: Option<String>,
    /// Without a zone, the minutes by which the calendar is ahead of UTC.
    pub ahead_minutes: i16,
    /// A range in place of `period` and `within_ms`. It also limits totals and tables whose rows have a time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub span: Option<BoardSpan>,
    /// The filters of all tiles.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub filters: Vec<BoardFilter>,
}

/// A range that is no period of the calendar.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[non_exhaustive]
pub enum BoardSpan {
    /// So many hours, up to the end of the present minute.
    LastHours(u16),
    /// So many days, of which the last is today.
    LastDays(u16),
    /// Two days, such as `2026-01-31`, and all between them.
    Dates {
        /// The first day.
        first: String,
        /// The last day.
        last: String,
    },
}

/// One of the figures that a tile shows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[non_exhaustive]
pub enum TileFigure {
    /// The figure of a group, or of all rows.
    Group(Option<String>),
    /// The figure of the column that begins at a time.
    Column(i64),
    /// A cell of a query, or of a table that is computed anew.
    Cell {
        /// The index of its row.
        row: u32,
        /// The name of its column.
        column: String,
    },
}

/// The limit of an alert.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Threshold {
    /// True for values above the limit, false for those below.
    pub is_above: bool,
    /// The limit as a decimal, in the numbers of the view.
    pub limit: String,
    /// The URL of the webhook.
    pub url: String,
    /// The title to post. With one, the webhook also gets the limit and the formatted value.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub title: String,
}

/// An alert that watches the figures of a tile.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct TileAlert {
    /// The name of its view and its reaction.
    pub name: String,
    /// True for values above the limit, false for those below.
    pub is_above: bool,
    /// The limit as a decimal, in the numbers of the view.
    pub limit: String,
    /// The time to which the limit applies, such as `day`; none for a total.
    pub period: Option<String>,
}

/// The answer to a [`TileQuestion`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum TileAnswer {
    /// The views, and a board for them.
    Outline(Outline),
    /// The contents of the tiles.
    Reading(BoardReading),
    /// The explanation of a figure.
    Why {
        /// The `SELECT` that computes it.
        sql: String,
        /// Its largest rows, or its latest events.
        why: WhyPage,
    },
    /// The definitions of an alert.
    Alert {
        /// The name of its view and its reaction.
        name: String,
        /// The text to add to the definitions.
        toml: String,
    },
    /// The time was up. Asking again goes on from there.
    Later,
    /// The reason why there is no answer, as a sentence.
    Problem(String),
    /// The rows of a tile, after a line with the names of their columns.
    Csv(String),
}

impl TileAnswer {
    /// Returns false if asking again would add to it.
    pub const fn is_complete(&self) -> bool {
        !matches!(self, Self::Later | Self::Reading(BoardReading { is_complete: false, .. }))
    }
}

/// The contents of tiles at one position. Times are milliseconds since 1970.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct BoardReading {
    /// The position.
    pub position: u64,
    /// The time that counts as now; none if there is no clock and no event has a time.
    pub now_ms: Option<i64>,
    /// The length of the range. With a span, the length of a column or of a step in a line.
    pub period: Period,
    /// The start of the range, and that of the next period.
    pub range_ms: Option<(i64, i64)>,
    /// False if the time was up before a tile, a curve or a comparison was there.
    pub is_complete: bool,
    /// The tiles.
    pub tiles: Vec<TileReading>,
}

/// The content of a tile, and how it was computed.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct TileReading {
    /// The content.
    pub content: TileContent,
    /// The `SELECT` of its figures, or of the points of its lines. `:from` and `:to` are the bounds of the range.
    pub sql: String,
    /// The time by which it groups.
    pub time: Option<TileTime>,
    /// The times by which it could group.
    pub times: Vec<TileTime>,
    /// Sentences about what its figures leave out.
    #[serde(default)]
    pub caveats: Vec<String>,
    /// The columns of the board's filters that do not reach it.
    #[serde(default)]
    pub ignored_filters: Vec<String>,
    /// The columns of a table or query by whose cells it can be filtered.
    #[serde(default)]
    pub filter_columns: Vec<String>,
    /// True if a table is computed anew from fewer rows, so that its cells are not those of its view.
    #[serde(default)]
    pub is_recomputed: bool,
    /// The columns by which its view groups. An average or median is one of these groups.
    #[serde(default)]
    pub row_groups: Vec<String>,
    /// Its alerts.
    #[serde(default)]
    pub alerts: Vec<TileAlert>,
    /// The state of a number's comparison with the range before; none if there is nothing to compare.
    #[serde(default)]
    pub comparison: Option<TileComparison>,
}

/// The state of a number's comparison with the range before. Times are milliseconds since 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum TileComparison {
    /// The content has the earlier number.
    Known {
        /// The start of the times that it covers.
        from_ms: i64,
        /// The first time after them.
        to_ms: i64,
    },
    /// The time was up. Asking again goes on from there.
    Pending,
    /// The log begins too late.
    NotCovered {
        /// The time to which it would have to reach back.
        from_ms: i64,
    },
}
