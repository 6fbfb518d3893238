//! The connection to the server that is followed.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::DigestCheck;
use everview_sync::wire::NodeHeartbeat;

/// The state of the connection to a server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConnectionState {
    /// The URL of the node that is followed, or was followed last.
    pub url: String,
    /// The URL of the node that was lost, for some seconds after the page moved on from it.
    pub moved_from: Option<String>,
    /// The condition of the connection.
    pub condition: Condition,
    /// The time at which the server last sent something, in milliseconds since 1970; 0 while its
    /// messages arrive.
    pub heard_ms: i64,
    /// The number of seconds for which it has been silent.
    pub silent_s: u64,
    /// True once all events have arrived that the server had when the page connected.
    pub is_complete: bool,
    /// While the page catches up, the position that it has reached and the last one of the log.
    pub progress: Option<(u64, u64)>,
    /// The end of the last interruption, for some seconds after it.
    pub caught_up: Option<CaughtUp>,
    /// The current problem, if there is one.
    pub problem: Option<String>,
    /// The last report of the server.
    pub node: Option<NodeReport>,
    /// The commands that it accepts.
    pub commands: Vec<KnownCommand>,
    /// A comparison of the page's views with those of the server; none while their definitions
    /// differ.
    pub check: Option<DigestCheck>,
    /// The URLs of all known nodes.
    pub nodes: Vec<String>,
    /// The reason why the tab lacks the log, while the node answers in its place.
    pub absence: Option<Absence>,
}

/// The reason why a tab lacks the log of its server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Absence {
    /// The log is being loaded.
    Loading {
        /// The share that has arrived.
        percent: u64,
    },
    /// The log does not fit into the memory budget.
    TooLarge,
    /// The key or token opens only some views.
    Closed,
    /// The log was refused, or the engine has refused one of its events.
    Failed,
}

impl ConnectionState {
    /// Returns true if only a slice is followed. It equals the server's while the condition is live.
    pub fn is_slice(&self) -> bool {
        self.node.as_ref().is_some_and(|node| node.digest.is_empty())
    }
}

/// A command that a server accepts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownCommand {
    /// Its type, such as `PlaceOrder`.
    pub command_type: String,
    /// The fields of its data.
    pub fields: Vec<KnownField>,
}

/// A field of a command's data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownField {
    /// Its name; empty for the whole data of a command whose fields are not known.
    pub name: String,
    /// True for a whole number.
    pub is_number: bool,
    /// False if it may be left out.
    pub is_required: bool,
    /// Its JSON Schema.
    pub schema: String,
}

/// The condition of the connection to a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Condition {
    /// The server's messages arrive.
    Live,
    /// There is a connection, but the server is silent.
    Silent,
    /// There is no connection.
    Reconnecting,
    /// The page has stopped reading, because of an error.
    Stopped,
}

/// The end of an interruption.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CaughtUp {
    /// The number of new events.
    pub events: u64,
    /// The duration of the interruption, in milliseconds.
    pub after_ms: u64,
    /// The last position that stayed, if later events were removed.
    pub rewound: Option<u64>,
}

/// The report of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct NodeReport {
    /// Its name.
    pub name: String,
    /// Its role, such as `leader`.
    pub role: String,
    /// Its epoch.
    pub epoch: u64,
    /// The lineage of its log.
    pub lineage: String,
    /// The last position of its log.
    pub head: u64,
    /// The position that its views reflect.
    pub position: u64,
    /// The digest of its views. It is empty for a follower of a slice, who learns nothing of them.
    pub digest: String,
}

impl NodeReport {
    /// Returns the report in a heartbeat.
    pub fn of(pulse: &NodeHeartbeat) -> Self {
        Self {
            name: pulse.node.clone(),
            role: pulse.role.to_string(),
            epoch: pulse.epoch.get(),
            lineage: pulse.lineage.to_string(),
            head: pulse.head.get(),
            position: pulse.position.get(),
            digest: pulse.digest.to_string(),
        }
    }
}
