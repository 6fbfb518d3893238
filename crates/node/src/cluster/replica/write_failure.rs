//! Records why a node takes no writes, and finds out when it does again.

use std::time::{Duration, Instant};

use tokio::sync::watch;

use super::Replica;
use crate::cluster::entry::EntryChange;
use crate::log::LogError;
use crate::platform::logging;
use crate::platform::logging::printable;

/// The time without an error after which the store is tried again, or the failure is over.
const QUIET_PERIOD: Duration = Duration::from_secs(1);

/// The free bytes that are enough for a full store, even if it refused more.
const ROOM: usize = 64 << 10;

/// The maximum number of lines about one failure.
const MAX_LINES: usize = 8;

/// The errors of a node's shared log.
#[derive(Default)]
pub(crate) struct WriteFailures {
    /// The reason why the node is not ready.
    pub(crate) reason: watch::Sender<Option<String>>,
    /// The time of the latest error.
    latest: Option<Instant>,
    /// The lines that were written since the failure began.
    lines: Vec<String>,
    /// The bytes that the store has to take before the node is ready. Answering reads is not enough.
    probe_bytes: Option<usize>,
    /// The store's limit for an entry, once it is known.
    limit: Option<usize>,
}

impl WriteFailures {
    /// Records an error.
    pub(crate) fn fail(&mut self, error: &LogError) {
        let line = printable(&error.to_string());
        if self.lines.len() < MAX_LINES && !self.lines.contains(&line) {
            logging::error!("{line}");
            self.lines.push(line.clone());
        }
        self.reason.send_replace(Some(line));
        self.latest = Some(Instant::now());
    }

    /// Records that the node has kept up with the log.
    pub(crate) fn pass(&mut self) {
        if self.probe_bytes.is_none() {
            self.reason.send_replace(None);
            if self.latest.take_if(|latest| QUIET_PERIOD <= latest.elapsed()).is_some() {
                logging::info!("the shared log works again");
                self.lines.clear();
            }
        }
    }

    /// Records the store's response to an entry of so many bytes.
    pub(super) fn record_append(&mut self, bytes: usize, outcome: &Result<bool, LogError>) {
        match outcome {
            // If another entry came first, the store has taken that.
            Ok(_) => self.probe_bytes = None,
            Err(LogError::TooLarge { most, .. }) => {
                self.probe_bytes = self.probe_bytes.map(|_| 0);
                if self.limit.replace(*most) != Some(*most) {
                    logging::warn!("the shared log refuses writes of more than {most} bytes");
                }
            }
            Err(error) => {
                let is_full = matches!(error, LogError::Refused(_));
                self.probe_bytes = Some(if is_full { bytes.min(ROOM) } else { 0 });
                self.fail(error);
            }
        }
    }
}

impl Replica {
    /// Asks the store whether it holds up all writes, if there is a reason to ask.
    pub(super) fn look_for_blockage(&mut self) -> Result<(), LogError> {
        if self.cluster.members().suspects_blockage(Instant::now()) {
            let blocked = self.store.call(async |store| store.blocked_writes().await)?;
            self.cluster.members().blockage.report(blocked, Instant::now());
        }
        Ok(())
    }

    /// Sends an entry without effect to a store that has not taken the last one. Clients do not
    /// find out whether it does by now, since they may wait for `/readyz`.
    pub(crate) fn try_store(&mut self) {
        let is_due =
            self.write_failures.latest.is_some_and(|latest| QUIET_PERIOD <= latest.elapsed());
        if let Some(bytes) = self.write_failures.probe_bytes.filter(|_| is_due) {
            let blank = |bytes| self.entry(EntryChange::Incident(" ".repeat(bytes)));
            let blank = blank(bytes).or_else(|_| blank(0));
            // An error of the store is recorded, and fails no request.
            let _ = blank.and_then(|blank| self.send(&blank));
        }
    }
}
