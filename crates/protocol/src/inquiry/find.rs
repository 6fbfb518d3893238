//! Searches for positions, a stretch at a time.
//!
//! The worker keeps no state of a search: the page continues from the last answer, and stops by not
//! asking again.

use alloc::vec::Vec;

use everview_core::{Engine, Position, ReadError};

use super::key::key_from_text;
use crate::session::{FindQuery, Found, Goal, OnsetQuery, Onsets};

/// The events that are searched before other requests are handled. A stretch far from the playhead
/// also costs the way there, so it should not be too short.
pub const STRETCH: u64 = 4_096;

/// Searches one stretch.
///
/// # Errors
///
/// Returns an error if there is no such view, or the condition is invalid.
pub fn find(engine: &mut Engine, query: &FindQuery) -> Result<Found, ReadError> {
    let FindQuery { view, goal, from, to } = query;
    let end = if to < from {
        from.saturating_sub(STRETCH).max(*to)
    } else {
        from.saturating_add(STRETCH).min(*to)
    };
    let start = Position::new(*from);
    let stop = Position::new(end);
    let (found, next) = match goal {
        // The search includes both ends of the stretch.
        Goal::Holds { condition } => {
            let found = engine.bisect(view, condition, start, stop)?;
            (found, if to < from { end.saturating_sub(1) } else { end + 1 })
        }
        Goal::Changes { key } => {
            let key = key.as_deref().map(key_from_text);
            (engine.next_change(view, key.as_deref(), start, stop)?, end)
        }
    };
    let next = (found.is_none() && end != *to).then_some(next);
    Ok(Found { position: found.map(Position::get), next })
}

/// Searches one stretch for the positions at which a condition becomes true.
///
/// # Errors
///
/// Returns an error if there is no such view, or the condition is invalid.
pub fn onsets(engine: &mut Engine, query: &OnsetQuery) -> Result<Onsets, ReadError> {
    let reached = query.after.saturating_add(STRETCH).min(engine.head().get());
    let after = Position::new(query.after);
    let to = Position::new(reached);
    let onsets = engine.onsets(&query.view, &query.condition, after, to)?;
    Ok(Onsets { positions: onsets.into_iter().map(Position::get).collect(), reached })
}

/// The maximum number of positions of events set aside that are returned at once.
const MAX_QUARANTINED: usize = 4_096;

/// Returns the positions of events that views set aside, after a position.
pub fn set_aside(engine: &Engine, after: u64) -> Onsets {
    let positions = engine.set_aside(Position::new(after), MAX_QUARANTINED);
    let positions: Vec<u64> = positions.into_iter().map(Position::get).collect();
    let is_all = positions.len() < MAX_QUARANTINED;
    let last = positions.last().copied().filter(|_| !is_all);
    Onsets { positions, reached: last.unwrap_or_else(|| engine.head().get()) }
}
