//! The routes for whoever is on call: health, followers, the last hour and uptime.

use std::convert::Infallible;
use std::sync::Arc;

use axum::Json;
use axum::extract::{FromRequestParts, State};
use axum::http::header;
use axum::http::request::Parts;
use everview_core::Position;
use everview_sync::wire::{FollowersReport, HistoryReport, StatusReport};

use super::RouteState;
use crate::http::middleware::authorization::{CallerName, IsLimited, NoOperator, WithinScope};
use crate::services::Services;
use crate::services::status::{ClientIdentity, FollowerRegistration};

/// The sender of a request that is about to follow, and the list of followers that it will join.
pub(super) struct NewFollower {
    visitor: ClientIdentity,
    services: Arc<Services>,
}

impl NewFollower {
    /// Lists the follower in `/status/followers` until the result is dropped.
    pub(super) fn register(self, reads: &str, position: Position) -> FollowerRegistration {
        self.services.connect(self.visitor, reads, position)
    }
}

/// It has to come before [`CallerName`] and [`WithinScope`], which take what it reads.
impl FromRequestParts<RouteState> for NewFollower {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, state: &RouteState) -> Result<Self, Infallible> {
        let name = parts.extensions.get().and_then(|CallerName(name)| name.as_deref());
        let scope = parts.extensions.get().and_then(|WithinScope(scope)| scope.as_ref());
        let agent = parts.headers.get(header::USER_AGENT).and_then(|agent| agent.to_str().ok());
        let visitor = ClientIdentity::new(
            name,
            scope.map_or(&[], |scope| &scope.groups),
            agent.unwrap_or_default(),
        );
        Ok(Self { visitor, services: Arc::clone(&state.0) })
    }
}

/// Returns the health of the nodes, the store, the views and the reactions. A limited key is told
/// only which nodes run and take writes.
#[utoipa::path(
    get,
    path = "/status",
    responses((status = 200, description = "The health, as this node knows it", body = StatusReport))
)]
pub(crate) async fn status(
    State(services): State<Arc<Services>>,
    IsLimited(is_limited): IsLimited,
) -> Json<StatusReport> {
    Json(services.status_report(is_limited).await)
}

/// Returns the clients that follow each node, and how far they are behind. Only operators are told
/// their names.
#[utoipa::path(
    get,
    path = "/status/followers",
    responses((status = 200, description = "The followers, those of lost nodes first", body = FollowersReport))
)]
pub(crate) async fn followers(
    State(services): State<Arc<Services>>,
    NoOperator(is_no_operator): NoOperator,
) -> Json<FollowersReport> {
    Json(services.followers_report(!is_no_operator))
}

/// Returns writes, response times and lag of the last hour, the times of the last 30 days in which
/// writes were accepted or were not, and the incidents.
#[utoipa::path(
    get,
    path = "/status/history",
    responses((status = 200, description = "The measurements", body = HistoryReport))
)]
pub(crate) async fn history(State(services): State<Arc<Services>>) -> Json<HistoryReport> {
    Json(services.history_report().await)
}
