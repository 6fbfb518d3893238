//! The addresses at which operators see and retry the work of reactions.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Query, State};
use axum::http::header;
use axum::response::IntoResponse;
use serde::Deserialize;
use serde_json::{Value, json};
use utoipa::IntoParams;

use super::guard::Caller;
use super::{Problem, to_its_end};
use crate::node::{Action, Node};
use crate::reactions::WorkSelection;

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
    params(ListQuery),
    responses((status = 200, description = "The reactions, and the node that works", body = Value))
)]
pub(super) async fn list(
    State(node): State<Arc<Node>>,
    Query(ListQuery { limit }): Query<ListQuery>,
) -> Result<Json<Value>, Problem> {
    Ok(Json(node.reactions_report(limit.unwrap_or(DEFAULT_WORK)).await?))
}

/// Tries work that has failed again at once.
#[utoipa::path(
    post,
    path = "/reactions/retry",
    params(WorkSelection),
    responses(
        (status = 200, description = "The number of pieces that are tried again", body = Value, example = json!({ "work": 2 })),
        (status = 404, description = "There is no such reaction"),
    )
)]
pub(super) async fn retry(
    State(node): State<Arc<Node>>,
    Query(selection): Query<WorkSelection>,
    Caller(by): Caller,
) -> Result<Json<Value>, Problem> {
    to_its_end(resolve(node, selection, by, true)).await?
}

/// Gives up the work that waits for an operator, one piece in any state, or all work of a reaction
/// that is no longer defined.
#[utoipa::path(
    post,
    path = "/reactions/discard",
    params(WorkSelection),
    responses(
        (status = 200, description = "The number of pieces that are given up", body = Value, example = json!({ "work": 2 })),
        (status = 404, description = "There is no such reaction"),
    )
)]
pub(super) async fn discard(
    State(node): State<Arc<Node>>,
    Query(selection): Query<WorkSelection>,
    Caller(by): Caller,
) -> Result<Json<Value>, Problem> {
    to_its_end(resolve(node, selection, by, false)).await?
}

async fn resolve(
    node: Arc<Node>,
    selection: WorkSelection,
    by: Option<String>,
    is_retry: bool,
) -> Result<Json<Value>, Problem> {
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
    Ok(Json(json!({ "work": work })))
}

/// Returns the secret by which a receiver checks the signatures of posts.
#[utoipa::path(
    get,
    path = "/reactions/secret",
    responses((status = 200, description = "The secret, as Standard Webhooks writes it", body = Value))
)]
pub(super) async fn secret(State(node): State<Arc<Node>>) -> Result<impl IntoResponse, Problem> {
    let secret = node.webhook_secret().await?;
    Ok(([(header::CACHE_CONTROL, "no-store")], Json(json!({ "secret": secret }))))
}
