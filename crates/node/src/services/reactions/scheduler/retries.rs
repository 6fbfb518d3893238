//! Begins attempts, and records how they end.

use std::sync::Arc;

use everview_core::{Row, Stale};
use everview_protocol::definitions::reactions::Reaction;

use super::{STALE_MILLIS, Scheduler, SchedulerContext, SchedulerStage};
use crate::services::reactions::action::{AttemptResult, DueWork};
use crate::services::reactions::id::HashedId;
use crate::services::reactions::ledger::{
    DeliveryState, JobFailure, JobOutcome, LedgerChange, ReactionJob, WorkState, shortened,
};
use crate::services::reactions::ordering::DeliveryLanes;

/// The pause after the first failure, which doubles with each one, and the longest.
const FIRST_PAUSE_MILLIS: i64 = 1_000;
const MAX_PAUSE_MILLIS: i64 = 3_600_000;

/// The pause of work that the node could not try.
const POSTPONED_MILLIS: i64 = 100;

/// The most responses that wait for their commands in memory. Other work asks its receiver again.
const MAX_REPLIES: usize = 256;

impl Scheduler {
    /// Returns the task for a piece of work, if it is due by its row at the head.
    pub(super) fn start(
        &mut self,
        turn: &mut SchedulerContext<'_>,
        reaction: &Arc<Reaction>,
        id: HashedId,
        row: Result<Option<Row>, Stale>,
    ) -> Option<DueWork> {
        let key = Arc::clone(&self.rows.get(&id)?.0);
        let Some(row) = row.map_err(|stale| self.hold(turn, id, &stale)).ok()? else {
            self.unplan(turn, id);
            self.stage = SchedulerStage::Unlocated;
            return None;
        };
        let time = self.plan(turn, id, Arc::clone(&key), &row)?;
        if !turn.is_due(time) || !turn.lanes.is_next(id) {
            return None;
        }
        let work = self.work(turn, id)?;
        self.enqueue(id, None);
        self.flights.insert(id, work.key?);
        turn.lanes.start(id);
        if reaction.webhook.on_response.is_some() {
            self.note_delivery(turn, id, work.delivery.or(Some(DeliveryState::Sent)));
        }
        Some(DueWork {
            reaction: Arc::clone(reaction),
            columns: Arc::clone(&self.columns),
            is_last: reaction.attempts.unwrap_or(turn.attempts) <= work.attempts() + 1,
            reply: self.replies.remove(&id),
            id,
            work,
            key,
            row,
        })
    }

    fn note_delivery(
        &self,
        turn: &mut SchedulerContext<'_>,
        id: HashedId,
        delivery: Option<DeliveryState>,
    ) {
        if let Some(work) = self.work(turn, id).filter(|work| work.delivery != delivery) {
            self.record(turn, LedgerChange::Note(id, ReactionJob { delivery, ..work }));
        }
    }

    /// Notes that work is no longer under way.
    pub(in crate::services::reactions) fn release(
        &mut self,
        lanes: &mut DeliveryLanes,
        id: HashedId,
    ) {
        self.flights.remove(&id);
        lanes.land(id);
    }

    /// Records how an attempt has ended.
    pub(in crate::services::reactions) fn land(
        &mut self,
        turn: &mut SchedulerContext<'_>,
        task: &DueWork,
        ending: &AttemptResult,
    ) {
        let id = task.id;
        turn.journal.note_response(&task.reaction, ending, turn.now);
        let mut next = turn.now;
        match (ending, self.work(turn, id)) {
            (_, None) => {}
            (AttemptResult::Done, _) => self.finish(turn, id, JobOutcome::Done),
            (AttemptResult::Rejected(reason), _) => {
                self.record(turn, LedgerChange::Rejection(shortened(reason)));
                self.finish(turn, id, JobOutcome::Rejected);
            }
            (_, Some(work)) => {
                let is_turned_away =
                    matches!(ending, AttemptResult::Throttled { .. } | AttemptResult::Gone(_));
                if is_turned_away || task.work.delivery == Some(DeliveryState::Accepted) {
                    self.note_delivery(turn, id, task.work.delivery);
                }
                if work.key.is_none() {
                    self.end_without_row(turn, id);
                } else {
                    next += self.note_failure(turn, task, ending, work.attempts());
                }
            }
        }
        // This is the same work again, or that of a row which has come back meanwhile.
        let ledger = turn.journal.ledger(&self.name);
        let keys = [task.work.key, ledger.open.get(&id).and_then(|work| work.key)];
        for open in keys.iter().flatten().filter_map(|key| ledger.by_key.get(key)) {
            self.enqueue(*open, Some((next, ledger.open[open].position)));
            if !self.rows.contains_key(open) {
                self.stage = SchedulerStage::Unlocated;
            }
        }
    }

    /// Records why work stays open after so many earlier failures. Returns the milliseconds until its
    /// next attempt.
    fn note_failure(
        &mut self,
        turn: &mut SchedulerContext<'_>,
        task: &DueWork,
        ending: &AttemptResult,
        failures: u32,
    ) -> i64 {
        let id = task.id;
        if self.replies.len() < MAX_REPLIES {
            self.replies.extend(task.reply.clone().map(|reply| (id, reply)));
        }
        let trouble = match ending {
            AttemptResult::Done | AttemptResult::Rejected(_) => return 0,
            AttemptResult::Postponed => return POSTPONED_MILLIS,
            AttemptResult::Stale(stale) => {
                self.hold(turn, id, stale);
                return STALE_MILLIS;
            }
            AttemptResult::Throttled { reason, .. } | AttemptResult::Gone(reason) => JobFailure {
                attempts: failures,
                next: turn.now,
                ..JobFailure::new(WorkState::Retrying, reason)
            },
            AttemptResult::Failed { reason, wait, .. } => {
                let attempts = failures + 1;
                let wait = wait.filter(|_| !task.is_last);
                let state = if wait.is_some() { WorkState::Retrying } else { WorkState::Failed };
                let pause = pause(id, attempts).max(wait.unwrap_or_default()).min(MAX_PAUSE_MILLIS);
                JobFailure { attempts, next: turn.now + pause, ..JobFailure::new(state, reason) }
            }
        };
        let pause = trouble.next - turn.now;
        self.record(turn, LedgerChange::Trouble(id, Some(trouble)));
        pause
    }
}

/// Returns the milliseconds to wait after a number of failures. Up to a quarter is added by the
/// work's name, so that all which failed together does not come back together.
fn pause(id: HashedId, attempts: u32) -> i64 {
    let pause = FIRST_PAUSE_MILLIS << attempts.saturating_sub(1).min(20);
    pause + pause * i64::from(id.0.to_le_bytes()[0]) / 1_024
}
