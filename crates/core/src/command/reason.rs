//! The reason of a rejection, which may carry a typed value.
//!
//! Rules, outcomes and stored receipts all have a `String` for the reason. So a typed rejection
//! travels within that text, as JSON between two separators before the message.
//!
//! Rules also put their users' input into reasons, and input may imitate that form. So the code of a program
//! only handles *sealed* values, whose JSON begins with a number that the process keeps to itself. The bus takes
//! the seal off each reason that it gets from such code, and treats everything without a seal as plain text.

use alloc::format;
use alloc::string::String;

use crate::encoding::json::Json;

/// Stands before and after the typed value. JSON cannot contain this character.
const SEPARATOR: char = '\u{1e}';

/// The parts of the text in [`Outcome::Rejected`](super::Outcome::Rejected). Whoever shows a reason to a person
/// splits it first.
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
        match reason.strip_prefix(SEPARATOR).and_then(|rest| rest.split_once(SEPARATOR)) {
            Some(("", message)) => Self { message, typed: None },
            Some((typed, message)) if let Ok(typed) = Json::parse(typed) => {
                Self { message, typed: Some(typed) }
            }
            _ => Self { message: reason, typed: None },
        }
    }

    /// Returns the reason that has these parts.
    pub fn join(message: &str, typed: Option<Json<'_>>) -> String {
        join_texts(message, typed.map_or("", Json::text))
    }

    /// Returns the reason of an outcome for a text from rules. The text may have a typed rejection
    /// anywhere, as after `format!("no transfer: {reason}")`. Of several, the first one counts.
    #[doc(hidden)]
    pub fn unseal(text: &str) -> String {
        let seal = seal_prefix();
        let mut message = String::new();
        let mut typed = String::new();
        let mut rest = text;
        while let Some((before, after)) = rest.split_once(SEPARATOR) {
            message.push_str(before);
            let Some(sealed) = after.strip_prefix(&*seal) else {
                message.push(SEPARATOR);
                rest = after;
                continue;
            };
            // A text that was cut short may end within the value.
            let (members, after) = sealed.split_once(SEPARATOR).unwrap_or_default();
            if typed.is_empty() && !members.is_empty() {
                typed = ["{", members].concat();
            }
            rest = after;
        }
        message.push_str(rest);
        join_texts(&message, &typed)
    }

    /// Reads the rejection of a rule in JavaScript, a text or `{ rejected, details }`, as the text that rules handle.
    #[doc(hidden)]
    pub fn from_script(result: Json<'_>) -> Option<String> {
        let message = result.get("rejected").unwrap_or(result).as_str()?;
        let typed =
            result.get("details").map(|it| format!(r#"{{"type":"details","data":{}}}"#, it.text()));
        let typed = typed.as_deref().and_then(|typed| Json::parse(typed).ok());
        Some(RejectionReason { message: &message, typed }.seal())
    }

    /// Returns the reason as the text that rules handle.
    pub(crate) fn seal(self) -> String {
        let members = self.typed.and_then(|typed| typed.text().strip_prefix('{'));
        members.map_or_else(
            || self.message.into(),
            |members| join_texts(self.message, &(seal_prefix() + members)),
        )
    }
}

fn join_texts(message: &str, typed: &str) -> String {
    if typed.is_empty() && !message.starts_with(SEPARATOR) {
        return message.into();
    }
    format!("{SEPARATOR}{typed}{SEPARATOR}{message}")
}

/// Returns the beginning of a sealed value. This crate has no source of randomness, so the seal comes from
/// an address, which operating systems choose anew for each process. It reaches no outcome and no receipt.
fn seal_prefix() -> String {
    static ANCHOR: u8 = 0;
    let address = core::ptr::from_ref(&ANCHOR).addr();
    format!(r#"{{"seal":{},"#, xxhash_rust::xxh3::xxh3_64(&address.to_le_bytes()))
}
