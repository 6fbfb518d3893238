//! Finds JSON after other text in its line, as in logs, server-sent events and JSON text sequences.

use crate::json::Json;

/// The byte before each record of a JSON text sequence (RFC 7464).
pub(super) const RECORD_SEPARATOR: u8 = 0x1e;

/// The number of braces in a line that are tried as the beginning of its object.
const BRACES: usize = 8;

/// The content of a line that does not begin with JSON.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Framed<'a> {
    /// An object after other text.
    Object {
        /// The text.
        before: &'a str,
        json: &'a str,
    },
    /// The JSON of a server-sent event.
    Data(&'a str),
    /// A line of a server-sent event other than its data.
    Nothing,
}

impl<'a> Framed<'a> {
    /// Returns the content of a line, or none if no object ends it.
    pub(super) fn of(line: &'a str) -> Option<Self> {
        if let Some(value) = line.strip_prefix("data:") {
            return Some(Self::Data(value.trim_ascii()));
        }
        let is_event_field =
            |name: &str| line.strip_prefix(name).is_some_and(|rest| !rest.contains('{'));
        if ["event:", "id:", "retry:", ":"].into_iter().any(is_event_field) {
            return Some(Self::Nothing);
        }
        let mut begins = line.match_indices('{').take(BRACES).map(|(at, _)| line.split_at(at));
        let (before, json) = begins.find(|(_, json)| Json::parse(json).is_ok())?;
        Some(Self::Object { before: before.trim_ascii(), json })
    }
}

/// Returns true if a line that begins with `[` is from a log, such as `[10:00:00] {"id":"1"}`.
pub(super) fn is_log(line: &[u8]) -> bool {
    let is_word = |first: &u8| first.is_ascii_alphanumeric();
    line.get(1).is_some_and(is_word)
        && core::str::from_utf8(line).ok().and_then(Framed::of).is_some_and(
            |framed| matches!(framed, Framed::Object { before, .. } if before.contains(']')),
        )
}

/// Returns true if there is JSON in the first lines of a text that does not begin with JSON.
pub(super) fn are_lines<'a>(lines: impl Iterator<Item = &'a [u8]>) -> bool {
    // After a header of several columns, an object is a field of a row.
    let mut is_header = false;
    for (index, line) in lines.enumerate() {
        let Ok(line) = core::str::from_utf8(line) else { continue };
        if index > 0 && line.starts_with('{') && Json::parse(line).is_ok() {
            return true;
        }
        match Framed::of(line) {
            Some(Framed::Data(json)) => return json.starts_with(['{', '[']),
            Some(Framed::Object { .. }) if !is_header => return true,
            Some(Framed::Nothing) => {}
            _ => is_header |= index == 0 && line.contains([',', ';', '\t', '|']),
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::{Framed, are_lines, is_log};

    #[test]
    fn json_is_found_after_other_text() {
        let object = |before, json| Some(Framed::Object { before, json });
        assert_eq!(Framed::of("10:00 INFO {\"a\":{}}"), object("10:00 INFO", "{\"a\":{}}"));
        assert_eq!(Framed::of("{app} {\"a\":1}"), object("{app}", "{\"a\":1}"));
        assert_eq!(Framed::of("data: {\"a\":1}"), Some(Framed::Data("{\"a\":1}")));
        assert_eq!(Framed::of("event: placed"), Some(Framed::Nothing));
        assert_eq!((Framed::of("Listening on 8080"), Framed::of("a {b}")), (None, None));
        assert!(is_log(b"[10:00:00] {\"a\":1}") && !is_log(b"[1, {\"a\":1}"));
    }

    #[test]
    fn a_table_with_json_in_it_is_still_a_table() {
        let are = |text: &str| are_lines(text.lines().map(str::as_bytes));
        assert!(!are("id,data\n1,{\"a\":1}"));
        assert!(are("Listening, on 8080\n{\"a\":1}") && are("web-1  | {\"a\":1}"));
        assert!(are("event: placed\ndata: {\"a\":1}") && !are("data: of,a,table"));
    }
}
