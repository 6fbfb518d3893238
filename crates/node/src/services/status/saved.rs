//! Saves observations in the log, as numbered metadata records, and reads those that other nodes
//! have saved.
//!
//! Only one node writes them, since the first write of any other node would begin a term and so
//! end all connections. The others send it their news by gossip.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};

use super::observer::SAMPLE_INTERVAL;
use super::recorder::no_writes;
use super::{MAX_GAP_MS, lock, log_failure, now_ms};
use crate::log::metadata::UPTIME;
use crate::platform::metrics::{
    Fact, Observation, Observations, RETENTION_MS, TimeInterval, UptimeRecord,
};
use crate::services::Services;
use crate::writer::WriteError;

/// The first interval between two records without news, and the longest. Metadata records are never
/// removed, so they are rare.
const MIN_SAVE_INTERVAL: Duration = Duration::from_secs(30);
const MAX_SAVE_INTERVAL: Duration = Duration::from_mins(5);

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// How long a node that stops waits for its last record.
const STOP_TIMEOUT: Duration = Duration::from_secs(1);

/// The maximum number of observations in a record.
const MAX_RECORD_OBSERVATIONS: usize = 100;

/// The maximum number of records that are read at a time. Writes go on in between.
const PAGE_RECORDS: u64 = 32;

/// The number of the latest times of accepted writes that a node passes on, saved or not.
const LATEST_UP: usize = 4;

/// The observations that a node knows, and the part of them that is in the log.
#[derive(Debug, Default)]
pub(super) struct KnownObservations {
    pub(super) all: Observations,
    saved: Observations,
}

impl KnownObservations {
    /// Returns the observations that the log lacks, the news first.
    pub(super) fn unsaved(&self, now_ms: u64) -> Vec<Observation> {
        let mut unsaved = self.all.missing_in(&self.saved);
        unsaved.sort_by_key(|observation| !self.is_news(observation, now_ms));
        unsaved
    }

    /// Returns the facts that have begun or ended without the log knowing it.
    pub(super) fn news(&self, now_ms: u64) -> Vec<Observation> {
        let mut news = self.all.missing_in(&self.saved);
        news.retain(|observation| self.is_news(observation, now_ms));
        news
    }

    fn is_news(&self, Observation { fact, interval }: &Observation, now_ms: u64) -> bool {
        let saved = self.saved.of(fact);
        let saved_ms =
            saved.overlapping(*interval).last().map_or(interval.to_ms, |last| last.to_ms);
        let has_ended = interval.to_ms + 2 * MAX_GAP_MS < now_ms;
        has_ended || !saved.covers(TimeInterval::new(interval.from_ms, saved_ms))
    }

    pub(super) fn latest_up(&self) -> impl Iterator<Item = Observation> {
        let latest = self.all.of(&Fact::Up).all().iter().rev().take(LATEST_UP);
        latest.map(|&interval| Observation { fact: Fact::Up, interval })
    }

    fn merge_saved(&mut self, record: &UptimeRecord, now_ms: u64) {
        self.all.merge(record, now_ms);
        self.saved.merge(record, u64::MAX);
    }

    fn forget_old(&mut self, now_ms: u64) {
        let horizon_ms = self.all.horizon_at(now_ms);
        self.all.forget_before(horizon_ms);
        self.saved.forget_before(horizon_ms);
    }

    /// Records that nothing proves accepted writes between the last such proof and a start.
    pub(super) fn add_downtime_before(&mut self, started_ms: u64) {
        let earlier = self.all.of(&Fact::Up).overlapping(TimeInterval::new(0, started_ms));
        if let Some(&last) = earlier.last() {
            self.all.add(no_writes(), TimeInterval::new(last.to_ms, started_ms));
        }
    }
}

/// The number of the last record that a node has read or written.
#[derive(Debug, Default)]
pub(super) struct RecordCursor(u64);

impl RecordCursor {
    /// Reads the new records, the latest first, as far back as observations are retained.
    async fn read(&mut self, services: &Services) -> Result<(), WriteError> {
        let last =
            services.node.writer.last_metadata(UPTIME).await?.map_or(0, |(number, _)| number);
        let now_ms = now_ms();
        if services.status.has_new_timeline.swap(false, Ordering::Relaxed) || last < self.0 {
            // The store may have lost its end, so this node may be the only one with those observations.
            self.0 = 0;
            lock(&services.status.observations).saved = Observations::default();
        }
        let mut next = last;
        while self.0 < next {
            let before = self.0.max(next.saturating_sub(PAGE_RECORDS));
            let texts = services
                .node
                .writer
                .metadata_records((before + 1..=next).map(|it| UPTIME.name(it)).collect())
                .await?;
            // The time of a record that cannot be read stays unknown.
            let records = texts.iter().flatten().filter_map(|it| serde_json::from_str(it).ok());
            let records: Vec<UptimeRecord> = records.collect();
            let mut known = lock(&services.status.observations);
            for record in &records {
                known.merge_saved(record, now_ms);
            }
            if records.iter().all(|record| record.end_ms() < now_ms.checked_sub(RETENTION_MS)) {
                break;
            }
            next = before;
        }
        self.0 = last;
        Ok(())
    }

    /// Adds a record, unless another node has just done so, or is the one to do it.
    async fn write(&mut self, services: &Services) -> Result<(), WriteError> {
        self.read(services).await?;
        let unsaved = lock(&services.status.observations).unsaved(now_ms());
        if unsaved.is_empty() || !services.saves_uptime() {
            return Ok(());
        }
        let record: UptimeRecord = unsaved.into_iter().take(MAX_RECORD_OBSERVATIONS).collect();
        let text = serde_json::json!(record).to_string();
        if services.node.writer.add_metadata_records(vec![(UPTIME.name(self.0 + 1), text)]).await? {
            self.0 += 1;
            lock(&services.status.observations).merge_saved(&record, now_ms());
        }
        Ok(())
    }
}

impl Services {
    /// Reads the observations in the log, and from then on keeps the log and this node up to date.
    pub(super) async fn sync_observations(self: Arc<Self>, started_ms: u64) {
        let status = &self.status;
        log_failure("the uptime", status.record_cursor.lock().await.read(&self).await);
        lock(&status.observations).add_downtime_before(started_ms);
        status.has_observations.send_replace(true);
        // A single node has nobody to tell, and its file holds the news until they fill a record.
        let max_waiting_news =
            if self.node.cluster.is_some() { 0 } else { MAX_RECORD_OBSERVATIONS };
        let mut interval = MIN_SAVE_INTERVAL;
        let mut saved_at = Instant::now();
        loop {
            lock(&status.observations).forget_old(now_ms());
            sleep(POLL_INTERVAL).await;
            let mut cursor = status.record_cursor.lock().await;
            if self.node.cluster.is_some() {
                log_failure("the uptime", cursor.read(&self).await);
            }
            if max_waiting_news < lock(&status.observations).news(now_ms()).len() {
                interval = MIN_SAVE_INTERVAL;
            } else if interval <= saved_at.elapsed() {
                interval = MAX_SAVE_INTERVAL.min(2 * interval);
            } else {
                continue;
            }
            saved_at = Instant::now();
            log_failure("the uptime", cursor.write(&self).await);
        }
    }

    /// Sends the news to the node that saves them, unless that is this one.
    async fn gossip_news(&self) {
        let Some(cluster) = self.node.cluster.as_ref().filter(|_| !self.saves_uptime()) else {
            return;
        };
        let is_urgent = &self.status.has_urgent_news;
        is_urgent.store(true, Ordering::Relaxed);
        while is_urgent.load(Ordering::Relaxed) || cluster.members().unsent.is_some() {
            sleep(SAMPLE_INTERVAL / 4).await;
        }
        // Gossip is not acknowledged.
        sleep(SAMPLE_INTERVAL).await;
    }

    /// Records that the node shuts down. If the log does not take that in time, the node's file has it.
    pub(crate) async fn record_shutdown(&self) {
        let node = self.observed_name();
        let is_ephemeral =
            self.node.cluster.as_ref().is_some_and(|it| it.members().own.is_ephemeral);
        let left = is_ephemeral.then(|| Fact::Left { node: node.clone() });
        for fact in left.into_iter().chain([Fact::Stopped { node }]) {
            lock(&self.status.observations).all.add(fact, TimeInterval::at(now_ms()));
        }
        let saving = async {
            tokio::join!(self.write_uptime_file(true), self.gossip_news());
            self.status.record_cursor.lock().await.write(self).await
        };
        if let Ok(saved) = timeout(STOP_TIMEOUT, saving).await {
            log_failure("the uptime", saved);
        }
    }
}
