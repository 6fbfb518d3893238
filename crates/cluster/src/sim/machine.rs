//! The machine of a node, which can lose power or freeze.

use alloc::collections::VecDeque;

use everview_core::{Epoch, Position, Timestamp};

use super::checker::EventHashes;
use super::clock::SimClock;
use super::disk::SimDisk;
use crate::{Durable, Input, Node, NodeId, Place, Snapshot};

#[derive(Debug)]
pub(super) struct Machine {
    pub(super) id: NodeId,
    pub(super) place: Place,
    pub(super) power: Power,
    pub(super) clock: SimClock,
    pub(super) disk: SimDisk,
    pub(super) starts: u64,
    pub(super) wake: Option<Timestamp>,
    /// The last committed position that its node reported.
    pub(super) committed: Position,
    /// The latest snapshot that its host has made.
    pub(super) snapshot: Option<Snapshot>,
    /// The hashes of its log, as far as they were checked.
    pub(super) seen: EventHashes,
    /// The highest epoch that its node has promised a candidate.
    pub(super) promised: Epoch,
    /// When another node last received a message from this machine's node.
    pub(super) heard: Option<Timestamp>,
    /// The outage that keeps it from starting.
    pub(super) outage: Option<Outage>,
}

#[derive(Debug)]
pub(super) enum Power {
    Up(Node),
    /// It is frozen, as by a long garbage collection or a move to another host.
    Frozen {
        node: Node,
        /// The time that its clock showed when it froze.
        since: Timestamp,
        /// The inputs since then.
        inbox: VecDeque<Input>,
        /// The sync that has ended since then.
        synced: Option<u64>,
    },
    Down(Durable),
}

/// An outage that keeps a machine from starting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Outage {
    /// Its place has no power.
    Place,
    /// It was destroyed with its disk.
    Destroyed,
}

/// The state of a machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MachineState {
    /// It is running.
    Up,
    /// It is frozen.
    Frozen,
    /// It has no power, or its node has stopped.
    Down,
}

impl Machine {
    pub(super) fn new(id: NodeId, place: Place, now: Timestamp) -> Self {
        Self {
            id,
            place,
            power: Power::Down(Durable::default()),
            clock: SimClock::right(now),
            disk: SimDisk::default(),
            starts: 0,
            wake: None,
            committed: Position::START,
            snapshot: None,
            seen: EventHashes::default(),
            promised: Epoch::default(),
            heard: None,
            outage: None,
        }
    }

    pub(super) const fn state(&self) -> MachineState {
        match self.power {
            Power::Up(_) => MachineState::Up,
            Power::Frozen { .. } => MachineState::Frozen,
            Power::Down(_) => MachineState::Down,
        }
    }

    pub(super) fn is_destroyed(&self) -> bool {
        self.outage == Some(Outage::Destroyed)
    }

    pub(super) const fn node(&self) -> Option<&Node> {
        match &self.power {
            Power::Up(node) | Power::Frozen { node, .. } => Some(node),
            Power::Down(_) => None,
        }
    }

    pub(super) const fn node_mut(&mut self) -> Option<&mut Node> {
        match &mut self.power {
            Power::Up(node) | Power::Frozen { node, .. } => Some(node),
            Power::Down(_) => None,
        }
    }

    /// Returns the state that a crash of its node has left, or would leave.
    pub(super) const fn durable(&self) -> &Durable {
        match &self.power {
            Power::Up(node) | Power::Frozen { node, .. } => node.durable(),
            Power::Down(durable) => durable,
        }
    }

    pub(super) fn take_power(&mut self) -> Power {
        core::mem::replace(&mut self.power, Power::Down(Durable::default()))
    }
}
