//! Decides which rows are work, and counts those that are skipped.

use std::collections::BTreeSet;
use std::sync::Arc;

use everview_core::{Key, Row, Timestamp, Value};

use super::{Scheduler, SchedulerContext, SchedulerStage};
use crate::services::reactions::chain::{CausationChain, ChainLink, JobTiming};
use crate::services::reactions::id::{HashedId, SALT_OF_REGIONS, ShortIds};
use crate::services::reactions::ledger::{
    JobFailure, JobOutcome, LedgerChange, ReactionJob, WorkState,
};
use crate::services::reactions::missing::MissingRow;
use crate::services::reactions::request::RequestProgress;
use crate::services::reactions::skipped_rows::{OperatorDecision, SkippedRows};
use crate::services::reactions::transaction::RowChange;
use crate::services::reactions::view_poll::{CausingEvent, key_id};

/// Work that is due this long after its event begins a new chain, however much of it there is.
const NEW_CHAIN_MILLIS: i64 = 60_000;

impl Scheduler {
    /// Takes in the rows at the cursor of a reaction that is new, or that an earlier release has run.
    pub(super) fn begin(
        &mut self,
        ctx: &mut SchedulerContext<'_>,
        rows: Vec<(Key, Row)>,
        head: u64,
    ) {
        let ledger = ctx.journal.ledger(&self.name);
        let named_by_position = if ledger.is_of_earlier_release { head } else { 0 };
        let skipped_count = SkippedRows {
            view: Some(self.view),
            lineage: ctx.lineage,
            named_by_position,
            ..SkippedRows::default()
        };
        if ledger.wants_old {
            let mut identities = BTreeSet::new();
            for (rank, (key, row)) in (0..).zip(rows) {
                let name = key_id(&ctx.salt, &key);
                self.leave_key(ctx, name, CausingEvent::default());
                let identity = self.columns.identity_id(&ctx.salt, &key, &row);
                if self.columns.merges_matches() && !identities.insert(identity) {
                    self.remember(ctx, [name]);
                } else {
                    self.note(ctx, CausingEvent::unknown(rank), key, &row);
                }
            }
            self.record(ctx, LedgerChange::Cursor(self.cursor));
        } else {
            let open: Vec<_> = ledger.by_key.keys().copied().collect();
            let salt = ctx.salt;
            let names = rows.iter().flat_map(|(key, row)| self.columns.names(&salt, key, row));
            self.remember(ctx, names.chain(open));
        }
        self.record(ctx, LedgerChange::Census(Some(skipped_count)));
    }

    pub(super) fn follow(&mut self, ctx: &mut SchedulerContext<'_>, changes: Vec<RowChange>) {
        let salt = ctx.salt;
        let columns = Arc::clone(&self.columns);
        let identity =
            |key: &Key, row: &Option<Row>| columns.identity_id(&salt, key, row.as_ref()?);
        let moved = changes.iter().filter(|it| it.former.is_some());
        let moved: BTreeSet<HashedId> =
            moved.filter_map(|it| identity(&it.delta.key, &it.delta.after)).collect();
        let mut more = 0;
        for change in changes {
            let key = key_id(&ctx.salt, &change.delta.key);
            let is_there = change.delta.after.is_some();
            more -= i64::from(change.delta.before.is_some() && !self.knows(ctx, key));
            if !is_there && change.sibling.is_none() {
                let identity = identity(&change.delta.key, &change.delta.before);
                self.forget_names(ctx, identity.filter(|it| !moved.contains(it)));
            }
            self.follow_row(ctx, key, change);
            more += i64::from(is_there && !self.knows(ctx, key));
        }
        if let Some(skipped_count) =
            ctx.journal.ledger(&self.name).skipped_count.filter(|_| more != 0)
        {
            let skipped = skipped_count.skipped.saturating_add_signed(more);
            self.record(ctx, LedgerChange::Census(Some(SkippedRows { skipped, ..skipped_count })));
        }
    }

    fn follow_row(&mut self, ctx: &mut SchedulerContext<'_>, key: HashedId, change: RowChange) {
        let RowChange { cause, delta, former, sibling, earlier_cause } = change;
        // A copy that repeats a new row does not make it old.
        let cause =
            earlier_cause.filter(|_| self.imported_at(ctx, cause).is_some()).unwrap_or(cause);
        let is_change = delta.before.is_some() && delta.after.is_some();
        // Other definitions have hidden this row until a copy filled in its columns. It is not new.
        let is_back = delta.before.is_none()
            && ctx.journal.imports.time_of(cause.position, cause.event, false).is_some()
            && self.knows(ctx, key);
        if !is_change && !is_back {
            self.leave_key(ctx, key, cause);
        }
        let Some(row) = &delta.after else { return };
        if let Some(former) = &former {
            self.move_key(ctx, key_id(&ctx.salt, former), key);
        }
        if sibling.as_ref().is_some_and(|it| self.knows(ctx, key_id(&ctx.salt, it))) {
            self.remember(ctx, [key]);
        }
        let imported = self.imported_at(ctx, cause);
        let is_history = imported.is_some_and(|time| self.columns.is_overdue(row, time));
        // A job that has waited for an unknown value goes on once that is known.
        let ends_job =
            is_history && is_change && !ctx.journal.imports.is_mending(cause.position, cause.event);
        match self.open_work(ctx, key) {
            Some(id) if ends_job && !self.in_flight.contains_key(&id) => {
                self.end_without_row(ctx, id);
            }
            Some(id) => drop(self.plan(ctx, id, delta.key, row)),
            None if is_history || self.knows(ctx, key) => {}
            // A skipped row gets work only by a time that is ahead.
            None if (is_change || former.is_some() || sibling.is_some())
                && self.columns.is_overdue(row, imported.unwrap_or(ctx.now)) => {}
            None => self.note(ctx, cause, delta.key, row),
        }
    }

    /// Returns the time at which an event came as history, if it did.
    fn imported_at(&self, ctx: &SchedulerContext<'_>, cause: CausingEvent) -> Option<i64> {
        let takes_old = self.reaction.as_ref().is_some_and(|reaction| reaction.old);
        ctx.journal.imports.time_of(cause.position, cause.event, takes_old)
    }

    pub(super) fn open_work(
        &self,
        ctx: &mut SchedulerContext<'_>,
        key: HashedId,
    ) -> Option<HashedId> {
        ctx.journal.ledger(&self.name).by_key.get(&key).copied()
    }

    /// Lets a row that has another key now be as it was.
    pub(super) fn move_key(&self, ctx: &mut SchedulerContext<'_>, former: HashedId, key: HashedId) {
        if self.knows(ctx, former) {
            self.remember(ctx, [key]);
        }
        if let Some(id) = self.open_work(ctx, former)
            && self.open_work(ctx, key).is_none()
            && let Some(work) = self.work(ctx, id)
        {
            self.record(ctx, LedgerChange::Note(id, ReactionJob { key: Some(key), ..work }));
        }
    }

    /// Ends the work of a row that an event has removed or replaced.
    fn leave_key(&mut self, ctx: &mut SchedulerContext<'_>, key: HashedId, cause: CausingEvent) {
        self.forget_names(ctx, [key]);
        let Some(id) = self.open_work(ctx, key) else { return };
        let Some(work) = self.work(ctx, id) else { return };
        let is_own = cause.parent.is_some_and(|(parent, _)| parent == id);
        let is_flying = self.in_flight.contains_key(&id);
        if is_own && !(is_flying && self.columns.has_receiver) {
            self.finish(ctx, id, JobOutcome::Done);
        } else if is_flying {
            // The receiver may have removed the row itself, so its response decides.
            let delivery = work.delivery.filter(|_| !is_own);
            self.record(ctx, LedgerChange::Note(id, ReactionJob { key: None, delivery, ..work }));
        } else {
            self.end_without_row(ctx, id);
        }
    }

    fn note(&mut self, ctx: &mut SchedulerContext<'_>, cause: CausingEvent, key: Key, row: &Row) {
        let name = key_id(&ctx.salt, &key);
        let ledger = ctx.journal.ledger(&self.name);
        let skipped_count = ledger.skipped_count.unwrap_or_default();
        let salt = ctx.salt_of_ids;
        let origin = match cause.position {
            // Each region has a cursor of its own.
            0 if ledger.wants_old && salt == SALT_OF_REGIONS => key_id(&salt, row).to_string(),
            // No event is known. The cells keep a restored log from giving the id to another row.
            0 => format!("{} {}", self.cursor, key_id(&salt, row)),
            position if position <= skipped_count.named_by_position => position.to_string(),
            _ => cause.name(),
        };
        let identity = self.columns.identity_id(&ctx.salt, &key, row);
        // One event may bring several rows of one identity.
        let by_key = self.id_of(ctx, key_id(&salt, &key), &origin);
        let id = self.columns.identity_id(&salt, &key, row).map(|it| self.id_of(ctx, it, &origin));
        let id = id.filter(|id| self.work(ctx, *id).is_none()).unwrap_or(by_key);
        let mut work = ReactionJob { identity, ..self.new_work(ctx, id, name, cause, row) };
        let due = self.columns.due(row).ok().flatten().map(Timestamp::millis);
        if self.columns.has_receiver && (1..=ctx.taken_over_until).contains(&work.position) {
            let sent = Some(work.time.max(due.unwrap_or_default())).filter(|it| *it <= ctx.now);
            let progress =
                RequestProgress { unconfirmed_since: sent, ..RequestProgress::default() };
            work.request = sent.map(|_| progress.into());
        }
        let timing = due.map(|due| JobTiming { due, wait: due.saturating_sub(work.time) });
        let waits = timing.is_some_and(|it| NEW_CHAIN_MILLIS <= it.wait);
        if let Some((parent, chain)) =
            cause.parent.filter(|_| self.columns.stream.is_some() && !waits)
        {
            let open = &ctx.journal.ledger(&self.name).by_chain;
            let link = ChainLink { parent, work: id, reaction: &self.name, timing, open };
            match ctx.chains.follow(chain, &link) {
                Ok(chain) => work.chain = chain,
                Err(error) => {
                    work.trouble = Some(JobFailure::new(WorkState::Failed, &error.to_string()));
                }
            }
        }
        if work.trouble.is_none() {
            work.trouble = ctx.journal.restores.hold(&work);
        }
        self.record(ctx, LedgerChange::Note(id, work));

        self.plan(ctx, id, key, row);
    }

    fn id_of(&self, ctx: &SchedulerContext<'_>, key: HashedId, origin: &str) -> HashedId {
        HashedId::of(&ctx.salt_of_ids, format!("{key} {origin} {}", self.name).as_bytes())
    }

    fn new_work(
        &self,
        ctx: &SchedulerContext<'_>,
        id: HashedId,
        key: HashedId,
        cause: CausingEvent,
        row: &[Value],
    ) -> ReactionJob {
        ReactionJob {
            key: Some(key),
            position: cause.position,
            time: cause.time.map_or(ctx.now, Timestamp::millis),
            view: self.view,
            chain: CausationChain::begun_by(id),
            trouble: None,
            stream: self.columns.stream_to_note(&ctx.salt, cause, row, &ctx.streams),
            delivery: None,
            identity: None,
            rank: cause.rank,
            request: None,
        }
    }

    /// Makes work of rows that may be missing, each with the event by which it may be.
    pub(super) fn note_missing(
        &mut self,
        ctx: &mut SchedulerContext<'_>,
        rows: Vec<(CausingEvent, MissingRow)>,
    ) {
        for (cause, row) in rows {
            let key = key_id(&ctx.salt, &row.key);
            let is_history = self.imported_at(ctx, cause).is_some();
            if !is_history && self.open_work(ctx, key).is_none() {
                let id = self.id_of(ctx, key_id(&ctx.salt_of_ids, &row.key), &cause.name());
                let work = self.new_work(ctx, id, key, cause, &[]);
                let trouble = ctx.journal.restores.hold(&work);
                let work = ReactionJob { position: 0, rank: Some(cause.position), trouble, ..work };
                self.record(ctx, LedgerChange::Note(id, work.clone()));
                self.remember(ctx, [key]);
                self.hold_missing(ctx, id, &work, &row);
            }
        }
    }

    /// Notes that the cursor moves on under other definitions than skipped rows were counted with.
    /// Otherwise a rollback before the next count would take this one for right, and miss the rows
    /// of the events between.
    pub(super) fn outdate_skipped_rows(&self, ctx: &mut SchedulerContext<'_>) {
        if ctx.journal.ledger(&self.name).skipped_count.is_some_and(|it| it.view != Some(self.view))
        {
            ctx.journal.outdate_skipped_rows(&self.name);
        }
    }

    /// Returns true if the view has to be searched for skipped rows.
    pub(super) fn needs_skipped_count(&self, ctx: &mut SchedulerContext<'_>) -> bool {
        let skipped_count = ctx.journal.ledger(&self.name).skipped_count.unwrap_or_default();
        skipped_count.view != Some(self.view)
            || 0 < skipped_count.skipped
            || skipped_count.decision.is_some()
            || skipped_count.lineage != ctx.lineage
    }

    /// Counts the skipped rows among those that were unknown before this poll.
    pub(super) fn count(&mut self, ctx: &mut SchedulerContext<'_>, rows: Vec<(Key, Row)>) {
        let before = ctx.journal.ledger(&self.name).skipped_count.unwrap_or_default();
        let is_redefined = before.view != Some(self.view);
        let mut skipped_count = SkippedRows {
            view: Some(self.view),
            lineage: ctx.lineage,
            skipped: 0,
            decision: None,
            ..before
        };
        let mut settled = Vec::new();
        for (rank, (key, row)) in (0..).zip(rows) {
            let names: Vec<HashedId> = self.columns.names(&ctx.salt, &key, &row).collect();
            let is_ahead = !self.columns.is_overdue(&row, ctx.now);
            if names.iter().any(|name| self.knows(ctx, *name)) {
                settled.extend(names);
            } else if before.decision == Some(OperatorDecision::Retry) || is_redefined && is_ahead {
                self.note(ctx, CausingEvent::unknown(rank), key, &row);
            } else if before.decision == Some(OperatorDecision::Discard) {
                settled.extend(names);
            } else {
                skipped_count.skipped += 1;
            }
        }
        self.remember(ctx, settled);
        if skipped_count != before {
            self.record(ctx, LedgerChange::Census(Some(skipped_count)));
        }
        self.stage = SchedulerStage::Counted;
    }

    pub(super) fn knows(&self, ctx: &mut SchedulerContext<'_>, name: HashedId) -> bool {
        ctx.journal.ledger(&self.name).known.contains(&name.short())
    }

    pub(super) fn remember(
        &self,
        ctx: &mut SchedulerContext<'_>,
        names: impl IntoIterator<Item = HashedId>,
    ) {
        let new: Vec<_> =
            names.into_iter().filter(|it| !self.knows(ctx, *it)).map(HashedId::short).collect();
        LedgerChange::remembering(&new).for_each(|change| self.record(ctx, change));
    }

    pub(super) fn forget_names(
        &self,
        ctx: &mut SchedulerContext<'_>,
        names: impl IntoIterator<Item = HashedId>,
    ) {
        let known: Vec<_> =
            names.into_iter().filter(|it| self.knows(ctx, *it)).map(HashedId::short).collect();
        if !known.is_empty() {
            self.record(ctx, LedgerChange::Forget(ShortIds(known)));
        }
    }
}
