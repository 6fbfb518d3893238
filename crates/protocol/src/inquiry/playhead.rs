//! The views and the event at the playhead, and the types of all events.

use alloc::string::ToString as _;
use alloc::vec::Vec;

use everview_core::{Engine, Log};

use super::list::row;
use super::question::Playhead;
use super::rows::summaries;
use crate::session::TypeCount;

/// The maximum number of event types that are sent to the page, since nobody chooses from a longer list.
const MAX_TYPES: usize = 300;

/// Returns the views and the event at the playhead.
pub fn playhead(engine: &Engine) -> Playhead {
    let log = engine.log();
    let position = engine.position();
    let event = row(log, position.get());
    Playhead {
        position: position.get(),
        latest_ms: log.latest_up_to(position).map(|(time, _)| time.millis()),
        epoch: event.as_ref().map_or(0, |_| log.epoch_at(position).get()),
        event,
        digest: engine.digest().to_string(),
        views: summaries(engine),
    }
}

/// Returns the event types, the most frequent first.
pub fn types(log: &Log) -> Vec<TypeCount> {
    let mut types: Vec<TypeCount> =
        log.types().map(|(name, count)| TypeCount { name: name.into(), count }).collect();
    types.sort_by(|left, right| right.count.cmp(&left.count).then(left.name.cmp(&right.name)));
    types.truncate(MAX_TYPES);
    types
}
