//! Boards and tiles, as they are stored.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::{
    BoardsError, Kind, MOST_BOARDS, MOST_CHARACTERS, MOST_TILES, Measure, Period, Reach, Size, Unit,
};

/// The boards of a node, as `GET /boards` returns them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct SavedSpecs {
    /// The number of saves so far. A save names the version that it replaces.
    pub version: u64,
    /// The name of the key or token that saved them, if the node asks for one.
    #[serde(default)]
    pub by: Option<String>,
    /// The time of the save, in milliseconds since 1970.
    #[serde(default)]
    pub time_ms: Option<i64>,
    /// The boards. The first one is the first screen.
    pub boards: Vec<BoardSpec>,
}

/// Tiles that follow one playhead.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct BoardSpec {
    /// Its name, which no other board of the log has.
    pub name: String,
    /// The length of its range. Without it, one that suits the log.
    #[serde(default)]
    pub period: Option<Period>,
    /// The tiles, in the order in which they are read.
    pub tiles: Vec<TileSpec>,
}

/// A number, chart or table on a board.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default, deny_unknown_fields)]
pub struct TileSpec {
    /// Its title. If that is empty, the measure is named.
    pub title: String,
    /// The way in which it is drawn.
    pub kind: Kind,
    /// The number that it shows. A table is sorted by its column.
    ///
    /// The total of a `max` or `min` column is its largest or smallest value. Other averages, extremes, distinct counts
    /// and ratios have no total, nor do columns with `average`, `avg`, `mean`, `median` or `ratio` in their names.
    pub measure: Measure,
    /// The time over which the number is taken.
    pub reach: Reach,
    /// The unit. Without it, the name of the column decides.
    ///
    /// `cents` gives money from cents, with a currency symbol only beside `eur`, `usd` or `gbp`. These three and
    /// `pence` give that currency. `revenue`, `price`, `cost`, `turnover`, `profit`, `fee` and `salary` give money
    /// without a symbol, `percent` and `pct` a percentage, and `seconds` and `ms` a duration.
    pub unit: Option<Unit>,
    /// Its size on the board.
    pub size: Size,
    /// The `SELECT` of a query. `:from` and `:to` are the bounds of the board's range.
    pub sql: String,
    /// A condition in SQL that the view's rows must meet.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub filter: String,
    /// True for the median of the measure's column, in place of its sum or average.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub is_median: bool,
    /// The time that puts a row into a period. Without it, one that suits the view.
    ///
    /// By default, a tile uses the view's first column that holds times, except for names like `last_…` and
    /// `updated_…`, and key columns with rounded times. Event time is the default without such a column, and for
    /// running totals. It is also the default for `add` columns, unless the view has a `status`, `state`, `stage` or
    /// `phase` column.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time: Option<TileTime>,
}

/// The time by which a tile groups.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum TileTime {
    /// Each change of a row counts at the time of its event.
    Events,
    /// Each row counts at the time in this column.
    Column(String),
}

impl TileSpec {
    /// Returns the column by which it is split, if its kind shows groups.
    pub fn split_by(&self) -> Option<&str> {
        self.measure.by.as_deref().filter(|_| matches!(self.kind, Kind::Lines | Kind::Bars))
    }

    /// Returns its own unit, or the one that the name of its column suggests.
    pub fn shown_unit(&self) -> Unit {
        self.unit.or(self.measure.column.as_deref().map(Unit::of_column)).unwrap_or_default()
    }

    /// Returns true if it is a query that names a bound of the range.
    pub fn names_range(&self) -> bool {
        self.kind == Kind::Query && (self.sql.contains(":from") || self.sql.contains(":to"))
    }

    /// Returns true if it puts rows into periods.
    pub fn needs_time(&self) -> bool {
        match self.kind {
            Kind::Number | Kind::Bars => self.reach != Reach::Total,
            Kind::Lines | Kind::Columns => true,
            Kind::Table | Kind::Query => false,
        }
    }
}

impl BoardSpec {
    /// Creates a board whose period suits the log.
    pub const fn new(name: String, tiles: Vec<TileSpec>) -> Self {
        Self { name, period: None, tiles }
    }

    /// Checks the numbers and names of boards and tiles. Views are not checked: they come and go.
    ///
    /// # Errors
    ///
    /// Returns the first problem.
    pub fn check(boards: &[Self]) -> Result<(), BoardsError> {
        if MOST_BOARDS < boards.len() {
            return Err(BoardsError::Boards(boards.len()));
        }
        for (index, Self { name, tiles, .. }) in boards.iter().enumerate() {
            let titles = tiles.iter().map(|tile| &tile.title).chain([name]);
            let longest = titles.map(|text| text.chars().count()).max().unwrap_or_default();
            if name.trim().is_empty() {
                return Err(BoardsError::Name(0));
            } else if MOST_CHARACTERS < longest {
                return Err(BoardsError::Name(longest));
            } else if MOST_TILES < tiles.len() {
                return Err(BoardsError::Tiles(tiles.len()));
            } else if boards[..index].iter().any(|other| other.name == *name) {
                return Err(BoardsError::Repeated(name.clone()));
            }
        }
        Ok(())
    }
}
