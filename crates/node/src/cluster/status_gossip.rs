//! The status that each node gossips to the others.

use everview_sync::wire::{FollowerStatus, SourceStatus};
use serde::{Deserialize, Serialize};

use crate::platform::metrics::{LatencyCounts, UptimeRecord};

/// The news that a node sends the others once a second.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct StatusGossip {
    pub(crate) node: String,
    /// The position of its views.
    pub(crate) position: u64,
    pub(crate) write_trouble: Option<String>,
    pub(crate) trouble: Option<String>,
    /// True if all its slices are closed, or its views are not current.
    pub(crate) has_no_slices: bool,
    /// The number of its followers, and as many of them as fit, those furthest behind first.
    pub(crate) connected: u64,
    pub(crate) followers: Vec<FollowerStatus>,
    /// For each node that is down, the number of followers that have come since.
    pub(crate) arrived: Vec<(String, u64)>,
    /// The writes that it has answered since its last status message.
    pub(crate) answers: LatencyCounts,
    /// The latest times of accepted writes that it knows, and its observations that the log lacks.
    pub(crate) uptime: UptimeRecord,
    /// The source, if it is the node that reads one.
    pub(crate) source: Option<SourceStatus>,
    /// The digest of its own file of definitions, or an empty text if it has none.
    pub(crate) own_definitions: Option<String>,
}
