//! The error of all calls.

#[cfg(all(feature = "node", not(target_family = "wasm")))]
mod of_node;

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use everview_core::command::{DispatchError, RegisterError};
use everview_core::typed::RowError;
use everview_core::{
    AppendError, DateError, DecimalError, DefineError, Position, ReadError, TimestampError,
    WhyError,
};
#[cfg(feature = "backend")]
use everview_sync::client::ClientError;
use everview_sync::definitions::DefinitionsError;

#[cfg(all(feature = "node", not(target_family = "wasm")))]
pub use of_node::SharedError;

/// A result whose error is [`Error`], unless another one is named.
///
#[cfg_attr(not(doctest), doc = include_str!("../docs/result.md"))]
pub type Result<T, E = Error> = core::result::Result<T, E>;

/// The error of an [`Everview`](crate::Everview) and of a `Follower`.
///
#[cfg_attr(not(doctest), doc = include_str!("../docs/error.md"))]
#[derive(Clone, PartialEq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The rules do not allow a command, for this reason.
    #[error("{0}")]
    Rejected(String),
    /// A view has no row with a key.
    #[error("the view `{view}` has no row with the key `{key}`")]
    NoRow {
        /// The view.
        view: String,
        /// The values of the key.
        key: String,
    },
    /// The views cannot follow the log.
    #[error("{0}")]
    Views(String),
    /// A follower does not have the events of its node yet.
    #[error("the events are still being loaded: await `ready()` first")]
    Loading,
    /// A follower has had no events for long, for this reason. It keeps trying.
    #[error("the events do not come: {0}")]
    Unreachable(String),
    /// A node has refused a follower or its command. The error has the code of its response.
    #[cfg(feature = "backend")]
    #[error(transparent)]
    Node(#[from] ClientError),
    /// A function has panicked with this message, and the follower is closed.
    #[error("the follower has stopped after a panic: {0}")]
    Panicked(String),
    /// The command was withdrawn. If it had reached a node already, it may still be carried out.
    #[error("the command was withdrawn")]
    Withdrawn,
    /// A dashboard holds the page in the past, so its command was not queued.
    #[error(
        "the dashboard holds this page at event {} of {}: go to live to make changes",
        position.get(),
        head.get()
    )]
    HeldInPast {
        /// The position that the rows show.
        position: Position,
        /// The position of the last event.
        head: Position,
    },
    /// The storage of a follower's commands or of a local log has failed, for this reason.
    #[error("the storage has failed: {0}")]
    Storage(String),
    /// A later release of the program has written an event to the command's stream of a local log, and this one does
    /// not know its type. The command was not decided.
    #[error(
        "expected only known events in `{stream}`, found `{event_type}` of a later release: reload the page, or \
         update the program"
    )]
    StreamOutdated {
        /// The stream of the command.
        stream: String,
        /// The type of the event.
        event_type: String,
    },
    /// An import has added nothing, since it has this fault.
    #[error("nothing was imported: {0}")]
    Import(String),
    /// An import has added nothing, since it and the log have gone separate ways.
    #[error("nothing was imported, since the file and the log each have their own events in {}", streams.join(", "))]
    Diverged {
        /// The streams in which they have.
        streams: Vec<String>,
    },
    /// The idempotency key of a command does not fit into a header.
    #[error("expected an idempotency key of visible ASCII characters, found `{0}`")]
    Key(String),
    /// A command for a follower has metadata with this name, which neither a node nor a backend would get.
    #[error(
        "expected a command without metadata, found `{0}`: a follower sends none, so put it into the data"
    )]
    Metadata(String),
    /// The data of a follower's command is not JSON, as for a field that is NaN. It was not queued.
    #[error("expected JSON as the data of `{command_type}`, found `{found}`")]
    Data {
        /// The command's type.
        command_type: String,
        /// The start of the data. For a value without JSON, this is the reason.
        found: String,
    },
    /// The stream of a command does not fit into a URL.
    #[error("expected a stream and a type of at most {limit} bytes, found {found}")]
    LongStream {
        /// The maximum number of bytes.
        limit: usize,
        /// Their bytes.
        found: usize,
    },
    /// A command needs the time, and this target has no clock.
    #[error("this target has no clock: call `set_clock`, or turn on the feature `backend`")]
    NoClock,
    /// The log refused an event.
    #[error(transparent)]
    Append(#[from] AppendError),
    /// A command could not be decided.
    #[error(transparent)]
    Dispatch(#[from] DispatchError),
    /// A type of command has a decider already.
    #[error(transparent)]
    Register(#[from] RegisterError),
    /// A definitions file cannot be parsed.
    #[error(transparent)]
    Definitions(#[from] DefinitionsError),
    /// A domain has definitions, and so has the log already. Nothing of the domain was added.
    #[error(
        "expected one text of definitions, found a second, which would replace the views and permissions of the \
         first: join the texts, or replace them with `define_toml`"
    )]
    SecondDefinitions,
    /// A view cannot be defined.
    #[error(transparent)]
    Define(#[from] Box<DefineError>),
    /// A view is unknown, a read is invalid, or its rows may be wrong.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// A row is not what the program expects.
    #[error(transparent)]
    Row(#[from] RowError),
    /// A cell cannot be explained.
    #[error(transparent)]
    Why(#[from] WhyError),
    /// A text is not a date.
    #[error(transparent)]
    Date(#[from] DateError),
    /// A text is not a time.
    #[error(transparent)]
    Time(#[from] TimestampError),
    /// A text is not a decimal.
    #[error(transparent)]
    Decimal(#[from] DecimalError),
    /// [`Everview::serve`](crate::Everview::serve) was called on a log in memory.
    #[cfg(all(feature = "node", not(target_family = "wasm")))]
    #[error(
        "expected a log with a node, found `Everview::in_memory()`: serve `Everview::open(folder)` or \
         `Everview::with_log(MemoryLog::default())`"
    )]
    NoNode,
    /// A node refused events.
    #[cfg(all(feature = "node", not(target_family = "wasm")))]
    #[error(transparent)]
    Write(SharedError<everview_node::WriteError>),
    /// An event is dated too far ahead.
    #[cfg(all(feature = "node", not(target_family = "wasm")))]
    #[error(transparent)]
    Ahead(SharedError<everview_node::TimeAhead>),
    /// A time is before the complete history of a compacted log.
    #[cfg(all(feature = "node", not(target_family = "wasm")))]
    #[error(transparent)]
    Compacted(SharedError<everview_node::log::TimeBeforeCut>),
    /// The log or an address cannot be opened.
    #[cfg(all(feature = "node", not(target_family = "wasm")))]
    #[error(transparent)]
    Start(SharedError<everview_node::ServeError>),
    /// The operating system refused something.
    #[cfg(all(feature = "node", not(target_family = "wasm")))]
    #[error(transparent)]
    System(SharedError<std::io::Error>),
}

/// Shows the message, since that is what `main` and `unwrap` print.
impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(feature = "backend")]
impl Error {
    #[expect(clippy::needless_pass_by_value, reason = "it is given to `map_err`")]
    pub(crate) fn of_storage(error: std::io::Error) -> Self {
        Self::Storage(error.to_string())
    }

    pub(crate) fn stopped() -> Self {
        Self::Views("the views have stopped: they were dropped, or a function has panicked".into())
    }
}
