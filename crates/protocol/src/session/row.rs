//! A row of a view: the reasons for its values, and its history.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::RowChange;

/// A request for the reasons for a cell's value.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WhyQuery {
    /// The view's name.
    pub view: String,
    /// The row's key, as in [`ViewPage::keys`](super::ViewPage::keys).
    pub key: String,
    /// The name of the column. Without it, the first one that is not part of the key.
    pub column: Option<String>,
}

/// The reasons for a cell's value.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct WhyPage {
    /// The names of the row's columns.
    pub columns: Vec<String>,
    /// The cell's column.
    pub column: String,
    /// The cell's value.
    pub value: String,
    /// The position that all of this reflects.
    pub position: u64,
    /// The events that wrote the cell, the latest first.
    pub causes: Vec<CauseRow>,
    /// The number of earlier events that are not listed.
    pub earlier: u64,
    /// The position after which events were looked at, if a node has forgotten earlier ones; or 0.
    pub since: u64,
    /// In a derived view, the rows that the cell is computed from. The largest contributions come
    /// first.
    pub contributions: Vec<ContributionRow>,
    /// The number of contributions that are not listed.
    pub rest: u64,
}

/// An event that wrote a cell.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct CauseRow {
    /// The event's position.
    pub position: u64,
    /// Its time, in milliseconds since 1970.
    pub time_ms: Option<i64>,
    /// Its type.
    pub event_type: String,
    /// Its stream.
    pub stream: String,
    /// The epoch in which it was accepted; 0 if there are no epochs.
    pub epoch: u64,
    /// The fields of its data that tell where it comes from, with their values.
    pub origin: Vec<(String, String)>,
    /// The row that it wrote.
    pub row: SourceRow,
    /// The value before the event.
    pub before: String,
    /// The value after the event.
    pub after: String,
    /// The clause that wrote the cell.
    pub clause: Option<String>,
}

/// A source of a cell in a derived view.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ContributionRow {
    /// The share in an aggregate.
    pub amount: Option<String>,
    /// The row, or the rows if views are joined.
    pub rows: Vec<SourceRow>,
}

/// A row from which a cell is computed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct SourceRow {
    /// Its view.
    pub view: String,
    /// Its key, as in [`ViewPage::keys`](super::ViewPage::keys).
    pub key: String,
    /// The most important column; none if it only matters that the row exists.
    pub column: Option<String>,
}

/// A request for the changes of a row.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryQuery {
    /// The view's name.
    pub view: String,
    /// The row's key, as in [`ViewPage::keys`](super::ViewPage::keys).
    pub key: String,
    /// The position before which the events lie. Without it, those up to the playhead.
    pub before: Option<u64>,
    /// The number of changes.
    pub count: u32,
}

/// Some changes of a row.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct HistoryPage {
    /// The position of the playhead.
    pub position: u64,
    /// The changes, the latest first.
    pub versions: Vec<Version>,
    /// The position from which to search for earlier changes; none if there are none.
    pub next: Option<u64>,
    /// The position after which events were looked at, if a node has forgotten earlier ones; or 0.
    pub since: u64,
}

/// The change of a row by one event.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Version {
    /// The event's position.
    pub position: u64,
    /// Its time, in milliseconds since 1970.
    pub time_ms: Option<i64>,
    /// Its type.
    pub event_type: String,
    /// The way in which the row changed.
    pub change: RowChange,
    /// The cells that changed or, in an added or removed row, those that are not empty.
    pub cells: Vec<VersionCell>,
}

/// A cell that an event changed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct VersionCell {
    /// Its column.
    pub column: String,
    /// Its text after the event or, in a removed row, before.
    pub text: String,
    /// Its text before, unless the row was added or removed.
    pub before: Option<String>,
}
