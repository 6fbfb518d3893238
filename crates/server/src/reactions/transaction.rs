//! Sums up how the events of one transaction change the rows of a view.
//!
//! The views still go event by event, since work is named after the event that made its row appear.

use std::collections::BTreeMap;

use everview_core::{Delta, Key};

use super::look::{Cause, Columns};

/// The part of a transaction that a reaction has followed. A long one takes several turns.
#[derive(Debug, Default)]
pub(super) struct OpenTransaction {
    /// The position before its first event.
    pub(super) after: u64,
    /// The number of its events so far.
    pub(super) events: u64,
    rows: BTreeMap<Key, RowChange>,
}

#[derive(Debug)]
struct RowChange {
    delta: Delta,
    /// The last event that made the row appear or leave, or else the first that changed it.
    cause: Cause,
    has_left: bool,
}

impl OpenTransaction {
    pub(super) const fn after(after: u64) -> Self {
        Self { after, events: 0, rows: BTreeMap::new() }
    }

    /// Returns the position of the last event that was followed.
    pub(super) const fn reached(&self) -> u64 {
        self.after + self.events
    }

    pub(super) fn add(&mut self, cause: Cause, deltas: &[Delta]) {
        for delta in deltas {
            let first = || RowChange { delta: delta.clone(), cause, has_left: false };
            let row = self.rows.entry(Key::clone(&delta.key)).or_insert_with(first);
            row.delta.after.clone_from(&delta.after);
            row.has_left |= delta.after.is_none();
            if delta.before.is_none() || delta.after.is_none() {
                row.cause = cause;
            }
        }
    }

    /// Returns the rows that differ from those before it, in the order of their events. The next
    /// transaction begins.
    pub(super) fn end(&mut self, columns: &Columns) -> Vec<(Cause, Delta)> {
        let ended = std::mem::replace(self, Self::after(self.reached()));
        let mut changes = Vec::new();
        for RowChange { mut delta, cause, has_left } in ended.rows.into_values() {
            match (&delta.before, &delta.after) {
                (None, None) => continue,
                // Schedules and chains go on by replacing their rows.
                (Some(before), Some(after))
                    if has_left
                        && (columns.differ(before, after) || columns.is_target(after, cause)) =>
                {
                    changes.push((cause, Delta { after: None, ..delta.clone() }));
                    delta.before = None;
                }
                _ => {}
            }
            changes.push((cause, delta));
        }
        changes.sort_by_key(|(cause, _)| cause.position);
        changes
    }
}
