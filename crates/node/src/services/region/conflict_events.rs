//! The events that say that a conflict was found, and that it is resolved.
//!
//! With them, a view of conflicts is an ordinary view, which every client can fold and a reaction can
//! read. The first kind is written only while a view names it, since it would otherwise change the rows
//! of views that read every event. Both regions write it, because either may be lost.
//!
//! These events quote the data of other streams. So each conflict has a stream of its own, which is erased
//! with either of those.

use everview_core::json::Json;
use everview_core::{Definitions, Engine, NewEvent, Timestamp, ViewDefinition};
use serde::Serialize;

use super::concurrency::{ConflictEffect, ConflictOutcome};
use super::conflicts::{ConflictId, ConflictTracker};
use super::listing::ConflictFacts;
use crate::log::{OWN_SOURCE, SUPERSEDED_TYPE};
use crate::writer::{AppendRequest, WriteError, as_line};

pub(super) const FOUND_TYPE: &str = "everview.ConflictFound";
pub(super) const RESOLVED_TYPE: &str = "everview.ConflictResolved";

/// The beginning of the name of a conflict's stream. Its id follows.
const CONFLICT_STREAM: &str = "$conflict-";

/// The column in which the row of a reaction names the conflict that its job resolves.
pub(crate) const CONFLICT_COLUMN: &str = "resolves_conflict";

/// The command of a reaction that only accepts the outcome of that conflict.
pub(crate) const ACCEPT_COMMAND: &str = "everview.AcceptConflict";

/// The bytes of JSON after which the events of found conflicts are written.
const BATCH_BYTES: usize = 256 << 10;

/// What an event of [`FOUND_TYPE`] says, as far as a node reads it back.
pub(super) struct FoundConflict {
    pub(super) effect: ConflictEffect,
    pub(super) streams: [String; 2],
}

impl FoundConflict {
    pub(super) fn read(data: Json<'_>) -> Self {
        let text = |of: Json<'_>, name: &str| of.get(name)?.as_str().map(String::from);
        let of_events = |name| {
            ["earlier", "later"]
                .map(|it| data.get(it).and_then(|it| text(it, name)).unwrap_or_default())
        };
        let outcome = match (text(data, "outcome").as_deref(), text(data, "column")) {
            (_, Some(column)) => {
                ConflictOutcome::Overwritten { column, values: of_events("value") }
            }
            (Some("deleted"), _) => ConflictOutcome::Deleted,
            (Some("recreated"), _) => ConflictOutcome::Recreated,
            (Some("superseded"), _) => ConflictOutcome::Superseded,
            _ => ConflictOutcome::BothCount,
        };
        let row = text(data, "view").zip(text(data, "key"));
        let effect = ConflictEffect { row, outcome, shared_rows: Vec::new() };
        Self { effect, streams: of_events("stream") }
    }
}

pub(super) fn stream_of(id: ConflictId) -> String {
    format!("{CONFLICT_STREAM}{id}")
}

/// Refuses a client's events that views would take for the node's word about a conflict.
pub(crate) fn check_not_of_conflicts(events: &[(NewEvent, String)]) -> Result<(), WriteError> {
    for (NewEvent { event_type, subject, .. }, _) in events {
        if [FOUND_TYPE, RESOLVED_TYPE, SUPERSEDED_TYPE].contains(&event_type.as_str()) {
            return Err(WriteError::Reserved(event_type.clone()));
        }
        check_not_of_conflict(subject)?;
    }
    Ok(())
}

/// Refuses the stream of a conflict. If a client erased it, the conflict could not be published again.
pub(super) fn check_not_of_conflict(stream: &str) -> Result<(), WriteError> {
    if stream.starts_with(CONFLICT_STREAM) {
        Err(WriteError::Reserved(stream.into()))
    } else {
        Ok(())
    }
}

fn is_read_by_a_view(definitions: &Definitions) -> bool {
    definitions.views.iter().any(|(_, view)| {
        matches!(view, ViewDefinition::Table(table)
            if table.on.iter().flat_map(|(types, _)| types.split(',')).any(|it| it.trim() == FOUND_TYPE))
    })
}

/// The data of these events.
#[derive(Serialize)]
struct AboutConflict<T> {
    conflict: String,
    #[serde(flatten)]
    rest: T,
}

pub(super) fn event_about(
    id: ConflictId,
    region: u8,
    event_type: &str,
    time: Timestamp,
    rest: impl Serialize,
) -> NewEvent {
    let data = AboutConflict { conflict: id.to_string(), rest };
    NewEvent {
        // With one id for both regions, one of them would have to replace its event.
        id: format!("{event_type}/{id}/{region}"),
        source: OWN_SOURCE.into(),
        event_type: event_type.into(),
        subject: stream_of(id),
        time: Some(time),
        data: serde_json::to_string(&data).unwrap_or_default(),
        attributes: Vec::new(),
    }
}

/// Returns the events for some open conflicts that the views do not have yet.
pub(super) fn unpublished(tracker: &ConflictTracker, engine: &Engine, region: u8) -> AppendRequest {
    let mut events = Vec::new();
    let mut bytes = 0;
    let conflicts = is_read_by_a_view(engine.definitions()).then_some(&tracker.conflicts);
    for (&id, conflict) in conflicts.into_iter().flatten() {
        if BATCH_BYTES < bytes {
            break;
        }
        if conflict.is_published || tracker.resolution(id).is_some() {
            continue;
        }
        let stamped = tracker.stamped(engine.log());
        let Some(mut facts) = ConflictFacts::new(id, &conflict.effect, stamped) else { continue };
        // Another node of this region makes the same event.
        let time = Timestamp::from_micros(id.later.time.cast_signed());
        let line =
            |facts: &ConflictFacts| as_line(&event_about(id, region, FOUND_TYPE, time, facts));
        let whole = line(&facts).ok().filter(|(_, json)| json.len() <= BATCH_BYTES);
        let event = whole.or_else(|| line(facts.without_data()).ok());
        bytes += event.as_ref().map_or(0, |(_, json)| json.len());
        events.extend(event);
    }
    AppendRequest { events, expected: None }
}
