//! Refuses events that are dated too far after the clock of the node.

use std::time::Duration;

use everview_core::{NewEvent, Timestamp};

use super::Node;
use crate::platform::clock;

/// The default limit while a view retains rows by time. One event from the far future would empty that view.
const MAX_AHEAD_WITH_RETENTION: Duration = Duration::from_hours(1);

/// An event whose time is later than the node accepts. No event of its batch was appended.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "expected a time up to {latest}, found {found} in the event `{id}`: check the clock of its sender"
)]
#[non_exhaustive]
pub struct TimeAhead {
    /// The number of the event in its batch, from 1.
    pub number: usize,
    /// Its id.
    pub id: String,
    /// Its time.
    pub found: Timestamp,
    /// The latest time that the node accepted at that moment.
    pub latest: Timestamp,
}

impl Node {
    /// Returns an error for the first of these events that is too far ahead.
    pub(crate) fn check_times(&self, events: &[(NewEvent, String)]) -> Result<(), TimeAhead> {
        let default = || self.views.retains_by_time().then_some(MAX_AHEAD_WITH_RETENTION);
        let Some(ahead) = self.max_ahead.or_else(default) else { return Ok(()) };
        let latest = clock::now().plus_millis(i64::try_from(ahead.as_millis()).unwrap_or(i64::MAX));
        for (number, (event, _)) in (1..).zip(events) {
            if let Some(found) = event.time.filter(|time| latest < *time) {
                return Err(TimeAhead { number, id: event.id.clone(), found, latest });
            }
        }
        Ok(())
    }
}
