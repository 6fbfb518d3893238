//! The incidents in the response to `GET /status/history`.
//!
//! An incident holds only what nodes have measured. Times are milliseconds since 1970.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

/// An outage, the loss of a node, a change of the leader, or a promotion in the store.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
#[non_exhaustive]
pub struct Incident {
    /// Its start.
    pub at_ms: u64,
    /// The cause in words, such as `A fell silent, B took over`.
    ///
    /// | message | cause |
    /// |---|---|
    /// | The log did not answer | no node could reach the store |
    /// | The log took no writes | the store answered, but held up or refused all writes, as with a locked table or a full disk |
    /// | its replica db2 did not answer | PostgreSQL waited for a synchronous replica, and this one was down or behind |
    /// | The log changed its primary | PostgreSQL switched over within a second |
    /// | zone b was lost | all its nodes were silent for 3 s or more, other than by a shutdown |
    /// | No node is known to have run | the last running nodes have not reported, and may have kept running |
    pub cause: String,
    /// The time without writes; none if other nodes carried on.
    pub outage: Option<WriteOutage>,
    /// The nodes that were lost, by name.
    pub absences: Vec<NodeAbsence>,
    /// The changes of the leader, in order. An active-active cluster has none.
    pub takeovers: Vec<Takeover>,
    /// The number of acknowledged events that a node had, and that the store has lost.
    pub lost_events: u64,
    /// The zones that lost all their nodes, by name.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub lost_zones: Vec<String>,
    /// The promotions of replicas of the store, in order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub promotions: Vec<StorePromotion>,
}

/// A replica of `PostgreSQL` has become the primary.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
#[non_exhaustive]
pub struct StorePromotion {
    /// The time at which the first node reached it.
    pub at_ms: u64,
    /// Its name; none if the nodes reach all servers under one name.
    pub server: Option<String>,
    /// Its new timeline.
    pub timeline: u32,
    /// The nodes that may have answered writes which it lacks, and have not reported since.
    ///
    /// An ephemeral node that has lost its disk never reports, and the warning then ends after a day.
    pub unreported: Vec<String>,
}

/// A time in which no node accepted writes. It lasted from `min_ms` to `to_ms - from_ms`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
#[non_exhaustive]
pub struct WriteOutage {
    /// The last time before it at which a node is known to have accepted writes.
    pub from_ms: u64,
    /// The first such time after it, or the latest observation while it goes on.
    pub to_ms: u64,
    /// The lower bound of its length. It is 0 if a node that has not reported may have accepted writes.
    pub min_ms: u64,
    /// True until writes are accepted again.
    pub is_ongoing: bool,
    /// True if nothing is known of the time before `from_ms`. The length then has no upper bound.
    pub has_unknown_start: bool,
}

impl WriteOutage {
    /// Returns the upper bound of its length in milliseconds, unless its start is unknown.
    pub const fn max_ms(self) -> u64 {
        self.to_ms.saturating_sub(self.from_ms)
    }
}

/// A time in which a node sent no heartbeats.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
#[non_exhaustive]
pub struct NodeAbsence {
    /// The name of the node.
    pub node: String,
    /// The time of its last heartbeat.
    pub last_heard_ms: u64,
    /// The reason that the node itself has reported.
    pub reason: AbsenceReason,
    /// The first node that missed it, if any did.
    pub noticed_by: Option<String>,
    /// The time at which that node missed it.
    pub noticed_ms: Option<u64>,
    /// The time of its first heartbeat afterwards.
    pub back_ms: Option<u64>,
    /// The number of followers that it had, if another node has counted them.
    pub followers: Option<u64>,
    /// The nodes that those followers moved to, with their numbers.
    pub moved: Vec<(String, u64)>,
}

/// The reason why a node sent no heartbeats. Only the node itself can know it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum AbsenceReason {
    /// It was shut down.
    Stopped,
    /// Its process ended without a shutdown.
    Crashed,
    /// Its process was suspended, or got no processor time.
    Frozen,
    /// It ran, but did not reach the shared log.
    CutOff,
    /// It has not reported a reason.
    #[default]
    #[serde(other)]
    Unknown,
}

/// A change of the leader.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
#[non_exhaustive]
pub struct Takeover {
    /// The time at which the new leader found its term in the log.
    pub at_ms: u64,
    /// The old leader.
    pub from: String,
    /// The new leader.
    pub to: String,
    /// The time at which the new leader found the lease expired; none for a planned handover.
    pub claimed_ms: Option<u64>,
    /// The epoch of the new term.
    pub epoch: u64,
    /// The position of the last event before that term.
    pub position: u64,
}
