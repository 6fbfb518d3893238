//! Follows the fields of events through the clauses of a table view.

use alloc::vec;

use super::DeclaredProjection;
use super::plan::{ClauseCondition, ClauseOperand, ColumnAction, CompiledExpr};
use crate::Value;
use crate::lineage::{Flow, Origins, Tracer, UseKind, ViewLineage};
use crate::projection::PathTree;
use crate::sql::{Expr, Operator, PathStep};
use crate::value::cell::Dictionary;

impl DeclaredProjection {
    pub(crate) fn lineage(&self, paths: &PathTree, dictionary: &Dictionary) -> ViewLineage {
        let mut columns = vec![Origins::default(); self.columns.len()];
        // A clause may read a column that a later one sets, so this is repeated until nothing is added.
        loop {
            let mut view = ViewLineage { columns: columns.clone(), ..ViewLineage::default() };
            let mut tracer = Tracer::default();
            let plans = self.plans.iter().map(|(name, clauses)| (name.as_str(), clauses));
            for (event_type, clauses) in plans.chain([("*", &self.any)]) {
                let scope =
                    LineageScope { view: self, paths, dictionary, event_type, columns: &columns };
                scope.add_plan(clauses, &mut view, &mut tracer);
            }
            if view.columns == columns {
                return ViewLineage { uses: tracer.uses, ..view };
            }
            columns = view.columns;
        }
    }

    /// Returns true if a clause subtracts a constant from a column, as that for a deletion does from a count.
    pub(crate) fn decrements(&self, column: usize, dictionary: &Dictionary) -> bool {
        use ClauseOperand::Constant;

        let steps = self.changes.iter().flat_map(|clause| &clause.steps);
        steps.filter(|step| step.column == column).any(|step| match (step.action, &step.value) {
            (ColumnAction::Add, CompiledExpr::Leaf(Constant(cell))) => {
                matches!(dictionary.value(*cell), Value::Int(..0))
            }
            (ColumnAction::Add, CompiledExpr::Tree(Expr::Negate(amount))) => {
                matches!(**amount, Expr::Leaf(Constant(_)))
            }
            (ColumnAction::Set, CompiledExpr::Binary(Operator::Subtract, from, Constant(_))) => {
                matches!(from, ClauseOperand::Column(_) | ClauseOperand::Previous(_))
            }
            _ => false,
        })
    }
}

/// The values that the clauses for one type of event can read.
struct LineageScope<'a> {
    view: &'a DeclaredProjection,
    paths: &'a PathTree,
    dictionary: &'a Dictionary,
    event_type: &'a str,
    columns: &'a [Origins],
}

impl LineageScope<'_> {
    fn add_plan(&self, clauses: &[usize], view: &mut ViewLineage, tracer: &mut Tracer) {
        if clauses.is_empty() {
            return;
        }
        view.rows.add(&self.operand(ClauseOperand::ItemIndex), Flow::Decides);
        for part in &self.view.key {
            let value = self.expr(&part.value, tracer);
            tracer.note(UseKind::Grouped, &value);
            view.rows.add(&value, Flow::Decides);
            if let Some(column) = part.column {
                view.columns[column].add(&value, Flow::Unchanged);
            }
        }
        for clause in clauses.iter().map(|number| &self.view.changes[*number]) {
            let condition = match &clause.when {
                Some(ClauseCondition::Compare(operator, a, b)) => {
                    tracer.binary(*operator, &[self.operand(*a), self.operand(*b)])
                }
                Some(ClauseCondition::Tree(expr)) => tracer.expr(expr, &|it| self.operand(*it)),
                None => Origins::default(),
            };
            view.rows.add(&condition, Flow::Decides);
            for step in &clause.steps {
                let value = self.expr(&step.value, tracer);
                let (kind, flow) = match step.action {
                    ColumnAction::Set => (None, Flow::Unchanged),
                    ColumnAction::Add => (Some(UseKind::Aggregated), Flow::Computed),
                    ColumnAction::Max | ColumnAction::Min => {
                        (Some(UseKind::Ordered), Flow::Unchanged)
                    }
                    ColumnAction::Append(_) | ColumnAction::AppendJson(_) => (None, Flow::Computed),
                };
                if let Some(kind) = kind {
                    tracer.note(kind, &value);
                }
                view.columns[step.column].add(&value, flow);
                view.constants.extend(value.constants);
            }
        }
    }

    fn expr(&self, expr: &CompiledExpr, tracer: &mut Tracer) -> Origins {
        match expr {
            CompiledExpr::Leaf(operand) => self.operand(*operand),
            CompiledExpr::Binary(operator, a, b) => {
                tracer.binary(*operator, &[self.operand(*a), self.operand(*b)])
            }
            CompiledExpr::Tree(expr) => tracer.expr(expr, &|it| self.operand(*it)),
        }
    }

    fn operand(&self, operand: ClauseOperand) -> Origins {
        match operand {
            ClauseOperand::Constant(cell) => Origins::of_constant(self.dictionary.value(cell)),
            ClauseOperand::Data(slot) => self.path(slot),
            ClauseOperand::Item(_) | ClauseOperand::ItemIndex => {
                let array = self.view.each.as_ref().map(|each| self.path(each.slot));
                Origins::of_all(&array, Flow::Decides)
            }
            ClauseOperand::Column(column) | ClauseOperand::Previous(column) => {
                self.columns[column].clone()
            }
            ClauseOperand::Event(_) | ClauseOperand::Attribute(_) => Origins::default(),
        }
    }

    fn path(&self, slot: usize) -> Origins {
        let (field, flow) = match &self.paths.name(slot).steps[1..] {
            [] => (None, Flow::Unchanged),
            [PathStep::Field(field)] => (Some(field.as_str()), Flow::Unchanged),
            [PathStep::Field(field), ..] => (Some(field.as_str()), Flow::Decides),
            [PathStep::Element(_), ..] => (None, Flow::Decides),
        };
        Origins::of_field(self.event_type, field, flow)
    }
}
