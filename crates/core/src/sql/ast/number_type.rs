//! Decides which divisions drop their remainder.
//!
//! JSON writes a price of 7.00 as `7`, so a value cannot tell whether it is a count or an amount.
//! `/` therefore truncates only where the expression and the declarations show that both operands
//! are integers. Binders rewrite those divisions to [`Operator::DivideIntegers`].

use super::aggregate::PercentileChoice;
use super::expr::{Aggregation, Expr, Leaf, Operator, QualifiedName};
use super::function::{CastType, Function};
use super::json::JsonFunction;
use crate::Value;

/// The type of the numbers in a column or an expression, as far as it is known without any row.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum NumberType {
    /// Booleans and NULL count as integers too.
    Integer,
    Decimal,
    #[default]
    Unknown,
}

/// Returns the type of the column or field that a name means.
type NumberLookup<'a> = &'a dyn Fn(&QualifiedName) -> NumberType;

impl NumberType {
    pub(crate) const fn of_value(value: &Value) -> Self {
        match value {
            Value::Null | Value::Bool(_) | Value::Int(_) => Self::Integer,
            Value::Decimal(_) => Self::Decimal,
            Value::Text(_) => Self::Unknown,
        }
    }

    /// Returns the type of a column. A list of types may end before its view's columns do.
    pub(crate) fn of_column(types: &[Self], column: usize) -> Self {
        types.get(column).copied().unwrap_or_default()
    }

    /// Returns the type of values that come from either of two expressions.
    pub(crate) fn or(self, other: Self) -> Self {
        if self == other { self } else { Self::Unknown }
    }

    /// Returns the type of a sum, a product or a remainder.
    fn with(self, other: Self) -> Self {
        if self == Self::Decimal || other == Self::Decimal { Self::Decimal } else { self.or(other) }
    }
}

impl Aggregation {
    /// Returns the type of the result for values of a type.
    pub(crate) fn number_type(self, values: NumberType) -> NumberType {
        match self {
            Self::Count | Self::CountDistinct => NumberType::Integer,
            Self::Average | Self::AverageDistinct | Self::Spread(_) => NumberType::Decimal,
            Self::Percentile(it) if it.choice == PercentileChoice::Interpolated => {
                NumberType::Decimal
            }
            Self::List(_) => NumberType::Unknown,
            Self::Max | Self::Min | Self::Percentile(_) | Self::Sum | Self::SumDistinct => values,
        }
    }
}

impl Expr<Leaf> {
    /// Returns the type of its numbers. `of` returns that for names.
    pub(crate) fn number_type(&self, of: NumberLookup<'_>) -> NumberType {
        match self {
            Self::Literal(value) => NumberType::of_value(value),
            Self::Leaf(Leaf::Name(name)) => of(name),
            Self::Leaf(Leaf::Aggregate(aggregate, argument, _)) => {
                let values = argument.as_ref().map(|argument| argument.number_type(of));
                aggregate.number_type(values.unwrap_or_default())
            }
            Self::Not(_) | Self::IsNull(_) | Self::In(..) => NumberType::Integer,
            Self::Negate(inner) => inner.number_type(of),
            Self::Binary(Operator::Subtract, a, b) if a.is_date() && b.is_date() => {
                NumberType::Integer
            }
            Self::Binary(operator, a, b) => {
                let operands = || a.number_type(of).with(b.number_type(of));
                match operator {
                    Operator::Concat => NumberType::Unknown,
                    Operator::Divide if operands() != NumberType::Integer => NumberType::Decimal,
                    Operator::Add
                    | Operator::Subtract
                    | Operator::Multiply
                    | Operator::Remainder => operands(),
                    _ => NumberType::Integer,
                }
            }
            Self::Case(arms, otherwise) => {
                let results = arms.iter().map(|(_, then)| then.number_type(of));
                results.fold(otherwise.number_type(of), NumberType::or)
            }
            Self::Call(function, arguments) => function.number_type(arguments, of),
        }
    }

    const fn is_date(&self) -> bool {
        matches!(self, Self::Call(Function::Cast(CastType::Date) | Function::Date, _))
    }

    /// Marks each division of two integers as such, except in the arguments of aggregates. Returns true
    /// if a division has an operand of an unknown type, and none that is a decimal.
    pub(crate) fn mark_integer_divisions(&mut self, of: NumberLookup<'_>) -> bool {
        let mut has_unknown = false;
        self.for_each_division(&mut |operator, [a, b]| {
            let operands = a.number_type(of).with(b.number_type(of));
            has_unknown |= operands == NumberType::Unknown;
            if operands == NumberType::Integer {
                *operator = Operator::DivideIntegers;
            }
        });
        has_unknown
    }

    /// Calls `change` with the operator and the operands of each `/`, inner ones first.
    pub(crate) fn for_each_division(&mut self, change: &mut dyn FnMut(&mut Operator, [&Self; 2])) {
        self.for_each_node_mut(&mut |node| {
            if let Self::Binary(operator @ Operator::Divide, a, b) = node {
                change(operator, [a, b]);
            }
        });
    }
}

impl Function {
    /// As in `PostgreSQL`, the results of `extract`, `round` and their like are not known to be integers.
    fn number_type(self, arguments: &[Expr<Leaf>], of: NumberLookup<'_>) -> NumberType {
        let types = || arguments.iter().map(|argument| argument.number_type(of));
        match self {
            Self::Cast(CastType::Boolean | CastType::Integer | CastType::RoundedInteger)
            | Self::Contains
            | Self::EndsWith
            | Self::EqualsQuoted
            | Self::Instr
            | Self::Is
            | Self::Json(JsonFunction::Length, _)
            | Self::Length
            | Self::Like
            | Self::LikeInAnyCase
            | Self::StartsWith
            | Self::UnixEpoch => NumberType::Integer,
            Self::Cast(CastType::Decimal) => NumberType::Decimal,
            Self::Abs | Self::Common | Self::NullIf => types().next().unwrap_or_default(),
            Self::Coalesce | Self::Greatest { .. } | Self::Least { .. } => {
                types().reduce(NumberType::or).unwrap_or_default()
            }
            Self::Mod => types().reduce(NumberType::with).unwrap_or_default(),
            _ => NumberType::Unknown,
        }
    }
}
