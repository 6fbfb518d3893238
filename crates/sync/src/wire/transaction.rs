//! Where the transactions of a log end. A transaction is the events of one command or posted batch.
//!
//! A node [marks](mark) each of them but the last. A follower may lack that one, or it may be
//! erased. So the head that a node reports is always an end too, and the node sends [`END`] where
//! needed.

use alloc::string::String;

/// The `CloudEvents` attribute which says that the transaction of an event has more events.
pub const ATTRIBUTE: &str = "everviewmore";

/// The attribute comes last, so that nobody has to parse an event for it.
const MARK: &str = ",\"everviewmore\":true";

/// The message that no event ends a transaction until [`END`] or the next sum of a slice.
pub const BEGIN: &str = "event: begin\n\n";

/// The message that the transactions of all events so far have ended.
pub const END: &str = "event: end\n\n";

/// Adds [`ATTRIBUTE`] to the JSON of an event, which ends with its brace.
pub fn mark(json: &mut String) {
    json.pop();
    json.reserve_exact(MARK.len() + 1);
    json.extend([MARK, "}"]);
}

/// Removes the [`mark`] from the JSON of an event, if it has one.
#[doc(hidden)]
pub fn unmark(json: &mut String) {
    if let Some(rest) = json.strip_suffix('}').and_then(|json| json.strip_suffix(MARK)) {
        json.truncate(rest.len());
        json.push('}');
    }
}

/// Returns true if the JSON of an event has the [`mark`].
pub fn is_marked(json: &str) -> bool {
    // Followers may get the first event of a log padded with spaces.
    json.strip_suffix('}').is_some_and(|json| json.trim_ascii_end().ends_with(MARK))
}

/// Returns true if an event is known to be the last of its transaction. An erased one never is, since
/// it may have lost its mark.
pub fn is_end(json: &str) -> bool {
    let erased = json.strip_prefix(r#"{"specversion":"1.0","id":"erased/"#);
    !is_marked(json) && !erased.is_some_and(|rest| rest.contains(r#""source":"$everview""#))
}
