//! The messages between the package's `Connection` and its follower. Programs have no access to it.

use serde::Serialize;
use tsify::Tsify;

use super::Outcome;
use crate::client::{self, BackendCall, ClientError};

/// The result of one input.
///
/// @internal
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct FollowerStep {
    /// The tasks of the connection, in their order.
    pub outputs: Vec<FollowerOutput>,
    /// The state, if it differs from the last one that was returned.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub state: Option<FollowerState>,
    /// The time until the next tick, unless another input comes first.
    pub delay_ms: u64,
}

/// Something that a connection has to do.
///
/// @internal
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Tsify)]
#[serde(tag = "kind", rename_all = "camelCase")]
pub enum FollowerOutput {
    /// Make an HTTP request.
    Fetch(HttpRequest),
    /// Abort a request, or a call of the backend.
    Abort {
        /// Its number.
        request: u64,
    },
    /// Call the backend's `pull`.
    Pull(BackendRead),
    /// Call the backend's `listen`.
    Listen(BackendRead),
    /// Call the backend's `start`.
    Start {
        /// The number of the call.
        request: u64,
    },
    /// Call the function of a table.
    List {
        /// The number of the call.
        request: u64,
        /// The table.
        table: String,
        /// The cursor of its last response, as JSON.
        #[serde(skip_serializing_if = "Option::is_none")]
        #[tsify(optional)]
        after: Option<String>,
    },
    /// Call the backend's `push`.
    Push {
        /// The number of the call.
        request: u64,
        /// The ticket of the command.
        ticket: u64,
    },
    /// Pass on the bytes of this step, which are messages of another server.
    #[serde(rename_all = "camelCase")]
    Messages {
        /// True if they are the first of their response.
        is_first: bool,
    },
    /// End the wait for the first events.
    #[serde(rename_all = "camelCase")]
    Ready {
        /// True if they are the log of a node or a backend.
        has_log: bool,
    },
    /// Let the wait for the first events fail.
    Failed(FollowerError),
    /// Let it fail with the engine's exception, which `takeException` returns.
    Thrown,
    /// End the wait for a ticket.
    Decided {
        /// The ticket.
        ticket: u64,
        /// The server's decision.
        outcome: Outcome,
    },
    /// Let the wait for a ticket fail.
    Undecided {
        /// The ticket.
        ticket: u64,
        /// The reason.
        error: FollowerError,
    },
}

/// A request to a server.
///
/// @internal
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct HttpRequest {
    /// The number by which inputs refer to it.
    pub request: u64,
    /// The URL.
    pub url: String,
    /// The headers, without the token.
    pub headers: Vec<HttpHeader>,
    /// The body of a `POST`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub body: Option<String>,
    /// The URL that names the token's user. Its response has to be passed on before the commands are sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub user_url: Option<String>,
}

/// A header of a request.
///
/// @internal
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Tsify)]
pub struct HttpHeader {
    /// The name, in lower case.
    pub name: String,
    /// The value.
    pub value: String,
}

/// A call that asks a backend for events.
///
/// @internal
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Tsify)]
pub struct BackendRead {
    /// The number by which inputs refer to it.
    pub request: u64,
    /// The cursor of the last event, as JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub after: Option<String>,
}

/// The reason why a wait fails.
///
/// @internal
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Tsify)]
pub struct FollowerError {
    /// The code of the program's error.
    pub code: String,
    /// Its message.
    pub message: String,
    /// The field of a command that a schema refuses.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub field: Option<String>,
    /// The members that describe how a command would break a view, as a JSON object.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub breakage: Option<String>,
}

/// The state of a follower. `LiveState` describes the fields that programs get.
///
/// @internal
#[expect(clippy::struct_excessive_bools, reason = "these facts are independent of each other")]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct FollowerState {
    /// Whether the server sends.
    pub status: FollowerStatus,
    /// The time of the monotonic clock at which the server has last sent, unless it is live.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub received_at_ms: Option<u64>,
    /// The position of the server's last event that the engine has.
    pub position: u64,
    /// Present while it catches up.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub progress: Option<FollowerProgress>,
    /// The number of times that events were removed.
    pub rewinds: u64,
    /// The number of times that all events were loaded anew.
    pub reloads: u64,
    /// Counts the changes of rows that do not come with an event, so that these change the state too.
    pub row_changes: u64,
    /// The URL of the node.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub node: Option<String>,
    /// The cause of a failure or a wait.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub problem: Option<String>,
    /// The name of the user, as a node has sent it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub user: Option<String>,
    /// The reason why events of the backend cannot be taken.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub refused_page: Option<String>,
    /// The views of an application that the server has in another version.
    pub outdated_views: Vec<String>,
    /// True if only a part of the server's log is followed.
    pub is_partial: bool,
    /// True while the views are still those of definitions that the server has replaced.
    pub has_old_views: bool,
    /// True if it was to start from a snapshot, and loads the events instead.
    pub lacks_snapshot: bool,
    /// True while the node lacks the latest changes of its database, or a visit those since the last one.
    pub lacks_latest: bool,
    /// True while it has started from cached tables, and the engine lacks their events.
    pub lacks_past: bool,
    /// True while more events are known to be on their way.
    pub is_loading: bool,
    /// True while events that the engine has had are loaded again.
    pub is_reloading: bool,
}

/// The `status` of a `LiveState`.
///
/// @internal
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub enum FollowerStatus {
    /// The server sends.
    Live,
    /// It has been silent.
    Stale,
    /// There is no connection.
    Reconnecting,
    /// The connection has ended for good.
    Closed,
}

/// The `progress` of a `LiveState`.
///
/// @internal
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Tsify)]
pub struct FollowerProgress {
    /// The position up to which the events have arrived.
    pub loaded: u64,
    /// The last position of the log.
    pub total: u64,
}

/// The part of a server's log that is to be stored.
///
/// @internal
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct KeptEvents {
    /// The text from which a follower resumes.
    pub head: String,
    /// The number of events.
    pub count: u64,
    /// If events were removed or moved since the last call, the number of those before them.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub unchanged: Option<u64>,
    /// A scope, a time and a position, which sort after those of earlier events.
    pub rank: String,
    /// True if stored events must go whatever their rank.
    pub replaces_all: bool,
}

/// How far a command has come that the program posts itself.
///
/// @internal
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub enum CommandStage {
    /// Its server has accepted it, and it will be known when its events should have arrived.
    Accepted,
    /// Its server has accepted it, so the next event of a predicted type is presumably its own.
    Answered,
    /// It was refused, or its events have arrived.
    Done,
}

/// How a connection gets new events.
///
/// @internal
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub enum FeedPace {
    /// By a response that stays open.
    Stream,
    /// By a request now and then.
    Poll,
    /// Not at all, since the page is frozen.
    Away,
}

impl CommandStage {
    /// Reads the name of a stage. A derived deserializer would add to every page's download.
    pub fn parse(name: &str) -> Option<client::CommandStage> {
        match name {
            "accepted" => Some(client::CommandStage::Accepted),
            "answered" => Some(client::CommandStage::Answered),
            "done" => Some(client::CommandStage::Done),
            _ => None,
        }
    }
}

impl FeedPace {
    /// Reads the name of a pace.
    pub fn parse(name: &str) -> Option<client::FeedPace> {
        match name {
            "stream" => Some(client::FeedPace::Stream),
            "poll" => Some(client::FeedPace::Poll),
            "away" => Some(client::FeedPace::Away),
            _ => None,
        }
    }
}

impl From<client::Fetch> for FollowerOutput {
    fn from(fetch: client::Fetch) -> Self {
        let client::Fetch { request, address, headers, body, check } = fetch;
        let mut named = Vec::new();
        for (name, value) in headers {
            named.push(HttpHeader { name: name.into(), value });
        }
        Self::Fetch(HttpRequest { request, url: address, headers: named, body, user_url: check })
    }
}

impl From<BackendCall> for FollowerOutput {
    fn from(call: BackendCall) -> Self {
        match call {
            BackendCall::Pull { request, after } => Self::Pull(BackendRead { request, after }),
            BackendCall::Listen { request, after } => Self::Listen(BackendRead { request, after }),
            BackendCall::Start { request } => Self::Start { request },
            BackendCall::List { request, table, after } => Self::List { request, table, after },
            BackendCall::Push { request, ticket, .. } => Self::Push { request, ticket },
        }
    }
}

impl From<ClientError> for FollowerError {
    fn from(ClientError { code, message, field, breakage }: ClientError) -> Self {
        Self { code, message, field, breakage }
    }
}

impl From<client::Status> for FollowerStatus {
    fn from(status: client::Status) -> Self {
        match status {
            client::Status::Live => Self::Live,
            client::Status::Stale => Self::Stale,
            client::Status::Reconnecting => Self::Reconnecting,
            client::Status::Closed => Self::Closed,
        }
    }
}

impl From<client::Progress> for FollowerProgress {
    fn from(progress: client::Progress) -> Self {
        Self { loaded: progress.loaded.get(), total: progress.total.get() }
    }
}

impl From<client::Kept> for KeptEvents {
    fn from(client::Kept { head, count, unchanged, rank, replaces_all }: client::Kept) -> Self {
        Self { head, count, unchanged, rank, replaces_all }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::to_value;

    use super::{CommandStage, FeedPace};

    #[test]
    fn each_declared_name_is_read_as_its_own_variant() {
        for stage in [CommandStage::Accepted, CommandStage::Answered, CommandStage::Done] {
            let read = CommandStage::parse(to_value(stage).unwrap().as_str().unwrap());
            assert_eq!(format!("{read:?}"), format!("Some({stage:?})"));
        }
        for pace in [FeedPace::Stream, FeedPace::Poll, FeedPace::Away] {
            let read = FeedPace::parse(to_value(pace).unwrap().as_str().unwrap());
            assert_eq!(format!("{read:?}"), format!("Some({pace:?})"));
        }
    }
}
