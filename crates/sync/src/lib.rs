//! The sync protocol: everything that a client needs to follow a node.
//!
//! - [`definitions`] reads and writes definitions files, so a node and its followers build the same
//!   views from one text.
//! - [`wire`] has the messages of a node, and copies its log into an engine.
//! - [`client`] adds the handshake, timeouts, backoff and the queue of commands.
//! - [`local_log`] is the log of an application without a node, in records that several tabs share.
//! - [`devtools`] has the messages between a running page and the dashboard that inspects it.
//! - Without the default feature `client`, there is only the first of these.
//! - `javascript`, a feature, has the arguments and results of the npm package.
//!
//! The crate does no I/O and reads no clock, so the same code runs in browsers, in native programs
//! and in tests with simulated time. The dashboard's messages are in `everview-protocol`, which the
//! npm package does not need.

#![cfg_attr(not(any(test, feature = "javascript", feature = "openapi")), no_std)]

extern crate alloc;

#[cfg(feature = "client")]
pub mod client;
pub mod definitions;
#[cfg(feature = "client")]
pub mod devtools;
mod event_line;
#[cfg(feature = "javascript")]
pub mod javascript;
#[cfg(feature = "client")]
pub mod local_log;
mod surrogates;
#[cfg(feature = "client")]
pub mod wire;

/// The beginning of the types of the events that a node writes about itself.
pub const AUDIT_TYPE: &str = "everview.";

#[doc(hidden)]
pub use event_line::event_line;
#[doc(hidden)]
pub use surrogates::without_lone_surrogates;
