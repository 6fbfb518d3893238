//! The duration of each failover and its phases.

use alloc::vec::Vec;

use everview_core::{Epoch, Position, Timestamp};

use crate::{NodeId, Note};

/// A change of leader, or of the leader's epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Failover {
    /// When a fault hit the old leader, or it stopped leading.
    pub start: Timestamp,
    /// The old leader.
    pub from: NodeId,
    /// The epoch of the old leader.
    pub from_epoch: Epoch,
    /// The new leader, once a node has the lease.
    pub to: Option<NodeId>,
    /// The epoch of the new leader.
    pub to_epoch: Option<Epoch>,
    /// When each phase ended, in the order of [`Phase::ALL`]; `None` if it has not.
    pub ends: [Option<Timestamp>; 5],
}

/// A phase of a failover.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phase {
    /// Until a node noticed the loss.
    Detect,
    /// Until another node had the lease.
    Elect,
    /// Until a quorum refused everything from the old leader.
    Fence,
    /// Until the new leader had all committed events and led.
    CatchUp,
    /// Until the client followed the new leader and had all events from before its term.
    Reroute,
}

impl Phase {
    /// All phases, in order.
    pub const ALL: [Self; 5] =
        [Self::Detect, Self::Elect, Self::Fence, Self::CatchUp, Self::Reroute];

    /// Returns the name.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Detect => "detect",
            Self::Elect => "elect",
            Self::Fence => "fence",
            Self::CatchUp => "catch up",
            Self::Reroute => "reroute",
        }
    }
}

impl Failover {
    /// Returns each finished phase with its length in microseconds. The lengths are whole
    /// milliseconds, which add up to the total.
    pub fn phases(&self) -> impl Iterator<Item = (Phase, i64)> {
        let mut start = self.start;
        Phase::ALL.into_iter().zip(self.ends).map_while(move |(phase, end)| {
            let micros = end?.micros() - start.micros();
            start = end?;
            Some((phase, micros))
        })
    }

    /// Returns the microseconds from the start to the end of the last phase, once it has ended.
    pub fn total_micros(&self) -> Option<i64> {
        self.end(Phase::Reroute).map(|end| end.micros() - self.start.micros())
    }

    fn end(&self, phase: Phase) -> Option<Timestamp> {
        self.ends[phase as usize]
    }

    /// Sets the end of a phase. Later phases count as unfinished.
    fn set_end(&mut self, phase: Phase, at: Timestamp) {
        self.ends[phase as usize] = Some(at);
        self.ends[phase as usize + 1..].fill(None);
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Leadership {
    pub(super) node: NodeId,
    pub(super) epoch: Epoch,
    pub(super) since: Timestamp,
    /// The end of its log when it began to lead.
    before: Position,
}

#[derive(Debug, Default)]
pub(super) struct Failovers {
    leader: Option<Leadership>,
    /// When the first fault hit the leader that may end its lead.
    hit: Option<Timestamp>,
    /// When a node first missed the leader.
    missed: Option<Timestamp>,
    open: Option<Failover>,
    ended: Vec<Failover>,
}

impl Failovers {
    pub(super) fn leader(&self) -> Option<Leadership> {
        self.leader
    }

    /// Returns all failovers, the oldest first. The last one may be unfinished.
    pub(super) fn all(&self) -> Vec<Failover> {
        self.ended.iter().chain(&self.open).copied().collect()
    }

    pub(super) fn begun(&self) -> Option<Timestamp> {
        self.open.map(|open| open.start)
    }

    /// Records that a fault hit `node`, which may still lead.
    pub(super) fn hit(&mut self, node: NodeId, now: Timestamp) {
        if self.leads(node) {
            self.hit.get_or_insert(whole(now));
        }
    }

    pub(super) fn lost(&mut self, node: NodeId, now: Timestamp) {
        if self.leads(node) {
            self.begin(whole(now));
        }
    }

    /// Records that faults were mended: they no longer count as the cause of a later failover.
    pub(super) fn mended(&mut self) {
        self.hit = None;
    }

    pub(super) fn note(&mut self, id: NodeId, note: Note, now: Timestamp) {
        let now = whole(now);
        match note {
            Note::Suspects(peer) if self.is_missed(peer) => {
                self.missed.get_or_insert(now);
                self.detected(now);
            }
            Note::HearsAgain(peer) if self.leads(peer) => self.missed = None,
            Note::SteppedDown { .. } if self.leads(id) => {
                self.missed.get_or_insert(now);
                self.begin(now);
            }
            // A node that was frozen can rely on a lease that others have held since.
            Note::Acquired(epoch) if self.latest() < Some(epoch) => {
                self.begin(now);
                self.detected(now);
                if let Some(open) = &mut self.open {
                    open.to = Some(id);
                    open.to_epoch = Some(epoch);
                    open.set_end(Phase::Elect, now);
                }
            }
            Note::Fenced(_) => self.end(id, Phase::Fence, now),
            Note::Promoted(term) => {
                self.end(id, Phase::CatchUp, now);
                let epoch = term.epoch;
                let before = term.first.previous();
                self.leader = Some(Leadership { node: id, epoch, since: now, before });
                self.hit = None;
                self.missed = None;
            }
            _ => {}
        }
    }

    /// Records that the client follows `node`. Returns true if that ends a failover.
    pub(super) fn followed(
        &mut self,
        node: NodeId,
        epoch: Epoch,
        position: Position,
        now: Timestamp,
    ) -> bool {
        let is_led = self.leader.is_some_and(|leader| {
            (leader.node, leader.epoch) == (node, epoch) && leader.before <= position
        });
        let Some(mut open) = self.open.take_if(|open| is_led && open.to_epoch == Some(epoch))
        else {
            return false;
        };
        open.set_end(Phase::Reroute, whole(now));
        self.ended.push(open);
        true
    }

    /// Returns the latest epoch at which a node has led or is about to.
    fn latest(&self) -> Option<Epoch> {
        let open = self.open.and_then(|open| open.to_epoch.or(Some(open.from_epoch)));
        self.leader.map(|leader| leader.epoch).max(open)
    }

    fn leads(&self, node: NodeId) -> bool {
        self.leader.is_some_and(|leader| leader.node == node)
    }

    fn is_missed(&self, peer: NodeId) -> bool {
        self.leads(peer) || self.open.is_some_and(|open| open.from == peer)
    }

    fn begin(&mut self, now: Timestamp) {
        let Some(Leadership { node: from, epoch: from_epoch, .. }) = self.leader.take() else {
            return;
        };
        let hit = self.hit.take();
        let missed = self.missed.take();
        if self.open.is_some() {
            return;
        }
        let start = hit.unwrap_or(now);
        let ends = [missed.map(|missed| missed.max(start)), None, None, None, None];
        self.open = Some(Failover { start, from, from_epoch, to: None, to_epoch: None, ends });
    }

    /// Records that the loss was noticed. Only the first time counts.
    fn detected(&mut self, now: Timestamp) {
        if let Some(open) = &mut self.open {
            open.ends[Phase::Detect as usize].get_or_insert(now);
        }
    }

    fn end(&mut self, node: NodeId, phase: Phase, now: Timestamp) {
        if let Some(open) = &mut self.open
            && open.to == Some(node)
        {
            open.set_end(phase, now);
        }
    }
}

/// Rounds down to whole milliseconds, so that the phases add up as shown.
const fn whole(time: Timestamp) -> Timestamp {
    Timestamp::from_millis(time.millis())
}
