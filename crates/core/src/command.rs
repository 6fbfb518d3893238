//! Commands: requests that may be refused, and the bus that decides them.
//!
//! A [`CommandBus`] has a decider for each type of [`Command`]. The decider folds the command's
//! stream into a state, and returns new events or a rejection. Write one as a [`Decider`], or as an
//! [`AnyDecider`] if its messages are JSON text. The bus owns neither a log nor a clock: each call
//! brings an [`EventStore`] and the time, so the same code runs on a node and in a browser.
//!
//! ```text
//! command ─► idempotency key ─► expected version ─► decider ─► events, receipt
//!                   └─► a retry gets its first outcome
//! ```
//!
//! A client need not wait for the server. Its [`Outbox`] decides a command locally, and appends the
//! predicted events behind the confirmed ones. When events arrive from the server, the outbox
//! rewinds the log and replays the pending commands on top of them.
//!
//! Invariants:
//!
//! - Deciders are pure. The time, the metadata and the rows of views reach them through a
//!   [`Context`].
//! - A command costs the same in a stream of any length. Its stream is read only as far as the decider
//!   asks ([`StreamEvents`]), and that is from its cached state on (`state_cache`).
//! - The events of a command are appended together or not at all.
//! - A rejection by a decider is an [`Outcome`]. A [`DispatchError`] means that there was no
//!   decision, and that nothing was appended.
//! - The ids of a command's events are derived from its idempotency key, or without one from its
//!   stream and version. With a key, a node that has the events but no [`Receipt`] still recognises
//!   a retry, and a client recognises the confirmation of its prediction.

pub(crate) mod aggregate;
mod context;
mod decider;
mod dispatcher;
mod event_usage;
mod fingerprint;
mod local;
mod outbox;
mod past;
mod reason;
mod required_fields;
mod row_reads;
#[cfg(feature = "serde")]
mod sent;
mod state_cache;
mod store;
mod stream_events;
#[cfg(test)]
mod tests;
mod typed_rules;

use alloc::borrow::Cow;
use alloc::boxed::Box;
use alloc::rc::Rc;
use alloc::string::String;
use alloc::vec::Vec;
use core::cell::RefCell;

use crate::collections::vec_map::VecMap;
use crate::encoding::json::JsonError;
use crate::unwind::catch_panic;
use crate::upcast::unversioned;
use crate::{AppendError, Epoch, Position, Timestamp};

use crate::log::receipt::ReceiptCache;
use dispatcher::Dispatcher;
use state_cache::StateCache;

pub use crate::engine::query::lookup_result::{FoundRow, LookupError, RowAnswer};
pub use crate::engine::query::row_range::RowRange;
pub use crate::log::message::{Fields, Message, MessageError, ObjectWriter};
pub use crate::log::receipt::{Outcome, Receipt};
#[doc(hidden)]
pub use crate::log::{KEY_ATTRIBUTE, StreamMark};
pub use aggregate::{Aggregate, Decided};
pub use context::Context;
pub use decider::{AnyDecider, Decider, Decision, DecisionAcross, Draft, StreamDraft};
#[doc(hidden)]
pub use event_usage::{DeciderEvents, EventUsage};
pub use outbox::{Outbox, Pending};
pub use past::Past;
pub use reason::RejectionReason;
pub use required_fields::Need;
#[doc(hidden)]
pub use state_cache::FoldedState;
pub use store::{EventStore, StoreError};
pub use stream_events::StreamEvents;

/// The longest idempotency key, in bytes.
const MAX_KEY: usize = 255;

/// A request to change a stream. Its decider may write to others too.
///
#[cfg_attr(not(doctest), doc = include_str!("../docs/command.md"))]
#[derive(Debug, Clone, PartialEq, Eq)]
#[must_use = "a command does nothing until it is dispatched"]
pub struct Command {
    /// The type, such as `PayOrder`.
    pub command_type: String,
    /// The stream.
    pub stream: String,
    /// The data, as JSON text.
    pub data: String,
    /// Identifies the request. A command that is sent again with the same key is carried out only
    /// once.
    pub idempotency_key: Option<String>,
    /// The version that the stream must have, so that the command fails if another one came first.
    pub expected_version: Option<u64>,
    /// Names and values for its decider, such as who sent it. Only `identity` is stored, with the
    /// events. Of several values with one name, the last counts.
    pub metadata: Vec<(String, String)>,
}

impl Command {
    /// Creates a command for a stream, without a key or an expected version.
    pub fn new<M: Message>(stream: impl Into<String>, command: &M) -> Self {
        Self::from_json(stream, command.type_name(), command.data())
    }

    /// Creates a command from the name of its type and its data as JSON text.
    pub fn from_json(
        stream: impl Into<String>,
        command_type: impl Into<String>,
        data: impl Into<String>,
    ) -> Self {
        Self {
            command_type: command_type.into(),
            stream: stream.into(),
            data: data.into(),
            idempotency_key: None,
            expected_version: None,
            metadata: Vec::new(),
        }
    }

    /// Returns the same command with an idempotency key.
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        self.idempotency_key = Some(key.into());
        self
    }

    /// Short for [`Command::with_key`].
    pub fn key(self, key: impl Into<String>) -> Self {
        self.with_key(key)
    }

    /// Returns the same command, which fails unless its stream has this many events.
    pub const fn expecting(mut self, version: u64) -> Self {
        self.expected_version = Some(version);
        self
    }

    /// Returns the same command with a value of metadata for its decider.
    pub fn metadata(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.metadata.push((name.into(), value.into()));
        self
    }

    /// Returns the metadata `identity`: the name of the sender's key or token.
    pub fn identity(&self) -> Option<&str> {
        self.metadata_value("identity")
    }

    /// Returns the value of the metadata with this name.
    pub fn metadata_value(&self, name: &str) -> Option<&str> {
        last_value(&self.metadata, name)
    }
}

fn last_value<'a>(metadata: &'a [(String, String)], name: &str) -> Option<&'a str> {
    metadata.iter().rfind(|(known, _)| known == name).map(|(_, value)| value.as_str())
}

/// A command that could not be decided. Nothing was appended.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DispatchError {
    /// No decider is registered for the type.
    #[error("no decider is registered for the command type `{command_type}`")]
    NoDecider {
        /// The command's type.
        command_type: String,
    },
    /// The data of the command is not JSON.
    #[error("the data of the command `{command_type}` is not JSON: {error}")]
    InvalidJson {
        /// The command's type.
        command_type: String,
        /// The error in the data.
        error: JsonError,
    },
    /// The data of the command does not fit its type.
    #[error("the command `{command_type}` cannot be read: {error}")]
    InvalidCommand {
        /// The command's type.
        command_type: String,
        /// The reason.
        error: MessageError,
    },
    /// A command for an [`Outbox`] has no idempotency key, by which its confirmation would be
    /// recognised.
    #[error("expected an idempotency key of 1 to {MAX_KEY} bytes, found none")]
    NoKey,
    /// The idempotency key is empty or too long.
    #[error("expected an idempotency key of 1 to {MAX_KEY} bytes, found one of {found}")]
    KeyLength {
        /// The key's length in bytes.
        found: usize,
    },
    /// The idempotency key was used for another command.
    #[error("the idempotency key `{key}` was used for another command")]
    KeyReused {
        /// The key.
        key: String,
    },
    /// The stream is not at the version that the command expects.
    #[error("expected `{stream}` at version {expected}, found it at {found}")]
    Conflict {
        /// The stream.
        stream: String,
        /// The version the command expects.
        expected: u64,
        /// The version the stream has.
        found: u64,
    },
    /// The log lacks events of the stream, so nothing can be decided. This happens after a snapshot
    /// of views only ([`crate::Engine::snapshot_of_views`]).
    #[error(
        "expected {expected} events of `{stream}`, the log holds {found} of them: \
         begin with a snapshot that has the events, or with all events"
    )]
    IncompleteStream {
        /// The stream.
        stream: String,
        /// The number of events that the stream should have.
        expected: u64,
        /// The number of its events in the log.
        found: u64,
    },
    /// An event of the stream does not fit its type.
    #[error("the event `{event_type}` at {position} cannot be read: {problem}")]
    UnreadableEvent {
        /// The event's position.
        position: Position,
        /// The event's type.
        event_type: String,
        /// The reason.
        problem: String,
    },
    /// The decider failed.
    #[error("the command `{command_type}` was not decided: {problem}")]
    Undecided {
        /// The command's type.
        command_type: String,
        /// The decider's message.
        problem: String,
    },
    /// A view cannot take the command's events. Its idempotency key stays unused.
    #[error("the command would break the view `{view}`: {problem}")]
    BreaksView {
        /// The view.
        view: String,
        /// The reason.
        problem: String,
    },
    /// The log refuses the events.
    #[error(transparent)]
    Append(#[from] AppendError),
}

impl From<crate::Breakage> for DispatchError {
    fn from(breakage: crate::Breakage) -> Self {
        Self::BreaksView { view: breakage.view, problem: alloc::format!("{}", breakage.error) }
    }
}

/// The command type already has a decider. The bus is unchanged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("a decider for the command type `{command_type}` is registered already")]
pub struct RegisterError {
    /// The command type.
    pub command_type: String,
}

/// The decider of each command type.
type DeciderRegistry = VecMap<Cow<'static, str>, Rc<RegisteredDecider>>;

struct RegisteredDecider {
    decider: Box<dyn AnyDecider>,
    states: RefCell<StateCache>,
}

/// Passes commands to the deciders of their types, and appends the resulting events to a log.
///
/// A command that is sent again with its idempotency key gets the same outcome as the first time.
/// This also holds on another node, because the ids of a command's events are derived from its key.
#[derive(Default)]
pub struct CommandBus {
    deciders: DeciderRegistry,
    /// The receipts that the logs do not keep.
    receipts: ReceiptCache,
}

impl CommandBus {
    /// Creates a bus without deciders.
    pub fn new() -> Self {
        Self::default()
    }

    /// Registers a decider for all its command types.
    ///
    /// # Errors
    ///
    /// Returns an error if one of the types already has a decider. Nothing is registered then.
    pub fn register(&mut self, decider: impl AnyDecider + 'static) -> Result<(), RegisterError> {
        let types = decider.command_types();
        if let Some(known) = types.iter().find(|name| self.deciders.contains_key(*name)) {
            return Err(RegisterError { command_type: known.clone().into_owned() });
        }
        let decider =
            Rc::new(RegisteredDecider { decider: Box::new(decider), states: RefCell::default() });
        for name in types {
            self.deciders.insert(name, Rc::clone(&decider));
        }
        Ok(())
    }

    #[doc(hidden)]
    pub fn decider(&self, command_type: &str) -> Option<&dyn AnyDecider> {
        self.deciders.get(command_type).map(|it| &*it.decider)
    }

    /// Returns a sentence for each command and event of its deciders that has values which JSON cannot hold.
    pub fn notices(&self) -> Vec<String> {
        let notices = |decider: &dyn AnyDecider| catch_panic(|| decider.type_notices());
        self.distinct_deciders().flat_map(|decider| notices(decider).unwrap_or_default()).collect()
    }

    fn distinct_deciders(&self) -> impl Iterator<Item = &dyn AnyDecider> {
        // A decider is listed once for each of its types.
        let all = self.deciders.iter().map(|(name, it)| (name, &*it.decider));
        all.filter(|(name, it)| it.command_types().first() == Some(name)).map(|(_, it)| it)
    }

    /// Removes the decider of a command type. Returns false if it has none.
    pub fn unregister(&mut self, command_type: &str) -> bool {
        self.deciders.remove(command_type).is_some()
    }

    /// Returns the [critical views](AnyDecider::critical_views) of all deciders, maybe repeated.
    pub fn critical_views(&self) -> impl Iterator<Item = &str> {
        self.deciders.values().flat_map(|it| it.decider.critical_views())
    }

    /// Returns true if commands of a type may [cross groups](AnyDecider::crosses_groups).
    pub fn crosses_groups(&self, command_type: &str) -> bool {
        self.decider(command_type).is_some_and(|decider| decider.crosses_groups(command_type))
    }

    /// Returns true if users may not send commands of a type: it is a version of one that reactions
    /// send, and is not [also from users](AnyDecider::is_also_from_users).
    #[doc(hidden)]
    pub fn is_withheld_from_users(&self, command_type: &str, of_reactions: &[String]) -> bool {
        of_reactions.iter().any(|sent| unversioned(sent) == unversioned(command_type))
            && !self.decider(command_type).is_some_and(|it| it.is_also_from_users(command_type))
    }

    /// Drops the cached states that have folded events after a position. A node calls this when such events were not
    /// written after all, are erased, or get other upcasters.
    #[doc(hidden)]
    pub fn forget_after(&self, position: Position) {
        self.deciders.values().for_each(|it| it.states.borrow_mut().forget_after(position));
    }

    /// Decides a command and appends its events to `log` with the time `now`.
    ///
    /// # Errors
    ///
    /// Returns an error if the command could not be decided. A refusal by the rules is no error but
    /// an [`Outcome::Rejected`].
    pub fn dispatch(
        &mut self,
        log: &mut dyn EventStore,
        epoch: Epoch,
        now: Timestamp,
        command: &Command,
    ) -> Result<Outcome, DispatchError> {
        let receipts = Some(&mut self.receipts);
        Dispatcher { log, epoch, now, metadata: &command.metadata, receipts }
            .dispatch(&self.deciders, command)
    }

    /// Decides a command like [`CommandBus::dispatch`], but leaves no receipt. Use it to decide on
    /// a copy of the log: if the copy was behind, the command can be decided again.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`CommandBus::dispatch`].
    ///
    /// ```
    /// use everview_core::command::{CommandBus, Outcome, Past};
    /// use everview_core::orders::{OrderStream, Orders};
    /// use everview::engine::{Epoch, Log};
    ///
    /// let mut bus = CommandBus::new();
    /// bus.register(Orders)?;
    /// let placed = OrderStream::new(7).next().unwrap();
    /// let log = Log::new();
    /// let mut copy = Past::new(&log, log.head());
    /// let outcome = bus.decide(&mut copy, Epoch::new(1), placed.time, &placed.to_command())?;
    /// assert!(matches!(outcome, Outcome::Accepted { version: 1, .. }));
    /// assert_eq!(copy.into_events().len(), 1);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[doc(hidden)]
    pub fn decide(
        &self,
        log: &mut dyn EventStore,
        epoch: Epoch,
        now: Timestamp,
        command: &Command,
    ) -> Result<Outcome, DispatchError> {
        self.predict(log, epoch, now, command, &command.metadata)
    }

    /// Decides a command ahead of the server, with the metadata that the server is expected to give it.
    fn predict(
        &self,
        log: &mut dyn EventStore,
        epoch: Epoch,
        now: Timestamp,
        command: &Command,
        metadata: &[(String, String)],
    ) -> Result<Outcome, DispatchError> {
        Dispatcher { log, epoch, now, metadata, receipts: None }.dispatch(&self.deciders, command)
    }

    /// Decides once more a command that was sent.
    fn decide_again(
        &self,
        log: &mut dyn EventStore,
        epoch: Epoch,
        now: Timestamp,
        command: &Command,
        metadata: &[(String, String)],
    ) -> Result<Outcome, DispatchError> {
        Dispatcher { log, epoch, now, metadata, receipts: None }.follow(&self.deciders, command)
    }
}

impl core::fmt::Debug for CommandBus {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        let types: Vec<_> = self.deciders.keys().collect();
        f.debug_struct("CommandBus").field("command_types", &types).finish_non_exhaustive()
    }
}

/// Returns true if an event with this id was caused by the command with this idempotency key.
///
/// ```
/// use everview::command::is_event_of;
///
/// assert!(is_event_of("order-1-0", "command/order-1-0/2"));
/// assert!(!is_event_of("order-1", "command/order-1-0/2"));
/// ```
pub fn is_event_of(key: &str, id: &str) -> bool {
    let rest = id.strip_prefix("command/").and_then(|id| id.strip_prefix(key)?.strip_prefix('/'));
    rest.is_some_and(|number| !number.contains('/'))
}
