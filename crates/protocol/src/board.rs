//! Boards: tiles that show views as numbers, charts and tables.
//!
//! A [`BoardSpec`] is plain data, which a node or a browser stores. A [`TileReader`] turns its
//! tiles into `SELECT`s, and runs them at the playhead of an engine.
//!
//! ```text
//! TileSpec, BoardRange ─► plan ─► SELECTs ─► engine ─► TileContent
//! ```
//!
//! The module `plan` chooses the view to read, the aggregate, and the time that puts a row into a
//! period. `filter` pushes the board's filters down to the views that have their columns. `reader`
//! runs the `SELECT`s in steps and keeps them open, so the next reading costs only the rows that
//! have changed. `proposal` suggests a first board from the columns of the views, except those that
//! `mixed_units` finds to be in several currencies or units.
//!
//! # Invariants
//!
//! - **Tiles add no views**, since those would change digests and the server's definitions. Each
//!   tile is a private `SELECT`, and the bounds of its period are parameters.
//! - **No clock reaches a view.** An alert does add views, since a reaction has to watch one. So it
//!   has its periods as rows.

mod alert;
mod calendar;
mod chart_kind;
mod content;
mod error;
mod filter;
pub(crate) mod mixed_units;
mod outline;
mod period;
mod plan;
mod proposal;
mod question;
mod reader;
mod spec;
#[cfg(test)]
mod tests;
mod times;
mod unit;

use alloc::string::String;

use serde::{Deserialize, Serialize};

pub use chart_kind::Kind;
pub use content::{Figure, Point, Series, TableRow, TileContent, TileTable};
pub use filter::{BoardFilter, MAX_FILTERS};
pub use outline::{ColumnFacts, ColumnKind, Outline, ViewFacts};
pub use period::Period;
pub use question::{
    BoardRange, BoardReading, BoardSpan, Threshold, TileAlert, TileAnswer, TileComparison,
    TileFigure, TileQuestion, TileReading,
};
pub use reader::TileReader;
pub use spec::{BoardSpec, SavedSpecs, TileSpec, TileTime};
pub use unit::Unit;

/// The maximum number of boards of a log.
pub const MOST_BOARDS: usize = 30;

/// The maximum number of tiles of a board.
pub const MOST_TILES: usize = 24;

/// The maximum number of characters of a name or title.
pub const MOST_CHARACTERS: usize = 80;

/// A number that is added up over the rows of a view.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default, deny_unknown_fields)]
pub struct Measure {
    /// The view's name.
    pub view: String,
    /// The column that is added up. Without it, the rows are counted.
    pub column: Option<String>,
    /// The number by which the sum is divided.
    pub per: Divisor,
    /// The column whose values are the groups.
    pub by: Option<String>,
}

impl Measure {
    /// Returns the name of what is added up. A count of some events is named after its view:
    /// `order_paid_events` for the column `events` of `order_paid_by_day`.
    pub fn name(&self) -> String {
        match (self.column.as_deref(), self.view.split_once("_by_")) {
            (Some("events"), Some((stem, _))) if stem != "events" => {
                alloc::format!("{stem}_events")
            }
            (column, _) => column.unwrap_or(&self.view).into(),
        }
    }
}

/// The number by which a sum is divided.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum Divisor {
    /// The sum stays as it is.
    #[default]
    One,
    /// The number of rows with a value, which gives the average.
    Rows,
    /// The sum of another column.
    Column(String),
}

/// The time over which a number is taken.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum Reach {
    /// All rows. Lines and columns show the running total.
    #[default]
    Total,
    /// The board's range. Lines divide it into the next shorter periods.
    Period,
    /// The same for a number. Lines cover the whole log, period by period.
    EachPeriod,
}

/// The size of a tile, on a board of four columns.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum Size {
    /// One column and one row.
    #[default]
    Small,
    /// One column and two rows.
    Medium,
    /// Two columns and two rows.
    Wide,
    /// Three columns and three rows.
    Large,
    /// Four columns and two rows.
    Full,
}

/// The reason why boards cannot be saved.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum BoardsError {
    /// There are too many boards.
    #[error("expected at most {MOST_BOARDS} boards, found {0}")]
    Boards(usize),
    /// A board has too many tiles.
    #[error("expected at most {MOST_TILES} tiles on a board, found {0}")]
    Tiles(usize),
    /// A name is empty, or a name or title is too long.
    #[error("expected a name of 1 to {MOST_CHARACTERS} characters, found {0}")]
    Name(usize),
    /// Two boards have one name.
    #[error("expected each board to have a name of its own, found `{0}` twice")]
    Repeated(String),
}
