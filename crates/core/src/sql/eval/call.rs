//! Calls the scalar functions.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::fmt::Write as _;

use super::error::EvaluateError;
use super::operator::{compare, order};
use crate::Value;
use crate::sql::ast::enum_labels::EnumLabels;
use crate::sql::ast::function::Function;
use crate::value::cell::{Cell, Dictionary};
use crate::value::{amount_of, collation};

impl Function {
    /// Calls the function. `coalesce` is evaluated elsewhere, since it must not evaluate the
    /// arguments after its result.
    pub(super) fn call(
        self,
        arguments: &[Cell],
        dictionary: &mut Dictionary,
    ) -> Result<Cell, EvaluateError> {
        self.of_moment_text(arguments, dictionary)
            .map_or_else(|| self.of_cells(arguments, dictionary), Ok)
    }

    #[inline(never)]
    fn of_cells(
        self,
        arguments: &[Cell],
        dictionary: &mut Dictionary,
    ) -> Result<Cell, EvaluateError> {
        if self == Self::NullIf {
            let [a, b] = *arguments else { return Ok(Cell::NULL) };
            let is_equal = || compare(&dictionary.value(a), &dictionary.value(b)).is_eq();
            return Ok(if !b.is_null() && is_equal() { Cell::NULL } else { a });
        }
        if self == Self::Is {
            let [a, b] = *arguments else { return Ok(Cell::NULL) };
            let is_equal = || compare(&dictionary.value(a), &dictionary.value(b)).is_eq();
            return Ok((a == b || !a.is_null() && !b.is_null() && is_equal()).into());
        }
        if let Self::Json(function, json) = self {
            return function.call(json, arguments, dictionary);
        }
        if self == Self::Common {
            return Ok(dictionary.common(arguments[0]));
        }
        if matches!(self, Self::Identity | Self::OrderClass) {
            return Ok(self.of_subquery(arguments, dictionary));
        }
        if matches!(self, Self::Concat | Self::ConcatWith) {
            let joined = self.joined(dictionary.values(arguments))?;
            return Ok(dictionary.cell(&joined));
        }
        if arguments.iter().any(|argument| argument.is_null()) {
            return Ok(Cell::NULL);
        }
        if let Some(cell) = self.of_moment(arguments, dictionary)? {
            return Ok(cell);
        }
        let result = self.of_values(dictionary.values(arguments))?;
        Ok(match (self, &result) {
            (Self::Member | Self::Part, Value::Text(part)) if arguments[0].is_list() => {
                dictionary.version(part)
            }
            _ => dictionary.cell(&result),
        })
    }

    /// Calls a function that only correlated subqueries are rewritten to.
    #[inline(never)]
    fn of_subquery(self, arguments: &[Cell], dictionary: &mut Dictionary) -> Cell {
        if self == Self::OrderClass {
            return match dictionary.value(arguments[0]) {
                Value::Int(_) | Value::Decimal(_) => dictionary.integer(0),
                Value::Text(text) if amount_of(&text).is_none() => dictionary.integer(1),
                _ => arguments[0],
            };
        }
        let mut identity = String::new();
        for cell in arguments {
            let value = dictionary.value(*cell);
            let kind = match value {
                Value::Text(_) => 't',
                Value::Decimal(_) => 'd',
                Value::Null | Value::Bool(_) | Value::Int(_) => 'i',
            };
            let text = value.to_string();
            let _ = write!(identity, "{kind}{}:{text}", text.len());
        }
        dictionary.text(&identity)
    }

    /// Calls a function that needs its arguments as values. It is not inlined because few views
    /// call one.
    #[inline(never)]
    fn of_values(self, values: Vec<Value>) -> Result<Value, EvaluateError> {
        Ok(match self {
            Self::Abs
            | Self::Cast(_)
            | Self::Ceil
            | Self::Floor
            | Self::Mod
            | Self::Round
            | Self::Sign
            | Self::Truncate => self.of_numbers(&values)?,
            Self::Greatest | Self::Least => {
                let order = |a: &Value, b: &Value| match self {
                    Self::Least => order(a, b),
                    _ => order(b, a),
                };
                values.into_iter().min_by(order).unwrap_or_default()
            }
            Self::Collate => match &values[0] {
                Value::Text(text) => Value::text(&collation::sort_key(text)),
                other => other.clone(),
            },
            Self::Enum | Self::EnumKey | Self::EnumLabel => EnumLabels::evaluate(self, &values),
            Self::Member | Self::Part => self.of_json(&values[0], &values[1])?,
            _ => self.of_texts(&values)?,
        })
    }
}
