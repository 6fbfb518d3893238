//! Recognises the retry of a command that the other region has decided with other rules.
//!
//! Regions share events, but no receipts. So the bus decides a repeated command again, and compares
//! the events. That proves nothing once a release has changed the rules. The first event of a command
//! therefore has a mark, which tells the module that has decided it, and the command as far as the
//! event shows it. A hash of the whole command would let readers guess what the rules have left out.

use everview_core::command::{Command, Outcome, is_event_of};
use everview_core::json::Json;
use everview_core::{Event, NewEvent};
use serde_json::{Map, Value};

const ATTRIBUTE: &str = "everviewcommand";

/// Marks the first event of a command. `module` is the hash of the module in force.
pub(super) fn mark(event: &mut NewEvent, command: &Command, module: &str) {
    let mark = format!("\"{}.{}\"", digest(module), command_digest(command, &event.data));
    event.attributes.push((ATTRIBUTE.into(), mark));
}

/// Returns the outcome of a command if its stream has its events, and another module has decided them.
pub(super) fn outcome_under_other_rules(
    stream: &[Event<'_>],
    command: &Command,
    module: Option<&str>,
) -> Option<Outcome> {
    let key = command.idempotency_key.as_deref()?;
    let events: Vec<_> = stream.iter().filter(|event| is_event_of(key, &event.id)).collect();
    let first = events.first()?;
    let mark = Json::parse(&first.raw).ok()?.get(ATTRIBUTE)?.as_str()?;
    let (decided_by, decided) = mark.split_once('.')?;
    let has_other_rules = module.is_none_or(|module| digest(module) != decided_by);
    let positions = events.iter().map(|event| event.position).collect();
    let outcome = Outcome::Accepted { positions, version: events.last()?.version };
    (has_other_rules && command_digest(command, &first.data) == decided).then_some(outcome)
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
