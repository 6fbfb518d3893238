//! The dashboard's half of the protocol: its messages, and the code that computes their results.
//!
//! - [`session`] has the messages between the dashboard's page and its worker.
//! - [`inquiry`] computes pages of rows, explanations and lists of events, which [`condition`]
//!   filters.
//! - [`board`] computes the tiles of boards.
//! - [`proposal`] suggests views for a log.
//! - [`release`] checks a draft of definitions, and compares its rows with those in use.
//!
//! The worker and a node call the same functions, so the page gets the same results whether or not
//! the tab has the log. The crate does no I/O.

#![cfg_attr(not(any(test, feature = "openapi")), no_std)]

extern crate alloc;

pub mod board;
pub mod condition;
pub mod inquiry;
pub mod proposal;
pub mod release;
pub mod session;

/// The signs with which a spreadsheet begins a formula. In CSV for people, a text that begins with
/// one gets a `'` before it.
pub const FORMULA_SIGNS: [char; 6] = ['=', '+', '-', '@', '\t', '\r'];
