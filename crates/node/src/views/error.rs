//! The error of folding stored events into views.

use everview_core::{ColdError, DefineError, Position, RestoreError};

use crate::log::LogError;

/// Why an engine or the event index could not be brought to a position of the log.
#[derive(Debug, thiserror::Error)]
pub enum FoldError {
    #[error("the views cannot read the log: {0}")]
    Log(LogError),
    #[error("the log lacks the event at {0}")]
    MissingEvent(Position),
    #[error("the event at {0} cannot be read")]
    UnreadableEvent(Position),
    #[error("the views refused an event up to {last}: {reason}")]
    RefusedEvent { last: Position, reason: String },
    #[error("expected the views at {expected}, found them at {found}")]
    WrongPosition { expected: Position, found: Position },
    #[error(transparent)]
    Define(Box<DefineError>),
    #[error(transparent)]
    Restore(#[from] RestoreError),
    #[error("the copy of the views lacks rows")]
    IncompleteCopy,
    #[error(transparent)]
    Spill(ColdError),
    #[error("a second copy of the views does not fit into {mebibytes} MiB: raise --memory")]
    OverBudget { mebibytes: u64 },
    #[error("the event index of the log was removed meanwhile")]
    IndexRemoved,
    #[error("the event index of the log: {0}")]
    IndexDamaged(postcard::DeserializerError<postcard::UnexpectedEnd, std::convert::Infallible>),
}

impl From<DefineError> for FoldError {
    fn from(error: DefineError) -> Self {
        Self::Define(error.into())
    }
}
