//! Finds JSON after other text in its line, as in logs, server-sent events and JSON text sequences.

use crate::encoding::json::{Json, JsonProblem};

/// The byte before each record of a JSON text sequence (RFC 7464).
pub(super) const RECORD_SEPARATOR: u8 = 0x1e;

/// The number of braces in a line that are tried as the beginning of its object.
const MAX_TRIED_BRACES: usize = 8;

/// Splits a line that ends with an object into the text before it and the object.
pub(super) fn split_at_object(line: &str) -> Option<(&str, &str)> {
    let mut begins =
        line.match_indices('{').take(MAX_TRIED_BRACES).map(|(at, _)| line.split_at(at));
    let (before, json) = begins.find(|(_, json)| Json::parse(json).is_ok())?;
    Some((before.trim_ascii(), json))
}

/// Splits a text before its second object, if that follows directly on the first.
pub(super) fn split_concatenated(text: &str) -> Option<(&str, &str)> {
    let error = Json::parse(text).err()?;
    let is_next = error.problem == JsonProblem::Unexpected { expected: "the end", found: b'{' };
    text.split_at_checked(error.offset).filter(|_| is_next && text.starts_with('{'))
}

/// Returns true if a line is a field or a comment of a server-sent event.
pub(super) fn is_event_line(line: &str) -> bool {
    let begins = |names: &[&str]| names.iter().any(|name| line.starts_with(name));
    // A line of a log may begin in the same way, as `::1 {…}` does.
    begins(&["data:", ": ", ":{"])
        || begins(&["event:", "id:", "retry:", ":"])
            && split_at_object(line).is_none_or(|(before, _)| before == "id:")
        || matches!(line.trim_ascii_end(), "data" | "event" | "id")
}

/// Returns true if a line that begins with `[` is from a log, such as `[10:00:00] {"id":"1"}`.
pub(super) fn is_log(line: &[u8]) -> bool {
    let is_word = |first: &u8| first.is_ascii_alphanumeric();
    line.get(1).is_some_and(is_word)
        && core::str::from_utf8(line)
            .ok()
            .and_then(split_at_object)
            .is_some_and(|(before, _)| before.contains(']'))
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
        if let Some(data) = line.strip_prefix("data:") {
            if data.trim_ascii().starts_with(['{', '[']) {
                return true;
            }
        } else if !is_event_line(line) {
            if !is_header && split_at_object(line).is_some() {
                return true;
            }
            is_header |= index == 0 && line.contains([',', ';', '\t', '|']);
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::{are_lines, is_event_line, is_log, split_at_object};

    #[test]
    fn json_is_found_after_other_text() {
        assert_eq!(split_at_object("10:00 INFO {\"a\":{}}"), Some(("10:00 INFO", "{\"a\":{}}")));
        assert_eq!(split_at_object("{app} {\"a\":1}"), Some(("{app}", "{\"a\":1}")));
        assert_eq!(["Listening on 8080", "a {b}"].map(split_at_object), [None, None]);
        assert!(is_event_line("event: placed") && !is_event_line("::1 {\"a\":1}"));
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
