//! An event as a line of NDJSON, for a local log and for the dashboard's copy of a page's log.

use alloc::string::String;

use everview_core::Event;

/// Returns an event as CloudEvents JSON, which needs no mapping to be read again.
pub fn event_line(event: &Event<'_>) -> String {
    let mut line = String::new();
    write_line(&event.to_new().to_json(), &mut line);
    line
}

/// Appends JSON as one line.
pub(crate) fn write_line(json: &str, out: &mut String) {
    if memchr::memchr2(b'\n', b'\r', json.as_bytes()).is_some() {
        out.extend(json.chars().map(|char| if matches!(char, '\n' | '\r') { ' ' } else { char }));
    } else {
        out.push_str(json);
    }
    out.push('\n');
}
