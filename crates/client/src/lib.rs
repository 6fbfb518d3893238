#![doc = include_str!("../README.md")]
//!
//! An `Everview` is a handle to an engine and its deciders, which its clones share. Its log is in
//! memory, and it needs no std. The feature `follow` adds `Follower`, whose log is a copy of a
//! node's, and `leptos` wraps either in signals. [`testkit`] tests rules and views.
//!
//! There are two types `Everview` with the same calls: this one, and that of the server. They are
//! separate because the server's is a node, whose errors need std. `tests/lending/src/portable.rs`
//! compares them. `Follower` is a third type, since its commands are async and it cannot append.
#![cfg_attr(not(feature = "follow"), no_std)]

extern crate alloc;

#[cfg(all(feature = "devtools", target_family = "wasm"))]
mod devtools;
mod error;
mod everview;
#[cfg(feature = "follow")]
pub mod follow;
mod handle;
#[cfg(feature = "leptos")]
pub mod leptos;
mod notices;
mod state;
pub mod testkit;
mod view;

pub use error::{Error, Result};
pub use everview::Everview;
#[doc(hidden)]
pub use everview::{positions, typed_outcome};
pub use view::NamedView;
#[doc(hidden)]
pub use view::missing_row;
