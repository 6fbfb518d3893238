//! Reads the arguments of functions.

use alloc::borrow::Cow;
use alloc::string::ToString as _;

use super::error::EvaluateError;
use crate::Value;
use crate::sql::ast::function::Function;

impl Function {
    pub(super) fn wrong(self, expected: &'static str, found: &Value) -> EvaluateError {
        EvaluateError::Type { operation: self.name(), expected, found: found.kind() }
    }

    pub(super) fn misread(self, expected: &'static str, text: &str) -> EvaluateError {
        EvaluateError::misread(self.name(), expected, text)
    }

    pub(super) fn integer(self, value: &Value) -> Result<i64, EvaluateError> {
        match value.canonical() {
            Value::Int(number) => Ok(number),
            _ => Err(self.wrong("an integer", value)),
        }
    }
}

/// Returns the text of a value. A number gives its digits.
pub(super) fn text(value: &Value) -> Cow<'_, str> {
    match value {
        Value::Text(text) => Cow::Borrowed(text),
        value => Cow::Owned(value.to_string()),
    }
}
