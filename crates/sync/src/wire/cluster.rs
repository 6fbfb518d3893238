//! The responses to `GET /cluster` and `GET /conflicts`.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::{ConflictState, FailoverState, IncidentState};

/// The nodes over one log, as one of them knows them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct ClusterReport {
    /// The engine that keeps the log, such as `PostgreSQL 15.18`; none for a node on its own.
    pub store: Option<String>,
    /// The promises that do not hold with the present settings and servers of that engine.
    pub caveats: Vec<String>,
    /// The nodes. The first one is the node that answers.
    pub nodes: Vec<MemberReport>,
    /// The latest failovers, the latest first.
    pub incidents: Vec<IncidentReport>,
    /// The URL for injecting faults into a test cluster.
    pub faults: Option<String>,
}

/// A node, as of its last heartbeat.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
#[non_exhaustive]
pub struct MemberReport {
    /// Its name.
    pub node: String,
    /// The URL at which clients reach it; none for a node on its own.
    pub address: Option<String>,
    /// Its role.
    pub role: MemberRole,
    /// Its epoch.
    pub epoch: u64,
    /// The latest lineage of its log.
    pub lineage: String,
    /// The position of its last event.
    pub head: u64,
    /// The position of its views.
    pub position: u64,
    /// The digest of its views at that position.
    pub digest: String,
    /// The number of events that its views have not folded yet.
    pub lag: u64,
    /// The number of clients that follow it.
    pub followers: u64,
    /// The number of events that it wrote in the last second.
    pub written: u64,
    /// The age of its last heartbeat, in milliseconds.
    pub silent_ms: u64,
    /// True if it has been silent for too long, or is out of touch with the log.
    pub is_down: bool,
    /// Its version of Everview, such as `0.2.0`. Limited keys get none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// Its zone, if it has named one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// True if it leaves the cluster when it stops.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub is_ephemeral: bool,
    /// True if it has been told to stop, and is draining.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub is_stopping: bool,
}

/// The role of a node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum MemberRole {
    /// It is the only node that takes writes.
    #[default]
    Leader,
    /// It sends writers to the leader, and takes over when that is lost.
    Standby,
    /// It takes writes, as other nodes do.
    Active,
    /// It takes no writes.
    Reader,
}

/// A time without writes, or a change of the leader. Times are milliseconds since 1970.
/// `GET /status/history` has more about each.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct IncidentReport {
    /// The cause, as far as a node can know it: `A fell silent`.
    pub cause: String,
    /// The change of leader, with its phases.
    pub failover: FailoverState,
    /// The lost events. Only incidents of earlier releases have moments.
    pub course: IncidentState,
}

/// The exchange with another region, and the conflicts among the latest events.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct RegionReport {
    /// The number of the node's region; none if there are no regions.
    pub region: Option<u8>,
    /// Why the events of the other region do not arrive, if so.
    pub problem: Option<String>,
    /// The conflicts, the latest first.
    pub conflicts: Vec<ConflictState>,
}
