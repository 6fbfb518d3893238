//! The kinds of tiles. `reader` computes the content of each, and `web/src/page/board/content.rs` draws it.

use serde::{Deserialize, Serialize};

/// The way in which a tile is drawn.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// One number, with its change and a small curve.
    #[default]
    Number,
    /// A line over time for each group.
    Lines,
    /// A bar for each of the last periods.
    Columns,
    /// A bar for each group.
    Bars,
    /// The first rows of the view.
    Table,
    /// The first rows of an SQL query over the views.
    Query,
}
