//! The availability of the cluster for the page's own client.

use std::time::Duration;

use everview_cluster::Health;
use everview_cluster::availability::{Meter, Objective, Seen, Tally, Watch};
use everview_core::Timestamp;
use everview_protocol::session::SlaState;

/// Measures the availability by observing the client's follower.
///
/// The client is served while it follows a leader that it hears. Time before it was first served
/// does not count as an outage.
#[derive(Debug)]
pub(super) struct AvailabilityObserver {
    watch: Watch,
    has_begun: bool,
}

impl AvailabilityObserver {
    /// Creates an observer. Only the meter's total is read, so one slot is enough.
    pub(super) fn new() -> Self {
        let meter = Meter::new(Duration::from_mins(1), Duration::from_mins(1));
        Self { watch: Watch::new(meter), has_begun: false }
    }

    /// Records the state of the follower at a moment.
    pub(super) fn observe(&mut self, now: Timestamp, health: Health) {
        self.has_begun |= health == Health::Live;
        let seen = match health {
            Health::Live => Seen::Up,
            Health::Stale { .. } | Health::Reconnecting { .. } | Health::Restoring { .. } => {
                if self.has_begun { Seen::Down } else { Seen::Unknown }
            }
        };
        self.watch.see(now, seen);
    }

    /// Returns the objective, the measured availability and the rest of the budget.
    pub(super) fn state(&self) -> SlaState {
        let objective = Objective::default();
        let measured = Tally::from(&self.watch);
        let budget = objective.budget_of_time(Duration::from_micros(measured.bad));
        let availability = measured.availability();
        SlaState {
            objective: objective.to_string(),
            availability: availability.map(|measured| format!("{measured:.4}")),
            measured_ms: measured.total() / 1_000,
            down_ms: measured.bad / 1_000,
            outages: self.watch.outages(),
            between_failures_ms: self.watch.mean_time_between_failures().map(milliseconds),
            to_repair_ms: self.watch.mean_time_to_repair().map(milliseconds),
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
