//! The order in which the nodes of a cluster prepare erasures, as their heartbeats announce it.
//!
//! A node that wants to erase draws a ticket after all those that it has received. Every node
//! prepares the erasure with the first ticket, and says when it is ready. This only spares waits: a
//! node that was not ready folds its log again when the erasure arrives.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use everview_sync::wire::Liveness;
use serde::{Deserialize, Serialize};

use super::members::{ClusterMembers, PeerState};

/// How long a node may be silent while the store is away, before erasures go on without it.
const MAX_SILENCE: Duration = Duration::from_secs(10);

/// The place of an erasure in the order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct ErasureTicket {
    number: u64,
    /// A random number, which names the metadata record with its streams.
    pub(crate) id: u64,
}

/// The part of a heartbeat that is about erasures.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct ErasureNotice {
    /// The node's own erasure.
    pub(crate) wanted: Option<ErasureTicket>,
    /// The erasure of another node that it is ready for.
    pub(crate) prepared: Option<ErasureTicket>,
}

/// The erasures under way.
#[derive(Debug, Default)]
pub(crate) struct ClusterErasures {
    pub(crate) own: ErasureNotice,
    /// The last notice of each other node.
    pub(super) others: BTreeMap<String, ErasureNotice>,
    /// The slots that the log has erased, and whose secrets are still to be destroyed in the store.
    pub(crate) slots_to_destroy: BTreeSet<u32>,
}

impl PeerState {
    /// Returns true if an erasure waits for this node.
    pub(crate) fn is_reachable(&self, now: Instant) -> bool {
        self.state != Liveness::Down && now - self.at < MAX_SILENCE
    }
}

impl ClusterMembers {
    /// Returns the names of the other nodes that can be reached.
    fn reachable(&self, now: Instant) -> impl Iterator<Item = String> {
        self.peer_states(now)
            .into_iter()
            .filter(move |it| it.is_reachable(now))
            .map(|it| it.report.node)
    }

    fn erasure_notices(&self, now: Instant) -> impl Iterator<Item = &ErasureNotice> {
        self.reachable(now).filter_map(|node| self.erasures.others.get(&node))
    }

    /// Announces an erasure of this node, after those that it knows.
    pub(crate) fn draw_ticket(&mut self, id: u64, now: Instant) -> ErasureTicket {
        let last = self.erasure_notices(now).filter_map(|it| it.wanted).max();
        let number = last.map_or(0, |last| last.number.saturating_add(1));
        *self.erasures.own.wanted.insert(ErasureTicket { number, id })
    }

    /// Returns the erasure that is to be prepared now.
    pub(crate) fn first_ticket(&self, now: Instant) -> Option<ErasureTicket> {
        self.erasure_notices(now).chain([&self.erasures.own]).filter_map(|it| it.wanted).min()
    }

    /// Returns true if the other nodes are ready for an erasure.
    pub(crate) fn are_prepared(&self, ticket: ErasureTicket, now: Instant) -> bool {
        self.erasure_notices(now).all(|it| it.prepared == Some(ticket))
    }
}
