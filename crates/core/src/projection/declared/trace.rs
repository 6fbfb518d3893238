//! Finds the clause that wrote a cell, and the clauses that applied to an event.

use alloc::string::String;
use alloc::vec::Vec;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use super::item::{self, ArrayItem};
use super::plan::{ClauseScope, RowEffect};
use super::{DeclaredProjection, EventScope};
use crate::table::{Slot, Table};
use crate::value::cell::Cell;

/// The cell to explain, and its row before the event.
#[derive(Debug, Clone, Copy)]
pub(crate) struct TracedCell<'a> {
    pub(crate) slot: Slot,
    pub(crate) before: Option<&'a [Cell]>,
    /// None asks for the clause that created the row.
    pub(crate) column: Option<usize>,
}

impl DeclaredProjection {
    /// Returns the place of the clause that wrote a cell last when the event was folded, such as
    /// `on.OrderPlaced.set.status`. Folds the event once more, into a copy of the row.
    pub(crate) fn trace(
        &self,
        plan: usize,
        event: &mut EventScope<'_>,
        traced: TracedCell<'_>,
        table: &Table,
    ) -> Option<String> {
        let mut tracing = TraceRow {
            row: traced.before.map_or_else(|| self.defaults.to_vec(), <[Cell]>::to_vec),
            is_there: traced.before.is_some(),
            place: None,
        };
        let plan = self.plans.get(plan).map_or(&self.any, |(_, plan)| plan);
        match &self.each {
            None => {
                self.trace_row(plan, ClauseScope::new(event, None), traced, table, &mut tracing);
            }
            Some(each) => {
                let elements = item::elements(event.json(each.slot)).ok().flatten();
                for (index, element) in elements.into_iter().flatten().enumerate() {
                    let item = ArrayItem { index, element, paths: &each.paths };
                    let scope = ClauseScope::new(event, Some(item));
                    self.trace_row(plan, scope, traced, table, &mut tracing);
                }
            }
        }
        tracing.place
    }

    fn trace_row(
        &self,
        plan: &[usize],
        scope: ClauseScope<'_, '_>,
        traced: TracedCell<'_>,
        table: &Table,
        tracing: &mut TraceRow,
    ) {
        let mut scope = scope;
        let mut key = Vec::new();
        let mut staged = Vec::new();
        let own = self.find_key(&mut scope, &mut key).ok().and_then(|()| table.find(&key));
        let slots = own.map(|own| self.spellings(own, table, scope.event.dictionary));
        if !slots.is_some_and(|slots| slots.contains(&traced.slot)) {
            return;
        }
        key.copy_from_slice(table.key(traced.slot));
        let TraceRow { row, is_there, place } = tracing;
        if !*is_there && place.is_none() {
            self.begin_row(&key, row);
        }
        scope.row = row;
        scope.previous = traced.before;
        for change in plan.iter().map(|change| &self.changes[*change]) {
            match change.apply(&mut scope, &mut staged) {
                Ok(RowEffect::Kept) => {
                    let writes =
                        change.steps.iter().find(|step| Some(step.column) == traced.column);
                    let begins = (!*is_there).then_some(&change.place);
                    if let Some(found) = writes.map(|step| &step.place).or(begins) {
                        *place = Some(found.clone());
                    }
                    *is_there = true;
                }
                Ok(RowEffect::Deleted) => {
                    *place = Some([&*change.place, ".delete"].concat());
                    *is_there = false;
                    self.begin_row(&key, scope.row);
                }
                Ok(RowEffect::None) | Err(_) => {}
            }
        }
    }
}

/// A clause of a table view that ran for an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct ClauseOutcome {
    /// The index of the clause in [`TableDefinition::on`](crate::TableDefinition::on).
    pub index: usize,
    /// False if its condition did not hold: with `each`, for any of the elements.
    pub has_applied: bool,
}

/// A row to which clauses applied for an event.
pub(crate) struct TracedWrite {
    pub(crate) key: Vec<Cell>,
    /// The cells after these clauses.
    pub(crate) row: Vec<Cell>,
    pub(crate) clauses: Vec<usize>,
}

/// Copies of the rows that an event has come to, by their keys.
type CopiedRows = HashMap<Vec<Cell>, Vec<Cell>, FixedState>;

impl DeclaredProjection {
    /// Folds an event once more, into copies of the rows of `table`, which are those before it.
    pub(crate) fn outcomes(
        &self,
        plan: usize,
        event: &mut EventScope<'_>,
        table: &Table,
    ) -> Vec<ClauseOutcome> {
        let plan = self.plans.get(plan).map_or(&self.any, |(_, plan)| plan);
        let mut outcomes: Vec<_> =
            plan.iter().map(|&index| ClauseOutcome { index, has_applied: false }).collect();
        let rows = self.try_event(plan, event, table, &mut |_, place| {
            outcomes[place].has_applied = true;
        });
        if self.each.is_some() && rows.is_empty() { Vec::new() } else { outcomes }
    }

    /// Does the same, and returns each row to which a clause applied, in the order of its first clause.
    pub(crate) fn writes(
        &self,
        plan: usize,
        event: &mut EventScope<'_>,
        table: &Table,
    ) -> Vec<TracedWrite> {
        let plan = self.plans.get(plan).map_or(&self.any, |(_, plan)| plan);
        let mut writes: Vec<TracedWrite> = Vec::new();
        let mut places = HashMap::<_, _, FixedState>::default();
        let mut rows = self.try_event(plan, event, table, &mut |key, place| {
            let at = *places.entry(key.to_vec()).or_insert(writes.len());
            if at == writes.len() {
                writes.push(TracedWrite {
                    key: key.to_vec(),
                    row: Vec::new(),
                    clauses: Vec::new(),
                });
            }
            writes[at].clauses.push(plan[place]);
        });
        for write in &mut writes {
            write.row = rows.remove(&write.key).unwrap_or_default();
        }
        writes
    }

    /// Calls `applied` with the key of a row and the place in `plan` of each clause that applies.
    fn try_event(
        &self,
        plan: &[usize],
        event: &mut EventScope<'_>,
        table: &Table,
        applied: &mut dyn FnMut(&[Cell], usize),
    ) -> CopiedRows {
        let mut rows = CopiedRows::default();
        let Some(each) = &self.each else {
            self.try_clauses(plan, ClauseScope::new(event, None), table, &mut rows, applied);
            return rows;
        };
        let elements = item::elements(event.json(each.slot)).ok().flatten();
        for (index, element) in elements.into_iter().flatten().enumerate() {
            let item = ArrayItem { index, element, paths: &each.paths };
            self.try_clauses(plan, ClauseScope::new(event, Some(item)), table, &mut rows, applied);
        }
        rows
    }

    fn try_clauses(
        &self,
        plan: &[usize],
        scope: ClauseScope<'_, '_>,
        table: &Table,
        rows: &mut CopiedRows,
        applied: &mut dyn FnMut(&[Cell], usize),
    ) {
        let mut scope = scope;
        let mut key = Vec::new();
        if self.find_key(&mut scope, &mut key).is_err() {
            return;
        }
        let is_copied = |slot| rows.contains_key(table.key(slot));
        let slot = table
            .find(&key)
            .map(|own| self.row_slot(own, &is_copied, table, scope.event.dictionary));
        if let Some(slot) = slot {
            key.copy_from_slice(table.key(slot));
        }
        let before = slot.and_then(|slot| table.row(slot));
        let copy = || before.map_or_else(|| self.new_row(&key), <[Cell]>::to_vec);
        scope.row = rows.entry(key.clone()).or_insert_with(copy);
        scope.previous = before;
        for (place, &index) in plan.iter().enumerate() {
            match self.changes[index].apply(&mut scope, &mut Vec::new()) {
                Ok(RowEffect::None) | Err(_) => continue,
                Ok(RowEffect::Kept) => {}
                Ok(RowEffect::Deleted) => self.begin_row(&key, scope.row),
            }
            applied(&key, place);
        }
    }
}

/// A copy of the row, to which the clauses are applied.
struct TraceRow {
    row: Vec<Cell>,
    is_there: bool,
    place: Option<String>,
}
