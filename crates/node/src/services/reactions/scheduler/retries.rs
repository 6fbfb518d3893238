//! Begins attempts, and records how they end.

use std::sync::Arc;

use everview_core::{Row, Stale};
use everview_sync::definitions::reactions::Reaction;

use super::{STALE_MILLIS, Scheduler, SchedulerContext, SchedulerStage};
use crate::services::reactions::action::{AttemptResult, DueJob, UNRECORDED};
use crate::services::reactions::id::HashedId;
use crate::services::reactions::ledger::{
    DeliveryState, JobFailure, JobOutcome, LedgerChange, ReactionJob, WorkState, shortened,
};
use crate::services::reactions::ordering::DeliveryLanes;
use crate::services::reactions::receiver_backoff::receiver_of;
use crate::services::reactions::request::{RequestProgress, RequestTemplate};

/// The backoff after the first failure, which doubles with each one, and the longest.
const INITIAL_BACKOFF_MILLIS: i64 = 1_000;
const MAX_BACKOFF_MILLIS: i64 = 3_600_000;

/// The delay of a job that the node could not try.
const POSTPONED_MILLIS: i64 = 100;

/// The maximum number of responses that wait for their commands in memory. Other work asks its
/// receiver again.
const MAX_REPLIES: usize = 256;

impl Scheduler {
    /// Returns the task for a job, if it is due by its row at the head.
    pub(super) fn start(
        &mut self,
        ctx: &mut SchedulerContext<'_>,
        reaction: &Arc<Reaction>,
        id: HashedId,
        row: Result<Option<Row>, Stale>,
    ) -> Option<DueJob> {
        let key = Arc::clone(&self.rows.get(&id)?.0);
        let Some(row) = row.map_err(|stale| self.hold(ctx, id, &stale)).ok()? else {
            self.unplan(ctx, id);
            self.stage = SchedulerStage::Unlocated;
            return None;
        };
        let time = self.plan(ctx, id, Arc::clone(&key), &row)?;
        if !ctx.is_due(time) || !ctx.lanes.is_next(id) {
            return None;
        }
        let work = self.work(ctx, id)?;
        let name = work.key?;
        let mut progress = ctx.journal.restores.progress(&work, self.columns.due_millis(&row));
        // A response that waits for its command needs no further request.
        if self.columns.has_receiver && !self.replies.contains_key(&id) {
            progress = self.begin_request(ctx, reaction, id, &row, progress)?;
        }
        self.enqueue(id, None);
        self.in_flight.insert(id, name);
        ctx.lanes.start(id);
        Some(DueJob {
            reaction: Arc::clone(reaction),
            columns: Arc::clone(&self.columns),
            is_last: reaction.attempts.unwrap_or(ctx.attempts) <= work.attempts() + 1,
            reply: self.replies.remove(&id),
            row_json: String::new(),
            lineage: ctx.lineage,
            summary: None,
            progress,
            id,
            work,
            key,
            row,
        })
    }

    /// Chooses the request of an attempt, and records that the receiver may act on it. Returns the
    /// progress without that assumption, or none if the job has to wait for its URL.
    fn begin_request(
        &mut self,
        ctx: &mut SchedulerContext<'_>,
        reaction: &Reaction,
        id: HashedId,
        row: &Row,
        mut progress: RequestProgress,
    ) -> Option<RequestProgress> {
        let mut work = self.work(ctx, id)?;
        let template = RequestTemplate::of(reaction)?.id(self.columns.all.names());
        if !progress.must_repeat(template, work.trouble.is_none()) {
            progress.number += 1;
            progress.allows_old_row = false;
            progress.template = template;
            progress.url = self.columns.url_id(&ctx.salt, receiver_of(reaction)?, row);
        }
        if self.wait_for_url(ctx, id, progress.url) {
            return None;
        }
        ctx.lanes.urls.start(id, progress.url, reaction, ctx.now);
        progress.starts += 1;
        work.request.insert(progress.into()).note_sent(ctx.now, false);
        if reaction.webhook.on_response.is_some() {
            work.delivery.get_or_insert(DeliveryState::Sent);
        }
        self.record(ctx, LedgerChange::Note(id, work));
        Some(progress)
    }

    /// Records what an attempt has found out about its request.
    fn note_progress(&self, ctx: &mut SchedulerContext<'_>, task: &DueJob, work: &ReactionJob) {
        let mut noted = work.clone();
        // Another node may have made an attempt meanwhile, of which this one knows nothing.
        if let Some(progress) =
            noted.request.as_mut().filter(|it| it.starts == task.progress.starts)
        {
            **progress = task.progress;
            noted.delivery = progress.unconfirmed_since.and(work.delivery);
        }
        if task.work.delivery == Some(DeliveryState::Accepted) {
            noted.delivery = task.work.delivery;
        }
        if noted.request != work.request || noted.delivery != work.delivery {
            self.record(ctx, LedgerChange::Note(task.id, noted));
        }
    }

    /// Notes that work is no longer under way.
    pub(in crate::services::reactions) fn release(
        &mut self,
        lanes: &mut DeliveryLanes,
        id: HashedId,
    ) {
        self.in_flight.remove(&id);
        lanes.finish_attempt(id);
        lanes.urls.finish(id);
    }

    /// Records how an attempt has ended.
    pub(in crate::services::reactions) fn finish_attempt(
        &mut self,
        ctx: &mut SchedulerContext<'_>,
        task: &DueJob,
        attempt_result: &AttemptResult,
    ) {
        let id = task.id;
        ctx.journal.note_response(task, attempt_result, ctx.now);
        let mut next = ctx.now;
        match (attempt_result, self.work(ctx, id)) {
            (_, None) => {}
            (AttemptResult::Done, _) => self.finish(ctx, id, JobOutcome::Done),
            (AttemptResult::Rejected(reason), Some(work)) => {
                self.record(ctx, LedgerChange::Rejection(shortened(reason)));
                self.finish(ctx, id, JobOutcome::Rejected);
                if task.work.delivery == Some(DeliveryState::Accepted) {
                    self.record(ctx, LedgerChange::Note(id, unrecorded(work, reason)));
                }
            }
            (_, Some(work)) => {
                self.note_progress(ctx, task, &work);
                if work.key.is_none() {
                    self.end_without_row(ctx, id);
                } else {
                    next += self.note_failure(ctx, task, attempt_result, work.attempts());
                }
            }
        }
        // This is the same work again, or that of a row which has come back meanwhile.
        let ledger = ctx.journal.ledger(&self.name);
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
        ctx: &mut SchedulerContext<'_>,
        task: &DueJob,
        attempt_result: &AttemptResult,
        failures: u32,
    ) -> i64 {
        let id = task.id;
        if self.replies.len() < MAX_REPLIES {
            self.replies.extend(task.reply.clone().map(|reply| (id, reply)));
        }
        let job_failure = match attempt_result {
            AttemptResult::Done | AttemptResult::Rejected(_) => return 0,
            AttemptResult::Postponed => return POSTPONED_MILLIS,
            AttemptResult::Stale(stale) => {
                self.hold(ctx, id, stale);
                return STALE_MILLIS;
            }
            AttemptResult::Throttled { reason, .. } | AttemptResult::Gone(reason) => JobFailure {
                attempts: failures,
                next: ctx.now,
                ..JobFailure::new(WorkState::Retrying, reason)
            },
            AttemptResult::Failed { reason, wait, .. } => {
                let attempts = failures + 1;
                let wait = wait.filter(|_| !task.is_last);
                let state = if wait.is_some() { WorkState::Retrying } else { WorkState::Failed };
                let backoff =
                    backoff(id, attempts).max(wait.unwrap_or_default()).min(MAX_BACKOFF_MILLIS);
                JobFailure { attempts, next: ctx.now + backoff, ..JobFailure::new(state, reason) }
            }
        };
        let backoff = job_failure.next - ctx.now;
        self.record(ctx, LedgerChange::Trouble(id, Some(job_failure)));
        backoff
    }
}

/// Returns the failed job that tells an operator of a success which the rules have rejected. It has no
/// row, so that it is never sent again, and later requests of its stream, such as a refund, go on.
fn unrecorded(work: ReactionJob, rejection: &str) -> ReactionJob {
    let failure = JobFailure::new(WorkState::Failed, &format!("{UNRECORDED}{rejection}"));
    ReactionJob {
        key: None,
        identity: None,
        delivery: Some(DeliveryState::Accepted),
        trouble: Some(JobFailure { attempts: work.attempts() + 1, ..failure }),
        ..work
    }
}

/// Returns the milliseconds to wait after a number of failures. Up to a quarter is added by the
/// work's name, so that all which failed together does not come back together.
fn backoff(id: HashedId, attempts: u32) -> i64 {
    let backoff = INITIAL_BACKOFF_MILLIS << attempts.saturating_sub(1).min(20);
    backoff + backoff * i64::from(id.0.to_le_bytes()[0]) / 1_024
}
