//! The rows that a reaction's view may lack because it is stale.
//!
//! Overdue rows that only new definitions have are skipped. So these are noted as work when they go missing,
//! and the definitions that repair the view show which of them are real.

use std::collections::BTreeMap;
use std::sync::Arc;

use everview_core::{Engine, Key, Position, Stale};

use super::id::HashedId;
use super::view_poll::{CausingEvent, ViewPoll, cause_at, key_id};
use crate::views::{FoldError, RewoundViews};

#[derive(Debug, Clone)]
pub(super) struct MissingRow {
    pub(super) key: Key,
    pub(super) cause: Arc<Stale>,
}

/// Missing rows by the names of their keys.
pub(super) type MissingRows = BTreeMap<HashedId, MissingRow>;

fn missing_rows(engine: &Engine, view: &str, salt: &[u8; 32]) -> MissingRows {
    let is_absent =
        |key: &Vec<_>| engine.view(view).is_some_and(|view| view.get_exact(key).is_none());
    let rows = engine.stale_rows(view).into_iter().filter(|row| row.is_missing);
    rows.filter_map(|row| {
        let key = row.whole_key().filter(is_absent)?;
        Some((key_id(salt, &key), MissingRow { key: key.into(), cause: row.cause }))
    })
    .collect()
}

impl ViewPoll {
    /// Finds the rows that are missing at the head, where the views are before and after, and those
    /// of them that have gone missing in this poll.
    pub(super) fn find_missing(
        &mut self,
        past: &mut RewoundViews<'_>,
        salt: &[u8; 32],
    ) -> Result<(), FoldError> {
        let view = &self.reaction.view;
        let has_moved = self.start != Some(self.cursor) && !self.wants_old;
        if has_moved || self.sought.is_some() {
            self.poll_result.missing = missing_rows(past.engine(), view, salt);
        }
        if !has_moved || self.poll_result.missing.is_empty() {
            return Ok(());
        }
        let mut missing_at = |position| {
            past.go_to(Position::new(position)).map(|()| missing_rows(past.engine(), view, salt))
        };
        let before = self.start.map(&mut missing_at).transpose()?.unwrap_or_default();
        for (name, row) in missing_at(self.cursor)? {
            if before.contains_key(&name) || !self.poll_result.missing.contains_key(&name) {
                continue;
            }
            let changes = &mut self.poll_result.changes;
            let left = || changes.iter().rposition(|it| it.delta.key == row.key);
            // A row that can no longer be computed, or has got an unknown value, has not left. So its work stays
            // as it is.
            if let Some(left) = row.cause.event.is_none().then(left).flatten() {
                changes.remove(left);
            } else {
                let cause = self.cause_of(&row, past)?;
                self.poll_result.gone_missing.push((cause, row));
            }
        }
        past.go_to(past.head)
    }

    /// Returns the event of this poll by which a row has gone missing. An old row has none.
    fn cause_of(
        &self,
        row: &MissingRow,
        past: &mut RewoundViews<'_>,
    ) -> Result<CausingEvent, FoldError> {
        let Some(mut before) = self.start else { return Ok(CausingEvent::default()) };
        let mut after = self.cursor;
        if let Some(event) = row.cause.event.filter(|it| (before + 1..=after).contains(&it.get())) {
            return Ok(cause_at(past, event.get())?.1);
        }
        // The error of a derived view names no event, so it is found by bisection.
        while before + 1 < after {
            let middle = before.midpoint(after);
            past.go_to(Position::new(middle))?;
            if past.engine().stale_row(&self.reaction.view, &row.key).is_some() {
                after = middle;
            } else {
                before = middle;
            }
        }
        Ok(cause_at(past, after)?.1)
    }
}
