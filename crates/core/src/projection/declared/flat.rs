//! The most common clauses as flat steps, which change a row without a copy of it.
//!
//! They set columns to values of the event and add integers. Any other clause, and any event with
//! an unusual value, is folded by [`DeclaredProjection::fold`], with the same result.

use alloc::vec::Vec;

use super::DeclaredProjection;
use super::plan::{ClauseOperand, ColumnAction, ColumnStep, CompiledExpr};
use crate::log::event::EventField;
use crate::projection::{BatchEvent, BatchValues};
use crate::sql::Operator;
use crate::table::{CellChange, ChangeRecorder};
use crate::value::cell::{Cell, Dictionary};

/// The steps for the events of one type, in the order of their columns.
#[derive(Debug, Clone)]
pub(super) struct FlatPlan {
    key: FlatValue,
    steps: Vec<(usize, FlatStep)>,
    /// The steps for a new row, which has one for every column.
    first_steps: Vec<(usize, FlatStep)>,
}

/// The values of a batch, and the dictionary for their cells.
#[derive(Debug)]
pub(crate) struct FlatData<'a> {
    pub(crate) values: BatchValues<'a>,
    pub(crate) dictionary: &'a mut Dictionary,
}

#[derive(Debug, Clone, Copy)]
enum FlatStep {
    Set(FlatValue),
    /// Adds a product.
    Add(FlatValue, FlatValue),
}

#[derive(Debug, Clone, Copy)]
enum FlatValue {
    Constant(Cell),
    Data(usize),
    Subject,
    Type,
    Time,
}

impl FlatValue {
    fn of(operand: ClauseOperand) -> Option<Self> {
        Some(match operand {
            ClauseOperand::Constant(cell) => Self::Constant(cell),
            ClauseOperand::Data(slot) => Self::Data(slot),
            ClauseOperand::Event(EventField::Subject) => Self::Subject,
            ClauseOperand::Event(EventField::Type) => Self::Type,
            ClauseOperand::Event(EventField::Time) => Self::Time,
            _ => return None,
        })
    }

    #[expect(clippy::inline_always, reason = "a call would take longer than most values")]
    #[inline(always)]
    fn read(&self, event: &BatchEvent, data: &mut FlatData<'_>) -> Cell {
        match *self {
            Self::Constant(cell) => cell,
            Self::Data(slot) => data.values.cell(event, slot, data.dictionary),
            Self::Subject => event.names.subject,
            Self::Type => event.names.event_type,
            Self::Time => event.time.map_or(Cell::NULL, Dictionary::moment),
        }
    }
}

impl FlatStep {
    fn of(step: &ColumnStep) -> Option<Self> {
        let one = FlatValue::Constant(Cell::of_count(1));
        Some(match (step.column_type, step.action, &step.value) {
            (None, ColumnAction::Set, CompiledExpr::Leaf(value)) => {
                Self::Set(FlatValue::of(*value)?)
            }
            (None, ColumnAction::Add, CompiledExpr::Leaf(value)) => {
                Self::Add(FlatValue::of(*value)?, one)
            }
            (None, ColumnAction::Add, CompiledExpr::Binary(Operator::Multiply, a, b)) => {
                Self::Add(FlatValue::of(*a)?, FlatValue::of(*b)?)
            }
            _ => return None,
        })
    }

    #[inline]
    fn result(&self, before: Cell, event: &BatchEvent, data: &mut FlatData<'_>) -> Option<Cell> {
        // Checking a product of 64 bits is a call in WebAssembly.
        let half = |cell: Cell| i32::try_from(cell.small_integer()?).ok().map(i64::from);
        match self {
            Self::Set(value) => {
                Some(value.read(event, data)).filter(|cell| *cell != Cell::UNREADABLE)
            }
            Self::Add(a, b) => {
                let sum = if before.is_null() { 0 } else { before.small_integer()? };
                Cell::of_small_integer(
                    sum + half(a.read(event, data))? * half(b.read(event, data))?,
                )
            }
        }
    }
}

impl DeclaredProjection {
    /// Finds the plans that can be flat.
    pub(super) fn flatten(mut self) -> Self {
        let plans = self.plans.iter().map(|(_, plan)| plan).chain([&self.any]);
        self.flat = plans.map(|plan| self.flat_plan(plan)).collect();
        self
    }

    fn flat_plan(&self, plan: &[usize]) -> Option<FlatPlan> {
        let ([part], None, [_, ..]) = (&self.key[..], &self.each, plan) else { return None };
        let (CompiledExpr::Leaf(key), None) = (&part.value, part.column_type) else { return None };
        let key = FlatValue::of(*key)?;
        let mut by_column = alloc::vec![None; self.columns.len()];
        for clause in plan.iter().map(|number| &self.changes[*number]) {
            if clause.when.is_some() || clause.delete {
                return None;
            }
            for step in &clause.steps {
                if by_column[step.column].replace(FlatStep::of(step)?).is_some() {
                    return None;
                }
            }
        }
        let mut flat = FlatPlan { key, steps: Vec::new(), first_steps: Vec::new() };
        for (column, step) in by_column.into_iter().enumerate() {
            let first = if part.column == Some(column) {
                key
            } else {
                FlatValue::Constant(self.defaults[column])
            };
            flat.steps.extend(step.map(|step| (column, step)));
            flat.first_steps.push((column, step.unwrap_or(FlatStep::Set(first))));
        }
        Some(flat)
    }

    /// Folds an event with the values in `data`, and lists its changes. Returns none, with all rows
    /// as they were, if flat steps cannot do it. The table must have no retention.
    #[inline]
    pub(crate) fn fold_flat(
        &self,
        plan: usize,
        event: &BatchEvent,
        data: &mut FlatData<'_>,
        ChangeRecorder { table, changes }: ChangeRecorder<'_>,
    ) -> Option<()> {
        let plan = self.flat.get(plan)?.as_ref()?;
        let key = plan.key.read(event, data);
        if !key.is_text() && key.small_integer().is_none() {
            return None;
        }
        let slot = table.slot(&[key]);
        if table.blocked.behind(slot).is_some() {
            return None;
        }
        changes.clear();
        let row = table.row(slot);
        if row.is_none()
            && self.may_respell(table, data.dictionary)
            && !table.other_spellings(slot, data.dictionary).is_empty()
        {
            return None;
        }
        let (steps, cells) =
            row.map_or((&plan.first_steps, &self.defaults[..]), |row| (&plan.steps, row));
        if row.is_none() {
            changes.push(CellChange { slot, index: 0, before: Cell::NULL, after: Cell::TRUE });
        }
        for (column, step) in steps {
            let after = step.result(cells[*column], event, data)?;
            let before = if row.is_some() { cells[*column] } else { Cell::NULL };
            if before != after {
                changes.push(CellChange { slot, index: column + 1, before, after });
            }
        }
        table.apply(changes);
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use alloc::format;
    use alloc::vec::Vec;

    use crate::{
        Clause, Definitions, Engine, Epoch, NewEvent, Position, Rng, TableDefinition,
        ViewDefinition,
    };

    /// Returns an engine whose clauses are flat unless they have a condition.
    fn defined(when: Option<&str>) -> Engine {
        let pairs = |all: &[(&str, &str)]| {
            all.iter().map(|&(name, value)| (name.into(), value.into())).collect()
        };
        let clause = |set, add| Clause {
            when: when.map(Into::into),
            set: pairs(set),
            add: pairs(add),
            ..Clause::default()
        };
        let on = [
            ("*".into(), clause(&[("last", "type")], &[("events", "1")])),
            ("T0".into(), clause(&[("sum", "data.a"), ("at", "time")], &[])),
            ("T1".into(), clause(&[("stream", "subject")], &[("sum", "data.a * data.b")])),
            ("T2".into(), clause(&[], &[("events", "data.b")])),
            ("T3".into(), Clause { delete: true, ..Clause::default() }),
        ];
        let table = TableDefinition {
            key: ["data.k".into()].into(),
            on: on.into(),
            ..TableDefinition::default()
        };
        let views = [("v".into(), ViewDefinition::Table(table))].into();
        let mut engine = Engine::default();
        engine.define(&Definitions { views, ..Definitions::default() }).unwrap();
        engine
    }

    #[test]
    fn flat_steps_give_the_same_rows_quarantine_and_past_as_clauses() {
        let values = [
            "1",
            "0",
            "-7",
            "2147483647",
            "1152921504606846975",
            "1.0",
            "null",
            "true",
            "\"x\"",
            "1e999",
        ];
        for seed in 0..200 {
            let mut rng = Rng::new(seed);
            let mut engines = [defined(None), defined(Some("id <> ''"))];
            for id in 0..40 {
                let [k, a, b] =
                    [(); 3].map(|()| values[usize::try_from(rng.below(1 + seed % 10)).unwrap()]);
                let event = NewEvent {
                    id: format!("{id}"),
                    source: "/test".into(),
                    event_type: format!("T{}", rng.below(5)),
                    subject: format!("s{id}"),
                    time: None,
                    data: format!(r#"{{"k":{k},"a":{a},"b":{b}}}"#),
                    attributes: Vec::new(),
                };
                for engine in &mut engines {
                    engine.append(Epoch::new(1), &event).unwrap();
                }
            }
            for position in (0..=40).rev().map(Position::new) {
                let [flat, other] = engines.each_mut().map(|engine| {
                    engine.seek(position);
                    (engine.digest(), engine.quarantined("v"))
                });
                assert_eq!(flat, other, "seed {seed}, {position}");
            }
        }
    }
}
