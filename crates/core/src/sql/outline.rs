//! Writes bound expressions as JSON, for the type inference of `npx everview types`.
//!
//! A node is an array of a name and operands. Functions whose results have the same type share a
//! name, so a new function only has to choose among those that `cli/types/outline.ts` of the npm
//! package lists.
//!
//! Pages do not download code that only an outline needs, unless it is called through a pointer. So
//! the code of outlines uses no trait objects.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::ast::aggregate::{ListForm, PercentileChoice};
use super::ast::expr::{Aggregation, Expr, PathStep, QualifiedName};
use super::ast::function::{CastType, Function};
use super::ast::json::JsonFunction;
use crate::Value;
use crate::encoding::json::quote;

pub(crate) fn text(text: &str) -> String {
    let mut json = String::new();
    quote(text, &mut json);
    json
}

pub(crate) fn flag(is_set: bool) -> String {
    if is_set { "true" } else { "false" }.into()
}

pub(crate) fn list(elements: impl IntoIterator<Item = String>) -> String {
    ["[", &Vec::from_iter(elements).join(","), "]"].concat()
}

pub(crate) fn node(name: &str, operands: impl IntoIterator<Item = String>) -> String {
    list([text(name)].into_iter().chain(operands))
}

pub(crate) fn constant(value: &Value) -> String {
    let mut json = String::new();
    value.write_json(false, &mut json);
    node("constant", [json, text(value.kind())])
}

/// Returns the steps of a path such as `data.items[0]`, without the first.
pub(crate) fn path(name: &QualifiedName) -> impl Iterator<Item = String> {
    name.steps[1..].iter().map(|step| match step {
        PathStep::Field(field) => text(field),
        PathStep::Element(index) => index.to_string(),
    })
}

impl<L> Expr<L> {
    pub(crate) fn outline(&self, leaf: &impl Fn(&L) -> String) -> String {
        let of = |expr: &Self| expr.outline(leaf);
        match self {
            Self::Literal(value) => constant(value),
            Self::Leaf(operand) => leaf(operand),
            Self::Not(inner) => node("NOT", [of(inner)]),
            Self::Negate(inner) => node("number", [of(inner)]),
            Self::Binary(operator, a, b) => node(operator.symbol(), [of(a), of(b)]),
            Self::IsNull(inner) => node("IS", [of(inner), constant(&Value::Null)]),
            Self::In(first, rest) => node("IN", [&**first].into_iter().chain(rest).map(of)),
            Self::Case(arms, otherwise) => {
                let arms = arms.iter().flat_map(|(when, then)| [when, then]);
                node("CASE", arms.chain([&**otherwise]).map(of))
            }
            Self::Call(function, arguments) => {
                let argument = |(index, argument)| match function {
                    Function::Json(function, bits) if bits & function.bit(index) != 0 => {
                        node("embed", [of(argument)])
                    }
                    _ => of(argument),
                };
                node(function.outline_name(), arguments.iter().enumerate().map(argument))
            }
        }
    }
}

impl Function {
    const fn outline_name(self) -> &'static str {
        match self {
            Self::Cast(CastType::Boolean)
            | Self::Contains
            | Self::EndsWith
            | Self::Like
            | Self::LikeInAnyCase
            | Self::StartsWith => "boolean",
            Self::Cast(CastType::Integer | CastType::RoundedInteger)
            | Self::DatePart(_)
            | Self::Instr
            | Self::Json(JsonFunction::Length | JsonFunction::RowNumber, _)
            | Self::Length
            | Self::Sign
            | Self::UnixEpoch => "integer",
            Self::Cast(CastType::Decimal) => "decimal",
            Self::Cast(_)
            | Self::Date
            | Self::DateTime
            | Self::DateTrunc(_)
            | Self::Hop { .. }
            | Self::Identity
            | Self::Left
            | Self::Lower
            | Self::PadEnd
            | Self::PadStart
            | Self::Repeat
            | Self::Replace
            | Self::Reverse
            | Self::Right
            | Self::Shift(_)
            | Self::SplitPart
            | Self::Strftime
            | Self::Substr
            | Self::Time
            | Self::Trim
            | Self::TrimEnd
            | Self::TrimStart
            | Self::Tumble(_)
            | Self::Upper
            | Self::Zoned(..) => "text",
            Self::EqualsQuoted => "quoted",
            Self::Abs => "number",
            Self::Mod => "%",
            Self::Ceil | Self::Floor | Self::Round | Self::Truncate => "round",
            Self::Greatest { skips_null: true } | Self::Least { skips_null: true } => "least",
            Self::Greatest { .. } | Self::Least { .. } => "min",
            // The key of a label reaches a column only through `EnumLabel`.
            Self::Enum
            | Self::EnumKey
            | Self::EnumLabel
            | Self::Json(JsonFunction::Document | JsonFunction::Entry, _) => "first",
            Self::Collate | Self::Common | Self::OrderClass => "any",
            Self::Coalesce
            | Self::Concat
            | Self::ConcatWith
            | Self::Is
            | Self::Json(..)
            | Self::Member
            | Self::NullIf
            | Self::Part => self.name(),
        }
    }
}

impl Aggregation {
    pub(crate) fn outline_name(self) -> &'static str {
        match self {
            Self::Count => "COUNT",
            Self::CountDistinct => "DISTINCT",
            Self::Sum | Self::SumDistinct => "SUM",
            Self::Spread(variance) if variance.is_sample => "variance",
            Self::Average | Self::AverageDistinct | Self::Spread(_) => "AVG",
            Self::Percentile(it) if it.choice == PercentileChoice::Interpolated => "median",
            Self::Max | Self::Min | Self::Percentile(_) => "MAX",
            Self::List(list) => match list.form {
                ListForm::Array if list.is_nullable => "json_agg",
                ListForm::Object if list.is_nullable => "json_object_agg",
                _ => list.name(),
            },
        }
    }
}
