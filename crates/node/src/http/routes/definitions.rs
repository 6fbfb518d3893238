//! The route of the definitions.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Query, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use everview_core::Progress;
use everview_protocol::release::{DefinitionsVersion, Mistake, application_warning, removed_parts};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::{IntoParams, ToSchema};

use super::view_list::BuildProgress;
use crate::http::middleware::authorization::{CallerName, IsLimited, NoOperator};
use crate::http::middleware::preconditions::precondition;
use crate::http::{Problem, to_its_end};
use crate::node::{Publication, ReplaceError, for_viewers, hides_parts};
use crate::platform::logging;
use crate::rules::{AppModule, RulesError};
use crate::services::Services;
#[cfg(feature = "postgres")]
use crate::services::sources::postgres::with_column_types;
use crate::writer::WriteError;

/// How long a request waits for its views, so that it can tell whether they could be built.
const BUILD_TIMEOUT: Duration = Duration::from_secs(2);

/// The maximum number of characters of the reason for a version.
const MAX_REASON_CHARS: usize = 500;

/// The query of the route that returns the definitions.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct DefinitionsQuery {
    /// True for the text as it was sent, also if it has slices. Limited keys never get it, and only
    /// operators get one with reactions.
    #[serde(default)]
    #[param(example = true)]
    original: bool,
    /// True to declare the types that the columns of plain tables have in the database. Such a text is for
    /// generating the types of a program, and has no version.
    #[serde(default)]
    #[param(example = false)]
    types: bool,
}

/// The parts of definitions that were sent as JSON.
#[derive(ToSchema)]
#[expect(dead_code, reason = "the text is returned as it was sent")]
pub(super) struct DefinitionsFile {
    /// The version of the format.
    version: Option<u64>,
    /// The hash of the module, or `none`.
    app: Option<String>,
    views: Map<String, Value>,
    upcasters: Option<Map<String, Value>>,
    slices: Option<Map<String, Value>>,
    reactions: Option<Map<String, Value>>,
}

/// Returns the text of the definitions as it was sent, or as the node proposed it. If it has slices,
/// they are written as the views that they become. Reactions are left out: to edit, ask for `original`.
///
/// Without `original`, permissions, `public` and plain tables appear as the views that they compile to. Only an
/// operator's `original` has the tables of the source, the reactions and the module. Responses to limited keys also
/// omit slices, `group` and `public`.
#[utoipa::path(
    get,
    path = "/definitions",
    params(DefinitionsQuery),
    responses((status = 200, description = "The definitions, in TOML or JSON. `ETag` is their version", content((String = "application/toml"), (DefinitionsFile = "application/json"))))
)]
pub(crate) async fn definitions(
    State(services): State<Arc<Services>>,
    Query(DefinitionsQuery { original, types }): Query<DefinitionsQuery>,
    IsLimited(is_limited): IsLimited,
    NoOperator(is_no_operator): NoOperator,
) -> Response {
    let (text, version) = services.node.versioned_definitions(original && !types, is_limited).await;
    #[cfg(feature = "postgres")]
    if types && let Some(typed) = with_column_types(&services, &text).await {
        return as_file(typed, None);
    }
    as_file(if original && is_no_operator { for_viewers(text) } else { text }, version)
}

/// Returns the response with a text of definitions.
pub(super) fn as_file(text: String, version: Option<u64>) -> Response {
    let is_json = text.trim_start().starts_with('{');
    let kind = if is_json { "application/json" } else { "application/toml" };
    let partial = |version| [(header::ETAG, format!("\"0{version}\""))];
    let tag = if hides_parts(&text) { version.map(partial) } else { tag(version) };
    ([(header::CONTENT_TYPE, kind)], tag, text).into_response()
}

/// Returns true if `If-Match` has the tag of a text that leaves parts out. That is the version with a
/// leading zero, which a program reads as the same number.
fn has_partial_tag(headers: &HeaderMap) -> bool {
    let values = headers.get_all(header::IF_MATCH).iter().filter_map(|value| value.to_str().ok());
    let mut numbers = values.flat_map(|value| value.split(|sign: char| !sign.is_ascii_digit()));
    numbers.any(|number| number.starts_with('0') && number != "0")
}

fn tag(version: Option<u64>) -> Option<[(header::HeaderName, String); 1]> {
    version.map(|version| [(header::ETAG, format!("\"{version}\""))])
}

/// The query of the routes that make a version.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct ReasonQuery {
    /// The reason for the change, in at most 500 characters. `/definitions/versions` lists it.
    #[serde(default)]
    #[param(example = "Keep the region of each order")]
    reason: String,
}

/// Returns the origin and the condition of a request for a new version.
fn publication(
    by: Option<String>,
    via: &'static str,
    reason: &str,
    headers: &HeaderMap,
) -> Result<Publication, Problem> {
    let length = reason.chars().count();
    if MAX_REASON_CHARS < length {
        let detail =
            format!("expected a reason of at most {MAX_REASON_CHARS} characters, found {length}");
        return Err(Problem::bad_request("reason-too-long", detail));
    }
    let expected = precondition(headers)?.one_of;
    Ok(Publication { expected, ..Publication::new(by, via, reason.trim()) })
}

/// Replaces the definitions. The old views answer until the new ones are complete.
///
/// It waits up to 2 s for the new views. It returns 422 if a view exceeds its budget in that time, and otherwise 202.
/// `/views` then shows the progress, or a notice if the build fails later. The progress stays at 0 while new
/// PostgreSQL columns and tables are copied.
///
/// Until the build completes, queries and `GET /definitions` use the old definitions, and a restart discards the
/// new ones. An unchanged text creates no version. `If-Match` is checked again after the build.
///
/// Two checks keep you from deleting parts that you never saw. An incomplete text has a comment such as
/// `# Reactions are left out here…`, or the same for `Source tables` or `Rights`. The server rejects such a text if
/// it removes or changes those parts, also in `--views` and an operator's dry run. If reactions or tables were
/// omitted, the `ETag` has a leading zero, as in `"07"`. With that tag in `If-Match`, you cannot remove either. A
/// program that drops comments must therefore send `If-Match`.
#[utoipa::path(
    put,
    path = "/definitions",
    params(
        ReasonQuery,
        ("If-Match" = Option<String>, Header, description = "The version that is to be replaced, as in the `ETag` of `/definitions`"),
    ),
    request_body(
        content = String,
        content_type = "application/toml",
        example = "[views.orders]\nkey = \"subject\"\n[views.orders.on.OrderPlaced]\nset = { region = \"data.region\" }\n",
    ),
    responses(
        (status = 202, description = "The new views are built as `version`, or being built. `/views` has their progress", body = Replacement),
        (status = 412, description = "Another version is in use or being built"),
        (status = 413, description = "The body is too large"),
        (status = 422, description = "The definitions are invalid, remove parts that their sender was not shown, or a view outgrows its budget: `detail` says where and why"),
        (status = 507, description = "The disk is full"),
    )
)]
pub(crate) async fn define(
    State(services): State<Arc<Services>>,
    CallerName(by): CallerName,
    Query(ReasonQuery { reason }): Query<ReasonQuery>,
    headers: HeaderMap,
    text: String,
) -> Result<Response, Problem> {
    // Browsers name the origin of the page.
    let via = if headers.contains_key(header::ORIGIN) { "dashboard" } else { "http" };
    let mut publication = publication(by, via, &reason, &headers)?;
    publication.has_read_part = has_partial_tag(&headers);
    let undone = application_warning(&services.node.definitions().await, &text);
    let replaced = to_its_end(replace(services, text.clone(), publication)).await?;
    let mut body = replaced.map_err(|error| placed(error, &text))?;
    body.warnings.extend(undone);
    Ok((StatusCode::ACCEPTED, tag(body.version), axum::Json(body)).into_response())
}

/// Replaces the module of the application, and the definitions by those that it has.
///
/// The module may be any ES module that has no imports and exports the app as its default. One without `views`
/// removes the views. One with a command that the node decides in Rust is refused.
///
/// At startup, a node runs the stored module unless `--app` names a new or changed file. A node that cannot run the
/// module is not ready, and commands get 503 with the reason.
#[utoipa::path(
    put,
    path = "/app",
    params(
        ReasonQuery,
        ("If-Match" = Option<String>, Header, description = "The version that is to be replaced, as in the `ETag` of `/definitions`"),
    ),
    request_body(
        content = String,
        content_type = "text/javascript",
        example = "export default { views: { orders: { key: \"subject\", on: { OrderPlaced: { set: { region: \"data.region\" } } } } } };\n",
    ),
    responses(
        (status = 202, description = "The module decides as soon as its views are built. `app` is its hash", body = Replacement),
        (status = 412, description = "Another version is in use or being built"),
        (status = 413, description = "The body is too large"),
        (status = 422, description = "The module or its views are invalid, and the old ones go on: `detail` says where and why"),
        (status = 507, description = "The disk is full"),
    )
)]
pub(crate) async fn replace_app(
    State(services): State<Arc<Services>>,
    CallerName(by): CallerName,
    Query(ReasonQuery { reason }): Query<ReasonQuery>,
    headers: HeaderMap,
    text: String,
) -> Result<(StatusCode, axum::Json<Replacement>), Problem> {
    let publication = publication(by, "module", &reason, &headers)?;
    let module = AppModule::new("app.js".into(), text);
    let app = module.hash.clone();
    let replacing = async move {
        let definitions = services.node.prepare_app(module).await?;
        let replaced = replace(services, definitions.clone(), publication).await;
        replaced.map_err(|error| error.in_module(&definitions))
    };
    let body = Replacement { app: Some(app), ..to_its_end(replacing).await?? };
    Ok((StatusCode::ACCEPTED, axum::Json(body)))
}

/// The state of new definitions when their request is answered.
#[derive(Serialize, ToSchema)]
pub(super) struct Replacement {
    /// The hash of the module, if one was sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    app: Option<String>,
    building: Option<BuildProgress>,
    /// Null until the views are built.
    version: Option<u64>,
    /// The parts that only the old definitions have.
    removed: Vec<String>,
    /// The reactions whose open requests lack columns of the new views, the nodes that may be too old, and
    /// a change that an application's next build would undo.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<Mistake>,
}

/// Replaces the definitions. If their views are not built soon, it returns, and the build goes on.
async fn replace(
    services: Arc<Services>,
    text: String,
    publication: Publication,
) -> Result<Replacement, ReplaceError> {
    let parsed = services.node.parse_draft(&text).await?;
    let mut warnings =
        services.outdated_row_warnings(&parsed).await.map_err(ReplaceError::Share)?;
    let node = Arc::clone(&services.node);
    warnings.extend(node.old_node_warnings(node.module_version(&text).await));
    let release = node.begin_define(parsed, publication).await?;
    let begun = release.building;
    let removed = removed_parts(&node.definitions().await, &text);
    let mut finishing = Box::pin(async move { node.finish_define(release).await });
    let finished = match tokio::time::timeout(BUILD_TIMEOUT, &mut finishing).await {
        Ok(finished) => finished,
        Err(_) => match services.node.awaited_copy().or(services.node.views.state().building) {
            // Only storing is left, and the client must learn if that fails.
            None => finishing.await,
            Some(Progress { done, total }) => {
                tokio::spawn(finish_later(finishing));
                let done = done.min(total.saturating_sub(1));
                return Ok(Replacement {
                    app: None,
                    building: Some(BuildProgress { done, total }),
                    version: None,
                    removed,
                    warnings,
                });
            }
        },
    };
    let building = begun.map(|Progress { total, .. }| BuildProgress { done: total, total });
    Ok(Replacement { app: None, building, version: finished?, removed, warnings })
}

/// Finishes a replacement whose request is answered.
async fn finish_later(finishing: impl Future<Output = Result<Option<u64>, ReplaceError>>) {
    // A view that cannot be built is among the notices.
    if let Err(error) = finishing.await
        && !matches!(error, ReplaceError::Define(_) | ReplaceError::Stopped(_))
    {
        logging::warn!("the new definitions are not kept: {error}");
    }
}

/// Returns the problem of an error, with its line and column if it is about a part of the text.
pub(super) fn placed(error: ReplaceError, text: &str) -> Problem {
    match &error {
        ReplaceError::Parse(error) => Mistake::of_reading(text, error).into(),
        ReplaceError::Define(error) => Mistake::of_defining(text, error, None).into(),
        _ => error.into(),
    }
}

impl From<Mistake> for Problem {
    fn from(mistake: Mistake) -> Self {
        Self::new(StatusCode::UNPROCESSABLE_ENTITY, "definitions-invalid", mistake.to_string())
            .with("line", mistake.line)
            .with("column", mistake.column)
    }
}

impl Problem {
    fn of_stale(found: &DefinitionsVersion) -> Self {
        let DefinitionsVersion { version, by, reason, .. } = found;
        let by = by.as_ref().map_or_default(|by| format!(" by {by}"));
        let reason = if reason.is_empty() { String::new() } else { format!(" (\"{reason}\")") };
        let detail = format!(
            "expected the version in If-Match, found version {version}{by}{reason}. Make your change \
             to the text of /definitions?original=true, and send that with If-Match: \"{version}\""
        );
        Self::new(StatusCode::PRECONDITION_FAILED, "version-conflict", detail)
            .with("found", *version)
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
            ReplaceError::Stale(found) => Self::of_stale(&found),
            ReplaceError::Overtaken => {
                let detail = format!(
                    "{detail}: wait until /views has no `building`, and read /definitions again"
                );
                Self::new(StatusCode::PRECONDITION_FAILED, "version-conflict", detail)
            }
            ReplaceError::Share(error) => error.into(),
            ReplaceError::Stopped(stopped) => stopped.into(),
        }
    }
}
