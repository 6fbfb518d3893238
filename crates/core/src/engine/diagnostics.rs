//! Tells why rows may be missing or wrong.

pub(super) mod doubt;
pub(super) mod stale;
pub(super) mod unmatched_names;
pub(super) mod warning;
