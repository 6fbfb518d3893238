//! The compiled clauses of table views. Common expressions are stored flat, so that they run
//! without recursion.

use alloc::string::String;
use alloc::vec::Vec;

use super::column::admit;
use super::item::ArrayItem;
use super::list;
use crate::ColumnType;
use crate::log::event::{EventField, whole};
use crate::projection::{EventScope, ProjectError};
use crate::sql::{EvalScope, EvaluateError, Expr, Operator, binary};
use crate::value::cell::{Cell, Dictionary};

/// The source of a value in an expression of a table view.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ClauseOperand {
    Event(EventField),
    /// An attribute that not all events have, by its number.
    Attribute(usize),
    /// A slot of the event's data.
    Data(usize),
    /// A path into the array element, by its number.
    Item(usize),
    /// The index of the element in its array.
    ItemIndex,
    /// A column of the row in its current state.
    Column(usize),
    /// A column of the row before the event.
    Previous(usize),
    Constant(Cell),
}

/// The values that the expressions of a clause can use.
pub(crate) struct ClauseScope<'s, 'a> {
    pub(super) event: &'s mut EventScope<'a>,
    pub(super) item: Option<ArrayItem<'s>>,
    /// The current row. A new row has its key and the defaults.
    pub(super) row: &'s mut [Cell],
    /// The row before the event, if it existed.
    pub(super) previous: Option<&'s [Cell]>,
}

impl<'s, 'a> ClauseScope<'s, 'a> {
    /// Creates a scope without a row, for computing the key.
    pub(super) fn new(event: &'s mut EventScope<'a>, item: Option<ArrayItem<'s>>) -> Self {
        Self { event, item, row: &mut [], previous: None }
    }
}

impl EvalScope<ClauseOperand> for ClauseScope<'_, '_> {
    #[inline(never)]
    fn leaf(&mut self, source: &ClauseOperand) -> Result<Cell, EvaluateError> {
        let event = &mut *self.event;
        Ok(match *source {
            ClauseOperand::Constant(cell) => cell,
            ClauseOperand::Data(slot) => event.data(slot)?,
            ClauseOperand::Column(index) => known(self.row[index])?,
            ClauseOperand::Previous(index) => {
                known(self.previous.map_or(Cell::NULL, |row| row[index]))?
            }
            ClauseOperand::Event(field) => event.field(field),
            ClauseOperand::Attribute(number) => event.attribute(number)?,
            ClauseOperand::Item(path) => match &self.item {
                Some(item) => item.value(path, event.dictionary)?,
                None => Cell::NULL,
            },
            ClauseOperand::ItemIndex => match &self.item {
                Some(item) => event.dictionary.integer(whole(item.index as u64)),
                None => Cell::NULL,
            },
        })
    }

    fn dictionary(&mut self) -> &mut Dictionary {
        self.event.dictionary
    }
}

/// Returns an error for a cell that a quarantined event has left unknown.
fn known(cell: Cell) -> Result<Cell, EvaluateError> {
    if cell == Cell::UNREADABLE {
        return Err(EvaluateError::Type {
            operation: "column",
            expected: "a value",
            found: "none",
        });
    }
    Ok(cell)
}

/// A compiled expression. All but the simplest ones are trees.
#[derive(Debug, Clone)]
pub(super) enum CompiledExpr {
    Leaf(ClauseOperand),
    Binary(Operator, ClauseOperand, ClauseOperand),
    Tree(Expr<ClauseOperand>),
}

impl CompiledExpr {
    pub(super) fn of(expr: Expr<ClauseOperand>) -> Self {
        match expr {
            Expr::Leaf(source) => Self::Leaf(source),
            Expr::Binary(operator, a, b) if !matches!(operator, Operator::And | Operator::Or) => {
                match (*a, *b) {
                    (Expr::Leaf(a), Expr::Leaf(b)) => Self::Binary(operator, a, b),
                    (a, b) => Self::Tree(Expr::Binary(operator, a.into(), b.into())),
                }
            }
            expr => Self::Tree(expr),
        }
    }

    #[inline]
    pub(super) fn compute(&self, scope: &mut ClauseScope<'_, '_>) -> Result<Cell, EvaluateError> {
        match self {
            Self::Leaf(source) => scope.leaf(source),
            Self::Binary(operator, a, b) => {
                let a = scope.leaf(a)?;
                let b = scope.leaf(b)?;
                binary(*operator, a, b, scope.event.dictionary)
            }
            Self::Tree(expr) => expr.evaluate(scope),
        }
    }
}

/// The condition of a clause.
#[derive(Debug, Clone)]
pub(super) enum ClauseCondition {
    /// A comparison of two leaves.
    Compare(Operator, ClauseOperand, ClauseOperand),
    Tree(Expr<ClauseOperand>),
}

impl ClauseCondition {
    pub(super) fn of(expr: Expr<ClauseOperand>) -> Self {
        match CompiledExpr::of(expr) {
            CompiledExpr::Binary(operator, a, b) if is_comparison(operator) => {
                Self::Compare(operator, a, b)
            }
            CompiledExpr::Binary(operator, a, b) => {
                Self::Tree(Expr::Binary(operator, Expr::Leaf(a).into(), Expr::Leaf(b).into()))
            }
            CompiledExpr::Leaf(source) => Self::Tree(Expr::Leaf(source)),
            CompiledExpr::Tree(expr) => Self::Tree(expr),
        }
    }

    #[inline]
    pub(super) fn holds(&self, scope: &mut ClauseScope<'_, '_>) -> Result<bool, EvaluateError> {
        match self {
            Self::Compare(operator, a, b) => {
                let a = scope.leaf(a)?;
                let b = scope.leaf(b)?;
                let dictionary = &mut *scope.event.dictionary;
                match operator {
                    Operator::Equal if a.is_text() && b.is_text() => {
                        Ok(dictionary.is_same_text(a, b))
                    }
                    Operator::NotEqual if a.is_text() && b.is_text() => {
                        Ok(!dictionary.is_same_text(a, b))
                    }
                    _ => Ok(binary(*operator, a, b, dictionary)? == Cell::TRUE),
                }
            }
            Self::Tree(expr) => expr.is_true("when", scope),
        }
    }
}

fn is_comparison(operator: Operator) -> bool {
    matches!(
        operator,
        Operator::Equal
            | Operator::NotEqual
            | Operator::Less
            | Operator::LessOrEqual
            | Operator::Greater
            | Operator::GreaterOrEqual
    )
}

/// The effect of a clause on a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ColumnAction {
    Set,
    Add,
    Max,
    Min,
    /// Appends to a list of at most this many elements.
    Append(usize),
    /// Does the same with values that are JSON.
    AppendJson(usize),
}

impl ColumnAction {
    /// Returns the new value of a column.
    #[inline]
    fn result(
        self,
        before: Cell,
        value: Cell,
        dictionary: &mut Dictionary,
    ) -> Result<Cell, EvaluateError> {
        Ok(match self {
            Self::Set => value,
            Self::Add => sum(before, value, dictionary)?,
            Self::Max | Self::Min if value.is_null() => before,
            Self::Max | Self::Min if before.is_null() => value,
            // The order of cells has all texts after all numbers.
            Self::Max | Self::Min if value.is_text() != before.is_text() => {
                let operator = if self == Self::Max { Operator::Greater } else { Operator::Less };
                if binary(operator, value, before, dictionary)? == Cell::TRUE {
                    value
                } else {
                    before
                }
            }
            Self::Max if dictionary.compare(value, before).is_gt() => value,
            Self::Min if dictionary.compare(value, before).is_lt() => value,
            Self::Max | Self::Min => before,
            Self::Append(limit) => list::append(before, value, false, limit, dictionary)?,
            Self::AppendJson(limit) => list::append(before, value, true, limit, dictionary)?,
        })
    }
}

/// Returns a sum in which NULL counts as 0.
#[inline]
fn sum(before: Cell, amount: Cell, dictionary: &mut Dictionary) -> Result<Cell, EvaluateError> {
    if let (Some(a), Some(b)) = (before.small_integer(), amount.small_integer()) {
        // The sum of two integers of 61 bits fits 64 bits.
        return Ok(dictionary.integer(a + b));
    }
    let zero = dictionary.integer(0);
    let or_zero = |cell: Cell| if cell.is_null() { zero } else { cell };
    binary(Operator::Add, or_zero(before), or_zero(amount), dictionary)
}

/// The change of one column by a clause.
#[derive(Debug, Clone)]
pub(super) struct ColumnStep {
    /// The place in the definition, such as `on.OrderPlaced.set.status`.
    pub(super) place: String,
    pub(super) column: usize,
    pub(super) action: ColumnAction,
    pub(super) value: CompiledExpr,
    /// The declared type of the column.
    pub(super) column_type: Option<ColumnType>,
}

impl ColumnStep {
    pub(super) fn run(&self, scope: &mut ClauseScope<'_, '_>) -> Result<Cell, ProjectError> {
        let result = self.value.compute(scope).and_then(|value| {
            let dictionary = &mut *scope.event.dictionary;
            let result = self.action.result(scope.row[self.column], value, dictionary)?;
            admit(self.column_type, result, dictionary)
        });
        result.map_err(|error| ProjectError::Evaluate { place: self.place.clone(), error })
    }
}

/// A compiled clause.
#[derive(Debug, Clone)]
pub(super) struct CompiledClause {
    /// The place in the definition, such as `on.OrderPlaced`.
    pub(super) place: String,
    pub(super) when: Option<ClauseCondition>,
    pub(super) steps: Vec<ColumnStep>,
    /// True if a step reads a column that an earlier step writes.
    pub(super) is_entangled: bool,
    pub(super) delete: bool,
}

/// The effect of a clause on a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RowEffect {
    /// The condition was not met, so nothing changed.
    None,
    /// The row exists, with the changes of the clause.
    Kept,
    Deleted,
}

impl CompiledClause {
    /// Applies the clause to the row. All its expressions see the row as it was before.
    #[inline]
    pub(super) fn apply(
        &self,
        scope: &mut ClauseScope<'_, '_>,
        staged: &mut Vec<Cell>,
    ) -> Result<RowEffect, ProjectError> {
        if let Some(when) = &self.when {
            let holds = when.holds(scope).map_err(|error| {
                let place = [&*self.place, ".when"].concat();
                ProjectError::Evaluate { place, error }
            })?;
            if !holds {
                return Ok(RowEffect::None);
            }
        }
        if self.delete {
            return Ok(RowEffect::Deleted);
        }
        if self.is_entangled {
            staged.clear();
            for step in &self.steps {
                staged.push(step.run(scope)?);
            }
            for (step, cell) in self.steps.iter().zip(staged) {
                scope.row[step.column] = *cell;
            }
        } else {
            for step in &self.steps {
                scope.row[step.column] = step.run(scope)?;
            }
        }
        Ok(RowEffect::Kept)
    }
}

#[cfg(test)]
mod tests {
    use alloc::format;
    use alloc::vec::Vec;

    use crate::{Clause, Definitions, Engine, Epoch, NewEvent, TableDefinition, ViewDefinition};

    /// Returns true if a clause with this condition applies to an event with these texts.
    fn holds(when: &str, x: &str, y: &str) -> bool {
        let clause = Clause { when: Some(when.into()), ..Clause::default() };
        let table = TableDefinition {
            key: ["data.x".into()].into(),
            on: [("Compared".into(), clause)].into(),
            ..TableDefinition::default()
        };
        let views = [("v".into(), ViewDefinition::Table(table))].into();
        let mut engine = Engine::default();
        engine.define(&Definitions { views, ..Definitions::default() }).unwrap();
        let event = NewEvent {
            id: "1".into(),
            source: "/test".into(),
            event_type: "Compared".into(),
            subject: "s".into(),
            time: None,
            data: format!(r#"{{"x":"{x}","y":"{y}"}}"#),
            attributes: Vec::new(),
        };
        engine.append(Epoch::new(1), &event).unwrap();
        engine.view("v").unwrap().rows().count() == 1
    }

    #[test]
    fn a_lone_comparison_treats_texts_like_one_in_a_larger_condition() {
        for (x, y, is_equal) in [
            ("2026-01-02T10:00:00Z", "2026-01-02T11:00:00.000+01:00", true),
            ("2026-01-02T10:00:00.000Z", "2026-01-02 10:00:00Z", true),
            ("2026-01-02T10:00:00Z", "2026-01-02T10:00:00+01:00", false),
            ("2026-01-02T10:00:00Z", "a", false),
            ("a", "a", true),
            ("a", "b", false),
        ] {
            for (when, expected) in [
                ("data.x = data.y", is_equal),
                ("(data.x = data.y) AND TRUE", is_equal),
                ("data.x <> data.y", !is_equal),
                ("(data.x <> data.y) AND TRUE", !is_equal),
            ] {
                assert_eq!(holds(when, x, y), expected, "{when} with {x} and {y}");
            }
        }
    }
}
