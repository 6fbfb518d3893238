//! The ways in which events enter an engine.

mod append;
pub(super) mod counters;
mod input;
pub(super) mod late_events;
mod sort_by_time;
pub(super) mod stages;
mod stored;
