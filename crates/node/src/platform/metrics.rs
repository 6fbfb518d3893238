//! The counters and observations of a running node, for Prometheus and for its status.
//!
//! `requests` counts requests and logs the failed and slow ones, and `write_latency` is a lock-free
//! histogram. `observations` has the facts about availability that the nodes of a cluster merge.

mod observations;
mod requests;
mod write_latency;

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};

pub(crate) use observations::{
    Fact, IntervalSet, Observation, Observations, RETENTION_MS, TimeInterval, TimelineArrival,
    UptimeRecord,
};
pub(crate) use requests::{RequestMetrics, ServedRequest};
pub(crate) use write_latency::{LatencyCounts, WriteLatency};

/// The metrics that are updated when something happens. Others are read for each request.
#[derive(Debug, Clone)]
pub(crate) struct Metrics {
    /// The time that the log took to write each group.
    pub(crate) commits: Histogram,
    pub(crate) events: Counter,
    /// The groups that were decided again, because another node wrote first.
    pub(crate) retries: Counter,
    /// The events of another region that the log could not take.
    pub(crate) left_out: Counter,
    /// The writes of limited senders for which the views had no room.
    pub(crate) unadmitted: Counter,
    pub(crate) followers: Gauge,
    /// 1 if rates are counted in Redis.
    pub(crate) shared_rates: Gauge,
    pub(crate) write_latency: Arc<WriteLatency>,
    /// The other nodes whose views had another digest at the same position.
    pub(crate) differing: Gauge,
    /// The end of the node's certificate in seconds since 1970, or 0.
    pub(crate) certificate_end: Gauge<u64, AtomicU64>,
    pub(crate) requests: Arc<RequestMetrics>,
}

impl Default for Metrics {
    fn default() -> Self {
        let commits = Histogram::new(exponential_buckets(0.000_25, 2.0, 14));
        let [followers, shared_rates] = [Gauge::default(), Gauge::default()];
        Self {
            commits,
            events: Counter::default(),
            retries: Counter::default(),
            left_out: Counter::default(),
            unadmitted: Counter::default(),
            followers,
            shared_rates,
            write_latency: Arc::default(),
            differing: Gauge::default(),
            certificate_end: Gauge::default(),
            requests: Arc::default(),
        }
    }
}

/// Counts a follower until it is dropped.
#[derive(Debug)]
pub(crate) struct FollowerGuard(Gauge);

impl Drop for FollowerGuard {
    fn drop(&mut self) {
        self.0.dec();
    }
}

impl Metrics {
    /// Records a group of events that was written.
    pub(crate) fn committed(&self, events: usize, took: Duration) {
        self.commits.observe(took.as_secs_f64());
        self.events.inc_by(events as u64);
    }

    /// Counts one more follower.
    pub(crate) fn follow(&self) -> FollowerGuard {
        self.followers.inc();
        FollowerGuard(self.followers.clone())
    }
}
