//! Everything that a client needs to follow a node: the reader of definitions, the messages on the wire,
//! and the state machine of the client ([`client::Client`]). The crate does no I/O.

#![cfg_attr(not(any(test, feature = "javascript", feature = "openapi")), no_std)]

extern crate alloc;

pub mod client;
mod compat;
pub mod definitions;
#[cfg(feature = "javascript")]
pub mod javascript;
pub mod number;
pub mod wire;
