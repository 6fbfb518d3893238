//! The thread of the views: folds commits, and runs tasks in between.
//!
//! The serving engine has a window of the latest events. It starts from a snapshot, and folds
//! only the events after it. Whatever needs earlier events gets a replay engine, which is folded in
//! short steps between the tasks.

mod background;
mod erasing;
mod next_log;
mod start;

use std::cell::OnceCell;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use everview_core::{Definitions, Engine, Position, ViewDefinition};
use everview_sync::definitions::ViewRole;
use everview_sync::wire::transaction;
use tokio::sync::watch;

use super::admission::{AdmissionRequest, WriteAdmission};
use super::bounded_engine::BoundedEngine;
use super::dry_run::DryRuns;
use super::far_past::FarPast;
use super::replay_engine::{CATCHING_UP, ReplayEngine};
use super::slice_relations::SliceRelations;
use super::stepped_scan::SteppedScans;
use super::{
    FoldError, RangeScans, RewoundViews, ViewArchive, ViewsMessage, ViewsState, WholeTask, snapshot,
};
use crate::log::ERASED_STREAM;
use crate::platform::logging;
use erasing::PreparedErasure;
pub(crate) use next_log::NextViews;
use start::restore;

/// The maximum number of events that are read from the log at a time.
const PAGE_EVENTS: usize = 4_096;

/// After running tasks for this long, the next step is folded even if more tasks are waiting.
const MAX_TASK_TIME: Duration = Duration::from_millis(20);

/// How long an erasure waits for one more task. The writer asks for one row after the other, and would
/// wait for a step each time.
const LINGER: Duration = Duration::from_micros(300);

/// The time without events that counts as a pause, and between two looks at what is kept of the past.
const IDLE_TIME: Duration = Duration::from_secs(1);

/// How long views that were current go on after a stop, so that the snapshot has the last events.
const STOP_TIME: Duration = Duration::from_secs(5);

/// The state of the thread.
pub(super) struct ViewsThread {
    /// The serving engine.
    current: BoundedEngine,
    /// Rebuilds views from disk when new definitions need evicted events.
    build: Option<ReplayEngine>,
    /// An engine with more of the past while it catches up, and the tasks that wait for all events.
    whole: Option<ReplayEngine>,
    waiting: Vec<WholeTask>,
    /// The last time that all events were needed, and that they could not be had.
    whole_needed: Option<Instant>,
    whole_failed: Option<Instant>,
    /// The position after which a task has last wanted the events, and when.
    cursor: Option<(Position, Instant)>,
    past: FarPast,
    erasing: Option<PreparedErasure>,
    /// The number of erasures that were begun. Each has a folder of that name.
    erasures: u64,
    /// The views of a compacted log, until the node switches to it.
    next: Option<(BoundedEngine, ViewArchive)>,
    archive: ViewArchive,
    /// The label of the snapshots of `current`.
    label: String,
    /// The seconds that the maintenance of `current` has to work to keep up with the commits.
    maintenance_debt: f64,
    /// The time of the last events, until the pause after them was used.
    last_events: Option<Instant>,
    /// True while new definitions wait until the log is folded again.
    is_defining: bool,
    state: watch::Sender<ViewsState>,
    relations: SliceRelations,
    stepped_scans: SteppedScans,
    ranges: RangeScans,
    admission: WriteAdmission,
    dry_runs: DryRuns,
    /// The time at which the views noticed that the node has stopped.
    stopped: OnceCell<Instant>,
}

/// Returns true if the node has stopped, and the views have had their time for the last events.
fn must_stop(state: &watch::Sender<ViewsState>, stopped: &OnceCell<Instant>) -> bool {
    state.is_closed()
        && (!state.borrow().is_current || STOP_TIME < stopped.get_or_init(Instant::now).elapsed())
}

impl ViewsThread {
    /// Folds the log to its end, then returns the state for [`ViewsThread::run`].
    pub(super) fn start(
        mut engine: Engine,
        mut archive: ViewArchive,
        state: watch::Sender<ViewsState>,
        relations: SliceRelations,
    ) -> Self {
        let label = snapshot::label(&engine, engine.definitions());
        let head = archive.head;
        archive.snapshots.retain(&[&label], head);
        engine.set_memory_budget(archive.budget.views());
        // Reactions recognise the rows of erased streams by them.
        engine.keep_streams(ERASED_STREAM);
        let tail = restore(&mut engine, &mut archive);
        archive.begin_at(engine.head());
        let restored_bytes = engine.views_bytes();
        let mut folding = Self {
            current: BoundedEngine::new(engine, None).expecting(restored_bytes),
            build: None,
            whole: None,
            waiting: Vec::new(),
            whole_needed: None,
            whole_failed: None,
            cursor: None,
            past: FarPast::default(),
            erasing: None,
            erasures: 0,
            next: None,
            archive,
            label,
            maintenance_debt: 0.0,
            last_events: None,
            is_defining: false,
            state,
            relations,
            stepped_scans: SteppedScans::new(),
            ranges: RangeScans::default(),
            admission: WriteAdmission::default(),
            dry_runs: DryRuns::default(),
            stopped: OnceCell::new(),
        };
        folding.fold_pages(tail);
        folding.catch_up(head);
        folding.state.send_modify(|state| state.is_current = state.failure.is_none());
        folding
    }

    /// Returns false if the views have failed or must stop. They stay at their position.
    fn goes_on(&self) -> bool {
        self.state.borrow().failure.is_none() && !must_stop(&self.state, &self.stopped)
    }

    /// Folds what may be the whole log.
    fn catch_up(&mut self, head: Position) {
        self.current.spacing = Some(CATCHING_UP);
        self.fold_while_reading(head);
        self.read_log(head);
        self.current.spacing = Some(1);
        self.current.folded.unchecked = u64::MAX;
        // The node must not be ready before it knows whether its slices are closed.
        self.update_slices();
        self.publish_state();
    }

    /// Folds the log up to a position, as long as the views go on. Later events may belong to a
    /// history that the thread has not received yet.
    fn read_log(&mut self, last: Position) {
        while self.goes_on() && self.current.engine().head() < last {
            self.publish_state();
            let start = Instant::now();
            let left = last.get() - self.current.engine().head().get();
            let limit = usize::try_from(left).map_or(PAGE_EVENTS, |left| left.min(PAGE_EVENTS));
            match self.current.folded.read(&mut *self.archive.log, limit) {
                // The followers of slices would get the state within the transaction.
                Ok(true) if self.relations.has_index() && self.is_in_transaction(last) => {}
                Ok(true) => self.after_folding(start),
                Ok(false) => break,
                Err(problem) => self.fail(&problem),
            }
        }
    }

    /// Returns true if the transaction of the last folded event may go on. One ends at `last`.
    fn is_in_transaction(&self, last: Position) -> bool {
        let log = self.current.engine().log();
        log.head() < last && log.get(log.head()).is_some_and(|it| !transaction::is_end(&it.raw))
    }

    /// Passes the new events on before they can be forgotten, and bounds the memory.
    fn after_folding(&mut self, start: Instant) {
        if self.current.folded.is_merged() && !self.archive.keeps_all {
            self.archive.keep_all();
            if self.current.engine().log().is_window() {
                return self.fold_again(self.current.engine().head());
            }
        }
        if self.relations.has_index() {
            self.update_slices();
        } else {
            self.count_beside();
        }
        self.archive.follow(self.current.engine().log()).unwrap_or_else(|it| self.fail(&it));
        self.limit_patterns();
        self.current.tend(&self.archive);
        self.current.relieve(&self.archive);
        self.maintenance_debt += 2.0 * start.elapsed().as_secs_f64();
        while 0.0 < self.maintenance_debt && self.current.has_maintenance() && self.goes_on() {
            let start = Instant::now();
            self.work_on_maintenance();
            self.maintenance_debt -= start.elapsed().as_secs_f64();
        }
        self.maintenance_debt = self.maintenance_debt.min(0.0);
        self.last_events = Some(Instant::now());
        self.pace_erasure();
    }

    /// Handles messages until the last `Views` is dropped, then stores the views for the next
    /// start.
    pub(super) fn run(mut self, messages: &Receiver<ViewsMessage>) {
        let mut turn = Instant::now();
        let mut linger = Duration::ZERO;
        loop {
            self.update_slices();
            self.plan();
            // The plan may have made a view fail that permissions rest on.
            self.update_slices();
            self.publish_state();
            let message = if self.has_work() {
                let is_turn = turn.elapsed() < MAX_TASK_TIME;
                if is_turn { messages.recv_timeout(linger) } else { Err(RecvTimeoutError::Timeout) }
            } else if self.past.has_engine()
                || self.current.kept_after.is_some()
                || self.last_events.is_some()
                || self.relations.has_patterns()
            {
                messages.recv_timeout(IDLE_TIME)
            } else {
                messages.recv().map_err(RecvTimeoutError::from)
            };
            linger =
                if message.is_ok() && self.erasing.is_some() { LINGER } else { Duration::ZERO };
            match message {
                Ok(message) => self.handle(message),
                Err(RecvTimeoutError::Timeout) => {
                    self.work();
                    turn = Instant::now();
                }
                Err(RecvTimeoutError::Disconnected) => break,
            }
        }
        self.current.write_for_next_start(&self.archive);
    }

    fn handle(&mut self, message: ViewsMessage) {
        match message {
            ViewsMessage::Run(task) => {
                self.waiting.push(task);
                self.run_waiting();
            }
            ViewsMessage::RunOnLatest(task) => {
                self.update_slices();
                task(&mut self.current.folded.engine, &mut self.archive);
            }
            ViewsMessage::RunAt(question) => {
                self.update_slices();
                self.past.ask(question, &mut self.current.folded.engine, &mut self.archive);
            }
            ViewsMessage::RunInPast(cursor, task) => {
                self.cursor = cursor.map(|position| (position, Instant::now()));
                self.run_in_past(task);
            }
            ViewsMessage::Scan(task) => {
                self.update_slices();
                task(&mut self.current.folded.engine, &mut self.stepped_scans);
            }
            ViewsMessage::Ranges(task) => {
                self.update_slices();
                task(&mut self.current.folded.engine, &mut self.ranges);
            }
            ViewsMessage::Admission(task) => task(&mut |request| self.admit(request)),
            ViewsMessage::DryRun(request) => {
                self.dry_runs.begin(request, &mut self.current.folded.engine);
            }
            ViewsMessage::Commit(commit, _permit) if self.goes_on() => {
                let start = Instant::now();
                let spans = commit.spans.begin_below("fold");
                let goes_on = || !must_stop(&self.state, &self.stopped);
                let taken = self.current.folded.take(&commit, &goes_on);
                spans.end();
                match taken {
                    Ok(()) => self.after_folding(start),
                    Err(problem) => self.fail(&problem),
                }
            }
            ViewsMessage::Commit(..) => {}
            ViewsMessage::MoreInLog(last) => self.read_log(last),
            ViewsMessage::Term(history) => self.archive.set_history(history),
            ViewsMessage::SourceGaps(gaps) => {
                self.archive.source.log = gaps;
                self.archive.source.cached = None;
            }
            ViewsMessage::SourceLag(lag) => {
                self.archive.source.lag = lag;
                self.archive.source.cached = None;
            }
            ViewsMessage::Defined => self.state.send_modify(|state| state.redefinitions += 1),
            ViewsMessage::ReactionMemory(memory) => {
                self.archive.reaction_memory = memory;
                self.current.folded.unchecked = u64::MAX;
            }
            ViewsMessage::Erasure(plan, step) => self.handle_erasure(plan, step),
            ViewsMessage::NextLog(step) => step(self),
            ViewsMessage::Rewritten { history, head, erased } => {
                self.archive.set_history(history);
                self.dry_runs.give_up();
                if !self.finish_erasure(&erased, head) {
                    logging::warn!(
                        "past events have changed: reads wait until the log is folded again"
                    );
                    self.state.send_modify(|state| state.is_current = false);
                    self.fold_again(head);
                    self.state.send_modify(|state| state.is_current = state.failure.is_none());
                }
            }
        }
    }

    fn admit(&mut self, request: AdmissionRequest) {
        let reacted = self.cursor.map(|(position, _)| position);
        let judged = self.admission.judge(request, &mut self.current, &mut self.archive, reacted);
        if let Err(problem) = judged {
            logging::error!("the write of a limited sender cannot be tried: {problem}");
        }
    }

    fn run_in_past(&mut self, task: impl FnOnce(&mut RewoundViews<'_>)) {
        if self.goes_on() {
            let views = &mut self.current.folded;
            let head = views.engine.head();
            let is_merged = views.is_merged();
            let mut past = RewoundViews { views, log: &mut *self.archive.log, head, is_merged };
            task(&mut past);
            past.go_to(head).unwrap_or_else(|problem| self.fail(&problem));
        }
    }

    fn fold_again(&mut self, head: Position) {
        self.relations.forget(&mut self.current.folded.engine);
        self.build = None;
        self.whole = None;
        self.erasing = None;
        let questions = self.past.clear();
        // Definitions that are being built begin again afterwards.
        let coming = self.current.engine().coming().cloned();
        self.current.folded.engine.cancel_define();
        let blank = self.current.engine().blank();
        let blank =
            blank.map(|blank| drop(self.current.hand_over(BoundedEngine::new(blank, None))));
        self.current.folded.restart();
        self.archive.clear();
        self.state.send_modify(|state| state.failure = blank.err().map(|error| error.to_string()));
        self.is_defining = coming.is_some();
        self.catch_up(head);
        self.is_defining = false;
        if let Some(coming) = coming {
            let engine = &mut self.current.folded.engine;
            let begun = engine.begin_define_or_await(&coming);
            engine.note_awaited(begun.map(|()| 0));
        }
        for question in questions {
            self.handle(ViewsMessage::RunAt(question));
        }
        give_back_memory();
    }

    /// Views that cannot go on do not know the latest permissions, so they open nothing.
    fn update_slices(&mut self) {
        let engine = &mut self.current.folded.engine;
        if !self.is_defining && engine.building().is_none() {
            self.archive.source.end_build(engine);
        }
        // New definitions and a new engine begin without these marks.
        if self.archive.source.mark(engine) {
            self.relations.mark_stale();
            self.state.send_modify(|_| {});
        }
        if self.state.borrow().failure.is_some() {
            self.relations.forget(engine);
        } else if let Err(problem) = self.relations.update(engine, &mut self.archive) {
            self.relations.forget(engine);
            self.fail(&problem);
        }
        self.count_beside();
    }

    /// Counts what the views take outside of their engine. The work of a failed view no longer grows,
    /// and must not make further views fail.
    fn count_beside(&mut self) {
        let engine = self.current.engine();
        let is_sound = |view: &str| engine.view(view).is_some_and(|it| it.failure().is_none());
        let work = self.archive.reaction_memory.iter().filter(|(view, _)| is_sound(view));
        self.current.beside = self.relations.bytes() + work.map(|(_, bytes)| bytes).sum::<u64>();
    }

    fn fail(&mut self, error: &FoldError) {
        self.state.send_modify(|state| state.failure = Some(error.to_string()));
    }

    fn publish_state(&self) {
        let engine = self.current.engine();
        let quarantined = engine.views().map(|view| engine.quarantined(view.name()) as u64).sum();
        let failed = engine.views().filter(|view| view.failure().is_some()).count() as u64;
        let public_views =
            || engine.views().filter_map(|view| ViewRole::of(view.name()).public_view());
        self.state.send_if_modified(|state| {
            state.retains_by_time =
                engine.coming().into_iter().chain([engine.definitions()]).any(retains_by_time);
            if !public_views().eq(&*state.public_views) {
                state.public_views = public_views().map(String::from).collect();
            }
            let building = if self.is_defining { state.building } else { engine.building() };
            state.redefinitions += u64::from(state.building.is_some() && building.is_none());
            let now = (engine.position(), building, quarantined, failed);
            let before = (state.position, state.building, state.quarantined, state.failed);
            (state.position, state.building, state.quarantined, state.failed) = now;
            let cause = self.relations.closing_cause();
            let pressure = std::mem::replace(&mut state.pressure, self.current.pressure());
            std::mem::replace(&mut state.closing_cause, cause) != cause
                || before != now
                || pressure.is_collecting != state.pressure.is_collecting
        });
    }
}

fn retains_by_time(definitions: &Definitions) -> bool {
    let mut views = definitions.views.iter();
    views.any(|(_, view)| matches!(view, ViewDefinition::Table(it) if it.retain.time.is_some()))
}

/// Returns freed memory to the system. The allocator would wait until it is used again.
pub(super) fn give_back_memory() {
    #[cfg(feature = "mimalloc")]
    mimalloc::collect(true);
}
