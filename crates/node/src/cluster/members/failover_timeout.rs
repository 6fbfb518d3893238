//! Decides when the leader's lease has expired, after which `replica/failover.rs` takes over.
//!
//! The timeout is that of [`Timing`], which the simulator shares.

use std::time::Instant;

use everview_cluster::{Grant, Reading, Timing};
use everview_core::Epoch;

use super::{ANOTHER_NODE, ClusterMembers, THIS_NODE, millis};

impl ClusterMembers {
    /// Returns the lease of the latest term, which has this epoch. The leader's heartbeats renew it.
    pub(crate) fn lease(&self, epoch: Epoch, now: Instant) -> Reading {
        let held = self.leader.as_ref().and_then(|leader| {
            let (holder, renewed) = if *leader == self.own.node {
                (THIS_NODE, now)
            } else {
                (
                    ANOTHER_NODE,
                    self.last_heartbeat(leader).unwrap_or(self.listening).max(self.listening),
                )
            };
            // The store fences the old leader, so no margin for the drift of its clock is needed.
            let Timing { lease_ms, drift_ms, .. } = Timing::default();
            let silence = (now - renewed).saturating_sub(self.waiting_allowance(now));
            let remaining = (lease_ms - drift_ms).saturating_sub_unsigned(millis(silence));
            (0 < remaining).then_some((Grant { holder, epoch: Some(epoch) }, remaining))
        });
        let (grant, remaining_ms) = held.unzip();
        Reading { grant, revision: epoch, remaining_ms: remaining_ms.unwrap_or(0) }
    }
}
