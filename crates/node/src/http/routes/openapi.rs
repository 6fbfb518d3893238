//! The `OpenAPI` document, which describes the interface for programs.

use axum::Extension;
use axum::http::header;
use axum::response::IntoResponse;
use bytes::Bytes;
use serde_json::{Map, Value};
use utoipa::ToSchema;
use utoipa::openapi::path::Operation;
use utoipa::openapi::security::{Http, HttpAuthScheme, SecurityRequirement, SecurityScheme};
use utoipa::openapi::{
    ComponentsBuilder, Content, Info, OpenApi, OpenApiBuilder, Ref, RefOr, Response,
};

use crate::http::problem::ProblemBody;

/// The errors that any request may return.
const REFUSALS: [(&str, &str); 5] = [
    ("400", "The request is invalid: `detail` says why"),
    ("403", "The key does not allow this, or pages of this origin may not send requests"),
    ("421", "The node does not accept requests for this host name"),
    ("500", "The log, a view or the rules have failed"),
    ("503", "The node is stopping, or its log is read-only"),
];

/// The errors of a request that needs a key or token.
const KEY_REFUSALS: [(&str, &str); 2] = [
    ("401", "The key or token is missing or invalid"),
    ("429", "There are too many requests: try again later"),
];

/// The errors of a request with a body.
const BODY_REFUSALS: [(&str, &str); 3] = [
    ("408", "The body took too long"),
    ("413", "The body is too large"),
    ("415", "The type or the encoding of the body is not supported"),
];

/// The name of the security scheme.
const BEARER: &str = "bearer";

/// The document as JSON.
#[derive(Debug, Clone)]
pub(crate) struct ApiDocument(Bytes);

/// Returns a document without routes.
pub(crate) fn begin() -> OpenApi {
    let mut bearer = Http::new(HttpAuthScheme::Bearer);
    bearer.description = Some("An API key or a token, if the node has `--access`".into());
    let mut components = ComponentsBuilder::new().schema_from::<ProblemBody>().build();
    components.add_security_scheme(BEARER, SecurityScheme::Http(bearer));
    // The empty requirement is that of a node without an access file.
    let security =
        [SecurityRequirement::new(BEARER, Vec::<String>::new()), SecurityRequirement::default()];
    let info = Info::new("Everview", env!("CARGO_PKG_VERSION"));
    OpenApiBuilder::new().info(info).components(Some(components)).security(Some(security)).build()
}

/// Adds the errors to all operations, and returns the document as JSON.
pub(crate) fn finish(mut document: OpenApi) -> ApiDocument {
    for item in document.paths.paths.values_mut() {
        let operations = [&mut item.get, &mut item.put, &mut item.post, &mut item.delete];
        operations.into_iter().flatten().for_each(add_errors);
    }
    ApiDocument(document.to_json().unwrap_or_default().into())
}

fn add_errors(operation: &mut Operation) {
    let mut refusals = REFUSALS.to_vec();
    // Only the routes that are open to all have a `security` of their own.
    if operation.security.is_none() {
        refusals.extend(KEY_REFUSALS);
    }
    if operation.request_body.is_some() {
        refusals.extend(BODY_REFUSALS);
    }
    let responses = &mut operation.responses.responses;
    for (status, description) in refusals {
        responses.entry(status.into()).or_insert_with(|| Response::new(description).into());
    }
    let problem = Content::new(Some(Ref::from_schema_name(ProblemBody::name())));
    // A redirect to the leader has a problem too.
    for (_, response) in responses.iter_mut().filter(|(status, _)| "307" <= status.as_str()) {
        if let RefOr::T(response) = response {
            response.content.insert("application/problem+json".into(), problem.clone().into());
        }
    }
}

/// The parts of this document, which the `OpenAPI` specification defines.
#[derive(ToSchema)]
#[expect(dead_code, reason = "utoipa has no schema of its own document")]
struct OpenApiDocument {
    openapi: String,
    info: Map<String, Value>,
    paths: Map<String, Value>,
    components: Map<String, Value>,
    security: Vec<Map<String, Value>>,
}

/// Returns this document.
#[utoipa::path(
    get,
    path = "/openapi.json",
    responses((status = 200, description = "The OpenAPI document", body = OpenApiDocument))
)]
pub(super) async fn document(
    Extension(ApiDocument(text)): Extension<ApiDocument>,
) -> impl IntoResponse {
    ([(header::CONTENT_TYPE, "application/json")], text)
}
