//! The cluster as a whole, in scenarios and in thousands of random runs.

#![expect(clippy::unwrap_used, reason = "a test that cannot go on fails")]

mod controls;
mod regions;
mod scenario;
mod swarm;
