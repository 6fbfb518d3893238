//! The address for erasing a subject.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use serde_json::{Value, json};

use super::guard::Caller;
use super::{Problem, to_its_end};
use crate::node::{ErasureError, Node};

/// Destroys the key of a stream. Its events keep only their positions, types and times. This cannot
/// be undone.
#[utoipa::path(
    delete,
    path = "/streams/{stream}",
    params(("stream" = String, Path, example = "order-1")),
    responses(
        (status = 200, description = "The key is destroyed, and no view has the data", body = Value,
            example = json!({ "events": 3, "stream": "$erased-17" })),
        (status = 404, description = "There is no such stream"),
        (status = 409, description = "The log is not encrypted, or the erasure would widen a right"),
        (status = 410, description = "The stream is erased already"),
    )
)]
pub(super) async fn erase(
    State(node): State<Arc<Node>>,
    Path(stream): Path<String>,
    Caller(by): Caller,
) -> Result<Json<Value>, Problem> {
    let unknown = Problem::not_found(format!("no event has the subject `{stream}`"));
    let erased = to_its_end(async move { node.erase(stream, by).await }).await??.ok_or(unknown)?;
    Ok(Json(json!({ "events": erased.events, "stream": erased.stream })))
}

impl From<ErasureError> for Problem {
    fn from(error: ErasureError) -> Self {
        let detail = error.to_string();
        match error {
            ErasureError::Widens(_) => Self::new(StatusCode::CONFLICT, "erasure-widens", detail)
                .for_limited(Some("the erasure would bring back a right: record its removal in another stream first")),
            ErasureError::Busy => Self::new(StatusCode::CONFLICT, "stream-busy", detail),
            ErasureError::Unchecked(_) => Self::new(StatusCode::INTERNAL_SERVER_ERROR, "erasure-unchecked", detail),
            ErasureError::Write(error) => error.into(),
        }
    }
}
