//! The addresses for whoever is on call: health, followers, the last hour and uptime.

use std::convert::Infallible;
use std::sync::Arc;

use axum::Json;
use axum::extract::{FromRequestParts, State};
use axum::http::header;
use axum::http::request::Parts;
use everview_protocol::wire::{FollowersReport, HistoryReport, StatusReport};

use crate::http::middleware::authorization::{Caller, Limited, NoOperator, Within};
use crate::node::Node;
use crate::services::status::Visitor;

/// It has to come before [`Caller`] and [`Within`], which take what it reads.
impl<S: Sync> FromRequestParts<S> for Visitor {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        let name = parts.extensions.get().and_then(|Caller(name)| name.as_deref());
        let reach = parts.extensions.get().and_then(|Within(reach)| reach.as_ref());
        let agent = parts.headers.get(header::USER_AGENT).and_then(|agent| agent.to_str().ok());
        Ok(Self::new(name, reach.map_or(&[], |reach| &reach.groups), agent.unwrap_or_default()))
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
    State(node): State<Arc<Node>>,
    Limited(is_limited): Limited,
) -> Json<StatusReport> {
    Json(node.status_report(is_limited).await)
}

/// Returns the clients that follow each node, and how far they are behind. Only operators are told
/// their names.
#[utoipa::path(
    get,
    path = "/status/followers",
    responses((status = 200, description = "The followers, those of lost nodes first", body = FollowersReport))
)]
pub(crate) async fn followers(
    State(node): State<Arc<Node>>,
    NoOperator(is_no_operator): NoOperator,
) -> Json<FollowersReport> {
    Json(node.followers_report(!is_no_operator))
}

/// Returns writes, answer times and lag of the last hour, the times of the last 30 days in which
/// writes were accepted or were not, and the incidents.
#[utoipa::path(
    get,
    path = "/status/history",
    responses((status = 200, description = "The measurements", body = HistoryReport))
)]
pub(crate) async fn history(State(node): State<Arc<Node>>) -> Json<HistoryReport> {
    Json(node.history_report().await)
}
