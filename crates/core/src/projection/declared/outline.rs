//! Writes the compiled clauses of a table view as JSON, for type inference.

use alloc::string::{String, ToString as _};

use super::plan::{ClauseCondition, ClauseOperand, ColumnAction, CompiledClause, CompiledExpr};
use super::{DeclaredProjection, KeyPart};
use crate::ColumnType;
use crate::log::event::EventField;
use crate::projection::PathTree;
use crate::sql::outline::{constant, flag, list, node, path, text};
use crate::value::cell::Dictionary;

impl DeclaredProjection {
    pub(crate) fn outline(&self, paths: &PathTree, dictionary: &Dictionary) -> String {
        let writer = OutlineWriter { view: self, paths, dictionary };
        let plan = |name, clauses: &[usize]| node(name, clauses.iter().map(usize::to_string));
        let plans = self.plans.iter().map(|(name, clauses)| plan(name.as_str(), clauses));
        list([
            list(self.key.iter().map(|part| writer.key_part(part))),
            list(self.each.iter().map(|each| list(path(paths.name(each.slot))))),
            list(self.defaults.iter().map(|cell| constant(&dictionary.value(*cell)))),
            list(self.changes.iter().map(|clause| writer.clause(clause))),
            list(plans.chain([plan("*", &self.any)])),
        ])
    }
}

struct OutlineWriter<'a> {
    view: &'a DeclaredProjection,
    paths: &'a PathTree,
    dictionary: &'a Dictionary,
}

impl OutlineWriter<'_> {
    fn key_part(&self, part: &KeyPart) -> String {
        let column = part.column.map(|column| column.to_string());
        list([self.expr(&part.value), declared(part.column_type)].into_iter().chain(column))
    }

    fn clause(&self, clause: &CompiledClause) -> String {
        let when = clause.when.as_ref().map(|when| match when {
            ClauseCondition::Compare(operator, a, b) => {
                node(operator.symbol(), [self.operand(*a), self.operand(*b)])
            }
            ClauseCondition::Tree(expr) => expr.outline(&|leaf| self.operand(*leaf)),
        });
        let steps = clause.steps.iter().map(|step| {
            let value = self.expr(&step.value);
            let (action, value) = match step.action {
                ColumnAction::Set => ("set", value),
                ColumnAction::Add => ("add", value),
                ColumnAction::Max | ColumnAction::Min => ("max", value),
                ColumnAction::Append(_) => ("append", value),
                ColumnAction::AppendJson(_) => ("append", node("embed", [value])),
            };
            node(action, [step.column.to_string(), value, declared(step.column_type)])
        });
        list([text(&clause.place), list(when), list(steps), flag(clause.delete)])
    }

    fn expr(&self, expr: &CompiledExpr) -> String {
        match expr {
            CompiledExpr::Leaf(leaf) => self.operand(*leaf),
            CompiledExpr::Binary(operator, a, b) => {
                node(operator.symbol(), [self.operand(*a), self.operand(*b)])
            }
            CompiledExpr::Tree(expr) => expr.outline(&|leaf| self.operand(*leaf)),
        }
    }

    fn operand(&self, operand: ClauseOperand) -> String {
        match operand {
            ClauseOperand::Constant(cell) => constant(&self.dictionary.value(cell)),
            ClauseOperand::Event(EventField::Type) => node("type", []),
            ClauseOperand::Event(field) => {
                node("event", [text(field.column_type().name()), (field as usize).to_string()])
            }
            ClauseOperand::ItemIndex => node("event", [text("integer")]),
            ClauseOperand::Attribute(number) => {
                node("extension", [text(self.paths.attribute_name(number))])
            }
            ClauseOperand::Data(slot) => node("data", path(self.paths.name(slot))),
            ClauseOperand::Item(number) => {
                node("item", self.view.each.iter().flat_map(|each| path(&each.paths[number])))
            }
            ClauseOperand::Column(column) => node("row", [column.to_string()]),
            ClauseOperand::Previous(column) => node("previous", [column.to_string()]),
        }
    }
}

fn declared(column_type: Option<ColumnType>) -> String {
    text(column_type.map_or("any", ColumnType::name))
}
