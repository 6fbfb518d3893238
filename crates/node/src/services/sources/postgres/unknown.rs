//! Notes the cells that are NULL in the log although the database has a value, such as `infinity`.
//!
//! They are in the source's state, where the views of every node find them. A row is named by a digest of its key,
//! since no erasure reaches that state.

use std::collections::BTreeSet;

use everview_core::{UnknownCells, Value};

use super::batch::OpenBatch;
use super::progress::TableState;
use super::session::SourceSession;
use super::table::FollowedTable;
use crate::feed::WHOLE_ROW;
use crate::views::{Reliant, relying_on};

/// The maximum number of rows that are listed for a column. With more, each NULL in it counts as unknown.
const MAX_LISTED_ROWS: usize = 1_000;

/// The cells that the open transaction has given a known value: their tables, columns and rows.
pub(super) type MendedCells = BTreeSet<(String, String, u64)>;

impl TableState {
    /// Forgets the columns that are no longer read, and notes the dropped ones.
    pub(super) fn review_unknown(
        &mut self,
        table: &FollowedTable,
        is_relied: impl Fn(Option<&str>) -> bool,
    ) {
        let column = |name: &str| table.columns.iter().find(|column| column.name == name);
        self.unknown.retain(|name, _| name == WHOLE_ROW || column(name).is_some());
        // Only a comparison finds out whether the rows that are not listed have been mended.
        let is_unlisted = |(name, rows): (&String, &Option<_>)| {
            rows.is_none()
                && column(name).is_none_or(|it| !it.is_dropped())
                && is_relied(Some(name.as_str()).filter(|it| *it != WHOLE_ROW))
        };
        if self.unknown.iter().any(is_unlisted) {
            self.shape = None;
        }
        self.note_dropped(table);
    }

    pub(super) fn note_dropped(&mut self, table: &FollowedTable) {
        let dropped = table.columns.iter().filter(|it| it.is_dropped() && !table.has_events());
        self.unknown.extend(dropped.map(|column| (column.name.clone(), None)));
    }
}

impl OpenBatch {
    /// Notes the columns of a row whose values are `lost`. Those for which `is_sent` holds have known values
    /// otherwise. [`WHOLE_ROW`] stands for a row that was left out.
    pub(super) fn note_unknown(
        &mut self,
        table: &FollowedTable,
        key: &[Value],
        lost: &[String],
        is_sent: impl Fn(&str) -> bool,
    ) {
        let Some(state) = self.state.tables.get_mut(table.name()) else { return };
        if lost.is_empty() && state.unknown.is_empty() {
            return;
        }
        let row = UnknownCells::digest_of(key);
        for (column, rows) in &state.unknown {
            if is_sent(column) && rows.as_ref().is_some_and(|rows| rows.contains(&row)) {
                self.mended.insert((table.name().into(), column.clone(), row));
            }
        }
        for column in lost {
            self.mended.remove(&(table.name().into(), column.clone(), row));
            let rows = state.unknown.entry(column.clone()).or_insert_with(|| Some(BTreeSet::new()));
            rows.take_if(|rows| rows.insert(row) && MAX_LISTED_ROWS < rows.len());
        }
    }

    /// Forgets the mended cells. That is left to the end of their transaction, since the state may be written
    /// before their events.
    pub(super) fn forget_mended(&mut self) {
        for (table, column, row) in std::mem::take(&mut self.mended) {
            let Some(state) = self.state.tables.get_mut(&table) else { continue };
            if let Some(Some(rows)) = state.unknown.get_mut(&column)
                && rows.remove(&row)
                && rows.is_empty()
            {
                state.unknown.remove(&column);
            }
        }
    }
}

impl SourceSession {
    /// Returns true if a cell that a reaction relies on was mended since those `before` were.
    pub(super) fn has_mended_for_reaction(&self, before: &MendedCells) -> bool {
        let (parsed, lineage) = &self.in_use;
        self.batch.mended.difference(before).any(|(table, column, _)| {
            let column = Some(column.as_str()).filter(|it| *it != WHOLE_ROW);
            let tables = parsed.tables.iter().filter(|it| it.name == *table);
            tables
                .flat_map(|table| relying_on(parsed, lineage, table, column))
                .any(|(reliant, _)| matches!(reliant, Reliant::Reaction(_)))
        })
    }

    /// Gives a notice for each column with unknown values that something relies on.
    pub(super) fn report_unknown(&self) {
        let (parsed, lineage) = &self.in_use;
        let mut notices = Vec::new();
        for FollowedTable { definition, .. } in &self.tables {
            let place = definition.place();
            let unknown = self
                .batch
                .state
                .tables
                .get(&definition.name)
                .into_iter()
                .flat_map(|it| &it.unknown);
            for (name, rows) in unknown {
                let column = Some(name.as_str()).filter(|it| *it != WHOLE_ROW);
                let Some((reliant, view)) = relying_on(parsed, lineage, definition, column).next()
                else {
                    continue;
                };
                let problem = match (column, rows) {
                    (None, _) => {
                        "rows were left out, so what depends on their absence is stale".into()
                    }
                    (Some(column), Some(_)) => {
                        format!("rows whose `{column}` became NULL are stale")
                    }
                    (Some(column), None) => format!(
                        "`{column}` became NULL in more than {MAX_LISTED_ROWS} rows, so each row with NULL there is stale"
                    ),
                };
                let restart = if rows.is_none() { ", and then restart the node" } else { "" };
                notices.push(format!(
                    "{place}: {problem}, since {reliant} may need `{view}`. Give them values that a view can hold, \
                     such as 9999-12-31 for infinity{restart}"
                ));
            }
        }
        self.batch.services.source.warn("unknown values", notices);
    }
}
