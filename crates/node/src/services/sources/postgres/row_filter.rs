//! Evaluates the `where` of a table, with the engine that evaluates views.
//!
//! A row filter in the publication would make the application's updates fail, unless it read only the key.

use everview_core::{Engine, Epoch, NewEvent, Selection, quote_name, sql_enclosed};
use everview_sync::definitions;
use serde_json::{Map, json};

use super::catalog::unfit;
use super::error::SourceError;
use super::meaning;
use super::table::{FollowedTable, SourceCell, TableNotices};
use super::values::CatalogColumn;

/// No table has this name, since it has a space.
const MATCHES: &str = "matching rows";

/// The bytes of rows after which the engine is replaced, since it keeps every event.
const MAX_HISTORY_BYTES: usize = 256 << 10;

const NOT_COMPUTED: &str = "rows were left out, since `where` cannot be computed for them";

/// The result of a `where` for a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RowVerdict {
    Admitted,
    Refused,
    /// It cannot be computed, so the row is left out although the database may count it.
    Uncomputed,
}

pub(super) struct RowFilter {
    blank: Engine,
    /// Its table has one row, the last that was tested.
    engine: Engine,
    history_bytes: usize,
    /// True for each column that the condition names.
    is_read: Vec<bool>,
}

/// Returns true for a value that is NULL in a view, but not in the database.
fn becomes_null(column: &CatalogColumn, cell: &SourceCell<'_>) -> bool {
    let SourceCell::Text(text) = cell else { return matches!(cell, SourceCell::Unreadable) };
    let mut json = String::new();
    column.write(text, &mut json);
    json == "null"
}

/// The `where` that a release has replaced. The stream may still send changes from its time, even old ones, since
/// the cursor is seldom stored for rows that are left out.
pub(super) struct FormerFilter {
    /// None if it no longer fits the table.
    filter: Option<RowFilter>,
    /// It holds for the commits before this LSN.
    until: u64,
}

impl FormerFilter {
    pub(super) fn new(table: &FollowedTable, condition: &str, until: u64) -> Self {
        Self { filter: RowFilter::with_condition(table, condition).ok(), until }
    }

    /// Returns true if a row was committed in its time, and is not known to pass it.
    pub(super) fn has_left_out(
        &mut self,
        table: &FollowedTable,
        lsn: u64,
        cells: &[Option<SourceCell<'_>>],
    ) -> bool {
        let cells = cells.iter().copied().chain(std::iter::repeat(None));
        let verdict =
            |filter: &mut RowFilter| filter.admits(table, cells, &mut TableNotices::new());
        lsn < self.until && self.filter.as_mut().and_then(verdict) != Some(RowVerdict::Admitted)
    }
}

impl RowFilter {
    /// Returns the filter of a table, if it has one.
    pub(super) fn of(table: &FollowedTable) -> Result<Option<Self>, SourceError> {
        table.definition.condition.as_ref().map(|it| Self::with_condition(table, it)).transpose()
    }

    fn with_condition(table: &FollowedTable, condition: &str) -> Result<Self, SourceError> {
        let wrong = |problem: String| unfit(&table.definition, format!("`where` {problem}"));
        let invalid = |error: &dyn std::fmt::Display| {
            wrong(format!("has to be a condition on `key` and `columns`: {error}"))
        };
        let condition = sql_enclosed(condition).ok_or_else(|| invalid(&"a `)` has no `(`"))?;
        if Selection::new(table.name()).filter(&*condition).has_subquery() {
            return Err(invalid(&"found a subquery"));
        }
        let value =
            |it: &CatalogColumn| (it.name.clone(), table.definition.column_value(&it.name).into());
        let set: Map<_, _> = table.columns.iter().map(value).collect();
        let sql = format!("SELECT 1 AS one FROM {} WHERE {condition}", quote_name(table.name()));
        let views = json!({ "views": {
            table.name(): { "key": "1", "on": { "*": { "set": set } } },
            MATCHES: { "sql": sql },
        }});
        let mut blank = Engine::default();
        let parsed = definitions::parse(&views.to_string()).map_err(|error| invalid(&error))?;
        blank.define(&parsed).map_err(|error| invalid(&error))?;
        let lineage = blank.lineage();
        let mut is_read = Vec::new();
        for column in &table.columns {
            is_read.push(lineage.reads(MATCHES, "*", &column.name));
            if is_read.last() == Some(&true) && column.is_dropped() {
                return Err(wrong(format!(
                    "reads the dropped column `{}`: restore it",
                    column.name
                )));
            }
            let uses: Vec<_> = lineage.uses(MATCHES, "*", &column.name).cloned().collect();
            meaning::difference_in(&uses, &table.definition, column)
                .map_or(Ok(()), |problem| Err(wrong(problem)))?;
        }
        Ok(Self { engine: blank.clone(), blank, history_bytes: 0, is_read })
    }

    /// Tests a row. Returns none if that needs a value which the stream has not sent.
    pub(super) fn admits<'a>(
        &mut self,
        table: &FollowedTable,
        cells: impl Iterator<Item = Option<SourceCell<'a>>>,
        notices: &mut TableNotices,
    ) -> Option<RowVerdict> {
        let read = cells
            .zip(&self.is_read)
            .map(|(cell, is_read)| if *is_read { cell } else { Some(SourceCell::Null) });
        let read: Vec<_> = read.collect::<Option<_>>()?;
        let data = table.row(&read, usize::MAX, notices);
        // `banned_until IS NULL` must not hold for 'infinity'.
        if table.columns.iter().zip(&read).any(|(column, cell)| becomes_null(column, cell)) {
            notices.insert(NOT_COMPUTED.into());
            return Some(RowVerdict::Uncomputed);
        }
        if MAX_HISTORY_BYTES < self.history_bytes {
            self.engine.clone_from(&self.blank);
            self.history_bytes = 0;
        }
        self.history_bytes += data.len();
        let id = self.history_bytes.to_string();
        let event = NewEvent { id, ..table.change("updated", table.name().into(), data) };
        let is_appended = self.engine.append(Epoch::default(), &event).is_ok();
        self.engine.seek(self.engine.head());
        let matches = self.engine.view(MATCHES)?;
        if is_appended
            && self.engine.quarantined(table.name()) == 0
            && matches.errors().next().is_none()
        {
            return Some(if matches.is_empty() {
                RowVerdict::Refused
            } else {
                RowVerdict::Admitted
            });
        }
        // Later rows would wait behind a quarantined one.
        self.history_bytes = usize::MAX;
        notices.insert(NOT_COMPUTED.into());
        Some(RowVerdict::Uncomputed)
    }
}
