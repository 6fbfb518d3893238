//! The Everview dashboard: a page that shows, and a worker that runs the engine.
//!
//! `show` is the whole program of the page, and [`work`] that of the worker. They share only
//! the messages of `message`, mostly those of [`everview_protocol::session`], so the page never blocks on the
//! engine. The page holds no log: it requests the rows that are visible.
//!
//! ```text
//!  app, page, component ── actions ──► store ──► backend ── requests ──► worker
//!           ▲                           │ ▲                                │
//!           └───────── signals ─────────┘ └─────── replies, updates ───────┘
//! ```
//!
//! `app` is the frame around the pages in `page`, which are built from `component`s. `store` has
//! their shared state, and `model` their logic. Beside `src` are the colours, in
//! `styles/tokens.css`, and the editor of definitions, in `editor`.
//!
//! Page and worker always come from one build, because the worker's folder is named after its
//! content (`name-worker.mjs`). So their messages need no version.
//!
//! Natively, only the parts with unit tests are built: Leptos would take minutes.

#![allow(unreachable_pub, reason = "the macro of components makes them public")]
#![cfg_attr(
    not(target_family = "wasm"),
    allow(dead_code, unused_imports, reason = "the page uses the model")
)]

#[cfg(target_family = "wasm")]
mod app;
#[cfg(target_family = "wasm")]
mod backend;
#[cfg(target_family = "wasm")]
mod component;
#[cfg(target_family = "wasm")]
mod dom;
mod message;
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
