//! Differences of a view between two positions.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::Column;

/// A request for some rows of a view that differ.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiffQuery {
    /// The view's name.
    pub view: String,
    /// The position of the rows before. Without it, these are the rows of the fork's parent at the
    /// same moment.
    pub from: Option<u64>,
    /// The position of the rows after.
    pub to: u64,
    /// The index of the first row, from 0.
    pub first: u64,
    /// The number of rows.
    pub count: u32,
}

/// Some rows of a view that differ between two positions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct DiffPage {
    /// The view's columns.
    pub columns: Vec<Column>,
    /// The index of the first row, from 0.
    pub first: u64,
    /// The rows, in the order of their keys.
    pub rows: Vec<DiffRow>,
    /// The position of the rows before.
    pub from: u64,
    /// The position of the rows after.
    pub to: u64,
    /// The number of added rows.
    pub added: u64,
    /// The number of changed rows.
    pub changed: u64,
    /// The number of removed rows.
    pub removed: u64,
}

/// A row that differs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct DiffRow {
    /// Its key, as in [`ViewPage::keys`](super::ViewPage::keys).
    pub key: String,
    /// The way in which it changed.
    pub change: RowChange,
    /// Its cells.
    pub cells: Vec<DiffCell>,
}

/// The way in which a row changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub enum RowChange {
    /// It was added.
    Added,
    /// It was changed.
    Changed,
    /// It was removed.
    Removed,
}

/// A cell of a row that differs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct DiffCell {
    /// Its text after or, in a removed row, before.
    pub text: String,
    /// Its text before, if only the cell changed.
    pub before: Option<String>,
}
