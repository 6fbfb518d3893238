#![doc = include_str!("../README.md")]
#![no_std]

pub use everview_core::*;
pub use everview_derive::Message;
pub use everview_protocol::definitions;
#[cfg(feature = "server")]
pub use everview_server::{Error, Everview, NamedView, Result, Running, ServeError, Server, log};

/// The names that most programs need.
pub mod prelude {
    pub use everview_core::command::{
        Aggregate, Command, Context, Decided, Decider, Draft, Message, RowRange,
    };
    pub use everview_core::typed::{NamedRow, Projection};
    pub use everview_core::{Date, Decimal, NewEvent, Position, Read, Timestamp, Value};
    pub use everview_derive::Message;
    #[cfg(feature = "server")]
    pub use everview_server::{Error, Everview, Result, Server};
    pub use serde::{Deserialize, Serialize};
}
