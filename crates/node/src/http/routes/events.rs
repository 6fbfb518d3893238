//! The routes for reading and appending events.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::extract::{Path, Query, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use everview_cluster::History;
use everview_core::{NewEvent, Position};
use everview_sync::wire::{Frame, Resume, ResumeError};
use futures_util::stream;
use http_body_util::StreamBody;
use hyper::body::Frame as BodyFrame;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::following::{FollowStart, FollowerStream};
use super::slice;
use crate::feed::{EventFilter, FollowerKind, cursor_at};
use crate::http::middleware::authorization::{CallerName, IsLimited, WithinScope};
use crate::http::middleware::preconditions::precondition;
use crate::http::routes::status::NewFollower;
use crate::http::{Problem, cloudevents, event_stream};
use crate::log::LogError;
use crate::node::{Node, Pager};
use crate::services::region::check_not_of_conflicts;
use crate::slices::Slice;
use crate::writer::{AppendReceipt, AppendRequest, ClusterJob, Precondition};

/// The query of a route that reads events.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct EventsQuery {
    /// The position or cursor to begin after. A compacted log takes only a cursor or 0.
    #[param(example = "0")]
    after: Option<String>,
    /// Only events of this stream, unless the path names one.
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
///
/// The header `Last-Event-ID` can replace `after`. `type` matches types before upcasting. Heartbeats come every 500
/// ms by default.
///
/// NDJSON returns events as the server received them, plus the server's own attributes. In server-sent events
/// (SSE), `id` is always a string, and a `time` such as `13/01/2026` is converted to RFC 3339.
///
/// If the log is damaged, a `problem` follows the last readable event.
///
/// An `EventSource` gives up after any status but 200. So in place of 503 or 429, an SSE request gets 200 with a
/// single `problem` message, and the browser reconnects after the 1 to 3 s given in `retry`.
///
/// The exception is the npm package's request: `/events?after=CURSOR` or `?after=0`, without other parameters or
/// `Last-Event-ID`, gets the real status. Add `&heartbeat=500` if you open an `EventSource` at such a URL.
///
/// The server marks every event of a transaction except the last with a final attribute, `"everviewmore":true`.
/// These 20 bytes count towards the event's size. Any such attribute sent by the writer is removed.
///
/// Your own client has to buffer marked and erased events. Apply them when an unmarked, unerased event arrives, or
/// when you have everything up to a heartbeat's `head`.
///
/// Transaction boundaries change in these cases:
///
/// - If some events of a batch are already in the log, the remaining events form the transaction.
/// - An erased event loses its mark and is grouped with the next event, which can merge two transactions.
/// - `--until` of `restore` or `import` can end the log inside a transaction.
/// - Imports and replication between regions split a transaction if it exceeds 8 MiB or the target's write limit,
///   or if one of its events is rejected.
/// - `import --node` makes one transaction of each request, about 512 KiB.
/// - If the server or client is from a release without transactions, the client shows each event as it arrives.
///
/// A heartbeat carries the server's name, its epoch and lineage, the last position of the log and the digest of the
/// views. After a start or an erasure, the digest is all zeros until the server has refreshed it. Further fields
/// are:
///
/// | Field | Meaning |
/// |---|---|
/// | `definitions` | digest of the definitions |
/// | `followers` | number of syncing clients |
/// | `sent` | with a filter, the position up to which all matching events were sent |
/// | `sum` | for a slice, the checksum of its events so far |
/// | `closed` | for a slice, `true` while errors block access to a part of it |
/// | `differing` | for a slice, the views whose rows differ from the server's |
/// | `source` | with a PostgreSQL source, `false` while replication is behind, otherwise `true` |
/// | `digests` | with Rust views, each view's digest by name; empty for a slice or filter |
///
/// With `Accept: text/event-stream; pieces=1`, also at `/slice`, a client that is behind receives `piece` messages
/// of up to a few thousand events.
///
/// The first `data` line is `LINEAGE.HEAD DIGEST`, and each further line is `POSITION JSON`. `HEAD` is the last
/// position of the log. `DIGEST` is the 128-bit XXH3 of all JSON lines, including line endings. A filter or slice
/// may omit the last event of a transaction, so the server then marks the boundary with an `end` message, which has
/// no data.
///
/// Everview's own clients add `; blocks=1`. They receive `block` messages, each with up to 2,000 events in binary
/// form, while they are at least 4,096 events behind, or 2,000 for a slice. The `data` line is
/// `LINEAGE.HEAD BLOCK`, where `BLOCK` is a single block of the stored format as text. Filters, servers of two
/// regions, events over 1 MiB and a slice's events among the latest 16 MiB of the log get no blocks.
#[utoipa::path(
    get,
    path = "/events",
    params(EventsQuery),
    responses(
        (status = 200, description = "The events in the order of the log", content((String = "application/x-ndjson"), (String = "text/event-stream"))),
        (status = 410, description = "The cursor belongs to another history. Continue after `shared`"),
    )
)]
pub(crate) async fn follow(
    State(node): State<Arc<Node>>,
    Query(query): Query<EventsQuery>,
    new_follower: NewFollower,
    headers: HeaderMap,
    limited: IsLimited,
) -> Result<Response, Problem> {
    respond(node, query, new_follower, &headers, limited, None, None).await
}

/// Returns the events of one stream after a cursor. The `ETag` of NDJSON is the version of the stream.
#[utoipa::path(
    get,
    path = "/streams/{stream}/events",
    params(("stream" = String, Path, example = "order-1"), EventsQuery),
    responses(
        (status = 200, description = "The events in the order of the log", content((String = "application/x-ndjson"), (String = "text/event-stream"))),
        (status = 410, description = "The cursor belongs to another history. Continue after `shared`"),
        (status = 304, description = "The stream has a version in `If-None-Match`"),
        (status = 409, description = "The key has a slice, and the node is one of two regions"),
        (status = 412, description = "The stream has no version in `If-Match`"),
    )
)]
pub(crate) async fn follow_stream(
    State(node): State<Arc<Node>>,
    Path(stream): Path<String>,
    Query(query): Query<EventsQuery>,
    new_follower: NewFollower,
    headers: HeaderMap,
    limited: IsLimited,
    within: WithinScope,
) -> Result<Response, Problem> {
    let query = EventsQuery { stream: Some(stream.clone()), ..query };
    let slice = within.slice(&node)?;
    let expected = Some((stream, precondition(&headers)?));
    respond(node, query, new_follower, &headers, limited, slice, expected).await
}

/// `expected` is the stream of the route, and what the request expects of it.
async fn respond(
    node: Arc<Node>,
    query: EventsQuery,
    new_follower: NewFollower,
    headers: &HeaderMap,
    limited: IsLimited,
    slice: Option<Slice>,
    expected: Option<(String, Precondition)>,
) -> Result<Response, Problem> {
    let resumed = headers.get(event_stream::LAST_EVENT_ID).and_then(|id| id.to_str().ok());
    let after = resumed.or(query.after.as_deref()).filter(|after| !after.is_empty());
    let resume = resume(&node, after)?;
    let wanted = EventFilter {
        stream: query.stream,
        types: query.types.iter().flat_map(|types| types.split(',')).map(str::to_owned).collect(),
    };
    let (history, head, shared) = place_of(&node, &resume, FollowerKind::Log).await?;
    let hidden_until = match (&slice, &wanted.stream) {
        (Some(slice), Some(stream)) => slice::check(&node, slice, stream, shared).await?,
        _ => None,
    };
    let position = hidden_until.unwrap_or(shared);
    let follows = event_stream::is_accepted(headers);
    let mut tag = None;
    if let Some((stream, expected)) =
        expected.filter(|(_, expected)| !follows || !expected.is_empty())
    {
        match node.readers.version(stream.clone(), head).await {
            Ok(version) => {
                tag = Some(entity_tag(version));
                let Precondition { one_of, none_of } = expected;
                Precondition { one_of, none_of: None }.check(&stream, version)?;
                if none_of.is_some_and(|versions| versions.has(version)) {
                    return Ok((StatusCode::NOT_MODIFIED, tag, ()).into_response());
                }
            }
            // The events before the damage can still be read.
            Err(LogError::Damaged { .. }) if expected.is_empty() => {}
            Err(error) => return Err(error.into()),
        }
    }
    if !follows {
        if shared < resume.position() {
            let detail = format!(
                "expected a position of this log up to {shared}, found {}: continue after {shared}",
                resume.position()
            );
            return Err(
                Problem::new(StatusCode::GONE, "cursor-gone", detail).with("shared", shared.get())
            );
        }
        return Ok((tag, listing(node, &history, position, head, wanted)).into_response());
    }
    let epoch = history.epoch();
    // By this header, clients know a node before its first message.
    let cursor = [("everview-cursor", cursor_at(&history, shared))];
    let first_frame = if shared < resume.position() {
        Frame::Rewind { epoch, history: history.clone(), position: shared }
    } else {
        let event_id = id_at(&node, shared, &wanted).await?.filter(|_| hidden_until.is_none());
        Frame::Continue { epoch, history: history.clone(), event_id }
    };
    let mut fields = event_stream::retry(1);
    if resumed.is_none() && after.is_some_and(|after| after.contains('.')) {
        // An `EventSource` then comes back with an id, and is not taken for the npm package.
        fields = format!("{fields}id: {}\n", cursor_at(&history, shared));
    }
    let heartbeat_period = heartbeat_interval(query.heartbeat);
    first_frame.write(&mut fields);
    let start = FollowStart { history, position, wanted };
    let mut events =
        FollowerStream::new(node, start, fields, heartbeat_period, new_follower, limited, slice);
    events.format = event_stream::EventFormat::of(headers);
    Ok((cursor, event_stream::response(events.body())).into_response())
}

/// Reads the cursor of a request.
pub(crate) fn resume(node: &Node, after: Option<&str>) -> Result<Resume, Problem> {
    let invalid = |error: ResumeError| Problem::bad_request("cursor-invalid", error.to_string());
    let Some(after) = after else { return Ok(Resume::default()) };
    let resume: Resume = after.parse().map_err(invalid)?;
    // A bare position may be one of the old log, and its consumer would skip events without noticing.
    if node.compaction().is_some() && !after.contains('.') && Position::START < resume.position() {
        let detail = format!(
            "expected a cursor or 0, found the position {}, and a compaction has renumbered this log: begin at 0, \
             then pass the header `everview-cursor` or the id of the last message",
            resume.position().get()
        );
        return Err(Problem::bad_request("cursor-required", detail));
    }
    Ok(resume)
}

/// Returns the time between two heartbeats for the milliseconds that a request asks for.
pub(super) fn heartbeat_interval(millis: Option<u64>) -> Duration {
    Duration::from_millis(millis.unwrap_or(500).clamp(100, 60_000))
}

/// Returns the history and the head of the log, and the last position that a client shares with it.
pub(super) async fn place_of(
    node: &Node,
    resume: &Resume,
    followed: FollowerKind,
) -> Result<(History, Position, Position), Problem> {
    // The client may come from a node that is ahead of this one.
    if resume.shared(&node.feed.history_of(followed), node.feed.head()) < resume.position() {
        node.writer.in_cluster(ClusterJob::CatchUp).await?;
    }
    let history = node.feed.history_of(followed);
    let head = node.feed.head();
    let shared = resume.shared(&history, head);
    if shared == head && !node.is_in_sync() {
        return Err(LogError::Unavailable("follow another node".into()).into());
    }
    Ok((history, head, shared))
}

/// Returns the id of the event at a position, if the filter lets it through. The reader may have no
/// right to others.
async fn id_at(
    node: &Node,
    position: Position,
    wanted: &EventFilter,
) -> Result<Option<String>, LogError> {
    if position == Position::START {
        return Ok(None);
    }
    let record = node.readers.read(position.previous(), 1).await?.pop();
    let event = record.and_then(|record| record.event().ok());
    Ok(event.filter(|event| wanted.has(&event.subject, &event.event_type)).map(|event| event.id))
}

/// Returns the events up to the head as NDJSON.
fn listing(
    node: Arc<Node>,
    history: &History,
    after: Position,
    head: Position,
    wanted: EventFilter,
) -> Response {
    let cursor = cursor_at(history, head);
    let region = node.region;
    let compaction = node.compaction();
    let chunks =
        stream::unfold((Pager::new(Arc::clone(&node)), after), move |(mut pager, after)| {
            let wanted = wanted.clone();
            let node = Arc::clone(&node);
            async move {
                if head <= after {
                    return None;
                }
                pager.wait_for_memory().await;
                let (records, last) = match pager.page(&wanted, after, head).await {
                    _ if node.compaction() != compaction => {
                        return Some((
                            Err(LogError::Other("the log was compacted".into())),
                            (pager, head),
                        ));
                    }
                    Ok(page) => page.unwrap_or((Vec::new(), after)),
                    Err(error) => return Some((Err(error), (pager, head))),
                };
                let mut lines = String::new();
                for record in records {
                    if wanted.has_record(&record) {
                        lines.reserve(record.json.len() + 1);
                        lines.push_str(&record.json);
                        lines.push('\n');
                    }
                }
                Some((Ok(BodyFrame::data(Bytes::from(lines))), (pager, last)))
            }
        });
    // After a restore or an erasure, the same version stands for other events.
    let kind =
        [(header::CONTENT_TYPE, "application/x-ndjson"), (header::CACHE_CONTROL, "no-store")];
    let mut response = (kind, Body::new(StreamBody::new(chunks))).into_response();
    if let Ok(cursor) = HeaderValue::from_str(&cursor) {
        response.headers_mut().insert("everview-cursor", cursor);
    }
    if let Some(region) = region {
        response.headers_mut().insert("everview-region", u16::from(region).into());
    }
    response
}

/// Events that are on disk.
#[derive(Default, Serialize, ToSchema)]
struct AppendedEvents {
    /// The position of each event in the log.
    positions: Vec<u64>,
    /// The number of events in the stream right after them. An empty batch may have no stream.
    #[serde(skip_serializing_if = "Option::is_none")]
    version: Option<u64>,
}

/// Appends events of any streams, all of them or none. The body is a `CloudEvent`, a JSON array of
/// them, or NDJSON.
///
/// An empty array gets 200. Numbers as `id`, `source`, `type` or `subject` count as strings.
///
/// The attributes of a single event can be in `ce-` headers, as in the binary mode of CloudEvents. With a
/// `Content-Type` of `application/cloudevents…`, the body has whole events, and the headers are only copies. A body
/// in JSON is the `data`, or the whole event if it has `specversion` and the headers' `id` and `source`. With
/// `text/…`, XML, YAML, or any type with `charset=utf-8`, it is the `data` as a string. Any other body is stored as
/// `data_base64`.
///
/// The CloudEvents webhook protocol is not supported, and `?access_token=` is ignored. Senders that require it,
/// such as Event Grid, need a proxy.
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
        (status = 201, description = "The events are on disk", body = AppendedEvents, example = json!({ "positions": [1], "version": 1 })),
        (status = 200, description = "The log already has all of the events", body = AppendedEvents),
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
pub(crate) async fn append(
    State(node): State<Arc<Node>>,
    headers: HeaderMap,
    CallerName(user): CallerName,
    body: Bytes,
) -> Result<Response, Problem> {
    let events = cloudevents::events(&headers, &body, None, user.as_deref())?;
    drop(body);
    if events.is_empty() {
        // There is no stream whose version could be told.
        return Ok(axum::Json(AppendedEvents::default()).into_response());
    }
    check_events(&node, &events)?;
    Ok(done(&node.writer.append(AppendRequest { events, expected: None }).await?))
}

/// Appends events to one stream. `If-Match` and `If-None-Match` can set the versions that the stream
/// may have.
///
/// Each header takes `*`, a version such as `"3"`, or a list of versions. A 412 has `expected` if a single version
/// was expected. Any other condition on a write gets 400.
#[utoipa::path(
    post,
    path = "/streams/{stream}/events",
    params(
        ("stream" = String, Path, example = "order-2"),
        ("If-Match" = Option<String>, Header, description = "The numbers of events that the stream may have, or `*` for any but 0", example = "\"0\""),
        ("If-None-Match" = Option<String>, Header, description = "The numbers of events that the stream must not have, or `*` for a new stream"),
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
        (status = 201, description = "The events are on disk", body = AppendedEvents, example = json!({ "positions": [2], "version": 1 })),
        (status = 200, description = "The log already has all of the events", body = AppendedEvents),
        (status = 409, description = "Another event has the same source and id"),
        (status = 410, description = "The stream is erased"),
        (status = 412, description = "The stream has another version: see `expected` and `found`"),
        (status = 413, description = "The body is too large"),
        (status = 415, description = "The type of the body is not supported"),
        (status = 422, description = "An event is invalid: `event` is its number in the request. Or the views have no room for the events of a limited key"),
        (status = 307, description = "Another node takes the writes: see `Location`"),
        (status = 503, description = "The log is unavailable: send the same again"),
        (status = 507, description = "The disk is full"),
    )
)]
pub(crate) async fn append_to(
    State(node): State<Arc<Node>>,
    Path(stream): Path<String>,
    headers: HeaderMap,
    CallerName(user): CallerName,
    IsLimited(is_limited): IsLimited,
    body: Bytes,
) -> Result<Response, Problem> {
    let precondition = precondition(&headers)?;
    let events = cloudevents::events(&headers, &body, Some(&stream), user.as_deref())?;
    drop(body);
    if is_limited {
        check_ids(&node, &events).await?;
    }
    check_events(&node, &events)?;
    let append = AppendRequest { events, expected: Some((stream, precondition)) };
    let appended = if is_limited {
        node.writer.append_limited(append, user.as_deref()).await
    } else {
        node.writer.append(append).await
    };
    Ok(done(&appended?))
}

/// Makes the checks that hold for the events of every caller.
fn check_events(node: &Node, events: &[(NewEvent, String)]) -> Result<(), Problem> {
    if node.region.is_some() {
        check_not_of_conflicts(events)?;
    }
    Ok(node.check_times(events)?)
}

/// Refuses the ids that the node gives to the events of commands, which may be those of others.
async fn check_ids(node: &Node, events: &[(NewEvent, String)]) -> Result<(), Problem> {
    let is_such = |id: &str| id.starts_with("command/") || id.starts_with("stream/");
    let such = (1_usize..).zip(events).filter(|(_, (event, _))| is_such(&event.id));
    let such: Vec<_> = such.map(|(number, (event, _))| (number, event.source.clone())).collect();
    if such.is_empty() {
        return Ok(());
    }
    let reserved = node.writer.with_bus(|bus| {
        such.into_iter().find(|(_, source)| bus.sources().any(|known| known == source))
    });
    let Some((number, source)) = reserved.await? else { return Ok(()) };
    let detail = format!(
        "ids of `{source}` that begin with `command/` or `stream/` are those of commands: choose \
         another id"
    );
    Err(Problem::new(StatusCode::FORBIDDEN, "name-reserved", detail).with("event", number))
}

fn done(appended: &AppendReceipt) -> Response {
    let positions: Vec<u64> = appended.positions.iter().map(|position| position.get()).collect();
    let status = if appended.is_repeated { StatusCode::OK } else { StatusCode::CREATED };
    // A tree of JSON would take 32 bytes for each position. Numbers can always be written.
    let body = AppendedEvents { positions, version: Some(appended.version) };
    let body = serde_json::to_string(&body).unwrap_or_default();
    let kind = [(header::CONTENT_TYPE, "application/json")];
    (status, kind, entity_tag(appended.version), format!("{body}\n")).into_response()
}

fn entity_tag(version: u64) -> [(header::HeaderName, String); 1] {
    [(header::ETAG, format!("\"{version}\""))]
}
