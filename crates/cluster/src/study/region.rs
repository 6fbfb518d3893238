//! The model of a region: its log's leader, and the servers that requests are sent to.

use alloc::vec;
use alloc::vec::Vec;

use everview_core::Rng;

use super::Recovery;
use crate::sim::Phase;

/// The reachable machines of a region.
#[derive(Debug, Clone)]
pub(super) struct RegionHealth {
    /// Whether each zone's replica can be reached.
    pub(super) replicas: Vec<bool>,
    /// Whether each server can be reached.
    pub(super) servers: Vec<bool>,
    /// Whether the current release works.
    pub(super) is_sound: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum LeaderState {
    /// The last leader still leads.
    Led,
    /// This replica is taking over.
    Failover { to: usize, until: i64, phases: [i64; Phase::ALL.len()] },
    /// Too few replicas can be reached for a leader.
    Waiting,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct RegionEvent {
    /// The phases of a failover that has ended.
    pub(super) recovered: Option<[i64; Phase::ALL.len()]>,
    /// Whether another replica leads than before.
    pub(super) by_another: bool,
}

/// The fixed conditions of a region.
#[derive(Debug, Clone, Copy)]
pub(super) struct RegionRules<'a> {
    /// The number of replicas that a leader needs.
    pub(super) quorum: usize,
    pub(super) has_servers: bool,
    pub(super) recovery: &'a Recovery,
}

#[derive(Debug, Clone)]
pub(super) struct RegionModel {
    leadership: LeaderState,
    /// The replica that led last.
    leader: usize,
    /// For each server that cannot be reached, until when requests are still sent to it.
    missed_at: Vec<Option<i64>>,
    /// When it stopped taking writes.
    failing_since: Option<i64>,
    rng: Rng,
}

impl RegionModel {
    pub(super) fn new(servers: usize, rng: Rng) -> Self {
        Self {
            leadership: LeaderState::Led,
            leader: 0,
            missed_at: vec![None; servers],
            failing_since: None,
            rng,
        }
    }

    pub(super) fn is_led(&self) -> bool {
        self.leadership == LeaderState::Led
    }

    /// Returns true if it has taken no writes for so long that clients are sent to other regions.
    pub(super) fn is_avoided(&self, now: i64, after: i64) -> bool {
        self.failing_since.is_some_and(|since| since.saturating_add(after) <= now)
    }

    /// Returns the number of servers that requests are sent to, and how many of them respond.
    pub(super) fn servers(&self, now: i64, health: &RegionHealth) -> (u64, u64) {
        let all = self.missed_at.iter().zip(&health.servers);
        let is_tried =
            |(missed, up): &(&Option<i64>, &bool)| **up || missed.is_some_and(|at| now < at);
        let responding = health.servers.iter().filter(|up| **up).count();
        (all.filter(is_tried).count() as u64, responding as u64)
    }

    /// Returns the time of the next update, if nothing fails or is repaired before.
    pub(super) fn next(&self, now: i64, avoided_after: i64) -> i64 {
        let failover = match self.leadership {
            LeaderState::Failover { until, .. } => Some(until),
            LeaderState::Led | LeaderState::Waiting => None,
        };
        let avoided = self.failing_since.map(|since| since.saturating_add(avoided_after));
        let missed = self.missed_at.iter().flatten().copied();
        missed.chain(failover).chain(avoided).filter(|at| now < *at).min().unwrap_or(i64::MAX)
    }

    /// Updates the region with what can be reached at `now`.
    pub(super) fn update(
        &mut self,
        now: i64,
        health: &RegionHealth,
        rules: RegionRules<'_>,
    ) -> RegionEvent {
        for (missed, up) in self.missed_at.iter_mut().zip(&health.servers) {
            match (*missed, up) {
                (_, true) => *missed = None,
                (None, false) => *missed = Some(now + rules.recovery.draw_missed(&mut self.rng)),
                (Some(_), false) => {}
            }
        }
        let happened = self.lead(now, health, rules);
        let has_servers = health.servers.is_empty() || health.servers.contains(&true);
        if self.is_led() && health.is_sound && has_servers {
            self.failing_since = None;
        } else {
            self.failing_since.get_or_insert(now);
        }
        happened
    }

    fn lead(&mut self, now: i64, health: &RegionHealth, rules: RegionRules<'_>) -> RegionEvent {
        let has_quorum = rules.quorum <= health.replicas.iter().filter(|up| **up).count();
        let is_up = |replica: usize| health.replicas[replica];
        match self.leadership {
            LeaderState::Led if is_up(self.leader) && has_quorum => {}
            LeaderState::Failover { to, until, phases } if is_up(to) && has_quorum => {
                if until <= now {
                    let by_another = to != self.leader;
                    self.leader = to;
                    self.leadership = LeaderState::Led;
                    return RegionEvent { recovered: Some(phases), by_another };
                }
            }
            // The loss has to be noticed first, by another replica or by a leader without a quorum.
            LeaderState::Led | LeaderState::Failover { .. } => {
                self.fail_over(now, health, rules, true);
            }
            LeaderState::Waiting if has_quorum => self.fail_over(now, health, rules, false),
            LeaderState::Waiting => {}
        }
        RegionEvent::default()
    }

    /// Begins a failover to the first reachable replica, if there are enough.
    fn fail_over(
        &mut self,
        now: i64,
        health: &RegionHealth,
        rules: RegionRules<'_>,
        unnoticed: bool,
    ) {
        let reached = || (0..health.replicas.len()).filter(|replica| health.replicas[*replica]);
        let another = reached().find(|replica| *replica != self.leader);
        self.leadership = match another.or_else(|| reached().next()) {
            Some(to) if rules.quorum <= reached().count() => {
                let mut phases = rules.recovery.draw(rules.has_servers, &mut self.rng);
                if !unnoticed {
                    phases[Phase::Detect as usize] = 0;
                }
                LeaderState::Failover { to, until: now + phases.iter().sum::<i64>(), phases }
            }
            _ => LeaderState::Waiting,
        };
    }
}
