//! Measures the times in which a cluster takes no writes.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use everview_protocol::session::{FailoverState, IncidentMoment, IncidentState, Phase};
use everview_protocol::wire::{IncidentReport, MemberRole};

use super::Members;
use super::members::{millis, timing};

/// The time before and after an incident that its report shows, in milliseconds.
const MARGIN_MS: u64 = 700;

/// The most moments that are kept, and the most in a report.
const KEPT: usize = 2_400;
const REPORTED: usize = 48;

/// Watches a cluster moment by moment.
#[derive(Debug, Default)]
pub(crate) struct Recorder {
    moments: VecDeque<IncidentMoment>,
    /// The incident that goes on or has just ended, and its cause.
    open: Option<(FailoverState, String)>,
}

impl Recorder {
    /// Records a moment. `at_ms` is `now` by the wall clock. Returns an incident that is over, if
    /// it is up to this node to report it.
    pub(crate) fn record(
        &mut self,
        members: &mut Members,
        now: Instant,
        at_ms: u64,
    ) -> Option<IncidentReport> {
        let (own, position) = (members.own.node.clone(), members.own.head);
        let leader = if members.role() == MemberRole::Active {
            own.clone()
        } else {
            members.leader.clone()?
        };
        let stale_ms = millis(members.staleness(now));
        let is_stale = millis(timing(|of| of.suspicion_ms)) < stale_ms;
        let before = self.moments.back().and_then(|last| last.leader.clone());
        if let Some(from) = before.filter(|from| *from != leader || is_stale || 0 < members.lost)
            && self
                .open
                .as_ref()
                .is_none_or(|(open, _)| open.to.as_ref().is_some_and(|to| *to != leader))
        {
            self.open = Some(self.begin(members, from, (now, at_ms)));
        }
        if self.moments.len() == KEPT {
            self.moments.pop_front();
        }
        let (waiting, led) = (members.requests, Some(leader.clone()));
        self.moments.push_back(IncidentMoment {
            at_ms,
            position,
            leader: led,
            committed: position,
            waiting,
            stale_ms,
        });
        let (open, _) = self.open.as_mut().filter(|_| !is_stale)?;
        if open.total_ms.is_none() && (leader == own || members.writer(now).is_some()) {
            let total = at_ms.saturating_sub(open.at_ms);
            let name = if open.phases.is_empty() { "store" } else { "fence" };
            let ms = total.saturating_sub(open.phases.iter().map(|phase| phase.ms).sum());
            open.phases.push(Phase { name: name.into(), ms });
            (open.total_ms, open.to, open.epoch) =
                (Some(total), Some(leader), Some(members.own.epoch));
        }
        let end = open.at_ms + open.total_ms?;
        let (failover, cause) = self.open.take_if(|_| end + MARGIN_MS <= at_ms)?;
        let lost = std::mem::take(&mut members.lost);
        let course = IncidentState { moments: self.around(failover.at_ms, end), lost };
        let is_first =
            members.alive(now).all(|other| other.role != MemberRole::Active || own < other.node);
        (is_first && failover.to == Some(own)).then_some(IncidentReport { cause, failover, course })
    }

    fn begin(
        &self,
        members: &mut Members,
        from: String,
        (now, at_ms): (Instant, u64),
    ) -> (FailoverState, String) {
        let is_replaced =
            members.role() != MemberRole::Active && members.leader.as_ref() != Some(&from);
        let (since, detected, cause) = match (is_replaced, members.claimed.take()) {
            (true, Some((heard, claimed))) => {
                (now - heard, Some(millis(claimed - heard)), format!("{from} fell silent"))
            }
            (true, None) => (Duration::ZERO, Some(0), format!("{from} handed over, as planned")),
            (false, _) => (
                members.staleness(now),
                None,
                format!("The log did not answer {}", members.own.node),
            ),
        };
        let earliest = self.moments.front().map_or(0, |first| first.at_ms);
        let failover = FailoverState {
            at_ms: at_ms.saturating_sub(millis(since)).max(earliest),
            position: members.own.head,
            from,
            to: None,
            epoch: None,
            total_ms: None,
            phases: detected.map(|ms| Phase { name: "detect".into(), ms }).into_iter().collect(),
        };
        (failover, cause)
    }

    /// Returns the moments around a time without a leader.
    fn around(&self, start: u64, end: u64) -> Vec<IncidentMoment> {
        let near = self.moments.iter().filter(|moment| start <= moment.at_ms + MARGIN_MS);
        let step = near.clone().count().div_ceil(REPORTED).max(1);
        let mut moments: Vec<_> = near.step_by(step).cloned().collect();
        for moment in moments.iter_mut().filter(|moment| (start..end).contains(&moment.at_ms)) {
            moment.leader = None;
        }
        moments
    }
}
