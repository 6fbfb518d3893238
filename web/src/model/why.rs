//! Describes where a value comes from: the rows from which it is computed, such as `Sum of 972 rows`,
//! and the events that changed it or its row.

use std::collections::BTreeMap;

use everview_core::SelectClauses;
use everview_protocol::session::{CauseRow, RowChange, Version, VersionCell, WhyPage};

use super::column::EMPTY;
use super::format::counted;

#[cfg(test)]
mod tests;

/// The aggregate functions, with the words for their results.
const AGGREGATES: [(&str, &str); 5] = [
    ("sum", "Sum of"),
    ("count", "Count of"),
    ("avg", "Average of"),
    ("min", "Minimum of"),
    ("max", "Maximum of"),
];

/// Says how a value follows from its rows: `Sum of 972 rows.` `sql` is its `SELECT`.
pub(crate) fn computation(why: &WhyPage, sql: &str) -> String {
    let rows = counted(why.contributions.len() as u64 + why.rest, "row");
    format!("{} {rows}.", aggregate(sql, &why.column).unwrap_or("Computed from"))
}

/// Returns the words for a column that is one call of an aggregate function and nothing more.
fn aggregate(sql: &str, column: &str) -> Option<&'static str> {
    let calls = SelectClauses::of(sql)?.calls;
    let (_, function) = calls.iter().find(|(name, _)| name.eq_ignore_ascii_case(column))?;
    AGGREGATES.into_iter().find(|(name, _)| name == function).map(|(_, words)| words)
}

/// Returns true if the events are all that are behind a computed value. Rows that are computed in
/// their turn are traced only through their largest sources.
pub(crate) fn has_all_events(why: &WhyPage) -> bool {
    let mut rows = why.contributions.iter().flat_map(|contribution| &contribution.rows);
    let is_table = |view: &str| why.causes.iter().any(|cause| cause.row.view == view);
    why.rest == 0 && why.since == 0 && rows.all(|row| is_table(&row.view))
}

/// What one event did to a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RowEvent {
    pub(crate) position: u64,
    pub(crate) time_ms: Option<i64>,
    pub(crate) event_type: String,
    pub(crate) change: RowChange,
    /// The cells that it changed, the explained one first.
    pub(crate) cells: Vec<VersionCell>,
    /// How it made the explained value, unless it changed only other cells.
    pub(crate) cause: Option<CauseRow>,
}

impl RowEvent {
    /// Returns how much it changed the explained value or, failing that, the cell behind it.
    pub(crate) fn size(&self, column: &str) -> f64 {
        let number = |text: &str| if text == EMPTY { Some(0.0) } else { text.parse::<f64>().ok() };
        let cell = self.cells.first().filter(|cell| cell.column == column || self.cause.is_some());
        let by = cell.and_then(|cell| {
            Some(number(&cell.text)? - number(cell.before.as_deref().unwrap_or(EMPTY))?)
        });
        by.map_or(0.0, f64::abs)
    }
}

/// Returns one list of the events that made the value of a column and of those in the history of its
/// row, the latest first. The history has the row's own cells, also in a derived view, so those count.
pub(crate) fn row_events(causes: &[CauseRow], history: &[Version], column: &str) -> Vec<RowEvent> {
    let mut events = BTreeMap::new();
    for cause in causes {
        let cell = |column: &String| VersionCell {
            column: column.clone(),
            text: cause.after.clone(),
            before: Some(cause.before.clone()),
        };
        let event = RowEvent {
            position: cause.position,
            time_ms: cause.time_ms,
            event_type: cause.event_type.clone(),
            change: if cause.row.column.is_some() { RowChange::Changed } else { RowChange::Added },
            cells: cause.row.column.iter().map(cell).collect(),
            cause: Some(cause.clone()),
        };
        events.insert(cause.position, event);
    }
    for Version { position, time_ms, event_type, change, mut cells } in history.iter().cloned() {
        cells.sort_by_key(|cell| cell.column != column);
        let cause = events.remove(&position).and_then(|known| known.cause);
        events.insert(position, RowEvent { position, time_ms, event_type, change, cells, cause });
    }
    events.into_values().rev().collect()
}
