//! Turns the expected change of a row, `{ table, set }` or `{ table, delete }`, into its row event.

use alloc::format;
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

/// Returns a sentence about the first change in such a list that names no row.
pub(super) fn unusable_row(engine: &Engine, stream: &str, expected: &str) -> Option<String> {
    Json::parse(expected).ok()?.elements().find_map(|entry| {
        let view = entry.get("table")?.as_str()?;
        let Some(fields) = engine.key_fields(&view) else {
            return Some(format!("expected a table as the `table` of `expect`, found `{view}`"));
        };
        let fields_text = fields.join(", ");
        key_of(entry, stream, &fields).is_none().then(|| {
            format!("expected the key of a row of `{view}` ({fields_text}) in `key` or `set` of `expect`")
        })
    })
}

fn key_of(entry: Json<'_>, stream: &str, fields: &[String]) -> Option<String> {
    if let Some(given) = entry.get("key") {
        return key_from(given, fields);
    }
    let of_stream = || {
        let mut key = String::from("[");
        quote(stream, &mut key);
        (fields.len() == 1).then(|| key + "]")
    };
    entry.get("set").and_then(|set| key_in(set, fields)).or_else(of_stream)
}

/// A stored command may name a table that the application no longer has. Its event is hidden like any that does not fit.
fn row_event(engine: &Engine, view: &str, stream: &str, entry: Json<'_>) -> String {
    let fields = engine.key_fields(view).unwrap_or_default();
    let set = entry.get("set");
    let key = key_of(entry, stream, &fields).unwrap_or_else(|| "[]".into());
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
