//! Sums up how the events of one transaction change the rows of a view.
//!
//! The views still go event by event, since work is named after the event that made its row appear.

use std::collections::{BTreeMap, BTreeSet};

use everview_core::{Delta, Key, Row, Value, View};

use super::columns::ReactionColumns;
use super::id::HashedId;
use super::identities::{IdentityIndex, identity_of};
use super::view_poll::CausingEvent;

/// The difference that a transaction makes to a row.
#[derive(Debug)]
pub(super) struct RowChange {
    pub(super) cause: CausingEvent,
    pub(super) delta: Delta,
    /// The key of a row that leaves as this one appears, and has the same identity or a key of another type.
    /// Among the matches of an outer join, a row that was there before may take over too.
    pub(super) former: Option<Key>,
    /// The key of another row with the same identity, if the two share a job.
    pub(super) sibling: Option<Key>,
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
    /// Only if matches share a job. It goes on from one transaction to the next.
    identities: Option<IdentityIndex>,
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
        Self { after, events: 0, rows: BTreeMap::new(), identities: None }
    }

    /// Returns the position of the last event that was followed.
    pub(super) const fn reached(&self) -> u64 {
        self.after + self.events
    }

    /// Indexes the rows of the view, which is as the events so far have left it, if that is needed.
    pub(super) fn index_rows(&mut self, columns: &ReactionColumns, view: Option<View<'_>>) {
        if columns.merges_matches() && self.identities.is_none() {
            self.identities = view.map(|view| IdentityIndex::of(columns, view));
        }
    }

    pub(super) fn add(&mut self, columns: &ReactionColumns, cause: CausingEvent, deltas: &[Delta]) {
        if let Some(identities) = &mut self.identities {
            identities.add(columns, deltas);
        }
        // A row that only gets another key keeps its cause, so that its id is the same in any batches.
        let causes: BTreeMap<_, _> = leaving(columns, deltas.iter())
            .into_iter()
            .filter_map(|(identity, keys)| Some((identity, self.rows.get(keys.first()?)?.cause)))
            .collect();
        for delta in deltas {
            let kept = delta
                .after
                .as_ref()
                .and_then(|row| causes.get(&columns.identity(&delta.key, row)?));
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
    pub(super) fn end(
        &mut self,
        columns: &ReactionColumns,
        view: Option<View<'_>>,
    ) -> Vec<RowChange> {
        let mut ended = std::mem::replace(self, Self::after(self.reached()));
        self.identities = ended.identities.take();
        let is_replaced = |before: &Row, key: &Key| {
            let row = ended.rows.get(key).and_then(|it| Some((it.delta.after.as_ref()?, it.cause)));
            row.is_some_and(|(after, cause)| replaces(columns, before, after, cause))
        };
        let lasting = self.identities.as_mut().map(|it| it.end(is_replaced));
        let lasts = |key: &Key| lasting.as_ref().map(|it| it.contains(&identity_of(columns, key)));
        let mut changes = ended.changes(columns, lasts);
        if let Some((identities, lasting)) = self.identities.as_ref().zip(lasting) {
            link_siblings(&mut changes, columns, identities, &lasting);
            hand_over(&mut changes, view);
        }
        // A row has to take over the work before its former key leaves.
        changes.sort_by_key(|RowChange { cause, delta, former, .. }| {
            let is_handover = former.is_some() && delta.before.is_some();
            (former.is_none(), is_handover, cause.position, delta.after.is_some())
        });
        changes
    }

    /// `lasts` says whether the identity of a key outlasts the transaction, if matches share a job.
    fn changes(
        self,
        columns: &ReactionColumns,
        lasts: impl Fn(&Key) -> Option<bool>,
    ) -> Vec<RowChange> {
        let mut leaving = leaving(columns, self.rows.values().map(|it| &it.delta));
        // A migration that gives a key another type deletes each row and inserts it again.
        let gone = self.rows.iter().filter(|(_, it)| it.delta.after.is_none());
        let gone: BTreeMap<_, _> = gone
            .map(|(key, it)| {
                (as_text(key), (Key::clone(key), it.delta.before.is_some(), it.first_cause))
            })
            .collect();
        let mut changes = Vec::new();
        for OpenChange { mut delta, cause, first_cause, has_left } in self.rows.into_values() {
            let mut former = None;
            let mut earlier_cause = (has_left && delta.before.is_none()).then_some(first_cause);
            match (&delta.before, &delta.after) {
                (None, None) => continue,
                (None, Some(row)) => {
                    let identity = columns.identity(&delta.key, row);
                    if let Some(keys) = identity.and_then(|it| leaving.get_mut(&it))
                        && lasts(&delta.key) != Some(false)
                    {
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
                (Some(before), Some(after))
                    if has_left
                        && replaces(columns, before, after, cause)
                        && lasts(&delta.key) != Some(true) =>
                {
                    changes.push(RowChange {
                        cause,
                        delta: Delta { after: None, ..delta.clone() },
                        former: None,
                        sibling: None,
                        earlier_cause: None,
                    });
                    delta.before = None;
                }
                _ => {}
            }
            changes.push(RowChange { cause, delta, former, sibling: None, earlier_cause });
        }
        changes
    }
}

/// Returns true if a row that has left and come back is new work. Schedules and chains go on so.
fn replaces(columns: &ReactionColumns, before: &Row, after: &Row, cause: CausingEvent) -> bool {
    columns.differ(before, after) || columns.is_target(after, cause)
}

/// Gives each change the oldest row of its identity as its sibling. The scheduler meets that one first.
fn link_siblings(
    changes: &mut [RowChange],
    columns: &ReactionColumns,
    identities: &IdentityIndex,
    lasting: &BTreeSet<HashedId>,
) {
    let appeared = changes.iter().filter(|it| it.delta.before.is_none());
    let appeared: BTreeMap<_, _> =
        appeared.map(|it| (Key::clone(&it.delta.key), it.cause.position)).collect();
    let mut oldest = BTreeMap::new();
    for RowChange { delta, sibling, .. } in changes {
        let identity = identity_of(columns, &delta.key);
        if delta.after.is_some() || lasting.contains(&identity) {
            let first = oldest.entry(identity).or_insert_with(|| {
                let old = identities.keys(identity).find(|key| !appeared.contains_key(*key));
                old.or_else(|| identities.keys(identity).min_by_key(|key| appeared.get(*key)))
            });
            *sibling = first.filter(|key| **key != delta.key).cloned();
        }
    }
}

/// Adds the changes by which siblings take over from the rows that leave without a replacement.
fn hand_over(changes: &mut Vec<RowChange>, view: Option<View<'_>>) {
    let replaced: BTreeSet<_> = changes.iter().filter_map(|it| it.former.as_ref()).collect();
    let handover = |left: &RowChange| {
        let key = left.sibling.clone()?;
        // The views may be past this transaction. Each attempt reads the row again.
        let row = view.and_then(|view| view.get_exact(&key)).or_else(|| left.delta.before.clone());
        Some(RowChange {
            cause: left.cause,
            delta: Delta { key, before: row.clone(), after: row },
            former: Some(Key::clone(&left.delta.key)),
            sibling: None,
            earlier_cause: None,
        })
    };
    let is_unreplaced =
        |it: &&RowChange| it.delta.after.is_none() && !replaced.contains(&it.delta.key);
    let handovers: Vec<_> = changes.iter().filter(is_unreplaced).filter_map(handover).collect();
    changes.extend(handovers);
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
        if let Some(identity) =
            delta.before.as_ref().and_then(|row| columns.identity(&delta.key, row))
        {
            leaving.entry(identity).or_default().push(Key::clone(&delta.key));
        }
    }
    leaving
}
