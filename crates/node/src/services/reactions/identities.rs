//! The rows of an outer join that differ only in their matches share an identity, and so one job.
//!
//! A view cannot be searched by a part of its key. So the worker indexes its keys at the cursor, and
//! follows the changes from there. The index is never stored.

use std::collections::{BTreeMap, BTreeSet};

use everview_core::{Delta, Key, Row, Value, View};

use super::columns::ReactionColumns;
use super::id::HashedId;

/// The keys of a view by their identities.
#[derive(Debug)]
pub(super) struct IdentityIndex {
    keys: BTreeSet<(HashedId, Key)>,
    /// The identities of the rows that the open transaction has changed.
    touched: BTreeMap<HashedId, TouchedIdentity>,
}

#[derive(Debug)]
struct TouchedIdentity {
    /// True if it had rows before the transaction.
    was_there: bool,
    /// Its last row, if it was without any in between.
    last_row: Option<Row>,
}

/// Names the identity of a key. The name never leaves this process, so it needs no salt.
pub(super) fn identity_of(columns: &ReactionColumns, key: &[Value]) -> HashedId {
    columns.identity_id(&[0; 32], key, &[]).unwrap_or_default()
}

impl IdentityIndex {
    pub(super) fn of(columns: &ReactionColumns, view: View<'_>) -> Self {
        let keys = view.keyed(0, usize::MAX).map(|(key, _)| (identity_of(columns, &key), key));
        Self { keys: keys.collect(), touched: BTreeMap::new() }
    }

    pub(super) fn keys(&self, identity: HashedId) -> impl Iterator<Item = &Key> {
        let rest = self.keys.range((identity, Key::default())..);
        rest.take_while(move |(own, _)| *own == identity).map(|(_, key)| key)
    }

    /// Takes in the changes of one event.
    pub(super) fn add(&mut self, columns: &ReactionColumns, deltas: &[Delta]) {
        let mut removed = Vec::new();
        for delta in deltas {
            let identity = identity_of(columns, &delta.key);
            let was_there = self.keys(identity).next().is_some();
            self.touched.entry(identity).or_insert(TouchedIdentity { was_there, last_row: None });
            let entry = (identity, Key::clone(&delta.key));
            if delta.after.is_some() {
                self.keys.insert(entry);
            } else {
                self.keys.remove(&entry);
                removed.extend(delta.before.as_ref().map(|row| (identity, row)));
            }
        }
        for (identity, row) in removed {
            if self.keys(identity).next().is_none()
                && let Some(touched) = self.touched.get_mut(&identity)
            {
                touched.last_row.get_or_insert_with(|| Row::clone(row));
            }
        }
    }

    /// Ends the transaction, and returns the touched identities that outlast it. `is_replaced` gets
    /// the last row of one that has left and come back, and each of its keys now.
    pub(super) fn end(&mut self, is_replaced: impl Fn(&Row, &Key) -> bool) -> BTreeSet<HashedId> {
        let mut touched = std::mem::take(&mut self.touched);
        touched.retain(|identity, TouchedIdentity { was_there, last_row }| {
            let mut keys = self.keys(*identity).peekable();
            *was_there
                && keys.peek().is_some()
                && last_row.as_ref().is_none_or(|row| !keys.any(|key| is_replaced(row, key)))
        });
        touched.into_keys().collect()
    }
}
