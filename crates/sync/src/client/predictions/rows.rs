//! Turns the expected change of a row, `{ table, set }` or `{ table, delete }`, into its row event.

use alloc::string::String;
use alloc::vec::Vec;

use everview_core::json::{Json, quote};
use everview_core::rows::{ROW_STREAM, row_type};
use everview_core::{Engine, Value};

use crate::client::backend::{key_from, key_in};

/// Returns a JSON list of expected events in which each change of a row is an event too.
pub(super) fn with_row_events(engine: &Engine, stream: &str, expected: &str) -> Option<String> {
    let mut all = String::from("[");
    for entry in Json::parse(expected).ok()?.elements() {
        all.push_str(if all.len() == 1 { "" } else { "," });
        match entry.get("table").and_then(Json::as_str) {
            Some(view) => all += &row_event(engine, &view, stream, entry),
            None => all += entry.text(),
        }
    }
    Some(all + "]")
}

/// Without a key of the right form, the view refuses the event. So it is hidden like any other that does not fit.
fn row_event(engine: &Engine, view: &str, stream: &str, entry: Json<'_>) -> String {
    let fields = engine.key_fields(view).unwrap_or_default();
    let set = entry.get("set");
    let key = match entry.get("key") {
        Some(given) => key_from(given, &fields).unwrap_or_else(|| "[]".into()),
        None => set.and_then(|set| key_in(set, &fields)).unwrap_or_else(|| {
            let mut key = String::from("[");
            quote(stream, &mut key);
            key + "]"
        }),
    };
    let mut event = String::from("{\"type\":");
    quote(&row_type(view), &mut event);
    event.extend([",\"stream\":\"", ROW_STREAM, "\",\"data\":{\"key\":", &key]);
    if let Some(set) = set {
        event.extend([",\"set\":", set.text()]);
        let parts = Json::parse(&key).unwrap_or(Json::NULL).elements();
        let parts: Vec<_> = parts.filter_map(Value::from_json).collect();
        // An edit must not bring back a row that somebody deletes meanwhile, with only some of its fields.
        if engine.view(view).is_none_or(|view| view.get(&parts).is_none()) {
            event.push_str(",\"mayInsert\":true");
        }
    }
    event + "}}"
}
