//! Subtracts times, and adds days to them.

use alloc::string::ToString as _;

use super::error::EvaluateError;
use super::time_step::StepTime;
use crate::sql::ast::expr::Operator;
use crate::sql::ast::function::Function;
use crate::sql::ast::time::{DAY, DatePart, SECOND};
use crate::value::cell::{Cell, Dictionary};
use crate::value::time::moment;
use crate::{Decimal, Timestamp, Value};

/// Returns the time in a cell. Other forms than ISO 8601 do not count, so `'20260702' + 1` stays an
/// error.
fn time_in(cell: Cell, dictionary: &Dictionary) -> Option<StepTime> {
    let text = cell.text_code().map(|code| dictionary.text_at(code).as_bytes());
    if text.is_some_and(|text| !moment::may_be(text) && moment::of_date(text).is_none()) {
        return None;
    }
    StepTime::of(cell, Function::Date, dictionary).ok()?
}

fn is_date(cell: Cell, dictionary: &Dictionary) -> bool {
    let text = cell.text_code().map(|code| dictionary.text_at(code));
    text.is_some_and(|text| moment::of_date(text.as_bytes()).is_some())
}

/// Returns the days between two times, or a time some days later or earlier. Other operations
/// return `None`.
#[inline(never)]
pub(super) fn with_days(
    operator: Operator,
    [a, b]: [Cell; 2],
    dictionary: &mut Dictionary,
) -> Result<Option<Cell>, EvaluateError> {
    let operation = operator.symbol();
    let (cell, time, days) = match (operator, time_in(a, dictionary), time_in(b, dictionary)) {
        (Operator::Subtract, Some(later), Some(earlier)) => {
            let micros = later.micros - earlier.micros;
            let days = if is_date(a, dictionary) && is_date(b, dictionary) {
                Value::Int(micros / DAY)
            } else {
                let days = Decimal::from(micros).checked_div(DAY.into());
                Value::Decimal(days.ok_or(EvaluateError::Overflow { operation })?)
            };
            return Ok(Some(dictionary.cell(&days)));
        }
        (Operator::Add | Operator::Subtract, Some(time), _) => (a, time, b),
        (Operator::Add, _, Some(time)) => (b, time, a),
        _ => return Ok(None),
    };
    let days = dictionary.value(days);
    let whole = match &days {
        Value::Int(days) => Some(*days),
        Value::Decimal(days) if days.trunc() == *days => days.to_i64(),
        _ => None,
    };
    let expected = "a whole number of days beside a time";
    let days = whole.ok_or(EvaluateError::Type { operation, expected, found: days.kind() })?;
    let day = if operator == Operator::Add { DAY } else { -DAY };
    let micros = time.micros.saturating_add(days.saturating_mul(day));
    let moved = Timestamp::from_micros(micros);
    if moved.micros() != micros {
        return Err(EvaluateError::Overflow { operation });
    }
    Ok(Some(if is_date(cell, dictionary) {
        dictionary.text(moved.to_string().split('T').next().unwrap_or_default())
    } else {
        StepTime { micros, ..time }.cell(dictionary)
    }))
}

/// Returns a part of the length of time `a - b`, or `None` unless both are times.
pub(super) fn part_between(
    part: DatePart,
    [a, b]: [Cell; 2],
    dictionary: &Dictionary,
) -> Result<Option<i64>, EvaluateError> {
    let (Some(later), Some(earlier)) = (time_in(a, dictionary), time_in(b, dictionary)) else {
        return Ok(None);
    };
    let seconds = (later.micros - earlier.micros) / SECOND;
    Ok(Some(match part {
        DatePart::Epoch => seconds,
        DatePart::Day => seconds / 86_400,
        DatePart::Hour => seconds / 3_600 % 24,
        DatePart::Minute => seconds / 60 % 60,
        DatePart::Second => seconds % 60,
        _ => {
            let expected = "a time";
            let found = "a length of time, which has no such part";
            return Err(EvaluateError::Type { operation: "extract", expected, found });
        }
    }))
}
