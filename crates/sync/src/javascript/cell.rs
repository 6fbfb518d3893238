//! The value of a cell as a JavaScript value.

use std::fmt;

use everview_core::Value;
use serde::de::{Error, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use tsify::Tsify;

use crate::number::{exact_float, is_safe};

/// A value of a row. It is never rounded. An integer is a `number` if that is exact, otherwise a
/// `bigint`. A decimal is a `number` if that prints the same digits, as with up to 15 of them,
/// otherwise a `string`.
#[derive(Debug, Clone, PartialEq, Eq, Tsify)]
#[tsify(missing_as_null, type = "null | boolean | number | bigint | string")]
pub struct Cell(pub Value);

impl From<&Value> for Cell {
    fn from(value: &Value) -> Self {
        Self(value.clone())
    }
}

impl Cell {
    /// Returns true if a JavaScript number holds the integer exactly.
    pub const fn is_safe(integer: i64) -> bool {
        is_safe(integer)
    }
}

impl Serialize for Cell {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match &self.0 {
            Value::Null => serializer.serialize_unit(),
            Value::Bool(truth) => serializer.serialize_bool(*truth),
            Value::Int(number) if Self::is_safe(*number) => serializer.serialize_i64(*number),
            // A value of 128 bits becomes a bigint.
            Value::Int(number) => serializer.serialize_i128(i128::from(*number)),
            Value::Decimal(number) => match exact_float(*number) {
                Some(float) => serializer.serialize_f64(float),
                None => serializer.collect_str(number),
            },
            Value::Text(text) => serializer.serialize_str(text),
        }
    }
}

impl<'de> Deserialize<'de> for Cell {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(CellVisitor).map(Self)
    }
}

struct CellVisitor;

impl Visitor<'_> for CellVisitor {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("null, a boolean, a number, a bigint of 64 bits or a string")
    }

    fn visit_unit<E: Error>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_none<E: Error>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E: Error>(self, truth: bool) -> Result<Value, E> {
        Ok(Value::Bool(truth))
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<Value, E> {
        Ok(Value::Int(number))
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<Value, E> {
        i64::try_from(number).map(Value::Int).map_err(|_| E::custom("a bigint beyond 64 bits"))
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<Value, E> {
        let text = number.to_string();
        let value = text.parse().map(Value::Int).ok();
        let value = value.or_else(|| text.parse().map(Value::Decimal).ok());
        value.ok_or_else(|| E::custom(format!("the number {number} is not exact")))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Value, E> {
        Ok(Value::text(text))
    }
}

#[cfg(test)]
mod tests {
    use everview_core::{Decimal, Value};
    use proptest::prelude::*;

    use super::{Cell, exact_float};

    #[test]
    fn a_number_that_is_not_exact_becomes_a_text_with_its_digits() {
        let decimal = |text: &str| Value::Decimal(text.parse().unwrap());
        for (value, json) in [
            (Value::Int(-5), "-5"),
            (decimal("524.96"), "524.96"),
            (decimal("3.3000000000000003"), "3.3000000000000003"),
            (decimal("0.000000000000000001"), "1e-18"),
            (decimal("12345678901234567.8"), "\"12345678901234567.8\""),
            (decimal("-4503599627370.497"), "-4503599627370.497"),
            (decimal("8.123456789012345"), "\"8.123456789012345\""),
            (decimal("9007199254740990"), "9007199254740990.0"),
            (decimal("0.333333333333333333"), "\"0.333333333333333333\""),
            (Value::text("1"), "\"1\""),
        ] {
            assert_eq!(serde_json::to_string(&Cell(value)).unwrap(), json);
        }
    }

    proptest! {
        #[test]
        fn a_decimal_that_is_a_number_prints_the_same_digits(
            mantissa in any::<i64>(), shift in 0_u32..60, scale in 0_u32..19,
        ) {
            let number = Decimal::new(i128::from(mantissa >> shift), scale).unwrap();
            if let Some(float) = exact_float(number) {
                // Only with a precision does Rust break a tie between two spellings as JavaScript does.
                let even = format!("{float:.*}", number.scale() as usize);
                prop_assert!([float.to_string(), even].contains(&number.to_string()), "{number}");
            } else {
                // A float has all numbers of 15 digits.
                prop_assert!(10_u128.pow(15) <= number.mantissa().unsigned_abs(), "{number}");
            }
        }
    }

    #[test]
    fn a_cell_reads_back() {
        for value in [Value::Null, true.into(), i64::MIN.into(), "a".into()] {
            let json = serde_json::to_string(&Cell(value.clone())).unwrap();
            assert_eq!(serde_json::from_str::<Cell>(&json).unwrap(), Cell(value));
        }
        let half: Cell = serde_json::from_str("0.5").unwrap();
        assert_eq!(half, Cell(Value::Decimal("0.5".parse().unwrap())));
    }
}
