//! Table views, which fold events into rows.
//!
//! A table view has one of three forms:
//!
//! - A [`crate::TableDefinition`] is data. `declared` compiles its clauses and runs them.
//! - An [`AnyProjector`] is Rust code that gets one event at a time, such as a `TableView`.
//! - A [`BatchProjector`] gets many events in one call, for code that is costly to call, such as
//!   JavaScript.
//!
//! ```text
//! block of the log ─► EventBatch ─► clauses or projector ─► table and its undo history
//! ```
//!
//! Events are not parsed for each view. The paths that declared views read are collected in a
//! `PathTree`. An `EventBatch` resolves them to offsets once for each layout of a block, and a
//! clause reads a value where the log stores it.
//!
//! Invariants:
//!
//! - Folding is pure. The same events give the same rows, however they are divided into batches.
//!   Rewinds, snapshots and digests depend on that.
//! - An event changes a view completely or not at all. Declared views compute all changes before
//!   they apply any, and the writes of a projector that fails are undone.
//! - An event that a view refuses ([`ProjectError`]) is quarantined, and other keys go on. Later
//!   events of its key wait behind it, since they would build on a wrong row. A projector does not
//!   declare its keys, so there the event's stream waits. In a declared view, nothing waits behind
//!   a number that is too large, since no other definition could accept it.

mod batch;
mod batched;
mod declared;
mod field;
mod input;
mod projector;
mod scope;
mod streams;

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::log::message::MessageError;
use crate::sql::EvaluateError;
use crate::unwind::CaughtPanic;
use crate::{Position, Row, UpcastError, Value};
pub(crate) use batch::{BATCH_EVENTS, BatchEvent, BatchSource, BatchValues, EventBatch, KindOf};
pub use batched::{BatchProjector, RowChange};
pub(crate) use batched::{BatchedProjection, PendingEvent};
pub use declared::ClauseOutcome;
pub(crate) use declared::{
    DeclaredProjection, FlatData, QuarantinedEvent, ROW_PLAN, ScratchBuffers, TracedCell,
};
pub(crate) use field::PathTree;
pub(crate) use input::ProjectorInput;
pub use projector::DirectProjector;
#[cfg(any(test, feature = "serde"))]
pub(crate) use projector::Rows;
#[cfg(feature = "serde")]
pub(crate) use projector::aliases_of;
pub(crate) use projector::{AnyProjector, ROW_EVENT};
pub(crate) use scope::{EventScope, StreamCells};
pub(crate) use streams::StreamPatterns;

/// The reason why an event was not folded into a view. The view is as it was before the event.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ProjectError {
    /// An expression could not be evaluated.
    #[error("{place}: {error}")]
    Evaluate {
        /// The clause and column, such as `on.OrderPlaced.set.total`.
        place: String,
        /// The error.
        error: EvaluateError,
    },
    /// The key is NULL, so the event belongs to no row.
    #[error("the key is NULL")]
    NullKey,
    /// An element of the unnested array was refused.
    #[error("element {index}: {error}")]
    Element {
        /// The index of the element, from 0.
        index: usize,
        /// The reason.
        error: Box<ProjectError>,
    },
    /// An earlier event of the same key was refused.
    #[error("it waits behind the event at {first}")]
    Waiting {
        /// The position of the refused event.
        first: Position,
    },
    /// Two rows would be equal in the columns of a unique index. Only a command is refused for this.
    #[error("expected each `{columns}` once, found {} in another row too", quoted(values))]
    Duplicate {
        /// The names of the columns, separated by commas.
        columns: String,
        /// The values in these columns.
        values: Row,
    },
    /// An upcaster could not convert the event to its current version.
    #[error("{0}")]
    Upcast(#[from] UpcastError),
    /// The data of the event does not have the form that the projector reads.
    #[error("{0}")]
    Message(#[from] MessageError),
    /// The projector wrote a row whose length is not the number of columns.
    #[error("expected a row of {expected} values, found {found}")]
    Width {
        /// The number of columns.
        expected: usize,
        /// The number of values.
        found: usize,
    },
    /// The projector refused the event, for this reason.
    #[error("{0}")]
    Refused(String),
    /// The projector panicked with this message.
    #[error("the projector panicked: {0}")]
    Panicked(String),
    /// The event is another version of a type that the projector reads.
    #[error(
        "expected `{expected}`, found the version `{found}`: let the projector read it, or add an upcaster"
    )]
    OtherVersion {
        /// A version that the projector reads.
        expected: String,
        /// The type of the event, after upcasters.
        found: String,
    },
    /// A later release of the application has written the event, in a form that this one does not know.
    #[error("it has no form that this release knows")]
    LaterRelease,
}

fn quoted(values: &[Value]) -> String {
    values.iter().map(|value| format!("`{value}`")).collect::<Vec<_>>().join(", ")
}

impl From<String> for ProjectError {
    fn from(reason: String) -> Self {
        Self::Refused(reason)
    }
}

impl From<&str> for ProjectError {
    fn from(reason: &str) -> Self {
        Self::Refused(reason.into())
    }
}

impl From<CaughtPanic> for ProjectError {
    fn from(CaughtPanic(message): CaughtPanic) -> Self {
        Self::Panicked(message)
    }
}

impl ProjectError {
    /// Returns the position of the refused event with the same key, if the event waits for it.
    pub const fn behind(&self) -> Option<Position> {
        match self {
            Self::Waiting { first } => Some(*first),
            Self::Element { error, .. } => error.behind(),
            _ => None,
        }
    }

    /// Returns true if the reason is a number that is too large to be kept.
    pub(crate) fn is_number(&self) -> bool {
        match self {
            Self::Evaluate { error, .. } => matches!(error, EvaluateError::Number { .. }),
            Self::Element { error, .. } => error.is_number(),
            _ => false,
        }
    }
}
