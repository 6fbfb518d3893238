//! The route for the snapshot of a slice.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::Extension;
use axum::body::Body;
use axum::extract::{Query, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use everview_core::Digest;
use everview_sync::definitions;
use everview_sync::wire::ACCEPT_PADDED_SNAPSHOT;
use futures_util::{Stream, StreamExt as _, stream};
use serde::Deserialize;
use tokio::time::timeout;
use utoipa::IntoParams;

use crate::feed::{FollowerKind, cursor_at};
use crate::http::Problem;
use crate::http::middleware::authorization::{IsLimited, WithinScope};
use crate::http::middleware::gzip::HighCompression;
use crate::http::routes::state::snapshot_headers;
use crate::node::Node;
use crate::reads::slice::snapshot::{NoSnapshot, SliceSnapshot};

/// The bytes that are compressed at a time, so that other connections get their turn.
const CHUNK_BYTES: usize = 256 << 10;

/// The time after which a client that waits gets the next sign of life.
const PADDING_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(in crate::http) struct SnapshotQuery {
    /// The digest of the text that the client has from `/definitions`, as heartbeats tell it.
    definitions: Option<String>,
}

/// Returns a snapshot of the table views, folded from the events that the key or token may read.
///
/// `GET /slice/snapshot` returns the table views for a first visit, which `/views` recommends with `everview-start:
/// snapshot`. The client derives its checksum from the snapshot's streams and continues after `everview-cursor`, so it
/// detects an outdated snapshot.
///
/// With `Accept: application/octet-stream; padded=1`, a snapshot that is not ready after a second comes without
/// `everview-cursor`. The server sends a line feed every second, and then either the line `CURSOR DIGEST` and the
/// snapshot, or a line with the reason why there is none.
#[utoipa::path(
    get,
    path = "/slice/snapshot",
    params(SnapshotQuery),
    responses(
        (status = 200, description = "The snapshot. Continue after the cursor in `everview-cursor`", body = Vec<u8>, content_type = "application/octet-stream"),
        (status = 409, description = "There is none. Load the events instead"),
    )
)]
pub(in crate::http) async fn slice_snapshot(
    State(node): State<Arc<Node>>,
    Query(query): Query<SnapshotQuery>,
    IsLimited(is_limited): IsLimited,
    WithinScope(scope): WithinScope,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let slice = super::of(&node, scope.unwrap_or_else(super::all_streams))?;
    // Read first: after a failover in between, the cursor is outdated instead of the rows.
    let history = node.feed.history_of(FollowerKind::Slice);
    super::wait_for_permissions(&node).await?;
    if !node.is_in_sync() {
        return Err(super::not_ready("the node does not know the latest permissions"));
    }

    let text = node.definitions_for_followers(is_limited).await;
    if query.definitions.is_some_and(|digest| digest != Digest::of(text.as_bytes()).to_string()) {
        return Err(NoSnapshot::OtherDefinitions.into());
    }
    let definitions = definitions::parse(&text).map_err(|_| NoSnapshot::Unfolded)?;
    let mut folding = Box::pin(async move {
        let Node { views, readers, snapshot_permits, .. } = &*node;
        let snapshot = slice.snapshot(&definitions, views, readers, snapshot_permits).await?;
        Ok::<_, NoSnapshot>((cursor_at(&history, snapshot.position), snapshot))
    });
    let takes_padding = headers.get(header::ACCEPT).is_some_and(|it| it == ACCEPT_PADDED_SNAPSHOT);
    let (cursor, snapshot) = match timeout(PADDING_INTERVAL, &mut folding).await {
        Ok(result) => result?,
        Err(_) if takes_padding => return Ok(padded(folding, IsLimited(is_limited))),
        Err(_) => folding.await?,
    };
    let body = Body::from_stream(chunks(snapshot.bytes).map(Ok::<_, Infallible>));
    Ok((snapshot_headers(cursor, snapshot.digest), Extension(HighCompression), body)
        .into_response())
}

fn chunks(bytes: Vec<u8>) -> impl Stream<Item = Bytes> {
    let bytes = Bytes::from(bytes);
    stream::iter(bytes.chunks(CHUNK_BYTES).map(|chunk| bytes.slice_ref(chunk)).collect::<Vec<_>>())
}

/// Returns a response as [`ACCEPT_PADDED_SNAPSHOT`] describes it. `folding` results in a cursor and its snapshot.
fn padded(
    folding: impl Future<Output = Result<(String, SliceSnapshot), NoSnapshot>> + Send + Unpin + 'static,
    IsLimited(is_limited): IsLimited,
) -> Response {
    let line = |text: String| stream::iter([Bytes::from(text + "\n")]);
    let parts = stream::unfold(Some(folding), move |folding| async move {
        let mut folding = folding?;
        let (text, bytes, rest) = match timeout(PADDING_INTERVAL, &mut folding).await {
            Err(_) => (String::new(), Vec::new(), Some(folding)),
            Ok(Ok((cursor, snapshot))) => {
                (format!("{cursor} {}", snapshot.digest), snapshot.bytes, None)
            }
            Ok(Err(reason)) => {
                let problem = Problem::from(reason);
                let reported = problem.discreet().filter(|_| is_limited).unwrap_or(problem);
                (reported.body()["detail"].as_str().unwrap_or_default().into(), Vec::new(), None)
            }
        };
        Some((line(text).chain(chunks(bytes)), rest))
    });
    let body = line(String::new()).chain(parts.flatten()).map(Ok::<_, Infallible>);
    let headers = [
        ("content-type", "application/octet-stream"),
        ("cache-control", "no-store"),
        // Otherwise proxies may hold the line feeds back.
        ("x-accel-buffering", "no"),
    ];
    (headers, Extension(HighCompression), Body::from_stream(body)).into_response()
}

impl From<NoSnapshot> for Problem {
    fn from(reason: NoSnapshot) -> Self {
        match reason {
            NoSnapshot::Log(error) => error.into(),
            NoSnapshot::Stopped(error) => error.into(),
            _ => Self::new(StatusCode::CONFLICT, "snapshot-unavailable", reason.to_string()),
        }
    }
}
