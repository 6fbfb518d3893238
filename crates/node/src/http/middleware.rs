//! The layers that every request passes.

pub(super) mod authorization;
pub(super) mod body_limits;
pub(super) mod cors;
pub(super) mod forward;
pub(super) mod gzip;
pub(super) mod preconditions;
