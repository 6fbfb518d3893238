//! The route for several commands in one request. Each passes the same checks as in a request of its own.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::http::{HeaderMap, StatusCode, header};
use axum::middleware::from_fn_with_state;
use axum::response::{IntoResponse as _, Response};
use axum::routing::post;
use axum::{Extension, Json, Router};
use bytes::Bytes;
use hyper::service::Service as _;
use hyper_util::service::TowerToHyperService;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use super::commands;
use crate::http::middleware::authorization;
use crate::http::problem::ProblemCode;
use crate::http::{AccessGuard, Problem};
use crate::node::Node;

const MAX_COMMANDS: usize = 1_000;

/// The time after which no further command is begun, so that the sender sees progress.
const TIME: Duration = Duration::from_secs(1);

/// The bytes of responses after which no further command is begun.
const MAX_RESPONSE_BYTES: usize = 1 << 20;

/// The route of a single command, behind the access file and the rate limits.
#[derive(Clone)]
pub(crate) struct CommandRoute(TowerToHyperService<Router>);

impl CommandRoute {
    pub(crate) fn new(node: Arc<Node>, guard: AccessGuard) -> Self {
        let route = Router::new()
            .route("/commands/{type}", post(commands::dispatch))
            .layer(axum::extract::DefaultBodyLimit::disable())
            .layer(from_fn_with_state((guard, Arc::clone(&node)), authorization::check));
        Self(TowerToHyperService::new(route.with_state(node)))
    }
}

/// A command of a batch.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct BatchCommand {
    r#type: String,
    stream: String,
    /// Its idempotency key.
    key: String,
    /// Its JSON as a text, so that it is the same command as in a request of its own.
    data: String,
    /// The number of events that the stream must have.
    expected_version: Option<u64>,
}

/// The responses to the first commands of a batch. The others have to be sent again.
#[derive(Serialize, ToSchema)]
pub(super) struct BatchResponses {
    responses: Vec<BatchResponse>,
}

/// The response that `/commands/{type}` has for a command.
#[derive(Serialize, ToSchema)]
struct BatchResponse {
    key: String,
    status: u16,
    body: Value,
}

impl BatchCommand {
    /// Returns its own request, with the login of the batch.
    fn request(&self, headers: &HeaderMap) -> Option<Request> {
        let [name, stream] =
            [&self.r#type, &self.stream].map(|it| utf8_percent_encode(it, NON_ALPHANUMERIC));
        let mut request = Request::post(format!("/commands/{name}?stream={stream}"))
            .header("idempotency-key", &self.key);
        if let Some(version) = self.expected_version {
            request = request.header(header::IF_MATCH, format!("\"{version}\""));
        }
        for (name, value) in headers {
            if name == header::AUTHORIZATION || name == header::COOKIE {
                request = request.header(name, value);
            }
        }
        request.body(Body::from(self.data.clone())).ok().filter(|_| !self.r#type.is_empty())
    }
}

/// Decides commands in order, each on its own. It ends after a second, and before one that may succeed later.
///
/// It takes up to 1,000 commands. Each has the same permissions, rate limit and response as if it was sent alone.
#[utoipa::path(
    post,
    path = "/commands",
    operation_id = "dispatch_batch",
    request_body(
        content = Vec<BatchCommand>,
        content_type = "application/json",
        example = json!([{ "type": "PlaceOrder", "stream": "order-4", "key": "k-2", "data": "{\"customer\":\"Ada\",\"region\":\"north\"}" }]),
    ),
    responses(
        (status = 200, description = "The responses to the first commands. Send the others again", body = BatchResponses),
        (status = 413, description = "The body is too large"),
        (status = 307, description = "Another node takes the writes: see `Location`"),
        (status = 503, description = "The log is unavailable: send the same again"),
        (status = 507, description = "The disk is full"),
    )
)]
pub(crate) async fn dispatch(
    Extension(CommandRoute(route)): Extension<CommandRoute>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, Problem> {
    let requests = read(&body, &headers)?;
    let begun = Instant::now();
    let mut responses = Vec::new();
    let mut bytes = 0;
    for (key, request) in requests {
        let Ok(response) = route.call(request).await;
        if !is_final(&response) {
            if responses.is_empty() {
                return Ok(response);
            }
            break;
        }
        let status = response.status().as_u16();
        // The node has just written this JSON into memory.
        let body = to_bytes(response.into_body(), usize::MAX).await.unwrap_or_default();
        bytes += body.len();
        responses.push(BatchResponse {
            key,
            status,
            body: serde_json::from_slice(&body).unwrap_or_default(),
        });
        if TIME < begun.elapsed() || MAX_RESPONSE_BYTES < bytes {
            break;
        }
    }
    Ok(Json(BatchResponses { responses }).into_response())
}

/// Returns the key and the request of each command.
fn read(body: &[u8], headers: &HeaderMap) -> Result<Vec<(String, Request)>, Problem> {
    let invalid = |detail| Problem::bad_request("batch-invalid", detail);
    let commands: Vec<BatchCommand> =
        serde_json::from_slice(body).map_err(|error| invalid(error.to_string()))?;
    if MAX_COMMANDS < commands.len() {
        return Err(invalid(format!(
            "expected at most {MAX_COMMANDS} commands, found {}",
            commands.len()
        )));
    }
    let mut requests = Vec::new();
    for (number, command) in (1..).zip(commands) {
        let request = command.request(headers).ok_or_else(|| {
            invalid(format!("command {number}: expected a type and a stream that fit into a URL, and a key that fits into a header"))
        })?;
        requests.push((command.key, request));
    }
    Ok(requests)
}

/// Returns true if a command has ended, so that the next one does not overtake it.
fn is_final(response: &Response) -> bool {
    match response.status() {
        StatusCode::UNAUTHORIZED | StatusCode::TOO_MANY_REQUESTS => false,
        status if status.is_success() || status.is_client_error() => true,
        _ => matches!(response.extensions().get(), Some(ProblemCode("command-undecided"))),
    }
}
