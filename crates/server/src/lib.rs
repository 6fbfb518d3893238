//! The `everview` command, and a node of Everview as a library.
//!
//! A node stores events in a log on disk, decides commands, folds events into views, and streams
//! events to clients over HTTP. [`Server`] starts a node with the commands and views of a Rust
//! program, and [`Everview`] is a node inside a program. The crate `everview` has both, with a guide.

#![cfg_attr(
    feature = "demo",
    allow(unused, unreachable_pub, clippy::unused_async, reason = "the demo runs only a part")
)]

mod access;
mod client;
mod clock;
mod cluster;
#[cfg(not(feature = "demo"))]
#[doc(hidden)]
pub mod command_line;
#[cfg(feature = "demo")]
mod demo;
mod everview;
mod example;
mod feed;
mod http;
pub mod log;
mod logging;
mod machine;
mod metrics;
mod node;
mod output;
mod reactions;
mod reads;
mod region;
mod rules;
mod server;
mod slices;
mod sources;
mod status;
mod tls;
mod traces;
mod transaction;
mod views;
mod watched;
mod writer;

pub use access::AccessError;
pub use cluster::{Mode, SharedLog};
#[cfg(feature = "demo")]
use demo::main;
pub use everview::{Error, Everview, NamedView, Result};
pub use http::NodeService;
pub use node::TimeAhead;
pub use reactions::{ReactionCall, ReactionError};
pub use region::Region;
pub use server::{Running, ServeError, Server};
pub use sources::Source;
pub use tls::CertificateError;
pub use views::FullBudget;
pub use writer::{BrokenView, WriteError};
