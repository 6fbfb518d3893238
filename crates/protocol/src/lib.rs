//! The data that Everview's parts exchange: definitions files, and messages to the dashboard's worker, to
//! JavaScript and to the followers of a server. The crate also reads and proposes definitions, and
//! decides what a client of a server does ([`client::Client`]).

#![cfg_attr(not(any(test, feature = "javascript", feature = "openapi")), no_std)]

extern crate alloc;

pub mod board;
pub mod client;
pub mod condition;
pub mod definitions;
pub mod inquiry;
#[cfg(feature = "javascript")]
pub mod javascript;
pub mod number;
pub mod proposal;
pub mod release;
pub mod session;
pub mod wire;

/// The signs with which a spreadsheet begins a formula. In CSV for people, a text that begins with
/// one gets a `'` before it.
pub const FORMULA_SIGNS: [char; 6] = ['=', '+', '-', '@', '\t', '\r'];
