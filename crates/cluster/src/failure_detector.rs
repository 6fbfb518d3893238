//! Failure detection: a node counts as down when it has been quiet for too long.
//!
//! A [`Detector`] holds one deadline per peer, and every message from the peer moves it. A tick
//! past the deadline reports the peer as down, once. The time until the deadline is fixed, or
//! depends on how regular the peer's heartbeats are ([`Detection`]). The detector sends nothing and
//! reads no clock: the caller passes in the time and acts on the [`Verdict`]s.

mod arrivals;
mod phi;

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use everview_core::Timestamp;

use crate::{NodeId, Timing};
pub(crate) use arrivals::HeartbeatIntervals;
pub use phi::{Detection, Phi};

/// Watches the peers of a node.
#[derive(Debug, Clone)]
pub struct Detector {
    timing: Timing,
    peers: BTreeMap<NodeId, Peer>,
}

/// A change in the state of a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// The peer was down and has been heard again.
    Up(NodeId),
    /// The peer has been quiet for too long.
    Down(NodeId),
}

#[derive(Debug, Clone)]
struct Peer {
    intervals: HeartbeatIntervals,
    since: Timestamp,
    heard: Option<Timestamp>,
    deadline: Timestamp,
    is_down: bool,
}

impl Detector {
    /// Watches `peers` from `now` on. Each of them has [`Timing::suspicion_ms`] to be heard.
    pub fn new(timing: Timing, peers: impl IntoIterator<Item = NodeId>, now: Timestamp) -> Self {
        let peer = Peer {
            intervals: HeartbeatIntervals::new(&timing),
            since: now,
            heard: None,
            deadline: now.plus_millis(timing.suspicion_ms),
            is_down: false,
        };
        Self { timing, peers: peers.into_iter().map(|id| (id, peer.clone())).collect() }
    }

    /// Records that `id` was heard. A node that is not watched is ignored.
    pub fn heard(&mut self, id: NodeId, now: Timestamp) -> Option<Verdict> {
        let peer = self.peers.get_mut(&id)?;
        let was_down = core::mem::replace(&mut peer.is_down, false);
        // The length of an outage tells nothing about how late a heartbeat can be.
        if let Some(heard) = peer.heard.filter(|_| !was_down) {
            peer.intervals.note(&self.timing, now.micros() - heard.micros());
        }
        peer.heard = Some(now);
        peer.since = now;
        peer.deadline = now.plus_millis(peer.intervals.timeout_ms(&self.timing));
        was_down.then_some(Verdict::Up(id))
    }

    /// Adds a verdict for each peer whose deadline has passed since the last call, in order of id.
    pub fn tick(&mut self, now: Timestamp, out: &mut Vec<Verdict>) {
        for (&id, peer) in &mut self.peers {
            if !peer.is_down && peer.deadline <= now {
                peer.is_down = true;
                out.push(Verdict::Down(id));
            }
        }
    }

    pub(crate) fn shift(&mut self, millis: i64) {
        for peer in self.peers.values_mut() {
            peer.heard = peer.heard.map(|heard| heard.plus_millis(millis));
            peer.since = peer.since.plus_millis(millis);
            peer.deadline = peer.deadline.plus_millis(millis);
        }
    }

    /// Returns true if `id` was last reported as down.
    pub fn is_down(&self, id: NodeId) -> bool {
        self.peers.get(&id).is_some_and(|peer| peer.is_down)
    }

    /// Returns the time at which `id` was last heard.
    pub fn last_heard(&self, id: NodeId) -> Option<Timestamp> {
        self.peers.get(&id)?.heard
    }

    /// Returns the suspicion level φ of a peer in thousandths, or `None` if only deadlines count
    /// ([`Detection::Deadline`]) or the peer is not watched.
    pub fn phi_milli(&self, id: NodeId, now: Timestamp) -> Option<u32> {
        let peer = self.peers.get(&id)?;
        peer.intervals.phi_milli(&self.timing, now.micros() - peer.since.micros())
    }

    /// Returns the next time at which [`Detector::tick`] can report something.
    pub fn next_deadline(&self) -> Option<Timestamp> {
        self.peers.values().filter(|peer| !peer.is_down).map(|peer| peer.deadline).min()
    }
}

#[cfg(test)]
mod tests;
