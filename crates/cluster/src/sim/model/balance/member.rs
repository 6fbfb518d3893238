//! A target with the balancer's state about it.

use everview_core::Timestamp;

use super::{BalancerConfig, Outcome, Target};
use crate::ServerId;

/// The number of equal health checks in a row that change a target's health.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HealthCheck {
    /// The number of failed checks that make a target unwell.
    pub unwell_after: u32,
    /// The number of passed checks that make it well again.
    pub well_after: u32,
}

impl Default for HealthCheck {
    /// Two checks each.
    fn default() -> Self {
        Self { unwell_after: 2, well_after: 2 }
    }
}

/// The result of a health check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Probe {
    /// The target is well.
    Passed,
    /// The target is unwell, or did not answer.
    Failed,
}

/// Whether a target gets requests, and if not, why.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Standing {
    /// It gets its whole share.
    Serving,
    /// It gets a part of its share, which grows.
    WarmingUp {
        /// The part in percent, from 10 to 99.
        percent: u8,
    },
    /// It failed too often and gets no requests for a while.
    Ejected {
        /// When it gets requests again.
        until: Timestamp,
    },
    /// Its health checks failed.
    Unwell,
    /// It gets no new requests, and finishes those in flight.
    Draining,
    /// It gets no new requests and has none in flight, so it can be stopped.
    Drained,
}

impl Standing {
    /// Returns the standing in a word or two.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Serving => "serving",
            Self::WarmingUp { .. } => "warming up",
            Self::Ejected { .. } => "ejected",
            Self::Unwell => "unwell",
            Self::Draining => "draining",
            Self::Drained => "drained",
        }
    }

    /// Returns true if the target gets requests.
    pub const fn serves(self) -> bool {
        matches!(self, Self::Serving | Self::WarmingUp { .. })
    }

    /// Returns the percentage of its share that the target gets.
    const fn percent(self) -> u8 {
        match self {
            Self::Serving => 100,
            Self::WarmingUp { percent } => percent,
            Self::Ejected { .. } | Self::Unwell | Self::Draining | Self::Drained => 0,
        }
    }
}

/// The status of a target.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TargetStatus {
    /// The target.
    pub target: Target,
    /// Whether it gets requests.
    pub standing: Standing,
    /// The number of requests in flight.
    pub in_flight: u32,
    /// The number of requests it was picked for.
    pub picked: u64,
    /// The number of those that failed.
    pub failed: u64,
}

#[derive(Debug, Clone)]
pub(super) struct Member {
    pub(super) target: Target,
    pub(super) in_flight: u32,
    pub(super) is_draining: bool,
    is_well: bool,
    /// The number of health checks in a row that contradict `is_well`.
    dissent: u32,
    /// When it last began to serve; `None` if it has served from the beginning.
    since: Option<Timestamp>,
    pub(super) ejected_until: Option<Timestamp>,
    /// The number of ejections that have not been forgiven yet.
    pub(super) ejections: u32,
    pub(super) failures_in_a_row: u32,
    /// Of the current interval, as are `failures`.
    pub(super) responses: u32,
    pub(super) failures: u32,
    picked: u64,
    failed: u64,
    /// The number of the last pick that chose it.
    pub(super) last_turn: u64,
    /// The credit of smooth weighted round-robin.
    pub(super) credit: i64,
}

impl Member {
    pub(super) const fn new(target: Target) -> Self {
        Self {
            target,
            in_flight: 0,
            is_draining: false,
            is_well: true,
            dissent: 0,
            since: None,
            ejected_until: None,
            ejections: 0,
            failures_in_a_row: 0,
            responses: 0,
            failures: 0,
            picked: 0,
            failed: 0,
            last_turn: 0,
            credit: 0,
        }
    }

    pub(super) const fn server(&self) -> ServerId {
        self.target.server
    }

    pub(super) const fn has_room(&self) -> bool {
        self.in_flight < self.target.capacity
    }

    pub(super) fn standing(&self, now: Timestamp, config: &BalancerConfig) -> Standing {
        match self.ejected_until {
            _ if self.is_draining && self.in_flight == 0 => Standing::Drained,
            _ if self.is_draining => Standing::Draining,
            _ if !self.is_well => Standing::Unwell,
            Some(until) if now < until => Standing::Ejected { until },
            _ => self.warmth(now, config.slow_start_ms),
        }
    }

    fn warmth(&self, now: Timestamp, slow_start_ms: i64) -> Standing {
        let began = self.since.max(self.ejected_until);
        let served_ms = began.map_or(slow_start_ms, |began| now.millis_since(began));
        if slow_start_ms <= served_ms {
            return Standing::Serving;
        }
        let percent = i128::from(served_ms.max(0)) * 100 / i128::from(slow_start_ms);
        Standing::WarmingUp { percent: u8::try_from(percent.max(10)).unwrap_or(99) }
    }

    /// Returns its share in hundredths of its weight.
    pub(super) fn share(&self, now: Timestamp, config: &BalancerConfig) -> u32 {
        u32::from(self.target.weight) * u32::from(self.standing(now, config).percent())
    }

    pub(super) const fn picked(&mut self, turn: u64) {
        self.in_flight += 1;
        self.picked += 1;
        self.last_turn = turn;
    }

    pub(super) const fn finished(&mut self, outcome: Outcome) {
        self.in_flight = self.in_flight.saturating_sub(1);
        self.responses = self.responses.saturating_add(1);
        match outcome {
            Outcome::Answered => self.failures_in_a_row = 0,
            Outcome::Failed => {
                self.failures_in_a_row = self.failures_in_a_row.saturating_add(1);
                self.failures = self.failures.saturating_add(1);
                self.failed += 1;
            }
        }
    }

    pub(super) fn probed(&mut self, now: Timestamp, health: HealthCheck, probe: Probe) {
        if self.is_well == (probe == Probe::Passed) {
            self.dissent = 0;
            return;
        }
        self.dissent += 1;
        let needed = if self.is_well { health.unwell_after } else { health.well_after };
        if needed <= self.dissent {
            self.is_well = !self.is_well;
            self.dissent = 0;
            if self.is_well {
                self.begin_serving(now);
            }
        }
    }

    /// Marks that it serves again. Its earlier failures no longer count.
    pub(super) const fn begin_serving(&mut self, now: Timestamp) {
        self.since = Some(now);
        self.failures_in_a_row = 0;
    }

    pub(super) fn status(&self, now: Timestamp, config: &BalancerConfig) -> TargetStatus {
        TargetStatus {
            target: self.target,
            standing: self.standing(now, config),
            in_flight: self.in_flight,
            picked: self.picked,
            failed: self.failed,
        }
    }
}
