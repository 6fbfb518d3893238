//! The metrics of a node as Prometheus reads them, with those that are looked up for each request.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use everview_sync::wire::{ServerState, SourcePhase};
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::{Registry, Unit};

use super::now_ms;
use crate::cluster;
use crate::platform::metrics::Metrics;
use crate::platform::os;
use crate::services::Services;
use crate::services::region::RegionSummary;
use crate::views::ViewsState;

/// How long the metrics wait for views that are busy.
const VIEWS_TIMEOUT: Duration = Duration::from_millis(250);

/// Returns all metrics in the `OpenMetrics` format.
pub(crate) async fn metrics_text(services: &Arc<Services>) -> String {
    // The state includes all answered writes once the views get to this, unless they are busy.
    let _ = tokio::time::timeout(VIEWS_TIMEOUT, services.node.views.run_on_latest(|_| ())).await;
    let ViewsState { position, quarantined, failed, closing_cause, .. } =
        services.node.views.state();
    let position = position.get();
    let head = services.node.feed.head().get();
    let Metrics { commits, events, retries, left_out, followers, shared_rates, .. } =
        services.node.metrics.clone();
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
    let is_ready = u64::from(services.node.health().is_ready());
    for (name, help, value) in [
        ("log_head", "Position of the last event", head),
        ("views_position", "Position of the views", position),
        ("views_lag", "Events that the views have not folded yet", head.saturating_sub(position)),
        ("epoch", "Leadership term of the log", services.node.feed.history().epoch().get()),
        (
            "leader",
            "1 if this node is a leader, also while its store is away",
            u64::from(services.node.node_heartbeat().role == everview_cluster::Role::Leader),
        ),
        ("quarantined_events", "Events in quarantine", quarantined),
        (
            "slices_closed",
            "1 while errors close streams or groups",
            u64::from(!services.node.views.slices.notices().is_empty()),
        ),
        ("all_slices_closed", "1 while no user gets any stream", closing_cause.is_some().into()),
        ("failed_views", "Views that have outgrown their budget", failed),
        ("ready", "1 if the log accepts events and the views are current", is_ready),
    ] {
        registry.register(name, help, gauge(value));
    }
    services.node.metrics.requests.register(&mut registry);
    register_budgets(services, &mut registry);
    register_cluster(services, &mut registry);
    register_store(services, &mut registry);
    register_regions(services, &mut registry);
    register_source(services, &mut registry);
    register_log(services, &mut registry);
    register_machine(services, &mut registry);
    services.reactions.summary().register(&mut registry);
    let mut text = String::new();
    // Writing to a `String` cannot fail.
    let _ = encode(&mut text, &registry);
    text
}

fn register_regions(services: &Services, registry: &mut Registry) {
    let RegionSummary { problem, open, peer, unerased, .. } = services.region_summary();
    let help = "1 while events of the other region do not arrive";
    registry.register("region_apart", help, gauge(problem.is_some().into()));
    if services.node.region.is_none() {
        return;
    }
    registry.register("open_conflicts", "Conflicts that nobody has resolved", gauge(open));
    let help = "Streams that are erased here and that the other region still has";
    registry.register("region_unerased_streams", help, gauge(unerased));
    let Some(peer) = peer else { return };
    for (name, help, value) in [
        (
            "regions_differ",
            "1 if the other region has other definitions or rows",
            peer.difference().is_some().into(),
        ),
        (
            "region_events_to_fetch",
            "Events of the other region that this one lacks",
            peer.events_to_fetch,
        ),
        (
            "region_events_to_send",
            "Events of this region that the other one lacks",
            peer.events_to_send,
        ),
    ] {
        registry.register(name, help, gauge(value));
    }
}

fn gauge(value: u64) -> Gauge<u64, AtomicU64> {
    let gauge = Gauge::default();
    gauge.set(value);
    gauge
}

fn register_budgets(services: &Services, registry: &mut Registry) {
    let help = "Writes of limited keys and users for which the views had no room";
    registry.register("views_full_refusals", help, services.node.metrics.unadmitted.clone());
    let percent = u32::try_from(services.node.views.state().pressure.percent).unwrap_or(u32::MAX);
    let ratio = Gauge::<f64, AtomicU64>::default();
    ratio.set(f64::from(percent) / 100.0);
    registry.register("views_budget_ratio", "Used part of the fullest budget of the views", ratio);
}

fn register_cluster(services: &Services, registry: &mut Registry) {
    let nodes = services.node.report().nodes;
    let lost = Counter::<u64>::default();
    let down = nodes.iter().skip(1).filter(|other| other.is_down).count();
    let unreported = services.unreported_nodes(now_ms()).len();
    let files = services.node.folder.as_deref().map_or(0, cluster::count_lost_files);
    for (name, help, value) in [
        ("store_up", "0 while the shared log does not answer", services.node.is_in_sync().into()),
        ("nodes", "Members of the cluster, with this node", nodes.len()),
        ("nodes_down", "Other nodes that have fallen silent", down),
        ("nodes_unreported", "Nodes whose losses in a promotion are unknown", unreported),
        ("lost_files", "Backups with events that the shared log has lost", files),
    ] {
        registry.register(name, help, gauge(value as u64));
    }
    lost.inc_by(services.node.cluster.as_ref().map_or(0, |cluster| cluster.members().all_lost));
    registry.register("lost_events", "Events of this node that the shared log has lost", lost);
    let help = "Other nodes whose views have another digest at the same position";
    registry.register("differing_digests", help, services.node.metrics.differing.clone());
}

/// Registers what is known through the store, unless that is silent, and so may have changed since.
fn register_store(services: &Services, registry: &mut Registry) {
    let Some(cluster) = services.node.cluster.as_ref().filter(|_| services.node.is_in_sync())
    else {
        return;
    };
    let store = cluster.members().store.status.clone();
    let up = Family::<[(&str, String); 1], Gauge>::default();
    let primary = Family::<[(&str, String); 1], Gauge>::default();
    for server in &store.servers {
        let label = [("server", label_value(&server.name))];
        up.get_or_create(&label).set((server.state != ServerState::Down).into());
        primary.get_or_create(&label).set((server.state == ServerState::Leads).into());
    }
    registry.register("store_server_up", "0 for each server of the store that is down", up);
    registry.register("store_primary", "1 for the server that takes the writes", primary);
    let running = services.node.report().nodes.into_iter().filter(|node| !node.is_down);
    let zones: Option<BTreeSet<_>> = running.map(|node| node.zone).collect();
    let second_copy = store.has_second_copy.map(u64::from);
    for (name, help, value) in [
        ("zones", "Zones in which nodes run", zones.map(|zones| zones.len() as u64)),
        ("store_timeline", "Timeline of PostgreSQL", store.timeline.map(u64::from)),
        ("store_second_copy", "1 if a second server has each answered write", second_copy),
    ] {
        if let Some(value) = value {
            registry.register(name, help, gauge(value));
        }
    }
}

/// The encoder does not escape the values of labels.
fn label_value(text: &str) -> String {
    text.replace(['\\', '"', '\n'], "_")
}

fn register_source(services: &Services, registry: &mut Registry) {
    let Some(source) = services.source_status() else { return };
    let lag = Gauge::<f64, AtomicU64>::default();
    lag.set(Duration::from_millis(source.lag_ms).as_secs_f64());
    let help = "Time for which the log has lacked a change of the database";
    registry.register_with_unit("source_lag", help, Unit::Seconds, lag);
    let help = "1 if the views have the latest changes of the database";
    let is_current = source.is_current() && !services.has_stale_tables();
    registry.register("source_current", help, gauge(is_current.into()));
    let help = "1 while the source or one of its tables waits for an operator";
    let is_stopped = source.phase == SourcePhase::Stopped || services.has_unfit_tables();
    registry.register("source_stopped", help, gauge(is_stopped.into()));
    let help = "Reasons why views differ from their tables";
    registry.register("source_notices", help, gauge(source.notices.len() as u64));
    let retained = Gauge::<f64, AtomicU64>::default();
    #[expect(clippy::cast_precision_loss, reason = "Prometheus keeps every value as a float")]
    retained.set(source.retained_bytes.map_or(f64::NAN, |bytes| bytes as f64));
    let help = "WAL that the database keeps for the slot, or NaN while it does not answer";
    registry.register_with_unit("source_retained_wal", help, Unit::Bytes, retained);
}

fn register_log(services: &Services, registry: &mut Registry) {
    let Some(log) = services.log_status() else { return };
    let seconds = |ms: Option<i64>| u64::try_from(ms? / 1_000).ok();
    let has_failed = log.compaction_failure.is_some();
    for (name, help, value) in [
        ("log_size_bytes", "Size of the log on this node's disk", Some(log.bytes)),
        (
            "log_complete_since_timestamp_seconds",
            "Beginning of the complete history",
            seconds(log.complete_since_ms),
        ),
        (
            "log_compacted_timestamp_seconds",
            "Time of the last compaction",
            seconds(log.compacted_ms),
        ),
        ("compaction_failed", "1 if the last compaction has failed", Some(has_failed.into())),
    ] {
        if let Some(value) = value {
            registry.register(name, help, gauge(value));
        }
    }
    let blocking = Family::<[(&str, String); 1], Gauge>::default();
    for view in log.blocking_views {
        blocking.get_or_create(&[("view", label_value(&view))]).set(1);
    }
    registry.register(
        "compaction_blocked",
        "1 for each view that the last compaction would have changed",
        blocking,
    );
}

/// Registers the figures that are known. A 0 for the others would raise alarms.
fn register_machine(services: &Services, registry: &mut Registry) {
    let disk = services.node.folder.as_deref().and_then(os::disk_bytes);
    let end = Some(services.node.metrics.certificate_end.get()).filter(|end| 0 < *end);
    for (name, help, value) in [
        ("disk_free_bytes", "Free space for the data folder", disk.map(|[free, _]| free)),
        ("disk_size_bytes", "Size of the data folder's file system", disk.map(|[_, all]| all)),
        ("memory_bytes", "Resident memory of the process", os::resident_bytes()),
        ("memory_limit_bytes", "Memory that the node may use", services.node.memory.limit()),
        ("certificate_expiry_timestamp_seconds", "End of the node's certificate", end),
    ] {
        if let Some(value) = value {
            registry.register(name, help, gauge(value));
        }
    }
}
