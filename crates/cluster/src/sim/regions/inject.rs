//! Injecting faults into regions, and ending them.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use super::super::inject::{FaultEnd, endpoint, is_at, link_fault};
use super::super::{Endpoint, Fault, Sometimes, Target, TraceEvent, Violation};
use super::{RegionSimEvent, Regions, SitePower};
use crate::NodeId;

impl Regions {
    /// Injects a fault, or mends one. With `millis`, the fault ends after that time, if it can end.
    /// The leader is the first region's site. A fault that does not apply does nothing: regions
    /// have no handover, and no site can be destroyed, since only it has its latest changes.
    ///
    /// # Errors
    ///
    /// Returns a promise that was broken before.
    pub fn inject(&mut self, fault: Fault, millis: Option<i64>) -> Result<(), Violation> {
        if let Some(violation) = &self.violation {
            return Err(violation.clone());
        }
        let first = self.machines[0].id;
        let fault = fault.resolved(|target| match target {
            Target::Leader => Target::Node(first),
            other => other,
        });
        if self.is_possible(fault) {
            self.trace(node(fault), TraceEvent::Fault(fault));
            self.faults += 1;
            if let (Some(fault_end), Some(millis)) = (self.apply_fault(fault), millis) {
                self.event_queue
                    .add(self.now.plus_millis(millis), RegionSimEvent::FaultEnd(fault_end));
            }
        }
        Ok(())
    }

    pub(super) fn end_fault(&mut self, fault_end: FaultEnd) {
        match fault_end {
            FaultEnd::Fault(fault) if self.is_possible(fault) => {
                self.trace(node(fault), TraceEvent::Fault(fault));
                self.apply_fault(fault);
            }
            FaultEnd::Fault(_) => {}
            FaultEnd::Condition(condition, fault) => {
                if self.network.end(condition) {
                    self.trace(node(fault), TraceEvent::Ended(fault));
                }
            }
            FaultEnd::Power(fault) => {
                self.trace(None, TraceEvent::Ended(fault));
                for id in self.ids() {
                    if is_at(fault, self.machine(id).place) {
                        self.start(id);
                    }
                }
            }
        }
    }

    fn is_possible(&self, fault: Fault) -> bool {
        let is_of_servers = |(from, to): (Target, Target)| {
            [from, to].iter().any(|end| matches!(end, Target::Server(_) | Target::Balancer))
        };
        if fault.ends().is_some_and(is_of_servers) {
            return false;
        }
        if let Fault::HandOver(_)
        | Fault::Destroy(_)
        | Fault::Drain(_)
        | Fault::Undrain(_)
        | Fault::Weigh(..) = fault
        {
            return false;
        }
        let Some(target) = fault.target() else { return true };
        let Target::Node(id) = target else { return false };
        let Some(machine) = self.machines.get(usize::from(id.get())) else { return false };
        match (fault, &machine.power) {
            (Fault::Restart(_), power) => matches!(power, SitePower::Down),
            (Fault::Freeze(_), power) => matches!(power, SitePower::Up(_)),
            (Fault::Thaw(_), power) => matches!(power, SitePower::Frozen { .. }),
            (Fault::StallDisk(_), _) => !machine.is_stalled,
            (Fault::ResumeDisk(_), _) => machine.is_stalled,
            (Fault::Isolate(_) | Fault::Skew(..) | Fault::Drift(..), _) => true,
            (_, power) => !matches!(power, SitePower::Down),
        }
    }

    fn apply_fault(&mut self, fault: Fault) -> Option<FaultEnd> {
        if let Some((which, link_fault)) = link_fault(fault) {
            return Some(FaultEnd::Condition(self.network.begin(which, link_fault), fault));
        }
        if let Some(target @ Target::Node(id)) = fault.target() {
            return self.apply_node_fault(id, target, fault);
        }
        match fault {
            Fault::ZoneOutage(_) | Fault::RegionOutage(_) => {
                for id in self.ids() {
                    if is_at(fault, self.machine(id).place) {
                        self.crash(id);
                    }
                }
                return Some(FaultEnd::Power(fault));
            }
            Fault::Heal => self.network.heal(),
            Fault::Calm => self.network.calm(),
            Fault::Mend => {
                self.network.heal();
                self.network.calm();
                for target in self.ids().into_iter().map(Target::Node) {
                    for fault in Fault::mending(target) {
                        self.end_fault(FaultEnd::Fault(fault));
                    }
                }
            }
            _ => {}
        }
        None
    }

    fn apply_node_fault(&mut self, id: NodeId, target: Target, fault: Fault) -> Option<FaultEnd> {
        let now = self.now;
        let ends_with = |fault| Some(FaultEnd::Fault(fault));
        match fault {
            Fault::Restart(_) => {
                self.start(id);
                None
            }
            Fault::Freeze(_) => {
                let machine = self.machine_mut(id);
                let since = machine.clock.at(now);
                machine.power = match core::mem::replace(&mut machine.power, SitePower::Down) {
                    SitePower::Up(site) => SitePower::Frozen { site, since, inbox: Vec::new() },
                    other => other,
                };
                ends_with(Fault::Thaw(target))
            }
            Fault::Thaw(_) => {
                self.thaw(id);
                None
            }
            Fault::Skew(_, millis) => {
                self.machine_mut(id).clock.skew(now, millis);
                self.step(id, super::SiteInput::Tick);
                None
            }
            Fault::Drift(_, ppm) => {
                self.machine_mut(id).clock.drift(now, ppm);
                self.step(id, super::SiteInput::Tick);
                ends_with(Fault::Drift(target, 0))
            }
            Fault::StallDisk(_) => {
                self.machine_mut(id).is_stalled = true;
                ends_with(Fault::ResumeDisk(target))
            }
            Fault::ResumeDisk(_) => {
                self.machine_mut(id).is_stalled = false;
                self.sync(id);
                None
            }
            // All crashes are the same here: only what was synced is left.
            _ => {
                self.crash(id);
                ends_with(Fault::Restart(target))
            }
        }
    }

    fn crash(&mut self, id: NodeId) {
        let machine = self.machine_mut(id);
        let known = machine.site().map_or(0, |site| site.log().len());
        let lost = known.saturating_sub(machine.disk.len()) as u64;
        machine.power = SitePower::Down;
        machine.waiting = VecDeque::new();
        machine.sync = None;
        machine.wake = None;
        if 0 < lost {
            self.coverage.reach(Sometimes::UnsyncedLost);
            self.trace(id, TraceEvent::Unsynced { count: lost, is_torn: false });
        }
    }

    /// Wakes a frozen machine. It handles the first input at the time when it froze.
    fn thaw(&mut self, id: NodeId) {
        let machine = self.machine_mut(id);
        let power = core::mem::replace(&mut machine.power, SitePower::Down);
        let SitePower::Frozen { site, since, inbox } = power else {
            machine.power = power;
            return;
        };
        machine.power = SitePower::Up(site);
        machine.wake = None;
        let mut clock = since;
        for input in inbox {
            self.step_at(id, clock, input);
            clock = self.machine(id).clock.at(self.now);
        }
        self.step(id, super::SiteInput::Tick);
    }
}

fn node(fault: Fault) -> Option<NodeId> {
    match fault.target().and_then(endpoint)? {
        Endpoint::Node(id) => Some(id),
        _ => None,
    }
}
