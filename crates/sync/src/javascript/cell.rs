//! The value of a cell as a JavaScript value.

use std::fmt;

use everview_core::{Value, is_safe_integer};
use serde::de::{Error, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use tsify::Tsify;

/// A value of a row. An integer is a `number` up to 2^53, and a `bigint` beyond. A fraction is the
/// nearest `number`: cast it to text for more digits.
#[derive(Debug, Clone, PartialEq, Eq, Tsify)]
#[tsify(missing_as_null, type = "null | boolean | number | bigint | string")]
pub struct Cell(pub Value);

impl From<&Value> for Cell {
    fn from(value: &Value) -> Self {
        Self(value.clone())
    }
}

impl Serialize for Cell {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match &self.0 {
            Value::Null => serializer.serialize_unit(),
            Value::Bool(truth) => serializer.serialize_bool(*truth),
            Value::Int(number) if is_safe_integer(*number) => serializer.serialize_i64(*number),
            // A value of 128 bits becomes a bigint.
            Value::Int(number) => serializer.serialize_i128(i128::from(*number)),
            Value::Decimal(number) => match number.to_bigint() {
                Some(integer) => serializer.serialize_i128(integer),
                None => serializer.serialize_f64(number.to_nearest_f64()),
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
    use everview_core::Value;

    use super::Cell;

    #[test]
    fn a_fraction_is_a_number_and_a_long_integer_keeps_its_digits() {
        let decimal = |text: &str| Value::Decimal(text.parse().unwrap());
        for (value, json) in [
            (Value::Int(-5), "-5"),
            (decimal("524.96"), "524.96"),
            (decimal("3.3000000000000003"), "3.3000000000000003"),
            (decimal("0.000000000000000001"), "1e-18"),
            (decimal("-4503599627370.497"), "-4503599627370.497"),
            (decimal("9007199254740990"), "9007199254740990.0"),
            (decimal("0.333333333333333333"), "0.3333333333333333"),
            (decimal("18446744073709551617"), "18446744073709551617"),
            (Value::text("1"), "\"1\""),
        ] {
            assert_eq!(serde_json::to_string(&Cell(value)).unwrap(), json);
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
