//! Compares values, and computes with exact integers and decimals.

use alloc::format;
use core::cmp::Ordering;

use super::days::with_days;
use super::error::{EvaluateError, fits};
use super::json::merged;
use crate::sql::ast::expr::Operator;
use crate::value::cell::{Cell, Dictionary};
use crate::value::time::moment;
use crate::value::{amount_of, number_of};
use crate::{Decimal, Value};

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

/// Orders two values as `<` does. Beside a number, a text counts as the number in it, however that is
/// written. Any other text has no place among numbers.
pub(super) fn order(
    operation: &'static str,
    a: &Value,
    b: &Value,
) -> Result<Ordering, EvaluateError> {
    let amount = |text: &str| {
        let expected = "a number, since the other side is one";
        amount_of(text).ok_or_else(|| EvaluateError::misread(operation, expected, text))
    };
    Ok(match (a, b) {
        (Value::Text(text), Value::Int(_) | Value::Decimal(_)) => {
            Some(amount(text)?).cmp(&b.as_decimal())
        }
        (Value::Int(_) | Value::Decimal(_), Value::Text(text)) => {
            a.as_decimal().cmp(&Some(amount(text)?))
        }
        _ => compare(a, b),
    })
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
            None if operator == Operator::Divide => {
                Ok(dictionary.cell(&arithmetic(operator, &Value::Int(x), &Value::Int(y))?))
            }
            None => Ok(dictionary.integer(whole(operator, x, y)?)),
        };
    }
    let Some(holds) = operator.comparison() else {
        if (a.is_text() || b.is_text())
            && matches!(operator, Operator::Add | Operator::Subtract)
            && let Some(result) = with_days(operator, [a, b], dictionary)?
        {
            return Ok(result);
        }
        let a = dictionary.value(a);
        let b = dictionary.value(b);
        let result = match operator {
            Operator::Concat => {
                let joined = merged(&a, &b).unwrap_or_else(|| format!("{a}{b}"));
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
    let a = dictionary.value(a);
    let b = dictionary.value(b);
    let found =
        if operator.is_ordering() { order(operator.symbol(), &a, &b)? } else { compare(&a, &b) };
    Ok(holds(found).into())
}

fn whole(operator: Operator, a: i64, b: i64) -> Result<i64, EvaluateError> {
    let operation = operator.symbol();
    if b == 0 && matches!(operator, Operator::DivideIntegers | Operator::Remainder) {
        return Err(EvaluateError::DivisionByZero { operation });
    }
    let result = match operator {
        Operator::Add => a.checked_add(b),
        Operator::Subtract => a.checked_sub(b),
        Operator::Multiply => a.checked_mul(b),
        Operator::DivideIntegers => a.checked_div(b),
        _ => a.checked_rem(b),
    };
    result.ok_or(EvaluateError::Overflow { operation })
}

/// Applies an arithmetic operator. Two integers give an integer, except in [`Operator::Divide`].
/// Otherwise the result is a decimal.
pub(super) fn arithmetic(operator: Operator, a: &Value, b: &Value) -> Result<Value, EvaluateError> {
    let operation = operator.symbol();
    let number = |value: &Value| {
        value.as_decimal().ok_or_else(|| EvaluateError::no_number(operation, value))
    };
    if let (Some(a), Some(b)) = (integer(a), integer(b))
        && operator != Operator::Divide
    {
        return whole(operator, a, b).map(Value::Int);
    }
    let x = number(a)?;
    let y = number(b)?;
    if y == Decimal::ZERO
        && matches!(operator, Operator::Divide | Operator::DivideIntegers | Operator::Remainder)
    {
        return Err(EvaluateError::DivisionByZero { operation });
    }
    let result = match operator {
        Operator::Add => x.checked_add(y),
        Operator::Subtract => x.checked_sub(y),
        Operator::Multiply => x.checked_mul(y),
        Operator::Divide | Operator::DivideIntegers => x.checked_div(y),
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
