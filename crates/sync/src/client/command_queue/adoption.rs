//! Keeps the parts of an adopted local log in their order.
//!
//! All parts are queued at once, so that they show. Each names the event before it as `after`, and leaves only when
//! the log has that event. Otherwise a backend that has rejected or ignored one part would append the later ones, and
//! get the first one after them in the next attempt.

use alloc::string::String;

use everview_core::json::Json;
use everview_core::{Command, Event, Log, Position};

use crate::client::pending_request::text_at;

const ADOPT_TYPE: &str = "everview.Adopt";

/// An event of this type has the `ids` of events that the account has, although `pull` may never return them.
const ADOPTED_TYPE: &str = "everview.Adopted";

pub(super) const LACKS_EARLIER_PART: &str =
    "`pull` has not returned the events of the part before it";

/// Returns the id of the event that a backend must have before it gets a command.
pub(super) fn awaited_event(command: &Command) -> Option<String> {
    let data = (command.command_type == ADOPT_TYPE).then_some(&command.data)?;
    text_at(Json::parse(data).ok()?, "after")
}

/// Searches from the end, where such an event nearly always is.
pub(super) fn has_event(log: &Log, id: &str) -> bool {
    let mut positions = (log.base().get() + 1..=log.head().get()).rev().map(Position::new);
    let tells = |event: Event<'_>| {
        event.id == id || event.event_type == ADOPTED_TYPE && names(&event.data, id)
    };
    positions.any(|position| log.get(position).is_some_and(tells))
}

fn names(data: &str, id: &str) -> bool {
    let ids = Json::parse(data).ok().and_then(|data| data.get("ids")).unwrap_or(Json::NULL);
    ids.elements().any(|it| it.as_str().is_some_and(|it| it == id))
}
