//! The routes for commands.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::{HeaderMap, StatusCode};
use everview_core::command::{Command, DispatchError, Need, Outcome, RejectionReason};
use everview_sync::wire::own_key;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use utoipa::{IntoParams, ToSchema};

use super::slice;
use crate::http::Problem;
use crate::http::middleware::authorization::{RequestSender, WithinScope, tag_of};
use crate::http::middleware::preconditions::precondition;
use crate::node::Node;
use crate::writer::{CommandShape, DispatchRequest, WriteError};

/// The commands that a node decides.
#[derive(Serialize, ToSchema)]
pub(super) struct CommandList {
    commands: Vec<ListedCommand>,
}

/// A type of command.
#[derive(Serialize, ToSchema)]
struct ListedCommand {
    r#type: String,
    /// The JSON Schema of its data.
    schema: Value,
}

/// Returns the commands that the node decides, each with a JSON Schema of its fields.
#[utoipa::path(
    get,
    path = "/commands",
    responses((status = 200, description = "The types, with a JSON Schema each", body = CommandList))
)]
pub(crate) async fn known(State(node): State<Arc<Node>>) -> Result<Json<CommandList>, Problem> {
    let describe = |(name, shape): (String, CommandShape)| {
        let needs = match shape {
            CommandShape::Needs(needs) => needs,
            CommandShape::Schema(schema) => return ListedCommand { r#type: name, schema },
        };
        let kind = |need: &Need| if need.is_number { "integer" } else { "string" };
        let property = |need: &Need| (need.field.to_owned(), json!({ "type": kind(need) }));
        let properties: Map<_, _> = needs.iter().map(property).collect();
        let required: Vec<_> = needs.iter().map(|need| need.field).collect();
        let schema = json!({ "type": "object", "properties": properties, "required": required });
        ListedCommand { r#type: name, schema }
    };
    let commands = node.writer.commands().await?.into_iter().map(describe).collect();
    Ok(Json(CommandList { commands }))
}

/// The query of a route that takes a command.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct CommandQuery {
    /// The stream that the command belongs to.
    #[param(example = "order-3")]
    stream: String,
}

/// A command whose events are on disk.
#[derive(Serialize, ToSchema)]
pub(super) struct AcceptedCommand {
    /// Always `accepted`: a rejection has status 422.
    outcome: &'static str,
    /// The position of each event in the log.
    positions: Vec<u64>,
    /// The number of events in the stream right after them.
    version: u64,
}

/// Decides a command and appends its events.
///
/// A key may have 255 bytes, or 233 if a user with a slice sends it.
///
/// The command's events get the ids `command/KEY/1`, `command/KEY/2` and so on, or `stream/STREAM/VERSION` without
/// a key. If an id is taken, the server appends `~` and 16 hexadecimal digits.
#[utoipa::path(
    post,
    path = "/commands/{type}",
    params(
        ("type" = String, Path, description = "The type of the command", example = "PlaceOrder"),
        CommandQuery,
        ("Idempotency-Key" = Option<String>, Header, description = "A repeated command with the same key gets the first answer", example = "k-1"),
        ("If-Match" = Option<String>, Header, description = "The numbers of events that the stream may have, or `*` for any but 0"),
        ("If-None-Match" = Option<String>, Header, description = "The numbers of events that the stream must not have, or `*` for a new stream"),
    ),
    request_body(content = Value, example = json!({ "customer": "Ada Okafor", "region": "north" })),
    responses(
        (status = 200, description = "The command was accepted, and its events are on disk", body = AcceptedCommand,
            example = json!({ "outcome": "accepted", "positions": [3], "version": 1 })),
        (status = 403, description = "The sender may not write to one of the streams, or into its group"),
        (status = 404, description = "The node does not decide commands of this type"),
        (status = 409, description = "The key has a slice, and the node is one of two regions"),
        (status = 410, description = "The stream is erased"),
        (status = 412, description = "The stream has another version: see `expected` and `found`"),
        (status = 413, description = "The body is too large"),
        (status = 422, description = "The command was rejected for the given `reason`, maybe with a typed `rejection`, is invalid, or would break the `view` that is named"),
        (status = 307, description = "Another node takes the writes: see `Location`"),
        (status = 503, description = "The log is unavailable: send the same again"),
        (status = 507, description = "The disk is full"),
    )
)]
pub(crate) async fn dispatch(
    State(node): State<Arc<Node>>,
    Path(command_type): Path<String>,
    Query(CommandQuery { stream }): Query<CommandQuery>,
    headers: HeaderMap,
    sender: RequestSender,
    mut within: WithinScope,
    data: String,
) -> Result<Json<AcceptedCommand>, Problem> {
    if stream.is_empty() {
        let detail = "expected the name of a stream after `stream=`, found none";
        return Err(Problem::bad_request("stream-missing", detail));
    }
    let precondition = precondition(&headers)?;
    let key =
        headers.get("idempotency-key").map(|key| key.to_str().map(|key| key.trim_matches('"')));
    let key = key.transpose().map_err(|_| {
        Problem::bad_request("header-invalid", "expected text in the header Idempotency-Key")
    })?;
    let patterns = within.0.take_if(|scope| scope.user.is_none()).map(|scope| scope.streams);
    let slice = within.slice(&node)?;
    // The writer would wait for the permissions too, but all other writes would wait with it.
    if slice.as_ref().is_some_and(|slice| !slice.is_at(node.feed.head())) {
        slice::wait_for_permissions(&node).await?;
    }
    let user = slice.as_ref().and_then(|slice| slice.scope.user.as_deref());
    let own = |key: &str| match user {
        Some(user) if !key.is_empty() => own_key(&tag_of(user), key),
        _ => key.to_owned(),
    };
    let command = Command {
        command_type,
        stream,
        data: if data.trim().is_empty() { "{}".into() } else { data },
        idempotency_key: key.map(own),
        expected_version: precondition.version(),
        metadata: Vec::new(),
    };
    let command = sender.with_metadata(command);
    let dispatch =
        DispatchRequest { precondition, patterns, slice, ..DispatchRequest::new(command) };
    let issues = Arc::clone(&dispatch.issues);
    let as_problem = |mut error| {
        // The writer knows the key only with the tag of its user.
        let key = key.unwrap_or_default();
        if let WriteError::Command(DispatchError::KeyReused { key: tagged }) = &mut error {
            key.clone_into(tagged);
        }
        if let WriteError::Command(DispatchError::KeyLength { found }) = &error
            && key.len() < *found
        {
            let added = found - key.len();
            let detail = format!("{error}, with the {added} bytes that the node adds for a user");
            return Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "command-invalid", detail);
        }
        match issues.get() {
            Some(issues) => Problem::from(error).with("issues", json!(issues)),
            None => Problem::from(error),
        }
    };
    match node.writer.decide(dispatch).await.map_err(as_problem)? {
        Outcome::Accepted { positions, version } => {
            let positions: Vec<u64> = positions.iter().map(|position| position.get()).collect();
            Ok(Json(AcceptedCommand { outcome: "accepted", positions, version }))
        }
        Outcome::Rejected(reason) => Err(rejection(&reason)),
    }
}

/// Returns the error for a command that its decider has rejected.
pub(super) fn rejection(reason: &str) -> Problem {
    let RejectionReason { message, typed, .. } = RejectionReason::split(reason);
    Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "command-rejected", message)
        .with("outcome", "rejected")
        .with("reason", message)
        .with_rejection(typed)
}
