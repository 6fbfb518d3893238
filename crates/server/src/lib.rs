//! The `everview` command, and a node of Everview as a library.
//!
//! A node stores events in a log on disk, decides commands, folds events into views, and streams
//! events to clients over HTTP. [`Server`] starts a node with the commands and views of a Rust
//! program, and [`Everview`] is a node inside a program. The crate `everview` has both, with a guide.

#![cfg_attr(
    feature = "demo",
    allow(unused, unreachable_pub, clippy::unused_async, reason = "the demo runs only a part")
)]

mod auth;
mod cluster;
#[cfg(not(feature = "demo"))]
#[doc(hidden)]
pub mod command_line;
#[cfg(feature = "demo")]
mod demo;
mod feed;
mod http;
pub mod log;
mod node;
mod platform;
mod reads;
mod rules;
mod server;
mod services;
mod slices;
mod views;
mod writer;

pub use auth::AccessError;
pub use cluster::{Mode, SharedLog};
#[cfg(feature = "demo")]
use demo::main;
pub use http::NodeService;
pub use node::TimeAhead;
pub use platform::tls::CertificateError;
pub use server::everview::{Error, Everview, NamedView, Result};
pub use server::{Running, ServeError, Server};
pub use services::reactions::{ReactionCall, ReactionError};
pub use services::region::Region;
pub use services::sources::Source;
pub use views::FullBudget;
pub use writer::{BrokenView, WriteError};
