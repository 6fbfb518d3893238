#![doc = include_str!("../README.md")]
#![no_std]

#[cfg(feature = "follow")]
pub use everview_client::follow;
#[cfg(feature = "leptos")]
pub use everview_client::leptos;
#[cfg(any(not(feature = "server"), target_family = "wasm"))]
pub use everview_client::{Error, Everview, NamedView, Result};
pub use everview_core::*;
pub use everview_derive::Message;
pub use everview_protocol::definitions;
#[cfg(all(feature = "server", not(target_family = "wasm")))]
pub use everview_server::{
    Error, Everview, NamedView, Result, Running, ServeError, Server, Source, log,
};

/// The names that most programs need.
pub mod prelude {
    pub use everview_core::command::{
        Aggregate, Command, Context, Decided, Decider, Draft, Message, RowRange,
    };
    pub use everview_core::typed::{NamedRow, Projection};
    pub use everview_core::{Date, Decimal, Domain, NewEvent, Position, Read, Timestamp, Value};
    pub use everview_derive::Message;
    #[cfg(all(feature = "server", not(target_family = "wasm")))]
    pub use everview_server::Server;
    pub use serde::{Deserialize, Serialize};

    pub use crate::{Error, Everview, Result};
}
