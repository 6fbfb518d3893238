//! Failovers, with the time around each.

use everview_protocol::session::{IncidentMoment, IncidentState};

use super::Cluster;
use super::past::{Moment, ObservedCluster};
use super::seen::{milliseconds, stale_since};
use super::world::World;

/// The least time before and after a failover that is shown, in milliseconds.
const AROUND: i64 = 400;

impl Cluster {
    /// Returns the moments around the failover that began at a moment.
    pub(crate) fn incident(&self, at_ms: u64) -> Option<IncidentState> {
        let World::OneLog(simulation) = &self.world else { return None };
        let start = self.world.start_time();
        let failovers = simulation.failovers();
        let is_it = |at: everview_core::Timestamp| milliseconds(at.millis_since(start)) == at_ms;
        let failover = failovers.iter().find(|failover| is_it(failover.start))?;
        let lasts = failover.total_micros().map(|micros| micros / 1_000);
        let around = lasts.unwrap_or(0).max(AROUND);
        let from = failover.start.plus_millis(-around / 2);
        let to = lasts.map_or(self.world.now(), |lasts| failover.start.plus_millis(lasts + around));
        let lost = |moment: &Moment| match &moment.observed {
            ObservedCluster::OneLog(status) => status.lost,
            ObservedCluster::PerRegion(_) => 0,
        };
        let moments = self.past.between(from, to);
        let incident_moments = moments.iter().filter_map(|moment| {
            let ObservedCluster::OneLog(status) = &moment.observed else { return None };
            let stale = moment.observed.health().and_then(stale_since);
            Some(IncidentMoment {
                at_ms: milliseconds(status.now.millis_since(start)),
                position: moment.position.get(),
                leader: status.leader.map(|leader| leader.to_string()),
                committed: status.committed.get(),
                waiting: status.waiting as u64,
                stale_ms: stale.map_or(0, |since| milliseconds(status.now.millis_since(since))),
            })
        });
        let lost =
            moments.first().zip(moments.last()).map(|(first, last)| lost(last) - lost(first));
        Some(IncidentState { moments: incident_moments.collect(), lost: lost.unwrap_or(0) })
    }
}
