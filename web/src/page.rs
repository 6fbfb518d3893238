//! The pages. Each reads the store, chooses what to show, and places components.
//!
//! `app.rs` chooses the page by the route. State that a link must restore is in the route, and
//! state that several pages use is in the store.
//!
//! `streams` lists the events, `view` shows the rows of one view, and `board` shows tiles. `build`
//! makes a view from choices, and `definitions` edits the views as text. `cluster` shows real or
//! simulated nodes, and `chaos` injects faults into them.

pub(crate) mod application;
pub(crate) mod board;
pub(crate) mod build;
pub(crate) mod chaos;
pub(crate) mod cluster;
pub(crate) mod commands;
pub(crate) mod definitions;
pub(crate) mod overview;
pub(crate) mod queries;
pub(crate) mod settings;
pub(crate) mod streams;
pub(crate) mod view;
pub(crate) mod views;
