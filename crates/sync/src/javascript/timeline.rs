//! Views at other positions than the playhead.

use everview_core as core;
use serde::{Deserialize, Serialize};
use tsify::Tsify;

use super::{Cell, Delta};

/// The position of the views at a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct AtTime {
    /// The position before the first event that is dated after the time.
    pub position: u64,
    /// The number of events that are dated up to the time, but come after `position`.
    pub left_out: u64,
}

impl From<core::AtTime> for AtTime {
    fn from(at: core::AtTime) -> Self {
        Self { position: at.position.get(), left_out: at.left_out }
    }
}

/// The differences between a view at one position and at another.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct Diff {
    /// The position of the rows before.
    pub from: u64,
    /// The position of the rows after.
    pub to: u64,
    /// The names of the columns.
    pub columns: Vec<String>,
    /// The rows that differ, in the order of their keys.
    pub deltas: Vec<Delta>,
}

/// The changes of a row by events, up to the playhead.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct RowHistory {
    /// The names of the columns.
    pub columns: Vec<String>,
    /// The changes, in order.
    pub written: Vec<Written>,
    /// True if there are earlier changes than were asked for.
    pub has_earlier: bool,
}

/// The change of a row by one event.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Written {
    /// The position of the event.
    pub position: u64,
    /// The row before it and after.
    pub delta: Delta,
}

/// The reasons for a cell's value at the playhead.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct Why {
    /// The cell's value.
    pub value: Cell,
    /// The events that wrote the cell, in order. In a derived view: those that wrote the source
    /// cells, as far as contributions are listed.
    pub causes: Vec<Cause>,
    /// In a derived view: the rows that the cell is computed from. The largest contributions come
    /// first or, for a `MIN`, the smallest.
    pub contributions: Vec<Contribution>,
    /// The number of contributions that are not listed.
    pub rest: u64,
}

/// An event that wrote a cell.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Cause {
    /// The position of the event.
    pub position: u64,
    /// The epoch in which it was accepted.
    pub epoch: u64,
    /// Its id.
    pub id: String,
    /// Its type.
    pub r#type: String,
    /// The table view that the cell is in.
    pub view: String,
    /// The key of the row.
    pub key: Vec<Cell>,
    /// The column; none if it only matters that the row was created.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub column: Option<String>,
    /// The value before the event.
    pub before: Cell,
    /// The value after the event.
    pub after: Cell,
    /// The clause that wrote the cell, such as `on.OrderPlaced.set.total`; none in a view in
    /// JavaScript.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub clause: Option<String>,
}

/// A source of a cell in a derived view.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Contribution {
    /// The share in an aggregate: 1 in a count, a value in others. Null if nothing is aggregated.
    pub amount: Cell,
    /// The row, or the rows if views are joined.
    pub rows: Vec<SourceRow>,
}

/// A row from which a cell of a derived view is computed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct SourceRow {
    /// The view that it is in.
    pub view: String,
    /// The key of the row.
    pub key: Vec<Cell>,
    /// The columns that are used; none if it only matters that the row exists.
    pub columns: Vec<String>,
}

impl From<core::Diff> for Diff {
    fn from(diff: core::Diff) -> Self {
        Self {
            from: diff.from.get(),
            to: diff.to.get(),
            columns: diff.columns.to_vec(),
            deltas: diff.deltas.into_iter().map(Delta::from).collect(),
        }
    }
}

impl From<core::RowHistory> for RowHistory {
    fn from(history: core::RowHistory) -> Self {
        let written = |core::Written { position, delta }: core::Written| Written {
            position: position.get(),
            delta: delta.into(),
        };
        Self {
            columns: history.columns.to_vec(),
            written: history.written.into_iter().map(written).collect(),
            has_earlier: history.has_earlier,
        }
    }
}

impl From<core::Why> for Why {
    fn from(why: core::Why) -> Self {
        Self {
            value: Cell(why.value),
            causes: why.causes.into_iter().map(Cause::from).collect(),
            contributions: why.contributions.into_iter().map(Contribution::from).collect(),
            rest: why.rest as u64,
        }
    }
}

impl From<core::Cause> for Cause {
    fn from(cause: core::Cause) -> Self {
        Self {
            position: cause.position.get(),
            epoch: cause.epoch.get(),
            id: cause.id,
            r#type: cause.event_type,
            view: cause.view,
            key: cause.key.iter().map(Cell::from).collect(),
            column: cause.column,
            before: Cell(cause.before),
            after: Cell(cause.after),
            clause: cause.clause,
        }
    }
}

impl From<core::Contribution> for Contribution {
    fn from(core::Contribution { amount, rows }: core::Contribution) -> Self {
        let row = |core::SourceRow { view, key, columns }: core::SourceRow| SourceRow {
            view,
            key: key.iter().map(Cell::from).collect(),
            columns,
        };
        Self { amount: Cell(amount), rows: rows.into_iter().map(row).collect() }
    }
}
