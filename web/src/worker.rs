//! The engine behind the page, in a worker of its own.
//!
//! A [`session::Session`] owns the open log, handles the requests of the page and queues updates
//! for it. It does no I/O, so it is tested natively. Only the [`shell`] uses the browser: for
//! messages, timers, files and the network.
//!
//! ```text
//!  file        ─► shell/stream ─► unpack ─► opening ─┐
//!  server      ─► shell/server ─► session/followed ──┼─► engine and forks ─► replies, updates
//!  a page      ─► session/page ──────────────────────┤
//!  simulation  ─► cluster ─► session/simulated ──────┘   (fork_set)
//! ```
//!
//! - Long work runs in time slices, with messages handled in between, so the user can always
//!   cancel.
//! - [`opening::FileOpener`] reads a file into an engine of its own, so a file that cannot be
//!   opened leaves the open log as it is.
//! - The node serves the rows until the tab has its log. It computes them with the same functions
//!   as the worker (`everview_protocol::inquiry`), so the page sends the same requests either way.
//!   Meanwhile the worker polls the node's head, since a follower would download every event.
//! - An engine that exceeds its memory `budget` spills to a file, if the browser offers one.
//!   `saved_session` encodes a session for the browser's storage.
//! - `setup` encodes what a link needs beside its route, and `capsule` a place with its events.
//! - A person's mappings, views, boards and bookmarks are a [`workspace`], which outlasts the events.

mod budget;
mod capsule;
mod cluster;
mod density;
mod diff;
mod example;
mod fork_set;
mod opening;
mod proposal;
mod saved_session;
mod session;
mod setup;
mod shell;
mod study;
#[cfg(test)]
mod tests;
mod text_decoder;
mod unpack;
mod workspace;

use everview_protocol::inquiry::{chart, export, find, grid, list, moments, row, rows, saved};
pub(crate) use shell::start;
