//! Closes slices and public views while the node cannot read the definitions in force.
//!
//! The response is 503 and not 403, so clients keep their rows and unsent commands, and try another node.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{MatchedPath, Request, State};
use axum::http::{StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use futures_util::StreamExt as _;

use super::authorization::{IsLimited, WithinScope};
use crate::http::Problem;
use crate::node::{Node, NodeFailure};

/// Refuses an authorized request whose permission may be outdated, or ends its stream of events as soon as it is.
pub(crate) async fn check(State(node): State<Arc<Node>>, request: Request, next: Next) -> Response {
    if node.cluster.is_none() || !depends_on_definitions(&request) {
        return next.run(request).await;
    }
    if node.has_unreadable_definitions() {
        let detail = NodeFailure::UnreadableDefinitions.to_string();
        return Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not-ready", detail).into_response();
    }
    let response = next.run(request).await;
    if response.headers().get(header::CONTENT_TYPE).is_none_or(|it| it != "text/event-stream") {
        return response;
    }
    let closed = node.definitions_become_unreadable();
    response.map(|body| Body::from_stream(body.into_data_stream().take_until(closed)))
}

fn depends_on_definitions(request: &Request) -> bool {
    let extensions = request.extensions();
    match extensions.get().map(MatchedPath::as_str) {
        // Clients find the other nodes by these.
        Some("/cluster" | "/status") => false,
        // Even a key for this one view can read public views in a subquery.
        Some("/views/{view}" | "/views/{view}/changes") => {
            matches!(extensions.get(), Some(IsLimited(true)))
        }
        _ => matches!(extensions.get(), Some(WithinScope(Some(_)))),
    }
}
