//! The dashboard's half of the protocol: its messages, and the code with which its worker and a node answer
//! them. The crate also re-exports the modules of `everview-sync`.

#![cfg_attr(not(any(test, feature = "openapi")), no_std)]

extern crate alloc;

pub mod board;
mod compat;
pub mod condition;
pub mod inquiry;
pub mod proposal;
pub mod release;
pub mod session;

#[cfg(feature = "javascript")]
pub use everview_sync::javascript;
pub use everview_sync::{client, definitions, number, wire};

/// The signs with which a spreadsheet begins a formula. In CSV for people, a text that begins with
/// one gets a `'` before it.
pub const FORMULA_SIGNS: [char; 6] = ['=', '+', '-', '@', '\t', '\r'];
