//! The routes for the state of a node: health, metrics and snapshots.

use std::sync::Arc;
use std::time::Instant;

use axum::Json;
use axum::extract::{Query, State};
use axum::http::{HeaderName, StatusCode, header};
use axum::response::{IntoResponse, Response};
use everview_core::Digest;
use everview_sync::wire::{ClusterReport, MemberReport, MemberRole};
use serde::Deserialize;
use utoipa::IntoParams;

use crate::feed::cursor_at;
use crate::http::Problem;
use crate::http::middleware::authorization::{CallerName, IsLimited};
use crate::node::{AuditAction, EndedPart, Node, NodeFailure};
use crate::services::Services;
use crate::services::status::metrics_text;
use crate::writer::ClusterJob;

/// Returns 200 unless a thread of the node has ended.
#[utoipa::path(
    get,
    path = "/healthz",
    security(()),
    responses((status = 200, description = "The process answers", body = String), (status = 503, description = "The node needs a restart: `detail` names the thread"))
)]
pub(crate) async fn health(State(node): State<Arc<Node>>) -> Result<&'static str, Problem> {
    node.ended_part().map_or(Ok("ok\n"), |part| Err(needs_restart(part)))
}

/// Probes have no key, and the name of a thread is no secret.
fn needs_restart(part: EndedPart) -> Problem {
    Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not-ready", part.to_string()).for_limited(None)
}

/// Returns 200 if the log accepts events and the views are current.
///
/// It also returns 503 if a lack of memory has closed all slices. The state of a PostgreSQL source has no effect on
/// it.
#[utoipa::path(
    get,
    path = "/readyz",
    security(()),
    responses((status = 200, description = "The node is ready", body = String), (status = 503, description = "The node is not ready: `detail` says why"))
)]
pub(crate) async fn readiness(State(node): State<Arc<Node>>) -> Result<&'static str, Problem> {
    node.health().worst_failure().map_or(Ok("ready\n"), |failure| Err(not_ready(failure)))
}

/// Returns 200 if a load balancer should send requests to this node. Unlike `/readyz`, it does so while the
/// shared log is down for all nodes, since reads work and writes wait.
#[utoipa::path(
    get,
    path = "/trafficz",
    security(()),
    responses((status = 200, description = "The node wants requests", body = String), (status = 503, description = "The node starts, copies, drains or has a fault of its own: `detail` says which"))
)]
pub(crate) async fn traffic(State(node): State<Arc<Node>>) -> Result<&'static str, Problem> {
    node.traffic_failure().map_or(Ok("ok\n"), |failure| Err(not_ready(&failure)))
}

fn not_ready(failure: &NodeFailure) -> Problem {
    match failure {
        NodeFailure::Ended(part) => needs_restart(*part),
        _ => Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not-ready", failure.to_string()),
    }
}

/// Returns the state of the nodes that this node knows. The first one is the node itself.
///
/// A new node takes up to two seconds to become a member. A silent member's URL and statistics are forgotten after an
/// hour or a restart.
///
/// In a cluster, it lists the last ten incidents that affected writes, with the upper bound in `total_ms` if it is
/// known. On a single server that list is empty, so use `/status/history`.
#[utoipa::path(
    get,
    path = "/cluster",
    responses((status = 200, description = "The state of each node", body = ClusterReport))
)]
pub(super) async fn cluster(
    State(services): State<Arc<Services>>,
    IsLimited(is_limited): IsLimited,
) -> Json<ClusterReport> {
    let mut report = services.node.report();
    if !is_limited {
        report.incidents = services.failovers().await.unwrap_or(report.incidents);
        return Json(report);
    }
    // A follower of a slice needs the URLs. Digests and incidents tell of others.
    let mut cluster_report = ClusterReport::default();
    for MemberReport { node, address, role, epoch, is_down, silent_ms, .. } in report.nodes {
        let mut member = MemberReport::default();
        member.node = node;
        member.address = address;
        member.role = role;
        member.epoch = epoch;
        member.is_down = is_down;
        member.silent_ms = silent_ms;
        cluster_report.nodes.push(member);
    }
    Json(cluster_report)
}

/// The query of the route that changes the leader.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct LeaderQuery {
    /// The name of the node that is to lead; without it, this node.
    to: Option<String>,
}

/// Makes this node or another one the leader. The writes that the old one has not answered are sent
/// there.
#[utoipa::path(
    post,
    path = "/cluster/leader",
    params(LeaderQuery),
    responses((status = 204, description = "The node leads"), (status = 409, description = "Its mode is not active-passive, or it is not heard"))
)]
pub(crate) async fn lead(
    State(node): State<Arc<Node>>,
    Query(LeaderQuery { to }): Query<LeaderQuery>,
    CallerName(by): CallerName,
) -> Result<StatusCode, Problem> {
    let own = node.node_heartbeat().node;
    let to = to.unwrap_or_else(|| own.clone());
    let role = match &node.cluster {
        Some(cluster) => cluster.members().role_of(&to, Instant::now()),
        None => (to == own).then_some(MemberRole::Leader),
    };
    if role.is_none() {
        let detail = format!("expected a node that runs, found `{to}`: /cluster lists them");
        return Err(Problem::new(StatusCode::CONFLICT, "not-a-standby", detail));
    }
    if matches!(role, Some(MemberRole::Active | MemberRole::Reader)) {
        let detail = "only a node with --mode active-passive can be made the leader";
        return Err(Problem::new(StatusCode::CONFLICT, "not-a-standby", detail));
    }
    node.audit.record(&AuditAction::HandOverAsked { by, to: to.clone() }).await;
    node.writer.in_cluster(ClusterJob::CatchUp).await?;
    node.writer.in_cluster(ClusterJob::Lead(to)).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// The query of the route that removes a member.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct MemberQuery {
    /// The name of the node.
    #[param(example = "C")]
    node: String,
}

/// Removes a node that is gone for good from the members. It joins again if it starts again.
#[utoipa::path(
    post,
    path = "/cluster/remove",
    params(MemberQuery),
    responses(
        (status = 200, description = "The cluster, in which no member has this name", body = ClusterReport),
        (status = 409, description = "The node runs"),
    )
)]
pub(crate) async fn remove_member(
    State(services): State<Arc<Services>>,
    Query(MemberQuery { node: name }): Query<MemberQuery>,
    CallerName(by): CallerName,
) -> Result<Json<ClusterReport>, Problem> {
    let member = services.node.report().nodes.into_iter().find(|member| member.node == name);
    if name == services.node.node_heartbeat().node
        || member.as_ref().is_some_and(|member| !member.is_down)
    {
        let detail = format!("expected a node that is down, found `{name}` running: stop it first");
        return Err(Problem::new(StatusCode::CONFLICT, "member-runs", detail));
    }
    let remove = async move {
        if let Some(cluster) = services.node.cluster.as_ref().filter(|_| member.is_some()) {
            services.remove_member(cluster, &name).await?;
            services.node.audit.record(&AuditAction::MemberRemoved { by, node: name }).await;
        }
        Ok(Json(services.node.report()))
    };
    crate::http::to_its_end(remove).await?
}

/// Returns metrics for Prometheus.
///
/// Nodes compare views only at the same position, so a difference may go unnoticed until writes pause for 3 s.
///
/// The metrics of the disk exist only on Unix, and that of resident memory only on Linux. The size of the log
/// leaves out archives and snapshots. The times of a compaction are absent until there was one. The metrics of the
/// store's servers, its second copy and its timeline are absent while the store is silent. So is the number of
/// zones, also while a running node has no zone. `everview_nodes_unreported` covers the promotions of the last day.
/// `everview_epoch` increases with each start and failover. The outcomes of reactions count from the beginning of
/// the log.
#[utoipa::path(
    get,
    path = "/metrics",
    responses((status = 200, description = "The metrics in the OpenMetrics format", body = String, content_type = "application/openmetrics-text"))
)]
pub(crate) async fn metrics(State(services): State<Arc<Services>>) -> Response {
    let kind = "application/openmetrics-text; version=1.0.0; charset=utf-8";
    ([(header::CONTENT_TYPE, kind)], metrics_text(&services).await).into_response()
}

/// Returns a snapshot of the views, so that clients with the same definitions need not read all
/// events.
#[utoipa::path(
    get,
    path = "/snapshot",
    responses((status = 200, description = "The snapshot. Continue after the cursor in `everview-cursor`",
        body = Vec<u8>, content_type = "application/octet-stream"))
)]
pub(crate) async fn snapshot(State(node): State<Arc<Node>>) -> Result<Response, Problem> {
    // Read first: after an erasure in between, the cursor is outdated instead of the rows.
    let history = node.feed.history();
    let taken =
        node.views.run_with_archive(|it, archive| (it.head(), it.digest(), archive.snapshot(it)));
    let (position, digest, bytes) = taken.await?;
    let bytes = bytes?;
    if bytes.is_empty() {
        let detail = "there is no snapshot while a table view has failed: see /views";
        return Err(Problem::new(StatusCode::INTERNAL_SERVER_ERROR, "view-failed", detail));
    }
    Ok((snapshot_headers(cursor_at(&history, position), digest), bytes).into_response())
}

pub(super) fn snapshot_headers(cursor: String, digest: Digest) -> [(HeaderName, String); 4] {
    [
        (header::CONTENT_TYPE, "application/octet-stream".into()),
        (header::CACHE_CONTROL, "no-store".into()),
        (HeaderName::from_static("everview-cursor"), cursor),
        (HeaderName::from_static("everview-digest"), digest.to_string()),
    ]
}
