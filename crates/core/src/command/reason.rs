//! The reason of a rejection, which may carry a typed value.

use alloc::format;
use alloc::string::String;

use crate::json::Json;

/// Stands before and after the typed value. JSON cannot contain this character.
const SEPARATOR: char = '\u{1e}';

/// The parts of the text in [`Outcome::Rejected`](super::Outcome::Rejected).
///
/// Rules, middleware, outcomes and stored receipts all have a `String` for the reason. A typed rejection travels
/// within it, and so a repeated command gets it too. Whoever shows a reason to a person splits it first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct RejectionReason<'a> {
    /// The sentence for people.
    pub message: &'a str,
    /// An object with the `type` and the `data` of a typed rejection.
    pub typed: Option<Json<'a>>,
}

impl<'a> RejectionReason<'a> {
    /// Returns the parts of a reason. A plain text is its own message.
    pub fn split(reason: &'a str) -> Self {
        if let Some(rest) = reason.strip_prefix(SEPARATOR)
            && let Some((typed, message)) = rest.split_once(SEPARATOR)
            && let Ok(typed) = Json::parse(typed)
        {
            return Self { message, typed: Some(typed) };
        }
        Self { message: reason, typed: None }
    }

    /// Returns the reason that has these parts.
    pub fn join(message: &str, typed: Option<Json<'_>>) -> String {
        typed.map_or_else(
            || message.into(),
            |it| format!("{SEPARATOR}{}{SEPARATOR}{message}", it.text()),
        )
    }
}
