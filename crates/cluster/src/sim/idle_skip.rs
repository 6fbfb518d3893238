//! Skipping time in which there are only heartbeats.
//!
//! Nodes and followers only compare times with each other. So if a cluster is idle, its state after
//! an idle hour is the current one with all times moved by an hour. The simulation does that, up to
//! the next command or fault.

use everview_core::Timestamp;

use super::machine::{Machine, MachineState};
use super::{Packet, SimEvent, Simulation};
use crate::{Health, Node, NodeId};

impl Simulation {
    /// Skips to just before the next command or fault, at most to `to`, if the cluster is idle.
    pub(super) fn skip_idle_time(&mut self, to: Timestamp) {
        let timing = self.config.timing;
        let settled_ms = 2 * timing.lease_ms.max(timing.suspicion_ms);
        if self.now.millis_since(self.last_activity) < settled_ms {
            return;
        }
        let until =
            self.event_queue.next(SimEvent::is_from_outside).map_or(to, |next| next.min(to));
        let millis = until.millis_since(self.now);
        if settled_ms < millis && self.is_idle() {
            self.shift(millis);
        }
    }

    /// Records that something other than a heartbeat happened.
    pub(super) fn record_activity(&mut self) {
        self.last_activity = self.now;
    }

    /// Returns true if there are only heartbeats.
    fn is_idle(&self) -> bool {
        let Some(leader) = self.current_leader().filter(|_| self.hosts.is_empty()) else {
            return false;
        };
        let is_calm = self.network.is_quiet() && self.failovers.begun().is_none();
        let head = self.machine(leader).durable().log().head();
        let committed = self.checker.committed().head();
        is_calm
            && head == committed
            && self.machines.iter().all(|machine| self.is_content(machine, leader))
            && self.clients.iter().all(|client| {
                let follower = &client.follower;
                client.waiting() == 0
                    && follower.node() == Some(leader)
                    && follower.position() == head
                    && follower.health(self.now) == Health::Live
            })
    }

    /// Returns true if a machine has all events and follows the leader, or is destroyed.
    fn is_content(&self, machine: &Machine, leader: NodeId) -> bool {
        if machine.is_destroyed() {
            return true;
        }
        let Some(node) = machine.node() else { return false };
        let head = self.checker.committed().head();
        let mut others = self.machines.iter().filter(|other| !other.is_destroyed());
        machine.state() == MachineState::Up
            && machine.disk.is_idle()
            && machine.clock.is_steady()
            && node.leader() == Some(leader)
            && (node.durable().log().head(), node.committed()) == (head, head)
            && !others.any(|other| node.suspects(other.id))
    }

    fn shift(&mut self, millis: i64) {
        self.now = self.now.plus_millis(millis);
        self.event_queue.shift(millis);
        self.register.shift(millis);
        self.network.shift(millis);
        for machine in &mut self.machines {
            machine.clock.shift(millis);
            machine.wake = machine.wake.map(|wake| wake.plus_millis(millis));
            machine.heard = machine.heard.map(|heard| heard.plus_millis(millis));
            if let Some(node) = machine.node_mut() {
                Node::shift(node, millis);
            }
        }
        for client in &mut self.clients {
            client.shift(millis);
        }
    }
}

impl SimEvent {
    /// Returns true for commands and the ends of faults. They were scheduled from outside the
    /// cluster, so they keep their time.
    fn is_from_outside(&self) -> bool {
        matches!(self, Self::Arrival(_) | Self::FaultEnd(_))
    }

    /// Moves an event and the times in it, unless it is from outside.
    pub(super) fn shift(&mut self, at: &mut Timestamp, millis: i64) {
        if self.is_from_outside() {
            return;
        }
        *at = at.plus_millis(millis);
        match self {
            Self::Delivery { packet: Packet::Ask(request), .. } => {
                request.asked = request.asked.plus_millis(millis);
            }
            Self::Delivery { packet: Packet::Lease(reply), .. } => {
                reply.asked = reply.asked.plus_millis(millis);
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests;
