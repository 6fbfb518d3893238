//! The HTTP interface of a node: its routes and what every request passes through.

mod application;
mod batch;
mod boards;
mod bodies;
mod changes;
mod commands;
mod conditions;
mod definitions;
mod erasure;
mod event_stream;
mod events;
mod following;
mod forward;
mod guard;
mod gzip;
mod inquiry;
mod intake;
mod listener;
mod openapi;
mod origin;
mod page;
mod problem;
mod reactions;
mod releases;
mod service;
mod slice;
pub(crate) mod starting;
mod state;
mod status;
mod views;

use std::sync::Arc;
use std::time::Instant;

use axum::extract::{DefaultBodyLimit, MatchedPath, Request, State};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::Response;
use axum::routing::post;
use axum::{Extension, Router};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use crate::metrics::{Answered, Requests};
use crate::node::Node;
use crate::traces;
use crate::views::Stopped;
pub(crate) use forward::Forwarder;
pub(crate) use guard::Guard;
pub(crate) use listener::Listener;
pub(crate) use origin::{Allowed, InvalidAllowed};
use problem::Problem;
pub use service::NodeService;
pub(crate) use service::ServiceOwner;

/// Returns all routes. Their handlers also describe them for the `OpenAPI` document.
fn interface() -> OpenApiRouter<Arc<Node>> {
    OpenApiRouter::with_openapi(openapi::begin())
        .routes(routes!(events::follow, events::append))
        .routes(routes!(events::follow_stream, events::append_to))
        .routes(routes!(slice::follow, slice::compare))
        .routes(routes!(slice::check::check_slice))
        .routes(routes!(slice::snapshot::slice_snapshot))
        .routes(routes!(erasure::erase))
        .routes(routes!(erasure::erase_all))
        .routes(routes!(erasure::dry_run_erasure))
        .routes(routes!(commands::known, batch::dispatch))
        .routes(routes!(commands::dispatch))
        .routes(routes!(views::list))
        .routes(routes!(views::read))
        .routes(routes!(changes::changes))
        .routes(routes!(boards::read, boards::save))
        .routes(routes!(boards::tiles))
        .routes(routes!(boards::answer))
        .routes(routes!(inquiry::inquire))
        .routes(routes!(definitions::definitions, definitions::define))
        .routes(routes!(definitions::replace_app))
        .routes(routes!(releases::dry_run))
        .routes(routes!(releases::dry_run_app))
        .routes(routes!(releases::versions))
        .routes(routes!(releases::version))
        .routes(routes!(reactions::list))
        .routes(routes!(reactions::retry))
        .routes(routes!(reactions::discard))
        .routes(routes!(reactions::pause))
        .routes(routes!(reactions::resume))
        .routes(routes!(reactions::announce_import))
        .routes(routes!(reactions::secret))
        .routes(routes!(application::commands))
        .routes(routes!(application::view_as))
        .routes(routes!(state::cluster))
        .routes(routes!(state::remove_member))
        .routes(routes!(state::lead))
        .routes(routes!(status::status))
        .routes(routes!(status::followers))
        .routes(routes!(status::history))
        .routes(routes!(state::conflicts))
        .routes(routes!(state::health))
        .routes(routes!(state::readiness))
        .routes(routes!(state::metrics))
        .routes(routes!(state::snapshot))
        .routes(routes!(openapi::document))
}

/// Returns the service that answers all requests, from the first check to the dashboard.
pub(crate) fn routes(
    node: Arc<Node>,
    allowed: Allowed,
    guard: Guard,
    forwarder: Forwarder,
) -> Router {
    let (routes, document) = interface().split_for_parts();
    let scheme = if guard.is_encrypted { "https" } else { "http" };
    let forwarder = Arc::new(forwarder);
    routes
        .route("/login", post(guard::login).delete(guard::logout))
        .fallback(page::read)
        .layer(Extension(guard.clone()))
        .layer(Extension(batch::CommandRoute::new(Arc::clone(&node), guard.clone())))
        .layer(Extension(openapi::finish(document)))
        .layer(Extension(Arc::clone(&forwarder)))
        .layer(from_fn_with_state((forwarder, Arc::clone(&node)), forward::forward))
        .layer(from_fn(conditions::check))
        .layer(from_fn_with_state(Arc::clone(&node), views::tell_source))
        .layer(DefaultBodyLimit::disable())
        .layer(from_fn_with_state(
            bodies::Memory::new(node.memory, node.views.clone()),
            bodies::receive,
        ))
        .layer(from_fn(problem::explain))
        .layer(from_fn_with_state((guard, Arc::clone(&node)), guard::check))
        .layer(from_fn(event_stream::refuse_by_event))
        .layer(from_fn(gzip::pack))
        .layer(from_fn_with_state((Arc::new(allowed), node.cluster.clone()), origin::check))
        .layer(from_fn_with_state((Arc::clone(&node.metrics.requests), scheme), observe))
        .with_state(node)
}

/// Traces a request, and counts it.
async fn observe(
    State((requests, scheme)): State<(Arc<Requests>, &'static str)>,
    route: Option<MatchedPath>,
    request: Request,
    next: Next,
) -> Response {
    let (method, start) = (request.method().clone(), Instant::now());
    let route = route.as_ref().map_or("page", MatchedPath::as_str);
    let response = traces::request(scheme, route, request, next).await;
    let (status, code) = (response.status(), response.extensions().get::<problem::ProblemCode>());
    let (code, took) = (code.map(|code| code.0), start.elapsed());
    requests.record(&Answered { method: &method, route, status, code, took });
    response
}

/// Runs a change to its end, so that a client cannot keep it out of the audit by hanging up.
async fn to_its_end<T: Send + 'static>(
    change: impl Future<Output = T> + Send + 'static,
) -> Result<T, Stopped> {
    tokio::spawn(change).await.map_err(|_| Stopped)
}
