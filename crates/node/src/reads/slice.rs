//! Reads that fold the events of one slice.
//!
//! Each folds them in a separate engine, which has no events of other slices. `snapshot` gives a follower
//! its initial state, `replay` computes the digests that it should have, and `preview` shows an operator
//! what a user sees. `sampling` and `comparison` find views whose rows differ between a slice and the node.

mod comparison;
mod patterns;
pub(crate) mod preview;
pub(crate) mod replay;
pub(crate) mod sampling;
pub(crate) mod snapshot;
