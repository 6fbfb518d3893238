//! The routes for the conflicts between two regions.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use serde::Deserialize;
use utoipa::IntoParams;

use crate::http::Problem;
use crate::http::middleware::authorization::CallerName;
use crate::services::Services;
use crate::services::region::{ConflictList, Resolution, ResolveError};

/// The maximum number of conflicts in a response.
const MAX_LIMIT: usize = 1_000;

/// The query of the route that lists conflicts.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct ConflictsQuery {
    /// Only the conflicts that nobody has resolved.
    #[serde(default)]
    open: bool,
    /// The number of conflicts to skip.
    #[serde(default)]
    offset: usize,
    /// The most conflicts to list, up to 1,000. There are fewer if their events are large.
    limit: Option<usize>,
}

/// Returns the conflicts between two regions, the latest first, and how the regions compare.
#[utoipa::path(
    get,
    path = "/conflicts",
    params(ConflictsQuery),
    responses((status = 200, description = "Some conflicts, and the number of all", body = ConflictList))
)]
pub(crate) async fn conflicts(
    State(services): State<Arc<Services>>,
    Query(ConflictsQuery { open, offset, limit }): Query<ConflictsQuery>,
) -> Result<Json<ConflictList>, Problem> {
    let limit = limit.map_or(MAX_LIMIT, |limit| limit.min(MAX_LIMIT));
    Ok(Json(services.list_conflicts(open, offset, limit).await?))
}

/// The query of the route that resolves a conflict.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct ResolveQuery {
    /// The `id` of the conflict.
    #[param(example = "1767225600000000.1-1767225600250000.2")]
    conflict: String,
    /// The type of the command that you have sent to correct it. Without one, its outcome is accepted.
    command: Option<String>,
}

/// Resolves a conflict by an event, which reaches the other region too. This sends no command.
#[utoipa::path(
    post,
    path = "/conflicts/resolve",
    params(ResolveQuery),
    responses(
        (status = 204, description = "The conflict is resolved, or was before"),
        (status = 404, description = "There is no such conflict"),
    )
)]
pub(crate) async fn resolve_conflict(
    State(services): State<Arc<Services>>,
    Query(ResolveQuery { conflict, command }): Query<ResolveQuery>,
    CallerName(by): CallerName,
) -> Result<StatusCode, Problem> {
    match services.resolve_conflict(&conflict, Resolution::new(command, by)).await {
        Ok(()) => Ok(StatusCode::NO_CONTENT),
        Err(error @ ResolveError::Unknown(_)) => Err(Problem::not_found(error.to_string())),
        Err(ResolveError::Views(error)) => Err(error.into()),
        Err(ResolveError::Write(error)) => Err(error.into()),
    }
}
