//! Reads the definitions that followers have stored from a node of 0.1 with `enum_fallback`.
//!
//! Their TOML has the tables without the order of their enums. Their first line is a comment with the
//! real definitions, which [`super::parse`] prefers as long as nobody has edited the rest.

use alloc::borrow::Cow;
use alloc::string::ToString as _;

use everview_core::Digest;
use everview_core::json::Json;

/// Begins the first line. The digest of the other lines and the real definitions follow.
const REAL_DEFINITIONS: &str = "# enum_fallback 1 ";

/// Returns the real definitions in such a text.
pub(super) fn real_text(text: &str) -> Option<Cow<'_, str>> {
    let (line, rest) = text.strip_prefix(REAL_DEFINITIONS)?.split_once('\n')?;
    let (digest, quoted) = line.split_once(' ')?;
    Json::parse(quoted).ok()?.as_str().filter(|_| Digest::of(rest.as_bytes()).to_string() == digest)
}
