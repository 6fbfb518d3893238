//! The rows of a range, as a decider asks for them.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::lookup_result::{FoundRow, LookupError};
use crate::encoding::json::Json;
use crate::value::amount_of;
use crate::{Engine, Read, Value};

/// The maximum number of rows of a range.
pub(crate) const MAX_ROWS: usize = 1_000;

/// The rows of a view whose columns pass some comparisons, for [`Context::rows`](crate::command::Context::rows).
///
/// One of the columns must be the first of the view's key, or of one of its indexes.
///
/// ```
/// use everview::command::RowRange;
///
/// let overlapping = RowRange::new("bookings").eq("room", "attic").lt("starts", 12).gt("ends", 9).limit(1);
/// assert_eq!(overlapping.view(), "bookings");
/// ```
#[derive(Debug, Clone)]
#[must_use]
pub struct RowRange {
    view: String,
    pub(crate) bounds: Vec<ColumnBound>,
    order: Option<String>,
    limit: usize,
    /// Finds its rows. Stores call it through the range, so that rules without ranges link no SQL.
    pub(crate) scan: fn(&Engine, &Self) -> Result<Vec<FoundRow>, LookupError>,
    /// Does the same by an index.
    pub(crate) seek: fn(&mut Engine, &Self) -> Result<Vec<FoundRow>, LookupError>,
}

impl PartialEq for RowRange {
    fn eq(&self, other: &Self) -> bool {
        (&self.view, &self.bounds, &self.order, self.limit)
            == (&other.view, &other.bounds, &other.order, other.limit)
    }
}

impl Eq for RowRange {}

/// A comparison of a column with a value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ColumnBound {
    pub(crate) column: String,
    pub(crate) operator: &'static str,
    pub(crate) value: Value,
}

impl RowRange {
    /// Creates a range without comparisons.
    pub fn new(view: impl Into<String>) -> Self {
        Self {
            view: view.into(),
            bounds: Vec::new(),
            order: None,
            limit: usize::MAX,
            scan: Engine::scan_range,
            seek: Engine::rows_in,
        }
    }

    /// Reads a range as rules in TypeScript write it, such as `{"eq":{"room":"attic"},"limit":1}`.
    /// Returns none for anything else.
    pub(crate) fn from_json(view: &str, json: Json<'_>) -> Option<Self> {
        let mut range = Self::new(view);
        for (name, part) in json.members() {
            let operator = match &*name {
                "eq" => "=",
                "lt" => "<",
                "lte" => "<=",
                "gt" => ">",
                "gte" => ">=",
                "limit" => {
                    range.limit = part.as_i64()?.try_into().ok()?;
                    continue;
                }
                "orderBy" => {
                    range.order = Some(part.as_str()?.into());
                    continue;
                }
                _ => return None,
            };
            for (column, value) in part.members() {
                range = range.with(&column, operator, Value::from_json(value)?);
            }
        }
        Some(range)
    }

    /// Returns the name of the view.
    pub fn view(&self) -> &str {
        &self.view
    }

    /// Keeps the rows with this value in a column, which may be NULL.
    pub fn eq(self, column: &str, value: impl Into<Value>) -> Self {
        self.with(column, "=", value.into())
    }

    /// Keeps the rows with less in a column.
    pub fn lt(self, column: &str, value: impl Into<Value>) -> Self {
        self.with(column, "<", value.into())
    }

    /// Keeps the rows with at most this value in a column.
    pub fn lte(self, column: &str, value: impl Into<Value>) -> Self {
        self.with(column, "<=", value.into())
    }

    /// Keeps the rows with more in a column.
    pub fn gt(self, column: &str, value: impl Into<Value>) -> Self {
        self.with(column, ">", value.into())
    }

    /// Keeps the rows with at least this value in a column.
    pub fn gte(self, column: &str, value: impl Into<Value>) -> Self {
        self.with(column, ">=", value.into())
    }

    /// Sorts the rows by columns, as in `ORDER BY`.
    pub fn order(self, columns: impl Into<String>) -> Self {
        Self { order: Some(columns.into()), ..self }
    }

    /// Keeps only the first rows.
    pub fn limit(self, rows: usize) -> Self {
        Self { limit: rows, ..self }
    }

    fn with(mut self, column: &str, operator: &'static str, value: Value) -> Self {
        self.bounds.push(ColumnBound { column: column.into(), operator, value });
        self
    }

    /// Returns the query. It finds one row too many if there are more than [`MAX_ROWS`].
    pub(crate) fn read(&self) -> Read {
        let conditions: Vec<_> = self.bounds.iter().map(ColumnBound::sql).collect();
        let read = Read { order: self.order.clone(), ..Read::new(&self.view) };
        read.filter(conditions.join(" AND ")).limit(self.limit.min(MAX_ROWS + 1))
    }
}

impl ColumnBound {
    fn sql(&self) -> String {
        let column = crate::quote_name(&self.column);
        let operator = if self.value == Value::Null { "IS" } else { self.operator };
        let value = match &self.value {
            Value::Text(text) => format!("'{}'", text.replace('\'', "''")),
            other => other.to_string(),
        };
        format!("{column} {operator} {value}")
    }

    /// Returns the index of its column. As in SQL, an exact name comes before one in another case.
    pub(crate) fn place_in(&self, columns: &[String]) -> Option<usize> {
        let exact = columns.iter().position(|name| *name == self.column);
        exact.or_else(|| columns.iter().position(|name| name.eq_ignore_ascii_case(&self.column)))
    }
}

/// Returns true for a text that does not count as a number beside one.
pub(crate) fn is_word(value: &Value) -> bool {
    matches!(value, Value::Text(text) if amount_of(text).is_none())
}
