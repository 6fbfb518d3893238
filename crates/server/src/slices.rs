//! Slices: the parts of the log that users may follow.

pub(crate) mod closing;
pub(crate) mod widening;
