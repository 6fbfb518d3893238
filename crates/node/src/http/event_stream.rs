//! The parts common to all responses with server-sent events, so that a browser's `EventSource` can
//! read them.

use axum::body::{Body, to_bytes};
use axum::extract::{MatchedPath, Request};
use axum::http::{HeaderMap, HeaderName, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use everview_sync::wire::ACCEPT_PIECES;
use everview_sync::wire::block::ACCEPT_BLOCKS;

use super::Problem;
use super::middleware::authorization::IsLimited;

/// The header with which an `EventSource` comes back.
pub(super) const LAST_EVENT_ID: &str = "last-event-id";

/// The routes that can be followed.
pub(super) const FOLLOWED: [&str; 3] =
    ["/events", "/streams/{stream}/events", "/views/{view}/changes"];

/// The maximum number of milliseconds by which the pause of an `EventSource` is lengthened.
const RETRY_SPREAD_MS: u64 = 2_000;

/// Returns true if a request asks for server-sent events.
pub(super) fn is_accepted(headers: &HeaderMap) -> bool {
    let accept = headers.get(header::ACCEPT).and_then(|accept| accept.to_str().ok());
    accept.is_some_and(|accept| accept.contains("text/event-stream"))
}

/// The most compact form of events that a follower reads. It reads the earlier ones too.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum EventFormat {
    Single,
    Chunks,
    Blocks,
}

impl EventFormat {
    /// Returns the form that a request asks for. A proxy may have changed the spaces in the header.
    pub(super) fn of(headers: &HeaderMap) -> Self {
        let accept = headers.get(header::ACCEPT).and_then(|accept| accept.to_str().ok());
        let is =
            |known: &str| accept.is_some_and(|it| it.replace(' ', "") == known.replace(' ', ""));
        if is(ACCEPT_BLOCKS) {
            Self::Blocks
        } else if is(ACCEPT_PIECES) {
            Self::Chunks
        } else {
            Self::Single
        }
    }

    pub(super) fn has_chunks(self) -> bool {
        Self::Chunks <= self
    }
}

/// Returns a response with server-sent events.
pub(super) fn response(events: Body) -> Response {
    let kind = [
        (header::CONTENT_TYPE, "text/event-stream"),
        (header::CACHE_CONTROL, "no-store"),
        // Otherwise proxies may hold back events until they have more to send.
        (HeaderName::from_static("x-accel-buffering"), "no"),
    ];
    (kind, events).into_response()
}

/// Returns the line that makes an `EventSource` wait for some seconds before it connects again, and
/// a bit more at random, so that those who lost a node together do not come back together.
pub(super) fn retry(seconds: u64) -> String {
    let more = getrandom::u64().unwrap_or_default() % RETRY_SPREAD_MS;
    format!("retry: {}\n", seconds.saturating_mul(1_000).saturating_add(more))
}

/// Returns the event that tells why a response ends.
pub(super) fn problem(problem: Problem, IsLimited(is_limited): IsLimited) -> String {
    let reported = problem.discreet().filter(|_| is_limited).unwrap_or(problem);
    problem_event(&reported.body().to_string())
}

fn problem_event(json: &str) -> String {
    format!("event: problem\ndata: {json}\n\n")
}

/// Tells an `EventSource` of a passing refusal by an event. After any status but 200, it would never
/// connect again.
pub(super) async fn refuse_by_event(
    route: Option<MatchedPath>,
    request: Request,
    next: Next,
) -> Response {
    let may_be_event_source = request.method() == Method::GET
        && is_accepted(request.headers())
        && route.is_some_and(|route| FOLLOWED.contains(&route.as_str()))
        && !is_from_link(&request);
    let refusal = next.run(request).await;
    let is_passing =
        matches!(refusal.status(), StatusCode::SERVICE_UNAVAILABLE | StatusCode::TOO_MANY_REQUESTS);
    if !may_be_event_source || !is_passing {
        return refusal;
    }
    let wait = refusal.headers().get(header::RETRY_AFTER).cloned();
    let seconds = wait.as_ref().and_then(|wait| wait.to_str().ok()?.parse().ok());
    // It is a problem that the node has just written into memory.
    let json = to_bytes(refusal.into_body(), usize::MAX).await.unwrap_or_default();
    let event = problem_event(String::from_utf8_lossy(&json).trim_end());
    let events = retry(seconds.unwrap_or(1)) + &event;
    // By this header, clients tell a node from other servers, whose messages are events.
    let cursor = [("everview-cursor", "0")];
    let wait = wait.map(|wait| [(header::RETRY_AFTER, wait)]);
    (cursor, wait, response(events.into())).into_response()
}

/// Returns true for the request by which the npm package and the dashboard follow the log. They
/// come back by themselves.
fn is_from_link(request: &Request) -> bool {
    let address = request.uri().path_and_query().map_or("", |address| address.as_str());
    let after = address.strip_prefix("/events?after=").filter(|after| !after.contains('&'));
    after.is_some_and(|after| after == "0" || after.contains('.'))
        && !request.headers().contains_key(LAST_EVENT_ID)
}
