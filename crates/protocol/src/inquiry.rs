//! The answers to the dashboard's questions about an engine or a log.
//!
//! The worker computes them if the tab has the log, and the node otherwise.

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
