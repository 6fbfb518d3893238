//! The worker's plan for one reaction: which row each job has, and when it is due.
//!
//! None of it is stored. It is made anew from the ledger and the view.

mod enqueue;
pub(super) mod locating;
mod retries;
mod url_queues;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use everview_core::{Key, Row, Stale, Timestamp};
use everview_sync::definitions::reactions::Reaction;

use super::action::{DueJob, ReplyCommand};
use super::chain::ChainCounts;
use super::columns::ReactionColumns;
use super::id::HashedId;
use super::journal::ReactionJournal;
use super::ledger::{JobFailure, JobOutcome, LedgerChange, ReactionJob, WorkState};
use super::missing::MissingRow;
use super::ordering::{DeliveryLanes, LanePlace};
use super::transaction::OpenTransaction;
use super::view_poll::{PollResult, ViewPoll};
pub(super) use url_queues::UrlUsage;

/// The delay before a stale row is polled again. New definitions end it at once.
const STALE_MILLIS: i64 = 2_000;

/// The maximum number of events that are revisited in a turn.
const MAX_REVISITS: usize = 1_000;

/// The things that all schedulers need in a turn.
pub(super) struct SchedulerContext<'a> {
    pub(super) journal: &'a mut ReactionJournal,
    pub(super) chains: &'a mut ChainCounts,
    pub(super) lanes: &'a mut DeliveryLanes,
    pub(super) salt: [u8; 32],
    /// The salt of the ids of new jobs. It is the log's own, unless there are two regions.
    pub(super) salt_of_ids: [u8; 32],
    /// The position up to which the other region may have done the jobs that are found now, or 0.
    pub(super) taken_over_until: u64,
    /// The digest of the definitions of the views.
    pub(super) definitions: [u8; 32],
    /// The lineage of the first term, which each erasure changes.
    pub(super) lineage: Option<HashedId>,
    /// In milliseconds since 1970.
    pub(super) now: i64,
    /// The time up to which the views have the changes of the source.
    pub(super) synced_until: i64,
    /// The attempts at the work of reactions that do not set their own number.
    pub(super) attempts: u32,
    /// The doubtful subjects of this turn's rows that have turned out to be streams.
    pub(super) streams: BTreeSet<String>,
}

impl SchedulerContext<'_> {
    fn is_due(&self, time: i64) -> bool {
        time <= self.now.min(self.synced_until)
    }
}

/// The time of work, and the position that orders work of one time.
type ScheduleKey = (i64, u64);

#[derive(Debug, Default)]
pub(super) struct Scheduler {
    /// The definition of the last poll.
    reaction: Option<Arc<Reaction>>,
    name: String,
    /// The columns at the last poll, and a name for their view with its definitions.
    columns: Arc<ReactionColumns>,
    view: HashedId,
    /// It may be ahead of the ledger's, over events that made no work.
    pub(super) cursor: u64,
    open: OpenTransaction,
    pub(super) problem: Option<String>,
    is_at_head: bool,
    /// True if the last poll got further, but not to its end.
    pub(super) is_under_way: bool,
    stage: SchedulerStage,
    /// The key of each job, and its place in the queue.
    rows: BTreeMap<HashedId, (Key, Option<ScheduleKey>)>,
    /// Work that waits for its lane or its URL keeps its slot, but is not in here.
    queue: BTreeSet<(ScheduleKey, HashedId)>,
    /// The work that waits for each URL, and the time at which the first of them takes a request.
    url_queues: BTreeMap<HashedId, BTreeSet<(ScheduleKey, HashedId)>>,
    url_opens: Option<i64>,
    /// Work whose key the view no longer has, by the position of its event.
    lost: BTreeMap<u64, Vec<HashedId>>,
    /// The work that is under way, each with its key at the start.
    in_flight: BTreeMap<HashedId, HashedId>,
    /// The responses whose commands could not be decided yet.
    replies: BTreeMap<HashedId, ReplyCommand>,
    /// The time at which it last began work.
    pub(super) started: i64,
}

/// How far a scheduler has compared its ledger with the view.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum SchedulerStage {
    #[default]
    Unlocated,
    /// All open work is in `rows` or `lost`, or has failed.
    Located,
    /// The count of skipped rows is right too.
    Counted,
}

impl Scheduler {
    pub(super) fn new(name: &str) -> Self {
        Self { name: name.into(), ..Self::default() }
    }

    /// Forgets the rows, since the ledger or the view may have others now.
    pub(super) fn forget(&mut self, lanes: &mut DeliveryLanes) {
        let Self { name, cursor, rows, in_flight, replies, started, .. } = std::mem::take(self);
        for id in rows.into_keys() {
            lanes.leave(id);
        }
        *self = Self { name, cursor, in_flight, replies, started, ..Self::default() };
    }

    /// Follows the events after a position again, and those of an open transaction in any case.
    pub(super) fn rewind(&mut self, position: u64) {
        self.cursor = self.cursor.min(position);
        self.open = OpenTransaction::after(self.cursor);
    }

    /// Returns true if all its work up to the head has its place in the lanes.
    pub(super) fn is_planned(&self) -> bool {
        self.is_at_head && SchedulerStage::Located <= self.stage
    }

    /// Returns the number of attempts that are under way.
    pub(super) fn flying(&self) -> usize {
        self.in_flight.len()
    }

    /// Returns the time of its next work.
    pub(super) fn next_due(&self) -> Option<i64> {
        let queued = self.queue.first().map(|((time, _), _)| *time);
        queued.into_iter().chain(self.url_opens).min().filter(|_| self.is_at_head)
    }

    /// Returns true if a poll has something to do, even without further events or due work.
    pub(super) fn is_busy(&self) -> bool {
        self.is_under_way
            || self.is_at_head && self.stage < SchedulerStage::Counted && self.lost.is_empty()
    }

    /// Returns the next poll of the view, with up to `limit` due jobs.
    pub(super) fn ask(
        &mut self,
        reaction: &Arc<Reaction>,
        ctx: &mut SchedulerContext<'_>,
        limit: usize,
    ) -> ViewPoll {
        if 0 < limit {
            self.wake_urls(ctx);
        }
        let due = self.due(ctx, if SchedulerStage::Located <= self.stage { limit } else { 0 });
        let ledger = ctx.journal.ledger(&self.name);
        let saved = ledger.cursor.unwrap_or_default();
        let wants_old = ledger.wants_old || ledger.skipped_count.is_none();
        self.cursor = if wants_old { saved } else { self.cursor.max(saved) };
        if self.open.after != self.cursor || wants_old {
            self.open = OpenTransaction::after(self.cursor);
        }
        let seeks = self.is_at_head && self.stage == SchedulerStage::Unlocated;
        let counts = self.stage == SchedulerStage::Located && self.lost.is_empty();
        ViewPoll {
            reaction: Arc::clone(reaction),
            cursor: self.cursor,
            open: std::mem::take(&mut self.open),
            wants_old,
            sought: seeks.then(|| {
                ledger.open.values().flat_map(|work| [work.key, work.identity]).flatten().collect()
            }),
            known: counts.then(|| Arc::clone(&ledger.known)),
            revisited: self.lost.keys().copied().take(MAX_REVISITS).collect(),
            due,
            start: (!ledger.wants_old).then_some(self.cursor),
            poll_result: PollResult::default(),
            problem: None,
        }
    }

    /// Returns due work with its keys. That which waits for its lane leaves the queue until it is woken.
    fn due(&mut self, ctx: &SchedulerContext<'_>, limit: usize) -> Vec<(HashedId, Key)> {
        let mut due = Vec::new();
        let mut waiting = Vec::new();
        for &(slot, id) in self.queue.iter().take_while(|((time, _), _)| ctx.is_due(*time)) {
            if due.len() == limit {
                break;
            } else if ctx.lanes.is_next(id) {
                due.extend(self.rows.get(&id).map(|(key, _)| (id, Arc::clone(key))));
            } else {
                waiting.push((slot, id));
            }
        }
        for entry in waiting {
            self.queue.remove(&entry);
        }
        due
    }

    /// Puts work back into the queue, if it is this scheduler's.
    pub(super) fn wake(&mut self, id: HashedId) {
        self.queue.extend(self.rows.get(&id).and_then(|(_, slot)| Some(((*slot)?, id))));
    }

    /// Takes in the result of a poll. Returns the work to do once the journal is saved.
    pub(super) fn take(
        &mut self,
        view_poll: ViewPoll,
        ctx: &mut SchedulerContext<'_>,
    ) -> Vec<DueJob> {
        let ViewPoll { reaction, cursor, open, sought, known, due, poll_result, problem, .. } =
            view_poll;
        self.reaction = Some(Arc::clone(&reaction));
        // The ledger would have to copy the set to change it.
        drop(known);
        if problem.is_some() {
            self.forget(ctx.lanes);
            self.problem = problem;
            return Vec::new();
        }
        let has_moved = self.cursor < open.reached();
        self.columns = Arc::new(poll_result.columns);
        self.view = HashedId::of(
            &ctx.definitions,
            format!("{}{}", reaction.view, reaction.identity.join(",")).as_bytes(),
        );
        self.open = open;
        self.is_under_way =
            !poll_result.is_at_head && has_moved || !poll_result.appeared.is_empty();
        self.problem = None;
        self.is_at_head = poll_result.is_at_head;
        self.outdate_skipped_rows(ctx);
        if let Some(old) = poll_result.old {
            self.begin(ctx, old, poll_result.head);
        }
        self.follow(ctx, poll_result.changes);
        self.cursor = cursor;
        self.note_missing(ctx, poll_result.gone_missing);
        for (cause, keys) in poll_result.appeared {
            self.find_again(ctx, cause, &keys);
        }
        if self.is_at_head && sought.is_some() {
            self.locate(ctx, &poll_result.found, &poll_result.missing);
        }
        if let Some(unknown) = poll_result.unknown {
            self.count(ctx, unknown);
        }
        let start = |((id, _), row)| self.start(ctx, &reaction, id, row);
        due.into_iter().zip(poll_result.rows).filter_map(start).collect()
    }

    fn work(&self, ctx: &mut SchedulerContext<'_>, id: HashedId) -> Option<ReactionJob> {
        ctx.journal.ledger(&self.name).open.get(&id).cloned()
    }

    fn record(&self, ctx: &mut SchedulerContext<'_>, change: LedgerChange) {
        ctx.journal.change(&self.name, change);
    }

    /// Lets work wait for a row that may be missing. Without `at`, its place in its lane is known.
    fn hold_missing(
        &mut self,
        ctx: &mut SchedulerContext<'_>,
        id: HashedId,
        work: &ReactionJob,
        row: &MissingRow,
    ) {
        self.rows.insert(id, (Arc::clone(&row.key), None));
        if let Some(lane) =
            self.columns.lane(&ctx.salt, work, &[]).filter(|_| self.columns.at.is_none())
        {
            ctx.lanes.enter(LanePlace {
                lane,
                due: 0,
                position: work.order(),
                key: Arc::clone(&row.key),
                work: id,
            });
        }
        self.hold(ctx, id, &row.cause);
    }

    /// Lets work wait for a stale row.
    fn hold(&mut self, ctx: &mut SchedulerContext<'_>, id: HashedId, stale: &Stale) {
        let work = self.work(ctx, id).filter(|work| work.state() != WorkState::Failed);
        let Some(work) = work else { return };
        // The journal keeps the reason, and must not have values.
        let held = JobFailure::new(WorkState::Held, &format!("a row is stale, since {stale:#}"));
        if work.trouble.is_none_or(|known| known.reason != held.reason) {
            self.record(ctx, LedgerChange::Trouble(id, Some(JobFailure { next: ctx.now, ..held })));
        }
        self.enqueue(id, Some((ctx.now + STALE_MILLIS, work.position)));
    }

    fn finish(&mut self, ctx: &mut SchedulerContext<'_>, id: HashedId, outcome: JobOutcome) {
        self.unplan(ctx, id);
        self.replies.remove(&id);
        self.record(ctx, LedgerChange::Finish(id, outcome));
    }

    fn unplan(&mut self, ctx: &mut SchedulerContext<'_>, id: HashedId) {
        self.enqueue(id, None);
        self.rows.remove(&id);
        ctx.lanes.leave(id);
    }

    fn enqueue(&mut self, id: HashedId, slot: Option<ScheduleKey>) {
        let Some((_, known)) = self.rows.get_mut(&id) else { return };
        if let Some(known) = std::mem::replace(known, slot) {
            self.queue.remove(&(known, id));
        }
        self.queue.extend(slot.map(|slot| (slot, id)));
    }

    /// Queues work for the time that its row has now. Returns that time, unless the work has to wait
    /// for something else.
    fn plan(
        &mut self,
        ctx: &mut SchedulerContext<'_>,
        id: HashedId,
        key: Key,
        row: &Row,
    ) -> Option<i64> {
        let work = self.work(ctx, id)?;
        let identity = self.columns.identity_id(&ctx.salt, &key, row);
        if identity != work.identity {
            self.record(ctx, LedgerChange::Note(id, ReactionJob { identity, ..work.clone() }));
        }
        self.remember(ctx, work.key.into_iter().chain(identity));
        self.unplan(ctx, id);
        self.rows.insert(id, (Arc::clone(&key), None));
        let due = self.columns.due(row).map(|due| due.map_or(0, Timestamp::millis));
        if let (Some(lane), Ok(due)) = (self.columns.lane(&ctx.salt, &work, row), &due) {
            ctx.lanes.enter(LanePlace { lane, due: *due, position: work.order(), key, work: id });
        }
        // The end of the work under way for this key queues it, which keeps their order.
        let is_behind =
            self.in_flight.iter().any(|(other, key)| *other == id || Some(*key) == work.key);
        if work.state() == WorkState::Failed || is_behind {
            return None;
        }
        let held =
            due.as_ref().err().map(|error| JobFailure::new(WorkState::Held, &error.to_string()));
        // Only the next attempt shows whether a row is still stale.
        let may_be_stale = work.is_stale() && matches!(due, Ok(due) if due <= ctx.now);
        let is_released = work.state() == WorkState::Held && !may_be_stale;
        if held != work.trouble && (held.is_some() || is_released) {
            self.record(ctx, LedgerChange::Trouble(id, held));
        }
        let time = due.ok()?.max(work.trouble.as_ref().map_or(0, |failure| failure.next));
        self.enqueue(id, Some((time, work.order())));
        Some(time)
    }
}
