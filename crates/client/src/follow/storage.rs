//! A persistent key-value store: in a browser, or in a folder.
//!
//! The calls of both are synchronous, so a command is stored before `dispatch` returns, and no reload comes between.

#[cfg(target_family = "wasm")]
mod browser;
#[cfg(not(target_family = "wasm"))]
mod folder;

#[cfg(target_family = "wasm")]
pub(super) use browser::RecordStorage;
#[cfg(not(target_family = "wasm"))]
pub(super) use folder::{RecordStorage, if_found, sync_folder};
