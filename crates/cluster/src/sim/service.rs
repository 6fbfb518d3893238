//! The service that a client got from the cluster.

use everview_core::Timestamp;

use crate::Health;

/// The service that a client got since it started, as times and commands.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Service {
    /// Microseconds in which it followed a leader that it heard.
    pub live_us: i64,
    /// Microseconds in which it followed a leader that was quiet for too long.
    pub stale_us: i64,
    /// Microseconds in which it followed no node, or restored its views.
    pub away_us: i64,
    /// The number of commands that it was given to send.
    pub asked: u64,
    /// The number of commands whose outcome it knows.
    pub answered: u64,
    /// The microseconds from sending to outcome, in total.
    pub waited_us: i64,
    /// The microseconds of the slowest command.
    pub longest_us: i64,
}

impl Service {
    /// Returns the total time.
    pub const fn total_us(&self) -> i64 {
        self.live_us + self.stale_us + self.away_us
    }

    /// Adds the time from `since` to `now`. `health` is its state in that time, and `stale_at` the
    /// time at which it went stale, if it did.
    pub(super) fn add_time(
        &mut self,
        since: Timestamp,
        now: Timestamp,
        health: Health,
        stale_at: Timestamp,
    ) {
        let passed = now.micros() - since.micros();
        match health {
            Health::Reconnecting { .. } | Health::Restoring { .. } => self.away_us += passed,
            Health::Live | Health::Stale { .. } => {
                let stale = (now.micros() - stale_at.micros()).clamp(0, passed);
                self.stale_us += stale;
                self.live_us += passed - stale;
            }
        }
    }

    pub(super) fn add_response(&mut self, waited_us: i64) {
        self.answered += 1;
        self.waited_us += waited_us;
        self.longest_us = self.longest_us.max(waited_us);
    }
}
