//! The scalar functions: their names, their arguments and their evaluation.

mod json;
mod modifier;
mod number;
mod text;
mod time;

use alloc::borrow::Cow;
use alloc::string::ToString as _;
use alloc::vec::Vec;

use super::evaluate::{EvaluateError, compare, order};
use crate::Value;
use crate::cell::{Cell, Dictionary};
pub(super) use modifier::Modifier;
pub(super) use text::fits;
pub(super) use time::unknown_format;
pub(crate) use time::{DatePart, TimeSpan};

/// A function. Arguments that must be literals, such as the part of `extract`, are part of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Function {
    Abs,
    /// `CAST` to this type.
    Cast(CastType),
    Ceil,
    Coalesce,
    /// Maps values that are equal to each other to the same value, so that they fall into one
    /// group.
    Common,
    Concat,
    /// Concatenates the arguments after the first, with the first as the separator.
    ConcatWith,
    Date,
    DatePart(DatePart),
    DateTime,
    DateTrunc(DatePart),
    Floor,
    Greatest,
    /// The starts of the windows that contain a moment. Only GROUP BY may use it.
    Hop {
        slide: TimeSpan,
        size: TimeSpan,
    },
    Instr,
    /// Equality in which NULL equals NULL.
    Is,
    Least,
    Left,
    Length,
    Like,
    Lower,
    /// `->>`: a part of a JSON text, as a value.
    Member,
    Mod,
    NullIf,
    /// `->`: a part of a JSON text, as JSON.
    Part,
    Replace,
    Right,
    Round,
    /// Adds a length of time to a moment.
    Shift(TimeSpan),
    Sign,
    Strftime,
    Substr,
    Time,
    Trim,
    TrimEnd,
    TrimStart,
    /// The start of the window that contains a moment.
    Tumble(TimeSpan),
    UnixEpoch,
    Upper,
}

/// The types to which `CAST` converts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CastType {
    Boolean,
    Date,
    Decimal,
    Integer,
    Moment,
    Text,
}

impl CastType {
    /// Returns the type with this name in SQL.
    pub(super) fn find(name: &str) -> Option<Self> {
        Some(match name.to_ascii_lowercase().as_str() {
            "bool" | "boolean" => Self::Boolean,
            "date" => Self::Date,
            "dec" | "decimal" | "double" | "float" | "float4" | "float8" | "numeric" | "real" => {
                Self::Decimal
            }
            "bigint" | "int" | "int2" | "int4" | "int8" | "integer" | "signed" | "smallint"
            | "tinyint" => Self::Integer,
            "datetime" | "timestamp" | "timestamptz" => Self::Moment,
            "char" | "character" | "nvarchar" | "string" | "text" | "varchar" => Self::Text,
            _ => return None,
        })
    }
}

impl Function {
    /// Returns the function with this name, if all its arguments are ordinary expressions.
    pub(super) fn find(name: &str) -> Option<Self> {
        Some(match name.to_ascii_lowercase().as_str() {
            "abs" => Self::Abs,
            "ceil" | "ceiling" => Self::Ceil,
            "coalesce" | "ifnull" => Self::Coalesce,
            "concat" => Self::Concat,
            "concat_ws" => Self::ConcatWith,
            "date" => Self::Date,
            "datetime" => Self::DateTime,
            "floor" => Self::Floor,
            "greatest" => Self::Greatest,
            "instr" => Self::Instr,
            "json_extract" => Self::Member,
            "least" => Self::Least,
            "left" => Self::Left,
            "char_length" | "length" => Self::Length,
            "lower" => Self::Lower,
            "ltrim" => Self::TrimStart,
            "mod" => Self::Mod,
            "nullif" => Self::NullIf,
            "replace" => Self::Replace,
            "right" => Self::Right,
            "round" => Self::Round,
            "rtrim" => Self::TrimEnd,
            "sign" => Self::Sign,
            "strftime" => Self::Strftime,
            "substr" | "substring" => Self::Substr,
            "time" => Self::Time,
            "trim" => Self::Trim,
            "unixepoch" => Self::UnixEpoch,
            "upper" => Self::Upper,
            name => Self::DatePart(DatePart::find(name).filter(|unit| unit.is_function())?),
        })
    }

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Abs => "abs",
            Self::Cast(_) => "CAST",
            Self::Ceil => "ceil",
            Self::Coalesce => "coalesce",
            Self::Common => "=",
            Self::Concat => "concat",
            Self::ConcatWith => "concat_ws",
            Self::Date => "date",
            Self::DatePart(_) => "extract",
            Self::DateTime => "datetime",
            Self::DateTrunc(_) => "date_trunc",
            Self::Floor => "floor",
            Self::Greatest => "greatest",
            Self::Hop { .. } => "hop",
            Self::Instr => "instr",
            Self::Is => "IS",
            Self::Least => "least",
            Self::Left => "left",
            Self::Length => "length",
            Self::Like => "LIKE",
            Self::Lower => "lower",
            Self::Member => "->>",
            Self::Mod => "mod",
            Self::NullIf => "nullif",
            Self::Part => "->",
            Self::Replace => "replace",
            Self::Right => "right",
            Self::Round => "round",
            Self::Shift(_) => "INTERVAL",
            Self::Sign => "sign",
            Self::Strftime => "strftime",
            Self::Substr => "substr",
            Self::Time => "time",
            Self::Trim => "trim",
            Self::TrimEnd => "rtrim",
            Self::TrimStart => "ltrim",
            Self::Tumble(_) => "tumble",
            Self::UnixEpoch => "unixepoch",
            Self::Upper => "upper",
        }
    }

    /// Returns the fewest and the most arguments, and both in words.
    pub(super) const fn arguments(self) -> (usize, usize, &'static str) {
        match self {
            Self::Instr
            | Self::Is
            | Self::Left
            | Self::Like
            | Self::Member
            | Self::Mod
            | Self::NullIf
            | Self::Part
            | Self::Right => (2, 2, "2 arguments"),
            Self::Date | Self::DateTime | Self::Time | Self::UnixEpoch => {
                (1, 16, "a moment and at most 15 modifiers")
            }
            Self::Strftime => (2, 17, "a format, a moment and at most 15 modifiers"),
            Self::Round | Self::Trim | Self::TrimEnd | Self::TrimStart => {
                (1, 2, "1 or 2 arguments")
            }
            Self::Substr => (2, 3, "2 or 3 arguments"),
            Self::Replace => (3, 3, "3 arguments"),
            Self::Coalesce | Self::ConcatWith | Self::Greatest | Self::Least => {
                (2, 64, "2 to 64 arguments")
            }
            Self::Concat => (1, 64, "1 to 64 arguments"),
            _ => (1, 1, "1 argument"),
        }
    }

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
        if self == Self::Common {
            return Ok(dictionary.common(arguments[0]));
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
        Ok(dictionary.cell(&result))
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
            | Self::Sign => self.of_numbers(&values)?,
            Self::Greatest | Self::Least => {
                let order = |a: &Value, b: &Value| match self {
                    Self::Least => order(a, b),
                    _ => order(b, a),
                };
                values.into_iter().min_by(order).unwrap_or_default()
            }
            Self::Member | Self::Part => self.of_json(&values[0], &values[1])?,
            _ => self.of_texts(&values)?,
        })
    }

    fn wrong(self, expected: &'static str, found: &Value) -> EvaluateError {
        EvaluateError::Type { operation: self.name(), expected, found: found.kind() }
    }

    fn misread(self, expected: &'static str, text: &str) -> EvaluateError {
        let text = text.chars().take(60).collect();
        EvaluateError::Text { operation: self.name(), expected, text }
    }

    fn integer(self, value: &Value) -> Result<i64, EvaluateError> {
        match value {
            Value::Int(number) => Ok(*number),
            _ => Err(self.wrong("an integer", value)),
        }
    }
}

/// Returns the text of a value. A number gives its digits.
fn text(value: &Value) -> Cow<'_, str> {
    match value {
        Value::Text(text) => Cow::Borrowed(text),
        value => Cow::Owned(value.to_string()),
    }
}
