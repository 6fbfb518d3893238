//! The messages of the replay screen, between the page and its worker.
//!
//! They are apart from [`everview_protocol::session`], whose enums were released and get no further
//! variants.

use everview_protocol::inquiry::changes::EventChanges;
use serde::{Deserialize, Serialize};

/// A request of the page.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum ReplayRequest {
    /// Returns some streams whose names have this text, and in any case the one that is chosen.
    Streams { text: String },
    /// Returns what the current event did: the last one of the list at or before the playhead.
    Changes,
    /// Returns the position of the event at an index of the list.
    Position { row: u64 },
    /// Returns the index of the row of a view that has changed last.
    ChangedRow { view: String },
}

/// The worker's reply.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum ReplayReply {
    /// The streams; none while the tab lacks the log.
    Streams(Option<StreamList>),
    /// The changes, none before the first event, or the reason why they are not known.
    Changes(Result<Option<Box<EventChanges>>, String>),
    /// The position or the index, if there is one.
    Place(Option<u64>),
}

/// Some streams of a log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StreamList {
    /// Their names, with the numbers of their events.
    pub(crate) streams: Vec<(String, u64)>,
    /// The number of further streams that match.
    pub(crate) rest: u64,
}
