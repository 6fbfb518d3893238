//! Compacts the log of a running node, and switches to the new one.

use std::panic::resume_unwind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use everview_cluster::Lineage;
use everview_core::Position;
use tokio::sync::watch;
use tokio::task::{JoinError, spawn_blocking};
use tokio::time::{sleep, timeout};

use super::compactor::{Compactor, ProgressListener};
use super::{
    CompactionError, CompactionProgress, CompactionReport, CompactionRules, CompactionSchedule,
};
use crate::feed::CommitPublisher;
use crate::log::EventLog;
use crate::log::compaction::{
    NewLog, OldLog, WORK_FOLDER, check_archives, remove_old_archives, remove_unfinished,
    successor_of,
};
use crate::node::{AuditAction, Node};
use crate::platform::logging;
use crate::services::Services;
use crate::views::{NextViews, NodeStopped, ViewsHandle};

/// How often a compaction starts over because it is outdated.
const MAX_STARTS: usize = 3;

/// How often the switch is tried, how long new requests wait for running ones each time, and the backoff in between.
const MAX_SWITCH_ATTEMPTS: usize = 20;
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);
const SWITCH_BACKOFF: Duration = Duration::from_secs(3);

/// The new log catches up until it lacks at most so many events, or for so many rounds. Writes wait for the rest.
const MAX_LAG_EVENTS: u64 = 2_000;
const MAX_CATCH_UP_ROUNDS: usize = 8;

/// The time between two lines about the progress.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

/// The state of a node's compactions.
#[derive(Debug)]
pub(crate) struct CompactionState {
    pub(crate) schedule: Option<CompactionSchedule>,
    /// Why the last compaction has failed, if it has. Dry runs do not count.
    pub(crate) failure: watch::Sender<Option<Arc<CompactionError>>>,
    /// The number of streams that the schedule keeps, since they had rows before a release.
    held_streams: watch::Sender<u64>,
    /// A sentence if a compaction has replaced the node's log.
    replacement: Option<String>,
    running: tokio::sync::Mutex<()>,
}

#[derive(Debug, Clone)]
pub(crate) enum CompactionMode {
    DryRun,
    /// `by` names the operator. Without `archives`, all archives are kept.
    Switch {
        by: Option<String>,
        archives: Option<usize>,
        /// True if no operator has asked for this one.
        is_scheduled: bool,
    },
}

/// A new log that the guard has accepted.
struct PreparedLog {
    compactor: Compactor,
    new: NewLog,
    views: NextViews,
    folder: PathBuf,
    /// The lineage of the old log, which an erasure would change.
    lineage: Lineage,
}

enum SwitchOutcome {
    Switched(CompactionReport),
    /// The switch can be tried again, unless it has failed too often for this reason.
    Postponed(Box<PreparedLog>, CompactionError),
}

impl CompactionState {
    pub(crate) fn new(schedule: Option<CompactionSchedule>, folder: Option<&Path>) -> Self {
        let replacement = folder.and_then(successor_of).map(|successor| {
            format!(
                "this log was compacted, and its successor is in {successor}. Events that are written here do not \
                 reach that one: serve it with --data. To go back to this log for good, delete its file `successor`"
            )
        });
        if let Some(sentence) = &replacement {
            logging::warn!("{sentence}");
        }
        Self {
            schedule,
            failure: watch::Sender::new(None),
            held_streams: watch::Sender::new(0),
            replacement,
            running: tokio::sync::Mutex::default(),
        }
    }

    /// Returns the sentences for operators.
    pub(crate) fn notices(&self) -> Vec<String> {
        let held = Some(*self.held_streams.borrow()).filter(|count| 0 < *count).map(held_notice);
        self.replacement.iter().cloned().chain(held).collect()
    }
}

fn held_notice(count: u64) -> String {
    format!(
        "the compaction schedule keeps streams that have lost their rows by a release, {count} in all. Roll the \
         release back, or confirm it by sending the schedule's options to POST /compactions"
    )
}

impl Services {
    /// Compacts the node's log. Reactions and requests depend on this future, so it must run to its end.
    pub(crate) async fn compact(
        &self,
        rules: &CompactionRules,
        mode: &CompactionMode,
    ) -> Result<CompactionReport, Arc<CompactionError>> {
        let folder = self.node.folder.as_deref().filter(|_| self.node.cluster.is_none());
        let folder = folder.ok_or(CompactionError::NoOwnLog)?;
        if self.node.region.is_some() {
            return Err(CompactionError::TwoRegions.into());
        }
        let _running = self.compaction.running.try_lock().map_err(|_| CompactionError::Running)?;
        let mut result = Err(CompactionError::Outdated);
        for _ in 0..MAX_STARTS {
            result = self.compact_once(rules, mode, folder).await;
            self.remove_leftovers(folder).await;
            if !matches!(result, Err(CompactionError::Outdated)) {
                break;
            }
        }
        let mut result = result.map_err(Arc::new);
        if let CompactionMode::Switch { by, archives, .. } = mode {
            if let Ok(CompactionReport { held_streams, .. }) = result
                && self.compaction.held_streams.send_replace(held_streams) < held_streams
            {
                logging::warn!("{}", held_notice(held_streams));
            }
            // A typo in a request must neither raise an alert nor end one.
            if !result.as_ref().is_err_and(|error| error.is_invalid_option()) {
                self.compaction.failure.send_replace(result.clone().err());
            }
            match &mut result {
                Ok(report) if report.archive.is_none() => {
                    logging::info!("the log has nothing to compact");
                }
                Ok(report) => {
                    self.record_switch(report, by.clone()).await;
                    limit_archives(folder, *archives, report).await;
                }
                Err(error) => logging::warn!("the log is not compacted: {error}"),
            }
        }
        result
    }

    async fn compact_once(
        &self,
        rules: &CompactionRules,
        mode: &CompactionMode,
        folder: &Path,
    ) -> Result<CompactionReport, CompactionError> {
        check_archives(folder).map_err(CompactionError::Archives)?;
        // This saves the cursors of the reactions, up to which events may be dropped.
        drop(self.reactions.suspend().await);
        let lineage = self.node.feed.history().lineage();
        let old = OldLog::in_folder(folder, self.node.keys.clone())?;
        let listener = progress_listener(Arc::clone(&self.node), lineage);
        let mut compactor =
            Compactor::new(old, rules.clone(), self.node.parsed_definitions().await, listener)?;
        let views = self.node.views.clone();
        let folder = folder.to_owned();
        let is_scheduled = matches!(mode, CompactionMode::Switch { is_scheduled: true, .. });
        // An operator confirms a release only by dropping what the schedule would drop.
        let scheduled = self.compaction.schedule.as_ref().map_or(&[][..], |it| &it.rules.drop);
        compactor.confirms_version = !is_scheduled
            && !scheduled.is_empty()
            && scheduled.iter().all(|it| rules.drop.contains(it));
        let (report, prepared) = blocking(move || {
            let work = folder.join(WORK_FOLDER);
            remove_unfinished(&folder)?;
            let (mut plan, mut survey) = compactor.plan(&views)?;
            if is_scheduled && 0 < plan.dropped_stream_count() {
                compactor.held = compactor.streams_of_earlier_views(&views, survey.head, &work)?;
                compactor.held.retain(|stream| !survey.in_use.contains(stream));
                compactor.confirms_version = compactor.held.is_empty();
                if !compactor.confirms_version {
                    (plan, survey) = compactor.plan(&views)?;
                }
            }
            // A switch would make all followers load again for nothing.
            if plan.dropped_events() == 0 {
                return Ok((compactor.report, None));
            }
            let new = compactor.write(plan, survey.head, &work)?;
            let next = NextViews::begin(&views, &new.log, &work, Position::START)?;
            let mut prepared = PreparedLog { compactor, new, views: next, folder, lineage };
            prepared.compactor.fold(&prepared.views, prepared.new.log.head())?;
            prepared.catch_up_and_guard(&views)?;
            Ok((prepared.compactor.report.clone(), Some(prepared)))
        })
        .await?;
        match (prepared, mode) {
            (Some(prepared), CompactionMode::Switch { .. }) => self.switch(prepared.into()).await,
            _ => Ok(report),
        }
    }

    async fn switch(
        &self,
        mut prepared: Box<PreparedLog>,
    ) -> Result<CompactionReport, CompactionError> {
        let mut attempts = 1;
        loop {
            prepared = match self.try_switch(prepared).await? {
                SwitchOutcome::Switched(report) => return Ok(report),
                SwitchOutcome::Postponed(_, reason) if attempts == MAX_SWITCH_ATTEMPTS => {
                    return Err(reason);
                }
                SwitchOutcome::Postponed(prepared, _) => prepared,
            };
            attempts += 1;
            sleep(SWITCH_BACKOFF).await;
        }
    }

    async fn try_switch(
        &self,
        prepared: Box<PreparedLog>,
    ) -> Result<SwitchOutcome, CompactionError> {
        let node = &self.node;
        let prepared = self.catch_up(prepared).await?;
        let _reactions = self.reactions.suspend().await;
        // A slow receiver may have held that up.
        let prepared = self.catch_up(prepared).await?;
        // All three may be held by something that waits for the reactions, so there is one timeout for them all.
        let locks = timeout(DRAIN_TIMEOUT, async {
            let requests = node.log_switch.exclude_requests().await;
            let definitions = node.definitions().await;
            let changes = node.exclude_erasures_and_releases().await;
            (definitions, (requests, changes, self.reactions.lock_journal().await))
        });
        let Ok((definitions, _locks)) = locks.await else {
            return Ok(SwitchOutcome::Postponed(prepared, CompactionError::Busy));
        };
        if definitions != prepared.compactor.definitions.text {
            return Err(CompactionError::Outdated);
        }
        let own = Arc::clone(node);
        let outcome =
            node.writer.replace_log(move |log, publisher| prepared.switch(&own, log, publisher));
        let outcome = outcome.await.map_err(|_| CompactionError::Stopped)??;
        if matches!(outcome, SwitchOutcome::Switched(_)) {
            self.source.restart();
            // This also waits for the views, before any request does.
            node.refresh_heartbeat().await;
        }
        Ok(outcome)
    }

    /// Adds the events that have come meanwhile.
    async fn catch_up(
        &self,
        mut prepared: Box<PreparedLog>,
    ) -> Result<Box<PreparedLog>, CompactionError> {
        let views = self.node.views.clone();
        blocking(move || prepared.catch_up_and_guard(&views).map(|()| prepared)).await
    }

    async fn remove_leftovers(&self, folder: &Path) {
        // The views thread has closed the files of the next views once it responds, or has stopped.
        let (Ok(()) | Err(NodeStopped)) = self.node.views.release_memory().await;
        let folder = folder.to_owned();
        if let Err(error) = blocking(move || Ok(remove_unfinished(&folder)?)).await {
            logging::warn!("the files of a compaction stay until the next start: {error}");
        }
    }

    async fn record_switch(&self, report: &CompactionReport, by: Option<String>) {
        let CompactionReport { kept_events, dropped_events, changed_views, archive, .. } =
            report.clone();
        logging::info!(kept_events, dropped_events, archive, "the log is compacted");
        self.node
            .audit
            .record(&AuditAction::LogCompacted { by, dropped_events, changed_views })
            .await;
    }
}

impl PreparedLog {
    /// Copies and folds the events that the serving views have got meanwhile, and compares the views after them.
    fn catch_up_and_guard(&mut self, serving: &ViewsHandle) -> Result<(), CompactionError> {
        let Self { compactor, new, views, .. } = self;
        for _ in 0..MAX_CATCH_UP_ROUNDS {
            let head = serving.state().position;
            if head.get() <= new.copied.get() + MAX_LAG_EVENTS {
                break;
            }
            compactor.copy(new, head)?;
            compactor.fold(views, new.log.head())?;
        }
        // The serving views keep only their latest events, and have to go back to the end of the copy.
        for _ in 0..MAX_CATCH_UP_ROUNDS {
            compactor.copy(new, serving.state().position.max(new.copied))?;
            if compactor.guard(new, views)? {
                return Ok(());
            }
        }
        Err(CompactionError::Busy)
    }

    /// Completes the new log, and puts it in place. This runs on the writer's thread.
    fn switch(
        self: Box<Self>,
        node: &Node,
        log: &mut dyn EventLog,
        publisher: &mut CommitPublisher,
    ) -> Result<SwitchOutcome, CompactionError> {
        let log = log.as_sqlite().ok_or(CompactionError::NoOwnLog)?;
        if log.history().lineage() != self.lineage {
            return Err(CompactionError::Outdated);
        }
        if self.compactor.is_in_transaction()? {
            return Ok(SwitchOutcome::Postponed(self, CompactionError::OpenTransaction));
        }
        // After a failure of the disk, this also removes a group from the file that was never acknowledged.
        log.can_append()?;
        let Self { mut compactor, mut new, views, folder, .. } = *self;
        compactor.copy(&mut new, log.head())?;
        if !compactor.guard(&new, &views)? {
            return Err(CompactionError::Outdated);
        }
        let record = compactor.finish(&mut new)?;
        let Compactor { old, report, .. } = compactor;
        drop(old);
        let views = views.pause().ok_or(CompactionError::Outdated)?;
        let archive = log.switch_to(new, &folder, |log| {
            node.log_switch.compaction.send_replace(Some(record));
            publisher.replaced(log);
        })?;
        views.switch(log.history().clone(), log.head());
        Ok(SwitchOutcome::Switched(CompactionReport {
            archive: Some(archive.display().to_string()),
            ..report
        }))
    }
}

async fn limit_archives(folder: &Path, archives: Option<usize>, report: &mut CompactionReport) {
    let Some(kept) = archives else { return };
    let folder = folder.to_owned();
    match blocking(move || Ok(remove_old_archives(&folder, kept)?)).await {
        Ok(()) if kept == 0 => report.archive = None,
        Ok(()) => {}
        Err(error) => logging::warn!("old archives cannot be removed: {error}"),
    }
}

/// Returns a listener that logs the progress now and then. It ends the compaction at a stop, and after an erasure,
/// whose data must not stay in the snapshots of the new log.
fn progress_listener(node: Arc<Node>, lineage: Lineage) -> ProgressListener {
    let mut logged = Instant::now();
    Box::new(move |CompactionProgress { unit, done, total }| {
        if PROGRESS_INTERVAL <= logged.elapsed() {
            logged = Instant::now();
            logging::unpaced!(INFO, "the log is being compacted: {done} of {total} {unit}");
        }
        if node.is_stopping() {
            return Err(CompactionError::Stopped);
        }
        if node.feed.history().lineage() == lineage {
            Ok(())
        } else {
            Err(CompactionError::Outdated)
        }
    })
}

async fn blocking<T: Send + 'static>(
    task: impl FnOnce() -> Result<T, CompactionError> + Send + 'static,
) -> Result<T, CompactionError> {
    match spawn_blocking(task).await.map_err(JoinError::try_into_panic) {
        Ok(result) => result,
        Err(Ok(panic)) => resume_unwind(panic),
        Err(Err(_)) => Err(CompactionError::Stopped),
    }
}
