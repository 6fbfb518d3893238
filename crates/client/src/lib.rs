#![doc = include_str!("../README.md")]
//!
//! An `Everview` is a handle to a log with its deciders and views, which its clones share. In memory,
//! it needs no std. [`testkit`] tests rules and views. A feature only adds constructors, methods and
//! variants of [`Error`]:
//!
//! - `backend` adds `Follower`, whose log is a local one or a copy of a backend's. It is a type of
//!   its own, since its commands are async and it cannot append.
//! - `follow` lets it follow nodes too.
//! - `leptos` wraps an `Everview` or a `Follower` in signals.
//! - `node` adds logs on disk and `Server`.
#![cfg_attr(not(feature = "backend"), no_std)]

extern crate alloc;

#[cfg(feature = "backend")]
mod decision;
#[cfg(all(feature = "devtools", target_family = "wasm"))]
mod devtools;
mod error;
mod everview;
#[cfg(feature = "backend")]
pub mod follow;
mod handle;
mod host;
#[cfg(feature = "leptos")]
pub mod leptos;
mod notices;
#[cfg(all(feature = "node", not(target_family = "wasm")))]
mod server;
mod state;
pub mod testkit;
mod view;

#[cfg(all(feature = "node", not(target_family = "wasm")))]
pub use error::SharedError;
pub use error::{Error, Result};
pub use everview::Everview;
#[cfg(all(feature = "node", not(target_family = "wasm")))]
pub use server::{Running, Server};
pub use view::NamedView;
