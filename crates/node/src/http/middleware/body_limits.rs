//! Receives the bodies of requests, with limits for size, time and memory.
//!
//! A request takes memory twice. While its body arrives, it holds the body's bytes. Then it waits for
//! the [`cost`] of handling it, which is a multiple of those. So a client that sends slowly holds little.

mod cost;

use std::time::Duration;

use axum::body::{Body, HttpBody as _};
use axum::extract::{Request, State};
use axum::http::{StatusCode, Version, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use bytes::{Bytes, BytesMut};
use http_body_util::BodyExt as _;
use opentelemetry::trace::FutureExt as _;
use tokio::time::{Instant, timeout, timeout_at};

use crate::http::Problem;
use crate::node::{MemoryPool, MemoryReservation};
use crate::views::{MemoryBudget, ViewsHandle};

/// The largest body, in bytes.
const MAX_BODY_BYTES: usize = 16 << 20;

/// How long it may take to receive a body. The wait for memory does not count.
const BODY_TIMEOUT: Duration = Duration::from_secs(30);

/// Bodies up to this size have memory of their own, so they never wait for clients that send long
/// ones slowly.
const SHORT_BODY_BYTES: usize = 64 << 10;

/// Requests that cost up to so many bytes have memory of their own too, so they never wait for one that
/// needs the whole pool.
const LOW_COST_BYTES: usize = 1 << 20;

/// How long a very large request keeps its memory after its response, while the views are busy.
const FOLD_TIMEOUT: Duration = Duration::from_secs(30);

/// The memory for requests.
#[derive(Debug, Clone)]
pub(crate) struct RequestMemory {
    short_bodies: MemoryPool,
    long_bodies: MemoryPool,
    low_costs: MemoryPool,
    high_costs: MemoryPool,
    budget: MemoryBudget,
    views: ViewsHandle,
}

impl RequestMemory {
    pub(crate) fn new(budget: MemoryBudget, views: ViewsHandle) -> Self {
        let bytes = budget.requests();
        Self {
            short_bodies: MemoryPool::new((bytes / 8).min(64 << 20)),
            long_bodies: MemoryPool::new((bytes / 4).min(256 << 20)),
            low_costs: MemoryPool::new(bytes / 8),
            high_costs: MemoryPool::new(bytes / 2),
            budget,
            views,
        }
    }

    async fn reserve_body(&self, bytes: usize) -> MemoryReservation {
        let pool = if bytes <= SHORT_BODY_BYTES { &self.short_bodies } else { &self.long_bodies };
        pool.reserve(bytes).await
    }

    async fn reserve_cost(&self, bytes: usize) -> MemoryReservation {
        let pool = if bytes <= LOW_COST_BYTES { &self.low_costs } else { &self.high_costs };
        pool.reserve(bytes).await
    }

    /// Ends the reservation of a request that has its response. If it has over half of the pool, the
    /// next request first lets the views fold its events, and the allocator return what they all took.
    fn release(self, reservation: MemoryReservation) {
        if self.high_costs.bytes() / 2 < reservation.bytes() {
            tokio::spawn(async move {
                // Writes go on if the views are far behind, or have stopped.
                let _ = timeout(FOLD_TIMEOUT, self.views.release_memory()).await;
                drop(reservation);
            });
        }
    }
}

/// Receives the whole body before the request is handled, so a slow client blocks no handler.
pub(crate) async fn receive(
    State(memory): State<RequestMemory>,
    request: Request,
    next: Next,
) -> Response {
    let (about, body) = request.into_parts();
    if body.size_hint().upper() == Some(0) {
        return next.run(Request::from_parts(about, Body::empty())).await;
    }
    let (bytes, place) = match read(body, &memory).await {
        Ok(received) => received,
        Err(problem) => {
            // The rest of the body is in the way of a further request.
            let close =
                (about.version < Version::HTTP_2).then_some([(header::CONNECTION, "close")]);
            return (close, problem).into_response();
        }
    };
    let mut encodings = about.headers.get_all(header::CONTENT_ENCODING).iter();
    if encodings.any(|name| !name.as_bytes().eq_ignore_ascii_case(b"identity")) {
        let detail = "expected a body that is not compressed, found one with a Content-Encoding";
        let problem = Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "encoding-unknown", detail);
        return ([(header::ACCEPT_ENCODING, "identity")], problem).into_response();
    }
    let is_dry_run = matches!(about.uri.path(), "/definitions/dry-run" | "/app/dry-run");
    let cost = cost::estimate(&about, &bytes);
    let max_cost = memory.budget.max_request(memory.views.state().pressure.bytes);
    if max_cost < cost as u64 {
        return too_costly(cost, max_cost).into_response();
    }
    // A dry run may take minutes, for which others must not wait. It counts its own memory.
    let place = if is_dry_run {
        place
    } else {
        let _body = place;
        memory.reserve_cost(cost).await
    };
    let responding = async move {
        let response = next.run(Request::from_parts(about, bytes.into())).await;
        memory.release(place);
        response
    };
    // A dry run changes nothing, and the next one should not wait for a client that is gone.
    if is_dry_run {
        return responding.await;
    }
    // A task completes what the request began, even if its client hangs up.
    tokio::spawn(responding.with_current_context()).await.unwrap_or_else(|error| {
        let status = StatusCode::INTERNAL_SERVER_ERROR;
        let detail = error.to_string();
        Problem::new(status, "request-failed", detail).into_response()
    })
}

/// Reads a body. The reservation is for the memory that it takes.
async fn read(
    mut body: Body,
    memory: &RequestMemory,
) -> Result<(Bytes, MemoryReservation), Problem> {
    let length = body.size_hint().upper();
    let mut reserved =
        length.map_or(SHORT_BODY_BYTES, |length| length.try_into().unwrap_or(usize::MAX));
    if MAX_BODY_BYTES < reserved {
        return Err(too_large());
    }
    let mut place = memory.reserve_body(reserved).await;
    let mut deadline = Instant::now() + BODY_TIMEOUT;
    // A buffer that grows would hold the bytes twice meanwhile.
    let mut bytes = BytesMut::with_capacity(length.map_or(0, |_| reserved));
    while let Some(frame) = timeout_at(deadline, body.frame()).await.map_err(|_| too_late())? {
        let frame = frame.map_err(|error| {
            Problem::bad_request("body-broken", format!("the body is incomplete: {error}"))
        })?;
        let Ok(data) = frame.into_data() else { continue };
        if MAX_BODY_BYTES < bytes.len() + data.len() {
            return Err(too_large());
        }
        if reserved < bytes.len() + data.len() {
            // Only a body without a length can be longer than what was reserved.
            reserved = MAX_BODY_BYTES;
            drop(place);
            let waiting = Instant::now();
            place = memory.reserve_body(reserved).await;
            deadline += waiting.elapsed();
            bytes.reserve(reserved - bytes.len());
        }
        bytes.extend_from_slice(&data);
    }
    Ok((bytes.freeze(), place))
}

fn too_late() -> Problem {
    let detail = format!("expected the whole body within {} s", BODY_TIMEOUT.as_secs());
    Problem::new(StatusCode::REQUEST_TIMEOUT, "body-late", detail)
}

fn too_costly(cost: usize, max_cost: u64) -> Problem {
    let detail = format!(
        "expected a request that the node can handle in {} MiB, found one that needs about {} MiB: \
         send less in one request, or raise --memory",
        max_cost >> 20,
        cost >> 20
    );
    Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "body-too-large", detail)
}

fn too_large() -> Problem {
    let detail = format!(
        "expected a body of at most {MAX_BODY_BYTES} bytes: send events in several requests"
    );
    Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "body-too-large", detail)
        .with("largest", MAX_BODY_BYTES)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use axum::Router;
    use axum::middleware::from_fn_with_state;
    use axum::routing::post;
    use hyper::service::Service as _;
    use hyper_util::service::TowerToHyperService;
    use tokio::sync::Notify;

    use super::*;
    use crate::views::tests::rig::Rig;

    #[tokio::test]
    async fn a_request_is_completed_when_its_client_hangs_up() {
        let steps: Arc<[Notify; 3]> = Arc::default();
        let handler = |State(steps): State<Arc<[Notify; 3]>>| async move {
            let [begun, go_on, done] = &*steps;
            begun.notify_one();
            go_on.notified().await;
            done.notify_one();
        };
        let routes = Router::new().route("/", post(handler)).with_state(Arc::clone(&steps));
        let rig = Rig::new("[views.all]\nkey = 'id'\non.T = {}", 1 << 20, false);
        let memory = RequestMemory::new(MemoryBudget::new(None), rig.views.clone());
        let routes = routes.layer(from_fn_with_state(memory, receive));
        let request = Request::post("/").body(Body::from("text")).unwrap();
        let [begun, go_on, done] = &*steps;

        let answer = tokio::spawn(TowerToHyperService::new(routes).call(request));
        begun.notified().await;
        answer.abort();
        assert!(answer.await.unwrap_err().is_cancelled());
        go_on.notify_one();

        timeout(BODY_TIMEOUT, done.notified()).await.unwrap();
    }
}
