//! Views and their rows.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

/// A view in the list of views.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ViewSummary {
    /// Its name.
    pub name: String,
    /// The number of its rows.
    pub rows: u64,
    /// Its digest.
    pub digest: String,
    /// The number of events that it set aside, plus that of the rows that it leaves out.
    pub troubles: u64,
}

/// A request for some rows of a view.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ViewQuery {
    /// The view's name.
    pub view: String,
    /// The order. Without it, the rows are in the view's own order.
    pub sort: Option<Sort>,
    /// Only rows with a cell that contains this text, in upper or lower case.
    pub filter: String,
    /// The index of the first row, from 0.
    pub first: u64,
    /// The number of rows.
    pub count: u32,
}

/// An order of rows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sort {
    /// The column.
    pub column: String,
    /// True if the greatest values come first.
    pub is_descending: bool,
}

/// Some rows of a view.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ViewPage {
    /// Its columns.
    pub columns: Vec<Column>,
    /// The index of the first row, from 0.
    pub first: u64,
    /// The texts of the cells, row by row.
    pub rows: Vec<Vec<String>>,
    /// The keys of these rows as text, even if no column shows them.
    pub keys: Vec<String>,
    /// The number of rows that the filter matches.
    pub matching: u64,
    /// True if more rows match, which a node does not list.
    pub is_cut: bool,
    /// The number of all rows.
    pub total: u64,
    /// Its digest.
    pub digest: String,
    /// The position that all of this reflects.
    pub position: u64,
    /// Its definition, as text.
    pub definition: String,
    /// The first events that it set aside.
    pub quarantined: Vec<QuarantinedEvent>,
    /// The first rows that it leaves out because they could not be computed.
    pub missing: Vec<MissingRow>,
}

/// A column of a view.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Column {
    /// Its name.
    pub name: String,
    /// True if it is part of the key.
    pub is_key: bool,
    /// The type of its cells.
    pub kind: CellKind,
}

/// The type of a column's cells.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub enum CellKind {
    /// Texts.
    Text,
    /// Numbers.
    Number,
}

/// An event that a view set aside.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct QuarantinedEvent {
    /// The event's position.
    pub position: u64,
    /// The error.
    pub error: String,
    /// The refused event of the same key that it waits behind; none if the view refused this event
    /// itself.
    pub behind: Option<u64>,
}

/// A row that a derived view leaves out.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct MissingRow {
    /// Its key.
    pub key: String,
    /// The error.
    pub error: String,
}
