//! The routes for erasing subjects.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, RawQuery, State};
use axum::http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::http::middleware::authorization::{CallerName, IsLimited};
use crate::http::{Problem, to_its_end};
use crate::log::{Erasure, LogError};
use crate::node::{ErasureError, ErasureReport, MAX_ERASED_STREAMS, Node};
use crate::services::Services;
use crate::views::{AllowedViews, ErasureEffect};

/// A stream that is erased.
#[derive(Serialize, ToSchema)]
pub(crate) struct ErasedStream {
    /// The number of its events.
    events: u64,
    /// Its new name.
    stream: String,
    /// The nodes that may still respond with the data.
    unreached: Vec<String>,
    /// The views in which rows appeared, or rows of other streams changed. Null if the node could not
    /// compare its views, or the key does not open them all.
    views: Option<Vec<ErasureEffect>>,
}

/// Destroys the key of a stream. Its events keep only their positions, types and times. This cannot
/// be undone.
#[utoipa::path(
    delete,
    path = "/streams/{stream}",
    params(("stream" = String, Path, example = "order-1")),
    responses(
        (status = 200, description = "The key is destroyed, and only the nodes in `unreached` may still answer with the data", body = ErasedStream,
            example = json!({ "events": 3, "stream": "$erased-17", "unreached": [], "views": [] })),
        (status = 404, description = "There is no such stream"),
        (status = 409, description = "The log is not encrypted, or the erasure would bring back a right or a row"),
        (status = 410, description = "The stream is erased already"),
        (status = 507, description = "The disk is full"),
    )
)]
pub(crate) async fn erase(
    State(services): State<Arc<Services>>,
    Path(stream): Path<String>,
    CallerName(by): CallerName,
    IsLimited(is_limited): IsLimited,
    RawQuery(query): RawQuery,
) -> Result<Json<ErasedStream>, Problem> {
    refuse_dry_run(query.as_deref())?;
    // An operator may erase in both regions, and must not fail because the other one was faster.
    let by_other = services.node.region.map(|_| Erasure { events: 0, stream: "$erased".into() });
    let erased =
        to_its_end(async move { services.erase(vec![stream], AllowedViews::default(), by).await });
    let ErasureReport { mut streams, unreached, views } = erased.await??;
    let Some(Erasure { events, stream }) = streams.pop().flatten().or(by_other) else {
        return Err(Problem::from(LogError::Erased).with("unreached", unreached));
    };
    Ok(Json(ErasedStream { events, stream, unreached, views: views.filter(|_| !is_limited) }))
}

/// Other parameters are ignored. But whoever guesses one like `dry_run=true` must not lose data by that.
fn refuse_dry_run(query: Option<&str>) -> Result<(), Problem> {
    if query.is_some_and(|query| query.to_ascii_lowercase().contains("dry")) {
        let detail =
            "nothing was erased: for a dry run, send the streams to POST /erasures/dry-run";
        return Err(Problem::bad_request("streams-invalid", detail));
    }
    Ok(())
}

/// The body of a request to erase several streams.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ErasureBody {
    streams: Vec<String>,
    /// The views in which deleted or hidden rows may come back.
    #[serde(default)]
    may_change: BTreeSet<String>,
}

impl ErasureBody {
    fn check(&self) -> Result<(), Problem> {
        let found = self.streams.len();
        if (1..=MAX_ERASED_STREAMS).contains(&found) {
            return Ok(());
        }
        let detail =
            format!("expected 1 to {MAX_ERASED_STREAMS} streams in a request, found {found}");
        Err(Problem::bad_request("streams-invalid", detail))
    }
}

/// Streams that are erased.
#[derive(Serialize, ToSchema)]
pub(super) struct ErasedBatch {
    /// The number of their events.
    events: u64,
    /// Their new names in order, and null for one that was erased before.
    streams: Vec<Option<String>>,
    /// The nodes that may still respond with the data.
    unreached: Vec<String>,
    /// The views in which rows appeared, or rows of other streams changed. Null if the node could not
    /// compare its views, or the key does not open them all.
    views: Option<Vec<ErasureEffect>>,
}

/// Erases up to 1,000 streams, all or none, in about the time of one. This cannot be undone.
///
/// An unknown stream causes 404, but an erased one does not, so retries are safe.
///
/// `may_change` names the views in which rows may come back. It needs access to all streams, and so does a dry run.
#[utoipa::path(
    post,
    path = "/erasures",
    request_body(content = ErasureBody, example = json!({ "streams": ["order-1"] })),
    responses(
        (status = 200, description = "The keys are destroyed, and only the nodes in `unreached` may still answer with the data. `streams` has the new names in order, and null for a stream that was erased before", body = ErasedBatch,
            example = json!({ "events": 3, "streams": ["$erased-17"], "unreached": [], "views": [] })),
        (status = 404, description = "One of the streams does not exist"),
        (status = 409, description = "The log is not encrypted, the erasure would bring back a right or a row, or a node has to be updated"),
        (status = 413, description = "The body is too large"),
        (status = 422, description = "The body is not a list of `streams`"),
        (status = 507, description = "The disk is full"),
    )
)]
pub(crate) async fn erase_all(
    State(services): State<Arc<Services>>,
    CallerName(by): CallerName,
    RawQuery(query): RawQuery,
    Json(body): Json<ErasureBody>,
) -> Result<Json<ErasedBatch>, Problem> {
    refuse_dry_run(query.as_deref())?;
    body.check()?;
    let may_change = AllowedViews::Named(body.may_change);
    let erased = to_its_end(async move { services.erase(body.streams, may_change, by).await });
    let ErasureReport { streams, unreached, views } = erased.await??;
    let events: u64 = streams.iter().flatten().map(|it| it.events).sum();
    let names: Vec<_> = streams.into_iter().map(|it| Some(it?.stream)).collect();
    Ok(Json(ErasedBatch { events, streams: names, unreached, views }))
}

/// The effects that an erasure would have on the views.
#[derive(Serialize, ToSchema)]
pub(super) struct ErasurePreview {
    /// The views in which rows would appear, or rows of other streams would change.
    views: Vec<ErasureEffect>,
}

/// Shows what erasing some streams would do to the views, and erases nothing. It takes as long as the erasure.
#[utoipa::path(
    post,
    path = "/erasures/dry-run",
    request_body(content = ErasureBody, example = json!({ "streams": ["order-1"] })),
    responses(
        (status = 200, description = "The erasure would be accepted", body = ErasurePreview,
            example = json!({ "views": [{ "view": "subscribers", "appeared": 1, "changed": 0, "removed": 0 }] })),
        (status = 404, description = "One of the streams does not exist"),
        (status = 409, description = "The log is not encrypted, the erasure would bring back a right or a row, or a node has to be updated"),
        (status = 413, description = "The body is too large"),
        (status = 422, description = "The body is not a list of `streams`"),
    )
)]
pub(crate) async fn dry_run_erasure(
    State(node): State<Arc<Node>>,
    Json(body): Json<ErasureBody>,
) -> Result<Json<ErasurePreview>, Problem> {
    body.check()?;
    let may_change = AllowedViews::Named(body.may_change);
    Ok(Json(ErasurePreview { views: node.preview_erasure(&body.streams, &may_change).await? }))
}

impl From<ErasureError> for Problem {
    fn from(error: ErasureError) -> Self {
        let detail = error.to_string();
        match error {
            ErasureError::Widens(_) => Self::new(StatusCode::CONFLICT, "erasure-widens", detail)
                .for_limited(Some("the erasure would bring back a right: record its removal in another stream first")),
            ErasureError::Revives(views) | ErasureError::RevivesOwn(views) => Self::new(StatusCode::CONFLICT, "erasure-widens", detail)
                .with("may_change", views.0)
                .for_limited(Some("the erasure would bring back deleted or hidden rows: an admin whose key is not limited can accept them with `everview erase --may-change`")),
            ErasureError::Uncompared { views, .. } => Self::new(StatusCode::INTERNAL_SERVER_ERROR, "erasure-unchecked", detail)
                .with("may_change", views.0),
            ErasureError::Unknown(_) => Self::not_found(detail),
            ErasureError::Unchecked(_) => Self::new(StatusCode::INTERNAL_SERVER_ERROR, "erasure-unchecked", detail),
            ErasureError::Write(error) => error.into(),
        }
    }
}
