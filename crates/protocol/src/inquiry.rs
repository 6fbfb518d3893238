//! The dashboard's reads of an engine or a log.
//!
//! The worker calls these functions if the tab has the log. Otherwise it sends a
//! [`question::Question`] to `GET /inquiry`, and the node calls them. Both produce the types of
//! [`crate::session`], with cells as text, so the page need not know who computed them.
//!
//! - [`grid`], [`rows`], [`chart`], [`diff`] and [`saved`] read the rows of a view.
//! - [`row`] explains a cell and lists the history of a row.
//! - [`changes`] tells what one event did to every view.
//! - [`list`], [`moments`] and [`export`] read events, and [`find`] searches for positions.
//!
//! An engine serves all its requests on one thread. So searches and exports of events cover a
//! bounded range of the log per call, and the caller continues from where the last one ended.

pub mod changes;
pub mod chart;
pub mod diff;
pub mod export;
pub mod find;
pub mod grid;
pub mod key;
pub mod list;
pub mod moments;
pub mod playhead;
pub mod query;
pub mod question;
pub mod row;
pub mod rows;
pub mod saved;
