//! The list of events.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

/// A filter for the list of events.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Filter {
    /// Only events of these types; empty for all types.
    pub types: Vec<String>,
    /// Only events of this stream.
    pub stream: Option<String>,
    /// Only events with this text in their id, type, stream or data, in upper or lower case. A part
    /// such as `pos:100..200` is not searched for but limits the positions. A text that compares,
    /// such as `data.quantity > 2`, is a [condition](crate::condition).
    pub text: String,
}

impl Filter {
    /// Returns true if every event passes it.
    pub fn is_empty(&self) -> bool {
        self.types.is_empty() && self.stream.is_none() && self.text.is_empty()
    }
}

/// The progress of the search for the list.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchState {
    /// The number of rows found so far.
    pub found: u64,
    /// The last position that was looked at.
    pub scanned: u64,
    /// The last position of the log.
    pub head: u64,
    /// True if the user stopped it.
    pub is_stopped: bool,
    /// True if there is a filter. Without one, every event is in the list.
    pub is_filtered: bool,
}

/// Some rows of the list.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventPage {
    /// The index of the first row in the list, from 0.
    pub first: u64,
    /// The rows.
    pub rows: Vec<EventRow>,
}

/// Events as lines of CloudEvents JSON.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Exported {
    /// A line for each event.
    pub text: String,
    /// The number of events.
    pub events: u64,
    /// The position of the event to go on from; none if these are all.
    pub next: Option<u64>,
}

/// One row of the list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct EventRow {
    /// The event's position.
    pub position: u64,
    /// Its time, in milliseconds since 1970.
    pub time_ms: Option<i64>,
    /// The milliseconds since the previous event.
    pub gap_ms: Option<i64>,
    /// Its type.
    pub event_type: String,
    /// Its stream.
    pub stream: String,
    /// The size of its data in bytes.
    pub size: u64,
    /// The first fields of its data.
    pub brief: String,
}

/// One event with its data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct EventDetail {
    /// Its row in the list.
    pub row: EventRow,
    /// Its id.
    pub id: String,
    /// Its source.
    pub source: String,
    /// Its number in the stream, from 1.
    pub version: u64,
    /// The epoch in which it was accepted.
    pub epoch: u64,
    /// Its time, in RFC 3339.
    pub time: Option<String>,
    /// Its data, as JSON text.
    pub data: String,
    /// The whole event, as one line of CloudEvents JSON.
    pub json: String,
}

/// Some streams of a log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StreamList {
    /// Their names, with the numbers of their events.
    pub streams: Vec<(String, u64)>,
    /// The number of further streams that match.
    pub rest: u64,
}
