//! Reads a quoted literal as a value of the kind beside it, as `PostgreSQL` does.
//!
//! So `done = 'true'` and `price = '2.50'` hold for a boolean and a number. Only literals are read
//! like this: a text from an event, such as `007`, is a name rather than another way to write 7.

use super::expr::Expr;
use crate::Value;
use crate::value::{amount_of, number_of};

/// Returns the boolean and the number that a quoted literal stands for, if `=` would not find
/// these equal to its text.
pub(crate) fn quoted_values(literal: &str) -> impl Iterator<Item = Value> {
    let word = literal.trim();
    let is_any = |words: [&str; 6]| words.iter().any(|it| it.eq_ignore_ascii_case(word));
    let truth = if is_any(["true", "t", "yes", "y", "on", "1"]) {
        Some(true)
    } else {
        is_any(["false", "f", "no", "n", "off", "0"]).then_some(false)
    };
    let number = amount_of(word).filter(|_| number_of(literal).is_none());
    truth.map(Value::Bool).into_iter().chain(number.map(Value::Decimal))
}

impl<L> Expr<L> {
    /// Returns true for a literal that has [`quoted_values`].
    pub(in crate::sql) fn is_quoted_value(&self) -> bool {
        matches!(self, Self::Literal(Value::Text(text)) if quoted_values(text).next().is_some())
    }
}
