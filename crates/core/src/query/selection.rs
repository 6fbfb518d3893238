//! The rows that a reader asks for.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use super::cursor::{LastRow, PageCursor, RowReference, RowValues};
use super::sql_code::{CONDITIONS, SqlCode};
use super::{Read, ReadError};
use crate::dataflow::Dataflow;
use crate::sql::{bind_parameter, sql_literal, sql_name};
use crate::value::cell::{Cell, Dictionary};
use crate::{Position, Row, Value};

/// Some rows of a view or of a `SELECT`, in an order. [`Engine::find`](crate::Engine::find) returns them
/// once, and [`Engine::open_list`](crate::Engine::open_list) follows them. A row has to meet all conditions
/// that were added.
///
/// ```
/// use everview::Selection;
///
/// let third_page = Selection::new("orders").order("total DESC").skip(40).limit(20).counted();
/// let regions = Selection::select("SELECT region, SUM(total) AS total FROM orders GROUP BY region");
/// # let _ = (third_page, regions);
/// ```
///
#[cfg_attr(not(doctest), doc = include_str!("../../docs/selection.md"))]
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
#[must_use]
pub struct Selection {
    pub(crate) read: Read,
    /// The `SELECT` that is read in place of a view, and the maximum number of bytes that it may
    /// take.
    pub(crate) select: Option<String>,
    pub(crate) budget: Option<u64>,
    /// The condition in parentheses, if it has a subquery.
    pub(crate) subquery_condition: Option<String>,
    /// The further views that such a condition may read, if the reader is limited.
    readable: Vec<Self>,
    pub(crate) is_explained: bool,
    max_bytes: Option<u64>,
    skip: usize,
    /// The texts that a row must contain, in lower case.
    pub(super) texts: Vec<String>,
    pub(crate) within: Option<(String, Vec<Value>)>,
    /// The rows that it leaves out, sorted.
    pub(crate) excluded: Arc<[Row]>,
    pub(crate) hides_sources: bool,
    pub(super) is_counted: bool,
    /// The values of the row that the cursor refers to, once they were looked up.
    pub(crate) last_row: Option<RowValues>,
    pub(crate) code: SqlCode,
}

impl Selection {
    /// Selects all rows of a view.
    pub fn new(view: impl Into<String>) -> Self {
        Self::of_read(Read::new(view))
    }

    /// Creates a selection that cannot run SQL yet.
    pub(crate) fn of_read(read: Read) -> Self {
        Self { read, ..Self::default() }
    }

    /// Returns the name of the view. It is empty for a `SELECT`.
    pub fn view(&self) -> &str {
        &self.read.view
    }

    /// Returns its `SELECT` if it has one, the number of rows that it skips, and its other parts as a
    /// read, in whose condition [`Selection::within`] is written out. This is for showing it.
    #[doc(hidden)]
    pub fn describe(&self) -> (Option<&str>, usize, Read) {
        let mut read = self.read.clone();
        if let Some(((column, values), code)) = self.within.as_ref().zip(self.code.conditions) {
            let listed = (code.among)(column, values);
            let both = read.filter.map(|filter| format!("{listed} AND ({filter})"));
            read.filter = both.or(Some(listed));
        }
        (self.select.as_deref(), self.skip, read)
    }

    /// Keeps the rows in which a cell [contains a text](Value::contains), in any case.
    pub fn containing(mut self, text: &str) -> Self {
        self.texts.extend((!text.is_empty()).then(|| text.to_lowercase()));
        self
    }

    /// Is for a reader who may read this view, but not the views behind it. The
    /// [number of stale rows](crate::Engine::count_stale) is then that of the view's own rows, and a subquery
    /// reads no other view.
    ///
    /// If the view does not select its key, the order says nothing about that: rows that are equal in it are
    /// sorted by all their columns. Such a selection takes no cursor, so read its pages with [`Selection::skip`].
    pub fn without_sources(self) -> Self {
        Self { hides_sources: true, ..self }
    }

    /// Leaves out the rows from [`Engine::leaving_rows`](crate::Engine::leaving_rows), also in the subqueries of
    /// a limited reader.
    #[doc(hidden)]
    pub fn excluding(self, rows: Arc<[Row]>) -> Self {
        Self { excluded: rows, ..self }
    }

    /// Lets the subqueries of a limited reader read the view of another selection, within its groups.
    #[doc(hidden)]
    pub fn reading(mut self, other: Self) -> Self {
        self.readable.push(other);
        self
    }

    pub(crate) const fn is_limited(&self) -> bool {
        self.within.is_some() || self.hides_sources
    }

    /// Returns true if its reader must not learn the keys of a view with this query.
    pub(crate) fn hides_key_of(&self, query: Option<&Dataflow>) -> bool {
        self.hides_sources && query.is_some_and(|it| !it.shows_key && 0 < it.key_width())
    }

    /// Returns itself and the selections that its subqueries may read.
    pub(crate) fn readable(&self) -> impl Iterator<Item = &Self> {
        [self].into_iter().chain(&self.readable)
    }

    /// Returns true if its rows are those of a `SELECT` that is computed for it.
    pub(crate) const fn is_computed(&self) -> bool {
        self.select.is_some() || self.has_subquery()
    }

    /// Sorts the rows, as `ORDER BY` does. Equal rows are in the order of their keys. It replaces an earlier order.
    pub fn order(self, columns: impl Into<String>) -> Self {
        let code = SqlCode { conditions: Some(&CONDITIONS), ..self.code };
        Self { read: self.read.order(columns), code, ..self }
    }

    /// Leaves out the first rows.
    pub fn skip(self, rows: usize) -> Self {
        Self { skip: rows, ..self }
    }

    /// Keeps at most this many rows.
    pub fn limit(self, rows: usize) -> Self {
        Self { read: self.read.limit(rows), ..self }
    }

    /// Also asks for the number of all rows that match, without regard to `skip`, `limit` and a cursor.
    pub fn counted(self) -> Self {
        Self { is_counted: true, ..self }
    }

    /// Lets a `SELECT` take at most so many bytes. It never gets more than a
    /// [view's budget](crate::Engine::view_budget).
    pub fn budget(self, bytes: u64) -> Self {
        Self { budget: Some(bytes), ..self }
    }

    /// Makes a single read end with [`ReadError::TooLarge`] before it copies rows of more than so many bytes.
    #[doc(hidden)]
    pub fn max_bytes(self, bytes: u64) -> Self {
        Self { max_bytes: Some(bytes), ..self }
    }

    /// Returns an error if the values of some keys and rows exceed [`Selection::max_bytes`].
    pub(crate) fn check_size<'a>(
        &self,
        rows: impl Iterator<Item = [&'a [Cell]; 2]>,
        dictionary: &Dictionary,
    ) -> Result<(), ReadError> {
        let Some(max_bytes) = self.max_bytes else { return Ok(()) };
        let bytes = rows.flatten().map(|cells| dictionary.values_bytes(cells)).sum();
        if max_bytes < bytes { Err(ReadError::TooLarge { bytes }) } else { Ok(()) }
    }

    /// Lets a `SELECT` keep the rows that it reads, which [`list_contributions`](crate::Engine::list_contributions) needs.
    pub fn explained(self) -> Self {
        Self { is_explained: true, ..self }
    }

    /// Gives the parameter `:name` a value, in the `SELECT` and the conditions that it has so far.
    pub fn bind(mut self, name: &str, value: &Value) -> Self {
        let Self { select, read, subquery_condition, .. } = &mut self;
        for sql in [select, &mut read.filter, subquery_condition].into_iter().flatten() {
            *sql = bind_parameter(sql, name, value);
        }
        self
    }

    /// Returns the position of the previous page, if the cursor only refers to a row there. Such a cursor is
    /// given for a row whose sort values are long, or are not among its columns.
    ///
    /// An engine that started from a later snapshot may reject it.
    pub fn cursor_position(&self) -> Option<Position> {
        self.unresolved_reference().map(|(position, _)| position)
    }

    pub(crate) fn unresolved_reference(&self) -> Option<(Position, RowReference)> {
        let text = self.read.after.as_ref().filter(|_| self.last_row.is_none())?;
        match PageCursor::decode(text).ok()? {
            PageCursor { position, last: LastRow::Reference(row), .. } => Some((position, row)),
            _ => None,
        }
    }

    /// Returns the indexes of the wanted rows among those that match.
    pub(super) fn range(&self) -> Range<usize> {
        self.skip..self.skip.saturating_add(self.read.limit.unwrap_or(usize::MAX))
    }
}

/// Returns the condition that a column has one of some values.
pub(crate) fn among(column: &str, values: &[Value]) -> String {
    let list: Vec<String> = values.iter().map(sql_literal).collect();
    if list.is_empty() {
        return "FALSE".into();
    }
    format!("{} IN ({})", sql_name(column), list.join(", "))
}

/// Returns true if a row is among those of [`Selection::excluding`].
pub(crate) fn is_excluded(excluded: &[Row], row: &[Cell], dictionary: &Dictionary) -> bool {
    let values = || row.iter().map(|cell| dictionary.value(*cell).canonical());
    excluded.binary_search_by(|other| other.iter().cloned().cmp(values())).is_ok()
}
