//! The addresses at which operators see and retry the work of reactions.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Query, State};
use axum::http::header;
use axum::response::IntoResponse;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::guard::Caller;
use super::{Problem, to_its_end};
use crate::node::{Action, Node};
use crate::reactions::{ReactionList, WorkSelection};

/// The pieces of work that are listed for each reaction without `limit`.
const DEFAULT_WORK: usize = 100;

/// The query of the address that lists reactions.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct ListQuery {
    /// The most pieces of work to list for each reaction; 100 by default.
    #[param(example = 10)]
    limit: Option<usize>,
}

/// Returns each reaction with the numbers of its work, and the work that has failed or waits.
#[utoipa::path(
    get,
    path = "/reactions",
    operation_id = "list_reactions",
    params(ListQuery),
    responses((status = 200, description = "The reactions, and the node that works", body = ReactionList))
)]
pub(super) async fn list(
    State(node): State<Arc<Node>>,
    Query(ListQuery { limit }): Query<ListQuery>,
) -> Result<Json<ReactionList>, Problem> {
    Ok(Json(node.reactions_report(limit.unwrap_or(DEFAULT_WORK)).await?))
}

/// The work that is tried again or given up.
#[derive(Serialize, ToSchema)]
pub(super) struct ResolvedWork {
    /// The number of pieces.
    work: usize,
}

/// Tries work that has failed again at once.
#[utoipa::path(
    post,
    path = "/reactions/retry",
    params(WorkSelection),
    responses(
        (status = 200, description = "The number of pieces that are tried again", body = ResolvedWork, example = json!({ "work": 2 })),
        (status = 404, description = "There is no such reaction"),
        (status = 507, description = "The disk is full"),
    )
)]
pub(super) async fn retry(
    State(node): State<Arc<Node>>,
    Query(selection): Query<WorkSelection>,
    Caller(by): Caller,
) -> Result<Json<ResolvedWork>, Problem> {
    to_its_end(resolve(node, selection, by, true)).await?
}

/// Gives up the work that waits for an operator, one piece in any state, or all work of a reaction
/// that is no longer defined.
#[utoipa::path(
    post,
    path = "/reactions/discard",
    params(WorkSelection),
    responses(
        (status = 200, description = "The number of pieces that are given up", body = ResolvedWork, example = json!({ "work": 2 })),
        (status = 404, description = "There is no such reaction"),
        (status = 507, description = "The disk is full"),
    )
)]
pub(super) async fn discard(
    State(node): State<Arc<Node>>,
    Query(selection): Query<WorkSelection>,
    Caller(by): Caller,
) -> Result<Json<ResolvedWork>, Problem> {
    to_its_end(resolve(node, selection, by, false)).await?
}

async fn resolve(
    node: Arc<Node>,
    selection: WorkSelection,
    by: Option<String>,
    is_retry: bool,
) -> Result<Json<ResolvedWork>, Problem> {
    let resolved = node.resolve_work(&selection, is_retry).await?;
    let reaction = selection.reaction;
    let Some(work) = resolved else {
        return Err(Problem::not_found(format!("no reaction `{}`", reaction.unwrap_or_default())));
    };
    if 0 < work {
        let action = if is_retry {
            Action::WorkRetried { by, reaction, work }
        } else {
            Action::WorkDiscarded { by, reaction, work }
        };
        node.audit.record(&action).await;
    }
    Ok(Json(ResolvedWork { work }))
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
pub(super) async fn secret(State(node): State<Arc<Node>>) -> Result<impl IntoResponse, Problem> {
    let secret = node.webhook_secret().await?;
    Ok(([(header::CACHE_CONTROL, "no-store")], Json(WebhookSecret { secret })))
}
