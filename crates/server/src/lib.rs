//! The `everview` command, and a node of Everview with all its backends.
//!
//! [`Server`] starts a node with the commands and views of a Rust program, and [`Everview`] is a node inside a
//! program. Both come from `everview-node`. The crate `everview` has them too, with a guide.

#[doc(hidden)]
pub mod cli;
mod dashboard;

#[doc(hidden)]
pub use cli as command_line;
pub use everview_node::{
    AccessError, BrokenView, CertificateError, Error, Everview, FullBudget, Mode, NamedView,
    NodeService, ReactionCall, ReactionError, Region, Result, Running, ServeError, Server,
    SharedLog, Source, TimeAhead, WriteError, log,
};
