//! Lets each request run on one log, although a compaction may replace the log at any time.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{MatchedPath, Request, State};
use axum::http::Method;
use axum::middleware::Next;
use axum::response::Response;

use crate::http::PROBES;
use crate::node::Node;

/// Returns true for the routes that do not wait for a switch: the probes, and those of the compaction itself.
fn is_exempt(route: &str) -> bool {
    PROBES.contains(&route) || matches!(route, "/compactions" | "/compactions/dry-run")
}

pub(crate) async fn on_one_log(
    State(node): State<Arc<Node>>,
    route: Option<MatchedPath>,
    request: Request,
    next: Next,
) -> Response {
    if node.cluster.is_some() || route.is_none_or(|route| is_exempt(route.as_str())) {
        return next.run(request).await;
    }
    if !matches!(*request.method(), Method::GET | Method::HEAD) {
        return node.log_switch.run_once(next.run(request)).await;
    }
    let (parts, _) = request.into_parts();
    let attempt = move || next.clone().run(Request::from_parts(parts.clone(), Body::empty()));
    node.log_switch.run_repeatable(attempt).await
}
