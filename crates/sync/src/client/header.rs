//! The rule for the texts that a client sends in headers: idempotency keys and tokens.
//!
//! A request with any other text cannot be made. That looks like a failure of the network, so it would be
//! retried for ever.

use alloc::format;
use alloc::string::String;

use super::ClientError;
use super::final_response::PROBLEM_TYPE;

/// The maximum length of a key. Proxies refuse a header of some kilobytes, and no node sees the request.
const MAX_KEY_BYTES: usize = 4_096;

/// A text that a header cannot carry. Nothing was sent. It does not repeat the text, which may be a secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum HeaderError {
    /// An idempotency key is empty or too long.
    #[error(
        "expected an idempotency key that is not empty and fits into a header, found {0} bytes"
    )]
    KeyLength(usize),
    /// An idempotency key has another character at this place, counted from 1.
    #[error(
        "expected an idempotency key of ASCII letters, digits and signs, found another character at place {0}"
    )]
    KeyCharacter(usize),
    /// An API key or token has another character at this place, counted from 1.
    #[error(
        "expected an API key or token of ASCII letters, digits and signs, found another character at place {0}"
    )]
    TokenCharacter(usize),
}

impl HeaderError {
    /// Returns the body of the response 401 that a driver passes on in place of the request with this token.
    pub fn to_problem(self) -> String {
        format!(
            r#"{{"type":"{PROBLEM_TYPE}identity-unknown","code":"identity-unknown","detail":"{self}"}}"#
        )
    }
}

impl From<HeaderError> for ClientError {
    fn from(error: HeaderError) -> Self {
        Self::new("argument-invalid", format!("{error}"))
    }
}

/// Checks the idempotency key of a command.
///
/// ```
/// use everview_sync::client::{HeaderError, check_key};
///
/// assert_eq!(check_key("order/7"), Ok(()));
/// assert_eq!(check_key("5€"), Err(HeaderError::KeyCharacter(2)));
/// ```
///
/// # Errors
///
/// Returns an error if a header cannot carry it.
pub fn check_key(key: &str) -> Result<(), HeaderError> {
    match key.bytes().position(|byte| !byte.is_ascii_graphic()) {
        Some(index) => Err(HeaderError::KeyCharacter(index + 1)),
        None if key.is_empty() || MAX_KEY_BYTES < key.len() => {
            Err(HeaderError::KeyLength(key.len()))
        }
        None => Ok(()),
    }
}

/// Checks an API key or token, without the white space around it.
///
/// # Errors
///
/// Returns an error if a header cannot carry it.
pub fn check_token(token: &str) -> Result<(), HeaderError> {
    // The token of a server that is no node may have spaces.
    let index = token.trim().bytes().position(|byte| !byte.is_ascii_graphic() && byte != b' ');
    index.map_or(Ok(()), |index| Err(HeaderError::TokenCharacter(index + 1)))
}
