//! An event as a line of NDJSON, for a local log and for the dashboard's copy of a page's log.

use alloc::string::String;

use everview_core::Event;

/// Returns an event as CloudEvents JSON, which needs no mapping to be read again.
pub fn event_line(event: &Event<'_>) -> String {
    let mut line = String::new();
    crate::wire::write_line(&event.to_new().to_json(), &mut line);
    line
}
