//! Outlier ejection: a target that fails too often gets no requests for a while.

use alloc::vec::Vec;

use everview_core::Timestamp;

use super::Balancer;
use super::member::Member;
use crate::ServerId;

/// When a target is ejected because of its failures, and for how long.
///
/// The rules are two of Envoy's outlier detection, `consecutive_5xx` and `failure_percentage`, with
/// its numbers. They differ from Envoy's defaults:
///
/// - A target is ejected by its failure percentage too, with any number of targets. Envoy does that
///   only with `enforcing_failure_percentage`, and from five hosts on.
/// - One target may always be ejected, as with Envoy's `always_eject_one_host`, but never the last
///   that serves.
/// - Success rates are not compared with each other (`enforcing_success_rate`).
/// - Requests are never sent to unwell targets ("panic mode"): they are refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ejection {
    /// The number of failures in a row that ejects a target. With 0 there is no such rule.
    pub failures_in_a_row: u32,
    /// The length of the interval over which failures are counted.
    pub interval_ms: i64,
    /// The percentage of failed answers in an interval that ejects a target. With 0, none does.
    pub failure_percent: u8,
    /// The fewest answers in an interval for which that percentage counts.
    pub least_answers: u32,
    /// The length of the first ejection. The second in a row is twice as long, the third three
    /// times, and so on.
    pub base_ms: i64,
    /// The length of the longest ejection.
    pub longest_ms: i64,
    /// The largest percentage of targets that are ejected at once. One always may be.
    pub most_percent: u8,
}

impl Default for Ejection {
    /// Five failures in a row, or 85 % of at least 50 answers in 10 s. Ejections last 30 s, 60 s, …
    /// up to 5 minutes, and hit at most a tenth of the targets.
    fn default() -> Self {
        Self {
            failures_in_a_row: 5,
            interval_ms: 10_000,
            failure_percent: 85,
            least_answers: 50,
            base_ms: 30_000,
            longest_ms: 300_000,
            most_percent: 10,
        }
    }
}

impl Balancer {
    /// Applies the percentage rule if an interval has ended. A target is forgiven one ejection for
    /// each interval in which it was not ejected.
    pub(super) fn end_interval(&mut self, now: Timestamp) {
        let interval_ms = self.config.ejection.interval_ms.max(1);
        let due = *self.interval_ends.get_or_insert(now.plus_millis(interval_ms));
        if now < due {
            return;
        }
        let begun = due.plus_millis(-interval_ms);
        let ended = begun.plus_millis(now.millis_since(begun) / interval_ms * interval_ms);
        self.interval_ends = Some(ended.plus_millis(interval_ms));
        let failing = self.members.iter().filter(|member| self.fails_too_often(member));
        let failing: Vec<ServerId> = failing.map(Member::server).collect();
        for member in &mut self.members {
            member.responses = 0;
            member.failures = 0;
            let since = member.ejected_until.map_or(begun, |until| until.max(begun));
            let forgiven = (ended.millis_since(since) / interval_ms).max(0);
            let forgiven = u32::try_from(forgiven).unwrap_or(u32::MAX);
            member.ejections = member.ejections.saturating_sub(forgiven);
        }
        for server in failing {
            self.eject(now, server);
        }
    }

    fn fails_too_often(&self, member: &Member) -> bool {
        let Ejection { failure_percent, least_answers, .. } = self.config.ejection;
        let responses = u64::from(member.responses);
        let failures = u64::from(member.failures);
        0 < failure_percent
            && u64::from(least_answers.max(1)) <= responses
            && u64::from(failure_percent) * responses <= 100 * failures
    }

    /// Returns true if `server` has failed too many times in a row.
    pub(super) fn is_outlier(&self, server: ServerId) -> bool {
        let limit = self.config.ejection.failures_in_a_row;
        let member = self.members.iter().find(|member| member.server() == server);
        0 < limit && member.is_some_and(|member| limit <= member.failures_in_a_row)
    }

    /// Ejects `server`, unless too many targets are ejected or no other one serves.
    pub(super) fn eject(&mut self, now: Timestamp, server: ServerId) {
        let config = self.config;
        let ejection = self.config.ejection;
        let is_out = |member: &Member| member.ejected_until.is_some_and(|until| now < until);
        let out = self.members.iter().filter(|member| is_out(member)).count();
        let most = (self.members.len() * usize::from(ejection.most_percent) / 100).max(1);
        let others = self.members.iter().filter(|member| member.server() != server);
        let is_last = !others.into_iter().any(|member| member.standing(now, &config).serves());
        if most <= out || is_last {
            return;
        }
        let Some(member) = self.member_mut(server).filter(|member| !is_out(member)) else {
            return;
        };
        member.ejections = member.ejections.saturating_add(1);
        let length = ejection.base_ms.saturating_mul(i64::from(member.ejections));
        let length = length.min(ejection.longest_ms.max(ejection.base_ms));
        member.ejected_until = Some(now.plus_millis(length));
        member.failures_in_a_row = 0;
    }
}
