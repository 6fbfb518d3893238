//! The route at which a key or token follows its slice. `everview_sync::wire` has the messages.

pub(crate) mod check;
mod sending;
pub(crate) mod snapshot;

use std::collections::HashMap;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Query, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use everview_core::Position;
use everview_sync::wire::{COMPARE, Frame, SliceSum};
use serde::Deserialize;
use utoipa::IntoParams;

use super::events;
use crate::feed::FollowerKind;
use crate::http::middleware::authorization::WithinScope;
use crate::http::middleware::gzip::HighCompression;
use crate::http::routes::status::NewFollower;
use crate::http::{Problem, event_stream};
use crate::node::Node;
use crate::slices::{AccessScope, ClaimedEvents, PatternError, Slice};
use sending::{SliceStart, SliceStream};

/// The query of the route of a slice.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct SliceQuery {
    /// The cursor to begin after.
    #[param(example = "0")]
    after: Option<String>,
    /// For a `GET`, the sum over the events that the follower has up to there.
    sum: Option<String>,
    /// The time between two heartbeats, in milliseconds.
    #[param(example = 500)]
    heartbeat: Option<u64>,
}

/// Returns the events of all streams that the key or token may read, as server-sent events, and
/// tells when streams enter and leave.
///
/// Responses to a caller with a slice have the header `everview-slice`. The caller can also read `/definitions`,
/// `/commands`, and the parts of `/cluster`, `/status` and `/views` that reveal nothing about others.
///
/// At each connection, the client reports what it has. It requests `GET /slice?after=CURSOR&sum=SUM`, with a checksum
/// of its events. If the checksum matches the slice up to the cursor, the server continues from there. Otherwise it
/// sends `compare` and ends the response.
///
/// After `compare`, the client sends `POST /slice?after=CURSOR` with its event count per stream, as in `{"issue-1":5}`.
/// The server sends `left` with the streams to drop, and all missing events, even those before the cursor.
///
/// Both responses are server-sent events. An id such as `+5` advances the cursor by five positions. After `left` or
/// `begin`, the client shows nothing new until `end` or the next checksum, so streams enter and leave together with
/// their transaction. A stream that leaves `everyone` while a client is away also causes a `compare`.
///
/// The stream of a PostgreSQL row counts from its last insert. If its key is used again, the server sends `left` for
/// it, and then the new row's events.
///
/// Heartbeats carry the cursor as `sent`, and a `sum` over the slice's events and the JSON that was sent. If the
/// client's checksum differs, or its list of streams is too long for a request, it reloads the slice and increments
/// `state.reloads`.
#[utoipa::path(
    get,
    path = "/slice",
    operation_id = "follow_slice",
    params(SliceQuery),
    responses(
        (status = 200, description = "The events, or `compare` if `sum` is not that of the slice", body = String, content_type = "text/event-stream"),
        (status = 409, description = "The node is one of two regions"),
    )
)]
pub(super) async fn follow(
    State(node): State<Arc<Node>>,
    Query(query): Query<SliceQuery>,
    new_follower: NewFollower,
    headers: HeaderMap,
    within: WithinScope,
) -> Result<Response, Problem> {
    respond(node, query, new_follower, &headers, within, None).await
}

/// The same for a follower that lists how many events it has of each stream.
#[utoipa::path(
    post,
    path = "/slice",
    params(SliceQuery),
    request_body(content = HashMap<String, u64>, example = json!({ "order-1": 1 })),
    responses(
        (status = 200, description = "The streams that have left, and the missing events", body = String, content_type = "text/event-stream"),
        (status = 409, description = "The node is one of two regions"),
        (status = 413, description = "The body is too large"),
        (status = 422, description = "The body is not a number for each stream"),
    )
)]
pub(super) async fn compare(
    State(node): State<Arc<Node>>,
    Query(query): Query<SliceQuery>,
    new_follower: NewFollower,
    headers: HeaderMap,
    within: WithinScope,
    Json(counts): Json<HashMap<String, u64>>,
) -> Result<Response, Problem> {
    respond(node, query, new_follower, &headers, within, Some(counts)).await
}

async fn respond(
    node: Arc<Node>,
    query: SliceQuery,
    new_follower: NewFollower,
    headers: &HeaderMap,
    WithinScope(scope): WithinScope,
    counts: Option<HashMap<String, u64>>,
) -> Result<Response, Problem> {
    let resume = events::resume(&node, query.after.as_deref())?;
    let sum = query.sum.as_deref().map_or(Some(SliceSum::default()), SliceSum::parse);
    let sum = sum.ok_or_else(|| {
        Problem::bad_request("sum-invalid", "expected 32 hexadecimal digits as `sum`")
    })?;
    let slice = of(&node, scope.unwrap_or_else(all_streams))?;
    slice.note_login();
    // The history is read first. If a term follows, the response ends with that history.
    let (history, _, shared) = events::place_of(&node, &resume, FollowerKind::Slice).await?;
    wait_for_permissions(&node).await?;
    let epoch = history.epoch();
    let mut first = String::new();
    let is_rewound = shared < resume.position();
    if is_rewound {
        Frame::Rewind { epoch, history: history.clone(), position: shared }.write(&mut first);
    } else {
        Frame::Continue { epoch, history: history.clone(), event_id: None }.write(&mut first);
    }
    let (held, claim) = match counts {
        // The list may count events that are void.
        Some(_) if is_rewound => return Ok(event_stream::response((first + COMPARE).into())),
        Some(counts) => (ClaimedEvents::Listed(counts), None),
        None => (ClaimedEvents::UpTo(shared), Some(sum)),
    };
    let _lease = slice.load_patterns(&node.views).await?;
    let (following, change) =
        slice.follow(&held).ok_or_else(|| not_ready("the log is folded again"))?;
    let heartbeat_period = events::heartbeat_interval(query.heartbeat);
    let start = SliceStart { history, position: shared, claim };
    let mut sending =
        SliceStream::new(node, start, following, change, heartbeat_period, new_follower);
    sending.format = event_stream::EventFormat::of(headers);
    let is_large = sending.is_large();
    let mut response = event_stream::response(sending.body(first));
    if !is_large {
        response.extensions_mut().insert(HighCompression);
    }
    Ok(response)
}

/// Returns the reach of a key or token that may read everything.
fn all_streams() -> AccessScope {
    AccessScope { streams: vec!["*".into()], ..AccessScope::default() }
}

/// Returns the slice of a key or token.
pub(crate) fn of(node: &Node, scope: AccessScope) -> Result<Slice, Problem> {
    if node.region.is_some() {
        let detail = "a node of two regions has no slices: their orders of events differ";
        return Err(Problem::new(StatusCode::CONFLICT, "slices-unavailable", detail));
    }
    Ok(node.views.slices.of(scope))
}

/// Waits until slices have the permissions of all events that the node has now.
pub(super) async fn wait_for_permissions(node: &Node) -> Result<(), Problem> {
    node.views.run_on_latest(|_| ()).await?;
    node.views.state().failure.map_or(Ok(()), |failure| Err(not_ready(&failure)))
}

/// Returns an error unless a stream is in a slice, after all events that the node has now. If its row is inserted
/// after a position, this returns the position before the last insert. The slice has none of its events up to there.
pub(crate) async fn check(
    node: &Node,
    slice: &Slice,
    stream: &str,
    after: Position,
) -> Result<Option<Position>, Problem> {
    wait_for_permissions(node).await?;
    if !slice.has(stream) {
        return Err(crate::writer::WriteError::OutsideSlice(stream.into()).into());
    }
    // Asked second, so that it is not before the insert that has brought the stream into the slice.
    let Some(until) = slice.position_for_row(stream) else { return Ok(None) };
    let insert = node.readers.last_insert(stream.into(), (after, until)).await?;
    Ok(insert.map(Position::previous))
}

impl From<PatternError> for Problem {
    fn from(error: PatternError) -> Self {
        let detail = error.to_string();
        match error {
            PatternError::TooLarge { .. } => {
                Self::new(StatusCode::SERVICE_UNAVAILABLE, "slice-too-large", detail).for_limited(
                    Some("the node lacks the memory to list the streams of this login"),
                )
            }
            PatternError::Unreadable(_) | PatternError::NotReady => not_ready(&detail),
        }
    }
}

fn not_ready(reason: &str) -> Problem {
    Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not-ready", reason)
}
