//! The messages between a running page and the dashboard that inspects it.
//!
//! The page sends its definitions, its log and its [`PageState`]. The dashboard folds its own copy,
//! and can only ask the page to seek and to withdraw a command. Every message is one JSON text,
//! posted as a string. Unknown fields and types are ignored, so only a change that an older reader
//! would misread raises [`VERSION`].
//!
//! # The handshake
//!
//! ```text
//! page                                  dashboard
//!   ├── window.open ───────────────────────►│
//!   │◄── offer "a", with port 1 ────────────┤  twice a second, to `window.opener`
//!   ├── port 1: start, events, …, state ───►│
//!   │◄── offer "a", with port 2 ────────────┤
//!   ├── port 2: alive ─────────────────────►│
//!   │◄── port 1: seek ──────────────────────┤
//! ```
//!
//! The page opens the dashboard without `noopener`, at its URL followed by `#/streams?src=page:`
//! and the page's percent-encoded origin. As long as it shows that page, the dashboard posts an
//! [`Offer`] with a new `MessagePort` to its opener, for that origin only:
//!
//! ```json
//! {"everviewDevtools": 1, "link": "8f3a61c2"}
//! ```
//!
//! The page ignores an offer unless `event.origin` is exactly that of the configured dashboard. It
//! responds to any other on the offered port:
//!
//! - If it is linked under that `link` already, it sends `{"type": "alive"}` and closes that port.
//! - Otherwise it closes its earlier port, ends a hold, and keeps the new port as its link. Its
//!   first message there is `start`, or `unavailable`, which it also sends for another version.
//!
//! So a reloaded page links again at the next offer, a reloaded dashboard has another `link`, and a
//! page in the background needs no timer to show that it is there. A link ends with `leave`, or when
//! the dashboard's window is `closed`.
//!
//! # The playhead
//!
//! The page owns the position. The dashboard shows that of each `state`, and asks for another with
//! `seek`. The page counts in `moves` how often either of them has set the position, and carries out
//! a `seek` only if that names the present count. So a move of the page is never undone by a request
//! that was made before it, and the first `state` with another count is the response.
//!
//! A page that a `seek` has taken to the past is held: it refuses writes, which would change a present
//! that its user does not see. The hold ends when the page is live or seeks by itself. A held page
//! returns to live when its link ends.
//!
//! # From the page
//!
//! `start` begins an empty log. It is sent again when the views change, or the log is replaced.
//!
//! ```json
//! {"type": "start", "version": 1, "definitions": "[views.orders]\nkey = \"subject\"\n…",
//!  "recorded": [{"name": "stock", "key": ["sku"], "columns": ["on_hand"], "events": ["ItemAdded"]}]}
//! ```
//!
//! `events` replaces all events after a position. Stored events, predicted events and rewinds are
//! all sent in this way: when a prediction ends, `after` is the last event that has stayed. A long
//! log is sent in several messages, of a few thousand events each.
//!
//! ```json
//! {"type": "events", "after": 6, "last": 7,
//!  "lines": "{\"specversion\":\"1.0\",\"id\":\"e7\",\"source\":\"/shop\",\"type\":\"ItemAdded\",…}\n",
//!  "changes": [{"view": "stock", "position": 7, "key": "[\"grinder\"]", "values": "[38]"}],
//!  "refusals": []}
//! ```
//!
//! `state` follows the events that it speaks of, whenever a part of it has changed, and after
//! each `seek`. The first one after a `start` says that the log is complete, and the dashboard shows
//! it from then on. A field that is `null` may also be missing.
//!
//! ```json
//! {"type": "state", "confirmed": 6, "position": null, "moves": 0,
//!  "connection": {"status": "reconnecting", "sinceMs": 1767225600000, "problem": "no connection"},
//!  "pending": [{"key": "k-1", "type": "AddItem", "stream": "order-1", "data": "{\"sku\":\"grinder\"}",
//!               "timeMs": 1767225602000, "position": 7, "shownAs": ["ItemAdded"]}],
//!  "rejected": [],
//!  "queries": [{"view": "orders", "where": "total > 0", "orderBy": "total DESC", "limit": 20, "rows": 3}]}
//! ```
//!
//! `unavailable` says why there is no log to send, as while the events before a snapshot are
//! loaded. A `start` may follow.
//!
//! ```json
//! {"type": "unavailable", "reason": "the page is loading the events before its snapshot"}
//! ```
//!
//! # From the dashboard
//!
//! ```json
//! {"type": "seek", "position": 3, "moves": 0}
//! {"type": "seek", "position": null, "moves": 1}
//! {"type": "withdraw", "key": "k-1"}
//! {"type": "leave"}
//! ```

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

/// The version of the messages.
pub const VERSION: u32 = 1;

/// The dashboard's URL is followed by this, and then by the page's percent-encoded origin.
pub const ROUTE: &str = "#/streams?src=page:";

/// The maximum length of a message, in bytes. The dashboard refuses a longer one.
pub const MAX_MESSAGE_BYTES: usize = 64 << 20;

/// The message with which the dashboard offers a port to the window that opened it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Offer {
    /// The dashboard's [`VERSION`]. Its name sets an offer apart from a window's other messages.
    #[serde(rename = "everviewDevtools")]
    pub version: u32,
    /// The name of the link. The dashboard changes it to be sent everything again.
    pub link: String,
}

/// A message from the page.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "camelCase")]
#[non_exhaustive]
pub enum PageMessage {
    /// The page is still linked through an earlier port.
    Alive,
    /// The page has no log to send.
    Unavailable {
        /// The reason, in lower case and without a full stop.
        reason: String,
    },
    /// The views of a log that is empty so far.
    Start(LogStart),
    /// The end of the log.
    Events(LogTail),
    /// All that is not in the log.
    State(PageState),
    /// A message of a later release.
    #[serde(other)]
    Unknown,
}

/// A message from the dashboard.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "camelCase")]
#[non_exhaustive]
pub enum DashboardMessage {
    /// Asks the page to show its rows as they were after an event.
    Seek {
        /// The event's position; none returns to live.
        position: Option<u64>,
        /// The [`PageState::moves`] to which it responds. Without them, a position always counts, and
        /// a return to live only ends a hold.
        moves: Option<u64>,
    },
    /// Asks the page to withdraw a pending command, or to dismiss a rejected one.
    Withdraw {
        /// The command's idempotency key.
        key: String,
    },
    /// The dashboard closes this port, as when it shows another source.
    Leave,
    /// A message of a later release.
    #[serde(other)]
    Unknown,
}

/// The views of a page.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LogStart {
    /// The page's [`VERSION`].
    pub version: u32,
    /// The declared views, as a [definitions file](crate::definitions). They may read recorded views.
    pub definitions: String,
    /// The views that the dashboard cannot fold, since that takes the page's code. A declared view
    /// that depends on an upcaster in code is among them, and then not in `definitions`.
    #[serde(default)]
    pub recorded: Vec<RecordedView>,
}

/// A table view that travels as the changes of its rows.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RecordedView {
    /// Its name.
    pub name: String,
    /// The columns of its key.
    pub key: Vec<String>,
    /// The other columns. The last one of a `projection` keeps the name `(state index)`, so that SQL
    /// treats it as in the page, but its cells are the states themselves, as JSON.
    pub columns: Vec<String>,
    /// The types of events that it reads; none if it reads all, if they are not known, or if the
    /// page has upcasters in code.
    pub events: Option<Vec<String>>,
}

/// The events of the page's log after a position, which replace those that were sent before.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LogTail {
    /// The position of the last event that stays. It is at most the previous `last`.
    pub after: u64,
    /// The position of the last event of `lines`; `after` if there is none.
    pub last: u64,
    /// The events, as `CloudEvents` in NDJSON.
    pub lines: String,
    /// The changes of the recorded views by these events.
    #[serde(default)]
    pub changes: Vec<RecordedChange>,
    /// The events among these that recorded views have quarantined, without those that only wait
    /// behind an earlier one of their stream.
    #[serde(default)]
    pub refusals: Vec<RecordedRefusal>,
}

/// The change of one row by one event. Cells are inside JSON texts, so that no number is rounded.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RecordedChange {
    /// The view's name.
    pub view: String,
    /// The event's position.
    pub position: u64,
    /// The cells of the row's key, as the text of a JSON array.
    pub key: String,
    /// The other cells, as the text of a JSON array; none removes the row.
    pub values: Option<String>,
}

/// An event that a recorded view has quarantined.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RecordedRefusal {
    /// The view's name.
    pub view: String,
    /// The event's position.
    pub position: u64,
    /// The message of the view's error.
    pub reason: String,
}

/// The playhead, the connection, the commands and the queries of a page.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct PageState {
    /// The position of the last event that is not predicted.
    pub confirmed: u64,
    /// The position that the page's rows show; none while they are live.
    pub position: Option<u64>,
    /// The number of times that the page or a dashboard has set the position, if the page counts them.
    pub moves: Option<u64>,
    /// The connection; none if the page follows nothing.
    pub connection: Option<PageConnection>,
    /// The commands that wait for a decision, in their order.
    pub pending: Vec<PageCommand>,
    /// The commands that have failed, the latest last.
    pub rejected: Vec<PageCommand>,
    /// The live queries.
    pub queries: Vec<PageQuery>,
}

/// The connection of a page to its node or backend.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct PageConnection {
    /// How current the page's events are.
    pub status: PageStatus,
    /// The time since which it has had this status, as from `Date.now()`, if that was observed.
    pub since_ms: Option<i64>,
    /// The URL of the node, or the name of the backend.
    pub node: Option<String>,
    /// The cause of a wait, or what else is wrong.
    pub problem: Option<String>,
}

/// The [`Status`](crate::client::Status) of a page's client.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum PageStatus {
    /// The server sends.
    Live,
    /// The server has been silent for longer than it should.
    Stale,
    /// There is no connection, or the log is still being loaded.
    #[default]
    Reconnecting,
    /// The client has ended for good.
    Closed,
}

/// A pending or rejected command.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct PageCommand {
    /// Its idempotency key.
    pub key: String,
    /// Its type.
    #[serde(rename = "type")]
    pub command_type: String,
    /// Its stream.
    pub stream: String,
    /// Its data, as JSON text.
    pub data: String,
    /// The time of its dispatch, as from `Date.now()`.
    pub time_ms: i64,
    /// The position of its first predicted event, if it has one.
    pub position: Option<u64>,
    /// The types of its predicted events, if the page knows them.
    #[serde(default)]
    pub shown_as: Vec<String>,
    /// The number of attempts to send it, if the page counts them.
    pub attempts: Option<u32>,
    /// The reason for its rejection. For a pending command, it is that of the page's own decider.
    pub reason: Option<String>,
}

/// A live query, which has either a view or a `SELECT`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct PageQuery {
    /// The view that it reads.
    pub view: Option<String>,
    /// Its `SELECT`.
    pub sql: Option<String>,
    /// The condition that its rows meet.
    #[serde(rename = "where")]
    pub condition: Option<String>,
    /// The columns by which it is sorted.
    pub order_by: Option<String>,
    /// The number of rows that are left out before the first one.
    pub offset: Option<u64>,
    /// The maximum number of rows.
    pub limit: Option<u64>,
    /// The number of rows that it has now; none while it waits for its first.
    pub rows: Option<u64>,
    /// The message of its error.
    pub error: Option<String>,
}
