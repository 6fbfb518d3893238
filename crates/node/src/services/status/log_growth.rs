//! Measures the size and the growth of the log, and estimates how much of it a compaction could drop.

use std::collections::VecDeque;
use std::fs;
use std::sync::Arc;
use std::time::{Duration, Instant};

use everview_core::Position;
use everview_sync::wire::LogStatus;

use super::{lock, millis};
use crate::log::COPY;
use crate::log::metadata::CompactionRecord;
use crate::platform::logging;
use crate::services::Services;
use crate::services::compaction::CompactionError;
use crate::writer::table_of;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The time between two stored sizes, and the longest time over which the growth is reported.
const SIZE_INTERVAL: Duration = Duration::from_mins(1);
const GROWTH_SPAN: Duration = Duration::from_hours(24);

/// A shorter log is not worth an operator's attention.
const MIN_ADVISED_EVENTS: u64 = 20_000;

/// The number of events that an estimate reads. Each stands for one percent of the log.
const SAMPLED_EVENTS: u64 = 100;

/// The measurements since the node's start or the last compaction.
#[derive(Debug, Default)]
pub(super) struct LogGrowth {
    compaction: Option<CompactionRecord>,
    sizes: VecDeque<(Instant, u64)>,
    /// The head of the log at the last estimate.
    sampled_head: u64,
    replaced_percent: Option<u64>,
}

impl LogGrowth {
    /// Records a size. Returns the growth since the oldest stored one, and the time since then.
    fn record(&mut self, now: Instant, bytes: u64) -> (u64, Duration) {
        if self.sizes.back().is_none_or(|(last, _)| SIZE_INTERVAL <= now - *last) {
            self.sizes.retain(|(time, _)| now - *time <= GROWTH_SPAN);
            self.sizes.push_back((now, bytes));
        }
        let (since, first) = self.sizes.front().copied().unwrap_or((now, bytes));
        (bytes.saturating_sub(first), now - since)
    }
}

impl Services {
    /// Measures the log for as long as the node listens.
    pub(super) async fn measure_log(self: Arc<Self>) {
        loop {
            let measure = || async {
                if self.log_status().is_some() {
                    self.update_estimate().await;
                }
            };
            self.node.log_switch.run_repeatable(measure).await;
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Records the size of a log on disk, and returns its status.
    pub(super) fn log_status(&self) -> Option<LogStatus> {
        let mut status = LogStatus::default();
        status.bytes = self.log_bytes()?;
        let compaction = self.node.compaction();
        let mut growth = lock(&self.status.log_growth);
        if growth.compaction != compaction {
            *growth = LogGrowth { compaction, ..LogGrowth::default() };
        }
        let (grown_bytes, measured) = growth.record(Instant::now(), status.bytes);
        status.grown_bytes = grown_bytes;
        status.measured_ms = millis(measured);
        status.replaced_percent = growth.replaced_percent;
        if let Some(compaction) = compaction {
            status.compacted_ms = Some(compaction.time);
            status.compacted_position = compaction.position;
            status.complete_since_ms = compaction.complete_since;
        }
        if let Some(failure) = self.compaction.failure.borrow().as_deref() {
            status.compaction_failure = Some(failure.to_string());
            if let CompactionError::ViewsWouldChange(views)
            | CompactionError::ViewsWouldGainRows(views) = failure
            {
                status.blocking_views = views.iter().map(|view| view.name.clone()).collect();
            }
        }
        Some(status)
    }

    fn log_bytes(&self) -> Option<u64> {
        let mut folder = self.node.folder.clone()?;
        folder.extend(self.node.cluster.as_ref().map(|_| COPY));
        let files = fs::read_dir(folder.join("log")).ok()?;
        Some(files.filter_map(|file| Some(file.ok()?.metadata().ok()?.len())).sum())
    }

    /// Returns a sentence if the log is mostly replaced rows, and no schedule will drop them.
    pub(crate) fn compaction_advice(&self) -> Option<String> {
        let growth = lock(&self.status.log_growth);
        let percent =
            growth.replaced_percent.filter(|_| growth.compaction == self.node.compaction())?;
        let remedy = match self.node.cluster {
            Some(_) => "run `everview compact`",
            None => "start the server with --compact-before",
        };
        Some(format!(
            "about {percent}% of the log's events are replaced rows of tables: to drop them, {remedy}"
        ))
    }

    /// Estimates the replaced rows again whenever the log has grown by a tenth.
    async fn update_estimate(&self) {
        let head = self.node.feed.head().get();
        let sampled_head = lock(&self.status.log_growth).sampled_head;
        let is_wanted = self.source.has_tables()
            && self.compaction.schedule.is_none()
            && self.node.region.is_none();
        if !is_wanted || head < MIN_ADVISED_EVENTS.max(sampled_head + sampled_head / 10) {
            return;
        }
        let percent = self.replaced_percent(head).await.filter(|percent| 50 < *percent);
        let mut growth = lock(&self.status.log_growth);
        growth.sampled_head = head;
        let earlier = std::mem::replace(&mut growth.replaced_percent, percent);
        drop(growth);
        if let Some(advice) = self.compaction_advice().filter(|_| earlier.is_none()) {
            logging::warn!("{advice}");
        }
    }

    /// Samples evenly spaced events. Returns none if the log cannot be read or compacted.
    async fn replaced_percent(&self, head: u64) -> Option<u64> {
        let tables = self.node.parsed_definitions().await.tables.clone();
        if tables.iter().any(|table| table.layout.is_some()) {
            return None;
        }
        let mut replacing = 0;
        for number in 0..SAMPLED_EVENTS {
            let after = Position::new(head * number / SAMPLED_EVENTS);
            let record = self.node.readers.read(after, 1).await.ok()?.pop()?;
            // Each event of a row but its first replaces one other, so no later event has to be looked up.
            replacing +=
                u64::from(1 < record.version && table_of(&record.event().ok()?, &tables).is_some());
        }
        Some(replacing * 100 / SAMPLED_EVENTS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn growth_is_reported_for_the_measured_time_and_at_most_a_day() {
        let start = Instant::now();
        let mut growth = LogGrowth::default();
        for hour in 0..60 {
            let found = growth.record(start + Duration::from_hours(hour), 500 + 10 * hour);

            assert_eq!(found, (10 * hour.min(24), Duration::from_hours(hour.min(24))));
        }
    }
}
