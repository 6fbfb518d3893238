//! The limits of visitors, who read public views without a key or token.
//!
//! A node cannot tell visitors apart, since a balancer hides their addresses. So all share these limits.

use std::num::NonZeroU32;
use std::sync::Arc;

use serde::Deserialize;

use super::permission::Permission;
use super::rate_limit::TokenBuckets;
use super::{AccessControl, BucketOutcome};

/// The table `[visitors]` of an access file.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct VisitorSettings {
    /// The requests in a second.
    rate: NonZeroU32,
    /// The followed queries at a time.
    connections: usize,
    /// The seconds for which a shared cache may keep rows.
    max_age: u32,
}

impl Default for VisitorSettings {
    fn default() -> Self {
        Self { rate: const { NonZeroU32::new(500).unwrap() }, connections: 5_000, max_age: 5 }
    }
}

/// The part of their limits that visitors use. No key or token shares their bucket.
#[derive(Debug, Default)]
pub(super) struct VisitorUsage {
    buckets: TokenBuckets,
    /// Each connection has a clone.
    connections: VisitorConnection,
}

/// Counts as a connection of a visitor until it is dropped.
pub(crate) type VisitorConnection = Arc<()>;

impl AccessControl {
    /// Takes a request from the rate of visitors.
    pub(crate) fn take_for_visitor(&self) -> BucketOutcome {
        let rate = self.policy.get().visitors.rate.get();
        self.visitors.buckets.take((String::new(), Permission::Read), rate)
    }

    /// Returns none if visitors have all their connections, which are at most half of the node's.
    pub(crate) fn connect_visitor(&self, node_connections: usize) -> Option<VisitorConnection> {
        let allowed = self.policy.get().visitors.connections.min(node_connections / 2);
        let connection = Arc::clone(&self.visitors.connections);
        (Arc::strong_count(&connection) - 1 <= allowed).then_some(connection)
    }

    pub(crate) fn public_max_age(&self) -> u32 {
        self.policy.get().visitors.max_age
    }
}
