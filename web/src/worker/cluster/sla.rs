//! The availability of the cluster for the page's own client.

use std::ops::Range;
use std::time::Duration;

use everview_cluster::Health;
use everview_cluster::availability::{Meter, Objective, Seen, Tally, Watch};
use everview_cluster::sim::{Failover, Phase};
use everview_core::Timestamp;
use everview_protocol::session::SlaState;

/// The time after a failover within which a client that returns has had no outage of its own, in milliseconds.
const REROUTE_MS: i64 = 2_000;

/// Measures the availability from the failovers and from the client's follower.
///
/// A client notices a failover late, and returns a little after it. So a failover counts with the length that its own
/// page shows. Otherwise the client is served while it follows a leader that it hears. Time before it was first
/// served does not count as an outage.
#[derive(Debug, Default)]
pub(super) struct AvailabilityObserver {
    /// The time from when the client was first served to the last observation.
    observed: Option<Range<Timestamp>>,
    /// The times in which it was not served.
    unserved: Vec<Range<Timestamp>>,
    is_down: bool,
}

impl AvailabilityObserver {
    /// Records the state of the follower at a moment.
    pub(super) fn observe(&mut self, now: Timestamp, health: Health) {
        let is_down = health != Health::Live;
        if self.observed.is_none() && is_down {
            return;
        }
        self.observed.get_or_insert(now..now).end = now;
        match self.unserved.last_mut() {
            Some(outage) if self.is_down => outage.end = now,
            _ if is_down => self.unserved.push(now..now),
            _ => {}
        }
        self.is_down = is_down;
    }

    /// Returns a watch that has seen all outages. Only its total is read, so one slot is enough.
    fn watch(&self, failovers: &[Failover]) -> Watch {
        let mut watch = Watch::new(Meter::new(Duration::from_mins(1), Duration::from_mins(1)));
        let Some(observed) = self.observed.clone() else { return watch };
        let leaderless = |failover: &Failover| {
            failover.start..failover.ends[Phase::CatchUp as usize].unwrap_or(observed.end)
        };
        let mut outages: Vec<_> = failovers.iter().map(leaderless).collect();
        let is_own = |unserved: &&Range<Timestamp>| {
            !outages.iter().any(|failover| {
                failover.start <= unserved.start
                    && unserved.end <= failover.end.plus_millis(REROUTE_MS)
            })
        };
        let own: Vec<_> = self.unserved.iter().filter(is_own).cloned().collect();
        outages.extend(own);
        outages.sort_by_key(|outage| outage.start);
        let mut seen = observed.start;
        watch.see(seen, Seen::Up);
        for outage in outages.into_iter().filter(|outage| observed.start < outage.end) {
            // Outages that overlap are one.
            if seen < outage.start {
                watch.see(seen, Seen::Up);
            }
            watch.see(outage.start.max(seen), Seen::Down);
            seen = seen.max(outage.end);
        }
        watch.see(seen, Seen::Up);
        watch.see(observed.end, Seen::Up);
        watch
    }

    /// Returns the objective, the measured availability and the rest of the budget.
    pub(super) fn state(&self, failovers: &[Failover]) -> SlaState {
        let watch = self.watch(failovers);
        let objective = Objective::default();
        let measured = Tally::from(&watch);
        let budget = objective.budget_of_time(Duration::from_micros(measured.bad));
        let availability = measured.availability();
        SlaState {
            objective: objective.to_string(),
            availability: availability.map(|measured| format!("{measured:.4}")),
            measured_ms: measured.total() / 1_000,
            down_ms: measured.bad / 1_000,
            outages: watch.outages(),
            between_failures_ms: watch.mean_time_between_failures().map(milliseconds),
            to_repair_ms: watch.mean_time_to_repair().map(milliseconds),
            allowed_ms: milliseconds(objective.allowed_time()),
            left_ms: milliseconds(budget.time_left()),
            spent: format!("{:.2}", budget.spent_share()),
            alerts: Vec::new(),
        }
    }
}

fn milliseconds(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
