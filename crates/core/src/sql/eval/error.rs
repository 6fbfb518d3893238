//! The errors of evaluation.

use alloc::string::String;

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

impl EvaluateError {
    /// Returns the error for a value that is no number. It advises `CAST` only where that works.
    #[cold]
    pub(crate) fn no_number(operation: &'static str, value: &Value) -> Self {
        let found = match value {
            Value::Text(text) if text.parse::<Decimal>().is_err() => "text that is no plain number",
            value => value.kind(),
        };
        Self::Type { operation, expected: "a number", found }
    }

    /// Returns the error for a text that an operation cannot read.
    pub(super) fn misread(operation: &'static str, expected: &'static str, text: &str) -> Self {
        Self::Text { operation, expected, text: text.chars().take(60).collect() }
    }
}

fn cast_hint(expected: &str, found: &str) -> &'static str {
    if (expected, found) == ("a number", "text") { "; write CAST(… AS DECIMAL)" } else { "" }
}

/// The longest text, in bytes, that an expression may make. It bounds a row whose text grows with
/// each event.
const MAX_TEXT: usize = 1 << 20;

/// Returns an error if a text of this length would be too long. The check comes before the text is
/// made.
pub(crate) fn fits(operation: &'static str, length: usize) -> Result<(), EvaluateError> {
    if length > MAX_TEXT {
        return Err(EvaluateError::TooLong { operation, limit: MAX_TEXT });
    }
    Ok(())
}
