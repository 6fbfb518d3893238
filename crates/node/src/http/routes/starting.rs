//! The responses of a node while it copies the shared log.

use std::sync::{Arc, OnceLock};

use axum::Router;
use axum::body::HttpBody as _;
use axum::extract::{Request, State};
use axum::http::{StatusCode, header};
use axum::middleware::{from_fn, from_fn_with_state};
use axum::response::{IntoResponse as _, Response};
use axum::routing::{any, get};
use hyper::service::Service as _;
use hyper_util::service::TowerToHyperService;
use tokio::sync::watch;

use crate::auth::AccessControl;
use crate::cluster::CopyProgress;
use crate::http::middleware::{authorization, cors, forward};
use crate::http::{AllowedOrigins, Problem, event_stream};

/// The progress of the copy, and who may learn it.
type StartupState = (watch::Receiver<CopyProgress>, Option<Arc<AccessControl>>);

/// Returns the service that refuses all but `/healthz` until the node's own is `ready`.
pub(crate) fn routes(
    progress: StartupState,
    allowed: AllowedOrigins,
    ready: Arc<OnceLock<Router>>,
) -> Router {
    let refusing = event_stream::FOLLOWED
        .into_iter()
        .fold(Router::new(), |routes, path| routes.route(path, any(refuse)))
        .route("/healthz", get("ok\n"))
        .fallback(refuse)
        .layer(from_fn(event_stream::refuse_by_event))
        .layer(from_fn_with_state((Arc::new(allowed), None), cors::check))
        .with_state(progress);
    // A connection may outlast the start.
    Router::new().fallback(move |mut request: Request| {
        // The guard goes by the route that has matched, so nothing of this router may stay.
        request.extensions_mut().clear();
        TowerToHyperService::new(ready.get().unwrap_or(&refusing).clone()).call(request)
    })
}

async fn refuse(State((copied, access)): State<StartupState>, request: Request) -> Response {
    let (head, body) = request.into_parts();
    // A body is not read, so the connection cannot be used again.
    let close = (!body.is_end_stream()).then_some([(header::CONNECTION, "close")]);
    if head.headers.contains_key(forward::FORWARDED) {
        // A standby may not know yet that its leader was restarted. After this it waits for the next.
        return (StatusCode::TEMPORARY_REDIRECT, close, ()).into_response();
    }
    let problem = |copied: CopyProgress| {
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not-ready", copied.to_string())
    };
    if authorization::is_limited(access.as_deref(), &head.headers).await {
        return (close, problem(CopyProgress::default())).into_response();
    }
    let copied = *copied.borrow();
    let CopyProgress { entries, total, events } = copied;
    let problem = problem(copied).with("copied", entries).with("total", total);
    (close, problem.with("events", events)).into_response()
}
