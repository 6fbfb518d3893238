//! The routes for whoever supports an application: its recent commands, and what a user sees.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use axum::extract::{Query, State};
use axum::http::Uri;
use axum::http::request::Parts;
use axum::{Extension, Json};
use bytes::Bytes;
use everview_sync::wire::{
    CommandOutcome, CommandsReport, Liveness, RecentCommand, UserView, ViewAsRequest,
};
use futures_util::future::join_all;
use percent_encoding::percent_decode_str;
use serde::Deserialize;
use utoipa::IntoParams;

use super::slice;
use crate::http::middleware::authorization::CallerName;
use crate::http::middleware::forward::FORWARDED;
use crate::http::{AccessGuard, Forwarder, Problem};
use crate::node::{AuditAction, Node};
use crate::reads::slice::preview::preview;
use crate::slices::AccessScope;

/// The maximum number of commands in a response.
const MAX_LISTED: usize = 200;

/// The maximum number of bytes of a user's name, which the audit keeps.
const MAX_NAME_BYTES: usize = 1_000;

/// The query of the route that lists commands.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct CommandsQuery {
    /// A text that the user, the stream or the type contains, in any case.
    search: Option<String>,
    /// True for only the commands that were accepted, and false for only the others.
    accepted: Option<bool>,
}

/// Returns the latest commands of all nodes that run, also those that were not accepted.
///
/// Each server remembers 1,000 accepted commands and 1,000 others, with up to 500 characters per string. A restart, a
/// compaction or an erasure clears the list.
///
/// Commands are not listed if they lacked a valid key or token, were rejected in the client, or went to your own API
/// through `post`.
///
/// In a cluster, the node asks the others with the caller's key.
#[utoipa::path(
    get,
    path = "/application/commands",
    operation_id = "list_recent_commands",
    params(CommandsQuery),
    responses((status = 200, description = "Up to 200 commands, the latest first", body = CommandsReport))
)]
pub(super) async fn commands(
    State(node): State<Arc<Node>>,
    Extension(forwarder): Extension<Arc<Forwarder>>,
    Query(CommandsQuery { search, accepted }): Query<CommandsQuery>,
    request: Parts,
) -> Json<CommandsReport> {
    let search = search.unwrap_or_default().to_lowercase();
    let mut report = CommandsReport::default();
    report.commands = node.writer.recent.find(|it| {
        let mut texts = [&it.command, &it.stream].into_iter().chain(&it.user);
        accepted.is_none_or(|wanted| wanted == (it.outcome == CommandOutcome::Accepted))
            && texts.any(|text| text.to_lowercase().contains(&search))
    });
    // A node that is cut off may have missed an erasure, so only those that run are asked.
    let cluster = node.cluster.as_ref().filter(|_| !request.headers.contains_key(FORWARDED));
    let others = cluster.map_or_default(|it| it.members().peer_states(Instant::now()));
    let asked = others.iter().map(|other| async {
        let url = other.report.address.as_ref().filter(|_| other.state == Liveness::Running)?;
        serde_json::from_slice::<CommandsReport>(&forwarder.repeat(url, &request).await?).ok()
    });
    for (other, found) in others.iter().zip(join_all(asked).await) {
        match found {
            Some(found) => report.commands.extend(found.commands),
            None => report.missing.push(other.report.node.clone()),
        }
    }
    report.commands.sort_by_key(|command| Reverse(command.time_ms));
    report.commands.truncate(MAX_LISTED);
    Json(report)
}

/// Lists a command that the access file has refused before the writer saw it.
pub(crate) fn note_refused(node: &Node, url: &Uri, user: &str, reason: String) {
    let query = Query::<BTreeMap<String, String>>::try_from_uri(url).ok();
    let mut entry = RecentCommand::default();
    entry.command =
        percent_decode_str(url.path().trim_start_matches("/commands/")).decode_utf8_lossy().into();
    entry.stream = query.and_then(|Query(mut query)| query.remove("stream")).unwrap_or_default();
    entry.user = Some(user.into());
    entry.outcome = CommandOutcome::Refused;
    entry.reason = Some(reason);
    node.writer.recent.add(entry, node.writer.recent.erasures());
}

/// Returns what a user sees, and why they see a stream or not. The audit records who asked about whom.
///
/// **View as** knows a token's role, groups and patterns only from the user's last request to this server. After a
/// restart, an erasure, or requests from 2,000 other users, `caveats` says that they are unknown.
///
/// **View as** computes rows only for users who sync at most 20,000 events and 8 MiB, and not for views written in
/// Rust.
#[utoipa::path(
    post,
    path = "/application/view-as",
    request_body(content = ViewAsRequest, content_type = "application/json", example = json!({ "user": "ada", "stream": "order-1" })),
    responses(
        (status = 200, description = "Their groups and rows", body = UserView),
        (status = 409, description = "The node is one of two regions"),
        (status = 503, description = "The audit cannot record it"),
    )
)]
pub(crate) async fn view_as(
    State(node): State<Arc<Node>>,
    Extension(guard): Extension<AccessGuard>,
    CallerName(by): CallerName,
    body: Bytes,
) -> Result<Json<UserView>, Problem> {
    let invalid = |detail: String| Problem::bad_request("view-as-invalid", detail);
    let ViewAsRequest { user, stream, .. } =
        serde_json::from_slice(&body).map_err(|it| invalid(it.to_string()))?;
    if !(1..=MAX_NAME_BYTES).contains(&user.len()) {
        return Err(invalid(format!(
            "expected a `user` of 1 to {MAX_NAME_BYTES} bytes, found {}",
            user.len()
        )));
    }
    if !node.audit.record_first(&AuditAction::ViewedAs { by, user: user.clone() }).await {
        let detail = "the log takes no writes, so the audit cannot record this: try again later";
        return Err(Problem::new(
            axum::http::StatusCode::SERVICE_UNAVAILABLE,
            "audit-unavailable",
            detail,
        ));
    }
    let last_login = node.views.slices.last_login(&user);
    let key = guard.access.as_ref().and_then(|access| access.key_named(&user));
    // A token may have the name of a key.
    let is_ambiguous =
        key.as_ref().is_some_and(|key| last_login.is_some() && last_login != key.scope());
    let key = key.filter(|_| !is_ambiguous);
    if let Some(key) = key.as_ref().filter(|key| !key.is_limited()) {
        let mut view = UserView::default();
        view.sees_stream = stream.map(|_| true);
        view.reasons.push(format!(
            "The key {user} has the role {}, and reads the whole log.",
            key.role_name()
        ));
        return Ok(Json(view));
    }
    let known = key.map(|key| key.scope().unwrap_or_default()).or(last_login);
    let caveat = match (&guard.access, &known) {
        (None, _) => Some("This node asks for no keys, so everybody reads everything. This is what a user would see.".into()),
        (_, None) => Some(format!(
            "This node has not seen {user} lately. Check the spelling. A role, groups or streams in their token are not counted."
        )),
        _ => is_ambiguous.then(|| format!("These are the permissions of {user}’s last request. The key of that name has others.")),
    };
    let slice = slice::of(
        &node,
        known.unwrap_or(AccessScope { user: Some(user), ..AccessScope::default() }),
    )?;
    slice::wait_for_permissions(&node).await?;
    let mut view = preview(&node.views, &node.readers, slice, stream).await?;
    view.caveats.extend(caveat);
    Ok(Json(view))
}
