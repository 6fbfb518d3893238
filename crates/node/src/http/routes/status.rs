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
///
/// A node is `down` after a second of silence while the store responds. It is `unknown` while the store does not
/// respond, and for three seconds after the reporting node has connected. `is_down` in `GET /cluster` covers both
/// states, beside the node's last `role`. A node cannot distinguish a failed store from its own broken connection.
///
/// While PostgreSQL holds up writes, for a synchronous replica, a lock or a slow disk, heartbeats come late. A node
/// is then `down` only after five seconds, and a leader keeps its lease for as long.
///
/// A change of the store's servers reaches the page, the metrics and the `caveats` of `GET /cluster` within 10 s.
/// While `silent_ms` is set, `GET /status` has the servers as they were last seen.
///
/// With PostgreSQL, a node reports a host in `--log` as down if it cannot log in there. A replica is `behind` if it
/// has replayed nothing of the last 4 s. An old primary that still takes writes after a promotion is `deposed`:
/// stop it. The dashboard warns of all three.
///
/// If `--log` has one host, the node lists the replicas that the primary has named since the node's start. One that
/// has gone is down until it returns or is replaced. Only a role with `pg_monitor` sees their lag, and which is
/// synchronous. If the role may not read `pg_stat_replication` and `pg_stat_activity`, the replicas are unknown,
/// and a caveat says so. A node then learns only from its own writes that the store takes none.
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
///
/// A node counts all clients, but lists only 500 of its own and 50 from each other node, furthest behind first. A
/// client has *moved* if another node gains one with the same login, user agent and data. For unlisted clients, any new
/// connection counts.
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
///
/// If all data folders are lost, an outage can be shown up to 5 minutes too long.
///
/// If all nodes of a new cluster die within its first second, the outage is not listed, or lasts "an unknown time".
///
/// The length of an outage is a range, whose upper bound runs from the last evidence that writes worked to the
/// next. The lower bound is 0.5 to 3 s less. If no node observed the start, as after a restore into a new folder,
/// the outage is shown as "at most".
///
/// The cluster is down when no node can write for more than a second, no node is running, or writes have waited 10
/// s without any response. That includes a PostgreSQL without its synchronous replica, even if nobody tries to
/// write.
///
/// Time is unknown, and not counted, before the first start, during clock jumps or machine sleep, and between runs
/// of an earlier release.
///
/// A response time begins in the write queue, and is rounded up by at most an eighth. Samples are taken every 30 s,
/// and end with a restart.
///
/// Incidents and uptime require synchronised clocks. It lists up to 200 incidents, and cannot show how long clients
/// waited, or how many writes were delayed.
#[utoipa::path(
    get,
    path = "/status/history",
    responses((status = 200, description = "The measurements", body = HistoryReport))
)]
pub(crate) async fn history(State(services): State<Arc<Services>>) -> Json<HistoryReport> {
    Json(services.history_report().await)
}
