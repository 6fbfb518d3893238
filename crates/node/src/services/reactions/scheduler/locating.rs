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

const UNANSWERED: &str = "its row has left after a request was sent, and the rules have got no response: \
                          look for this id at the receiver, then discard it";

impl Scheduler {
    /// Gives all open work its row.
    pub(super) fn locate(
        &mut self,
        turn: &mut SchedulerContext<'_>,
        found: &BTreeMap<HashedId, (Key, Row)>,
        missing: &MissingRows,
    ) {
        let open = &turn.journal.ledger(&self.name).open;
        let unknown: Vec<HashedId> =
            open.keys().filter(|id| !self.rows.contains_key(id)).copied().collect();
        self.replies.retain(|id, _| open.contains_key(id));
        self.lost.clear();
        for &id in &unknown {
            self.drop_if_twin(turn, id, found);
        }
        for id in unknown {
            let Some(work) = self.work(turn, id) else { continue };
            let by_key = work.key.and_then(|key| found.get(&key));
            let by_identity = work.key.and(work.identity).and_then(|it| found.get(&it));
            let by_identity = by_identity
                .filter(|(key, _)| self.open_work(turn, key_id(&turn.salt, key)).is_none());
            if let Some((key, row)) = by_key.or(by_identity) {
                if work.trouble.as_ref().is_some_and(|it| it.reason == LOST) {
                    let is_late = self.columns.is_overdue(row, turn.now);
                    self.record(
                        turn,
                        LedgerChange::Trouble(
                            id,
                            is_late.then(|| JobFailure::new(WorkState::Failed, LATE)),
                        ),
                    );
                }
                if let Some(former) = work.key.filter(|_| by_key.is_none()) {
                    self.move_key(turn, former, key_id(&turn.salt, key));
                }
                self.plan(turn, id, Arc::clone(key), row);
            } else if self.flights.contains_key(&id) {
                // Its end is recorded when it comes.
            } else if let Some(row) = work.key.and_then(|key| missing.get(&key)) {
                self.hold_missing(turn, id, &work, row);
            } else if work.key.is_none() || work.view == self.view {
                // Only an erasure removes a row without an event.
                self.end_without_row(turn, id);
            } else if work.state() == WorkState::Failed {
                // The operator knows of it.
            } else if work.position == 0 && work.is_stale() {
                // The repair has shown that there is no such row.
                self.end_without_row(turn, id);
            } else if work.position == 0 {
                self.lose(turn, id, &work);
            } else {
                self.lost.entry(work.position).or_default().push(id);
            }
        }
        self.stage =
            if self.needs_census(turn) { SchedulerStage::Located } else { SchedulerStage::Counted };
        self.is_under_way = !self.lost.is_empty();
    }

    /// Ends the work for a missing row that turns out to be a known one under another key.
    fn drop_if_twin(
        &mut self,
        turn: &mut SchedulerContext<'_>,
        id: HashedId,
        found: &BTreeMap<HashedId, (Key, Row)>,
    ) {
        let work = self.work(turn, id).filter(|it| it.is_stale() && it.identity.is_none());
        let row = work.and_then(|work| found.get(&work.key?));
        let identity = row.and_then(|(_, row)| self.columns.identity_id(&turn.salt, row));
        if identity.is_some_and(|identity| self.knows(turn, identity)) {
            self.finish(turn, id, JobOutcome::Left);
        }
    }

    /// Ends work that was not done. If other definitions bring its row back, that has had no work.
    pub(super) fn end_without_row(&mut self, turn: &mut SchedulerContext<'_>, id: HashedId) {
        let Some(work) = self.work(turn, id) else { return };
        self.forget_names(turn, work.key.into_iter().chain(work.identity));
        let trouble = Some(JobFailure::new(WorkState::Failed, UNANSWERED));
        if work.delivery.is_none() {
            self.finish(turn, id, JobOutcome::Left);
        } else if work.trouble != trouble {
            self.unplan(turn, id);
            self.record(turn, LedgerChange::Note(id, ReactionJob { key: None, trouble, ..work }));
        }
    }

    fn lose(&self, turn: &mut SchedulerContext<'_>, id: HashedId, work: &ReactionJob) {
        self.forget_names(turn, work.key.into_iter().chain(work.identity));
        self.record(
            turn,
            LedgerChange::Trouble(id, Some(JobFailure::new(WorkState::Failed, LOST))),
        );
    }

    /// Gives lost work the row that its event makes appear now, if there is no doubt which that is.
    pub(super) fn find_again(
        &mut self,
        turn: &mut SchedulerContext<'_>,
        cause: CausingEvent,
        keys: &[Key],
    ) {
        let lost = self.lost.remove(&cause.position).unwrap_or_default();
        let names: BTreeSet<HashedId> = keys.iter().map(|key| key_id(&turn.salt, key)).collect();
        for &id in &lost {
            let Some(work) = self.work(turn, id) else { continue };
            // Events that were quarantined before have removed its row, or kept it from appearing.
            let has_left = work.key.is_some_and(|key| names.contains(&key))
                || keys.is_empty() && work.is_stale();
            match keys {
                _ if cause.is_erased || has_left => self.end_without_row(turn, id),
                [key] if lost.len() == 1 => {
                    let name = key_id(&turn.salt, key);
                    if turn.journal.ledger(&self.name).by_key.contains_key(&name) {
                        // The row has left and come back since.
                        self.end_without_row(turn, id);
                        continue;
                    }
                    let work = ReactionJob { key: Some(name), view: self.view, ..work };
                    self.record(turn, LedgerChange::Note(id, work));
                    self.stage = SchedulerStage::Unlocated;
                }
                _ => self.lose(turn, id, &work),
            }
        }
    }
}
