//! Decides which rows are work, and counts those that are skipped.

use std::collections::BTreeSet;
use std::sync::Arc;

use everview_core::{Key, Row, Timestamp};

use super::{Scheduler, SchedulerContext, SchedulerStage};
use crate::services::reactions::chain::CausationChain;
use crate::services::reactions::id::{HashedId, ShortIds};
use crate::services::reactions::ledger::{
    JobFailure, JobOutcome, LedgerChange, ReactionJob, WorkState,
};
use crate::services::reactions::missing::MissingRow;
use crate::services::reactions::skipped_rows::{OperatorDecision, SkippedRows};
use crate::services::reactions::transaction::RowChange;
use crate::services::reactions::view_poll::{CausingEvent, key_id};

/// Work that is due this long after its event begins a new chain, so that schedules may go on.
const NEW_CHAIN_MILLIS: i64 = 60_000;

impl Scheduler {
    /// Takes in the rows at the cursor of a reaction that is new, or that an earlier release has run.
    pub(super) fn begin(
        &mut self,
        turn: &mut SchedulerContext<'_>,
        rows: Vec<(Key, Row)>,
        head: u64,
    ) {
        let ledger = turn.journal.ledger(&self.name);
        let named_by_position = if ledger.is_of_earlier_release { head } else { 0 };
        let census = SkippedRows {
            view: Some(self.view),
            lineage: turn.lineage,
            named_by_position,
            ..SkippedRows::default()
        };
        if ledger.wants_old {
            for (rank, (key, row)) in (0..).zip(rows) {
                self.leave_key(turn, key_id(&turn.salt, &key), CausingEvent::default());
                self.note(turn, CausingEvent::unknown(rank), key, &row);
            }
            self.record(turn, LedgerChange::Cursor(self.cursor));
        } else {
            let open: Vec<_> = ledger.by_key.keys().copied().collect();
            let salt = turn.salt;
            let names = rows.iter().flat_map(|(key, row)| self.columns.names(&salt, key, row));
            self.remember(turn, names.chain(open));
        }
        self.record(turn, LedgerChange::Census(Some(census)));
    }

    pub(super) fn follow(&mut self, turn: &mut SchedulerContext<'_>, changes: Vec<RowChange>) {
        let salt = turn.salt;
        let columns = Arc::clone(&self.columns);
        let identity = |row: &Option<Row>| columns.identity_id(&salt, row.as_ref()?);
        let moved = changes.iter().filter(|it| it.former.is_some());
        let moved: BTreeSet<HashedId> = moved.filter_map(|it| identity(&it.delta.after)).collect();
        let mut more = 0;
        for change in changes {
            let key = key_id(&turn.salt, &change.delta.key);
            let is_there = change.delta.after.is_some();
            more -= i64::from(change.delta.before.is_some() && !self.knows(turn, key));
            if !is_there {
                self.forget_names(
                    turn,
                    identity(&change.delta.before).filter(|it| !moved.contains(it)),
                );
            }
            self.follow_row(turn, key, change);
            more += i64::from(is_there && !self.knows(turn, key));
        }
        if let Some(census) = turn.journal.ledger(&self.name).census.filter(|_| more != 0) {
            let skipped = census.skipped.saturating_add_signed(more);
            self.record(turn, LedgerChange::Census(Some(SkippedRows { skipped, ..census })));
        }
    }

    fn follow_row(&mut self, turn: &mut SchedulerContext<'_>, key: HashedId, change: RowChange) {
        let RowChange { cause, delta, former } = change;
        let is_change = delta.before.is_some() && delta.after.is_some();
        if !is_change {
            self.leave_key(turn, key, cause);
        }
        let Some(row) = &delta.after else { return };
        if let Some(former) = &former {
            self.move_key(turn, key_id(&turn.salt, former), key);
        }
        let imported = self.imported_at(turn, cause);
        let is_history = imported.is_some_and(|time| self.columns.is_overdue(row, time));
        match self.open_work(turn, key) {
            Some(id) if is_history && is_change && !self.flights.contains_key(&id) => {
                self.end_without_row(turn, id);
            }
            Some(id) => drop(self.plan(turn, id, delta.key, row)),
            None if is_history || self.knows(turn, key) => {}
            // A skipped row gets work only by a time that is ahead.
            None if (is_change || former.is_some())
                && self.columns.is_overdue(row, imported.unwrap_or(turn.now)) => {}
            None => self.note(turn, cause, delta.key, row),
        }
    }

    /// Returns the time at which an event came as history, if it did.
    fn imported_at(&self, turn: &SchedulerContext<'_>, cause: CausingEvent) -> Option<i64> {
        let takes_old = self.reaction.as_ref().is_some_and(|reaction| reaction.old);
        turn.journal.imports.time_of(cause.position, cause.event, takes_old)
    }

    pub(super) fn open_work(
        &self,
        turn: &mut SchedulerContext<'_>,
        key: HashedId,
    ) -> Option<HashedId> {
        turn.journal.ledger(&self.name).by_key.get(&key).copied()
    }

    /// Lets a row that has another key now be as it was.
    pub(super) fn move_key(
        &self,
        turn: &mut SchedulerContext<'_>,
        former: HashedId,
        key: HashedId,
    ) {
        if self.knows(turn, former) {
            self.remember(turn, [key]);
        }
        if let Some(id) = self.open_work(turn, former)
            && let Some(work) = self.work(turn, id)
        {
            self.record(turn, LedgerChange::Note(id, ReactionJob { key: Some(key), ..work }));
        }
    }

    /// Ends the work of a row that an event has removed or replaced.
    fn leave_key(&mut self, turn: &mut SchedulerContext<'_>, key: HashedId, cause: CausingEvent) {
        self.forget_names(turn, [key]);
        let Some(id) = self.open_work(turn, key) else { return };
        let Some(work) = self.work(turn, id) else { return };
        let is_own = cause.parent.is_some_and(|(parent, _)| parent == id);
        let is_flying = self.flights.contains_key(&id);
        if is_own && !(is_flying && self.columns.has_receiver) {
            self.finish(turn, id, JobOutcome::Done);
        } else if is_flying {
            // The receiver may have removed the row itself, so its answer decides.
            let delivery = work.delivery.filter(|_| !is_own);
            self.record(turn, LedgerChange::Note(id, ReactionJob { key: None, delivery, ..work }));
        } else {
            self.end_without_row(turn, id);
        }
    }

    fn note(&mut self, turn: &mut SchedulerContext<'_>, cause: CausingEvent, key: Key, row: &Row) {
        let name = key_id(&turn.salt, &key);
        let census = turn.journal.ledger(&self.name).census.unwrap_or_default();
        let origin = match cause.position {
            // No event is known. The cells keep a restored log from giving the id to another row.
            0 => format!("{} {}", self.cursor, key_id(&turn.salt, row)),
            position if position <= census.named_by_position => position.to_string(),
            _ => cause.name(),
        };
        let identity = self.columns.identity_id(&turn.salt, row);
        // One event may bring several rows of one identity.
        let id = self.id_of(turn, identity.unwrap_or(name), &origin);
        let id = if self.work(turn, id).is_some() { self.id_of(turn, name, &origin) } else { id };
        let mut work = ReactionJob { identity, ..self.new_work(turn, id, name, cause) };
        let due = self.columns.due(row).ok().flatten();
        let waits =
            due.is_some_and(|due| NEW_CHAIN_MILLIS <= due.millis().saturating_sub(work.time));
        if let Some((_, chain)) = cause.parent.filter(|_| self.columns.stream.is_some() && !waits) {
            match turn.chains.next(chain) {
                Ok(chain) => work.chain = chain,
                Err(error) => {
                    work.trouble = Some(JobFailure::new(WorkState::Failed, &error.to_string()));
                }
            }
        }
        self.record(turn, LedgerChange::Note(id, work));

        self.plan(turn, id, key, row);
    }

    fn id_of(&self, turn: &SchedulerContext<'_>, key: HashedId, origin: &str) -> HashedId {
        HashedId::of(&turn.salt, format!("{key} {origin} {}", self.name).as_bytes())
    }

    fn new_work(
        &self,
        turn: &SchedulerContext<'_>,
        id: HashedId,
        key: HashedId,
        cause: CausingEvent,
    ) -> ReactionJob {
        ReactionJob {
            key: Some(key),
            position: cause.position,
            time: cause.time.map_or(turn.now, Timestamp::millis),
            view: self.view,
            chain: CausationChain::begun_by(id),
            trouble: None,
            stream: self.columns.stream_to_note(&turn.salt, cause),
            delivery: None,
            identity: None,
            rank: cause.rank,
        }
    }

    /// Makes work of rows that may be missing, each with the event by which it may be.
    pub(super) fn note_missing(
        &mut self,
        turn: &mut SchedulerContext<'_>,
        rows: Vec<(CausingEvent, MissingRow)>,
    ) {
        for (cause, row) in rows {
            let key = key_id(&turn.salt, &row.key);
            let is_history = self.imported_at(turn, cause).is_some();
            if !is_history && self.open_work(turn, key).is_none() {
                let id = self.id_of(turn, key, &cause.name());
                let work = ReactionJob {
                    position: 0,
                    rank: Some(cause.position),
                    ..self.new_work(turn, id, key, cause)
                };
                self.record(turn, LedgerChange::Note(id, work.clone()));
                self.remember(turn, [key]);
                self.hold_missing(turn, id, &work, &row);
            }
        }
    }

    /// Notes that the cursor moves on under other definitions than the census has. Otherwise a rollback
    /// before the next census would take this one for right, and miss the rows of the events between.
    pub(super) fn outdate_census(&self, turn: &mut SchedulerContext<'_>) {
        if turn.journal.ledger(&self.name).census.is_some_and(|it| it.view != Some(self.view)) {
            turn.journal.outdate_census(&self.name);
        }
    }

    /// Returns true if the view has to be searched for skipped rows.
    pub(super) fn needs_census(&self, turn: &mut SchedulerContext<'_>) -> bool {
        let census = turn.journal.ledger(&self.name).census.unwrap_or_default();
        census.view != Some(self.view)
            || 0 < census.skipped
            || census.decision.is_some()
            || census.lineage != turn.lineage
    }

    /// Takes a census from the rows that were unknown before this look.
    pub(super) fn count(&mut self, turn: &mut SchedulerContext<'_>, rows: Vec<(Key, Row)>) {
        let before = turn.journal.ledger(&self.name).census.unwrap_or_default();
        let is_redefined = before.view != Some(self.view);
        let mut census = SkippedRows {
            view: Some(self.view),
            lineage: turn.lineage,
            skipped: 0,
            decision: None,
            ..before
        };
        let mut settled = Vec::new();
        for (rank, (key, row)) in (0..).zip(rows) {
            let names: Vec<HashedId> = self.columns.names(&turn.salt, &key, &row).collect();
            let is_ahead = !self.columns.is_overdue(&row, turn.now);
            if names.iter().any(|name| self.knows(turn, *name)) {
                settled.extend(names);
            } else if before.decision == Some(OperatorDecision::Retry) || is_redefined && is_ahead {
                self.note(turn, CausingEvent::unknown(rank), key, &row);
            } else if before.decision == Some(OperatorDecision::Discard) {
                settled.extend(names);
            } else {
                census.skipped += 1;
            }
        }
        self.remember(turn, settled);
        if census != before {
            self.record(turn, LedgerChange::Census(Some(census)));
        }
        self.stage = SchedulerStage::Counted;
    }

    pub(super) fn knows(&self, turn: &mut SchedulerContext<'_>, name: HashedId) -> bool {
        turn.journal.ledger(&self.name).known.contains(&name.short())
    }

    pub(super) fn remember(
        &self,
        turn: &mut SchedulerContext<'_>,
        names: impl IntoIterator<Item = HashedId>,
    ) {
        let new: Vec<_> =
            names.into_iter().filter(|it| !self.knows(turn, *it)).map(HashedId::short).collect();
        LedgerChange::remembering(&new).for_each(|change| self.record(turn, change));
    }

    pub(super) fn forget_names(
        &self,
        turn: &mut SchedulerContext<'_>,
        names: impl IntoIterator<Item = HashedId>,
    ) {
        let known: Vec<_> =
            names.into_iter().filter(|it| self.knows(turn, *it)).map(HashedId::short).collect();
        if !known.is_empty() {
            self.record(turn, LedgerChange::Forget(ShortIds(known)));
        }
    }
}
