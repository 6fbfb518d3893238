//! The views of a node, folded on one thread.
//!
//! Other threads hold a `ViewsHandle`, and send commits and closures to the `ViewsThread` over one queue.
//! A commit is queued before its requests get their responses, so a client reads its own writes. If the
//! views are far behind, only a position is queued, and the thread reads the events from the log.
//!
//! The serving engine, a `BoundedEngine`, holds the rows and only recent events. The `ViewArchive` has the
//! rest on disk: the log, an index of its times and streams, and snapshots. Work that needs older events
//! gets a `ReplayEngine`, which folds from a snapshot or from the start of the log, in short steps between
//! reads. The latest rows are served meanwhile.
//!
//! - For new definitions or an erasure, the replay engine then replaces the serving engine.
//! - For a read of the past, it is cached for a minute.
//! - For a dry run, it is dropped.
//!
//! # Invariants
//!
//! - **The serving engine is a window.** It has neither the events nor the streams before
//!   `Log::base`. Read rows with `ViewsHandle::run_on_latest` or `ViewsHandle::run_at`, because
//!   `ViewsHandle::run` folds the whole log again if events were evicted.
//! - **An erasure is folded before it is committed.** After the commit no response may contain the data,
//!   so every reader would have to wait for the fold. The replay engine also shows which permissions
//!   would change.
//! - **Writes of end users, and of keys that are limited to some streams or views, are first folded
//!   into a short-lived fork** (`admission`). The serving engine could not undo the failure of a
//!   view, nor drop the keys and texts of refused events.
//! - **Readers give way to the views.** The streams that match the patterns of keys, engines for the past
//!   and the constants of live queries do not count against the views' share of the `MemoryBudget`.
//!   Otherwise one limited key could make a view fail for everybody.

mod admission;
mod archive;
mod bounded_engine;
mod budget;
mod cache;
mod dry_run;
mod engine_memory;
mod erasure;
mod error;
mod event_index;
mod far_past;
mod locality;
mod log_engine;
pub(crate) mod notices;
mod past;
mod point_in_time;
mod ranges;
mod reliance;
mod replay_engine;
mod scans;
pub(crate) mod slice_relations;
mod snapshot;
mod source_marks;
mod spill;
mod stepped_scan;
mod streams;
mod usage;
mod views_thread;

use std::collections::BTreeSet;
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Duration;

use everview_cluster::History;
use everview_core::{AtTime, DefineError, Engine, Lineage, Position, Progress};
use everview_protocol::release::DryRun;
use everview_sync::definitions::ParsedDefinitions;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot, watch};

use crate::feed::{Commit, LogGaps};
use crate::log::LogError;
use crate::log::program::CodeOutline;
use crate::slices::{ClosingCause, Slices};
pub use admission::FullBudget;
pub(crate) use admission::{AdmissionRequest, AdmissionTicket, LimitedWrite};
pub(crate) use archive::ViewArchive;
use bounded_engine::MemoryPressure;
pub(crate) use budget::{JOB_BYTES, MemoryBudget, ReactionMemory};
use dry_run::DryRunRequest;
pub(crate) use dry_run::{DryRunDraft, DryRunError, ReactionForecast};
use erasure::ErasureStep;
pub(crate) use erasure::effects::ErasureEffect;
pub(crate) use erasure::{
    AllowedViews, ErasureObjection, ErasurePlan, ErasurePreparation, ViewNames,
};
pub use error::FoldError;
pub(crate) use far_past::{PastEngine, PastError};
use far_past::{PastQuestion, PastViews};
pub(crate) use locality::is_local;
#[cfg(any(test, feature = "postgres"))]
pub(crate) use locality::source_of;
pub use log_engine::LogEngine;
pub(crate) use notices::notices;
pub(crate) use past::RewoundViews;
pub use point_in_time::{InvalidPoint, NotInLog, PointInTime};
pub(crate) use ranges::RangeScans;
pub(crate) use reliance::{Reliant, relied_views};
#[cfg(feature = "postgres")]
pub(crate) use reliance::{event_types_of, relying_on};
use scans::ScanTurns;
use slice_relations::SliceRelations;
pub(crate) use source_marks::SourceMarks;
use spill::SpillSettings;
pub(crate) use stepped_scan::SteppedScan;
pub(crate) use streams::LogStreams;
pub(crate) use views_thread::NextViews;
use views_thread::ViewsThread;

/// How long the start of a node waits for its views, so that the first requests find them.
const START_TIMEOUT: Duration = Duration::from_millis(500);

/// The maximum number of events that wait in memory for the views, and their maximum size.
const MAX_WAITING_EVENTS: u64 = 20_000;
const MAX_WAITING_BYTES: usize = 8 << 20;

/// A closure to run on the engine.
type EngineTask = Box<dyn FnOnce(&mut Engine, &mut ViewArchive) + Send>;

/// A closure to run on an engine with all events.
type WholeTask = Box<dyn FnOnce(Result<&mut Engine, PastError>) + Send>;

enum ViewsMessage {
    Run(WholeTask),
    RunAt(PastQuestion),
    /// A task that needs only the latest rows.
    RunOnLatest(EngineTask),
    Scan(stepped_scan::ScanTask),
    Ranges(ranges::RangeTask),
    Admission(admission::AdmissionTask),
    DryRun(DryRunRequest),
    /// A task that moves the views among the events that the engine has, and wants those after a position.
    RunInPast(Option<Position>, Box<dyn FnOnce(&mut RewoundViews<'_>) + Send>),
    /// A commit with its share of [`MAX_WAITING_BYTES`].
    Commit(Arc<Commit>, OwnedSemaphorePermit),
    /// Commits that were not sent, because the views are far behind. The log has their events, up to
    /// this position.
    MoreInLog(Position),
    /// Events of the past have changed, and the log has this history and this head now.
    Rewritten {
        history: History,
        head: Position,
        erased: BTreeSet<String>,
    },
    Erasure(Arc<ErasurePlan>, ErasureStep),
    /// A step of the views of a compacted log.
    NextLog(Box<dyn FnOnce(&mut ViewsThread) + Send>),
    /// A term has begun, and the log has this history now.
    Term(History),
    SourceGaps(LogGaps),
    SourceLag(Duration),
    /// The views may be others now, at the same position.
    Defined,
    ReactionMemory(ReactionMemory),
}

/// The progress of the views.
#[derive(Debug, Clone, Default)]
pub(crate) struct ViewsState {
    /// The position of the latest rows.
    pub(crate) position: Position,
    /// False while the whole log is folded, as at a start.
    pub(crate) is_current: bool,
    /// The progress of new definitions. The old views serve reads until the new ones are complete.
    pub(crate) building: Option<Progress>,
    /// Grows whenever the definitions may have changed.
    pub(crate) redefinitions: u64,
    /// The views that anybody may read. It only routes requests: each read asks the engine again.
    pub(crate) public_views: Arc<[String]>,
    /// True if a view removes rows by the times of events, or one that is being built does.
    pub(crate) retains_by_time: bool,
    /// The number of events that views have refused.
    pub(crate) quarantined: u64,
    /// The number of views that have outgrown their budget.
    pub(crate) failed: u64,
    /// Only the beginning and the end of a garbage collection count as a change of the state.
    pub(crate) pressure: MemoryPressure,
    /// Why all slices are closed, if they are.
    pub(crate) closing_cause: Option<ClosingCause>,
    /// Why the views cannot go on, if so.
    pub(crate) failure: Option<String>,
}

/// The node is stopping and runs no more tasks.
#[derive(Debug, Clone, Copy, thiserror::Error)]
#[error("the node is stopping")]
pub struct NodeStopped;

/// Sends commits and tasks to the thread of the views.
#[derive(Debug, Clone)]
pub(crate) struct ViewsHandle {
    messages: mpsc::Sender<ViewsMessage>,
    state: watch::Receiver<ViewsState>,
    /// A permit for each byte that further commits may take in the queue.
    queue_bytes: Arc<Semaphore>,
    pub(crate) slices: Arc<Slices>,
    scan_turns: Arc<ScanTurns>,
    /// What the log lacks of its source, as the next task finds it.
    pub(crate) source_gaps: watch::Sender<LogGaps>,
    /// The places of the tables that are stale by their `max_lag`.
    pub(crate) overdue_tables: watch::Receiver<Vec<String>>,
    /// The lineage of the views with which the node has started.
    #[cfg_attr(not(feature = "postgres"), expect(dead_code, reason = "only that feature uses it"))]
    pub(crate) first_lineage: Arc<Lineage>,
    /// The views and upcasters in Rust. Whoever adds some updates this.
    pub(crate) rust_code: watch::Sender<CodeOutline>,
}

impl ViewsHandle {
    /// Starts the thread, which creates the engine and folds the log into it. The thread ends when
    /// the last `ViewsHandle` is dropped.
    pub(crate) fn start<E: From<LogError> + Send + 'static>(
        archive: ViewArchive,
        make: impl FnOnce() -> Result<Engine, E> + Send + 'static,
    ) -> Result<(Self, thread::JoinHandle<()>), E> {
        let (messages, received) = mpsc::channel();
        let (sender, state) = watch::channel(ViewsState::default());
        let (alive, begun) = mpsc::channel::<()>();
        let (report, outcome) = mpsc::channel();
        let slices = Arc::<Slices>::default();
        let shared = Arc::clone(&slices);
        let source_gaps = watch::Sender::new(archive.source.log.clone());
        let overdue_tables = archive.source.overdue.subscribe();
        let run = move || {
            let engine = match make() {
                Ok(engine) => engine,
                Err(error) => {
                    let _ = report.send(Err(error));
                    return;
                }
            };
            let _ = report.send(Ok((CodeOutline::of(&engine), engine.lineage())));
            let views_thread =
                ViewsThread::start(engine, archive, sender, SliceRelations::new(shared));
            drop(alive);
            views_thread.run(&received);
        };
        let thread = thread::Builder::new().name("views".into()).spawn(run);
        let thread = thread.map_err(|error| LogError::Other(error.into()))?;
        let (rust_code, lineage) = outcome.recv().ok().transpose()?.unwrap_or_default();
        // Nothing is sent here. The channel closes when the views are current.
        let _ = begun.recv_timeout(START_TIMEOUT);
        let queue_bytes = Arc::new(Semaphore::new(MAX_WAITING_BYTES));
        let views = Self {
            messages,
            state,
            queue_bytes,
            slices,
            scan_turns: Arc::default(),
            source_gaps,
            overdue_tables,
            first_lineage: lineage.into(),
            rust_code: watch::Sender::new(rust_code),
        };
        Ok((views, thread))
    }

    /// Runs a closure on an engine with all events, which must end with its playhead at the head.
    /// In a long log, this waits until all of it is folded again.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut Engine) -> T + Send + 'static,
    ) -> Result<T, PastError> {
        self.ask(|reply| ViewsMessage::Run(Box::new(|engine| drop(reply.send(engine.map(task))))))
            .await?
    }

    /// Runs a closure that reads the rows at a position or a time. Its engine has the playhead there,
    /// and may lack other events. For a time, the closure also gets what was found there.
    pub(crate) async fn run_at<T: Send + 'static>(
        &self,
        point: PointInTime,
        task: impl FnOnce(&mut Engine, Option<AtTime>) -> T + Send + 'static,
    ) -> Result<T, PastError> {
        self.run_at_in(PastEngine::Shared, point, None, task).await
    }

    /// Does the same with a choice of the engine, and with the view whose digest the closure reads.
    pub(crate) async fn run_at_in<T: Send + 'static>(
        &self,
        engine: PastEngine,
        point: PointInTime,
        view: Option<String>,
        task: impl FnOnce(&mut Engine, Option<AtTime>) -> T + Send + 'static,
    ) -> Result<T, PastError> {
        let mut task = Some(task);
        let once = move |past: PastViews<'_>| task.take().map(|task| task(past.engine, past.at));
        self.take_turns_at(engine, point, view, once).await
    }

    /// Gives a closure turns on the views at a point, until it returns a result.
    async fn take_turns_at<T: Send + 'static>(
        &self,
        engine: PastEngine,
        point: PointInTime,
        view: Option<String>,
        mut turn: impl FnMut(PastViews<'_>) -> Option<T> + Send + 'static,
    ) -> Result<T, PastError> {
        let waiting = Arc::new(());
        let asker = Arc::downgrade(&waiting);
        let found = self.ask(|reply| {
            let mut reply = Some(reply);
            let task: far_past::PastTask = Box::new(move |past| {
                let Some(result) = past.map(&mut turn).transpose() else { return false };
                drop(reply.take().map(|reply| reply.send(result)));
                true
            });
            ViewsMessage::RunAt(PastQuestion { point, engine, view, task, asker })
        });
        found.await?
    }

    /// Runs a closure that reads only the latest rows. This never waits for the log, so the engine
    /// may lack earlier events. To read the past, use [`ViewsHandle::run_at`], and to explain a row
    /// [`ViewsHandle::run`].
    pub(crate) async fn run_on_latest<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut Engine) -> T + Send + 'static,
    ) -> Result<T, NodeStopped> {
        self.run_with_archive(|engine, _| task(engine)).await
    }

    /// Runs a closure that moves the views. Like [`ViewsHandle::run_on_latest`], this never waits for the log.
    /// It fails if the views cannot go on.
    ///
    /// The engine keeps the events after `cursor` for a while. If it has forgotten some, it gets them
    /// back, and the state changes then.
    pub(crate) async fn run_in_past<T: Send + 'static>(
        &self,
        cursor: Option<Position>,
        task: impl FnOnce(&mut RewoundViews<'_>) -> T + Send + 'static,
    ) -> Result<T, NodeStopped> {
        let (reply, receiver) = oneshot::channel();
        let task = Box::new(move |past: &mut RewoundViews<'_>| drop(reply.send(task(past))));
        self.messages.send(ViewsMessage::RunInPast(cursor, task)).map_err(|_| NodeStopped)?;
        receiver.await.map_err(|_| NodeStopped)
    }

    /// Begins to build the views of other definitions. Returns their progress, unless they are built.
    pub(crate) async fn begin_define(
        &self,
        parsed: Arc<ParsedDefinitions>,
    ) -> Result<Result<Option<Progress>, DefineError>, NodeStopped> {
        self.run_with_archive(move |engine, archive| {
            engine.begin_define_or_await(&parsed.views)?;
            archive.source.coming = Some(parsed);
            Ok(engine.building())
        })
        .await
    }

    /// Returns the lineage that some definitions have beside the views in Rust, unless they are invalid.
    pub(crate) async fn lineage_of(&self, parsed: &Arc<ParsedDefinitions>) -> Option<Lineage> {
        let parsed = Arc::clone(parsed);
        let found = self.run_on_latest(move |engine| {
            let mut blank = engine.blank().ok()?;
            blank.define(&parsed.views).ok().map(|()| blank.lineage())
        });
        found.await.ok().flatten()
    }

    /// Replays the log with a draft, while other work goes on. Dropping this future ends the dry run.
    pub(crate) async fn dry_run(
        &self,
        draft: DryRunDraft,
        forecast: ReactionForecast,
    ) -> Result<Result<DryRun, DryRunError>, NodeStopped> {
        self.ask(|reply| ViewsMessage::DryRun(DryRunRequest { draft, forecast, reply })).await
    }

    /// Runs a closure like [`ViewsHandle::run_on_latest`] that also asks about the evicted events.
    pub(crate) async fn run_with_archive<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut Engine, &mut ViewArchive) -> T + Send + 'static,
    ) -> Result<T, NodeStopped> {
        let message = |reply: oneshot::Sender<T>| {
            ViewsMessage::RunOnLatest(Box::new(|engine, archive| {
                drop(reply.send(task(engine, archive)));
            }))
        };
        self.ask(message).await
    }

    /// Sends a message and waits for its reply. Sending the reply fails if the client has hung up.
    async fn ask<T>(
        &self,
        message: impl FnOnce(oneshot::Sender<T>) -> ViewsMessage,
    ) -> Result<T, NodeStopped> {
        let (reply, receiver) = oneshot::channel();
        self.messages.send(message(reply)).map_err(|_| NodeStopped)?;
        receiver.await.map_err(|_| NodeStopped)
    }

    /// Runs a closure like [`ViewsHandle::run_on_latest`], without waiting for it.
    pub(crate) fn run_detached_on_latest(&self, task: impl FnOnce(&mut Engine) + Send + 'static) {
        // If the thread has ended, the node is stopping.
        let _ = self.messages.send(ViewsMessage::RunOnLatest(Box::new(|engine, _| task(engine))));
    }

    /// Waits until the views have folded the commits so far, and any build has taken a step. Returns
    /// false if they cannot go on.
    pub(crate) async fn catch_up(&self) -> bool {
        let mut states = self.states();
        if states.borrow().building.is_some() && states.changed().await.is_err() {
            return false;
        }
        self.run_on_latest(|_| ()).await.is_ok() && self.state.borrow().failure.is_none()
    }

    /// Waits until the views have folded the commits so far, and returns freed memory to the system.
    pub(crate) async fn release_memory(&self) -> Result<(), NodeStopped> {
        self.run_on_latest(|_| views_thread::give_back_memory()).await
    }

    /// Queues a commit to be folded.
    pub(crate) fn fold(&self, commit: &Arc<Commit>) {
        let waiting = commit.last().get().saturating_sub(self.state.borrow().position.get());
        let bytes = u32::try_from(commit.bytes()).unwrap_or(u32::MAX);
        let message = match Arc::clone(&self.queue_bytes).try_acquire_many_owned(bytes) {
            Ok(permit) if waiting <= MAX_WAITING_EVENTS => {
                ViewsMessage::Commit(Arc::clone(commit), permit)
            }
            _ => ViewsMessage::MoreInLog(commit.last()),
        };
        // If the thread has ended, the node is stopping.
        let _ = self.messages.send(message);
    }

    /// Queues the events of the log up to a position. No task runs between them.
    pub(crate) fn fold_log(&self, last: Position) {
        // If the thread has ended, the node is stopping.
        let _ = self.messages.send(ViewsMessage::MoreInLog(last));
    }

    /// Replaces all rows. Later tasks wait until the log is folded again, unless the only change is a
    /// prepared erasure of the streams that have these names now.
    pub(crate) fn rewrite(&self, history: History, head: Position, erased: BTreeSet<String>) {
        // If the thread has ended, the node is stopping.
        let _ = self.messages.send(ViewsMessage::Rewritten { history, head, erased });
    }

    /// Makes the rows stale that these gaps concern, after the commits so far.
    pub(crate) fn set_source_gaps(&self, gaps: LogGaps) {
        // If the thread has ended, the node is stopping.
        let _ = self.messages.send(ViewsMessage::SourceGaps(gaps.clone()));
        self.source_gaps.send_replace(gaps);
    }

    /// Makes the tables stale whose `max_lag` is less than this.
    #[cfg_attr(not(feature = "postgres"), expect(dead_code, reason = "only that feature uses it"))]
    pub(crate) fn set_source_lag(&self, lag: Duration) {
        // If the thread has ended, the node is stopping.
        let _ = self.messages.send(ViewsMessage::SourceLag(lag));
    }

    /// Labels later snapshots with this history.
    pub(crate) fn begin_term(&self, history: History) {
        // If the thread has ended, the node is stopping.
        let _ = self.messages.send(ViewsMessage::Term(history));
    }

    /// Wakes those who wait for a change of the state. New definitions that need no build make none.
    pub(crate) fn note_definitions(&self) {
        // If the thread has ended, the node is stopping.
        let _ = self.messages.send(ViewsMessage::Defined);
    }

    /// Counts the open work of reactions against the budget of the views.
    pub(crate) fn count_reactions(&self, memory: ReactionMemory) {
        // If the thread has ended, the node is stopping.
        let _ = self.messages.send(ViewsMessage::ReactionMemory(memory));
    }

    /// Returns true if the thread is gone.
    pub(crate) fn has_ended(&self) -> bool {
        self.state.has_changed().is_err()
    }

    /// Returns the current progress.
    pub(crate) fn state(&self) -> ViewsState {
        self.state.borrow().clone()
    }

    /// Returns true if a view removes rows by the times of events.
    pub(crate) fn retains_by_time(&self) -> bool {
        self.state.borrow().retains_by_time
    }

    /// Returns a receiver that changes with [`ViewsHandle::state`].
    pub(crate) fn states(&self) -> watch::Receiver<ViewsState> {
        let mut states = self.state.clone();
        // Otherwise the first wait for a change would end at once.
        states.mark_unchanged();
        states
    }
}

#[cfg(test)]
pub(crate) mod tests;
