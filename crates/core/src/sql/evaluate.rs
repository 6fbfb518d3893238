//! Evaluates expressions with exact integers and decimals.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::cmp::Ordering;

use super::expr::{Expr, Operator};
use super::function::{Function, fits};
use crate::cell::{Cell, Dictionary};
use crate::time::moment;
use crate::value::{amount_of, number_of};
use crate::{Decimal, Value};

/// An error while evaluating an expression. No row was changed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EvaluateError {
    /// The result is beyond 64 bits, or beyond 38 digits for decimals.
    #[error("`{operation}` overflows")]
    Overflow {
        /// The operator or function.
        operation: &'static str,
    },
    /// The divisor is zero.
    #[error("`{operation}` by zero")]
    DivisionByZero {
        /// The operator.
        operation: &'static str,
    },
    /// The operation does not take operands of this kind.
    #[error("`{operation}` expected {expected}, found {found}{}", cast_hint(expected, found))]
    Type {
        /// The operator or function.
        operation: &'static str,
        /// The kind that the operation takes.
        expected: &'static str,
        /// The kind found.
        found: &'static str,
    },
    /// The operation cannot read this text.
    #[error("`{operation}` expected {expected}, found '{text}'")]
    Text {
        /// The operator or function.
        operation: &'static str,
        /// The form that the operation takes.
        expected: &'static str,
        /// The text found, or its beginning.
        text: String,
    },
    /// The text would be longer than expressions may make.
    #[error("`{operation}` makes a text of more than {limit} bytes")]
    TooLong {
        /// The operator or function.
        operation: &'static str,
        /// The limit in bytes.
        limit: usize,
    },
    /// A number in an event is too large to be kept.
    #[error("the number {text} in `{path}` is beyond 10^309")]
    Number {
        /// The path of the number in the event.
        path: String,
        /// The number as written in the event.
        text: String,
    },
}

fn cast_hint(expected: &str, found: &str) -> &'static str {
    if (expected, found) == ("a number", "text") { "; write CAST(… AS DECIMAL)" } else { "" }
}

/// Supplies the values of an expression's leaves.
pub(crate) trait Scope<L> {
    /// Returns the value of a leaf.
    fn leaf(&mut self, leaf: &L) -> Result<Cell, EvaluateError>;

    /// Returns the dictionary in which the cells can be looked up.
    fn dictionary(&mut self) -> &mut Dictionary;
}

impl<L> Expr<L> {
    /// Returns the value of the expression.
    #[inline]
    pub(crate) fn evaluate(&self, scope: &mut impl Scope<L>) -> Result<Cell, EvaluateError> {
        if let Self::Leaf(place) = self { scope.leaf(place) } else { self.evaluate_tree(scope) }
    }

    fn evaluate_tree(&self, scope: &mut impl Scope<L>) -> Result<Cell, EvaluateError> {
        Ok(match self {
            Self::Literal(value) => scope.dictionary().cell(value),
            Self::Leaf(place) => scope.leaf(place)?,
            Self::Not(inner) => {
                let value = inner.evaluate(scope)?;
                truth("NOT", value, scope.dictionary())?.map_or(Cell::NULL, |truth| (!truth).into())
            }
            Self::Negate(inner) => {
                let value = inner.evaluate(scope)?;
                let zero = scope.dictionary().integer(0);
                binary(Operator::Subtract, zero, value, scope.dictionary())?
            }
            Self::Binary(operator @ (Operator::And | Operator::Or), a, b) => {
                logic(*operator, a, b, scope)?
            }
            Self::Binary(operator, a, b) => {
                let (a, b) = (a.evaluate(scope)?, b.evaluate(scope)?);
                binary(*operator, a, b, scope.dictionary())?
            }
            Self::IsNull(inner) => inner.evaluate(scope)?.is_null().into(),
            Self::In(first, rest) => one_of(first, rest, scope)?,
            Self::Case(arms, otherwise) => {
                for (when, then) in arms {
                    if when.is_true("WHEN", scope)? {
                        return then.evaluate(scope);
                    }
                }
                otherwise.evaluate(scope)?
            }
            Self::Call(Function::Coalesce, arguments) => {
                for argument in arguments {
                    let value = argument.evaluate(scope)?;
                    if !value.is_null() {
                        return Ok(value);
                    }
                }
                Cell::NULL
            }
            Self::Call(function, arguments) => {
                let (mut few, mut many) = ([Cell::NULL; 4], Vec::new());
                let values = few.get_mut(..arguments.len()).unwrap_or_else(|| {
                    many.resize(arguments.len(), Cell::NULL);
                    &mut many
                });
                for (value, argument) in values.iter_mut().zip(arguments) {
                    *value = argument.evaluate(scope)?;
                }
                function.call(values, scope.dictionary())?
            }
        })
    }

    /// Returns true if the condition is true, and false if it is false or NULL.
    #[inline]
    pub(crate) fn is_true(
        &self,
        operation: &'static str,
        scope: &mut impl Scope<L>,
    ) -> Result<bool, EvaluateError> {
        let value = self.evaluate(scope)?;
        Ok(value == Cell::TRUE
            || value != Cell::FALSE && truth(operation, value, scope.dictionary())? == Some(true))
    }
}

fn truth(
    operation: &'static str,
    cell: Cell,
    dictionary: &Dictionary,
) -> Result<Option<bool>, EvaluateError> {
    match cell {
        Cell::NULL => return Ok(None),
        Cell::TRUE => return Ok(Some(true)),
        Cell::FALSE => return Ok(Some(false)),
        _ => {}
    }
    match dictionary.value(cell) {
        Value::Null => Ok(None),
        Value::Bool(truth) => Ok(Some(truth)),
        Value::Int(number) => Ok(Some(number != 0)),
        Value::Decimal(number) => Ok(Some(number != Decimal::ZERO)),
        value @ Value::Text(_) => {
            Err(EvaluateError::Type { operation, expected: "a condition", found: value.kind() })
        }
    }
}

/// Evaluates `AND` or `OR`, with NULL as "unknown". The right side is not evaluated if the left
/// side decides the result.
#[inline(never)]
fn logic<L>(
    operator: Operator,
    a: &Expr<L>,
    b: &Expr<L>,
    scope: &mut impl Scope<L>,
) -> Result<Cell, EvaluateError> {
    let decides = operator == Operator::Or;
    let a = a.evaluate(scope)?;
    let a = truth(operator.symbol(), a, scope.dictionary())?;
    if a == Some(decides) {
        return Ok(decides.into());
    }
    let b = b.evaluate(scope)?;
    let b = truth(operator.symbol(), b, scope.dictionary())?;
    Ok(match (a, b) {
        (_, Some(b)) if b == decides => decides.into(),
        (Some(_), Some(_)) => (!decides).into(),
        _ => Cell::NULL,
    })
}

fn one_of<L>(
    first: &Expr<L>,
    rest: &[Expr<L>],
    scope: &mut impl Scope<L>,
) -> Result<Cell, EvaluateError> {
    let first = first.evaluate(scope)?;
    let mut unknown = first.is_null();
    for candidate in rest {
        let candidate = candidate.evaluate(scope)?;
        unknown |= candidate.is_null();
        let is_equal = if first.is_text() && candidate.is_text() {
            scope.dictionary().is_same_text(first, candidate)
        } else {
            binary(Operator::Equal, first, candidate, scope.dictionary())? == Cell::TRUE
        };
        if is_equal {
            return Ok(Cell::TRUE);
        }
    }
    Ok(if unknown { Cell::NULL } else { Cell::FALSE })
}

/// Compares two values as expressions do. Beside a number, a boolean counts as 0 or 1. A text that
/// is a number equals that number, and texts of the same moment are equal.
pub(super) fn compare(a: &Value, b: &Value) -> Ordering {
    match (a, b) {
        (Value::Bool(_), Value::Int(_) | Value::Decimal(_))
        | (Value::Int(_) | Value::Decimal(_), Value::Bool(_)) => {
            a.as_decimal().cmp(&b.as_decimal())
        }
        (Value::Text(a), Value::Text(b)) => moment::compare_meaning(a, b),
        (Value::Text(text), Value::Int(_) | Value::Decimal(_))
            if number_of(text).as_ref() == Some(b) =>
        {
            Ordering::Equal
        }
        (Value::Int(_) | Value::Decimal(_), Value::Text(text))
            if number_of(text).as_ref() == Some(a) =>
        {
            Ordering::Equal
        }
        _ => a.cmp(b),
    }
}

/// Orders two values as `<` does. It differs from [`compare`] in that a text with a number counts as
/// that number beside another one, however it is written.
pub(super) fn order(a: &Value, b: &Value) -> Ordering {
    let amounts = match (a, b) {
        (Value::Text(text), Value::Int(_) | Value::Decimal(_)) => {
            amount_of(text).zip(b.as_decimal())
        }
        (Value::Int(_) | Value::Decimal(_), Value::Text(text)) => {
            a.as_decimal().zip(amount_of(text))
        }
        _ => None,
    };
    amounts.map_or_else(|| compare(a, b), |(a, b)| a.cmp(&b))
}

/// Applies an operator other than `AND` and `OR`.
pub(crate) fn binary(
    operator: Operator,
    a: Cell,
    b: Cell,
    dictionary: &mut Dictionary,
) -> Result<Cell, EvaluateError> {
    if a.is_null() || b.is_null() {
        return Ok(Cell::NULL);
    }
    if let (Some(x), Some(y)) = (a.small_integer(), b.small_integer()) {
        return match operator.comparison() {
            Some(holds) => Ok(holds(x.cmp(&y)).into()),
            None if operator == Operator::Concat => Ok(dictionary.text(&format!("{x}{y}"))),
            None => Ok(dictionary.integer(whole(operator, x, y)?)),
        };
    }
    let Some(holds) = operator.comparison() else {
        let (a, b) = (dictionary.value(a), dictionary.value(b));
        let result = match operator {
            Operator::Concat => {
                let joined = format!("{a}{b}");
                fits("||", joined.len())?;
                Value::text(&joined)
            }
            _ => arithmetic(operator, &a, &b)?,
        };
        return Ok(dictionary.cell(&result));
    };
    if a.is_text() && b.is_text() {
        return Ok(match operator {
            Operator::Equal => dictionary.is_same_text(a, b),
            Operator::NotEqual => !dictionary.is_same_text(a, b),
            _ => holds(dictionary.compare_texts(a, b)),
        }
        .into());
    }
    let (a, b) = (dictionary.value(a), dictionary.value(b));
    Ok(holds(if operator.is_ordering() { order(&a, &b) } else { compare(&a, &b) }).into())
}

fn whole(operator: Operator, a: i64, b: i64) -> Result<i64, EvaluateError> {
    let operation = operator.symbol();
    if b == 0 && matches!(operator, Operator::Divide | Operator::Remainder) {
        return Err(EvaluateError::DivisionByZero { operation });
    }
    let result = match operator {
        Operator::Add => a.checked_add(b),
        Operator::Subtract => a.checked_sub(b),
        Operator::Multiply => a.checked_mul(b),
        Operator::Divide => a.checked_div(b),
        _ => a.checked_rem(b),
    };
    result.ok_or(EvaluateError::Overflow { operation })
}

/// Applies an arithmetic operator. Two integers give an integer, so `7 / 2` is 3. Otherwise the
/// result is a decimal.
pub(super) fn arithmetic(operator: Operator, a: &Value, b: &Value) -> Result<Value, EvaluateError> {
    let operation = operator.symbol();
    let number = |value: &Value| {
        let found = value.kind();
        value.as_decimal().ok_or(EvaluateError::Type { operation, expected: "a number", found })
    };
    if let (Some(a), Some(b)) = (integer(a), integer(b)) {
        return whole(operator, a, b).map(Value::Int);
    }
    let (x, y) = (number(a)?, number(b)?);
    if y == Decimal::ZERO && matches!(operator, Operator::Divide | Operator::Remainder) {
        return Err(EvaluateError::DivisionByZero { operation });
    }
    let result = match operator {
        Operator::Add => x.checked_add(y),
        Operator::Subtract => x.checked_sub(y),
        Operator::Multiply => x.checked_mul(y),
        Operator::Divide => x.checked_div(y),
        _ => x.checked_rem(y),
    }
    .ok_or(EvaluateError::Overflow { operation })?;
    Ok(Value::Decimal(result))
}

/// Returns the value as an integer. A boolean counts as 0 or 1.
fn integer(value: &Value) -> Option<i64> {
    match value {
        Value::Int(number) => Some(*number),
        Value::Bool(truth) => Some(i64::from(*truth)),
        Value::Null | Value::Decimal(_) | Value::Text(_) => None,
    }
}
