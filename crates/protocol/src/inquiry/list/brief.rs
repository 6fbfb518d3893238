//! An event's data in one line.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use everview_core::json::Json;
use everview_core::{Event, Log, Timestamp};

/// The characters of the data in the list, at which it is cut.
pub(super) const MAX_BRIEF_CHARS: usize = 160;

/// Returns the first fields of an event's data with their values, such as `total 1299 · tags ["new"]`.
/// Those that repeat its type, stream or time are left out, since the list shows these beside it.
pub(super) fn brief(log: &Log, event: &Event<'_>) -> String {
    let Ok(data) = Json::parse(&event.data) else { return cut(&event.data) };
    if !is_object(data) {
        return cut(&data.unescaped());
    }
    let mut line = String::new();
    write_fields(data, "", &log.mapped_paths(event).collect::<Vec<_>>(), event, &mut line);
    line
}

fn write_fields(
    object: Json<'_>,
    prefix: &str,
    mapped: &[&[String]],
    event: &Event<'_>,
    line: &mut String,
) {
    for (name, value) in object.members() {
        if MAX_BRIEF_CHARS <= line.chars().count() {
            return;
        }
        let within = mapped.iter().filter_map(|path| path.split_first());
        let within: Vec<_> = within.filter(|(first, _)| **first == *name).map(|it| it.1).collect();
        if within.iter().any(|rest| rest.is_empty()) || is_repeated(value, event) {
            continue;
        }
        if !within.is_empty() && is_object(value) {
            write_fields(value, &format!("{prefix}{name}."), &within, event, line);
            continue;
        }
        let sign = if line.is_empty() { "" } else { " · " };
        let text = cut(&value.as_str().unwrap_or_else(|| value.unescaped()));
        line.extend([sign, prefix, &name, " ", &text]);
    }
}

/// Finds the repeats in a log that does not know its mapping, such as that of a node. Numbers are never
/// taken for one: an amount may equal the number of a stream.
fn is_repeated(value: Json<'_>, event: &Event<'_>) -> bool {
    value.as_str().filter(|text| text.parse::<f64>().is_err()).is_some_and(|text| {
        [event.event_type, event.subject].contains(&&*text)
            || text.parse::<Timestamp>().is_ok_and(|time| Some(time) == event.time)
    })
}

fn is_object(value: Json<'_>) -> bool {
    value.text().starts_with('{')
}

fn cut(text: &str) -> String {
    text.chars().take(MAX_BRIEF_CHARS).collect()
}
