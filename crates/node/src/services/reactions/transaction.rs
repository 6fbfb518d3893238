//! Sums up how the events of one transaction change the rows of a view.
//!
//! The views still go event by event, since work is named after the event that made its row appear.

use std::collections::BTreeMap;

use everview_core::{Delta, Key, Value};

use super::columns::ReactionColumns;
use super::view_poll::CausingEvent;

/// The difference that a transaction makes to a row.
#[derive(Debug)]
pub(super) struct RowChange {
    pub(super) cause: CausingEvent,
    pub(super) delta: Delta,
    /// The key of a row with the same identity that leaves as this one appears.
    pub(super) former: Option<Key>,
}

/// The part of a transaction that a reaction has followed. A long one takes several turns.
#[derive(Debug, Default)]
pub(super) struct OpenTransaction {
    /// The position before its first event.
    pub(super) after: u64,
    /// The number of its events so far.
    pub(super) events: u64,
    rows: BTreeMap<Key, OpenChange>,
}

#[derive(Debug)]
struct OpenChange {
    delta: Delta,
    /// The last event that made the row appear or leave, or else the first that changed it.
    cause: CausingEvent,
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

    pub(super) fn add(&mut self, columns: &ReactionColumns, cause: CausingEvent, deltas: &[Delta]) {
        // A row that only gets another key keeps its cause, so that its id is the same in any batches.
        let causes: BTreeMap<_, _> = leaving(columns, deltas.iter())
            .into_iter()
            .filter_map(|(identity, keys)| Some((identity, self.rows.get(keys.first()?)?.cause)))
            .collect();
        for delta in deltas {
            let kept = delta.after.as_ref().and_then(|row| causes.get(&columns.identity(row)?));
            let cause = kept.copied().unwrap_or(cause);
            let first = || OpenChange { delta: delta.clone(), cause, has_left: false };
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
    pub(super) fn end(&mut self, columns: &ReactionColumns) -> Vec<RowChange> {
        let ended = std::mem::replace(self, Self::after(self.reached()));
        let mut leaving = leaving(columns, ended.rows.values().map(|it| &it.delta));
        let mut changes = Vec::new();
        for OpenChange { mut delta, cause, has_left } in ended.rows.into_values() {
            let mut former = None;
            match (&delta.before, &delta.after) {
                (None, None) => continue,
                (None, Some(row)) => {
                    if let Some(keys) = columns.identity(row).and_then(|it| leaving.get_mut(&it)) {
                        former = if 1 < keys.len() { keys.pop() } else { keys.first().cloned() };
                    }
                }
                // Schedules and chains go on by replacing their rows.
                (Some(before), Some(after))
                    if has_left
                        && (columns.differ(before, after) || columns.is_target(after, cause)) =>
                {
                    changes.push(RowChange {
                        cause,
                        delta: Delta { after: None, ..delta.clone() },
                        former: None,
                    });
                    delta.before = None;
                }
                _ => {}
            }
            changes.push(RowChange { cause, delta, former });
        }
        // A row has to take over the work before its former key leaves.
        changes.sort_by_key(|change| (change.former.is_none(), change.cause.position));
        changes
    }
}

/// Returns the keys of the rows that leave, by their identity.
fn leaving<'a>(
    columns: &ReactionColumns,
    deltas: impl Iterator<Item = &'a Delta>,
) -> BTreeMap<Vec<Value>, Vec<Key>> {
    let mut leaving = BTreeMap::<_, Vec<Key>>::new();
    for delta in deltas.filter(|delta| delta.after.is_none()) {
        if let Some(identity) = delta.before.as_ref().and_then(|row| columns.identity(row)) {
            leaving.entry(identity).or_default().push(Key::clone(&delta.key));
        }
    }
    leaving
}
