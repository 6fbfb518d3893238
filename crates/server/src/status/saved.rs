//! The uptime in the log: numbered memos, each with the observations since the one before.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};

use super::{lock, log_failure, now_ms};
use crate::log::memo::UPTIME;
use crate::metrics::{KEPT_MS, Uptime};
use crate::node::Node;
use crate::writer::WriteError;

/// The first pause between two records, and the longest. Memos are never removed, so they are rare.
const PAUSES: [Duration; 2] = [Duration::from_secs(30), Duration::from_mins(5)];

/// The pause between two looks for an outage that has ended.
const LOOK_PAUSE: Duration = Duration::from_secs(1);

/// How long a node that stops waits for its last record.
const STOP_TIME: Duration = Duration::from_secs(1);

/// The most periods of each kind in a record.
const RECORD_PERIODS: usize = 100;

/// The most records that are read at a time. Writes go on in between.
const PAGE_RECORDS: u64 = 32;

/// The records that a node has read or written.
#[derive(Debug, Default)]
pub(super) struct Saved {
    last: u64,
    /// The end of the observations in them.
    until_ms: u64,
}

impl Saved {
    /// Reads the new records, the latest first, as far back as uptime is kept.
    async fn read(&mut self, node: &Node) -> Result<(), WriteError> {
        let last = node.writer.last_memo(UPTIME).await?.map_or(0, |(number, _)| number);
        let now_ms = now_ms();
        if last < self.last {
            *self = Self::default();
        }
        let (mut next, mut is_old) = (last, false);
        while self.last < next && !is_old {
            let before = self.last.max(next.saturating_sub(PAGE_RECORDS));
            let texts =
                node.writer.memos((before + 1..=next).map(|it| UPTIME.name(it)).collect()).await?;
            // The time of a record that cannot be read stays unknown.
            let records = texts.iter().flatten().filter_map(|it| serde_json::from_str(it).ok());
            let records: Vec<Uptime> = records.collect();
            let mut uptime = lock(&node.status.uptime);
            for record in &records {
                uptime.merge(record, now_ms);
                self.until_ms = self.until_ms.max(record.end().min(now_ms));
            }
            is_old = records.iter().all(|record| record.end() < now_ms.saturating_sub(KEPT_MS));
            next = before;
        }
        self.last = last;
        lock(&node.status.uptime).forget_old(now_ms);
        Ok(())
    }

    /// Adds a record, unless another node has just done so, or is the one to do it.
    async fn write(&mut self, node: &Node) -> Result<(), WriteError> {
        self.read(node).await?;
        let record = lock(&node.status.uptime).since(self.until_ms, RECORD_PERIODS);
        if record.end() == 0 || !node.saves_uptime() {
            return Ok(());
        }
        let text = serde_json::to_string(&record).unwrap_or_default();
        if node.writer.add_memos(vec![(UPTIME.name(self.last + 1), text)]).await? {
            (self.last, self.until_ms) = (self.last + 1, record.end());
        }
        Ok(())
    }
}

impl Node {
    /// Reads the uptime of earlier runs, and then saves the new one from time to time and after each outage.
    pub(super) async fn keep_uptime(self: Arc<Self>) {
        log_failure("the uptime", self.status.saved.lock().await.read(&self).await);
        let mut pause = PAUSES[0];
        let mut due = Instant::now() + pause;
        loop {
            sleep(LOOK_PAUSE).await;
            let mut saved = self.status.saved.lock().await;
            if due <= Instant::now() {
                pause = PAUSES[1].min(2 * pause);
                due = Instant::now() + pause;
            } else if !lock(&self.status.uptime).has_recovered_since(saved.until_ms) {
                continue;
            }
            log_failure("the uptime", saved.write(&self).await);
        }
    }

    /// Saves the latest uptime of a node that stops. If that fails, the time is unknown.
    pub(crate) async fn save_uptime(&self) {
        let _ =
            timeout(STOP_TIME, async { self.status.saved.lock().await.write(self).await }).await;
    }
}
