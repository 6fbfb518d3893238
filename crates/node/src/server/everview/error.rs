//! The error of an [`Everview`](super::Everview).

use std::{fmt, io};

use everview_core::command::{DispatchError, RegisterError};
use everview_core::typed::RowError;
use everview_core::{
    DateError, DecimalError, DefineError, ReadError, RefuseReason, TimestampError, WhyError,
};
use everview_protocol::definitions::DefinitionsError;

use crate::log::metadata::TimeBeforeCut;
use crate::node::{ReplaceError, TimeAhead};
use crate::reads::RowsError;
use crate::server::ServeError;
use crate::views::{NodeStopped, PastError};
use crate::writer::WriteError;

/// A result whose error is [`Error`], unless another one is named.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Why a call did not succeed.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The rules do not allow a command, for this reason.
    #[error("{0}")]
    Rejected(String),
    /// A view has no row with a key.
    #[error("the view `{view}` has no row with the key `{key}`{hint}")]
    NoRow {
        /// The view.
        view: String,
        /// The values of the key.
        key: String,
        /// A likely reason after a full stop, or nothing.
        hint: String,
    },
    /// The views cannot follow the log.
    #[error("{0}")]
    Views(String),
    /// The log refused events.
    #[error(transparent)]
    Write(WriteError),
    /// A command could not be decided.
    #[error(transparent)]
    Dispatch(#[from] DispatchError),
    /// A type of command has a decider already.
    #[error(transparent)]
    Register(#[from] RegisterError),
    /// An event is invalid.
    #[error(transparent)]
    Event(#[from] RefuseReason),
    /// An event is dated too far ahead.
    #[error(transparent)]
    Ahead(#[from] TimeAhead),
    /// A time is before the complete history of a compacted log.
    #[error(transparent)]
    Compacted(#[from] TimeBeforeCut),
    /// A definitions file cannot be parsed.
    #[error(transparent)]
    Definitions(#[from] DefinitionsError),
    /// A view cannot be defined.
    #[error(transparent)]
    Define(#[from] Box<DefineError>),
    /// A view is unknown, or a read is invalid.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// A row is not what the program expects.
    #[error(transparent)]
    Row(#[from] RowError),
    /// A cell cannot be explained.
    #[error(transparent)]
    Why(#[from] WhyError),
    /// The log or an address cannot be opened.
    #[error(transparent)]
    Start(#[from] ServeError),
    /// A text is not a date.
    #[error(transparent)]
    Date(#[from] DateError),
    /// A text is not a time.
    #[error(transparent)]
    Time(#[from] TimestampError),
    /// A text is not a decimal.
    #[error(transparent)]
    Decimal(#[from] DecimalError),
    /// A call of a follower did not succeed.
    #[error(transparent)]
    Follow(everview_client::Error),
    /// The operating system refused something.
    #[error(transparent)]
    System(#[from] io::Error),
}

/// Shows the message, since that is what `main` and `unwrap` print.
impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl From<everview_client::Error> for Error {
    fn from(error: everview_client::Error) -> Self {
        match error {
            everview_client::Error::Rejected(reason) => Self::Rejected(reason),
            everview_client::Error::NoRow { view, key, hint } => Self::NoRow { view, key, hint },
            other => Self::Follow(other),
        }
    }
}

impl From<WriteError> for Error {
    fn from(error: WriteError) -> Self {
        match error {
            WriteError::Command(error) => error.into(),
            WriteError::Event(reason) => reason.into(),
            other => Self::Write(other),
        }
    }
}

impl From<PastError> for Error {
    fn from(error: PastError) -> Self {
        match error {
            PastError::Stopped(stopped) => stopped.into(),
            other => Self::Views(other.to_string()),
        }
    }
}

impl From<RowsError> for Error {
    fn from(error: RowsError) -> Self {
        match error {
            RowsError::Read(error) => error.into(),
            RowsError::Past(error) => error.into(),
            RowsError::Closed => Self::Views(error.to_string()),
        }
    }
}

impl From<NodeStopped> for Error {
    fn from(_: NodeStopped) -> Self {
        Self::Views("the views have stopped, because a function panicked on their thread".into())
    }
}

impl From<ReplaceError> for Error {
    fn from(error: ReplaceError) -> Self {
        match error {
            ReplaceError::Parse(error) => error.into(),
            ReplaceError::Define(error) => error.into(),
            ReplaceError::Store(error) => error.into(),
            ReplaceError::Share(error) => error.into(),
            ReplaceError::Stopped(error) => error.into(),
            ReplaceError::App(error) => ServeError::App(error.to_string()).into(),
            // A program expects no version.
            ReplaceError::Stale(_) | ReplaceError::Overtaken => {
                std::io::Error::other(error.to_string()).into()
            }
        }
    }
}
