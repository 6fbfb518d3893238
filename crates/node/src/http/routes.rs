//! The handlers of the routes, grouped by resource.
//!
//! `interface` registers each handler together with its `OpenAPI` description. The names and doc
//! comments of handlers are part of that document, so users see them.

pub(super) mod application;
pub(super) mod batch;
mod boards;
mod changes;
mod commands;
mod compaction;
mod conflicts;
pub(crate) mod dashboard;
mod definitions;
mod definitions_versions;
mod erasure;
mod events;
mod following;
mod inquiry;
pub(super) mod openapi;
mod reactions;
pub(super) mod slice;
pub(crate) mod starting;
mod state;
mod status;
mod view_list;
mod view_reader;
pub(super) mod views;

use std::sync::Arc;

use axum::extract::FromRef;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use crate::node::Node;
use crate::services::Services;

/// The state of the router. A handler extracts the services, or only their node.
#[derive(Clone)]
pub(super) struct RouteState(pub(super) Arc<Services>);

impl FromRef<RouteState> for Arc<Services> {
    fn from_ref(state: &RouteState) -> Self {
        Self::clone(&state.0)
    }
}

impl FromRef<RouteState> for Arc<Node> {
    fn from_ref(state: &RouteState) -> Self {
        Self::clone(&state.0.node)
    }
}

/// Returns all routes. Their handlers also describe them for the `OpenAPI` document.
pub(super) fn interface() -> OpenApiRouter<RouteState> {
    OpenApiRouter::with_openapi(openapi::begin())
        .routes(routes!(events::follow, events::append))
        .routes(routes!(events::follow_stream, events::append_to))
        .routes(routes!(slice::follow, slice::compare))
        .routes(routes!(slice::check::check_slice))
        .routes(routes!(slice::snapshot::slice_snapshot))
        .routes(routes!(erasure::erase))
        .routes(routes!(erasure::erase_all))
        .routes(routes!(erasure::dry_run_erasure))
        .routes(routes!(compaction::compact))
        .routes(routes!(compaction::dry_run_compaction))
        .routes(routes!(commands::known, batch::dispatch))
        .routes(routes!(commands::dispatch))
        .routes(routes!(view_list::list))
        .routes(routes!(views::read))
        .routes(routes!(changes::changes))
        .routes(routes!(boards::read, boards::save))
        .routes(routes!(boards::tiles))
        .routes(routes!(inquiry::inquire))
        .routes(routes!(definitions::definitions, definitions::define))
        .routes(routes!(definitions::replace_app))
        .routes(routes!(definitions_versions::dry_run))
        .routes(routes!(definitions_versions::dry_run_app))
        .routes(routes!(definitions_versions::versions))
        .routes(routes!(definitions_versions::version))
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
        .routes(routes!(conflicts::conflicts))
        .routes(routes!(conflicts::resolve_conflict))
        .routes(routes!(conflicts::accept_conflicts))
        .routes(routes!(state::health))
        .routes(routes!(state::readiness))
        .routes(routes!(state::traffic))
        .routes(routes!(state::metrics))
        .routes(routes!(state::snapshot))
        .routes(routes!(openapi::document))
}
