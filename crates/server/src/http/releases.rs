//! The addresses of dry runs, and of the versions of the definitions.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::response::Response;
use everview_protocol::release::{DryRun, Releases, removed_parts};
use serde::Deserialize;
use utoipa::IntoParams;

use super::Problem;
use super::definitions::{DefinitionsFile, as_file, placed};
use super::guard::NoOperator;
use crate::node::{KEPT_BYTES, Node, for_viewers};
use crate::views::DryRunError;

/// The query of a dry run.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct DryRunQuery {
    /// The position of an event that `refused` is to list if it is refused, now or with the draft.
    #[param(example = 1)]
    event: Option<u64>,
}

/// Replays the log with other definitions, and returns what would differ. Nothing is changed.
#[utoipa::path(
    post,
    path = "/definitions/dry-run",
    params(DryRunQuery),
    request_body(
        content = String,
        content_type = "application/toml",
        example = "app = \"none\"\n[views.orders]\nkey = \"subject\"\n[views.orders.on.OrderPlaced]\nset = { customer = \"data.customer\" }\n",
    ),
    responses(
        (status = 200, description = "The views, rows, cells and refused events that would differ, and the parts that would be removed", body = DryRun),
        (status = 413, description = "The draft has more than 1 MiB"),
        (status = 422, description = "The draft is invalid at `line` and `column`, or a view outgrows its budget"),
        (status = 503, description = "Another dry run is under way, or this one needs too much time or memory"),
    )
)]
pub(super) async fn dry_run(
    State(node): State<Arc<Node>>,
    Query(DryRunQuery { event }): Query<DryRunQuery>,
    NoOperator(is_no_operator): NoOperator,
    text: String,
) -> Result<Json<DryRun>, Problem> {
    if KEPT_BYTES < text.len() {
        let detail =
            format!("expected a draft of at most {KEPT_BYTES} bytes, found {}", text.len());
        return Err(Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "draft-too-large", detail));
    }
    // Others are told neither the module nor the reactions, so their drafts lack both.
    if !is_no_operator {
        node.check_draft(&text).await.map_err(|error| placed(error, &text))?;
    }
    let unavailable = |code, error: DryRunError| {
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, code, error.to_string())
    };
    let in_use = node.definitions().await;
    let removed = removed_parts(&if is_no_operator { for_viewers(in_use) } else { in_use }, &text);
    let mut run = node.views.dry_run(text, event).await?.map_err(|error| match error {
        DryRunError::Mistake(mistake) => mistake.into(),
        DryRunError::Busy => unavailable("dry-run-busy", error),
        DryRunError::GivenUp(_) => unavailable("dry-run-given-up", error),
    })?;
    run.removed = removed;
    Ok(Json(run))
}

/// The query of the list of versions.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct VersionsQuery {
    /// Lists the versions before this one.
    #[param(example = 100)]
    before: Option<u64>,
}

/// Returns the latest 100 versions of the definitions, each with who, when and why.
#[utoipa::path(
    get,
    path = "/definitions/versions",
    params(VersionsQuery),
    responses((status = 200, description = "The version in use, and the versions, the latest first", body = Releases))
)]
pub(super) async fn versions(
    State(node): State<Arc<Node>>,
    Query(VersionsQuery { before }): Query<VersionsQuery>,
) -> Result<Json<Releases>, Problem> {
    Ok(Json(node.releases(before.unwrap_or(u64::MAX)).await?))
}

/// Returns the text of a version. To roll back, send it to `PUT /definitions`.
#[utoipa::path(
    get,
    path = "/definitions/versions/{version}",
    params(("version" = u64, Path, description = "The number of the version", example = 1)),
    responses(
        (status = 200, description = "The definitions. Only operators get their reactions and module", content((String = "application/toml"), (DefinitionsFile = "application/json"))),
        (status = 404, description = "There is no such version, or its text was too long to keep"),
    )
)]
pub(super) async fn version(
    State(node): State<Arc<Node>>,
    Path(version): Path<u64>,
    NoOperator(is_no_operator): NoOperator,
) -> Result<Response, Problem> {
    let missing = || {
        Problem::not_found(format!(
            "the log has no text of version {version}: /definitions/versions lists the versions"
        ))
    };
    let text = node.text_of_version(version).await?.ok_or_else(missing)?;
    Ok(as_file(if is_no_operator { for_viewers(text) } else { text }, None))
}
