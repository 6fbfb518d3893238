#![doc = include_str!("../README.md")]
#![no_std]

// Only a crate that is named gets linked, and this one has the dashboard's files.
#[cfg(all(feature = "server", not(target_family = "wasm")))]
use everview_server as _;

// The names that the documentation shows in the root. Their pages are in `docs`, and `tests/lending` runs them.

#[doc = include_str!("../docs/error.md")]
#[doc(inline)]
pub use everview_client::Error;
#[doc = include_str!("../docs/everview.md")]
#[doc(inline)]
pub use everview_client::Everview;
#[doc = include_str!("../docs/result.md")]
#[doc(inline)]
pub use everview_client::Result;
#[cfg(all(feature = "node", not(target_family = "wasm")))]
#[doc = include_str!("../docs/server.md")]
#[doc(inline)]
pub use everview_client::Server;
#[cfg(feature = "follow")]
#[doc = include_str!("../docs/backend.md")]
#[doc(inline)]
pub use everview_client::follow::Backend;
#[cfg(feature = "follow")]
#[doc = include_str!("../docs/follower.md")]
#[doc(inline)]
pub use everview_client::follow::Follower;
#[doc = include_str!("../docs/command.md")]
#[doc(inline)]
pub use everview_core::Command;
#[doc = include_str!("../docs/decimal.md")]
#[doc(inline)]
pub use everview_core::Decimal;
#[doc = include_str!("../docs/domain.md")]
#[doc(inline)]
pub use everview_core::Domain;
#[doc = include_str!("../docs/new-event.md")]
#[doc(inline)]
pub use everview_core::NewEvent;
#[doc = include_str!("../docs/position.md")]
#[doc(inline)]
pub use everview_core::Position;
#[doc = include_str!("../docs/selection.md")]
#[doc(inline)]
pub use everview_core::Selection;
#[doc = include_str!("../docs/aggregate.md")]
#[doc(inline)]
pub use everview_core::command::Aggregate;
#[doc = include_str!("../docs/context.md")]
#[doc(inline)]
pub use everview_core::command::Context;
#[doc = include_str!("../docs/table-rows.md")]
#[doc(inline)]
pub use everview_core::typed::TableRows;
#[doc = include_str!("../docs/table-view.md")]
#[doc(inline)]
pub use everview_core::typed::TableView;
#[doc = include_str!("../docs/message.md")]
#[doc(inline)]
pub use everview_derive::Message;
#[doc = include_str!("../docs/rejection.md")]
#[doc(inline)]
pub use everview_derive::Rejection;
#[doc = include_str!("../docs/view-row.md")]
#[doc(inline)]
pub use everview_derive::ViewRow;
#[doc = include_str!("../docs/toml.md")]
#[doc(inline)]
pub use everview_sync::definitions::Toml;

// The modules.

#[cfg(feature = "follow")]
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
        StreamDraft, StreamEvents,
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
        IndexDefinition, Limits, Log, Quarantined, RefuseReason, RestoreError, Retain, RowHistory,
        Split, StoredError, TableDefinition, Upcaster, View, ViewDefinition, Warning, WarningKind,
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
