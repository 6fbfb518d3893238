//! Copies pages from the write-ahead log to the file, on a thread beside the writer.
//!
//! The write-ahead log begins anew only when all of it is copied, which a busy writer does not let
//! happen. So the writer copies the rest itself when there are [`MAX_PAGES`].

use std::path::{Path, PathBuf};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use rusqlite::Connection;
use rusqlite::config::DbConfig;

use super::file;

/// The pages in the write-ahead log from which the writer copies them: 32 MB. A start reads them.
pub(super) const MAX_PAGES: i64 = 8_000;

/// The fewest pages that the thread copies.
const MIN_PAGES: i64 = 1_000;

/// The pause between two counts of the pages. Counting after each single write would slow it down.
const COUNT_INTERVAL: Duration = Duration::from_millis(10);

/// How long a log that is closed waits for those who read its write-ahead log.
const READER_TIMEOUT: Duration = Duration::from_secs(1);

/// The thread. It starts when it is first needed, and ends when this is dropped.
#[derive(Debug)]
pub(super) struct Checkpointer {
    file: PathBuf,
    counted: Option<Instant>,
    thread: Option<(SyncSender<()>, JoinHandle<()>)>,
}

impl Checkpointer {
    pub(super) fn new(file: &Path) -> Self {
        Self { file: file.into(), counted: None, thread: None }
    }

    /// Has the pages copied if there are enough. Errors are ignored, as SQLite does for its own
    /// checkpoints: the pages stay in the write-ahead log, and the writer tries again.
    pub(super) fn after_commit(&mut self, connection: &Connection) {
        if self.counted.is_some_and(|counted| counted.elapsed() < COUNT_INTERVAL) {
            return;
        }
        self.counted = Some(Instant::now());
        let count = "PRAGMA wal_checkpoint(noop)";
        let pages = connection.query_row(count, [], |row| Ok((row.get(1)?, row.get(2)?)));
        let is_due = |(all, copied): (i64, i64)| (copied + MIN_PAGES..MAX_PAGES).contains(&all);
        if !pages.is_ok_and(is_due) {
            return;
        }
        if let Some((wake, _)) = &self.thread {
            // This fails if the thread is still copying.
            let _ = wake.try_send(());
            return;
        }
        let Ok(connection) = file::open_to_checkpoint(&self.file) else { return };
        let (wake, woken) = sync_channel(0);
        let run = move || {
            for () in [()].into_iter().chain(woken) {
                let _ = connection.query_row("PRAGMA wal_checkpoint(passive)", [], |_| Ok(()));
            }
        };
        let thread = thread::Builder::new().name("checkpointer".into()).spawn(run);
        self.thread = thread.ok().map(|thread| (wake, thread));
    }

    /// Copies all pages when the log is closed. In the file, a damaged page costs only its own
    /// events; in the write-ahead log, all later ones too. If this fails, the pages stay there.
    pub(super) fn finish(&mut self, connection: &Connection) {
        self.stop();
        // Lookups may have left a transaction open.
        let _ = connection.execute_batch("ROLLBACK");
        let _ = connection.busy_timeout(READER_TIMEOUT);
        let _ = connection.query_row("PRAGMA wal_checkpoint(truncate)", [], |_| Ok(()));
        // This keeps SQLite's other files, which a start on a full disk might fail to create.
        let _ = connection.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true);
    }

    fn stop(&mut self) {
        if let Some((wake, thread)) = self.thread.take() {
            drop(wake);
            let _ = thread.join();
        }
    }
}

impl Drop for Checkpointer {
    fn drop(&mut self) {
        self.stop();
    }
}
