//! The responses to `GET /status`, `GET /status/followers` and `GET /status/history`.
//!
//! Times are milliseconds since 1970, by the clock of the node that answers.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::{Incident, MemberRole};

/// The health of a node or cluster at this moment, as one node knows it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
#[non_exhaustive]
pub struct StatusReport {
    /// The time of the report.
    pub now_ms: u64,
    /// True if the key is limited, and gets only the names, roles and states of the nodes.
    pub is_limited: bool,
    /// The nodes. The first one is the node that answers.
    pub nodes: Vec<NodeStatus>,
    /// The shared log; none for a node on its own.
    pub store: Option<StoreStatus>,
    /// The number of events that were written in the last minute.
    pub written: u64,
    /// The part of that minute in which the node has counted, in milliseconds.
    pub counted_ms: u64,
    /// The number of answered writes that the store has lost in the last day.
    pub lost: u64,
    /// The nodes that have not reported since an asynchronous replica was promoted in the last day. Until they
    /// do, `lost` may be too low.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unreported: Vec<String>,
    /// A sentence with the remedy, if no running node has brought the definitions that are in force.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub definitions_notice: Option<String>,
    /// The number of events that views have refused.
    pub refused: u64,
    /// The position of the first of them.
    pub first_refused: Option<u64>,
    /// The number of views that have outgrown their budget.
    pub failed_views: u64,
    /// The reactions, by name.
    pub reactions: Vec<ReactionStatus>,
    /// The number of the node's region, if there are two.
    pub region: Option<u8>,
    /// True while the events of the other region do not arrive.
    pub is_apart: bool,
    /// `definitions` if those of the two regions differ, or `rows` if these do after the same events.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub region_difference: Option<String>,
    /// The number of conflicts between regions that nobody has resolved.
    pub open_conflicts: u64,
    /// True if `cargo xtask cluster` takes faults for these nodes.
    pub has_faults: bool,
    /// The database whose tables the nodes read, if there is one.
    pub source: Option<SourceStatus>,
    /// The log on the disk of the node that answers; none if it is in memory.
    pub log: Option<LogStatus>,
}

impl StatusReport {
    /// Returns true if there is a shared log, and it does not answer the node.
    pub fn is_log_silent(&self) -> bool {
        self.store.as_ref().is_some_and(|store| store.silent_ms.is_some())
    }
}

/// The size and the compactions of a node's log, or of its copy of the shared log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
#[non_exhaustive]
pub struct LogStatus {
    /// The size of its files, without archives and snapshots.
    pub bytes: u64,
    /// The bytes by which they have grown within `measured_ms`.
    pub grown_bytes: u64,
    /// The milliseconds since the node's start or the last compaction, up to a day.
    pub measured_ms: u64,
    /// The time of the last compaction.
    pub compacted_ms: Option<i64>,
    /// The position of the last event that this compaction has written, or 0.
    pub compacted_position: u64,
    /// The time at which the complete history begins, if earlier events were dropped.
    pub complete_since_ms: Option<i64>,
    /// The reason why the node's last attempt to compact the log has failed, if it has.
    pub compaction_failure: Option<String>,
    /// The views that this attempt would have changed.
    pub blocking_views: Vec<String>,
    /// The estimated part of the events that are replaced rows of tables. It is given only if they
    /// are the majority, and no compaction is scheduled.
    pub replaced_percent: Option<u64>,
}

/// The database whose tables the nodes read.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
#[non_exhaustive]
pub struct SourceStatus {
    /// The work of the node that reads it.
    pub phase: SourcePhase,
    /// The reason why that node waits or has stopped.
    pub problem: Option<String>,
    /// The time for which the log has lacked a change, in milliseconds.
    pub lag_ms: u64,
    /// The place in the WAL up to which the log has all changes.
    pub lsn: u64,
    /// The WAL that the database keeps for the nodes, if that is known.
    pub retained_bytes: Option<u64>,
    /// The number of rows that the running copy has read.
    pub copied_rows: u64,
    /// The reasons why views differ from their tables, a sentence each.
    pub notices: Vec<String>,
}

impl SourceStatus {
    /// Returns true if the views have all changes that are older than two seconds.
    pub fn is_current(&self) -> bool {
        self.phase == SourcePhase::Following && self.lag_ms < 2_000
    }
}

/// The work of the node that reads a source.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum SourcePhase {
    /// It waits for the database, the slot or the log.
    #[default]
    Connecting,
    /// It compares tables with the log, and appends what differs.
    Copying,
    /// It appends the changes from before it was connected.
    #[serde(rename = "catching-up")]
    CatchingUp,
    /// It appends each change.
    Following,
    /// It waits for an operator.
    Stopped,
}

/// A node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
#[non_exhaustive]
pub struct NodeStatus {
    /// Its name.
    pub node: String,
    /// The URL at which clients reach it; none for a node on its own.
    pub address: Option<String>,
    /// Its role, or the last one that it had.
    pub role: MemberRole,
    /// Its state.
    pub state: Liveness,
    /// The age of its last heartbeat, in milliseconds.
    pub silent_ms: u64,
    /// For a node that is silent, the time of its last heartbeat, if that is recorded.
    pub last_heard_ms: Option<u64>,
    /// The reason why its log takes no writes.
    pub write_trouble: Option<String>,
    /// Any other reason why it is not ready.
    pub trouble: Option<String>,
    /// The position of its views.
    pub position: u64,
    /// The events that its views lack.
    pub lag: Lag,
    /// The number of clients that follow it, or did so last.
    pub followers: u64,
    /// For a node that is down, the nodes that its followers came to, with their numbers.
    pub moved: Vec<(String, u64)>,
    /// Its version of Everview, such as `0.2.0`. Limited keys get none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// Its zone, if it has named one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// True if it has been told to stop.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub is_stopping: bool,
}

/// The state of a node, as another one can tell it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum Liveness {
    /// It answers, or its heartbeats arrive.
    Running,
    /// It has been silent while the shared log answered.
    Down,
    /// Its heartbeats cannot arrive, since they travel through the store.
    #[default]
    Unknown,
}

/// The events that a node or a follower lacks.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Lag {
    /// Their number.
    pub events: u64,
    /// The age of the first one in milliseconds; none if it is no longer in the node's memory.
    pub ms: Option<u64>,
}

/// The store of a shared log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
#[non_exhaustive]
pub struct StoreStatus {
    /// Its engine, such as `PostgreSQL 15.18`.
    pub name: String,
    /// The milliseconds for which it has not answered this node; none while it does.
    pub silent_ms: Option<u64>,
    /// Its servers by name, as it has last reported them.
    pub servers: Vec<StoreServer>,
    /// True if it needs a majority of them.
    pub needs_majority: bool,
    /// The timeline of `PostgreSQL`, which each promotion raises.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeline: Option<u32>,
    /// True if a second server has each write before it is answered; none until the store has reported that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub has_second_copy: Option<bool>,
}

/// A server of the store.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct StoreServer {
    /// Its name.
    pub name: String,
    /// Its state.
    pub state: ServerState,
}

/// The state of a server of the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum ServerState {
    /// It takes the writes.
    Leads,
    /// It keeps up with the leader.
    Current,
    /// It lacks entries.
    Behind,
    /// It is an old primary that a promotion has replaced, and that still takes writes.
    Deposed,
    /// The leader or the node receives nothing from it.
    Down,
    /// It is connected, and the store does not report more.
    Connected,
}

/// The open work of a reaction.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct ReactionStatus {
    /// Its name.
    pub name: String,
    /// The work that waits for its time, is under way, or lacks a time or a stream.
    pub waiting: u64,
    /// The work that has failed, and is tried again.
    pub retrying: u64,
    /// The work that has failed, and waits for an operator.
    pub failed: u64,
    /// True if none of its work can be done.
    pub is_stopped: bool,
}

/// The clients that follow the nodes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
#[non_exhaustive]
pub struct FollowersReport {
    /// The number of all that are connected. Of many, only those furthest behind are listed.
    pub total: u64,
    /// The followers of nodes that are down, and then the others, those furthest behind first.
    pub followers: Vec<FollowerStatus>,
}

/// A client that follows a node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
#[non_exhaustive]
pub struct FollowerStatus {
    /// The name of its key or token. Only operators get it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The groups in its token. Only operators get them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,
    /// The data that it follows, such as `everything` or `its slice`.
    pub reads: String,
    /// The program, as it names itself.
    pub client: String,
    /// The node that it follows; none if that is down, and it has not come to another one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// The node that it followed, and that is down.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// The events that the node has not sent to it yet.
    pub lag: Lag,
    /// The milliseconds for which it has followed its node.
    pub connected_ms: u64,
}

/// The measurements of the last hour, and the uptime and the incidents of the last 30 days.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
#[non_exhaustive]
pub struct HistoryReport {
    /// The time of the report.
    pub now_ms: u64,
    /// The parts of the last hour in which the node ran, in order.
    pub hour: Vec<Sample>,
    /// The times in which writes were accepted, in order.
    pub up: Vec<Period>,
    /// The times in which they were not, in order. All other time was not observed.
    pub down: Vec<Period>,
    /// The milliseconds of `down` in which writes may have been accepted after all.
    pub uncertain_ms: u64,
    /// The latest incidents, the latest first; none while the node is still reading them.
    pub incidents: Option<Vec<Incident>>,
}

/// The measurements of half a minute.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
#[non_exhaustive]
pub struct Sample {
    /// Its start.
    pub at_ms: u64,
    /// The milliseconds of it in which the node has counted.
    pub counted_ms: u64,
    /// The number of events that were written.
    pub written: u64,
    /// The microseconds within which half of the writes were answered, and 99 of 100.
    pub answer_us: Option<(u64, u64)>,
    /// The greatest lag of each node, in milliseconds.
    pub lag_ms: Vec<(String, u64)>,
}

impl Sample {
    /// The length of a sample, in milliseconds.
    pub const MS: u64 = 30_000;
}

/// A time in which writes were accepted, or were not.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = UptimePeriod))]
pub struct Period {
    /// Its start.
    pub from_ms: u64,
    /// Its end.
    pub to_ms: u64,
    /// The reason why they were not, such as `A fell silent, B took over`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub cause: String,
}
