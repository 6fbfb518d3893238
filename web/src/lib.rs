//! The Everview dashboard: a page that shows, and a worker that runs the engine.
//!
//! `show` is the whole program of the page, and [`work`] that of the worker. They share only the
//! messages of [`everview_protocol::session`], so the page never waits for the engine.
//!
//! Natively, only the parts with unit tests are built: Leptos would take minutes.

#![allow(unreachable_pub, reason = "the macro of components makes them public")]
#![cfg_attr(not(target_family = "wasm"), allow(dead_code, reason = "the page uses the model"))]

#[cfg(target_family = "wasm")]
mod app;
#[cfg(target_family = "wasm")]
mod backend;
#[cfg(target_family = "wasm")]
mod component;
#[cfg(target_family = "wasm")]
mod dom;
mod model;
#[cfg(target_family = "wasm")]
mod page;
#[cfg(target_family = "wasm")]
mod preference;
#[cfg(target_family = "wasm")]
mod reactive;
#[cfg(target_family = "wasm")]
mod store;
#[cfg(target_family = "wasm")]
mod theme;
mod worker;
#[cfg(target_family = "wasm")]
mod zone;

/// Shows the dashboard in the document's body.
#[cfg(target_family = "wasm")]
pub fn show() {
    if let Some(boot) = leptos::prelude::document().get_element_by_id("boot") {
        boot.remove();
    }
    leptos::mount::mount_to_body(app::App);
}

/// Answers the page that started this worker, until the page is closed.
pub fn work() {
    worker::start();
}
