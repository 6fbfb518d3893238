//! Recognises the retry of a command that the other region has decided with other rules.
//!
//! Regions share events, but no receipts. So the bus decides a repeated command again, and compares
//! the events. That proves nothing once a release has changed the rules. The first event of a command
//! therefore has a mark, which tells the module that has decided it, and the command as far as the
//! event shows it. A hash of the whole command would let readers guess what the rules have left out.

use std::borrow::Cow;

use everview_core::command::{Command, Outcome, is_event_of};
use everview_core::json::Json;
use everview_core::{Event, RefuseReason};
use serde_json::{Map, Value};

use super::check_length;

/// Only a node sets it, so an event with a mark is that of a command.
pub(super) const ATTRIBUTE: &str = "everviewcommand";

/// Returns the JSON of a command's first event, which has this data, with its mark. `module` is the hash
/// of the module in force, or empty.
pub(super) fn with_mark(
    mut json: String,
    data: &str,
    command: &Command,
    module: &str,
) -> Result<String, RefuseReason> {
    let mark = format!(r#""{ATTRIBUTE}":"{}.{}","#, digest(module), command_digest(command, data));
    json.insert_str(1, &mark);
    check_length(&json)?;
    Ok(json)
}

/// Returns the mark of an event if it is the first one of the command with this key.
pub(super) fn mark_of<'e>(event: &'e Event<'_>, key: &str) -> Option<Cow<'e, str>> {
    let raw = is_event_of(key, &event.id).then_some(&event.raw)?;
    Json::parse(raw).ok()?.get(ATTRIBUTE)?.as_str()
}

/// Returns the outcome of a command if its stream has its events, and another module has decided them.
pub(super) fn outcome_under_other_rules(
    stream: &[Event<'_>],
    command: &Command,
    module: &str,
) -> Option<Outcome> {
    let key = command.idempotency_key.as_deref()?;
    let (first, mark) = stream.iter().find_map(|event| Some((event, mark_of(event, key)?)))?;
    let (decided_by, decided) = mark.split_once('.')?;
    if decided_by == digest(module) || decided != command_digest(command, &first.data) {
        return None;
    }
    let events =
        || stream.iter().filter(|it| it.source == first.source && is_event_of(key, &it.id));
    let positions = events().map(|event| event.position).collect();
    Some(Outcome::Accepted { positions, version: events().next_back()?.version })
}

/// Hashes the type of a command, and the names of the fields that an event has with the same value.
fn command_digest(command: &Command, event_data: &str) -> String {
    let fields = |data| serde_json::from_str::<Map<String, Value>>(data).unwrap_or_default();
    let mut shared = fields(event_data);
    let given = fields(&command.data);
    shared.retain(|name, value| given.get(name).is_some_and(|given| given == value));
    let names: Vec<_> = shared.keys().map(String::as_str).collect();
    digest(&format!("{}\n{}", command.command_type, names.join("\n")))
}

fn digest(text: &str) -> String {
    blake3::hash(text.as_bytes()).to_hex()[..12].into()
}
