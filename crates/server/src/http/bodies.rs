//! Receives the bodies of requests, with limits for size, time and memory.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, HttpBody as _};
use axum::extract::{Request, State};
use axum::http::{StatusCode, Version, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use bytes::{Bytes, BytesMut};
use http_body_util::BodyExt as _;
use opentelemetry::trace::FutureExt as _;
use tokio::sync::{AcquireError, OwnedSemaphorePermit, Semaphore};

use super::Problem;

/// The largest body, in bytes.
const MAX_BODY_BYTES: usize = 16 << 20;

/// How long it may take to receive a body.
const BODY_TIMEOUT: Duration = Duration::from_secs(30);

/// Bodies up to this size have memory of their own, so they never wait for clients that send long
/// ones slowly.
const SHORT_BODY_BYTES: usize = 64 << 10;

/// The memory for all short and for all long bodies together, in KiB. Further bodies wait.
const SHORT_MEMORY_KIB: usize = 64 << 10;
const LONG_MEMORY_KIB: usize = 256 << 10;

/// The memory for bodies, with a permit for each KiB.
#[derive(Debug, Clone)]
pub(super) struct Memory {
    short: Arc<Semaphore>,
    long: Arc<Semaphore>,
}

impl Memory {
    pub(super) fn new() -> Self {
        let [short, long] =
            [SHORT_MEMORY_KIB, LONG_MEMORY_KIB].map(|size| Arc::new(Semaphore::new(size)));
        Self { short, long }
    }

    /// Waits until there is memory for a body. It is free again when the permit is dropped.
    async fn reserve(&self, bytes: usize) -> Result<OwnedSemaphorePermit, AcquireError> {
        let memory = if bytes <= SHORT_BODY_BYTES { &self.short } else { &self.long };
        let needed = u32::try_from(bytes / 1_024 + 1).unwrap_or(u32::MAX);
        Arc::clone(memory).acquire_many_owned(needed).await
    }
}

/// Receives the whole body before the request is handled, so a slow client blocks no handler.
pub(super) async fn receive(
    State(memory): State<Memory>,
    request: Request,
    next: Next,
) -> Response {
    let (about, body) = request.into_parts();
    if body.size_hint().upper() == Some(0) {
        return next.run(Request::from_parts(about, Body::empty())).await;
    }
    let (bytes, place) = match tokio::time::timeout(BODY_TIMEOUT, read(body, &memory)).await {
        Ok(Ok(received)) => received,
        Ok(Err(problem)) => {
            // The rest of the body is in the way of a further request.
            let close =
                (about.version < Version::HTTP_2).then_some([(header::CONNECTION, "close")]);
            return (close, problem).into_response();
        }
        Err(_) => {
            let detail = format!("expected the whole body within {} s", BODY_TIMEOUT.as_secs());
            return Problem::new(StatusCode::REQUEST_TIMEOUT, "body-late", detail).into_response();
        }
    };
    let mut encodings = about.headers.get_all(header::CONTENT_ENCODING).iter();
    if encodings.any(|name| !name.as_bytes().eq_ignore_ascii_case(b"identity")) {
        let detail = "expected a body that is not compressed, found one with a Content-Encoding";
        let problem = Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "encoding-unknown", detail);
        return ([(header::ACCEPT_ENCODING, "identity")], problem).into_response();
    }
    let is_dry_run = matches!(about.uri.path(), "/definitions/dry-run" | "/app/dry-run");
    let answer = async move {
        // Other bodies wait for this memory until the request is done.
        let _place = place;
        next.run(Request::from_parts(about, bytes.into())).await
    };
    // A dry run changes nothing, and the next one should not wait for a client that is gone.
    if is_dry_run {
        return answer.await;
    }
    // A task completes what the request began, even if its client hangs up.
    tokio::spawn(answer.with_current_context()).await.unwrap_or_else(|error| {
        let (status, detail) = (StatusCode::INTERNAL_SERVER_ERROR, error.to_string());
        Problem::new(status, "request-failed", detail).into_response()
    })
}

/// Reads a body. The permit is for the memory that it takes.
async fn read(
    mut body: Body,
    memory: &Memory,
) -> Result<(Bytes, Option<OwnedSemaphorePermit>), Problem> {
    let length = body.size_hint().upper();
    let mut reserved =
        length.map_or(SHORT_BODY_BYTES, |length| length.try_into().unwrap_or(usize::MAX));
    if MAX_BODY_BYTES < reserved {
        return Err(too_large());
    }
    let mut place = memory.reserve(reserved).await.ok();
    let mut bytes = BytesMut::new();
    while let Some(frame) = body.frame().await {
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
            place = memory.reserve(reserved).await.ok();
        }
        bytes.extend_from_slice(&data);
    }
    Ok((bytes.freeze(), place))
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
    use axum::Router;
    use axum::middleware::from_fn_with_state;
    use axum::routing::post;
    use hyper::service::Service as _;
    use hyper_util::service::TowerToHyperService;
    use tokio::sync::Notify;

    use super::*;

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
        let routes = routes.layer(from_fn_with_state(Memory::new(), receive));
        let request = Request::post("/").body(Body::from("text")).unwrap();
        let [begun, go_on, done] = &*steps;

        let answer = tokio::spawn(TowerToHyperService::new(routes).call(request));
        begun.notified().await;
        answer.abort();
        assert!(answer.await.unwrap_err().is_cancelled());
        go_on.notify_one();

        tokio::time::timeout(BODY_TIMEOUT, done.notified()).await.unwrap();
    }
}
