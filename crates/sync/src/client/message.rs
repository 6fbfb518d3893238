//! The messages between a client and its driver.

use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{Command, Outcome, Position};

/// The nodes or the other server that a client follows.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "they are independent of each other")]
pub struct Target {
    /// The absolute URLs of nodes, or of their events with a filter.
    pub addresses: Vec<String>,
    /// True if a single URL may also be that of another server's events.
    pub may_be_other: bool,
    /// True if the engine has views of its own, instead of those of the server.
    pub has_views: bool,
    /// True if [`ClientOutput::Opened`] shall list the commands of the server.
    pub lists_commands: bool,
    /// True to start from a snapshot of the node's views where that is possible, without the events
    /// before it. The driver has to pass on the headers `everview-cursor` and `everview-digest`.
    pub starts_from_snapshot: bool,
    /// A name for the version of the engine's own views, if they are meant to be the node's. See
    /// [`Client::outdated_views`](super::Client::outdated_views).
    pub app: Option<String>,
}

impl Target {
    /// Returns the target of a client that takes its views from these nodes.
    pub fn nodes(addresses: Vec<String>) -> Self {
        Self { addresses, ..Self::default() }
    }
}

/// An input of a client. Those about a request that it has aborted are ignored.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub enum ClientInput<'a> {
    /// Time has passed.
    Tick,
    /// The device is online again, or the page is visible again.
    Wake,
    /// Ask for the events with the present token, which may have other permissions.
    Renew,
    /// Change the way in which events are asked for.
    Pace(FeedPace),
    /// A request has its token, and leaves. The time until then does not count against the node.
    Sent {
        /// The number of the request.
        request: u64,
    },
    /// The response to [`Fetch::check`] has come. The request may leave unless this aborts it.
    Checked {
        /// The number of the request.
        request: u64,
        /// The status and headers of that response.
        head: AnswerHead<'a>,
    },
    /// A response has begun.
    Head {
        /// The number of the request.
        request: u64,
        /// Its status and headers.
        head: AnswerHead<'a>,
    },
    /// Bytes of a response have arrived.
    Bytes {
        /// The number of the request.
        request: u64,
        /// The bytes.
        bytes: &'a [u8],
    },
    /// A request has ended.
    End {
        /// The number of the request.
        request: u64,
        /// The reason, if it failed.
        error: Option<&'a str>,
    },
    /// Another server's messages have said how to resume.
    Resume {
        /// The last id, as the value of a header.
        id: Option<&'a str>,
        /// The backoff before another request, in milliseconds.
        retry_ms: Option<i64>,
    },
    /// Send a command, after all earlier ones.
    Send {
        /// The number by which it is [`ClientOutput::Decided`].
        ticket: u64,
        /// The command, with an idempotency key. Without one, the ticket only waits for the events
        /// that the server has now.
        command: Option<&'a Command>,
    },
    /// Stop sending a command. If it was sent already, it may still be carried out.
    Cancel {
        /// Its ticket.
        ticket: u64,
    },
    /// End for good.
    Close {
        /// The error, if one is the reason.
        problem: Option<&'a str>,
    },
}

/// The way in which a client asks for events.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum FeedPace {
    /// It keeps a request open.
    #[default]
    Stream,
    /// It asks once a second, since its browser has few connections for many pages.
    Poll,
    /// It asks for none, since the user has left its page.
    Away,
}

/// The beginning of a response.
#[derive(Debug, Clone, Copy, Default)]
pub struct AnswerHead<'a> {
    /// The status; 0 for a redirect that a browser hides.
    pub status: u16,
    /// The headers, each as `name: value` on a line, with the name in lower case. A date in
    /// `retry-after` is replaced by the seconds until then.
    pub headers: &'a str,
}

impl<'a> AnswerHead<'a> {
    pub(super) fn get(self, name: &str) -> Option<&'a str> {
        self.headers.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }
}

/// An action for the driver.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum ClientOutput {
    /// Make a request.
    Fetch(Fetch),
    /// Abort the request with this number.
    Abort(u64),
    /// A node has answered, and its events follow.
    Opened {
        /// The definitions of its views, which an engine without its own must get now.
        definitions: String,
        /// Its response to `GET /commands`, if that was asked for.
        commands: String,
    },
    /// Build the views of the server's new definitions beside the present ones.
    Redefined(String),
    /// The bytes of this step are messages of another server.
    Messages {
        /// True for the first bytes of a connection.
        is_first: bool,
    },
    /// Another server has answered, or the engine has every event that a node had at the start.
    /// This can come twice, since another server may turn out to be a node.
    Ready {
        /// True for a node or a backend.
        is_node: bool,
    },
    /// A command has left the queue. If it was accepted, the engine has its events.
    Decided {
        /// Its ticket.
        ticket: u64,
        /// The decision, or why there is none.
        outcome: Result<Outcome, ClientError>,
    },
    /// The client has given up, and is closed.
    Failed(ClientError),
}

/// A request.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Fetch {
    /// The number that inputs about it have.
    pub request: u64,
    /// The URL.
    pub address: String,
    /// The headers, without the token.
    pub headers: Vec<(&'static str, String)>,
    /// The body of a `POST`, which must not follow redirects: they would lose the token. None for a
    /// `GET`.
    pub body: Option<String>,
    /// A URL to `GET` first with the same token, for [`ClientInput::Checked`]. Without that, a
    /// command may leave under the name of the next user. An earlier response that names the user
    /// of this token will do.
    pub check: Option<String>,
}

/// The reason why a server cannot be followed, or a command has no decision.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
#[non_exhaustive]
pub struct ClientError {
    /// The code of the server's response, or `server-refused`, `server-unreachable`,
    /// `argument-invalid`, `user-changed` or `closed`.
    pub code: String,
    /// The reason in words.
    pub message: String,
    /// The field of a command's data that the server has refused, such as `lines.0.quantity`.
    pub field: Option<String>,
    /// For `command-breaks-view`: the `view`, `column` and `value` of the response, as a JSON object.
    /// For `command-invalid`: such an object with its `issues`, if it has any.
    pub breakage: Option<String>,
}

impl ClientError {
    #[doc(hidden)]
    pub fn new(code: &str, message: String) -> Self {
        Self { code: code.into(), message, field: None, breakage: None }
    }
}

/// The progress of a client that catches up, in positions of the server's log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Progress {
    /// The position up to which the events have arrived.
    pub loaded: Position,
    /// The last position of the log.
    pub total: Position,
}

/// How current the events of a client are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Status {
    /// The server sends.
    Live,
    /// There is a connection, but the node has been silent for two seconds, or a backend stays ahead.
    Stale,
    /// There is no connection, or the log is still being loaded.
    Reconnecting,
    /// The client has ended for good.
    Closed,
}
