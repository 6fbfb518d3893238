//! The Everview dashboard: a page that shows, and a worker that runs the engine.
//!
//! [`show`] is the whole program of the page, and [`work`] that of the worker. They share only the
//! messages of [`everview_protocol::session`], so the page never waits for the engine.

#![expect(unreachable_pub, reason = "the macro of components makes them public")]

mod app;
mod backend;
mod component;
mod dom;
mod model;
mod page;
mod reactive;
mod store;
mod theme;
mod wish;
mod worker;
mod zone;

/// Shows the dashboard in the document's body.
pub fn show() {
    if let Some(boot) = leptos::prelude::document().get_element_by_id("boot") {
        boot.remove();
    }
    dom::keep_page();
    leptos::mount::mount_to_body(app::App);
}

/// Answers the page that started this worker, until the page is closed.
pub fn work() {
    worker::start();
}
