//! The address of the definitions.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Query, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use everview_core::Progress;
use serde::Deserialize;
use serde_json::{Value, json};
use utoipa::IntoParams;

use super::guard::{Caller, Limited, NoOperator};
use super::views::progress;
use super::{Problem, to_its_end};
use crate::command_line::eprint_line;
use crate::node::{Node, ReplaceError};
use crate::rules::{AppModule, RulesError};
use crate::writer::WriteError;

/// How long a request waits for its views, so that it can tell whether they could be built.
const BUILD_TIMEOUT: Duration = Duration::from_secs(2);

/// The query of the address that returns the definitions.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct DefinitionsQuery {
    /// True for the text as it was sent, also if it has slices. Limited keys never get it, and only
    /// operators get one with reactions.
    #[serde(default)]
    #[param(example = true)]
    original: bool,
}

/// Returns the text of the definitions as it was sent, or as the node proposed it. If it has slices,
/// they are written as the views that they become.
#[utoipa::path(
    get,
    path = "/definitions",
    params(DefinitionsQuery),
    responses((status = 200, description = "The definitions, in TOML or JSON", body = String, content_type = "application/toml"))
)]
pub(super) async fn definitions(
    State(node): State<Arc<Node>>,
    Query(DefinitionsQuery { original }): Query<DefinitionsQuery>,
    Limited(is_limited): Limited,
    NoOperator(is_no_operator): NoOperator,
) -> Response {
    let text = if !original || is_limited {
        node.told_definitions(is_limited).await
    } else if is_no_operator {
        node.definitions_for_viewers().await
    } else {
        node.definitions().await
    };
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
        (status = 202, description = "The new views are built, or being built. `/views` has their progress", body = Value),
        (status = 413, description = "The body is too large"),
        (status = 422, description = "The definitions are invalid, or a view outgrows its budget: `detail` says where and why"),
    )
)]
pub(super) async fn define(
    State(node): State<Arc<Node>>,
    Caller(by): Caller,
    text: String,
) -> Result<(StatusCode, axum::Json<Value>), Problem> {
    let building = to_its_end(replace(node, text, by)).await??;
    Ok((StatusCode::ACCEPTED, axum::Json(json!({ "building": building.map(progress) }))))
}

/// Replaces the module of the application, and the definitions by those that it has.
#[utoipa::path(
    put,
    path = "/app",
    request_body(
        content = String,
        content_type = "text/javascript",
        example = "export default { views: { orders: { key: \"subject\", on: { OrderPlaced: { set: { region: \"data.region\" } } } } } };\n",
    ),
    responses(
        (status = 202, description = "The module decides as soon as its views are built. `app` is its hash", body = Value),
        (status = 413, description = "The body is too large"),
        (status = 422, description = "The module or its views are invalid, and the old ones go on: `detail` says where and why"),
    )
)]
pub(super) async fn replace_app(
    State(node): State<Arc<Node>>,
    Caller(by): Caller,
    text: String,
) -> Result<(StatusCode, axum::Json<Value>), Problem> {
    let module = AppModule::new("app.js".into(), text);
    let app = module.hash.clone();
    let replacing = async move {
        let definitions = node.prepare_app(module).await?;
        replace(node, definitions, by).await
    };
    let building = to_its_end(replacing).await??.map(progress);
    Ok((StatusCode::ACCEPTED, axum::Json(json!({ "app": app, "building": building }))))
}

/// Replaces the definitions. Returns the progress if the views are not built soon; the build goes on
/// then.
async fn replace(
    node: Arc<Node>,
    text: String,
    by: Option<String>,
) -> Result<Option<Progress>, ReplaceError> {
    let begun = node.begin_define(&text).await?;
    let views = node.views.clone();
    let mut finishing = Box::pin(async move { node.finish_define(text, by).await });
    let finished = match tokio::time::timeout(BUILD_TIMEOUT, &mut finishing).await {
        Ok(finished) => finished,
        Err(_) => match views.state().building {
            // Only storing is left, and the client must learn if that fails.
            None => finishing.await,
            Some(Progress { done, total }) => {
                tokio::spawn(finish_later(finishing));
                return Ok(Some(Progress { done: done.min(total.saturating_sub(1)), total }));
            }
        },
    };
    finished.map(|()| begun.map(|Progress { total, .. }| Progress { done: total, total }))
}

/// Finishes a replacement whose request is answered.
async fn finish_later(finishing: impl Future<Output = Result<(), ReplaceError>>) {
    // A view that cannot be built is among the notices.
    if let Err(error @ (ReplaceError::Store(_) | ReplaceError::Share(_))) = finishing.await {
        eprint_line(&format!("everview: the new definitions are not kept: {error}"));
    }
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
            ReplaceError::App(RulesError::Failed(_)) => {
                Self::new(StatusCode::UNPROCESSABLE_ENTITY, "app-invalid", detail)
            }
            ReplaceError::App(RulesError::Unavailable(_)) => WriteError::Rules(detail).into(),
            ReplaceError::Share(error) => error.into(),
            ReplaceError::Stopped(stopped) => stopped.into(),
        }
    }
}
