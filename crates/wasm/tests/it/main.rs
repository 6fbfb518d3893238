//! The package's classes as JavaScript sees them. It is one program, because each is slow to load.

#![cfg(target_family = "wasm")]

mod commands;
mod engine;
mod fork;
mod memory;
mod projector;
