//! The addresses for reading and appending events.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::extract::{Path, Query, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use everview_cluster::History;
use everview_core::Position;
use everview_protocol::wire::{Frame, Resume};
use futures_util::stream;
use http_body_util::StreamBody;
use hyper::body::Frame as Piece;
use serde::Deserialize;
use serde_json::json;
use utoipa::IntoParams;

use super::Problem;
use super::following::FollowerStream;
use super::intake;
use crate::feed::{EventFilter, cursor_at};
use crate::log::LogError;
use crate::node::Node;
use crate::writer::{Append, Appended, ClusterJob};

/// How many events are read from the log at a time.
const PAGE_EVENTS: usize = 4_096;

/// The query of an address that reads events.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct EventsQuery {
    /// The position or cursor to begin after.
    #[param(example = "0")]
    after: Option<String>,
    /// Only events of this stream.
    stream: Option<String>,
    /// Only events of these types, separated by commas.
    #[serde(rename = "type")]
    #[param(example = "OrderPlaced,ItemAdded")]
    types: Option<String>,
    /// The time between two heartbeats, in milliseconds.
    #[param(example = 500)]
    heartbeat: Option<u64>,
}

/// Returns the events after a cursor. NDJSON ends with the last event. Server-sent events continue
/// with new ones.
#[utoipa::path(
    get,
    path = "/events",
    params(EventsQuery),
    responses(
        (status = 200, description = "The events in the order of the log", body = String, content_type = "application/x-ndjson"),
        (status = 410, description = "The cursor belongs to another history. Continue after `shared`"),
    )
)]
pub(super) async fn follow(
    State(node): State<Arc<Node>>,
    Query(query): Query<EventsQuery>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    answer(node, query, &headers).await
}

/// Returns the events of one stream after a cursor.
#[utoipa::path(
    get,
    path = "/streams/{stream}/events",
    params(("stream" = String, Path, example = "order-1"), EventsQuery),
    responses(
        (status = 200, description = "The events in the order of the log", body = String, content_type = "application/x-ndjson"),
        (status = 410, description = "The cursor belongs to another history. Continue after `shared`"),
    )
)]
pub(super) async fn follow_stream(
    State(node): State<Arc<Node>>,
    Path(stream): Path<String>,
    Query(query): Query<EventsQuery>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    answer(node, EventsQuery { stream: Some(stream), ..query }, &headers).await
}

async fn answer(
    node: Arc<Node>,
    query: EventsQuery,
    headers: &HeaderMap,
) -> Result<Response, Problem> {
    let resumed = headers.get("last-event-id").and_then(|id| id.to_str().ok());
    let after = resumed.or(query.after.as_deref()).filter(|after| !after.is_empty());
    let resume = match after {
        None => Resume::default(),
        Some(after) => after.parse().map_err(|error: everview_protocol::wire::ResumeError| {
            Problem::bad_request("cursor-invalid", error.to_string())
        })?,
    };
    let wanted = EventFilter {
        stream: query.stream,
        types: query.types.iter().flat_map(|types| types.split(',')).map(str::to_owned).collect(),
    };
    // The client may come from a node that is ahead of this one.
    if resume.shared(&node.feed.history(), node.feed.head()) < resume.position() {
        node.writer.in_cluster(ClusterJob::CatchUp).await?;
    }
    let (history, head) = (node.feed.history(), node.feed.head());
    let shared = resume.shared(&history, head);
    if shared == head && !node.is_in_touch() {
        return Err(LogError::Unavailable("follow another node".into()).into());
    }
    let accept = headers.get(header::ACCEPT).and_then(|accept| accept.to_str().ok());
    if !accept.is_some_and(|accept| accept.contains("text/event-stream")) {
        if shared < resume.position() {
            let detail = format!(
                "expected a position of this log up to {shared}, found {}: continue after {shared}",
                resume.position()
            );
            return Err(
                Problem::new(StatusCode::GONE, "cursor-gone", detail).with("shared", shared.get())
            );
        }
        return Ok(listing(node, &history, (shared, head), wanted));
    }
    let epoch = history.epoch();
    let answer = if shared < resume.position() {
        Frame::Rewind { epoch, history: history.clone(), position: shared }
    } else {
        let last = match shared {
            Position::START => Vec::new(),
            shared => node.readers.read(shared.previous(), 1).await?,
        };
        let event_id = last.first().and_then(|record| record.event().ok()).map(|event| event.id);
        Frame::Continue { epoch, history: history.clone(), event_id }
    };
    let pause = Duration::from_millis(query.heartbeat.unwrap_or(500).clamp(100, 60_000));
    let body = FollowerStream::new(node, (history, shared, wanted), &answer, pause).body();
    let kind = [
        (header::CONTENT_TYPE, "text/event-stream"),
        (header::CACHE_CONTROL, "no-store"),
        // Otherwise proxies may hold back events until they have more to send.
        (header::HeaderName::from_static("x-accel-buffering"), "no"),
    ];
    Ok((kind, body).into_response())
}

/// Returns the events up to the head as NDJSON.
fn listing(
    node: Arc<Node>,
    history: &History,
    (after, head): (Position, Position),
    wanted: EventFilter,
) -> Response {
    let (cursor, region) = (cursor_at(history, head), node.region);
    let pages = stream::unfold(after, move |after| {
        let (node, wanted) = (Arc::clone(&node), wanted.clone());
        async move {
            if head <= after {
                return None;
            }
            let most =
                usize::try_from(head.get() - after.get()).unwrap_or(PAGE_EVENTS).min(PAGE_EVENTS);
            let records = match node.readers.read(after, most).await {
                Ok(records) => records,
                Err(error) => return Some((Err(error), head)),
            };
            let last = records.last().map_or(head, |record| record.position);
            let mut lines = String::new();
            for record in records {
                if wanted.has_record(&record) {
                    lines.push_str(&record.json);
                    lines.push('\n');
                }
            }
            Some((Ok(Piece::data(Bytes::from(lines))), last))
        }
    });
    let kind = [(header::CONTENT_TYPE, HeaderValue::from_static("application/x-ndjson"))];
    let mut response = (kind, Body::new(StreamBody::new(pages))).into_response();
    if let Ok(cursor) = HeaderValue::from_str(&cursor) {
        response.headers_mut().insert("everview-cursor", cursor);
    }
    if let Some(region) = region {
        response.headers_mut().insert("everview-region", u16::from(region).into());
    }
    response
}

/// Appends events of any streams, all of them or none. The body is a `CloudEvent`, a JSON array of
/// them, or NDJSON.
#[utoipa::path(
    post,
    path = "/events",
    request_body(
        content = Value,
        content_type = "application/cloudevents+json",
        example = json!({
            "specversion": "1.0", "id": "e-1", "source": "/shop", "type": "OrderPlaced",
            "subject": "order-1", "data": { "region": "north" },
        }),
    ),
    responses(
        (status = 201, description = "The events are on disk", body = Value, example = json!({ "positions": [1], "version": 1 })),
        (status = 200, description = "The log already has all of the events", body = Value),
        (status = 409, description = "Another event has the same source and id"),
        (status = 410, description = "A stream is erased"),
        (status = 413, description = "The body is too large"),
        (status = 415, description = "The type of the body is not supported"),
        (status = 422, description = "An event is invalid: `event` is its number in the request"),
        (status = 307, description = "Another node takes the writes: see `Location`"),
        (status = 503, description = "The log is unavailable: send the same again"),
        (status = 507, description = "The disk is full"),
    )
)]
pub(super) async fn append(
    State(node): State<Arc<Node>>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, Problem> {
    take(&node, &headers, &body, None).await
}

/// Appends events to one stream. `If-Match` can set the version that the stream must have.
#[utoipa::path(
    post,
    path = "/streams/{stream}/events",
    params(
        ("stream" = String, Path, example = "order-2"),
        ("If-Match" = Option<String>, Header, description = "The number of events that the stream must have", example = "\"0\""),
    ),
    request_body(
        content = Value,
        content_type = "application/cloudevents+json",
        example = json!({
            "specversion": "1.0", "id": "e-2", "source": "/shop", "type": "OrderPlaced",
            "data": { "region": "south" },
        }),
    ),
    responses(
        (status = 201, description = "The events are on disk", body = Value, example = json!({ "positions": [2], "version": 1 })),
        (status = 200, description = "The log already has all of the events", body = Value),
        (status = 409, description = "Another event has the same source and id"),
        (status = 410, description = "The stream is erased"),
        (status = 412, description = "The stream has another version: see `expected` and `found`"),
        (status = 413, description = "The body is too large"),
        (status = 415, description = "The type of the body is not supported"),
        (status = 422, description = "An event is invalid: `event` is its number in the request"),
        (status = 307, description = "Another node takes the writes: see `Location`"),
        (status = 503, description = "The log is unavailable: send the same again"),
        (status = 507, description = "The disk is full"),
    )
)]
pub(super) async fn append_to(
    State(node): State<Arc<Node>>,
    Path(stream): Path<String>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, Problem> {
    take(&node, &headers, &body, Some(stream)).await
}

async fn take(
    node: &Node,
    headers: &HeaderMap,
    body: &[u8],
    stream: Option<String>,
) -> Result<Response, Problem> {
    let expected = expected_version(headers)?;
    let expected = match (expected, &stream) {
        (Some(version), Some(stream)) => Some((stream.clone(), version)),
        (Some(_), None) => {
            let detail = "expected If-Match on /streams/STREAM/events only, where it is the version of \
                          that stream";
            return Err(Problem::bad_request("version-unexpected", detail));
        }
        (None, _) => None,
    };
    let events = intake::events(headers, body, stream.as_deref())?;
    if events.is_empty() {
        return Err(Problem::bad_request("events-missing", "expected an event, found none"));
    }
    let appended = node.writer.append(Append { events, expected }).await?;
    Ok(done(&appended))
}

/// Returns the version in a header such as `If-Match: "3"`.
pub(super) fn expected_version(headers: &HeaderMap) -> Result<Option<u64>, Problem> {
    let Some(value) = headers.get(header::IF_MATCH) else { return Ok(None) };
    let version = value.to_str().ok().and_then(|value| value.trim().trim_matches('"').parse().ok());
    let version = version.ok_or_else(|| {
        let detail = "expected a version such as \"3\" in If-Match, found something else";
        Problem::bad_request("version-invalid", detail)
    })?;
    Ok(Some(version))
}

fn done(appended: &Appended) -> Response {
    let positions: Vec<u64> = appended.positions.iter().map(|position| position.get()).collect();
    let status = if appended.is_repeated { StatusCode::OK } else { StatusCode::CREATED };
    let body = json!({ "positions": positions, "version": appended.version });
    let kind = [
        (header::CONTENT_TYPE, "application/json".to_owned()),
        (header::ETAG, format!("\"{}\"", appended.version)),
    ];
    (status, kind, format!("{body}\n")).into_response()
}
