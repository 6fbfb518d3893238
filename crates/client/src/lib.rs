#![doc = include_str!("../README.md")]
#![cfg_attr(not(feature = "follow"), no_std)]

extern crate alloc;

mod error;
mod everview;
#[cfg(feature = "follow")]
pub mod follow;
mod handle;
#[cfg(feature = "leptos")]
pub mod leptos;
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
