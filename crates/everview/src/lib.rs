#![doc = include_str!("../README.md")]
#![no_std]

// Only a crate that is named gets linked, and this one has the dashboard's files.
#[cfg(all(feature = "server", not(target_family = "wasm")))]
use everview_server as _;

#[cfg(feature = "follow")]
pub use everview_client::follow;
#[cfg(feature = "leptos")]
pub use everview_client::leptos;
#[cfg(any(not(feature = "node"), target_family = "wasm"))]
pub use everview_client::{Error, Everview, NamedView, Result};
pub use everview_core::*;
pub use everview_derive::{Message, Rejection, ViewRow};
#[cfg(all(feature = "node", not(target_family = "wasm")))]
pub use everview_node::{
    Error, Everview, Mode, NamedView, NodeService, ReactionCall, ReactionError, Result, Running,
    ServeError, Server, SharedLog, Source, log,
};
pub use everview_sync::definitions;

/// Tests of rules and views: given these events, when this command, then those events and rows.
pub mod testkit {
    pub use everview_client::testkit::{Dispatched, Scenario};
    #[cfg(feature = "testkit")]
    pub use everview_core::testkit::{Decided, Given, given};
}

/// The names that most programs need.
pub mod prelude {
    // Our `Read` hides the trait of that name in the prelude of Leptos, which `signal.read()` needs.
    #[cfg(feature = "leptos")]
    pub use everview_client::leptos::SignalRead as _;
    pub use everview_core::command::{
        Aggregate, Command, Context, Decided, Decider, Draft, Message, RowRange,
    };
    pub use everview_core::typed::{
        EventContext, NamedRow, Projected, Projection, Rejection, TableRows, TableView, ViewRow,
    };
    pub use everview_core::{Date, Decimal, Domain, NewEvent, Position, Read, Timestamp, Value};
    pub use everview_derive::{Message, Rejection, ViewRow};
    #[cfg(all(feature = "node", not(target_family = "wasm")))]
    pub use everview_node::Server;
    pub use serde::{Deserialize, Serialize};

    pub use crate::{Error, Everview, Result};
}
