//! Stores the text of a field with the type that the field declares.

use alloc::string::ToString as _;

use super::cells::significant_digits;
use crate::value::codec::SerdeError;
use crate::{ColumnType, Decimal, Timestamp, Value};

/// Returns the value for a text, and true if it has lost digits.
type Conversion = fn(&str) -> Result<(Value, bool), SerdeError>;

#[derive(Debug, Clone, Copy)]
pub(super) struct DeclaredType {
    pub(super) convert: Conversion,
    pub(super) is_number: bool,
}

impl DeclaredType {
    /// Returns none for a type that serde writes as such anyway.
    pub(super) fn new(column_type: ColumnType) -> Option<Self> {
        let convert: Conversion = match column_type {
            ColumnType::Decimal => decimal,
            ColumnType::Integer => integer,
            ColumnType::Time => time,
            ColumnType::Boolean | ColumnType::Text => return None,
        };
        Some(Self { convert, is_number: column_type != ColumnType::Time })
    }
}

fn decimal(text: &str) -> Result<(Value, bool), SerdeError> {
    let number: Decimal = text.parse().map_err(|_| mismatch("a decimal", text))?;
    let is_rounded = significant_digits(text) != significant_digits(&number.to_string());
    Ok((Value::Decimal(number), is_rounded))
}

fn integer(text: &str) -> Result<(Value, bool), SerdeError> {
    Ok((Value::Int(text.parse().map_err(|_| mismatch("an integer of 64 bits", text))?), false))
}

fn time(text: &str) -> Result<(Value, bool), SerdeError> {
    let time: Timestamp = text.parse().map_err(|_| mismatch("a time with an offset", text))?;
    Ok((Value::text(&time.to_string()), false))
}

fn mismatch(expected: &str, found: &str) -> SerdeError {
    SerdeError::other(&format_args!("expected {expected}, as it declares, found `{found:.60}`"))
}
