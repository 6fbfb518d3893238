//! The routes for compacting a node's own log.

use std::sync::Arc;

use axum::Json;
use axum::extract::{RawQuery, State};
use axum::http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::http::middleware::authorization::CallerName;
use crate::http::{Problem, to_its_end};
use crate::services::Services;
use crate::services::compaction::{
    CompactionError, CompactionMode, CompactionReport, CompactionRules,
};
use crate::views::NodeStopped;

/// The options of a compaction.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct CompactionBody {
    /// Only events that are older than this age or time are dropped.
    before: String,
    /// The names of the streams that may be dropped whole. A name may end with `*`.
    #[serde(default)]
    drop: Vec<String>,
    /// A `SELECT` of the streams to keep, in place of those that have a row.
    keep: Option<String>,
    /// The views whose rows may change.
    #[serde(default, alias = "may-change")]
    may_change: Vec<String>,
    /// The number of old logs to keep. Without it, all are kept.
    archives: Option<usize>,
}

/// Replaces the node's log by one without old events, unless a view would change. Positions begin at 1 again, and
/// followers load once more. The response comes when it is done.
///
/// Requests wait only for the final switch, and new jobs also for the webhooks that are running then.
///
/// A compaction starts over after an erasure or new definitions, or if a stream that it was going to drop gets an
/// event or comes to match `keep`. It gives up after three attempts. If nothing can be dropped, the log stays.
#[utoipa::path(
    post,
    path = "/compactions",
    request_body(content = CompactionBody, example = json!({ "before": "90 days", "drop": ["ticket-*"] })),
    responses(
        (status = 200, description = "The log is compacted, or has nothing to drop", body = CompactionReport),
        (status = 409, description = "A view would change, another compaction runs, or this log cannot be compacted"),
        (status = 413, description = "The body is too large"),
        (status = 422, description = "The body does not have these options"),
        (status = 507, description = "The disk is full"),
    )
)]
pub(crate) async fn compact(
    State(services): State<Arc<Services>>,
    CallerName(by): CallerName,
    RawQuery(query): RawQuery,
    Json(body): Json<CompactionBody>,
) -> Result<Json<CompactionReport>, Problem> {
    // Whoever guesses a parameter like `dry_run=true` must not lose events by that.
    if query.is_some_and(|query| query.to_ascii_lowercase().contains("dry")) {
        let detail = "nothing was dropped: for a dry run, use POST /compactions/dry-run";
        return Err(Problem::bad_request("compaction-invalid", detail));
    }
    let mode = CompactionMode::Switch { by, archives: body.archives, is_scheduled: false };
    run(services, body, mode).await
}

/// Shows what a compaction would drop, and leaves the log as it is. It takes as long as the compaction.
#[utoipa::path(
    post,
    path = "/compactions/dry-run",
    request_body(content = CompactionBody, example = json!({ "before": "90 days", "drop": ["ticket-*"] })),
    responses(
        (status = 200, description = "The compaction would be accepted", body = CompactionReport),
        (status = 409, description = "A view would change, another compaction runs, or this log cannot be compacted"),
        (status = 413, description = "The body is too large"),
        (status = 422, description = "The body does not have these options"),
        (status = 507, description = "The disk is full"),
    )
)]
pub(crate) async fn dry_run_compaction(
    State(services): State<Arc<Services>>,
    Json(body): Json<CompactionBody>,
) -> Result<Json<CompactionReport>, Problem> {
    run(services, body, CompactionMode::DryRun).await
}

async fn run(
    services: Arc<Services>,
    body: CompactionBody,
    mode: CompactionMode,
) -> Result<Json<CompactionReport>, Problem> {
    let CompactionBody { before, drop, keep, may_change, .. } = body;
    let before = Some(before.parse().map_err(|error| problem(&error))?);
    let rules = CompactionRules { before, drop, keep, may_change, groups: None };
    let result = to_its_end(async move { services.compact(&rules, &mode).await }).await?;
    result.map(Json).map_err(|error| problem(&error))
}

fn problem(error: &CompactionError) -> Problem {
    let detail = error.to_string();
    match error {
        CompactionError::Options(_) | CompactionError::Keep(_) => {
            Problem::bad_request("compaction-invalid", detail)
        }
        CompactionError::ViewsWouldChange(views) | CompactionError::ViewsWouldGainRows(views) => {
            Problem::new(StatusCode::CONFLICT, "compaction-changes-views", detail)
                .with("views", views.iter().map(|view| view.name.clone()).collect::<Vec<_>>())
                .with("changes", serde_json::json!(views))
        }
        CompactionError::Stopped => NodeStopped.into(),
        CompactionError::Log(error) => error.into(),
        _ => Problem::new(StatusCode::CONFLICT, "compaction-refused", detail),
    }
}
