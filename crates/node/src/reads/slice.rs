//! Reads that fold the events of one slice.

mod comparison;
mod patterns;
pub(crate) mod preview;
pub(crate) mod replay;
pub(crate) mod sampling;
pub(crate) mod snapshot;
