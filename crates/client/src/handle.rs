//! The way to the state, which depends on the target.

#[cfg(any(not(feature = "follow"), target_family = "wasm"))]
mod direct;
#[cfg(all(feature = "follow", not(target_family = "wasm")))]
mod thread;

#[cfg(any(not(feature = "follow"), target_family = "wasm"))]
pub(crate) use direct::DirectHandle as Handle;
#[cfg(all(feature = "follow", not(target_family = "wasm")))]
pub(crate) use thread::ThreadHandle as Handle;
