//! Errors as JSON (RFC 9457), and the status and code of each.

use axum::Extension;
use axum::body::to_bytes;
use axum::extract::Request;
use axum::http::{StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use everview_core::command::{DispatchError, MessageError};
use everview_core::{ReadError, RefuseReason};
use serde::Serialize;
use serde_json::{Map, Value, json};
use utoipa::ToSchema;

use crate::log::LogError;
use crate::node::TimeAhead;
use crate::views::NodeStopped;
use crate::writer::{BrokenView, WriteError};

/// An error response.
#[derive(Debug, Clone)]
pub(super) struct Problem {
    status: StatusCode,
    /// The kind of error, for programs.
    code: &'static str,
    /// A sentence for people.
    detail: String,
    /// Further fields for programs, such as the numbers in `detail`.
    more: Box<Map<String, Value>>,
    /// The sentence for a limited caller, if `detail` or `more` may be about data of others.
    discreet: Option<&'static str>,
    /// The JSON of a typed rejection. As a `Value`, its decimals would lose digits.
    rejection: Option<Box<str>>,
}

/// The message that a limited caller gets for a problem of the node. The reason may name files,
/// addresses, views and events.
const WITHHELD: &str =
    "the node has a problem, and tells the reason only to keys that are not limited";

/// The seconds after which a client should try again after 503. A failover takes about as long.
const RETRY_SECONDS: &str = "1";

/// The body that an error response has for a limited caller.
#[derive(Clone)]
pub(super) struct DiscreetBody(pub(super) String);

impl Problem {
    /// Creates an error with a status, a code and a sentence.
    pub(super) fn new(status: StatusCode, code: &'static str, detail: impl Into<String>) -> Self {
        let discreet = status.is_server_error().then_some(WITHHELD);
        Self {
            status,
            code,
            detail: detail.into(),
            more: Box::default(),
            discreet,
            rejection: None,
        }
    }

    /// Sets the sentence for limited callers. With none, they are told everything.
    pub(super) const fn for_limited(mut self, detail: Option<&'static str>) -> Self {
        self.discreet = detail;
        self
    }

    /// Returns the error for a limited caller, if it is another one.
    pub(super) fn discreet(&self) -> Option<Self> {
        Some(Self::new(self.status, self.code, self.discreet?))
    }

    /// Creates an error with status 400.
    pub(super) fn bad_request(code: &'static str, detail: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, code, detail)
    }

    /// Creates an error with status 404.
    pub(super) fn not_found(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::NOT_FOUND, "not-found", detail)
    }

    /// Adds a field.
    pub(super) fn with(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.more.insert(name.into(), value.into());
        self
    }

    /// Adds the field `rejection`, if rules have given a typed one.
    pub(super) fn with_rejection(self, typed: Option<everview_core::json::Json<'_>>) -> Self {
        Self { rejection: typed.map(|json| json.text().into()), ..self }
    }

    /// Creates the error for an invalid event. `number` counts from 1 in the request.
    pub(super) fn event(number: usize, reason: &RefuseReason) -> Self {
        let detail = match reason {
            // Its advice is about the options of a file.
            RefuseReason::UnclearTime { field, found, problem } => {
                format!("`{field}`: the time `{found}` {problem}: write it as 2026-01-31T12:00:00Z")
            }
            RefuseReason::UnlikelyTime { field, found, .. } => format!(
                "`{field}`: the time `{found}` may count from another year than 1970: write it as \
                 2026-01-31T12:00:00Z"
            ),
            _ => reason.to_string(),
        };
        Self::new(StatusCode::UNPROCESSABLE_ENTITY, "event-invalid", detail).with("event", number)
    }
}

/// An error (RFC 9457). The numbers and names in `detail` are further fields, such as `expected`.
#[derive(Serialize, ToSchema)]
#[schema(as = Problem)]
pub(super) struct ProblemBody {
    /// The code as a URN.
    r#type: String,
    /// The name of the status.
    title: &'static str,
    status: u16,
    /// The kind of error, for programs.
    code: &'static str,
    /// A sentence for people.
    detail: String,
    #[serde(flatten)]
    more: Map<String, Value>,
}

impl Problem {
    /// Returns the body of the response.
    pub(super) fn body(self) -> Value {
        let Self { status, code, detail, more, .. } = self;
        json!(ProblemBody {
            r#type: format!("urn:everview:problem:{code}"),
            title: status.canonical_reason().unwrap_or_default(),
            status: status.as_u16(),
            code,
            detail,
            more: *more,
        })
    }
}

/// The URL of the node that a request is sent on to.
#[derive(Clone)]
pub(super) struct LeaderUrl(pub(super) String);

/// The code of an error response, for the node's log.
#[derive(Clone)]
pub(super) struct ProblemCode(pub(super) &'static str);

impl IntoResponse for Problem {
    fn into_response(mut self) -> Response {
        let kind = [(header::CONTENT_TYPE, "application/problem+json")];
        let leader = self
            .more
            .get("leader")
            .and_then(Value::as_str)
            .map(|node| Extension(LeaderUrl(node.into())));
        let discreet = self.discreet().map(|problem| format!("{}\n", problem.body()));
        let discreet = discreet.map(|body| Extension(DiscreetBody(body)));
        let is_passing = self.status == StatusCode::SERVICE_UNAVAILABLE;
        let wait = is_passing.then_some([(header::RETRY_AFTER, RETRY_SECONDS)]);
        let code = Extension(ProblemCode(self.code));
        let status = self.status;
        let rejection = self.rejection.take();
        let mut body = self.body().to_string();
        if let Some(json) = rejection {
            body.insert_str(body.len() - 1, &format!(r#","rejection":{json}"#));
        }
        (status, kind, wait, leader, discreet, code, body + "\n").into_response()
    }
}

/// Converts plain-text errors of the HTTP library to JSON, such as those for a wrong method or for
/// text that is not UTF-8. Completes redirects, since only here the URL of the request is known.
pub(super) async fn explain(request: Request, next: Next) -> Response {
    let path = request.uri().path_and_query().cloned();
    let mut response = next.run(request).await;
    if let (Some(LeaderUrl(node)), Some(path)) = (response.extensions_mut().remove(), path) {
        return ([(header::LOCATION, format!("{node}{path}"))], response).into_response();
    }
    let status = response.status();
    let kind = response.headers().get(header::CONTENT_TYPE).and_then(|kind| kind.to_str().ok());
    let is_plain = kind.is_none_or(|kind| kind.starts_with("text/plain"));
    if !is_plain || !(status.is_client_error() || status.is_server_error()) {
        return response;
    }
    let text = to_bytes(response.into_body(), 4_096).await.unwrap_or_default();
    if status == StatusCode::METHOD_NOT_ALLOWED {
        let detail = "expected one of the methods in the header Allow, found another";
        return Problem::new(status, "method-unknown", detail).into_response();
    }
    Problem::new(status, "request-invalid", String::from_utf8_lossy(&text)).into_response()
}

impl From<NodeStopped> for Problem {
    fn from(stopped: NodeStopped) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, "stopping", stopped.to_string())
            .for_limited(None)
    }
}

impl From<&LogError> for Problem {
    fn from(error: &LogError) -> Self {
        let (status, code) = match error {
            LogError::Erased => (StatusCode::GONE, "stream-erased"),
            LogError::NotEncrypted => (StatusCode::CONFLICT, "log-not-encrypted"),
            LogError::NotOwner { .. } => {
                return Self::new(StatusCode::CONFLICT, "log-is-copy", error.to_string())
                    .for_limited(Some("this log cannot erase, since it is a copy"));
            }
            LogError::Unavailable(_) | LogError::Unsuitable(_) => {
                (StatusCode::SERVICE_UNAVAILABLE, "log-unavailable")
            }
            LogError::TooLarge { .. } => (StatusCode::PAYLOAD_TOO_LARGE, "entry-too-large"),
            LogError::Full => (StatusCode::INSUFFICIENT_STORAGE, "disk-full"),
            LogError::Refused(_) => (StatusCode::INSUFFICIENT_STORAGE, "log-refuses"),
            LogError::ReadOnly { .. } => (StatusCode::SERVICE_UNAVAILABLE, "log-read-only"),
            LogError::Damaged { .. } => (StatusCode::INTERNAL_SERVER_ERROR, "log-damaged"),
            _ => (StatusCode::INTERNAL_SERVER_ERROR, "log-failed"),
        };
        Self::new(status, code, error.to_string())
    }
}

impl From<LogError> for Problem {
    fn from(error: LogError) -> Self {
        Self::from(&error)
    }
}

impl From<WriteError> for Problem {
    fn from(error: WriteError) -> Self {
        let detail = error.to_string();
        match error {
            WriteError::Version { stream, expected, found } => {
                Self::new(StatusCode::PRECONDITION_FAILED, "version-conflict", detail)
                    .with("stream", stream)
                    .with("expected", expected)
                    .with("found", found)
            }
            WriteError::Precondition { stream, found } => {
                Self::new(StatusCode::PRECONDITION_FAILED, "version-conflict", detail)
                    .with("stream", stream)
                    .with("found", found)
            }
            WriteError::OtherEvent { position, .. } => {
                let discreet = "another event has the same source and id: give every event an id \
                                of its own";
                Self::new(StatusCode::CONFLICT, "id-taken", detail)
                    .with("position", position.get())
                    .for_limited(Some(discreet))
            }
            WriteError::Elsewhere(address) => {
                Self::new(StatusCode::TEMPORARY_REDIRECT, "not-leader", detail)
                    .with("leader", address)
            }
            WriteError::OutsideSlice(_)
            | WriteError::ForeignStream(_)
            | WriteError::StreamWithoutGroup(_)
            | WriteError::ReadOnlyStream(_)
            | WriteError::CommandOfReaction(_)
            | WriteError::RefusedBefore => Self::new(StatusCode::FORBIDDEN, "not-allowed", detail),
            // The group may come from a row of another tenant.
            WriteError::ForeignGroup { .. } => {
                Self::new(StatusCode::FORBIDDEN, "not-allowed", detail).for_limited(Some(
                    "the command would put a stream into a group that this user lacks, or share it beyond \
                     their groups. Make them a member, or give it \"any-group\" in `writes` (in Rust: \
                     `CROSSES_GROUPS`)",
                ))
            }
            WriteError::ErasedStream { stream, event } => Self::of_erased(stream, event, detail),
            WriteError::BreaksView(broken) => Self::of_broken_view(*broken, detail),
            WriteError::ViewsFull(_) => Self::of_full_views(detail),
            WriteError::SourceTable(_) => Self::new(StatusCode::CONFLICT, "source-table", detail),
            WriteError::ConflictResolved => Self::new(StatusCode::CONFLICT, "conflict-resolved", detail),
            WriteError::TwoRegions(_) => {
                Self::new(StatusCode::UNPROCESSABLE_ENTITY, "two-regions", detail)
            }
            WriteError::Rules(_) => {
                Self::new(StatusCode::SERVICE_UNAVAILABLE, "rules-unavailable", detail)
            }
            WriteError::ViewsLate | WriteError::RulesLate | WriteError::LongRange(_) => {
                Self::new(StatusCode::SERVICE_UNAVAILABLE, "not-ready", detail).for_limited(None)
            }
            WriteError::RowStale(stale) => {
                let discreet = "the rules read a row that is stale until an operator repairs the \
                                views: send the same again then";
                Self::new(StatusCode::SERVICE_UNAVAILABLE, "row-stale", detail)
                    .with("view", stale.view)
                    .with("position", stale.event.map(everview_core::Position::get))
                    .for_limited(Some(discreet))
            }
            WriteError::SliceClosed(_) => {
                Self::new(StatusCode::SERVICE_UNAVAILABLE, "slice-closed", detail).for_limited(None)
            }
            WriteError::Reserved(_) => Self::new(StatusCode::FORBIDDEN, "name-reserved", detail),
            WriteError::Event(_) => {
                Self::new(StatusCode::UNPROCESSABLE_ENTITY, "event-invalid", detail)
            }
            WriteError::Command(error) => Self::of_command(&error, detail),
            WriteError::Log(error) => Self::from(&*error),
            WriteError::Stopped => NodeStopped.into(),
        }
    }
}

impl Problem {
    fn of_erased(stream: String, event: Option<usize>, detail: String) -> Self {
        let problem = Self::new(StatusCode::GONE, "stream-erased", detail).with("stream", stream);
        match event {
            Some(number) => problem.with("event", number),
            // The rules may have the name from a row of another tenant.
            None => problem.for_limited(Some(
                "the command also writes to another stream, which is erased: nothing was written",
            )),
        }
    }

    /// After a status of 500 or more, clients would retry, and hold back the commands that remove rows.
    fn of_full_views(detail: String) -> Self {
        Self::new(StatusCode::UNPROCESSABLE_ENTITY, "views-full", detail).for_limited(Some(
            "nothing was written, since the views have no room for these events: send less at once, \
             remove data, or ask an operator for more memory",
        ))
    }

    fn of_broken_view(broken: BrokenView, detail: String) -> Self {
        let value = broken.value.and_then(|json| serde_json::from_str::<Value>(&json).ok());
        let discreet =
            "nothing was written, since a view could not take the events of this command";
        Self::new(StatusCode::UNPROCESSABLE_ENTITY, "command-breaks-view", detail)
            .with("view", broken.view)
            .with("column", broken.column)
            .with("value", value)
            .for_limited(broken.quotes_others.then_some(discreet))
    }

    fn of_command(error: &DispatchError, detail: String) -> Self {
        let (status, code) = match error {
            DispatchError::NoDecider { .. } => (StatusCode::NOT_FOUND, "command-unknown"),
            DispatchError::InvalidJson { .. } => (StatusCode::BAD_REQUEST, "json-invalid"),
            DispatchError::InvalidCommand { .. } | DispatchError::KeyLength { .. } => {
                (StatusCode::UNPROCESSABLE_ENTITY, "command-invalid")
            }
            DispatchError::KeyReused { .. } => (StatusCode::UNPROCESSABLE_ENTITY, "key-reused"),
            DispatchError::Conflict { .. } => (StatusCode::PRECONDITION_FAILED, "version-conflict"),
            _ => (StatusCode::INTERNAL_SERVER_ERROR, "command-undecided"),
        };
        // A decider tells only what its author lets it tell.
        let problem = Self::new(status, code, detail).for_limited(None);
        match error {
            // An exception may name the files of the rules, and rows of other users.
            DispatchError::Undecided { .. } => problem.for_limited(Some(
                "the rules have failed, and the node tells the reason only to keys that are not limited",
            )),
            DispatchError::Conflict { stream, expected, found } => problem
                .with("stream", stream.as_str())
                .with("expected", *expected)
                .with("found", *found),
            DispatchError::InvalidCommand { error, .. } => match error {
                MessageError::Field { field, .. } => problem.with("field", *field),
                MessageError::Invalid { field, .. } => problem.with("field", field.as_str()),
                _ => problem,
            },
            _ => problem,
        }
    }
}

impl From<TimeAhead> for Problem {
    fn from(error: TimeAhead) -> Self {
        Self::new(StatusCode::UNPROCESSABLE_ENTITY, "time-ahead", error.to_string())
            .with("event", error.number)
    }
}

impl From<ReadError> for Problem {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::UnknownView { .. } => Self::not_found(error.to_string())
                .for_limited(Some("there is no view of this name")),
            ReadError::Failed { .. } => {
                Self::new(StatusCode::INTERNAL_SERVER_ERROR, "view-failed", error.to_string())
            }
            ReadError::Stale(_) => {
                Self::new(StatusCode::CONFLICT, "rows-in-doubt", error.to_string())
                    .for_limited(Some("the rows may be wrong until an operator repairs the views"))
            }
            _ => Self::bad_request("query-invalid", error.to_string()),
        }
    }
}
