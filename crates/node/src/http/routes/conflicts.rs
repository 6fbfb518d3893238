//! The routes for the conflicts between two regions.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Query, State};
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{IntoResponse as _, Response};
use everview_core::command::{Command, Outcome};
use serde::Deserialize;
use serde_json::Value;
use utoipa::IntoParams;

use super::commands::rejection;
use crate::http::Problem;
use crate::http::middleware::authorization::{CallerName, RequestSender, credential};
use crate::services::Services;
use crate::services::region::{
    ConflictList, ForwardedRequest, OpenConflicts, PeerResponse, Resolution, ResolveError,
    VIA_REGION,
};
use crate::writer::DispatchRequest;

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
///
/// Each event is paired with the first conflicting event that it had not seen, so ten writes on each side of one
/// stream give 19 conflicts.
///
/// | Outcome | Meaning |
/// |---|---|
/// | `both-count` | Both events apply, as with two withdrawals. |
/// | `overwritten` | The later event has overwritten the `column` of the row that `view` and `key` name. |
/// | `deleted`, `recreated` | The later event has deleted that row, or brought it back. |
/// | `superseded` | Both events have one id or key, so only the earlier one counts. |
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
    /// The type of the command that corrects it. Without one, its outcome is accepted.
    #[param(example = "CancelOrder")]
    command: Option<String>,
    /// The stream of that command, whose data is the body. Without one, the command is only recorded.
    #[param(example = "order-3")]
    stream: Option<String>,
}

/// Resolves a conflict once, for both regions. A command that corrects it is decided in the same step.
///
/// The command's events and the resolution are one transaction. A rejected correction leaves the conflict open, and
/// is decided anew when you send it again.
#[utoipa::path(
    post,
    path = "/conflicts/resolve",
    params(ResolveQuery),
    request_body(content = Option<Value>, example = json!({ "reason": "sold twice" })),
    responses(
        (status = 204, description = "This request has resolved the conflict"),
        (status = 307, description = "Another node takes the writes: see `Location`"),
        (status = 404, description = "There is no such conflict, or no such command"),
        (status = 409, description = "The conflict is already resolved, and nothing was written"),
        (status = 410, description = "The stream is erased"),
        (status = 413, description = "The body is too large"),
        (status = 422, description = "The command was rejected or is invalid, and the conflict stays open"),
        (status = 503, description = "The log, or the region that decides, is unavailable: send the same again"),
    )
)]
pub(crate) async fn resolve_conflict(
    State(services): State<Arc<Services>>,
    Query(ResolveQuery { conflict, command, stream }): Query<ResolveQuery>,
    CallerName(by): CallerName,
    sender: RequestSender,
    uri: Uri,
    headers: HeaderMap,
    body: String,
) -> Result<Response, Problem> {
    let correction = correction(command.clone(), stream, &body)?;
    let open = services.open_conflict(&conflict).await?;
    if let Some(response) = forward(&services, &open, &uri, &headers, &body).await? {
        return Ok(response);
    }
    let resolution = Resolution::new(command, by);
    if let Some(command) = correction {
        let dispatch = DispatchRequest::new(sender.with_metadata(command));
        if let Outcome::Rejected(reason) = services.correct(&open, &resolution, dispatch).await? {
            return Err(rejection(&reason));
        }
    } else {
        services.resolve(&open, &resolution).await?;
    }
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// Returns the command of a request, if it has one.
fn correction(
    command_type: Option<String>,
    stream: Option<String>,
    body: &str,
) -> Result<Option<Command>, Problem> {
    let data = if body.trim().is_empty() { "{}" } else { body.trim() };
    match (command_type, stream) {
        (_, None) if data == "{}" => Ok(None),
        // It has no key, since its conflict ends only once. So a rejection is not stored either.
        (Some(command_type), Some(stream)) if !stream.is_empty() => Ok(Some(Command {
            command_type,
            stream,
            data: data.into(),
            idempotency_key: None,
            expected_version: None,
            metadata: Vec::new(),
        })),
        (Some(_), _) => {
            let detail = "expected the name of a stream after `stream=`, found none";
            Err(Problem::bad_request("stream-missing", detail))
        }
        (None, _) => {
            let detail = "expected the type of a command after `command=`, found none";
            Err(Problem::bad_request("request-invalid", detail))
        }
    }
}

/// The query of the route that accepts the conflicts of a stream.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct AcceptQuery {
    /// The stream of the conflicts' later events.
    #[param(example = "order-3")]
    stream: String,
    /// The number of open conflicts that you have seen. If there are more, none is accepted.
    at_most: Option<usize>,
}

/// Accepts the outcomes of all open conflicts of a stream.
#[utoipa::path(
    post,
    path = "/conflicts/accept",
    params(AcceptQuery),
    responses(
        (status = 204, description = "This request has resolved the conflicts"),
        (status = 307, description = "Another node takes the writes: see `Location`"),
        (status = 404, description = "The stream has no conflicts"),
        (status = 409, description = "The conflicts are already resolved, or one was resolved meanwhile"),
        (status = 412, description = "The stream has more open conflicts: see `expected` and `found`"),
        (status = 503, description = "The log, or the region that decides, is unavailable: send the same again"),
    )
)]
pub(crate) async fn accept_conflicts(
    State(services): State<Arc<Services>>,
    Query(AcceptQuery { stream, at_most }): Query<AcceptQuery>,
    CallerName(by): CallerName,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let open = services.open_conflicts_of(stream, at_most).await?;
    if let Some(response) = forward(&services, &open, &uri, &headers, "").await? {
        return Ok(response);
    }
    services.resolve(&open, &Resolution::new(None, by)).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// Returns the response of the other region to a request, if that region has to decide it.
async fn forward(
    services: &Services,
    open: &OpenConflicts,
    uri: &Uri,
    headers: &HeaderMap,
    body: &str,
) -> Result<Option<Response>, Problem> {
    let Some(region) = services.other_deciding_region(open) else { return Ok(None) };
    let unavailable = |reason: &str| {
        let detail =
            format!("region {region} resolves the conflicts of both regions, but {reason}");
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "region-unavailable", detail)
    };
    let mut ways = headers.get_all(header::VIA).iter();
    if ways.any(|way| way.to_str().is_ok_and(|way| way.contains(VIA_REGION))) {
        return Err(unavailable("it has passed the request on: give both the same --reactions-in"));
    }
    let path = uri.path_and_query().map_or(uri.path(), |it| it.as_str());
    let request = ForwardedRequest { path, credential: credential(headers), body };
    let response = services.forward(&request).await;
    let PeerResponse { status, body } =
        response.map_err(|reason| unavailable(&format!("it does not answer ({reason})")))?;
    let problem = serde_json::from_str::<Value>(&body).unwrap_or_default();
    match (status, problem["code"].as_str()) {
        (StatusCode::NO_CONTENT, _) => {
            services.wait_for_resolutions(open).await;
            Ok(Some(status.into_response()))
        }
        // A status of 401 would say that this region wants another login.
        (StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN, _) => {
            let detail = format!(
                "region {region} resolves the conflicts of both regions, and does not take this key \
                 or token for an operator's: send the request there"
            );
            Err(Problem::new(StatusCode::FORBIDDEN, "not-allowed", detail))
        }
        // This node has read the same request, and has found its conflicts.
        (_, Some("request-invalid" | "method-unknown")) => {
            Err(unavailable("it does not understand the request: upgrade it"))
        }
        (_, Some("not-found")) => {
            Err(unavailable("it has not found this conflict yet, or needs an upgrade"))
        }
        (_, Some(_)) if !status.is_redirection() => {
            let kind = [(header::CONTENT_TYPE, "application/problem+json")];
            Ok(Some((status, kind, body).into_response()))
        }
        _ => Err(unavailable(&format!("it answers {status}"))),
    }
}

impl From<ResolveError> for Problem {
    fn from(error: ResolveError) -> Self {
        let detail = error.to_string();
        match error {
            ResolveError::Unknown(_) | ResolveError::UnknownStream(_) => Self::not_found(detail),
            ResolveError::Resolved(_) | ResolveError::StreamResolved(_) => {
                Self::new(StatusCode::CONFLICT, "conflict-resolved", detail)
            }
            ResolveError::MoreConflicts { expected, found } => {
                Self::new(StatusCode::PRECONDITION_FAILED, "version-conflict", detail)
                    .with("expected", expected)
                    .with("found", found)
            }
            ResolveError::Views(error) => error.into(),
        }
    }
}
