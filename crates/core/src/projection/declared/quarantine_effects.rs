//! Folds a quarantined event as far as that is possible, to learn what it would do to its rows.

use alloc::vec;
use alloc::vec::Vec;

use super::item::{self, ArrayItem};
use super::plan::{
    ClauseCondition, ClauseOperand, ClauseScope, ColumnAction, CompiledClause, CompiledExpr,
};
use super::{DeclaredProjection, KeyPart, column};
use crate::Position;
use crate::log::event::EventField;
use crate::projection::EventScope;
use crate::table::{FROZEN, LOOSE, QuarantineEffect, Slot, Table};
use crate::value::cell::Cell;

const UNKNOWN: Cell = Cell::UNREADABLE;

/// A quarantined event.
#[derive(Clone, Copy)]
pub(crate) struct QuarantinedEvent {
    pub(crate) position: Position,
    /// The name of its stream, which may be unknown.
    pub(crate) stream: Cell,
    /// The number of its plan. Without one, any clause may apply.
    pub(crate) plan: Option<usize>,
}

impl QuarantinedEvent {
    /// Returns true if the key of a slot is blocked from this event on, or from an earlier one.
    fn waits_in(self, slot: Slot, table: &Table) -> bool {
        table.blocked.behind(slot).is_some_and(|first| first <= self.position)
    }

    /// Returns the name under which the event's effect is stored for a key whose row is not frozen.
    pub(crate) fn name(self, key: &[Cell]) -> Vec<Cell> {
        let is_stray = self.stream != UNKNOWN && key.iter().all(|cell| *cell == UNKNOWN);
        [key, &[if is_stray { self.stream } else { LOOSE }]].concat()
    }
}

impl DeclaredProjection {
    /// Notes what an event would do. It has no values if it could not be upcast.
    #[cold]
    pub(crate) fn hold(
        &self,
        event: QuarantinedEvent,
        mut values: Option<&mut EventScope<'_>>,
        table: &mut Table,
    ) {
        let mut items = vec![None];
        if let (Some(each), Some(scope)) = (&self.each, &values) {
            if let Ok(elements) = item::elements(scope.json(each.slot)) {
                let item =
                    |(index, element)| Some(ArrayItem { index, element, paths: &each.paths });
                items = elements.into_iter().flatten().enumerate().map(item).collect();
            } else {
                values = None;
            }
        }
        for item in items {
            let mut scope = values.as_deref_mut().map(|values| ClauseScope::new(values, item));
            let mut key: Vec<Cell> = self
                .key
                .iter()
                .map(|part| part.of(event, scope.as_mut()).unwrap_or(UNKNOWN))
                .collect();
            if let (Some(own), Some(scope)) = (table.find(&key), &scope) {
                let slots = self.spellings(own, table, scope.event.dictionary);
                if let Some(blocked) = slots.into_iter().find(|slot| event.waits_in(*slot, table)) {
                    key.copy_from_slice(table.key(blocked));
                }
            }
            self.record_key_effect(event, &key, scope, table);
        }
    }

    /// Notes what an event would do to the row with a key.
    pub(crate) fn record_key_effect(
        &self,
        event: QuarantinedEvent,
        key: &[Cell],
        scope: Option<ClauseScope<'_, '_>>,
        table: &mut Table,
    ) {
        table.note_quarantined(key);
        let frozen = table
            .find(key)
            .filter(|slot| table.retention.is_none() && event.waits_in(*slot, table));
        let name = if frozen.is_some() { [key, &[FROZEN]].concat() } else { event.name(key) };
        let earlier = table.quarantine_effects.get(&name).and_then(|held| held.effects.last());
        let width = self.columns.len();
        let mut effect =
            earlier.map_or_else(|| QuarantineEffect::none(width), |(_, it)| it.clone());

        let new = self.new_row(key);
        let mut row = vec![UNKNOWN; width];
        let mut previous = row.clone();
        if let Some(slot) = frozen {
            row.copy_from_slice(table.row(slot).unwrap_or(&new));
            effect.apply(&mut row);
            if table.row(slot).is_some() && !effect.may_delete {
                previous.copy_from_slice(&row);
            }
        }
        let plan = event.plan.map(|plan| self.plans.get(plan).map_or(&self.any, |(_, it)| it));
        let plan = plan.map_or_else(|| (0..self.changes.len()).collect(), Vec::clone);
        let mut values = scope.map(|scope| (scope.event, scope.item));
        for clause in plan.into_iter().map(|number| &self.changes[number]) {
            if effect.may_delete && !clause.delete {
                for (column, default) in new.iter().enumerate().skip(self.key_columns) {
                    effect.write(&mut row, column, *default, false);
                }
            }
            let mut before = row.clone();
            let scope = values.as_mut().map(|(event, item)| ClauseScope {
                event,
                item: *item,
                row: &mut before,
                previous: Some(&previous),
            });
            clause.hold(scope, &mut row, &mut effect);
        }
        if frozen.is_none() {
            self.spread(&mut row, &mut effect);
        }
        table.quarantine_effects.put(&name, event.position, effect);
    }

    /// Adds the columns that later events may compute wrongly, since they read a column that is stale.
    fn spread(&self, row: &mut [Cell], effect: &mut QuarantineEffect) {
        loop {
            let before = effect.clone();
            for clause in self.changes.iter().filter(|clause| clause.reads(&before)) {
                clause.hold(None, row, effect);
            }
            if *effect == before {
                return;
            }
        }
    }
}

impl KeyPart {
    fn of(&self, event: QuarantinedEvent, scope: Option<&mut ClauseScope<'_, '_>>) -> Option<Cell> {
        let Some(scope) = scope else {
            let is_subject =
                matches!(self.value, CompiledExpr::Leaf(ClauseOperand::Event(EventField::Subject)));
            return is_subject.then_some(event.stream);
        };
        let cell = self.value.compute(scope).ok().filter(|cell| !cell.is_null())?;
        let cell = column::admit(self.column_type, cell, scope.event.dictionary).ok()?;
        Some(scope.event.dictionary.canonical(cell))
    }
}

impl CompiledClause {
    fn hold(
        &self,
        mut scope: Option<ClauseScope<'_, '_>>,
        row: &mut [Cell],
        effect: &mut QuarantineEffect,
    ) {
        let holds = self.when.as_ref().map_or(Some(true), |when| when.holds(scope.as_mut()?).ok());
        if holds == Some(false) {
            return;
        }
        effect.may_delete |= self.delete;
        effect.may_write |= !self.delete;
        for step in &self.steps {
            let scope = scope
                .as_mut()
                .filter(|it| step.action == ColumnAction::Set || it.row[step.column] != UNKNOWN);
            let cell = scope.and_then(|scope| step.run(scope).ok());
            effect.write(row, step.column, cell.unwrap_or(UNKNOWN), holds.is_some());
        }
    }

    /// Returns true if the clause reads a column that an effect changes.
    fn reads(&self, effect: &QuarantineEffect) -> bool {
        let mut is_read = false;
        let mut see = |operand: &ClauseOperand| {
            if let ClauseOperand::Column(column) | ClauseOperand::Previous(column) = operand {
                is_read |= effect.cells[*column].is_some();
            }
        };
        match &self.when {
            Some(ClauseCondition::Compare(_, a, b)) => [a, b].into_iter().for_each(&mut see),
            Some(ClauseCondition::Tree(expr)) => expr.for_each_leaf(&mut see),
            None => {}
        }
        for step in &self.steps {
            match &step.value {
                CompiledExpr::Leaf(operand) => see(operand),
                CompiledExpr::Binary(_, a, b) => [a, b].into_iter().for_each(&mut see),
                CompiledExpr::Tree(expr) => expr.for_each_leaf(&mut see),
            }
        }
        is_read
    }
}
