//! Finds the clause that wrote a cell.

use alloc::string::String;
use alloc::vec::Vec;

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
        if self.find_key(&mut scope, &mut key).is_err() || table.find(&key) != Some(traced.slot) {
            return;
        }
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

/// A copy of the row, to which the clauses are applied.
struct TraceRow {
    row: Vec<Cell>,
    is_there: bool,
    place: Option<String>,
}
