//! Follows the fields of events through expressions, and notes each operation on them.

use alloc::vec::Vec;

use super::{FieldUse, Flow, Origin, Origins, TextConversion, UseKind};
use crate::Value;
use crate::sql::{Aggregation, CastType, Expr, Function, JsonFunction, Operator};

/// The uses that were found in the expressions of one view.
#[derive(Debug, Default)]
pub(crate) struct Tracer {
    pub(crate) uses: Vec<(Origin, FieldUse)>,
}

impl Tracer {
    /// Notes an operation on a value.
    pub(crate) fn note(&mut self, kind: UseKind, value: &Origins) {
        self.note_with(kind, value, &[]);
    }

    fn note_with(&mut self, kind: UseKind, value: &Origins, constants: &[Value]) {
        for origin in value.fields.iter().filter(|origin| origin.flow != Flow::Decides) {
            // In `coalesce(state, 'none') = 'none'`, the constant is not meant as a value of the field.
            let is_meant =
                |it: &&Value| origin.flow == Flow::Unchanged && !value.constants.contains(it);
            let constants = constants.iter().filter(is_meant).cloned().collect();
            let is_computed = origin.flow == Flow::Computed;
            let Origin { is_enum, conversion, .. } = *origin;
            let operation = FieldUse { kind, constants, is_enum, is_computed, conversion };
            self.uses.push((origin.clone(), operation));
        }
    }

    /// Notes that each of some values meets the others, and returns what decides the result.
    pub(crate) fn compare(&mut self, kind: UseKind, values: &[Origins]) -> Origins {
        let constants = Origins::of_all(values, Flow::Unchanged).constants;
        for value in values {
            self.note_with(kind, value, &constants);
        }
        Origins::of_all(values, Flow::Decides)
    }

    pub(crate) fn expr<L>(&mut self, expr: &Expr<L>, leaf: &impl Fn(&L) -> Origins) -> Origins {
        match expr {
            Expr::Literal(value) => Origins::of_constant(value.clone()),
            Expr::Leaf(operand) => leaf(operand),
            Expr::Not(inner) | Expr::IsNull(inner) => {
                Origins::of_all([&self.expr(inner, leaf)], Flow::Decides)
            }
            Expr::Negate(inner) => Origins::of_all([&self.expr(inner, leaf)], Flow::Computed),
            Expr::Binary(operator, a, b) => {
                let operands = [self.expr(a, leaf), self.expr(b, leaf)];
                self.binary(*operator, &operands)
            }
            Expr::In(first, rest) => {
                let all = [&**first].into_iter().chain(rest);
                let values: Vec<_> = all.map(|it| self.expr(it, leaf)).collect();
                self.compare(UseKind::Compared, &values)
            }
            Expr::Case(arms, otherwise) => {
                let results = arms.iter().map(|(_, then)| then).chain([&**otherwise]);
                let results: Vec<_> = results.map(|it| self.expr(it, leaf)).collect();
                let mut value = Origins::of_all(&results, Flow::Unchanged);
                for (when, _) in arms {
                    value.add(&self.expr(when, leaf), Flow::Decides);
                }
                value
            }
            Expr::Call(function, arguments) => {
                let arguments: Vec<_> = arguments.iter().map(|it| self.expr(it, leaf)).collect();
                self.call(*function, &arguments)
            }
        }
    }

    pub(crate) fn binary(&mut self, operator: Operator, operands: &[Origins; 2]) -> Origins {
        match operator {
            Operator::And | Operator::Or => Origins::of_all(operands, Flow::Decides),
            Operator::Equal | Operator::NotEqual => self.compare(UseKind::Compared, operands),
            _ if operator.is_ordering() => self.compare(UseKind::Ordered, operands),
            Operator::Concat => Origins::of_all(operands, Flow::Computed),
            _ => {
                let value = Origins::of_all(operands, Flow::Computed);
                self.note(UseKind::Aggregated, &value);
                value
            }
        }
    }

    fn call(&mut self, function: Function, arguments: &[Origins]) -> Origins {
        let first = || Origins::of_all(arguments.first(), Flow::Unchanged);
        match function {
            Function::EnumKey => first().in_enum_order(),
            Function::Cast(CastType::Text) => first().converted(TextConversion::Cast),
            Function::Lower | Function::Upper => {
                Origins::of_all([&first().converted(TextConversion::Case)], Flow::Computed)
            }
            Function::Trim | Function::TrimEnd if arguments.len() == 1 => {
                Origins::of_all([&first().converted(TextConversion::Trim)], Flow::Computed)
            }
            Function::Length => {
                self.note(UseKind::Measured, &first());
                Origins::of_all(arguments, Flow::Decides)
            }
            Function::Common
            | Function::Enum
            | Function::EnumLabel
            | Function::OrderClass
            | Function::Json(JsonFunction::Document | JsonFunction::Parse, _) => first(),
            Function::Coalesce => Origins::of_all(arguments, Flow::Unchanged),
            Function::Greatest { .. } | Function::Least { .. } => {
                self.compare(UseKind::Ordered, arguments);
                Origins::of_all(arguments, Flow::Unchanged)
            }
            Function::NullIf => {
                self.compare(UseKind::Compared, arguments);
                let mut value = first();
                value.add(&Origins::of_all(arguments.get(1), Flow::Decides), Flow::Decides);
                value
            }
            Function::EqualsQuoted | Function::Is => self.compare(UseKind::Compared, arguments),
            Function::Contains
            | Function::EndsWith
            | Function::Like
            | Function::LikeInAnyCase
            | Function::StartsWith => {
                // A pattern is no value of the field.
                let value = Origins::of_all(arguments, Flow::Computed);
                self.compare(UseKind::Compared, &[value])
            }
            Function::Member | Function::Part => part(arguments),
            Function::Json(JsonFunction::Entry, _) => {
                for term in arguments.iter().skip(crate::sql::ListAggregate::VALUES) {
                    self.note(UseKind::Ordered, term);
                }
                Origins::of_all(arguments, Flow::Computed)
            }
            Function::Json(
                JsonFunction::Each | JsonFunction::Length | JsonFunction::RowNumber,
                _,
            )
            | Function::Identity => Origins::of_all(arguments, Flow::Decides),
            _ => Origins::of_all(arguments, Flow::Computed),
        }
    }

    /// Returns the origins of an aggregate of a value.
    pub(crate) fn aggregate(&mut self, aggregation: Aggregation, argument: &Origins) -> Origins {
        let (kind, flow) = match aggregation {
            Aggregation::Count => (None, Flow::Decides),
            Aggregation::CountDistinct => (Some(UseKind::Grouped), Flow::Decides),
            Aggregation::Max | Aggregation::Min | Aggregation::Percentile(_) => {
                (Some(UseKind::Ordered), Flow::Unchanged)
            }
            Aggregation::List(list) => {
                (list.is_distinct.then_some(UseKind::Grouped), Flow::Computed)
            }
            _ => (Some(UseKind::Aggregated), Flow::Computed),
        };
        if let Some(kind) = kind {
            self.note(kind, argument);
        }
        Origins::of_all([argument], flow)
    }
}

/// Returns the origins of `json -> path`. A plain name in the whole data of an event is one field.
fn part(arguments: &[Origins]) -> Origins {
    let name = match arguments {
        [_, Origins { fields, constants }] if fields.is_empty() => match &constants[..] {
            [Value::Text(name)] if !name.starts_with('$') => Some(name),
            _ => None,
        },
        _ => None,
    };
    let narrowed = |origin: &Origin| match name {
        Some(name) if origin.field.is_none() && origin.flow == Flow::Unchanged => {
            Origin { field: Some(name.clone()), ..origin.clone() }
        }
        _ => Origin { flow: Flow::Decides, ..origin.clone() },
    };
    let fields = arguments.iter().flat_map(|argument| &argument.fields).map(narrowed).collect();
    Origins { fields, constants: Vec::new() }
}
