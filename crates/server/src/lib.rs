//! The `everview` command, and a node of Everview with all its backends.
//!
//! [`cli::main_with`] runs the command with the deciders and views of a Rust program, which it adds to
//! a [`Server`]. The crate `everview` has everything else for programs, with a guide.

pub mod cli;
mod dashboard;

pub use everview_client::Server;
