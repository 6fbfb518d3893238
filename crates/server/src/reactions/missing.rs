//! The rows that a reaction's view may lack because it is stale.
//!
//! Rows that only new definitions have are no work. So these are noted as work when they go missing,
//! and the definitions that repair the view show which of them are real.

use std::collections::BTreeMap;
use std::sync::Arc;

use everview_core::{Engine, Key, Position, Stale};

use super::ledger::Id;
use super::look::{Look, key_id};
use crate::views::Past;

#[derive(Debug, Clone)]
pub(super) struct MissingRow {
    pub(super) key: Key,
    pub(super) cause: Arc<Stale>,
}

/// Missing rows by the names of their keys.
pub(super) type MissingRows = BTreeMap<Id, MissingRow>;

fn missing_rows(engine: &Engine, view: &str, salt: &[u8; 32]) -> MissingRows {
    let is_absent = |key: &Vec<_>| engine.view(view).is_some_and(|view| view.get(key).is_none());
    let rows = engine.stale_rows(view).into_iter().filter(|row| row.is_missing);
    rows.filter_map(|row| {
        let key = row.whole_key().filter(is_absent)?;
        Some((key_id(salt, &key), MissingRow { key: key.into(), cause: row.cause }))
    })
    .collect()
}

impl Look {
    /// Finds the rows that are missing at the head, where the views are before and after, and those
    /// of them that have gone missing in this look.
    pub(super) fn find_missing(
        &mut self,
        past: &mut Past<'_>,
        salt: &[u8; 32],
    ) -> Result<(), String> {
        let view = &self.reaction.view;
        let has_moved = self.start != Some(self.cursor) && !self.wants_old;
        if has_moved || self.sought.is_some() {
            self.sight.missing = missing_rows(past.engine(), view, salt);
        }
        if !has_moved || self.sight.missing.is_empty() {
            return Ok(());
        }
        let mut missing_at = |position| {
            past.go_to(Position::new(position)).map(|()| missing_rows(past.engine(), view, salt))
        };
        let before = self.start.map(&mut missing_at).transpose()?.unwrap_or_default();
        for (name, row) in missing_at(self.cursor)? {
            if before.contains_key(&name) || !self.sight.missing.contains_key(&name) {
                continue;
            }
            let changes = &mut self.sight.changes;
            let left = || changes.iter().rposition(|(_, delta)| delta.key == row.key);
            // A row that can no longer be computed has not left, so its work stays as it is.
            if let Some(left) = row.cause.event.is_none().then(left).flatten() {
                changes.remove(left);
            } else {
                self.sight.gone_missing.insert(name, row);
            }
        }
        past.go_to(past.head)
    }
}
