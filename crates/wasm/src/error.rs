//! Errors for the program: each is an `Error` with a `code`.

use std::fmt::Display;

use js_sys::{Error, Reflect};
use wasm_bindgen::{JsCast as _, JsValue};

/// The codes by which programs distinguish errors. Their texts are part of the package's API.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Code {
    /// An argument has another type than declared.
    ArgumentInvalid,
    /// A view cannot take the events of a command.
    CommandBreaksView,
    /// A schema refuses the data of a command.
    CommandInvalid,
    /// The decider of a local log has failed.
    CommandUndecided,
    /// A local log has no decider for a command.
    CommandUnknown,
    /// The definitions cannot be read or make no sense.
    DefinitionsInvalid,
    /// A cursor is damaged or belongs to another query.
    CursorRefused,
    /// No decision was reached about a command.
    DispatchFailed,
    /// Edits do not fit the log, or two engines are not related.
    ForkRefused,
    /// The engine cannot take an event that the followed server has.
    FollowFailed,
    /// Events cannot be inserted at this position.
    InsertRefused,
    /// Another command had the same idempotency key.
    KeyReused,
    /// A mapping has a path that cannot be read.
    MappingInvalid,
    /// A query's condition, order or aggregates cannot be read.
    QueryInvalid,
    RowStale,
    /// The view has no row with this key.
    RowUnknown,
    /// A snapshot is damaged, foreign or made with other views.
    SnapshotRefused,
    /// Spilled data cannot be read back.
    StorageFailed,
    /// Stored events are damaged or foreign, or the log refuses one of them.
    StoredRefused,
    /// An account adopts the local log.
    LogAdopted,
    /// A file and a local log each have their own events in a stream.
    StreamsDiverged,
    /// There is no subscription with this number.
    SubscriptionUnknown,
    /// The view has outgrown its budget.
    ViewFailed,
    /// There is no view with this name.
    ViewUnknown,
}

impl Code {
    const fn text(self) -> &'static str {
        match self {
            Self::ArgumentInvalid => "argument-invalid",
            Self::CommandBreaksView => "command-breaks-view",
            Self::CommandInvalid => "command-invalid",
            Self::CommandUndecided => "command-undecided",
            Self::CommandUnknown => "command-unknown",
            Self::DefinitionsInvalid => "definitions-invalid",
            Self::CursorRefused => "cursor-refused",
            Self::DispatchFailed => "dispatch-failed",
            Self::ForkRefused => "fork-refused",
            Self::FollowFailed => "follow-failed",
            Self::InsertRefused => "insert-refused",
            Self::KeyReused => "key-reused",
            Self::MappingInvalid => "mapping-invalid",
            Self::QueryInvalid => "query-invalid",
            Self::RowStale => "row-stale",
            Self::RowUnknown => "row-unknown",
            Self::SnapshotRefused => "snapshot-refused",
            Self::StorageFailed => "storage-failed",
            Self::StoredRefused => "stored-refused",
            Self::LogAdopted => "log-adopted",
            Self::StreamsDiverged => "streams-diverged",
            Self::SubscriptionUnknown => "subscription-unknown",
            Self::ViewFailed => "view-failed",
            Self::ViewUnknown => "view-unknown",
        }
    }

    /// Returns an `Error` with this code and a message.
    pub(crate) fn error(self, message: impl Display) -> JsValue {
        self.with_text(&message.to_string())
    }

    fn with_text(self, message: &str) -> JsValue {
        let error = Error::new(message);
        // Setting a property of a fresh object cannot fail.
        let _ = Reflect::set(&error, &"code".into(), &self.text().into());
        error.into()
    }
}

/// Returns the message of a JavaScript exception.
pub(crate) fn message(error: &JsValue) -> String {
    let message = error.dyn_ref::<Error>().and_then(|error| error.message().as_string());
    message.unwrap_or_else(|| format!("{error:?}"))
}

/// Returns a function that converts an error to one with this code.
pub(crate) fn with_code<E: Display>(code: Code) -> impl FnOnce(E) -> JsValue {
    move |error| code.error(error)
}
