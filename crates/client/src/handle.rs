//! Access to the state that the clones of an `Everview` share.
//!
//! An engine cannot move between threads. So in a native program with the feature `follow`, it has
//! a thread of its own, to which a `Handle` sends closures. Otherwise the handle calls them
//! directly.

#[cfg(any(not(feature = "backend"), target_family = "wasm"))]
mod direct;
#[cfg(all(feature = "backend", not(target_family = "wasm")))]
mod thread;

#[cfg(any(not(feature = "backend"), target_family = "wasm"))]
pub(crate) use direct::DirectHandle as Handle;
#[cfg(all(feature = "backend", not(target_family = "wasm")))]
pub(crate) use thread::ThreadHandle as Handle;
