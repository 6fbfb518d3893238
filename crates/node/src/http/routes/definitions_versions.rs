//! The routes of dry runs, and of the versions of the definitions.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::response::Response;
use everview_protocol::release::{DryRun, Mistake, Releases, application_warning, removed_parts};
use everview_sync::definitions::ParsedDefinitions;
use everview_sync::definitions::sources::newly_read;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::definitions::{DefinitionsFile, as_file, placed};
use crate::http::Problem;
use crate::http::middleware::authorization::NoOperator;
use crate::node::{MAX_STORED_TEXT_BYTES, Node, ReplaceError, for_viewers};
use crate::platform::version::EverviewVersion;
use crate::rules::{AppModule, CommandChange};
use crate::services::Services;
use crate::views::{DryRunDraft, DryRunError};
use crate::writer::CommandShape;

/// The query of a dry run.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct DryRunQuery {
    /// The position of an event that `refused` is to list if it is refused, now or with the draft.
    #[param(example = 1)]
    event: Option<u64>,
}

/// Replays the log with other definitions, and returns what would differ. Nothing is changed.
///
/// A server performs one dry run at a time, within 10 minutes and its spare memory, and stops it if you disconnect. A
/// draft with too large a view gets 422.
///
/// `refused` has the first 10 events of each kind, whose counts include the events that wait behind them. Each view
/// lists its first 20 differing rows. `removed` has names such as `views.NAME`, `views.NAME.group`,
/// `views.NAME.public`, `upcasters.TYPE`, `slices.NAME`, `tables.NAME` and `events.NAME`, and for operators also
/// `reactions.NAME` and `app`.
///
/// `warnings` reports views, columns and rows that become public, open requests whose rows lack new columns,
/// changes that an application's next build would undo, and nodes that may be too old. While the whole log is in
/// memory, it also lists names that occur in no event.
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
pub(crate) async fn dry_run(
    State(services): State<Arc<Services>>,
    Query(DryRunQuery { event }): Query<DryRunQuery>,
    NoOperator(is_no_operator): NoOperator,
    text: String,
) -> Result<Json<DryRun>, Problem> {
    if MAX_STORED_TEXT_BYTES < text.len() {
        let detail = format!(
            "expected a draft of at most {MAX_STORED_TEXT_BYTES} bytes, found {}",
            text.len()
        );
        return Err(Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "draft-too-large", detail));
    }
    // Others are told neither the module nor the reactions, so their drafts lack both.
    if !is_no_operator {
        let checked =
            async { services.node.check_draft(&services.node.parse_draft(&text).await?).await };
        checked.await.map_err(|error| placed(error, &text))?;
    }
    let in_use = services.node.definitions().await;
    let in_use = if is_no_operator { for_viewers(in_use) } else { in_use };
    let built_with = services.node.module_version(&text).await;
    let undone = application_warning(&in_use, &text);
    let draft = DryRunDraft { text, event, has_event_schemas: false };
    let mut run = replay(&services, &in_use, draft, built_with, Problem::from).await?;
    run.warnings.extend(undone);
    Ok(Json(run))
}

async fn replay(
    services: &Services,
    in_use: &str,
    mut draft: DryRunDraft,
    built_with: Option<EverviewVersion>,
    problem_of: fn(Mistake) -> Problem,
) -> Result<DryRun, Problem> {
    let unavailable = |code, error: DryRunError| {
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, code, error.to_string())
    };
    let removed = removed_parts(in_use, &draft.text);
    let copied = newly_read(in_use, &draft.text);
    // The dry run reports the mistakes of a draft, with their places.
    let parsed = services.node.parse_draft(&draft.text).await.unwrap_or_default();
    if !parsed.tables.is_empty() {
        draft.text.clone_from(&parsed.text);
    }
    let warnings = services.outdated_row_warnings(&parsed).await?;
    let forecast = services.forecast_reactions(&parsed).await?;
    let mut run =
        services.node.views.dry_run(draft, forecast).await?.map_err(|error| match error {
            DryRunError::Mistake(mistake) => problem_of(mistake),
            DryRunError::Busy => unavailable("dry-run-busy", error),
            DryRunError::GivenUp(_) => unavailable("dry-run-given-up", error),
        })?;
    run.removed = removed;
    run.copied = copied;
    run.warnings.extend(warnings);
    run.warnings.extend(services.node.old_node_warnings(built_with));
    Ok(run)
}

/// The effect that a module would have. Nothing was changed.
#[derive(Serialize, ToSchema)]
pub(super) struct AppDryRun {
    /// The commands of the running module that it would take otherwise.
    commands: Vec<CommandChange>,
    #[serde(flatten)]
    views: DryRun,
}

/// Does the same for a module, and also returns the commands of the running one that it would refuse.
#[utoipa::path(
    post,
    path = "/app/dry-run",
    request_body(
        content = String,
        content_type = "text/javascript",
        example = "export default { views: { orders: { key: \"subject\", on: { OrderPlaced: {} } } } };\n",
    ),
    responses(
        (status = 200, description = "The commands, views and rows that would differ", body = AppDryRun),
        (status = 413, description = "The body is too large"),
        (status = 422, description = "The module or its views are invalid: `detail` says where and why"),
        (status = 503, description = "Another dry run is under way, or this one needs too much time or memory"),
    )
)]
pub(crate) async fn dry_run_app(
    State(services): State<Arc<Services>>,
    text: String,
) -> Result<Json<AppDryRun>, Problem> {
    let module = Arc::new(AppModule::new("app.js".into(), text));
    let description = services.node.describe_app(&module).await?;
    let checked = match ParsedDefinitions::new(&description.definitions) {
        Ok(parsed) => services.check_reactions(&parsed.into()).await?,
        Err(error) => Err(error),
    };
    checked.map_err(|error| ReplaceError::from(error).in_module(&description.definitions))?;
    let changes =
        services.node.writer.commands().await?.into_iter().filter_map(
            |(name, shape)| match shape {
                CommandShape::Schema(schema) => description.change_of(name, &schema),
                CommandShape::Needs(_) => None,
            },
        );
    let commands = changes.collect();
    // The line of a mistake is one of the generated definitions, which the sender never saw.
    let without_line = |mistake: Mistake| {
        Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "definitions-invalid", mistake.message)
    };
    let in_use = services.node.definitions().await;
    let has_event_schemas = description.events.has_event_schemas;
    let draft = DryRunDraft { text: description.definitions, event: None, has_event_schemas };
    let views = replay(&services, &in_use, draft, module.built_with(), without_line).await?;
    Ok(Json(AppDryRun { commands, views }))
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
pub(crate) async fn versions(
    State(node): State<Arc<Node>>,
    Query(VersionsQuery { before }): Query<VersionsQuery>,
) -> Result<Json<Releases>, Problem> {
    Ok(Json(node.definitions_versions(before.unwrap_or(u64::MAX)).await?))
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
pub(crate) async fn version(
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
