//! Searches for positions, and playback from one to the next.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

/// A part of a search through positions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindQuery {
    /// The view's name.
    pub view: String,
    /// The goal of the search.
    pub goal: Goal,
    /// The position where it starts.
    pub from: u64,
    /// The position where it ends. If that is before `from`, it goes backwards.
    pub to: u64,
}

/// The goal of a search.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Goal {
    /// A position at which the view has a row that meets this condition.
    Holds {
        /// An SQL expression over the view's columns.
        condition: String,
    },
    /// An event that changes the view or, with a key, that row of it. The event where the search
    /// starts does not count.
    Changes {
        /// The row's key, as in [`ViewPage::keys`](super::ViewPage::keys).
        key: Option<String>,
    },
}

/// The result of a part of a search.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Found {
    /// The position, if it was found.
    pub position: Option<u64>,
    /// The position to go on from; none if the search is over.
    pub next: Option<u64>,
}

/// A request for the events with which a breakpoint's condition begins to hold.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OnsetQuery {
    /// The view's name.
    pub view: String,
    /// An SQL expression over the view's columns.
    pub condition: String,
    /// The position before the first event to look at.
    pub after: u64,
}

/// The positions at which a condition began to hold, or events were set aside.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Onsets {
    /// The positions, in order.
    pub positions: Vec<u64>,
    /// The last position that was looked at.
    pub reached: u64,
}

/// The time of an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Moment {
    /// The event's position.
    pub position: u64,
    /// Its time, in milliseconds since 1970.
    pub time_ms: i64,
}

/// The speed of playback.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Pace {
    /// This many events a second, whatever their times.
    Count(u32),
    /// At this percentage of the events' own speed, with idle time shortened.
    Time(u32),
    /// At this percentage of the events' own speed.
    RealTime(u32),
}
