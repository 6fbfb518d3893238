//! The routes by which operators and imports see and steer the work of reactions.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Query, State};
use axum::http::{StatusCode, header};
use axum::response::IntoResponse;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::http::middleware::authorization::{CallerName, NoOperator};
use crate::http::{Problem, to_its_end};
use crate::node::AuditAction;
use crate::services::Services;
use crate::services::reactions::{
    ImportReceipt, ImportStage, ImportStep, ListQuery, OperatorDecision, ReactionList,
    WorkSelection,
};

/// Returns each reaction with the numbers of its work, and the work that has failed or waits.
///
/// If new definitions remove a pending job's row or change its key, the job moves to the row that its triggering
/// event now creates. If there is no such row, or several, the job is `failed`. A rollback revives it if it
/// restores the row before the due time. A job that had already `failed` moves only when you retry it. Until then,
/// it is listed without a row, and its new row counts as skipped if it is overdue.
#[utoipa::path(
    get,
    path = "/reactions",
    operation_id = "list_reactions",
    params(ListQuery),
    responses((status = 200, description = "The reactions, and the node that works", body = ReactionList))
)]
pub(crate) async fn list(
    State(services): State<Arc<Services>>,
    Query(query): Query<ListQuery>,
) -> Result<Json<ReactionList>, Problem> {
    Ok(Json(services.reactions_report(query).await?))
}

/// The work that is tried again or given up.
#[derive(Serialize, ToSchema)]
pub(super) struct ResolvedWork {
    /// The number of jobs.
    work: u64,
}

/// Tries work that has failed again at once, or makes work of skipped rows.
///
/// It runs `failed` and `retrying` jobs and resets their attempts, also while the receiver is paused. A job that
/// needs a decision stays `failed` unless `work` or `kind` names it, or `reaction` comes with `undelivered`. A
/// `restored` job that `work` names is sent even beyond its `idempotency_window`.
///
/// A job repeats its first request. If no attempt made a connection, the request is rebuilt at the next one. If all
/// were refused, as with 429, it is rebuilt by this route, or by a change to the reaction's request or to its
/// view's columns, but not by automatic retries. After an unknown outcome, only `undelivered` rebuilds it.
///
/// A refusal is a 3xx or 4xx status other than 302, 303, 408, 409 and 499, or a 503 with `Retry-After`. After any
/// other failure the outcome is unknown. If a rebuilt request differs from one that the receiver has seen, it gets
/// a new id, listed as `request_id`.
#[utoipa::path(
    post,
    path = "/reactions/retry",
    params(WorkSelection),
    responses(
        (status = 200, description = "The number of jobs that are tried again", body = ResolvedWork, example = json!({ "work": 2 })),
        (status = 404, description = "There is no such reaction"),
        (status = 507, description = "The disk is full"),
    )
)]
pub(crate) async fn retry(
    State(services): State<Arc<Services>>,
    Query(selection): Query<WorkSelection>,
    CallerName(by): CallerName,
) -> Result<Json<ResolvedWork>, Problem> {
    to_its_end(resolve(services, selection, by, OperatorDecision::Retry)).await?
}

/// Gives up the work that waits for an operator, one job in any state, skipped rows, or all work
/// of a reaction that is no longer defined.
#[utoipa::path(
    post,
    path = "/reactions/discard",
    params(WorkSelection),
    responses(
        (status = 200, description = "The number of jobs that are given up", body = ResolvedWork, example = json!({ "work": 2 })),
        (status = 404, description = "There is no such reaction"),
        (status = 507, description = "The disk is full"),
    )
)]
pub(crate) async fn discard(
    State(services): State<Arc<Services>>,
    Query(selection): Query<WorkSelection>,
    CallerName(by): CallerName,
) -> Result<Json<ResolvedWork>, Problem> {
    to_its_end(resolve(services, selection, by, OperatorDecision::Discard)).await?
}

async fn resolve(
    services: Arc<Services>,
    selection: WorkSelection,
    by: Option<String>,
    decision: OperatorDecision,
) -> Result<Json<ResolvedWork>, Problem> {
    if selection.skipped && (selection.reaction.is_none() || selection.is_narrowed()) {
        let detail =
            "expected `skipped` with the name of a `reaction`, and without `work` or `kind`";
        return Err(Problem::bad_request("query-invalid", detail));
    }
    let names_jobs =
        !selection.skipped && (selection.reaction.is_some() || selection.is_narrowed());
    if selection.undelivered && !(names_jobs && decision == OperatorDecision::Retry) {
        let detail = "expected `undelivered` in a retry with a `reaction`, a `work` or a `kind`, and without `skipped`";
        return Err(Problem::bad_request("query-invalid", detail));
    }
    let resolved = services.resolve_jobs(&selection, decision).await?;
    let reaction = selection.reaction;
    let work = resolved.ok_or_else(|| unknown(reaction.as_deref()))?;
    if 0 < work {
        let action = match decision {
            OperatorDecision::Retry => AuditAction::WorkRetried { by, reaction, work },
            OperatorDecision::Discard => AuditAction::WorkDiscarded { by, reaction, work },
        };
        services.node.audit.record(&action).await;
    }
    Ok(Json(ResolvedWork { work }))
}

fn unknown(reaction: Option<&str>) -> Problem {
    Problem::not_found(format!("no reaction `{}`", reaction.unwrap_or_default()))
}

/// The reactions that a request is about.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct ReactionQuery {
    /// The name of a reaction; without it, all.
    reaction: Option<String>,
}

/// The reactions that are paused or resumed.
#[derive(Serialize, ToSchema)]
pub(super) struct ChangedReactions {
    /// The number of those that were not so before.
    reactions: u64,
}

/// Lets reactions begin no work. They still note it.
#[utoipa::path(
    post,
    path = "/reactions/pause",
    params(ReactionQuery),
    responses(
        (status = 200, description = "The number of reactions that are paused by this", body = ChangedReactions),
        (status = 404, description = "There is no such reaction"),
        (status = 507, description = "The disk is full"),
    )
)]
pub(crate) async fn pause(
    State(services): State<Arc<Services>>,
    Query(ReactionQuery { reaction }): Query<ReactionQuery>,
    CallerName(by): CallerName,
) -> Result<Json<ChangedReactions>, Problem> {
    to_its_end(async move {
        let name = reaction.as_deref();
        let reactions = services.pause_reactions(name).await?.ok_or_else(|| unknown(name))?;
        if 0 < reactions {
            services.node.audit.record(&AuditAction::ReactionPaused { by, reaction }).await;
        }
        Ok(Json(ChangedReactions { reactions }))
    })
    .await?
}

/// Ends the pause of an operator or a receiver, and without `reaction` also that of an import.
#[utoipa::path(
    post,
    path = "/reactions/resume",
    params(ReactionQuery),
    responses(
        (status = 200, description = "The number of reactions that go on by this", body = ChangedReactions),
        (status = 404, description = "There is no such reaction"),
        (status = 507, description = "The disk is full"),
    )
)]
pub(crate) async fn resume(
    State(services): State<Arc<Services>>,
    Query(ReactionQuery { reaction }): Query<ReactionQuery>,
    CallerName(by): CallerName,
) -> Result<Json<ChangedReactions>, Problem> {
    to_its_end(async move {
        let name = reaction.as_deref();
        let reactions = services.resume_reactions(name).await?.ok_or_else(|| unknown(name))?;
        if 0 < reactions {
            services.node.audit.record(&AuditAction::ReactionResumed { by, reaction }).await;
        }
        Ok(Json(ChangedReactions { reactions }))
    })
    .await?
}

/// Takes the next step of `everview import`, so that reactions rest and tell its events from news.
#[utoipa::path(
    post,
    path = "/imports",
    request_body(content = ImportStep, example = json!({ "import": 1, "stage": "end" })),
    responses(
        (status = 200, description = "The step is recorded, if there are reactions", body = ImportReceipt),
        (status = 409, description = "The other region does the work of the reactions"),
        (status = 413, description = "The body is too large"),
        (status = 507, description = "The disk is full"),
    )
)]
pub(crate) async fn announce_import(
    State(services): State<Arc<Services>>,
    NoOperator(is_no_operator): NoOperator,
    text: String,
) -> Result<Json<ImportReceipt>, Problem> {
    let step: ImportStep = serde_json::from_str(&text)
        .map_err(|error| Problem::bad_request("request-invalid", error.to_string()))?;
    if step.overdue && is_no_operator {
        let detail = "only an operator may ask for overdue work";
        return Err(Problem::new(StatusCode::FORBIDDEN, "not-allowed", detail));
    }
    if services.reacts_elsewhere() {
        let detail =
            "the reactions of the other region would take these events for news: import there";
        return Err(Problem::new(StatusCode::CONFLICT, "two-regions", detail));
    }
    let has_reactions = services.announce_import(&step).await?;
    let skipped =
        if step.stage == ImportStage::End { services.skipped_rows().await? } else { None };
    Ok(Json(ImportReceipt { has_reactions, skipped }))
}

/// The secret that signs webhooks.
#[derive(Serialize, ToSchema)]
struct WebhookSecret {
    secret: String,
}

/// Returns the secret by which a receiver checks the signatures of posts.
#[utoipa::path(
    get,
    path = "/reactions/secret",
    responses((status = 200, description = "The secret, as Standard Webhooks writes it", body = WebhookSecret))
)]
pub(crate) async fn secret(
    State(services): State<Arc<Services>>,
) -> Result<impl IntoResponse, Problem> {
    let secret = services.webhook_secret().await?;
    Ok(([(header::CACHE_CONTROL, "no-store")], Json(WebhookSecret { secret })))
}
