//! The metrics of a node, for Prometheus.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::{Registry, Unit};

use crate::node::Node;
use crate::status::AnswerTimes;
use crate::views::ViewsState;

/// How long the metrics wait for views that are busy.
const VIEWS_TIMEOUT: Duration = Duration::from_millis(250);

/// The metrics that are updated when something happens. Others are read for each request.
#[derive(Debug, Clone)]
pub(crate) struct Metrics {
    /// The time that the log took to write each group.
    commits: Histogram,
    pub(crate) events: Counter,
    /// The groups that were decided again, because another node wrote first.
    pub(crate) retries: Counter,
    /// The events of another region that the log could not take.
    pub(crate) left_out: Counter,
    pub(crate) followers: Gauge,
    /// 1 if rates are counted in Redis.
    pub(crate) shared_rates: Gauge,
    pub(crate) answers: Arc<AnswerTimes>,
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
            followers,
            shared_rates,
            answers: Arc::default(),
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

/// Returns all metrics in the `OpenMetrics` format.
pub(crate) async fn text(node: &Arc<Node>) -> String {
    // The state includes all answered writes once the views get to this, unless they are busy.
    let _ = tokio::time::timeout(VIEWS_TIMEOUT, node.views.run_on_latest(|_| ())).await;
    let ViewsState { position, quarantined, failed, .. } = node.views.state();
    let position = position.get();
    let head = node.feed.head().get();
    let Metrics { commits, events, retries, left_out, followers, shared_rates, .. } =
        node.metrics.clone();
    let mut registry = Registry::with_prefix("everview");
    registry.register_with_unit(
        "commit",
        "Time to write a group of events",
        Unit::Seconds,
        commits,
    );
    registry.register("events", "Events written since the start", events);
    registry.register("retries", "Groups decided again after another node wrote first", retries);
    registry.register("left_out", "Events of the other region that the log refused", left_out);
    registry.register("followers", "Clients that follow the log", followers);
    let help = "1 if the requests to several nodes are counted together";
    registry.register("shared_rates", help, shared_rates);
    let is_ready = u64::from(node.trouble().is_none());
    for (name, help, value) in [
        ("log_head", "Position of the last event", head),
        ("views_position", "Position of the views", position),
        ("views_lag", "Events that the views have not folded yet", head.saturating_sub(position)),
        ("epoch", "Leadership term of the log", node.feed.history().epoch().get()),
        (
            "leader",
            "1 if this node takes writes",
            u64::from(node.pulse().role == everview_cluster::Role::Leader),
        ),
        (
            "region_apart",
            "1 while events of the other region do not arrive",
            node.exchange_problem.borrow().is_some().into(),
        ),
        ("quarantined_events", "Events in quarantine", quarantined),
        (
            "slices_closed",
            "1 while errors close streams or groups",
            u64::from(!node.views.slices.notices().is_empty()),
        ),
        ("failed_views", "Views that have outgrown their budget", failed),
        ("ready", "1 if the log accepts events and the views are current", is_ready),
    ] {
        let gauge = Gauge::<u64, AtomicU64>::default();
        gauge.set(value);
        registry.register(name, help, gauge);
    }
    node.reactions.summary().register(&mut registry);
    let mut text = String::new();
    // Writing to a `String` cannot fail.
    let _ = encode(&mut text, &registry);
    text
}
