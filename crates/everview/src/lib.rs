#![doc = include_str!("../README.md")]
#![no_std]

// Only a crate that is named gets linked, and this one has the dashboard's files.
#[cfg(all(feature = "server", not(target_family = "wasm")))]
use everview_server as _;

// The names that the documentation shows in the root. Their examples are in `docs` of their crates, and `tests/lending` runs them.

#[doc(inline)]
pub use everview_client::Error;
#[doc(inline)]
pub use everview_client::Everview;
#[doc(inline)]
pub use everview_client::Result;
#[cfg(all(feature = "node", not(target_family = "wasm")))]
#[doc(inline)]
pub use everview_client::Server;
#[cfg(feature = "backend")]
#[doc(inline)]
pub use everview_client::follow::Backend;
#[cfg(feature = "backend")]
#[doc(inline)]
pub use everview_client::follow::Follower;
#[doc(inline)]
pub use everview_core::Command;
#[doc(inline)]
pub use everview_core::Decimal;
#[doc(inline)]
pub use everview_core::Domain;
#[doc(inline)]
pub use everview_core::NewEvent;
#[doc(inline)]
pub use everview_core::Position;
#[doc(inline)]
pub use everview_core::Selection;
#[doc(inline)]
pub use everview_core::command::Aggregate;
#[doc(inline)]
pub use everview_core::command::Context;
#[doc(inline)]
pub use everview_core::typed::TableRows;
#[doc(inline)]
pub use everview_core::typed::TableView;
#[doc(inline)]
pub use everview_derive::Message;
#[doc(inline)]
pub use everview_derive::Rejection;
#[doc(inline)]
pub use everview_derive::ViewRow;
#[doc(inline)]
pub use everview_sync::definitions::Toml;

// The modules.

#[cfg(feature = "backend")]
#[doc(inline)]
pub use everview_client::follow;
#[cfg(feature = "leptos")]
#[doc(inline)]
pub use everview_client::leptos;
#[cfg(all(feature = "node", not(target_family = "wasm")))]
#[doc(inline)]
pub use everview_node::log;
#[doc(inline)]
pub use everview_sync::definitions;

/// Commands and their deciders.
pub mod command {
    #[doc(inline)]
    pub use everview_core::command::{
        AnyDecider, CommandBus, Decided, Decider, Decision, DecisionAcross, DispatchError, Draft,
        EventStore, Fields, FoundRow, LookupError, Message, MessageError, Need, ObjectWriter,
        Outcome, Receipt, RegisterError, RejectionReason, RowAnswer, RowRange, StoreError,
        StreamDraft, StreamEvents, is_event_of,
    };
    #[doc(inline)]
    pub use everview_core::typed::Rejection;
}

/// Views in Rust, and reading rows: keys, pages, and rows without a struct.
pub mod views {
    #[doc(inline)]
    pub use everview_client::NamedView;
    #[doc(inline)]
    pub use everview_core::typed::{
        AsKey, AsKeyPart, EventContext, IntoKey, NamedRow, Projected, Projection, RowError, RowKey,
        RowPage, ViewRow,
    };
    #[doc(inline)]
    pub use everview_core::{
        AtTime, BatchProjector, Cause, ColumnType, Contribution, CursorError, DefineError,
        DefineProblem, DefinitionsFile, EvaluateError, LeftOut, OverBudget, ProjectError, Read,
        ReadError, RowChange, SourceRow, SqlError, SqlProblem, Stale, StaleRow, UpcastError,
        UpcastProblem, UpcasterProblem, Why, WhyError, Written,
    };
}

/// Dates, times, and the values of cells.
pub mod values {
    #[doc(inline)]
    pub use everview_core::{
        Date, DateError, DecimalError, Key, Row, TimeProblem, TimeZone, Timestamp, TimestampError,
        Value, json,
    };
}

/// The engine behind an [`Everview`], for diffs, histories, forks and the quarantine. [`Everview::ask`] lends it.
pub mod engine {
    #[doc(inline)]
    pub use everview_core::{
        Append, AppendError, Capsule, CapsuleError, Clause, ColumnDefinition, CompareError,
        Definitions, Delta, Diff, Digest, Edit, Engine, Epoch, Event, Fork, ForkError, Found,
        IndexDefinition, Limits, Log, Quarantined, RefuseReason, Rehearsal, RestoreError, Retain,
        RowHistory, Split, StoredError, TableDefinition, Upcaster, View, ViewDefinition, Violation,
        Warning, WarningKind,
    };
}

/// The settings and errors of a [`Server`], and the node that it starts.
#[cfg(all(feature = "node", not(target_family = "wasm")))]
pub mod server {
    #[doc(inline)]
    pub use everview_client::{Running, SharedError};
    #[doc(inline)]
    pub use everview_node::{
        AccessError, BrokenView, CertificateError, CompactionSchedule, FullBudget, Mode,
        NodeService, ReactionCall, ReactionError, Region, ServeError, SharedLog, Source, TimeAhead,
        WriteError,
    };
}

/// Tests of rules and views: given these events, when this command, then those events and rows.
pub mod testkit {
    #[doc(inline)]
    pub use everview_client::testkit::{Dispatched, Scenario};
}

/// The names that most programs need.
pub mod prelude {
    #[cfg(all(feature = "node", not(target_family = "wasm")))]
    pub use everview_client::Server;
    pub use everview_core::command::{
        Aggregate, Command, Context, Decided, Decider, Draft, Message, RowRange,
    };
    pub use everview_core::typed::{
        EventContext, NamedRow, Projected, Projection, Rejection, TableRows, TableView, ViewRow,
    };
    pub use everview_core::{Date, Decimal, Domain, NewEvent, Position, Timestamp, Value};
    pub use everview_derive::{Message, Rejection, ViewRow};
    pub use serde::{Deserialize, Serialize};

    pub use crate::{Error, Everview, Result};
}

// The code that the derives write calls these.
#[doc(hidden)]
pub use everview_core::typed::message as derive_support;
