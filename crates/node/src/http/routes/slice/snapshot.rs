//! The route for the snapshot of a slice.

use std::convert::Infallible;
use std::sync::Arc;

use axum::Extension;
use axum::body::Body;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use everview_core::Digest;
use everview_protocol::definitions;
use futures_util::stream;
use serde::Deserialize;
use utoipa::IntoParams;

use crate::feed::{FollowerKind, cursor_at};
use crate::http::Problem;
use crate::http::middleware::authorization::{IsLimited, WithinScope};
use crate::http::middleware::gzip::HighCompression;
use crate::http::routes::state::snapshot_headers;
use crate::node::Node;
use crate::reads::slice::snapshot::NoSnapshot;

/// The bytes that are compressed at a time, so that other connections get their turn.
const CHUNK_BYTES: usize = 256 << 10;

#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(in crate::http) struct SnapshotQuery {
    /// The digest of the text that the client has from `/definitions`, as heartbeats tell it.
    definitions: Option<String>,
}

/// Returns a snapshot of the table views, folded from the events that the key or token may read.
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
    let snapshot =
        slice.snapshot(&definitions, &node.views, &node.readers, &node.snapshot_permits).await?;

    let headers = snapshot_headers(cursor_at(&history, snapshot.position), snapshot.digest);
    let bytes = Bytes::from(snapshot.bytes);
    let chunks: Vec<Result<Bytes, Infallible>> =
        bytes.chunks(CHUNK_BYTES).map(|chunk| Ok(bytes.slice_ref(chunk))).collect();
    Ok((headers, Extension(HighCompression), Body::from_stream(stream::iter(chunks)))
        .into_response())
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
