//! Compacts a node's log at regular times.

use std::sync::Arc;
use std::time::Duration;

use super::{CompactionCut, CompactionMode, CompactionRules};
use crate::platform::clock;
use crate::services::Services;

/// The least time from a start to the first compaction, unless the interval is shorter. Clients reconnect meanwhile.
const START_DELAY: Duration = Duration::from_mins(1);

/// Regular compactions of a node's own log, for `Server::compaction`.
///
/// ```
/// use std::time::Duration;
/// use everview::server::CompactionSchedule;
///
/// let ninety_days = Duration::from_hours(90 * 24);
/// let schedule = CompactionSchedule::new(ninety_days).drop_streams("ticket-*").archives(2);
/// ```
#[derive(Debug, Clone)]
#[must_use]
pub struct CompactionSchedule {
    pub(crate) rules: CompactionRules,
    interval: Duration,
    archives: Option<usize>,
}

impl CompactionSchedule {
    /// Creates a daily schedule that drops the replaced rows of a source's tables once they have this age.
    pub fn new(age: Duration) -> Self {
        let rules =
            CompactionRules { before: Some(CompactionCut::Age(age)), ..CompactionRules::default() };
        Self { rules, interval: Duration::from_hours(24), archives: None }
    }

    /// Sets the time between two compactions. It is at least a second.
    pub fn every(mut self, interval: Duration) -> Self {
        self.interval = interval.max(Duration::from_secs(1));
        self
    }

    /// Also drops the streams with this name, which may end with `*`, if all their events have the age and they have
    /// no row in a view that is keyed by `subject`.
    pub fn drop_streams(mut self, pattern: impl Into<String>) -> Self {
        self.rules.drop.push(pattern.into());
        self
    }

    /// Keeps the streams that a `SELECT` names, in place of those that have a row.
    pub fn keep(mut self, query: impl Into<String>) -> Self {
        self.rules.keep = Some(query.into());
        self
    }

    /// Lets a view change. A compaction that would change any other view is refused.
    pub fn may_change(mut self, view: impl Into<String>) -> Self {
        self.rules.may_change.push(view.into());
        self
    }

    /// Deletes all but so many of the old logs. Without this, all are kept.
    pub const fn archives(mut self, count: usize) -> Self {
        self.archives = Some(count);
        self
    }
}

impl Services {
    /// Follows the node's schedule, if it has one.
    pub(crate) async fn compact_regularly(self: Arc<Self>) {
        let Some(CompactionSchedule { rules, interval, archives }) = &self.compaction.schedule
        else {
            return;
        };
        // The log knows its last compaction, so frequent restarts neither repeat nor prevent one.
        let elapsed = self.node.compaction().map_or(*interval, |last| {
            Duration::from_millis(
                clock::now().millis().saturating_sub(last.time).max(0).unsigned_abs(),
            )
        });
        tokio::time::sleep(interval.saturating_sub(elapsed).max(START_DELAY.min(*interval))).await;
        loop {
            let mode = CompactionMode::Switch { by: None, archives: *archives, is_scheduled: true };
            // Unlike a request, a schedule has nobody who would see that its options are wrong.
            if let Err(error) = self.compact(rules, &mode).await
                && error.is_invalid_option()
            {
                self.compaction.failure.send_replace(Some(error));
            }
            tokio::time::sleep(*interval).await;
        }
    }
}
