//! The background work that is built on a node.

pub(crate) mod example;
pub(crate) mod reactions;
pub(crate) mod region;
pub(crate) mod sources;
pub(crate) mod status;
