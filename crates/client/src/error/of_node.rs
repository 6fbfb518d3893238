//! The errors of a node as an [`Error`].

use std::ops::Deref;
use std::sync::Arc;
use std::{fmt, io};

use everview_core::{AppendError, DispatchError};
use everview_node::log::TimeBeforeCut;
use everview_node::server::{ReplaceError, ViewsUnavailable};
use everview_node::{ServeError, TimeAhead, WriteError};

use super::Error;

/// An error of a node or of the system, which it dereferences to. It lets [`Error`] be cloned and
/// compared: two are equal if their messages are.
#[derive(Debug)]
pub struct SharedError<E>(Arc<E>);

impl<E> Deref for SharedError<E> {
    type Target = E;

    fn deref(&self) -> &E {
        &self.0
    }
}

impl<E> Clone for SharedError<E> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<E: fmt::Display> PartialEq for SharedError<E> {
    fn eq(&self, other: &Self) -> bool {
        self.to_string() == other.to_string()
    }
}

impl<E: fmt::Display> fmt::Display for SharedError<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl<E: std::error::Error> std::error::Error for SharedError<E> {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        self.0.source()
    }
}

fn shared<E>(error: E) -> SharedError<E> {
    SharedError(Arc::new(error))
}

/// An error that a log in memory can have too gets the same variant.
impl From<WriteError> for Error {
    fn from(error: WriteError) -> Self {
        match error {
            WriteError::Command(error) => error.into(),
            WriteError::BreaksView(broken) => {
                DispatchError::BreaksView { view: broken.view, problem: broken.problem }.into()
            }
            WriteError::OtherEvent { source_name, id, position } => {
                AppendError::OtherEvent { source_name, id, position }.into()
            }
            other => Self::Write(shared(other)),
        }
    }
}

impl From<TimeAhead> for Error {
    fn from(error: TimeAhead) -> Self {
        Self::Ahead(shared(error))
    }
}

impl From<TimeBeforeCut> for Error {
    fn from(error: TimeBeforeCut) -> Self {
        Self::Compacted(shared(error))
    }
}

impl From<ServeError> for Error {
    fn from(error: ServeError) -> Self {
        Self::Start(shared(error))
    }
}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Self {
        Self::System(shared(error))
    }
}

impl From<ViewsUnavailable> for Error {
    fn from(ViewsUnavailable(problem): ViewsUnavailable) -> Self {
        Self::Views(problem)
    }
}

impl From<ReplaceError> for Error {
    fn from(error: ReplaceError) -> Self {
        match error {
            ReplaceError::Parse(error) => error.into(),
            ReplaceError::Define(error) => error.into(),
            ReplaceError::Store(error) => error.into(),
            ReplaceError::Share(error) => error.into(),
            ReplaceError::Stopped(error) => ViewsUnavailable::from(error).into(),
            ReplaceError::App(error) => ServeError::App(error.to_string()).into(),
            // A program expects no version.
            ReplaceError::Stale(_) | ReplaceError::Overtaken => {
                io::Error::other(error.to_string()).into()
            }
        }
    }
}
