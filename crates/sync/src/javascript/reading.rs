//! Queries from JavaScript, and their results.

use everview_core as core;
use everview_core::{Access, Timestamp};
use serde::{Deserialize, Serialize};
use tsify::Tsify;

use super::{Cell, Delta};

/// A query over one view.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Query {
    /// The name of the view.
    pub view: String,
    /// The condition that rows must meet: an SQL expression over the view's columns.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub r#where: Option<String>,
    /// The columns to sort by, such as `total DESC, region`. Without them, the rows are in the
    /// view's own order.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub order_by: Option<String>,
    /// The maximum number of rows to return.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub limit: Option<u32>,
    /// The `next` of the previous page.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub after: Option<String>,
}

impl From<Query> for core::Read {
    fn from(query: Query) -> Self {
        Self {
            view: query.view,
            filter: query.r#where,
            order: query.order_by,
            limit: query.limit.map(|limit| limit as usize),
            after: query.after,
        }
    }
}

/// The rows that a query found.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct Answer {
    /// The position that the result reflects, and its age.
    pub as_of: AsOf,
    /// The names of the columns.
    pub columns: Vec<String>,
    /// The rows in the requested order, each with a cell for each column.
    pub rows: Vec<Vec<Cell>>,
    /// The cursor for the next page, if there are more rows.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub next: Option<String>,
    /// For a page after another: true if the view has changed since that one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub has_changed: Option<bool>,
    /// The rows that were left out because the condition or an aggregate could not be computed for
    /// them.
    pub errors: Vec<RowError>,
    /// How the rows were found.
    pub explain: Explain,
}

/// The position that a result reflects, and its age.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct AsOf {
    /// The position of the last event in it.
    pub position: u64,
    /// The epoch of that event.
    pub epoch: u64,
    /// The view's digest, 32 hexadecimal digits.
    pub digest: String,
    /// The position of the last known event.
    pub head: u64,
    /// The time of the event at `position` in RFC 3339, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub time: Option<String>,
    /// The milliseconds from `time` to `now`, if both are known.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub age_ms: Option<u64>,
}

/// A row that could not be computed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct RowError {
    /// The key of the row.
    pub key: Vec<Cell>,
    /// The error.
    pub error: String,
}

/// How a query found its rows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Explain {
    /// The way to the rows: `key` if the condition contains the whole key, `index`, `view` if the
    /// view keeps the order, or `scan` if every row was looked at.
    #[tsify(type = "\"key\" | \"index\" | \"view\" | \"scan\"")]
    pub access: String,
    /// The index, by its columns. The index of the key is called `key`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub index: Option<String>,
    /// The columns of the index that were matched with single values.
    pub equal: Vec<String>,
    /// The column after those that was matched with a range or a prefix.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub range: Option<String>,
    /// True if a part of the condition was checked on each row.
    pub is_filtered: bool,
    /// True if the rows came in the requested order and needed no sorting.
    pub is_sorted: bool,
    /// The number of rows that were looked at.
    pub examined: u64,
    /// A summary as text.
    pub text: String,
}

/// The net changes to the result of a query since the last poll.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct Batch {
    /// The position that the result reflects with these changes.
    pub as_of: AsOf,
    /// The changes in the order of the keys.
    pub deltas: Vec<Delta>,
}

/// An index over the rows of a view.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Index {
    /// The name of the view.
    pub view: String,
    /// The columns by which the rows are sorted.
    pub columns: Vec<String>,
    /// True if `violations` should report the rows that are equal in these columns.
    #[serde(default)]
    #[tsify(optional)]
    pub unique: bool,
}

/// Rows that are equal in the columns of a unique index.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct Violation {
    /// The index, by its columns.
    pub index: String,
    /// The values in these columns.
    pub values: Vec<Cell>,
    /// The keys of the rows.
    pub keys: Vec<Vec<Cell>>,
}

/// Returns the time for the milliseconds of `Date.now()`.
#[expect(clippy::cast_possible_truncation, reason = "a float becomes the nearest integer in range")]
pub fn moment(millis: f64) -> Timestamp {
    Timestamp::from_millis(millis as i64)
}

fn cells(values: &[core::Value]) -> Vec<Cell> {
    values.iter().map(Cell::from).collect()
}

impl From<core::AsOf> for AsOf {
    fn from(as_of: core::AsOf) -> Self {
        Self {
            position: as_of.position.get(),
            epoch: as_of.epoch.get(),
            digest: as_of.digest.to_string(),
            head: as_of.head.get(),
            time: as_of.time.map(|time| time.to_string()),
            age_ms: as_of.age_millis,
        }
    }
}

impl From<core::Answer> for Answer {
    fn from(answer: core::Answer) -> Self {
        let error = |(key, error): (core::Key, core::EvaluateError)| RowError {
            key: cells(&key),
            error: error.to_string(),
        };
        Self {
            as_of: answer.as_of.into(),
            columns: answer.columns.to_vec(),
            rows: answer.rows.iter().map(|row| cells(row)).collect(),
            next: answer.next,
            has_changed: answer.since.map(|since| since.has_changed),
            errors: answer.errors.into_iter().map(error).collect(),
            explain: answer.explain.into(),
        }
    }
}

impl From<core::Explain> for Explain {
    fn from(explain: core::Explain) -> Self {
        let text = explain.to_string();
        let (access, index) = match explain.access {
            Access::Key => ("key", None),
            Access::Index(name) => ("index", Some(name)),
            Access::View => ("view", None),
            Access::Scan => ("scan", None),
        };
        Self {
            access: access.to_owned(),
            index,
            equal: explain.equal,
            range: explain.range,
            is_filtered: explain.is_filtered,
            is_sorted: explain.is_sorted,
            examined: explain.examined as u64,
            text,
        }
    }
}

impl From<core::Batch> for Batch {
    fn from(batch: core::Batch) -> Self {
        let deltas = batch.deltas.into_iter().map(Delta::from).collect();
        Self { as_of: batch.as_of.into(), deltas }
    }
}

impl From<Index> for core::IndexDefinition {
    fn from(index: Index) -> Self {
        Self { view: index.view, columns: index.columns, is_unique: index.unique }
    }
}

impl From<core::Violation> for Violation {
    fn from(violation: core::Violation) -> Self {
        Self {
            index: violation.index,
            values: cells(&violation.values),
            keys: violation.keys.iter().map(|key| cells(key)).collect(),
        }
    }
}
