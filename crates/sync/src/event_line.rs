//! An event as a line of NDJSON, for a local log and for the dashboard's copy of a page's log.

use alloc::string::String;

use everview_core::Event;
use everview_core::json::{Json, quote};

/// The attributes that are written as the engine has understood them.
const ENVELOPE: [&str; 7] = ["specversion", "id", "source", "type", "subject", "time", "data"];

/// Returns an event as CloudEvents JSON, which needs no mapping to be read again.
pub fn event_line(event: &Event<'_>) -> String {
    let mut line = event.to_new().to_json();
    line.pop();
    // A record that is the data, such as a row of CSV, has no attributes.
    let record = (event.raw != event.data).then(|| event.record());
    for (name, value) in record.into_iter().flat_map(Json::members) {
        if !ENVELOPE.contains(&&*name) {
            line.push(',');
            quote(&name, &mut line);
            line.extend([":", value.text()]);
        }
    }
    // In valid JSON, line feeds are only between values.
    line.replace(['\n', '\r'], " ") + "}\n"
}
