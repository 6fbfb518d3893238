//! The address of the definitions.

use std::sync::Arc;

use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};

use super::guard::Caller;
use super::views::progress;
use super::{Problem, to_its_end};
use crate::node::{Node, ReplaceError};

/// Returns the text of the definitions as it was sent, or as the node proposed it.
#[utoipa::path(
    get,
    path = "/definitions",
    responses((status = 200, description = "The definitions, in TOML or JSON", body = String, content_type = "application/toml"))
)]
pub(super) async fn definitions(State(node): State<Arc<Node>>) -> Response {
    let text = node.definitions().await;
    let is_json = text.trim_start().starts_with('{');
    let kind = if is_json { "application/json" } else { "application/toml" };
    ([(header::CONTENT_TYPE, kind)], text).into_response()
}

/// Replaces the definitions. The old views answer until the new ones are complete.
#[utoipa::path(
    put,
    path = "/definitions",
    request_body(
        content = String,
        content_type = "application/toml",
        example = "[views.orders]\nkey = \"subject\"\n[views.orders.on.OrderPlaced]\nset = { region = \"data.region\" }\n",
    ),
    responses(
        (status = 202, description = "The new views are being built. `/views` has their progress", body = Value),
        (status = 413, description = "The body is too large"),
        (status = 422, description = "The definitions are invalid: `detail` says where and why"),
    )
)]
pub(super) async fn define(
    State(node): State<Arc<Node>>,
    Caller(by): Caller,
    text: String,
) -> Result<(StatusCode, axum::Json<Value>), Problem> {
    let building = to_its_end(async move { node.define(text, by).await }).await??;
    Ok((StatusCode::ACCEPTED, axum::Json(json!({ "building": building.map(progress) }))))
}

impl From<ReplaceError> for Problem {
    fn from(error: ReplaceError) -> Self {
        let detail = error.to_string();
        match error {
            ReplaceError::Parse(_) | ReplaceError::Define(_) => {
                Self::new(StatusCode::UNPROCESSABLE_ENTITY, "definitions-invalid", detail)
            }
            ReplaceError::Store(_) => {
                Self::new(StatusCode::INTERNAL_SERVER_ERROR, "definitions-not-stored", detail)
            }
            ReplaceError::Share(error) => error.into(),
            ReplaceError::Stopped(stopped) => stopped.into(),
        }
    }
}
