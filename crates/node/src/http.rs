//! The HTTP interface of a node: its routes and the middleware around them.
//!
//! Requests come from the node's own `Listener`, or from a [`NodeService`] that a program has
//! mounted in its router. Both use `router`, whose main layers a request passes in this order:
//!
//! ```text
//! traffic        helps a balancer to avoid a node that drains or is cut off
//! observe        traces and metrics
//! cors           refuses foreign hosts and origins
//! gzip           compresses the response
//! authorization  applies the access file
//! body_limits    receives the body, within limits of size, time and memory
//! unreadable_definitions
//!                closes slices and public views if the node is too old for the definitions
//! log_switch     waits while a compacted log replaces the old one
//! preconditions  refuses conditional headers that cannot be checked
//! forward        passes a write on, if its client would not survive a redirect
//! routes         the handler, or else a file of the dashboard
//! ```
//!
//! With `--static`, a `StaticSite` stands before these layers, and responds with the files of a page.
//!
//! A handler fails with a `Problem`, which is sent as JSON (RFC 9457) with an error code.
//!
//! # Invariants
//!
//! - A request is authorized before its body is buffered, so a refused one reserves no memory.
//! - A mounted node handles requests on its own runtime. A response on the program's executor would
//!   hold the node, and a blocking stop on that executor would wait for it for ever.

mod caching;
mod cloudevents;
mod event_stream;
mod listener;
mod middleware;
mod problem;
pub(crate) mod routes;
mod service;
#[cfg(feature = "static-files")]
mod site;

use std::sync::Arc;
use std::time::Instant;

use axum::extract::{DefaultBodyLimit, MatchedPath, Request, State};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::Response;
use axum::routing::post;
use axum::{Extension, Router};

use crate::platform::metrics::{RequestMetrics, ServedRequest};
use crate::platform::traces;
use crate::services::Services;
use crate::views::NodeStopped;
pub(crate) use listener::Listener;
pub(crate) use middleware::authorization::AccessGuard;
pub(crate) use middleware::cors::{AllowedOrigins, InvalidAllowed};
pub(crate) use middleware::forward::Forwarder;
pub(crate) use middleware::traffic::probe_peers;
use middleware::{
    authorization, body_limits, cors, forward, gzip, log_switch, preconditions, traffic,
    unreadable_definitions,
};
use problem::Problem;
pub use service::NodeService;
pub(crate) use service::ServiceOwner;
#[cfg(feature = "static-files")]
pub(crate) use site::StaticSite;

/// The routes that balancers and orchestrators poll.
const PROBES: [&str; 3] = ["/healthz", "/readyz", "/trafficz"];

/// Returns the service that answers all requests, from the first check to the dashboard.
pub(crate) fn router(
    services: Arc<Services>,
    allowed: AllowedOrigins,
    guard: AccessGuard,
    forwarder: Arc<Forwarder>,
) -> Router {
    let node = Arc::clone(&services.node);
    let (routes, document) = routes::interface().split_for_parts();
    let scheme = if guard.is_encrypted { "https" } else { "http" };
    routes
        .route("/login", post(authorization::login).delete(authorization::logout))
        .fallback(routes::dashboard::read)
        .layer(Extension(guard.clone()))
        .layer(Extension(routes::batch::CommandRoute::new(Arc::clone(&node), guard.clone())))
        .layer(Extension(routes::openapi::finish(document)))
        .layer(Extension(Arc::clone(&forwarder)))
        .layer(from_fn_with_state((forwarder, Arc::clone(&node)), forward::forward))
        .layer(from_fn(preconditions::check))
        .layer(from_fn_with_state(Arc::clone(&node), routes::views::add_source_status))
        .layer(from_fn_with_state(Arc::clone(&node), log_switch::on_one_log))
        .layer(from_fn_with_state(Arc::clone(&node), unreadable_definitions::check))
        .layer(DefaultBodyLimit::disable())
        .layer(from_fn_with_state(
            body_limits::RequestMemory::new(node.memory, node.views.clone()),
            body_limits::receive,
        ))
        .layer(from_fn(problem::explain))
        .layer(from_fn_with_state((guard, Arc::clone(&node)), authorization::check))
        .layer(from_fn(event_stream::refuse_by_event))
        .layer(from_fn(gzip::pack))
        .layer(from_fn_with_state((Arc::new(allowed), node.cluster.clone()), cors::check))
        .layer(from_fn_with_state((Arc::clone(&node.metrics.requests), scheme), observe))
        .layer(from_fn_with_state(node, traffic::check))
        .with_state(routes::RouteState(services))
}

/// Traces a request, and counts it.
async fn observe(
    State((requests, scheme)): State<(Arc<RequestMetrics>, &'static str)>,
    route: Option<MatchedPath>,
    request: Request,
    next: Next,
) -> Response {
    let method = request.method().clone();
    let start = Instant::now();
    let route = route.as_ref().map_or("page", MatchedPath::as_str);
    let response = traces::request(scheme, route, request, next).await;
    let status = response.status();
    let code = response.extensions().get::<problem::ProblemCode>();
    let code = code.map(|code| code.0);
    let took = start.elapsed();
    requests.record(&ServedRequest { method: &method, route, status, code, took });
    response
}

/// Runs a change to its end, so that a client cannot keep it out of the audit by hanging up.
async fn to_its_end<T: Send + 'static>(
    change: impl Future<Output = T> + Send + 'static,
) -> Result<T, NodeStopped> {
    tokio::spawn(change).await.map_err(|_| NodeStopped)
}
