//! The engine behind the page, in a worker of its own.
//!
//! A [`session::Session`] answers the requests of the page and sends it updates, without needing a
//! browser. [`opening::FileOpener`] reads a file. The [`shell`] passes messages and bytes. It never
//! works for long without checking for messages, so the user can always cancel.

mod budget;
mod cluster;
mod density;
mod diff;
mod example;
mod fork_set;
mod opening;
mod proposal;
mod saved_session;
mod session;
mod shell;
mod study;
#[cfg(test)]
mod tests;
mod unpack;

use everview_protocol::inquiry::{chart, export, find, grid, list, moments, row, rows, saved};
pub(crate) use shell::start;
