//! The `OpenAPI` document, which describes the interface for programs.

use axum::Extension;
use axum::http::header;
use axum::response::IntoResponse;
use bytes::Bytes;
use utoipa::openapi::schema::{Object, ObjectBuilder, Type};
use utoipa::openapi::{Components, Content, Info, OpenApi, OpenApiBuilder, Ref, RefOr, Response};

/// The errors that any request may return.
const REFUSALS: [(&str, &str); 4] = [
    ("400", "The request is invalid: `detail` says why"),
    ("403", "Pages of this origin may not send requests to the node"),
    ("421", "The node does not accept requests for this host name"),
    ("503", "The node is stopping, or its log is read-only"),
];

/// The document as JSON.
#[derive(Debug, Clone)]
pub(super) struct ApiDocument(Bytes);

/// Returns a document without addresses.
pub(super) fn begin() -> OpenApi {
    let text = || Object::with_type(Type::String);
    let problem = ObjectBuilder::new()
        .property("type", text())
        .property("title", text())
        .property("status", Object::with_type(Type::Integer))
        .property("code", text())
        .property("detail", text());
    let mut components = Components::new();
    components.schemas.insert("Problem".into(), problem.into());
    let info = Info::new("Everview", env!("CARGO_PKG_VERSION"));
    OpenApiBuilder::new().info(info).components(Some(components)).build()
}

/// Adds the errors to all operations, and returns the document as JSON.
pub(super) fn finish(mut document: OpenApi) -> ApiDocument {
    let problem = Content::new(Some(Ref::from_schema_name("Problem")));
    for item in document.paths.paths.values_mut() {
        let operations = [&mut item.get, &mut item.put, &mut item.post];
        for operation in operations.into_iter().flatten() {
            let responses = &mut operation.responses.responses;
            for (status, description) in REFUSALS {
                responses.entry(status.into()).or_insert_with(|| Response::new(description).into());
            }
            for (_, response) in responses.iter_mut().filter(|(status, _)| "400" <= status.as_str())
            {
                if let RefOr::T(response) = response {
                    let kind = "application/problem+json".to_owned();
                    response.content.insert(kind, problem.clone().into());
                }
            }
        }
    }
    ApiDocument(document.to_json().unwrap_or_default().into())
}

/// Returns this document.
#[utoipa::path(
    get,
    path = "/openapi.json",
    responses((status = 200, description = "The OpenAPI document", body = serde_json::Value))
)]
pub(super) async fn document(
    Extension(ApiDocument(text)): Extension<ApiDocument>,
) -> impl IntoResponse {
    ([(header::CONTENT_TYPE, "application/json")], text)
}
