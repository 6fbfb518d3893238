//! The file `uptime` of a data folder, with the observations that are not in the log yet.
//!
//! A node cannot record its own death, so it overwrites this file four times a second. At the next
//! start, the file says until when the node ran. The log cannot serve for that: it never drops a
//! metadata record, and it may be the very part that is down.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{lock, now_ms};
use crate::platform::logging;
use crate::platform::metrics::{Fact, TimeInterval, UptimeRecord};
use crate::platform::os::for_owner;
use crate::services::Services;

const NAME: &str = "uptime";

const WRITE_INTERVAL: Duration = Duration::from_millis(250);

/// One of so many writes is synced, which bounds what a power cut can take.
const WRITES_PER_SYNC: usize = 4;

const MAX_OBSERVATIONS: usize = 1_000;
const MAX_BYTES: u64 = 4 << 20;

/// The first line of the file. The rest is left over from longer lines.
#[derive(Debug, Serialize, Deserialize)]
struct UptimeFile {
    node: String,
    written_ms: u64,
    #[serde(flatten)]
    record: UptimeRecord,
}

impl UptimeFile {
    fn read(path: &Path) -> io::Result<Self> {
        let mut line = String::new();
        BufReader::new(File::open(path)?.take(MAX_BYTES)).read_line(&mut line)?;
        Ok(serde_json::from_str(&line)?)
    }

    /// Writes in place, since a full disk has no room for a second file.
    fn write(&self, path: &Path, is_synced: bool) -> io::Result<()> {
        let line = serde_json::to_string(self)? + "\n";
        let mut file = for_owner().write(true).create(true).truncate(false).open(path)?;
        file.write_all(line.as_bytes())?;
        if is_synced { file.sync_data() } else { Ok(()) }
    }
}

/// The right to write the file. It has no path until the file of the previous run is read.
#[derive(Debug, Default)]
pub(super) struct UptimeFileWriter {
    path: Option<PathBuf>,
    has_failed: bool,
}

impl Services {
    /// Takes in the observations of the previous run, and records the time since then.
    pub(super) async fn read_uptime_file(&self, started_ms: u64) {
        let Some(path) = self.node.folder.as_ref().map(|folder| folder.join(NAME)) else { return };
        match UptimeFile::read(&path) {
            Ok(UptimeFile { node, written_ms, record }) => {
                let mut known = lock(&self.status.observations);
                known.all.merge(&record, started_ms);
                known.add_downtime_before(started_ms);
                // A folder that was copied from another node says nothing about that node's end.
                if node == self.observed_name() {
                    known
                        .all
                        .add(Fact::NotRunning { node }, TimeInterval::new(written_ms, started_ms));
                }
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => logging::warn!(
                "{} cannot be read, so it is unknown when the last run ended: {error}",
                path.display()
            ),
        }
        self.status.uptime_file.lock().await.path = Some(path);
    }

    pub(super) async fn keep_uptime_file(self: Arc<Self>) {
        for count in (1..=WRITES_PER_SYNC).cycle() {
            tokio::time::sleep(WRITE_INTERVAL).await;
            self.write_uptime_file(count == WRITES_PER_SYNC).await;
        }
    }

    pub(super) async fn write_uptime_file(&self, is_synced: bool) {
        let mut writer = self.status.uptime_file.lock().await;
        let Some(path) = writer.path.clone() else { return };
        let written_ms = now_ms();
        let record = {
            let known = lock(&self.status.observations);
            known.latest_up().chain(known.unsaved(written_ms)).take(MAX_OBSERVATIONS).collect()
        };
        let file = UptimeFile { node: self.observed_name(), written_ms, record };
        let writing = tokio::task::spawn_blocking(move || file.write(&path, is_synced));
        let Ok(result) = writing.await else { return };
        if let Err(error) = &result
            && !writer.has_failed
        {
            logging::warn!("the file `{NAME}` in the data folder cannot be written: {error}");
        }
        writer.has_failed = result.is_err();
    }
}
