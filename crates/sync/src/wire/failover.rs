//! A failover, moment by moment.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

/// A failover.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct FailoverState {
    /// The time at which the old leader was lost, in simulated milliseconds.
    pub at_ms: u64,
    /// The position of the client's last event at that time.
    pub position: u64,
    /// The old leader.
    pub from: String,
    /// The new leader, once there is one.
    pub to: Option<String>,
    /// The new epoch, once there is one.
    pub epoch: Option<u64>,
    /// The duration, once it is over.
    pub total_ms: Option<u64>,
    /// Its phases, in order.
    pub phases: Vec<Phase>,
}

/// A phase of a failover.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Phase {
    /// Its name.
    pub name: String,
    /// Its duration.
    pub ms: u64,
}

/// A failover, with the time around it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct IncidentState {
    /// The moments that were recorded, in order, from a while before to a while after it.
    pub moments: Vec<IncidentMoment>,
    /// The number of writes that were answered and then lost.
    pub lost: u64,
}

/// A moment of it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct IncidentMoment {
    /// The time, in simulated milliseconds.
    pub at_ms: u64,
    /// The position of the client's last event.
    pub position: u64,
    /// The leader, if there is one.
    pub leader: Option<String>,
    /// The last committed position.
    pub committed: u64,
    /// The number of writes that wait for a response.
    pub waiting: u64,
    /// The age of what the client shows, in milliseconds.
    pub stale_ms: u64,
}
