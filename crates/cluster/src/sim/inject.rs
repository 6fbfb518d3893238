//! Injecting faults, and ending them.

use alloc::vec::Vec;

use super::disk::{Crash, Damage};
use super::machine::{MachineState, Outage, Power};
use super::network::{ConditionId, LinkFault, LinkSelector};
use super::{
    Endpoint, Fault, SimEvent, Simulation, Sometimes, Target, TraceEvent, Violation, Weakness,
};
use crate::{Input, NodeId, Place, Role};

/// The end of a fault.
#[derive(Debug, Clone, Copy)]
pub(super) enum FaultEnd {
    /// Another fault undoes it, if it still applies.
    Fault(Fault),
    /// The fault on some links ends.
    Condition(ConditionId, Fault),
    /// Power returns to a place.
    Power(Fault),
}

impl Simulation {
    /// Injects a fault, or mends one. A fault that does not apply, such as the death of a dead
    /// node, does nothing.
    ///
    /// # Errors
    ///
    /// Returns a promise that this or an earlier fault has broken.
    pub fn inject(&mut self, fault: Fault) -> Result<(), Violation> {
        self.inject_until(fault, None)
    }

    /// Injects a fault that ends after `millis`. A clock that was set has no end and stays so.
    ///
    /// # Errors
    ///
    /// Returns a promise that this or an earlier fault has broken.
    pub fn inject_for(&mut self, fault: Fault, millis: i64) -> Result<(), Violation> {
        self.inject_until(fault, Some(millis))
    }

    /// Kills a node.
    pub fn kill(&mut self, node: NodeId) -> Result<(), Violation> {
        self.inject(Fault::Kill(node.into()))
    }

    /// Starts a node that is down.
    pub fn restart(&mut self, node: NodeId) -> Result<(), Violation> {
        self.inject(Fault::Restart(node.into()))
    }

    /// Cuts a node off from the other nodes and the lease register.
    pub fn isolate(&mut self, node: NodeId) -> Result<(), Violation> {
        self.inject(Fault::Isolate(node.into()))
    }

    /// Mends all links.
    pub fn heal(&mut self) -> Result<(), Violation> {
        self.inject(Fault::Heal)
    }

    fn inject_until(&mut self, fault: Fault, millis: Option<i64>) -> Result<(), Violation> {
        if let Some(violation) = &self.violation {
            return Err(violation.clone());
        }
        self.record_activity();
        let fault = fault.resolved(|target| self.found(target));
        let done = self.try_inject(fault, millis);
        self.violation = done.clone().err();
        done
    }

    /// Replaces [`Target::Leader`] by the node that leads.
    fn found(&self, target: Target) -> Target {
        match target {
            Target::Leader => Target::Node(self.current_leader().unwrap_or(self.machines[0].id)),
            other => other,
        }
    }

    fn try_inject(&mut self, fault: Fault, millis: Option<i64>) -> Result<(), Violation> {
        if !self.is_possible(fault) {
            return Ok(());
        }
        let place = fault.target().and_then(endpoint);
        self.trace(place, TraceEvent::Fault(fault));
        self.faults += 1;
        let fault_end = self.apply_fault(fault)?;
        if let (Some(fault_end), Some(millis)) = (fault_end, millis) {
            self.plan(self.now.plus_millis(millis), SimEvent::FaultEnd(fault_end));
        }
        Ok(())
    }

    /// Ends a fault, if it has not ended yet.
    pub(super) fn end_fault(&mut self, fault_end: FaultEnd) -> Result<(), Violation> {
        self.record_activity();
        match fault_end {
            FaultEnd::Fault(fault) if self.is_possible(fault) => {
                self.trace(fault.target().and_then(endpoint), TraceEvent::Fault(fault));
                self.apply_fault(fault).map(drop)
            }
            FaultEnd::Fault(_) => Ok(()),
            FaultEnd::Condition(condition, fault) => {
                if self.network.end(condition) {
                    self.trace(fault.target().and_then(endpoint), TraceEvent::Ended(fault));
                    self.failovers.mended();
                }
                Ok(())
            }
            FaultEnd::Power(fault) => {
                self.trace(None, TraceEvent::Ended(fault));
                self.power_on(|place| is_at(fault, place))
            }
        }
    }

    fn is_possible(&self, fault: Fault) -> bool {
        if let Fault::Drain(id) | Fault::Undrain(id) | Fault::Weigh(id, _) = fault {
            return self.can_happen_to(id, fault);
        }
        if let Some((from, to)) = fault.ends() {
            return self.is_there(from) && self.is_there(to);
        }
        let Some(target) = fault.target() else { return true };
        if let Target::Server(id) = target {
            return self.can_happen_to(id, fault);
        }
        let Target::Node(id) = target else { return false };
        let Some(machine) = self.machines.get(usize::from(id.get())) else { return false };
        let state = machine.state();
        match fault {
            Fault::Restart(_) => state == MachineState::Down,
            Fault::Freeze(_) => state == MachineState::Up,
            Fault::Thaw(_) => state == MachineState::Frozen,
            Fault::Destroy(_) => !machine.is_destroyed(),
            Fault::Isolate(_) | Fault::Skew(..) => true,
            Fault::Drift(_, ppm) => ppm != 0 || !machine.clock.is_steady(),
            Fault::StallDisk(_) => !machine.disk.is_stalled(),
            Fault::ResumeDisk(_) => machine.disk.is_stalled(),
            _ => state != MachineState::Down,
        }
    }

    /// Returns true if the end of a link exists. Nodes, clients and the register count as existing.
    fn is_there(&self, end: Target) -> bool {
        match end {
            Target::Balancer => self.load_balancer.is_some(),
            Target::Server(id) => usize::from(id.get()) < self.hosts.len(),
            Target::Leader | Target::Node(_) | Target::Lease | Target::Client(_) => true,
        }
    }

    /// Applies a fault, and returns the way to end it.
    fn apply_fault(&mut self, fault: Fault) -> Result<Option<FaultEnd>, Violation> {
        if let Some((which, link_fault)) = link_fault(fault) {
            match fault {
                Fault::Isolate(Target::Node(id)) => self.failovers.hit(id, self.now),
                Fault::Partition(group) => {
                    group.nodes().for_each(|id| self.failovers.hit(id, self.now));
                }
                _ => {}
            }
            let condition = self.network.begin(which, link_fault);
            return Ok(Some(FaultEnd::Condition(condition, fault)));
        }
        match fault.target() {
            Some(Target::Node(id)) => return self.apply_node_fault(id, fault),
            Some(Target::Server(id)) => return self.apply_server_fault(id, fault),
            _ => {}
        }
        match fault {
            Fault::ZoneOutage(_) | Fault::RegionOutage(_) => {
                self.power_off(|place| is_at(fault, place));
                return Ok(Some(FaultEnd::Power(fault)));
            }
            Fault::HandOver(to) => self.hand_over(to)?,
            Fault::Drain(server) => {
                self.administer_balancer(fault);
                return Ok(Some(FaultEnd::Fault(Fault::Undrain(server))));
            }
            Fault::Undrain(_) | Fault::Weigh(..) => self.administer_balancer(fault),
            Fault::Heal => {
                self.network.heal();
                self.failovers.mended();
            }
            Fault::Calm => self.network.calm(),
            Fault::Mend => self.mend()?,
            _ => {}
        }
        Ok(None)
    }

    fn apply_node_fault(
        &mut self,
        id: NodeId,
        fault: Fault,
    ) -> Result<Option<FaultEnd>, Violation> {
        let target = Target::Node(id);
        let restart = Some(FaultEnd::Fault(Fault::Restart(target)));
        match fault {
            Fault::Kill(_) => self.crash(id, Crash::Process),
            Fault::PowerLoss(_) | Fault::StoreLoss(_) => self.crash(id, Crash::Power),
            Fault::TornWrite(_) => {
                let is_kept = self.config.weakness == Some(Weakness::TornWriteKept);
                self.crash(id, Crash::Torn { is_kept });
                // The write may have been that of a snapshot.
                if let Some(snapshot) = &mut self.machine_mut(id).snapshot {
                    snapshot.bytes = snapshot.bytes[..snapshot.bytes.len() / 2].into();
                }
            }
            Fault::Destroy(_) => {
                self.crash(id, Crash::Power);
                self.machine_mut(id).outage = Some(Outage::Destroyed);
                return Ok(None);
            }
            Fault::Restart(_) => {
                self.start(id)?;
                return Ok(None);
            }
            Fault::Freeze(_) => {
                self.freeze(id);
                return Ok(Some(FaultEnd::Fault(Fault::Thaw(target))));
            }
            Fault::Thaw(_) => {
                self.thaw(id)?;
                return Ok(None);
            }
            Fault::Skew(_, millis) => {
                let now = self.now;
                self.machine_mut(id).clock.skew(now, millis);
                self.tick(id)?;
                return Ok(None);
            }
            Fault::Drift(_, ppm) => {
                let now = self.now;
                self.machine_mut(id).clock.drift(now, ppm);
                self.tick(id)?;
                return Ok(Some(FaultEnd::Fault(Fault::Drift(target, 0))));
            }
            Fault::StallDisk(_) => {
                self.failovers.hit(id, self.now);
                self.machine_mut(id).disk.stall();
                return Ok(Some(FaultEnd::Fault(Fault::ResumeDisk(target))));
            }
            Fault::ResumeDisk(_) => {
                self.machine_mut(id).disk.resume();
                self.sync(id);
                return Ok(None);
            }
            _ => {}
        }
        Ok(restart)
    }

    fn crash(&mut self, id: NodeId, crash: Crash) {
        self.failovers.hit(id, self.now);
        self.failovers.lost(id, self.now);
        let machine = &mut self.machines[usize::from(id.get())];
        let durable = match machine.take_power() {
            Power::Up(node) | Power::Frozen { node, .. } => {
                let mut durable = node.into_durable();
                let damage = machine.disk.crash(&mut durable, crash, &mut self.disk_rng);
                machine.seen.truncate(damage.kept);
                let Damage { unsynced: count, is_torn, .. } = damage;
                if count > 0 {
                    self.coverage.reach(Sometimes::UnsyncedLost);
                    self.trace(Endpoint::Node(id), TraceEvent::Unsynced { count, is_torn });
                }
                self.coverage.reach_if(damage.lost_promise, Sometimes::PromiseLost);
                self.coverage.reach_if(damage.is_torn, Sometimes::TornTailCut);
                self.coverage.reach_if(damage.came_back, Sometimes::RewindUndone);
                durable
            }
            Power::Down(durable) => durable,
        };
        let machine = self.machine_mut(id);
        machine.power = Power::Down(durable);
        machine.wake = None;
        let none_runs = self.machines.iter().all(|one| one.state() == MachineState::Down);
        self.coverage.reach_if(none_runs, Sometimes::NobodyRuns);
    }

    fn freeze(&mut self, id: NodeId) {
        self.failovers.hit(id, self.now);
        let now = self.now;
        let machine = self.machine_mut(id);
        let since = machine.clock.at(now);
        machine.power = match machine.take_power() {
            Power::Up(node) => Power::Frozen { node, since, inbox: [].into(), synced: None },
            other => other,
        };
    }

    /// Wakes a frozen machine. It handles the first input at the time when it froze: the node had
    /// already read its clock, and acts on a time that is long gone.
    fn thaw(&mut self, id: NodeId) -> Result<(), Violation> {
        self.failovers.mended();
        let machine = self.machine_mut(id);
        let (node, since, inbox, synced) = match machine.take_power() {
            Power::Frozen { node, since, inbox, synced } => (node, since, inbox, synced),
            other => {
                machine.power = other;
                return Ok(());
            }
        };
        let led = node.role() == Role::Leader;
        machine.power = Power::Up(node);
        machine.wake = None;
        if let Some(number) = synced {
            self.synced(id, number)?;
        }
        let mut clock = since;
        for input in inbox {
            self.step_at(id, clock, input)?;
            clock = self.clock_of(id);
        }
        self.tick(id)?;
        let leads = self.machine(id).node().is_some_and(|node| node.role() == Role::Leader);
        self.coverage.reach_if(led && !leads, Sometimes::WokeDeposed);
        Ok(())
    }

    fn power_off(&mut self, is_hit: impl Fn(Place) -> bool) {
        self.power_off_servers(&is_hit);
        for id in self.ids() {
            if is_hit(self.machine(id).place) && !self.machine(id).is_destroyed() {
                self.machine_mut(id).outage = Some(Outage::Place);
                if self.machine(id).state() != MachineState::Down {
                    self.crash(id, Crash::Power);
                }
            }
        }
    }

    fn power_on(&mut self, is_hit: impl Fn(Place) -> bool) -> Result<(), Violation> {
        for id in self.ids() {
            let machine = self.machine_mut(id);
            if is_hit(machine.place) && machine.outage == Some(Outage::Place) {
                machine.outage = None;
                self.start(id)?;
            }
        }
        self.power_on_servers(is_hit)
    }

    fn hand_over(&mut self, to: NodeId) -> Result<(), Violation> {
        match self.current_leader() {
            Some(leader) if usize::from(to.get()) < self.machines.len() => {
                self.step(leader, Input::HandOver(to))
            }
            _ => Ok(()),
        }
    }

    fn mend(&mut self) -> Result<(), Violation> {
        self.network.heal();
        self.network.calm();
        self.failovers.mended();
        self.power_on(|_| true)?;
        let nodes = self.ids().into_iter().map(Target::Node);
        for target in nodes.chain(self.server_ids().into_iter().map(Target::Server)) {
            for fault in Fault::mending(target) {
                self.end_fault(FaultEnd::Fault(fault))?;
            }
        }
        for id in self.server_ids() {
            self.administer_balancer(Fault::Undrain(id));
        }
        Ok(())
    }

    pub(super) fn ids(&self) -> Vec<NodeId> {
        self.machines.iter().map(|machine| machine.id).collect()
    }
}

/// Returns the links that a fault hits, and its effect on them.
pub(super) fn link_fault(fault: Fault) -> Option<(LinkSelector, LinkFault)> {
    let one_way = |from, to| Some(LinkSelector::OneWay(endpoint(from)?, endpoint(to)?));
    Some(match fault {
        Fault::Isolate(target) => {
            (LinkSelector::Around([endpoint(target)?].into()), LinkFault::Cut)
        }
        Fault::Partition(group) => {
            (LinkSelector::Around(group.nodes().map(Endpoint::Node).collect()), LinkFault::Cut)
        }
        Fault::Cut(from, to) => (one_way(from, to)?, LinkFault::Cut),
        Fault::Slow(from, to, millis) => (one_way(from, to)?, LinkFault::Slow(millis)),
        Fault::Lossy(from, to, chance) => (one_way(from, to)?, LinkFault::Lossy(chance)),
        Fault::Duplicating(from, to, chance) => {
            (one_way(from, to)?, LinkFault::Duplicating(chance))
        }
        Fault::Reordering(from, to, chance) => (one_way(from, to)?, LinkFault::Reordering(chance)),
        _ => return None,
    })
}

pub(super) fn is_at(fault: Fault, place: Place) -> bool {
    match fault {
        Fault::ZoneOutage(zone) => place.zone == zone,
        Fault::RegionOutage(region) => place.region == region,
        _ => false,
    }
}

pub(super) fn endpoint(target: Target) -> Option<Endpoint> {
    match target {
        Target::Leader => None,
        Target::Node(id) => Some(Endpoint::Node(id)),
        Target::Lease => Some(Endpoint::Lease),
        Target::Client(id) => Some(Endpoint::Client(id)),
        Target::Balancer => Some(Endpoint::Balancer),
        Target::Server(id) => Some(Endpoint::Server(id)),
    }
}
