//! The route at which a follower of a slice learns whether its projectors are the node's.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use everview_core::{Engine, Position};
use everview_sync::wire::SliceSum;
use everview_sync::wire::digests::{projected_views, view_signature};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::http::Problem;
use crate::http::middleware::authorization::{IsLimited, WithinScope};
use crate::node::Node;

/// The maximum number of event types for which signatures are computed, since that runs on the
/// views thread.
const MAX_TYPES: usize = 1_000;

/// The views in Rust of a follower, and the events from which it has folded them.
#[derive(Debug, Deserialize, ToSchema)]
pub(in crate::http) struct SliceCheckRequest {
    /// The position of its last event in the node's log.
    position: u64,
    /// The sum over its events.
    sum: String,
    /// The digest of the text that it has from `/definitions`.
    definitions: Option<String>,
    /// The types of its events.
    types: Vec<String>,
    views: BTreeMap<String, CheckedView>,
}

#[derive(Debug, Deserialize, ToSchema)]
struct CheckedView {
    /// A digest of its columns, and of those among `types` that it reads.
    signature: String,
    /// The digest of its rows.
    digest: String,
}

/// The result of comparing them with the node's projectors.
#[derive(Debug, Serialize, ToSchema)]
pub(in crate::http) struct SliceCheckResponse {
    /// The views of which the node has another version.
    differing: Vec<String>,
    /// False if only signatures were compared, since the slice is large or has changed, or the node is busy.
    replayed: bool,
}

/// Compares a follower's views in Rust with those that the node folds from the same slice.
///
/// `POST /slice/check` reports which of a client's Rust views are outdated, by their columns, event types and digests.
/// It skips the digests above 20,000 events, 8 MiB or 2 s, while such checks take 5% of the server's time, or if built
/// with `panic = "abort"`.
#[utoipa::path(
    post,
    path = "/slice/check",
    request_body(content = SliceCheckRequest, example = json!({ "position": 0, "sum": "00000000000000000000000000000000", "types": [], "views": {} })),
    responses(
        (status = 200, description = "The views that differ", body = SliceCheckResponse),
        (status = 409, description = "The node has other definitions by now"),
        (status = 422, description = "The body has another form"),
    )
)]
pub(in crate::http) async fn check_slice(
    State(node): State<Arc<Node>>,
    IsLimited(is_limited): IsLimited,
    WithinScope(scope): WithinScope,
    Json(request): Json<SliceCheckRequest>,
) -> Result<Json<SliceCheckResponse>, Problem> {
    let SliceCheckRequest { position, sum, definitions, types, mut views } = request;
    let slice = super::of(&node, scope.unwrap_or_else(super::all_streams))?;
    super::wait_for_permissions(&node).await?;

    let compare_signatures = move |engine: &mut Engine| {
        let mut differing = Vec::new();
        let mut undecided = Vec::new();
        for view in projected_views(engine) {
            let Some((name, theirs)) = views.remove_entry(view.name()) else { continue };
            if types.len() <= MAX_TYPES
                && view_signature(engine, view, &types).to_string() != theirs.signature
            {
                differing.push(name);
            } else {
                undecided.push((name, theirs.digest));
            }
        }
        (differing, undecided, engine.building().is_some())
    };
    let (mut differing, undecided, is_building) =
        node.views.run_on_latest(compare_signatures).await?;
    let digests = match SliceSum::parse(&sum) {
        _ if undecided.is_empty() => Some(BTreeMap::new()),
        Some(sum) => {
            slice
                .replay(
                    Position::new(position),
                    sum,
                    &node.views,
                    &node.readers,
                    &node.replay_budget,
                )
                .await
        }
        None => None,
    };
    for (name, theirs) in undecided {
        let own = digests.as_ref().and_then(|digests| digests.get(&name));
        differing.extend(own.is_some_and(|own| own.to_string() != theirs).then_some(name));
    }

    // With other upcasters, equal projectors would differ.
    let current = node.definitions_digest(is_limited).filter(|_| !is_building);
    if definitions.is_some() && definitions != current.map(|digest| digest.to_string()) {
        let detail =
            "expected the digest of the node's definitions, found another: read them again";
        return Err(Problem::new(StatusCode::CONFLICT, "definitions-differ", detail));
    }
    Ok(Json(SliceCheckResponse { differing, replayed: digests.is_some() }))
}
