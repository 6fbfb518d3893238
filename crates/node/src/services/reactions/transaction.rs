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
    /// The key of a row that leaves as this one appears, and has the same identity or a key of another type.
    pub(super) former: Option<Key>,
    /// The event by which the row first appeared in this transaction, if it has left again in between.
    pub(super) earlier_cause: Option<CausingEvent>,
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
    first_cause: CausingEvent,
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
            let first =
                || OpenChange { delta: delta.clone(), cause, first_cause: cause, has_left: false };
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
        // A migration that gives a key another type deletes each row and inserts it again.
        let gone = ended.rows.iter().filter(|(_, it)| it.delta.after.is_none());
        let gone: BTreeMap<_, _> = gone
            .map(|(key, it)| {
                (as_text(key), (Key::clone(key), it.delta.before.is_some(), it.first_cause))
            })
            .collect();
        let mut changes = Vec::new();
        for OpenChange { mut delta, cause, first_cause, has_left } in ended.rows.into_values() {
            let mut former = None;
            let mut earlier_cause = (has_left && delta.before.is_none()).then_some(first_cause);
            match (&delta.before, &delta.after) {
                (None, None) => continue,
                (None, Some(row)) => {
                    if let Some(keys) = columns.identity(row).and_then(|it| leaving.get_mut(&it)) {
                        former = if 1 < keys.len() { keys.pop() } else { keys.first().cloned() };
                    }
                    match (former.is_none() && !gone.is_empty())
                        .then(|| gone.get(&as_text(&delta.key)))
                        .flatten()
                    {
                        Some((key, true, _)) => former = Some(Key::clone(key)),
                        Some((_, false, first_cause)) => earlier_cause = Some(*first_cause),
                        None => {}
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
                        earlier_cause: None,
                    });
                    delta.before = None;
                }
                _ => {}
            }
            changes.push(RowChange { cause, delta, former, earlier_cause });
        }
        // A row has to take over the work before its former key leaves.
        changes.sort_by_key(|change| (change.former.is_none(), change.cause.position));
        changes
    }
}

/// Returns a key in a form in which `5` and `'5'` are equal.
fn as_text(key: &[Value]) -> Vec<Option<String>> {
    key.iter().map(|part| (!part.is_null()).then(|| part.to_string())).collect()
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
