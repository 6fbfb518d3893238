//! Subscriptions: the changes of a query's result since the last poll.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::plan::ReadOrder;
use super::run::{CompiledQuery, ReadSource};
use super::{AsOf, ListState, Selection};
use crate::collections::sort;
use crate::dataflow::Dataflow;
use crate::table::{Slot, Table};
use crate::value::cell::{Cell, Dictionary};
use crate::{Delta, Key, Row};

/// The net changes to the result of a query since the last poll.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Batch {
    /// The position that the result reflects with these changes.
    pub as_of: AsOf,
    /// The changes in the order of the keys. A row that now meets the condition is added, and one
    /// that no longer does is removed.
    pub deltas: Vec<Delta>,
}

/// A query, and what its subscriber knows of the result.
#[derive(Debug, Clone)]
pub(crate) struct Subscription {
    pub(crate) selection: Selection,
    /// The number of the view, and the compiled query. None while the view does not exist.
    pub(crate) at: Option<(usize, CompiledQuery)>,
    known: KnownRows,
    /// The rows that the subscriber knows from a replaced table, whatever [`KnownRows::Since`] says.
    carried: BTreeMap<Key, Option<Row>>,
    /// The rows in order, if their values alone do not tell which are in the result, or where.
    list: Option<ListState>,
    order: ReadOrder,
    /// True if new definitions have given the rows another order since the last poll.
    is_reordered: bool,
}

/// The rows that the subscriber knows.
#[derive(Debug, Clone)]
enum KnownRows {
    /// These rows, and whether the view may have changed since.
    Rows(BTreeMap<Key, Row>, Freshness),
    /// The current rows of the view, except that the subscriber knows these slots as they are here.
    Since(BTreeMap<Slot, Option<Box<[Cell]>>>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Freshness {
    Fresh,
    Stale,
}

impl Subscription {
    /// Creates a subscription whose subscriber knows no rows.
    pub(crate) fn new(selection: Selection, view: usize, compiled: CompiledQuery) -> Self {
        let mut subscription = Self {
            selection,
            at: None,
            known: KnownRows::Rows(BTreeMap::new(), Freshness::Stale),
            carried: BTreeMap::new(),
            list: None,
            order: compiled.order.clone(),
            is_reordered: false,
        };
        subscription.attach(Some((view, compiled)));
        subscription
    }

    /// Attaches it to a view of new definitions, if they have one that its query fits.
    pub(crate) fn attach(&mut self, at: Option<(usize, CompiledQuery)>) {
        if let Some((_, compiled)) = &at {
            let needs_list = compiled.is_limited() || compiled.has_hidden_order();
            self.list = needs_list.then(|| self.list.take().unwrap_or_default());
            self.is_reordered |= self.order != compiled.order;
            self.order = compiled.order.clone();
        }
        self.at = at;
    }

    /// Takes in the changes that the table's last settling found.
    pub(crate) fn follow(
        &mut self,
        table: &Table,
        query: Option<&Dataflow>,
        dictionary: &mut Dictionary,
    ) {
        let Some((_, compiled)) = &self.at else { return };
        if let Some(list) = &mut self.list {
            list.follow(compiled, table, query, dictionary);
        }
        for (slot, before, _) in table.changes() {
            match &mut self.known {
                KnownRows::Rows(_, freshness) => {
                    *freshness = Freshness::Stale;
                    return;
                }
                KnownRows::Since(known) => drop(known.entry(slot).or_insert_with(|| {
                    let before = before.filter(|row| compiled.passes(row, dictionary));
                    before.map(Into::into)
                })),
            }
        }
    }

    /// Returns true if rows may have changed since the last poll.
    pub(crate) fn has_news(&self) -> bool {
        let may_have_moved = self.list.as_ref().is_some_and(|list| list.backlog() != Some(0));
        match &self.known {
            _ if self.at.is_none() || self.is_reordered || may_have_moved => true,
            KnownRows::Rows(_, freshness) => matches!(freshness, Freshness::Stale),
            KnownRows::Since(since) => !since.is_empty() || !self.carried.is_empty(),
        }
    }

    /// Forgets the rows of a view that has failed. Once it is defined again, all rows are new.
    pub(crate) fn forget(&mut self) {
        self.at = None;
        self.known = KnownRows::Rows(BTreeMap::new(), Freshness::Stale);
        self.carried.clear();
        self.list = None;
    }

    /// Detaches it from a table that is replaced by one with these changes.
    pub(crate) fn carry_over<'a>(
        &mut self,
        deltas: impl Iterator<Item = &'a Delta>,
        table: &Table,
        dictionary: &mut Dictionary,
    ) {
        let (Some((_, compiled)), KnownRows::Since(since)) = (&self.at, &mut self.known) else {
            return;
        };
        if let Some(list) = &mut self.list {
            list.detach(table, dictionary);
        }
        for (slot, row) in core::mem::take(since) {
            let row = row.map(|row| dictionary.values(&row));
            self.carried.entry(dictionary.values(table.key(slot))).or_insert(row);
        }
        for Delta { key, .. } in deltas {
            let row = passing_row(key, compiled, table, dictionary);
            self.carried.entry(key.clone()).or_insert(row);
        }
        self.at = None;
    }

    /// Keeps the rows that the subscriber knows while its view is replaced.
    pub(crate) fn detach(&mut self, table: &Table, dictionary: &mut Dictionary) {
        if let (Some((_, compiled)), KnownRows::Since(since)) = (&self.at, &mut self.known) {
            let slots: Vec<Slot> = table.ordered(dictionary).collect();
            let mut rows = BTreeMap::new();
            for slot in slots.into_iter().filter(|slot| !since.contains_key(slot)) {
                if let Some(row) = table.row(slot).filter(|row| compiled.passes(row, dictionary)) {
                    rows.insert(dictionary.values(table.key(slot)), dictionary.values(row));
                }
            }
            for (slot, row) in since {
                if let Some(row) = row {
                    rows.insert(dictionary.values(table.key(*slot)), dictionary.values(row));
                }
            }
            for (key, row) in core::mem::take(&mut self.carried) {
                match row {
                    Some(row) => rows.insert(key, row),
                    None => rows.remove(&key),
                };
            }
            self.known = KnownRows::Rows(rows, Freshness::Stale);
        }
        if let KnownRows::Rows(_, freshness) = &mut self.known {
            *freshness = Freshness::Stale;
        }
        if let Some(list) = &mut self.list {
            list.detach(table, dictionary);
        }
        self.at = None;
    }

    /// Returns the net changes since the last poll. The first time, every row is new.
    pub(crate) fn poll(
        &mut self,
        source: &mut ReadSource<'_>,
        dictionary: &mut Dictionary,
    ) -> Vec<Delta> {
        self.poll_order(source, dictionary);
        self.deltas(source, dictionary)
    }

    /// Brings the list up to date. Returns true if the sequence of the rows is another one.
    fn poll_order(&mut self, source: &mut ReadSource<'_>, dictionary: &mut Dictionary) -> bool {
        let is_reordered = core::mem::take(&mut self.is_reordered);
        let (Some((_, compiled)), Some(list)) = (&self.at, &mut self.list) else {
            return is_reordered;
        };
        list.refresh(compiled, source, dictionary);
        let differs = list.take_edits(compiled, source.table, dictionary).is_some();
        // A move may bring other rows within the limit.
        if let (true, KnownRows::Rows(_, freshness)) = (differs, &mut self.known) {
            *freshness = Freshness::Stale;
        }
        differs
    }

    fn deltas(&mut self, source: &mut ReadSource<'_>, dictionary: &mut Dictionary) -> Vec<Delta> {
        let Some((_, compiled)) = &self.at else { return Vec::new() };
        match &mut self.known {
            KnownRows::Rows(_, Freshness::Fresh) => Vec::new(),
            KnownRows::Rows(known, Freshness::Stale) => {
                let table = source.table;
                let slots = match &self.list {
                    Some(list) => list.slots(compiled, 0..usize::MAX),
                    None => compiled.run(source, None, dictionary).slots,
                };
                let mut rows: BTreeMap<Key, Row> = BTreeMap::new();
                for slot in slots {
                    let row = table.row(slot).unwrap_or_default();
                    rows.insert(dictionary.values(table.key(slot)), dictionary.values(row));
                }
                let deltas = between(known, &rows);
                self.known = if compiled.is_limited() {
                    // With a limit, the changed rows alone do not tell which rows are in the
                    // result.
                    KnownRows::Rows(rows, Freshness::Fresh)
                } else {
                    KnownRows::Since(BTreeMap::new())
                };
                deltas
            }
            KnownRows::Since(known) => {
                let mut deltas = Vec::new();
                for (slot, before) in core::mem::take(known) {
                    let row = source.table.row(slot);
                    let after = row.filter(|row| compiled.passes(row, dictionary));
                    if before.as_deref() != after {
                        deltas.push(Delta {
                            key: dictionary.values(source.table.key(slot)),
                            before: before.map(|row| dictionary.values(&row)),
                            after: after.map(|row| dictionary.values(row)),
                        });
                    }
                }
                deltas.retain(|delta| !self.carried.contains_key(&delta.key));
                for (key, before) in core::mem::take(&mut self.carried) {
                    let after = passing_row(&key, compiled, source.table, dictionary);
                    let delta = Delta { key, before, after };
                    deltas.extend(Some(delta).filter(|it| it.columns().next().is_some()));
                }
                sort::sort(&mut deltas, |a, b| a.key.cmp(&b.key));
                deltas
            }
        }
    }

    /// Returns true if [`Subscription::poll`] would return a change, or if rows have moved. Counts as
    /// that poll.
    pub(crate) fn poll_changed(
        &mut self,
        source: &mut ReadSource<'_>,
        dictionary: &mut Dictionary,
    ) -> bool {
        let has_moved = self.poll_order(source, dictionary);
        self.has_deltas(source, dictionary) || has_moved
    }

    fn has_deltas(&mut self, source: &mut ReadSource<'_>, dictionary: &mut Dictionary) -> bool {
        let Some((_, compiled)) = &self.at else { return false };
        match &mut self.known {
            KnownRows::Since(known) if self.carried.is_empty() => {
                core::mem::take(known).into_iter().any(|(slot, before)| {
                    before.as_deref()
                        != source.table.row(slot).filter(|row| compiled.passes(row, dictionary))
                })
            }
            // The first poll needs no values of rows.
            KnownRows::Rows(known, _) if known.is_empty() && !compiled.is_limited() => {
                self.known = KnownRows::Since(BTreeMap::new());
                !compiled.run(source, None, dictionary).slots.is_empty()
            }
            _ => !self.deltas(source, dictionary).is_empty(),
        }
    }
}

/// Returns the row with a key, if it meets the condition of a query.
fn passing_row(
    key: &Key,
    query: &CompiledQuery,
    table: &Table,
    dictionary: &mut Dictionary,
) -> Option<Row> {
    let row = table.row(table.find_values(key, dictionary)?)?;
    query.passes(row, dictionary).then(|| dictionary.values(row))
}

/// Returns the changes from one result to the other, in the order of the keys.
fn between(before: &BTreeMap<Key, Row>, after: &BTreeMap<Key, Row>) -> Vec<Delta> {
    let is_same =
        |a: &Row, b: &Row| a.len() == b.len() && a.iter().zip(&**b).all(|(a, b)| a.is_same(b));
    let mut deltas = Vec::new();
    for (key, row) in before {
        let now = after.get(key);
        if now.is_none_or(|now| !is_same(row, now)) {
            let before = Some(row.clone());
            let after = now.cloned();
            deltas.push(Delta { key: key.clone(), before, after });
        }
    }
    for (key, row) in after.iter().filter(|(key, _)| !before.contains_key(*key)) {
        deltas.push(Delta { key: key.clone(), before: None, after: Some(row.clone()) });
    }
    sort::sort(&mut deltas, |a, b| a.key.cmp(&b.key));
    deltas
}
