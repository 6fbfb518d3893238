//! Calls the scalar functions.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::cmp::Ordering;
use core::fmt::Write as _;

use super::error::EvaluateError;
use super::operator::{compare, order};
use crate::Value;
use crate::sql::ast::enum_labels::EnumLabels;
use crate::sql::ast::function::{Function, WORDS};
use crate::sql::ast::quoted::quoted_values;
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
        if self == Self::EqualsQuoted {
            return Ok(equals_quoted(arguments, dictionary));
        }
        if let Self::Greatest { skips_null } | Self::Least { skips_null } = self {
            return self.extreme(arguments, skips_null, dictionary);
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
        let result = self.of_values(&dictionary.values::<Vec<_>>(arguments))?;
        Ok(match (self, &result) {
            (Self::Member | Self::Part, Value::Text(part)) if arguments[0].is_list() => {
                dictionary.version(part)
            }
            _ => dictionary.cell(&result),
        })
    }

    /// Returns the greatest or the least argument.
    fn extreme(
        self,
        arguments: &[Cell],
        skips_null: bool,
        dictionary: &Dictionary,
    ) -> Result<Cell, EvaluateError> {
        if !skips_null && arguments.contains(&Cell::NULL) {
            return Ok(Cell::NULL);
        }
        let wanted =
            if matches!(self, Self::Least { .. }) { Ordering::Less } else { Ordering::Greater };
        let mut found = Cell::NULL;
        for cell in arguments.iter().filter(|cell| !cell.is_null()) {
            if found.is_null()
                || order(self.name(), &dictionary.value(*cell), &dictionary.value(found))? == wanted
            {
                found = *cell;
            }
        }
        Ok(found)
    }

    /// Calls a function that only correlated subqueries are rewritten to.
    #[inline(never)]
    fn of_subquery(self, arguments: &[Cell], dictionary: &mut Dictionary) -> Cell {
        if self == Self::OrderClass {
            // The names of the classes are no numbers, so GROUP BY finds no other value equal to them.
            return match dictionary.value(arguments[0]) {
                Value::Int(_) | Value::Decimal(_) => dictionary.text("number"),
                Value::Text(text) if amount_of(&text).is_none() => dictionary.text(WORDS),
                Value::Bool(truth) => dictionary.text(if truth { "true" } else { "false" }),
                Value::Null | Value::Text(_) => arguments[0],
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
    fn of_values(self, values: &[Value]) -> Result<Value, EvaluateError> {
        Ok(match self {
            Self::Abs
            | Self::Cast(_)
            | Self::Ceil
            | Self::Floor
            | Self::Mod
            | Self::Round
            | Self::Sign
            | Self::Truncate => self.of_numbers(values)?,
            Self::Collate => match &values[0] {
                Value::Text(text) => Value::text(&collation::sort_key(text)),
                other => other.clone(),
            },
            Self::Enum | Self::EnumKey | Self::EnumLabel => EnumLabels::evaluate(self, values),
            Self::Member | Self::Part => self.of_json(&values[0], &values[1])?,
            _ => self.of_texts(values)?,
        })
    }
}

/// Evaluates [`Function::EqualsQuoted`].
fn equals_quoted(arguments: &[Cell], dictionary: &Dictionary) -> Cell {
    let [first, literals @ ..] = arguments else { return Cell::NULL };
    if first.is_null() {
        return Cell::NULL;
    }
    let value = dictionary.value(*first);
    let is_equal = |literal: &Cell| match dictionary.value(*literal) {
        Value::Text(text) if !first.is_text() && quoted_values(&text).any(|it| it == value) => true,
        literal => compare(&value, &literal).is_eq(),
    };
    if literals.iter().any(is_equal) {
        Cell::TRUE
    } else if literals.contains(&Cell::NULL) {
        Cell::NULL
    } else {
        Cell::FALSE
    }
}
