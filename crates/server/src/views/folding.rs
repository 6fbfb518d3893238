//! The thread of the views: folds commits, and runs tasks in between.
//!
//! A node that starts reads its views from a file ([`SnapshotFile`]) and folds only the events
//! after it, so it can answer at once. To show the past, the engine needs all events. A second
//! engine therefore folds the whole log in small steps, and replaces the first one when it has
//! caught up.

use std::cell::OnceCell;
use std::sync::mpsc::{Receiver, RecvError, TryRecvError};
use std::time::{Duration, Instant};

use everview_cluster::History;
use everview_core::Engine;
use tokio::sync::watch;

use super::log_engine::LogEngine;
use super::scans::Scans;
use super::{Message, Past, SnapshotFile, Task, ViewsState};
use crate::command_line::eprint_line;
use crate::log::LogReader;
use crate::slices::Relations;

/// The most events that are read from the log at a time.
const PAGE_EVENTS: usize = 16_384;

/// The most events that are folded in a step between tasks.
const STEP_EVENTS: usize = 4_096;

/// After running tasks for this long, the next step is folded even if more tasks are waiting.
const MAX_TASK_TIME: Duration = Duration::from_millis(20);

/// How long views that were current go on after a stop, so that the snapshot has the last events.
const STOP_TIME: Duration = Duration::from_secs(5);

/// The state of the thread.
pub(super) struct Folding {
    /// The engine that answers.
    current: LogEngine,
    /// An engine with all events, while it catches up.
    whole: Option<LogEngine>,
    /// Tasks that need all events, until `whole` has them.
    waiting: Vec<Task>,
    log: Box<dyn LogReader>,
    kept: SnapshotFile,
    state: watch::Sender<ViewsState>,
    relations: Relations,
    scans: Scans,
    /// The time at which the views noticed that the node has stopped.
    stopped: OnceCell<Instant>,
}

/// Returns true if the node has stopped, and the views have had their time for the last events.
fn must_stop(state: &watch::Sender<ViewsState>, stopped: &OnceCell<Instant>) -> bool {
    state.is_closed()
        && (!state.borrow().is_current || STOP_TIME < stopped.get_or_init(Instant::now).elapsed())
}

impl Folding {
    /// Folds the log to its end, then returns the state for [`Folding::run`].
    pub(super) fn start(
        engine: Engine,
        (log, kept): (Box<dyn LogReader>, SnapshotFile),
        (state, relations): (watch::Sender<ViewsState>, Relations),
    ) -> Self {
        let (mut current, mut kept) = (LogEngine::new(engine), kept);
        let empty = current.engine.clone();
        let whole = kept.restore(&mut current.engine).then(|| LogEngine::new(empty));
        if whole.is_none() {
            kept.remove();
        }
        let mut folding = Self {
            current,
            whole,
            waiting: Vec::new(),
            log,
            kept,
            state,
            relations,
            scans: Scans::default(),
            stopped: OnceCell::new(),
        };
        folding.read_log();
        folding.state.send_modify(|state| state.is_current = state.failure.is_none());
        folding
    }

    /// Returns false if the views have failed or must stop. They stay at their position.
    fn goes_on(&self) -> bool {
        self.state.borrow().failure.is_none() && !must_stop(&self.state, &self.stopped)
    }

    /// Folds the log to its end, as long as the views go on.
    fn read_log(&mut self) {
        while self.goes_on() {
            self.publish_state();
            match self.current.read(&mut *self.log, PAGE_EVENTS) {
                Ok(true) => {}
                Ok(false) => break,
                Err(problem) => self.fail(problem),
            }
        }
    }

    /// Handles messages until the last `Views` is dropped, then stores the views for the next
    /// start.
    pub(super) fn run(mut self, messages: &Receiver<Message>) {
        let mut turn = Instant::now();
        loop {
            self.update_slices();
            self.publish_state();
            let has_work = self.whole.is_some() || self.current.engine.building().is_some();
            let message = if !has_work && self.scans.is_empty() {
                messages.recv().map_err(|RecvError| TryRecvError::Disconnected)
            } else if turn.elapsed() < MAX_TASK_TIME {
                messages.try_recv()
            } else {
                Err(TryRecvError::Empty)
            };
            match message {
                Ok(Message::Run(task)) if self.whole.is_some() => self.waiting.push(task),
                Ok(Message::Run(task) | Message::RunOnLatest(task)) => {
                    self.run_task(task);
                }
                Ok(Message::RunInPast(task)) => self.run_in_past(task),
                Ok(Message::Query(query)) => self.scans.begin(&mut self.current.engine, query),
                Ok(Message::Commit(commit)) => {
                    if self.goes_on() {
                        let spans = commit.spans.begin_below("fold");
                        let taken =
                            self.current.take(&commit, &|| !must_stop(&self.state, &self.stopped));
                        spans.end();
                        taken.unwrap_or_else(|problem| self.fail(problem));
                        self.kept.write_if_due(&mut self.current.engine);
                    }
                }
                Ok(Message::MoreInLog) => self.read_log(),
                Ok(Message::Term(history)) => self.kept.history = history,
                Ok(Message::Defined) => self.state.send_modify(|_| {}),
                Ok(Message::FoldAgain(history)) => self.fold_again(history),
                Err(TryRecvError::Empty) => {
                    self.scans.take_turn(&mut self.current.engine);
                    if has_work {
                        self.work();
                    }
                    turn = Instant::now();
                }
                Err(TryRecvError::Disconnected) => break,
            }
        }
        self.kept.write_for_next_start(&mut self.current.engine);
    }

    fn fold_again(&mut self, history: History) {
        self.kept.begin(history);
        self.relations.forget(&mut self.current.engine);
        self.whole = None;
        let mut engine = std::mem::take(&mut self.current.engine);
        // Clearing would drop definitions that are still being built.
        while engine.building().is_some() {
            engine.build(PAGE_EVENTS);
        }
        let failure = engine.clear().err().map(|error| error.to_string());
        self.state.send_modify(|state| state.failure = failure);
        self.current = LogEngine::new(engine);
        self.read_log();
        self.run_waiting();
    }

    /// Folds the next step of the log, or of new definitions.
    fn work(&mut self) {
        let Some(whole) = &mut self.whole else {
            self.current.engine.build_step(STEP_EVENTS);
            return;
        };
        // The log may have events whose commits are still queued. The second engine must not get
        // ahead of the first one.
        let left = self.current.engine.head().get().saturating_sub(whole.engine.head().get());
        let most = usize::try_from(left).map_or(STEP_EVENTS, |left| left.min(STEP_EVENTS));
        match whole.read(&mut *self.log, most) {
            Ok(true) => return,
            Ok(false) => {
                if let Some(whole) = self.whole.take() {
                    self.take_over(whole);
                }
            }
            Err(problem) => {
                self.whole = None;
                self.fail(problem);
            }
        }
        self.run_waiting();
    }

    fn run_waiting(&mut self) {
        for task in std::mem::take(&mut self.waiting) {
            self.run_task(task);
        }
    }

    fn run_task(&mut self, task: Task) {
        self.update_slices();
        task(&mut self.current.engine);
    }

    fn run_in_past(&mut self, task: impl FnOnce(&mut Past<'_>)) {
        if self.goes_on() {
            let (head, is_merged) = (self.current.engine.head(), self.current.is_merged());
            let mut past = Past { views: &mut self.current, log: &mut *self.log, head, is_merged };
            task(&mut past);
            past.go_to(head).unwrap_or_else(|problem| self.fail(problem));
        }
    }

    /// Views that cannot go on do not know the latest rights, so they open nothing.
    fn update_slices(&mut self) {
        if self.state.borrow().failure.is_some() {
            self.relations.forget(&mut self.current.engine);
        } else {
            self.relations.update(&mut self.current.engine, &mut *self.log);
        }
    }

    /// Replaces the engine that answers by the one that has all events.
    fn take_over(&mut self, whole: LogEngine) {
        let (kept, folded) = (self.current.engine.digest(), whole.engine.digest());
        if kept != folded {
            eprint_line("everview: the stored views did not match the log and were rebuilt");
            self.relations.forget(&mut self.current.engine);
        }
        self.current.engine.go_on_as(whole.engine);
        // There may be new notices now.
        self.state.send_modify(|_| {});
    }

    fn fail(&mut self, problem: String) {
        self.state.send_modify(|state| state.failure = Some(problem));
    }

    fn publish_state(&self) {
        let engine = &self.current.engine;
        let quarantined = engine.views().map(|view| engine.quarantined(view.name()) as u64).sum();
        let failed = engine.views().filter(|view| view.failure().is_some()).count() as u64;
        let now = (engine.position(), engine.building(), quarantined, failed);
        self.state.send_if_modified(|state| {
            let before = (state.position, state.building, state.quarantined, state.failed);
            (state.position, state.building, state.quarantined, state.failed) = now;
            before != now
        });
    }
}
