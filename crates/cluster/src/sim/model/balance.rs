//! Load balancing over servers that accept the same requests.
//!
//! A [`Balancer`] tracks each target: its health checks, the outcomes of its requests and how many
//! it has in flight. [`Balancer::pick`] chooses a serving target by a [`Strategy`], or refuses the
//! request when the serving targets are at capacity.
//!
//! ```text
//!             probes fail                         5 failures in a row,
//!   unwell ◄───────────────┐                   ┌─ or too many in an interval ─► ejected
//!     │                    │                   │                                   │
//!     └── probes pass ──► warming up ──► serving ◄── after 30 s, 60 s, … ──────────┘
//!                                              │
//!                                              └─ drain ──► draining ──► drained
//! ```
//!
//! The balancer sends nothing and reads no clock. The same calls give the same choices everywhere.
//!
//! ```
//! use everview_cluster::ServerId;
//! use everview_cluster::balance::{Ask, Balancer, BalancerConfig, Outcome, Target};
//! use everview_core::Timestamp;
//!
//! let [a, b] = [0, 1].map(ServerId::new);
//! let now = Timestamp::default();
//! let targets = [a, b].map(|server| Target { server, weight: 1, capacity: 100 });
//! let mut balancer = Balancer::new(BalancerConfig::default(), targets);
//!
//! assert_eq!([(); 4].map(|()| balancer.pick(now, Ask::default()).unwrap()), [a, b, a, b]);
//! for _ in 0..2 {
//!     balancer.finish(now, a, Outcome::Answered);
//! }
//! balancer.drain(now, b);
//! assert_eq!([(); 2].map(|()| balancer.pick(now, Ask::default()).unwrap()), [a, a]);
//! ```

mod member;
mod outlier;
mod shed;
mod strategy;

use alloc::vec::Vec;

use everview_core::{Digest, Timestamp};

use crate::ServerId;
use member::Member;

pub use member::{HealthCheck, Probe, Standing, TargetStatus};
pub use outlier::Ejection;
pub use shed::{Priority, Refusal, Shares};
pub use strategy::Strategy;

/// A server that requests can be sent to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Target {
    /// The server.
    pub server: ServerId,
    /// Its share of the requests, relative to the other targets. With 0 it gets none.
    pub weight: u8,
    /// The number of requests it can carry at once.
    pub capacity: u32,
}

/// The rules of a balancer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct BalancerConfig {
    /// The way a target is chosen.
    pub strategy: Strategy,
    /// The number of health checks that make a target unwell, and well again.
    pub health: HealthCheck,
    /// When a target is ejected because of its failures.
    pub ejection: Ejection,
    /// The time over which the share of a target grows, from a tenth to all of it, after it begins
    /// to serve. With 0 it gets its whole share at once.
    pub slow_start_ms: i64,
    /// The part of the capacity that requests of each priority may fill.
    pub shares: Shares,
}

/// The properties of a request that decide which target it gets.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Ask {
    /// A key from [`affinity`], the same for requests that should reach the same target. Only
    /// [`Strategy::Affinity`] uses it.
    pub key: Option<u64>,
    /// The priority of the request.
    pub priority: Priority,
}

/// The way a request ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// The target answered. A command that it rejected for a reason counts as answered, too.
    Answered,
    /// There was no answer, or the target was unable to give one.
    Failed,
}

/// Returns the affinity key of a text, such as a stream's name.
pub fn affinity(text: &str) -> u64 {
    let digest = Digest::of(text.as_bytes()).to_u128();
    u64::try_from(digest >> 64).unwrap_or_default()
}

/// Chooses a target for each request.
#[derive(Debug, Clone)]
pub struct Balancer {
    config: BalancerConfig,
    /// Sorted by server.
    members: Vec<Member>,
    /// The number of picks so far.
    turn: u64,
    /// When the current ejection interval ends; `None` before the first call.
    interval_ends: Option<Timestamp>,
}

impl Balancer {
    /// Creates a balancer over `targets`, which count as well until a health check fails. If a
    /// server occurs twice, its last target counts.
    pub fn new(config: BalancerConfig, targets: impl IntoIterator<Item = Target>) -> Self {
        let mut members: Vec<Member> = Vec::new();
        for target in targets {
            match members.binary_search_by_key(&target.server, |member| member.target.server) {
                Ok(at) => members[at] = Member::new(target),
                Err(at) => members.insert(at, Member::new(target)),
            }
        }
        Self { config, members, turn: 0, interval_ends: None }
    }

    /// Chooses a target for a request, which is in flight until [`Balancer::finish`].
    ///
    /// # Errors
    ///
    /// Returns an error if no target serves, or none has room for a request of this priority.
    pub fn pick(&mut self, now: Timestamp, ask: Ask) -> Result<ServerId, Refusal> {
        self.end_interval(now);
        shed::admit(self.config.shares, ask.priority, self.load(now))?;
        let config = self.config;
        let mut candidates: Vec<_> = self
            .members
            .iter_mut()
            .filter(|member| 0 < member.share(now, &config) && member.has_room())
            .collect();
        let chosen = config.strategy.choose(now, &config, &mut candidates, ask.key);
        let chosen = chosen.ok_or(Refusal::NoTarget)?;
        self.turn += 1;
        candidates[chosen].picked(self.turn);
        Ok(candidates[chosen].target.server)
    }

    /// Records the outcome of a request to `server`. Here and in the methods below, a server that
    /// is not a target is ignored.
    pub fn finish(&mut self, now: Timestamp, server: ServerId, outcome: Outcome) {
        self.end_interval(now);
        if let Some(member) = self.member_mut(server) {
            member.finished(outcome);
        }
        if self.is_outlier(server) {
            self.eject(now, server);
        }
    }

    /// Records the result of a health check.
    pub fn probe(&mut self, now: Timestamp, server: ServerId, probe: Probe) {
        self.end_interval(now);
        let health = self.config.health;
        if let Some(member) = self.member_mut(server) {
            member.probed(now, health, probe);
        }
    }

    /// Stops sending requests to `server`; those in flight may end.
    pub fn drain(&mut self, now: Timestamp, server: ServerId) {
        self.end_interval(now);
        if let Some(member) = self.member_mut(server) {
            member.is_draining = true;
        }
    }

    /// Undoes [`Balancer::drain`].
    pub fn resume(&mut self, now: Timestamp, server: ServerId) {
        self.end_interval(now);
        if let Some(member) = self.member_mut(server).filter(|member| member.is_draining) {
            member.is_draining = false;
            member.begin_serving(now);
        }
    }

    /// Changes the weight of `server`.
    pub fn set_weight(&mut self, server: ServerId, weight: u8) {
        if let Some(member) = self.member_mut(server) {
            member.target.weight = weight;
        }
    }

    /// Returns the status of each target, sorted by server.
    pub fn status(&self, now: Timestamp) -> Vec<TargetStatus> {
        self.members.iter().map(|member| member.status(now, &self.config)).collect()
    }

    /// Returns the requests in flight and the capacity of all targets that have a share.
    fn load(&self, now: Timestamp) -> (u64, u64) {
        self.members
            .iter()
            .filter(|member| 0 < member.share(now, &self.config))
            .map(|member| (u64::from(member.in_flight), u64::from(member.target.capacity)))
            .fold((0, 0), |sum, one| (sum.0 + one.0, sum.1 + one.1))
    }

    fn member_mut(&mut self, server: ServerId) -> Option<&mut Member> {
        self.members.iter_mut().find(|member| member.target.server == server)
    }
}

#[cfg(test)]
mod tests;
