//! Sessions that are handed on as capsules.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

/// The place in a session that a capsule contains: the playhead, marks, bookmarks and breakpoints.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedPlace {
    /// The position of the playhead; none if it follows the head.
    pub position: Option<u64>,
    /// The positions that are compared.
    pub marks: [Option<u64>; 2],
    /// Bookmarks: positions and their names.
    pub bookmarks: Vec<(u64, String)>,
    /// Breakpoints: the name of a view, and a condition on its rows.
    pub breakpoints: Vec<(String, String)>,
}

/// A capsule of the open session.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedCapsule {
    /// The name of its file.
    pub name: String,
    /// The capsule as bytes.
    pub bytes: Vec<u8>,
    /// True if the events are in it.
    pub has_events: bool,
}

/// The result of opening a capsule.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenedCapsule {
    /// The name of its stream.
    pub name: String,
    /// The place that the user had open.
    pub place: SharedPlace,
    /// The comparison of the views with those of the capsule.
    pub verdict: Verdict,
}

/// The comparison of views with those that a capsule was made from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Verdict {
    /// They are equal at all compared positions.
    Reproduced {
        /// Their digest at the head.
        digest: String,
        /// The number of compared positions.
        positions: u64,
    },
    /// They differ.
    Diverged {
        /// The last compared position at which they are equal.
        after: u64,
        /// The first compared position at which they differ.
        at: u64,
        /// The difference there, in a sentence.
        reason: String,
    },
}
