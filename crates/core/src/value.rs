//! The values in the rows of views.
//!
//! A value has two forms. [`Value`] is self-contained, and is the form of the public API. Tables
//! and operators store a `Cell` of eight bytes instead. Small numbers and timestamps fit into the
//! cell itself; other texts and large numbers are interned in a `Dictionary`, and the cell has
//! their code. So rows are copied, hashed and tested for equality as plain integers.
//!
//! ```text
//! JSON of an event ─► Cell ─► Value ─► readers
//!                      └◄─► codec ◄─► a program's structs
//! ```
//!
//! Results must be the same on every platform. So `decimal` computes without binary floats, and
//! `time` and `collation` bring their own time zones and order of letters.
//!
//! Invariants:
//!
//! - A cell with a code has a meaning only together with its dictionary.
//! - `1` and `1.0` name one key and one group, but only the first fits a column of integers. So they
//!   are different cells, and replacing one by the other is a change.
//! - Objects and lists are texts, and only their column says that they are JSON
//!   (`View::nested_columns`). So [`Value`], digests and stored formats know nothing of them.
//! - The dictionary does not drop a text that falls out of use, so every version of a list stays.
//!   Long lists therefore share their equal parts. `cell/lists.rs` does this for lists that grow at
//!   their end, and `cell/text_chunks.rs` for a group's list, which can change anywhere.

pub(crate) mod cell;
pub(crate) mod collation;
pub(crate) mod decimal;
pub(crate) mod interner;
pub(crate) mod time;

#[cfg(feature = "serde")]
pub(crate) mod codec;

use alloc::string::ToString as _;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cmp::Ordering;
use core::fmt;
use core::hash::{Hash, Hasher};

use crate::Decimal;
use crate::encoding::json::Json;
use time::moment;

/// A value of a row. Numbers are exact, never binary floats.
///
/// Values are ordered as in SQLite: NULL first, then numbers, then texts by their bytes. Booleans
/// come between NULL and the numbers. `1` and `1.0` are equal. Texts that are a date with a time of
/// day are ordered by their moments.
#[derive(Debug, Clone, Default)]
pub enum Value {
    /// No value.
    #[default]
    Null,
    /// True or false.
    Bool(bool),
    /// A 64-bit integer.
    Int(i64),
    /// An exact decimal.
    Decimal(Decimal),
    /// A text.
    Text(Arc<str>),
}

/// A row of a view: the key's columns first, then the others.
pub type Row = Arc<[Value]>;

/// The key of a row, which is unique in its view.
pub type Key = Arc<[Value]>;

impl Value {
    /// Returns a text as a value.
    pub fn text(text: &str) -> Self {
        Self::Text(text.into())
    }

    /// Returns a JSON value as a value of a row, or none if it is a number too large for a
    /// [`Decimal`]. An integer beyond 64 bits becomes a [`Decimal`], and so does a number with a
    /// fraction or exponent, which may be rounded. Objects and arrays become their text.
    pub fn from_json(json: Json<'_>) -> Option<Self> {
        let text = json.text();
        Some(match text.as_bytes().first()? {
            b'n' => Self::Null,
            b't' => Self::Bool(true),
            b'f' => Self::Bool(false),
            b'"' => Self::Text(json.as_str()?.into()),
            b'-' | b'0'..=b'9' => {
                if text.bytes().any(|byte| matches!(byte, b'.' | b'e' | b'E')) {
                    Self::Decimal(text.parse().ok()?)
                } else {
                    match text.parse() {
                        Ok(number) => Self::Int(number),
                        Err(_) => Self::Decimal(text.parse().ok()?),
                    }
                }
            }
            _ => Self::text(text),
        })
    }

    /// Returns the JSON in a text. That is how to read a cell of one of the
    /// [`View::nested_columns`](crate::View::nested_columns). Any other cell there stands for itself.
    pub fn as_json(&self) -> Option<Json<'_>> {
        if let Self::Text(text) = self { Json::parse(text).ok() } else { None }
    }

    /// Returns true if the value is NULL.
    pub const fn is_null(&self) -> bool {
        matches!(self, Self::Null)
    }

    /// Returns true if two values are equal and of the same kind. `1` and `1.0` are equal, but not
    /// of the same kind.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        self == other && self.kind() == other.kind()
    }

    /// Returns the name of the value's kind, for messages.
    pub const fn kind(&self) -> &'static str {
        match self {
            Self::Null => "NULL",
            Self::Bool(_) => "boolean",
            Self::Int(_) => "integer",
            Self::Decimal(_) => "decimal",
            Self::Text(_) => "text",
        }
    }

    /// Returns the value if it is a number. A boolean counts as 0 or 1.
    pub fn as_decimal(&self) -> Option<Decimal> {
        match self {
            Self::Bool(truth) => Some(i64::from(*truth).into()),
            Self::Int(number) => Some((*number).into()),
            Self::Decimal(number) => Some(*number),
            Self::Null | Self::Text(_) => None,
        }
    }

    /// Appends a code that is the same for equal values and different for all others. This also
    /// holds for the codes of several values in a row.
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::Null => out.push(0),
            Self::Bool(truth) => out.extend_from_slice(&[3, u8::from(*truth)]),
            Self::Text(text) => Self::encode_text(text.as_bytes(), out),
            Self::Int(_) | Self::Decimal(_) => {
                let number = self.as_decimal().unwrap_or(Decimal::ZERO);
                out.push(1);
                out.extend_from_slice(&number.places().to_le_bytes());
                out.extend_from_slice(&number.mantissa().to_le_bytes());
            }
        }
    }

    pub(crate) fn encode_integer(number: i64, out: &mut Vec<u8>) {
        out.extend_from_slice(&[1, 0, 0, 0, 0]);
        out.extend_from_slice(&i128::from(number).to_le_bytes());
    }

    pub(crate) fn encode_text(text: &[u8], out: &mut Vec<u8>) {
        out.push(2);
        out.extend_from_slice(&(text.len() as u64).to_le_bytes());
        out.extend_from_slice(text);
    }

    /// Returns the value that represents all equal ones: an integer instead of a decimal without a
    /// fraction.
    pub(crate) fn canonical(&self) -> Self {
        match self {
            Self::Decimal(number) => number.to_i64().map_or_else(|| self.clone(), Self::Int),
            _ => self.clone(),
        }
    }

    fn rank(&self) -> u8 {
        match self {
            Self::Null => 0,
            Self::Bool(_) => 1,
            Self::Int(_) | Self::Decimal(_) => 2,
            Self::Text(_) => 3,
        }
    }
}

/// Returns the number in a text, if the text is written exactly as that number is printed.
pub(crate) fn number_of(text: &str) -> Option<Value> {
    let digits = text.strip_prefix('-').unwrap_or(text).as_bytes();
    if !digits.first()?.is_ascii_digit() || text.len() > 40 {
        return None;
    }
    if digits.iter().all(u8::is_ascii_digit) && digits.len() < 19 {
        let is_printed = digits[0] != b'0' || text == "0";
        return text.parse().ok().filter(|_| is_printed).map(Value::Int);
    }
    let number: Decimal = text.parse().ok()?;
    (number.to_string() == text).then(|| Value::Decimal(number).canonical())
}

/// Returns the number in a text however it is written, such as `19.90` or `007`.
pub(crate) fn amount_of(text: &str) -> Option<Decimal> {
    let digits = text.strip_prefix('-').unwrap_or(text);
    digits.starts_with(|first: char| first.is_ascii_digit()).then(|| text.parse().ok())?
}

impl PartialEq for Value {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            // Recurring texts are shared, so most equal texts have the same address.
            (Self::Text(a), Self::Text(b)) => Arc::ptr_eq(a, b) || a == b,
            _ => self.cmp(other).is_eq(),
        }
    }
}

impl Eq for Value {}

impl PartialOrd for Value {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Value {
    fn cmp(&self, other: &Self) -> Ordering {
        match (self, other) {
            (Self::Int(a), Self::Int(b)) => a.cmp(b),
            (Self::Text(a), Self::Text(b)) => moment::compare(a, b),
            _ => match (self.rank(), other.rank()) {
                (a, b) if a == b => self.as_decimal().cmp(&other.as_decimal()),
                (a, b) => a.cmp(&b),
            },
        }
    }
}

impl Hash for Value {
    fn hash<H: Hasher>(&self, state: &mut H) {
        match self {
            Self::Null => state.write_u8(0),
            Self::Bool(truth) => state.write_u8(1 + u8::from(*truth)),
            Self::Int(number) => state.write_i64(*number),
            Self::Decimal(number) => match number.to_i64() {
                Some(number) => state.write_i64(number),
                None => state.write_i128(number.mantissa()),
            },
            Self::Text(text) => state.write(text.as_bytes()),
        }
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Null => f.write_str("NULL"),
            Self::Bool(truth) => fmt::Display::fmt(truth, f),
            Self::Int(number) => fmt::Display::fmt(number, f),
            Self::Decimal(number) => fmt::Display::fmt(number, f),
            Self::Text(text) => f.write_str(text),
        }
    }
}

impl From<i64> for Value {
    fn from(number: i64) -> Self {
        Self::Int(number)
    }
}

impl From<bool> for Value {
    fn from(truth: bool) -> Self {
        Self::Bool(truth)
    }
}

impl From<Decimal> for Value {
    fn from(number: Decimal) -> Self {
        Self::Decimal(number)
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self::text(text)
    }
}

#[cfg(test)]
mod tests {
    use super::Value;
    use crate::encoding::json::Json;
    use alloc::vec::Vec;

    #[test]
    fn values_are_ordered_as_sqlite_orders_them() {
        let decimal = |text: &str| Value::Decimal(text.parse().unwrap());
        let ordered = [
            Value::Null,
            false.into(),
            true.into(),
            decimal("-1.5"),
            0.into(),
            decimal("0.5"),
            1.into(),
            decimal("1.5"),
            "".into(),
            "a".into(),
            "b".into(),
        ];
        assert!(ordered.is_sorted_by(|a, b| a < b));
        assert_eq!(Value::Int(1), decimal("1.0"));
    }

    #[test]
    fn equal_rows_have_equal_codes_and_others_do_not() {
        let code = |row: &[Value]| {
            let mut code = Vec::new();
            for value in row {
                value.encode(&mut code);
            }
            code
        };
        assert_eq!(code(&[1.into()]), code(&[Value::Decimal("1.0".parse().unwrap())]));
        assert_ne!(code(&["ab".into(), "c".into()]), code(&["a".into(), "bc".into()]));
        assert_ne!(code(&[Value::Null]), code(&["".into()]));
        assert_ne!(code(&[1.into()]), code(&["1".into()]));
    }

    #[test]
    fn json_becomes_a_value_and_only_a_number_that_is_too_large_does_not() {
        let value = |text: &'static str| Value::from_json(Json::parse(text).unwrap());
        assert_eq!(value("9223372036854775807"), Some(i64::MAX.into()));
        let decimal = |text: &str| Some(Value::Decimal(text.parse().unwrap()));
        assert_eq!(value("9223372036854775808"), decimal("9223372036854775808"));
        assert_eq!(value("1.7976931348623157e308"), decimal("1.7976931348623157e308"));
        assert_eq!(value("5e-324"), decimal("0"));
        assert_eq!(value("1e400"), None);
        assert_eq!(value("[1, 2]"), Some("[1, 2]".into()));
        assert_eq!(value("null"), Some(Value::Null));
    }

    #[test]
    fn a_value_is_24_bytes() {
        assert_eq!(size_of::<Value>(), 24);
    }
}
