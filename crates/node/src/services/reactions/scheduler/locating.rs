//! Finds the rows of open work, after a start or under other definitions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use everview_core::{Key, Row};

use super::{Scheduler, SchedulerContext, SchedulerStage};
use crate::services::reactions::id::HashedId;
use crate::services::reactions::ledger::{
    JobFailure, JobOutcome, LedgerChange, ReactionJob, WorkState,
};
use crate::services::reactions::missing::MissingRows;
use crate::services::reactions::view_poll::{CausingEvent, key_id};

/// The journal has this text, and such work is recognised by it.
const LOST: &str = "its row cannot be found since the definitions changed: restore the view and \
                    retry it, or discard it";

const LATE: &str =
    "its time has passed while the definitions lacked its row: retry it, or discard it";

pub(in crate::services::reactions) const NO_RESPONSE: &str = "its row has left after a request was sent, and the rules have got no response: \
                          look for this id at the receiver, then discard it";

impl Scheduler {
    /// Gives all open work its row.
    pub(super) fn locate(
        &mut self,
        ctx: &mut SchedulerContext<'_>,
        found: &BTreeMap<HashedId, (Key, Row)>,
        missing: &MissingRows,
    ) {
        let open = &ctx.journal.ledger(&self.name).open;
        let unknown: Vec<HashedId> =
            open.keys().filter(|id| !self.rows.contains_key(id)).copied().collect();
        self.replies.retain(|id, _| open.contains_key(id));
        self.lost.clear();
        for &id in &unknown {
            self.drop_if_twin(ctx, id, found);
        }
        for id in unknown {
            let Some(work) = self.work(ctx, id) else { continue };
            let by_key = work.key.and_then(|key| found.get(&key));
            let by_identity = work.key.and(work.identity).and_then(|it| found.get(&it));
            let by_identity = by_identity
                .filter(|(key, _)| self.open_work(ctx, key_id(&ctx.salt, key)).is_none());
            if let Some((key, row)) = by_key.or(by_identity) {
                if work.trouble.as_ref().is_some_and(|it| it.reason == LOST) {
                    let is_late = self.columns.is_overdue(row, ctx.now);
                    self.record(
                        ctx,
                        LedgerChange::Trouble(
                            id,
                            is_late.then(|| JobFailure::new(WorkState::Failed, LATE)),
                        ),
                    );
                }
                if let Some(former) = work.key.filter(|_| by_key.is_none()) {
                    self.move_key(ctx, former, key_id(&ctx.salt, key));
                }
                self.plan(ctx, id, Arc::clone(key), row);
            } else if self.in_flight.contains_key(&id) {
                // Its end is recorded when it comes.
            } else if let Some(row) = work.key.and_then(|key| missing.get(&key)) {
                self.hold_missing(ctx, id, &work, row);
            } else if work.key.is_none() || work.view == self.view {
                // Only an erasure removes a row without an event.
                self.end_without_row(ctx, id);
            } else if work.state() == WorkState::Failed {
                // The operator knows of it.
            } else if work.position == 0 && work.is_stale() {
                // The repair has shown that there is no such row.
                self.end_without_row(ctx, id);
            } else if work.position == 0 {
                self.lose(ctx, id, &work);
            } else {
                self.lost.entry(work.position).or_default().push(id);
            }
        }
        self.stage = if self.needs_skipped_count(ctx) {
            SchedulerStage::Located
        } else {
            SchedulerStage::Counted
        };
        self.is_under_way = !self.lost.is_empty();
    }

    /// Ends the work for a missing row that turns out to be a known one under another key.
    fn drop_if_twin(
        &mut self,
        ctx: &mut SchedulerContext<'_>,
        id: HashedId,
        found: &BTreeMap<HashedId, (Key, Row)>,
    ) {
        let work = self.work(ctx, id).filter(|it| it.is_stale() && it.identity.is_none());
        let row = work.and_then(|work| found.get(&work.key?));
        let identity = row.and_then(|(key, row)| self.columns.identity_id(&ctx.salt, key, row));
        if identity.is_some_and(|identity| self.knows(ctx, identity)) {
            self.finish(ctx, id, JobOutcome::Left);
        }
    }

    /// Ends work that was not done. If other definitions bring its row back, that has had no work.
    pub(super) fn end_without_row(&mut self, ctx: &mut SchedulerContext<'_>, id: HashedId) {
        let Some(work) = self.work(ctx, id) else { return };
        self.forget_names(ctx, work.key.into_iter().chain(work.identity));
        let trouble = Some(JobFailure::new(WorkState::Failed, NO_RESPONSE));
        if work.delivery.is_none() {
            self.finish(ctx, id, JobOutcome::Left);
        } else if work.key.is_some() || work.state() != WorkState::Failed {
            self.unplan(ctx, id);
            self.record(ctx, LedgerChange::Note(id, ReactionJob { key: None, trouble, ..work }));
        }
    }

    fn lose(&self, ctx: &mut SchedulerContext<'_>, id: HashedId, work: &ReactionJob) {
        self.forget_names(ctx, work.key.into_iter().chain(work.identity));
        self.record(ctx, LedgerChange::Trouble(id, Some(JobFailure::new(WorkState::Failed, LOST))));
    }

    /// Gives lost work the row that its event makes appear now, if there is no doubt which that is.
    pub(super) fn find_again(
        &mut self,
        ctx: &mut SchedulerContext<'_>,
        cause: CausingEvent,
        keys: &[Key],
    ) {
        let lost = self.lost.remove(&cause.position).unwrap_or_default();
        let names: BTreeSet<HashedId> = keys.iter().map(|key| key_id(&ctx.salt, key)).collect();
        for &id in &lost {
            let Some(work) = self.work(ctx, id) else { continue };
            // Events that were quarantined before have removed its row, or kept it from appearing.
            let has_left = work.key.is_some_and(|key| names.contains(&key))
                || keys.is_empty() && work.is_stale();
            match keys {
                _ if cause.is_erased || has_left => self.end_without_row(ctx, id),
                [key] if lost.len() == 1 => {
                    let name = key_id(&ctx.salt, key);
                    if ctx.journal.ledger(&self.name).by_key.contains_key(&name) {
                        // The row has left and come back since.
                        self.end_without_row(ctx, id);
                        continue;
                    }
                    let work = ReactionJob { key: Some(name), view: self.view, ..work };
                    self.record(ctx, LedgerChange::Note(id, work));
                    self.stage = SchedulerStage::Unlocated;
                }
                _ => self.lose(ctx, id, &work),
            }
        }
    }
}
