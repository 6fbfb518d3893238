//! Evaluates functions of numbers, and `CAST`.

use super::error::EvaluateError;
use super::operator::arithmetic;
use crate::sql::ast::expr::Operator;
use crate::sql::ast::function::{CastType, Function};
use crate::{Decimal, Value};

impl Function {
    pub(super) fn of_numbers(self, arguments: &[Value]) -> Result<Value, EvaluateError> {
        let first = &arguments[0];
        let overflow = EvaluateError::Overflow { operation: self.name() };
        match self {
            Self::Cast(kind) => self.cast(kind, first),
            Self::Mod => arithmetic(Operator::Remainder, first, &arguments[1]),
            Self::Abs => {
                if let Value::Int(number) = first {
                    return number.checked_abs().map(Value::Int).ok_or(overflow);
                }
                let number = self.number(first)?;
                if number >= Decimal::ZERO {
                    return Ok(number.into());
                }
                Decimal::ZERO.checked_sub(number).map(Value::Decimal).ok_or(overflow)
            }
            Self::Sign => Ok(Value::Int(self.number(first)?.mantissa().signum() as i64)),
            Self::Round | Self::Truncate
                if let Some(digits @ ..0) =
                    arguments.get(1).and_then(|it| self.integer(it).ok()) =>
            {
                let number = self.number(first)?;
                let multiple = self.to_multiple(number, digits.unsigned_abs()).ok_or(overflow)?;
                let whole = multiple.to_i64().filter(|_| matches!(first, Value::Int(_)));
                Ok(whole.map_or(Value::Decimal(multiple), Value::Int))
            }
            Self::Ceil | Self::Floor | Self::Round | Self::Truncate
                if !matches!(first, Value::Decimal(_)) =>
            {
                self.number(first)?;
                Ok(first.clone())
            }
            Self::Ceil => {
                let number = self.number(first)?;
                let whole = number.trunc();
                let step = i64::from(whole < number);
                whole.checked_add(step.into()).map(Value::Decimal).ok_or(overflow)
            }
            Self::Floor => {
                let number = self.number(first)?;
                let whole = number.trunc();
                let step = i64::from(number < whole);
                whole.checked_sub(step.into()).map(Value::Decimal).ok_or(overflow)
            }
            _ => {
                let digits = arguments.get(1).map_or(Ok(0), |digits| self.integer(digits))?;
                let digits = u32::try_from(digits.clamp(0, 18)).unwrap_or(0);
                let number = self.number(first)?;
                let rounded = self.number(first)?.round(digits);
                let is_negative = number < Decimal::ZERO;
                if self == Self::Round || rounded == number || (rounded < number) != is_negative {
                    return Ok(rounded.into());
                }
                let step = Decimal::from(if is_negative { -1_i64 } else { 1 });
                let step = step.checked_div(10_i64.pow(digits).into());
                step.and_then(|step| rounded.checked_sub(step)).map(Value::Decimal).ok_or(overflow)
            }
        }
    }

    /// Rounds or truncates a number so that it ends in so many zeros.
    fn to_multiple(self, number: Decimal, zeros: u64) -> Option<Decimal> {
        let unit = Decimal::from(10_i64.checked_pow(u32::try_from(zeros).ok()?)?);
        // Without the fraction, the quotient is exact.
        let units = number.trunc().checked_div(unit)?;
        if self == Self::Round { units.round(0) } else { units.trunc() }.checked_mul(unit)
    }

    fn number(self, value: &Value) -> Result<Decimal, EvaluateError> {
        value.as_decimal().ok_or_else(|| EvaluateError::no_number(self.name(), value))
    }

    fn cast(self, kind: CastType, value: &Value) -> Result<Value, EvaluateError> {
        if let Value::Text(text) = value {
            let cast = match kind {
                CastType::Text => return Ok(value.clone()),
                CastType::Integer | CastType::RoundedInteger => {
                    (text.parse().ok().map(Value::Int), "an integer")
                }
                CastType::Decimal => (text.parse().ok().map(Value::Decimal), "a decimal"),
                CastType::Boolean => {
                    let is = |word| text.eq_ignore_ascii_case(word);
                    let truth = if is("true") { Some(true) } else { is("false").then_some(false) };
                    (truth.map(Value::Bool), "true or false")
                }
                // `of_moment` handles these.
                CastType::Date | CastType::Moment | CastType::ZonedMoment => (None, "a time"),
            };
            return cast.0.ok_or_else(|| self.misread(cast.1, text));
        }
        let number = self.number(value)?;
        Ok(match kind {
            CastType::Date | CastType::Moment | CastType::Text | CastType::ZonedMoment => {
                Value::text(&alloc::format!("{value}"))
            }
            CastType::Decimal => number.into(),
            CastType::Boolean => (number != Decimal::ZERO).into(),
            CastType::Integer | CastType::RoundedInteger => {
                let overflow = EvaluateError::Overflow { operation: self.name() };
                let whole =
                    if kind == CastType::Integer { number.trunc() } else { number.round(0) };
                whole.to_i64().map(Value::Int).ok_or(overflow)?
            }
        })
    }
}
