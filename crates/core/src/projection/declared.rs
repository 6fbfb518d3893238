//! Table views that are declared as data: their compiled form, and how events are folded into their
//! rows.
//!
//! `compile` turns a definition into a [`DeclaredProjection`], which has the clauses for each event
//! type (`plan`). Folding computes the event's key, runs these clauses on a copy of the row
//! (`pending`), and writes the copy if all succeed. `flat` is a fast path without the copy. `trace`
//! and `quarantine_effects` run the same clauses to explain a cell and to find stale rows.

mod column;
mod compile;
mod flat;
mod item;
mod lineage;
mod list;
mod outline;
mod pending;
mod plan;
mod quarantine_effects;
mod rows;
mod spellings;
mod trace;

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use super::{EventScope, ProjectError};
use crate::ColumnType;
use crate::sql::{EnumLabels, JsonNesting, NumberType, QualifiedName};
use crate::table::{ChangeRecorder, Table};
use crate::value::cell::Cell;
pub(crate) use flat::FlatData;
use flat::FlatPlan;
use item::ArrayItem;
use pending::PendingRows;
use plan::{ClauseScope, CompiledClause, CompiledExpr, RowEffect};
pub(crate) use quarantine_effects::QuarantinedEvent;
pub(crate) use rows::ROW_PLAN;
pub use trace::ClauseOutcome;
pub(crate) use trace::TracedCell;

/// A compiled table view.
#[derive(Debug, Clone)]
pub(crate) struct DeclaredProjection {
    key: Box<[KeyPart]>,
    each: Option<EachClause>,
    pub(crate) columns: Vec<String>,
    pub(crate) key_columns: usize,
    /// The types of the columns, where they are declared or can be inferred.
    pub(crate) types: Box<[Option<ColumnType>]>,
    pub(crate) nesting: Box<[JsonNesting]>,
    /// The labels of each column that is an enum.
    pub(crate) enums: Box<[Option<EnumLabels>]>,
    pub(crate) numbers: Box<[NumberType]>,
    /// True if a division has operands whose types are unknown.
    pub(crate) divides_unknown_types: bool,
    /// True for the view of a `PostgreSQL` table.
    is_source_table: bool,
    /// The values of a new row.
    defaults: Box<[Cell]>,
    /// The clauses.
    changes: Box<[CompiledClause]>,
    /// The clauses that apply to each event type with its own entry, by their indexes.
    plans: Box<[(String, Vec<usize>)]>,
    /// The clauses that apply to events of all other types, except a server's own.
    any: Vec<usize>,
    /// The same plans as flat steps, where that is possible.
    flat: Box<[Option<FlatPlan>]>,
}

#[derive(Debug, Clone)]
struct KeyPart {
    /// The field that it reads, or `key` with its number.
    name: String,
    value: CompiledExpr,
    column_type: Option<ColumnType>,
    /// The column that shows this part. There is none if the view itself changes that column.
    column: Option<usize>,
    /// True if each spelling is a key of its own, since a log or a database tells them apart.
    is_exact: bool,
}

/// The array by which an event is unnested.
#[derive(Debug, Clone)]
struct EachClause {
    /// The slot of the array in the data.
    slot: usize,
    /// The paths into an element that are in use.
    paths: Vec<QualifiedName>,
}

/// Buffers that are reused from event to event.
#[derive(Debug, Clone, Default)]
pub(crate) struct ScratchBuffers {
    key: Vec<Cell>,
    pending: PendingRows,
    staged: Vec<Cell>,
}

impl DeclaredProjection {
    /// Returns the number of the plan for events of this type, if they have any effect.
    pub(crate) fn clauses(&self, event_type: &str) -> Option<usize> {
        let plan_of = |wanted: &str| self.plans.iter().position(|(name, _)| name == wanted);
        let shared = if crate::definition::is_server_type(event_type) {
            plan_of(crate::TableDefinition::SERVER_TYPES)
        } else {
            (!self.any.is_empty()).then_some(self.plans.len())
        };
        plan_of(event_type).or(shared)
    }

    /// Returns the number of parts of the key.
    pub(crate) fn key_width(&self) -> usize {
        self.key.len()
    }

    /// Folds an event into its rows. All changes are computed before the first one is applied.
    ///
    /// If the event is refused, its keys are blocked, so that later events of these keys wait. A
    /// number that is too large is an exception: no other definition could accept it, so nothing
    /// waits for it.
    #[inline(never)]
    pub(crate) fn fold(
        &self,
        plan: usize,
        event: &mut EventScope<'_>,
        scratch: &mut ScratchBuffers,
        recorder: &mut ChangeRecorder<'_>,
    ) -> Result<(), ProjectError> {
        if plan == ROW_PLAN {
            return self.fold_row_event(event, recorder);
        }
        let decided = self.decide(plan, event, scratch, recorder.table);
        if let Err(error) = &decided {
            if !error.is_number() && !event.log.is_erased(event.event.position) {
                self.block_keys(event, &mut scratch.key, recorder.table);
            }
            return decided;
        }
        for (slot, row) in scratch.pending.changed(self.columns.len()) {
            recorder.put(slot, row);
        }
        Ok(())
    }

    fn decide(
        &self,
        plan: usize,
        event: &mut EventScope<'_>,
        scratch: &mut ScratchBuffers,
        table: &mut Table,
    ) -> Result<(), ProjectError> {
        scratch.pending.clear();
        let plan = self.plans.get(plan).map_or(&self.any, |(_, plan)| plan);
        match &self.each {
            None => self.fold_row(plan, ClauseScope::new(event, None), scratch, table)?,
            Some(each) => {
                let elements = item::elements(event.json(each.slot))
                    .map_err(|error| ProjectError::Evaluate { place: "each".into(), error })?;
                for (index, element) in elements.into_iter().flatten().enumerate() {
                    let item = ArrayItem { index, element, paths: &each.paths };
                    let scope = ClauseScope::new(event, Some(item));
                    self.fold_row(plan, scope, scratch, table)
                        .map_err(|error| ProjectError::Element { index, error: Box::new(error) })?;
                }
            }
        }
        Ok(())
    }

    /// Blocks all keys of an event that can be computed.
    #[cold]
    fn block_keys(&self, event: &mut EventScope<'_>, key: &mut Vec<Cell>, table: &mut Table) {
        let position = event.event.position;
        let mut block_key = |mut scope: ClauseScope<'_, '_>| {
            if self.find_key(&mut scope, key).is_ok() {
                let own = table.slot(key);
                let is_blocked = |slot| table.blocked.behind(slot).is_some();
                let slot = self.row_slot(own, &is_blocked, table, scope.event.dictionary);
                table.blocked.add(slot, position);
            }
        };
        let Some(each) = &self.each else { return block_key(ClauseScope::new(event, None)) };
        let elements = item::elements(event.json(each.slot)).ok().flatten();
        for (index, element) in elements.into_iter().flatten().enumerate() {
            let item = ArrayItem { index, element, paths: &each.paths };
            block_key(ClauseScope::new(event, Some(item)));
        }
    }

    /// Applies the clauses to the row of an event or of an array element.
    fn fold_row(
        &self,
        plan: &[usize],
        scope: ClauseScope<'_, '_>,
        scratch: &mut ScratchBuffers,
        table: &mut Table,
    ) -> Result<(), ProjectError> {
        let ScratchBuffers { key, pending, staged } = scratch;
        let mut scope = scope;
        self.find_key(&mut scope, key)?;
        let mut slot = table.slot(key);
        if table.row(slot).is_none() && self.may_respell(table, scope.event.dictionary) {
            let is_in_use = |slot| table.blocked.behind(slot).is_some() || pending.has(slot);
            slot = self.row_slot(slot, &is_in_use, table, scope.event.dictionary);
            key.copy_from_slice(table.key(slot));
        }
        if let Some(first) = table.blocked.behind(slot) {
            return Err(ProjectError::Waiting { first });
        }
        let before = table.row(slot);
        let (index, is_new) = match &self.each {
            None => (pending.add(slot, before), true),
            Some(_) => pending.find_or_add(slot, before),
        };
        let (state, row) = pending.row(index, self.columns.len());
        if is_new && before.is_none() {
            self.begin_row(key, row);
            if self.is_source_table {
                self.keep_decimals(&mut scope, row);
            }
        }
        scope.row = row;
        scope.previous = before;
        for change in plan {
            match self.changes[*change].apply(&mut scope, staged)? {
                RowEffect::None => {}
                RowEffect::Kept => state.becomes(true),
                RowEffect::Deleted => {
                    state.becomes(false);
                    self.begin_row(key, scope.row);
                }
            }
        }
        Ok(())
    }

    fn find_key(
        &self,
        scope: &mut ClauseScope<'_, '_>,
        key: &mut Vec<Cell>,
    ) -> Result<(), ProjectError> {
        key.clear();
        for part in &self.key {
            let cell = part
                .value
                .compute(scope)
                .and_then(|cell| column::admit(part.column_type, cell, scope.event.dictionary))
                .map_err(|error| ProjectError::Evaluate { place: "key".into(), error })?;
            if cell.is_null() {
                return Err(ProjectError::NullKey);
            }
            key.push(scope.event.dictionary.canonical(cell));
        }
        Ok(())
    }

    /// Writes the key into a new row as the event has it. Only the point in `7.0` tells `/` that a
    /// source's column is no integer.
    fn keep_decimals(&self, scope: &mut ClauseScope<'_, '_>, row: &mut [Cell]) {
        for part in &self.key {
            if let (Some(column), Ok(cell)) = (part.column, part.value.compute(scope)) {
                row[column] = cell;
            }
        }
    }

    /// Returns a new row with this key.
    pub(crate) fn new_row(&self, key: &[Cell]) -> Vec<Cell> {
        let mut row = self.defaults.to_vec();
        self.begin_row(key, &mut row);
        row
    }

    /// Resets `row` to a new row with this key.
    fn begin_row(&self, key: &[Cell], row: &mut [Cell]) {
        row.copy_from_slice(&self.defaults);
        for (cell, part) in key.iter().zip(&self.key) {
            if let Some(column) = part.column {
                row[column] = *cell;
            }
        }
    }
}
