//! The layers that every request passes.
//!
//! They apply to all routes, so that no handler can forget a check or a limit. The parent module
//! stacks them, and describes their order.

pub(super) mod authorization;
pub(super) mod body_limits;
pub(super) mod cors;
pub(super) mod forward;
pub(super) mod gzip;
pub(super) mod log_switch;
pub(super) mod preconditions;
pub(super) mod traffic;
pub(super) mod unreadable_definitions;
