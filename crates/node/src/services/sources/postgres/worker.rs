//! Runs one session after the other, while this node is the one that reads the source.

use std::sync::Arc;
use std::time::{Duration, Instant};

use everview_sync::wire::{MemberRole, SourcePhase, SourceStatus};
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use super::batch::OpenBatch;
use super::database::SourceDatabase;
use super::error::SourceError;
use super::{enums, monitor, session};
use crate::cluster::store::block_on;
use crate::log::LogError;
use crate::platform::logging;
use crate::rules::development;
use crate::services::Services;
use crate::writer::WriteError;

/// How often a node checks whether it is the one that reads.
const ROLE_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The usual backoff after an error, and the longest.
pub(super) const MIN_BACKOFF: Duration = Duration::from_secs(1);
pub(super) const MAX_BACKOFF: Duration = Duration::from_mins(1);

/// The maximum number of bytes of a row, so that its event stays below the 16 MiB that followers read.
const MAX_ROW_BYTES: usize = 15 << 20;

/// Reads the source of a node, until the future is dropped.
pub(crate) async fn run(services: Arc<Services>) {
    let _task_lock = services.source.task_lock.lock().await;
    let monitoring = async {
        let source = services.source.settings.as_ref()?;
        Some(tokio::join!(
            monitor::run(&services, source),
            monitor::report_lag(&services),
            Box::pin(enums::publish(&services))
        ))
    };
    let worker = SourceWorker { services: Arc::clone(&services), max_row_bytes: MAX_ROW_BYTES };
    tokio::join!(monitoring, worker.run());
}

struct SourceWorker {
    services: Arc<Services>,
    max_row_bytes: usize,
}

impl SourceWorker {
    async fn run(mut self) {
        let services = Arc::clone(&self.services);
        let mut tables = services.source.tables.subscribe();
        loop {
            tables.mark_unchanged();
            if !services.source.is_wanted() && !services.node.writer.hold.borrow().is_on() {
                services.source.own.send_replace(None);
                // The sender is a field of the node.
                let _ = tables.changed().await;
                continue;
            }
            self.until_reader_is(true).await;
            services
                .source
                .own
                .send_modify(|own| _ = own.get_or_insert_with(SourceStatus::default));
            let start = Instant::now();
            let error = tokio::select! {
                error = self.session() => error,
                _ = tables.changed() => SourceError::Changed,
                () = self.until_reader_is(false) => continue,
            };
            let backoff = self.take_error(error, start.elapsed()).await;
            let _ = timeout(backoff, tables.changed()).await;
        }
    }

    /// Waits until this node is the first by name of those that take writes, or until it is not.
    async fn until_reader_is(&self, wanted: bool) {
        loop {
            let nodes = self.services.node.report().nodes;
            let writers = nodes.iter().filter(|it| {
                matches!(it.role, MemberRole::Leader | MemberRole::Active) && !it.is_down
            });
            let first = writers.map(|it| &it.node).min();
            let is_reader =
                self.services.node.cluster.is_none() || first == nodes.first().map(|own| &own.node);
            if !is_reader {
                self.services.source.own.send_if_modified(|own| own.take().is_some());
            }
            if is_reader == wanted {
                return;
            }
            sleep(ROLE_POLL_INTERVAL).await;
        }
    }

    /// Runs a session on a thread of its own, since it reads the log. It ends with this future.
    async fn session(&self) -> SourceError {
        let (_alive, dropped) = oneshot::channel::<()>();
        let batch = OpenBatch::open(Arc::clone(&self.services), self.max_row_bytes);
        let thread = tokio::task::spawn_blocking(move || {
            let session = Box::pin(async { session::run(batch.await?).await });
            block_on(async {
                tokio::select! {
                    biased;
                    _ = dropped => Err(SourceError::Changed),
                    ended = session => ended,
                }
            })
        });
        let Err(error) = thread.await.unwrap_or_else(|_| Err(WriteError::Stopped.into()));
        error
    }

    /// Reports the end of a session, and returns the backoff before the next one.
    async fn take_error(&mut self, mut error: SourceError, took: Duration) -> Duration {
        if let SourceError::Write(WriteError::Log(cause)) = &error
            && let LogError::TooLarge { most, .. } = **cause
            && most / 4 < self.max_row_bytes
        {
            self.max_row_bytes = self.max_row_bytes.min(most) / 8 * 7;
            error = SourceError::Changed;
        }
        let problem = (!matches!(error, SourceError::Changed)).then(|| error.to_string());
        // A copy that fails for good must not keep the database busy.
        let is_copy =
            self.services.source.own_status().is_some_and(|it| it.phase == SourcePhase::Copying);
        let backoff = if is_copy && !error.may_pass() { 10 * took } else { MIN_BACKOFF };
        let mut is_new = false;
        self.services.source.report(|status| {
            status.phase =
                if error.may_pass() { SourcePhase::Connecting } else { SourcePhase::Stopped };
            is_new = std::mem::replace(&mut status.problem, problem) != status.problem;
        });
        match error {
            SourceError::Changed => return Duration::ZERO,
            _ if !is_new || !self.services.source.is_wanted() => {}
            // `npx everview dev` sends its module a moment after the start.
            SourceError::NoTables if development::is_on() => {}
            SourceError::NoTables => self.propose().await,
            _ if error.may_pass() => logging::warn!("the source waits: {error}"),
            _ => logging::error!("the source has stopped: {error}"),
        }
        backoff.clamp(MIN_BACKOFF, MAX_BACKOFF)
    }

    async fn propose(&self) {
        let Some(source) = &self.services.source.settings else { return };
        match async { SourceDatabase::connect(source).await?.proposal().await }.await {
            Ok(lines) => {
                logging::warn!(
                    "the definitions name no table. Add what followers may see of these lines:"
                );
                for line in lines {
                    logging::unpaced!(WARN, "{line}");
                }
            }
            Err(error) => logging::warn!("no table is named, and none can be proposed: {error}"),
        }
    }
}
