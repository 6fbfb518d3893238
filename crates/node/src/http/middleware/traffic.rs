//! Helps a balancer to send requests to the nodes that serve them best.
//!
//! A node that loses the log cannot tell a failed store from its own broken line, since heartbeats travel through
//! the store. So it asks the other nodes directly, and fails `/trafficz` if one of them is ready.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Request, State};
use axum::http::{self, HeaderValue, StatusCode, Uri, Version, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;

use super::forward::Forwarder;
use crate::http::Problem;
use crate::node::Node;

/// With this header, a request is refused while `/trafficz` fails. It is for balancers that cannot poll.
const CHECK_TRAFFIC: &str = "everview-check-traffic";

const PEER_PROBE_INTERVAL: Duration = Duration::from_millis(500);

/// Refuses a request that its balancer can pass to a better node, and ends connections during a drain.
pub(crate) async fn check(State(node): State<Arc<Node>>, request: Request, next: Next) -> Response {
    let is_http1 = request.version() < Version::HTTP_2;
    let is_refused =
        request.headers().contains_key(CHECK_TRAFFIC) && node.traffic_failure().is_some();
    let mut response = if is_refused {
        // The caller is not known yet, and the reason may name files and views.
        let detail = "the node wants no requests now: /trafficz says why";
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not-ready", detail).into_response()
    } else {
        next.run(request).await
    };
    // A balancer of TCP moves a client only with its next connection. A refused body is not read.
    if is_http1 && (is_refused || node.is_draining()) {
        response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
    }
    response
}

/// Finds out whether another node is ready, whenever the log fails this one.
pub(crate) async fn probe_peers(node: Arc<Node>, forwarder: Arc<Forwarder>) {
    let Some(cluster) = &node.cluster else { return };
    let (mut probe, ()) = http::Request::new(()).into_parts();
    probe.uri = Uri::from_static("/readyz");
    loop {
        let urls = if node.health().lacks_log() {
            cluster.members().last_peer_addresses()
        } else {
            Vec::new()
        };
        let mut responses: FuturesUnordered<_> =
            urls.iter().map(|url| forwarder.repeat(url, &probe)).collect();
        let mut has_ready_peer = false;
        let any_ready = async {
            while !has_ready_peer && let Some(response) = responses.next().await {
                has_ready_peer = response.is_some();
            }
        };
        // A silent node is not ready, and must not keep an earlier result in force.
        let _ = tokio::time::timeout(PEER_PROBE_INTERVAL, any_ready).await;
        drop(responses);
        cluster.members().has_ready_peer = has_ready_peer;
        tokio::time::sleep(PEER_PROBE_INTERVAL).await;
    }
}
