//! Simulated regions with a log each: both sides of a partition take writes, and agree afterwards.
//!
//! The [`Site`]s are a model. Real regions share their hybrid times and their rules for conflicts.
//!
//! Every change is checked against the promises of the regions: a number names one change, and
//! causes come before effects. Once all regions reach each other, they show the same, no confirmed
//! change is lost, and every overruled one is listed in a conflict.
//!
//! The first region's site is node `A`, and so on. The rows have five fields ([`policy`]):
//!
//! | field | what is written | of two at once |
//! |---|---|---|
//! | `note` | a text | the last writer wins |
//! | `stock` | a number that is added | both count |
//! | `tags` | a member, or one to take out after `-` | both count |
//! | `bid` | a number | the highest is kept |
//! | `price` | a number | a person decides |

mod checker;
mod inject;
mod workload;

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use everview_core::{Engine, Epoch, Position, Rng, Timestamp};

use super::clock::SimClock;
use super::event_queue::EventQueue;
use super::inject::FaultEnd;
use super::model::exchange::{Site, SiteConfig, SiteInput, SiteMessage, SiteOutput};
use super::network::Network;
use super::{
    Coverage, Edits, Endpoint, LinkStatus, MachineState, SimConfig, Sometimes, TraceEvent,
    TraceLine, Violation, Weakness,
};
use crate::clock::{Causality, Region, Stamp, VersionVector};
use crate::conflict::{Change, Outcome};
use crate::{BrokenRule, NodeId, Place};
use checker::RegionsChecker;
use workload::RandomWrites;

pub use workload::{deed, policy};

/// The shortest and the longest time of a sync, in milliseconds.
const SYNC_MS: (u64, u64) = (1, 4);

/// A change that took longer than this was held up by more than a slow link, in milliseconds.
const PARTED_MS: i64 = 1_000;

/// The maximum number of trace lines that are kept until they are read.
const MAX_TRACE_LINES: usize = 10_000;

/// Simulated regions with a log each.
pub struct Regions {
    config: SimConfig,
    now: Timestamp,
    event_queue: EventQueue<RegionSimEvent>,
    machines: Vec<SiteMachine>,
    network: Network,
    rng: Rng,
    work: RandomWrites,
    checker: RegionsChecker,
    coverage: Coverage,
    faults: u64,
    trace: VecDeque<TraceLine>,
    violation: Option<Violation>,
}

#[derive(Debug)]
enum RegionSimEvent {
    Wake(NodeId),
    Edit,
    Synced(NodeId, u64),
    FaultEnd(FaultEnd),
    Delivery { from: NodeId, to: NodeId, message: SiteMessage },
}

struct SiteMachine {
    id: NodeId,
    region: Region,
    place: Place,
    clock: SimClock,
    power: SitePower,
    /// The part of the log that is on disk.
    disk: Vec<Arc<Change>>,
    /// Outputs that wait until this length of the log is synced.
    waiting: VecDeque<(usize, SiteOutput)>,
    /// The number of the running sync.
    sync: Option<u64>,
    syncs: u64,
    is_stalled: bool,
    wake: Option<Timestamp>,
    views: Engine,
    /// All changes that it ever had, even if a crash took them.
    known_once: VersionVector,
}

enum SitePower {
    Up(Site),
    Frozen { site: Site, since: Timestamp, inbox: Vec<SiteInput> },
    Down,
}

/// The status of a region.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RegionStatus {
    /// The node that is the region's site.
    pub id: NodeId,
    /// The region.
    pub region: Region,
    /// Whether its machine is running.
    pub state: MachineState,
    /// The time that its clock shows.
    pub clock: Timestamp,
    /// The number of its changes; for a site that is down, of those on disk.
    pub changes: usize,
    /// The number of the last known change of each region.
    pub seen: VersionVector,
    /// The number of changes that wait for their causes.
    pub held_back: usize,
    /// The digest of its views.
    pub digest: String,
    /// The links to the other regions, in order.
    pub links: Vec<LinkStatus>,
}

impl Regions {
    /// Creates regions that are about to start, one at each place, numbered from 1. A place decides
    /// only how long messages take and which outages hit the region.
    ///
    /// # Panics
    ///
    /// Panics if there are no places, or more than 26.
    pub fn new(config: SimConfig, edits: Option<Edits>) -> Self {
        assert!((1..=26).contains(&config.places.len()), "there are 1 to 26 regions");
        let mut rng = Rng::new(config.seed);
        let ids = (0..=u8::MAX).map(NodeId::new);
        let machines: Vec<_> = ids
            .zip(&config.places)
            .map(|(id, &place)| SiteMachine::new(id, place, config.start))
            .collect();
        let places = config.places.iter().map(|place| place.region.get()).collect();
        let mut regions = Self {
            now: config.start,
            event_queue: EventQueue::default(),
            network: Network::new(
                config.network,
                places,
                config.clients,
                Vec::new(),
                rng.next_u64(),
            ),
            work: RandomWrites::new(edits, rng.fork()),
            rng,
            checker: RegionsChecker::default(),
            coverage: Coverage::default(),
            faults: 0,
            trace: VecDeque::new(),
            violation: None,
            machines,
            config,
        };
        for id in regions.ids() {
            regions.start(id);
        }
        regions.plan_edit();
        regions
    }

    /// Runs the simulation until `to`.
    ///
    /// # Errors
    ///
    /// Returns the first broken promise, now and on every later call. The simulation stops there.
    pub fn advance(&mut self, to: Timestamp) -> Result<(), Violation> {
        while self.violation.is_none()
            && let Some((at, sim_event)) = self.event_queue.take(to)
        {
            self.now = self.now.max(at);
            self.happen(sim_event);
        }
        if let Some(violation) = &self.violation {
            return Err(violation.clone());
        }
        self.now = self.now.max(to);
        Ok(())
    }

    /// Returns the current time.
    pub const fn now(&self) -> Timestamp {
        self.now
    }

    /// Returns the time at which the simulation started.
    pub const fn start_time(&self) -> Timestamp {
        self.config.start
    }

    /// Returns the states that were reached, of those that a swarm must reach.
    pub const fn coverage(&self) -> Coverage {
        self.coverage
    }

    /// Returns the number of faults so far.
    pub const fn faults(&self) -> u64 {
        self.faults
    }

    /// Returns the number of confirmed changes.
    pub fn confirmed(&self) -> u64 {
        self.checker.confirmed()
    }

    /// Writes to a field of a row. Returns false if the region is not running or the field cannot
    /// take the value.
    pub fn edit(&mut self, node: NodeId, row: &str, field: &str, value: &str) -> bool {
        let Some(deed) = deed(field, value) else { return false };
        let data = workload::data(field, value);
        self.take_write(node, SiteInput::Write { row: row.into(), deed, data })
    }

    /// Makes an overruled change again. `number` counts the changes of the region that made it
    /// first. Returns false if the site is not running or does not know the change.
    pub fn restore(&mut self, node: NodeId, region: Region, number: u64) -> bool {
        let Some(stamp) = self.stamp(node, region, number) else { return false };
        let is_taken = self.take_write(node, SiteInput::Restore { stamp });
        self.coverage.reach_if(is_taken, Sometimes::Restored);
        is_taken
    }

    /// Returns the stamp of a change, if the site is running and knows it.
    pub fn stamp(&self, node: NodeId, region: Region, number: u64) -> Option<Stamp> {
        let mut stamps = self.site(node)?.log().iter().map(|change| change.stamp);
        stamps.find(|stamp| (stamp.region, stamp.number) == (region, number))
    }

    /// Returns the status of each region.
    pub fn status(&self) -> Vec<RegionStatus> {
        let links = |from: &SiteMachine| {
            let others = self.machines.iter().filter(|one| one.id != from.id);
            others.map(|to| self.network.status(from.id, to.id)).collect()
        };
        let status = |machine: &SiteMachine| RegionStatus {
            id: machine.id,
            region: machine.region,
            state: machine.state(),
            clock: machine.clock.at(self.now),
            changes: machine.log().len(),
            seen: machine.seen(),
            held_back: machine.site().map_or(0, Site::held_back),
            digest: alloc::format!("{}", machine.views.digest()),
            links: links(machine),
        };
        self.machines.iter().map(status).collect()
    }

    /// Returns the site of a region, unless its machine is down.
    pub fn site(&self, node: NodeId) -> Option<&Site> {
        self.machines.get(usize::from(node.get()))?.site()
    }

    /// Checks that all regions have and show the same, and that nothing is lost. Call it some time
    /// after all faults were mended.
    ///
    /// # Errors
    ///
    /// Returns the broken promise.
    pub fn check_settled(&mut self) -> Result<(), Violation> {
        let sites = self.machines.iter().filter_map(|machine| {
            let site = machine.site()?;
            Some((machine.id, site, machine.views.digest()))
        });
        self.checker.settled(&sites.collect::<Vec<_>>(), workload::views)?;
        let Some(site) = self.machines.iter().find_map(SiteMachine::site) else { return Ok(()) };
        let resolved = site.rows().filter_map(|row| site.resolved(row));
        for conflict in resolved.flat_map(|row| row.conflicts) {
            let state = if conflict.outcome == Outcome::Open {
                Sometimes::ConflictOpen
            } else {
                Sometimes::ConflictDecided
            };
            self.coverage.reach(state);
        }
        Ok(())
    }

    /// Returns what happened since the last call, at most the latest 10,000 lines.
    pub fn drain_trace(&mut self) -> impl Iterator<Item = TraceLine> {
        self.trace.drain(..)
    }

    fn happen(&mut self, sim_event: RegionSimEvent) {
        match sim_event {
            RegionSimEvent::Wake(id) => {
                let now = self.now;
                if self.machine_mut(id).wake.take_if(|wake| *wake <= now).is_some() {
                    self.step(id, SiteInput::Tick);
                }
            }
            RegionSimEvent::Edit => {
                let regions = self.machines.len();
                let (place, input) = self.work.edit(regions);
                self.take_write(self.machines[place].id, input);
                self.maybe_restore();
                self.plan_edit();
            }
            RegionSimEvent::Synced(id, number) => self.synced(id, number),
            RegionSimEvent::FaultEnd(fault_end) => self.end_fault(fault_end),
            RegionSimEvent::Delivery { from, to, message } => {
                let from = self.machines[usize::from(from.get())].region;
                self.step(to, SiteInput::Message { from, message });
            }
        }
    }

    /// Gives a write to a region. Returns true if the region accepts it.
    fn take_write(&mut self, id: NodeId, input: SiteInput) -> bool {
        let machine = self.machines.get(usize::from(id.get()));
        let Some(SitePower::Up(site)) = machine.map(|machine| &machine.power) else { return false };
        let before = site.log().len();
        self.step(id, input);
        self.site(id).is_some_and(|site| before < site.log().len())
    }

    /// Makes an overruled change again once in a while.
    fn maybe_restore(&mut self) {
        if !self.work.wants_restore() {
            return;
        }
        let Some((id, site)) = self.machines.iter().find_map(|one| Some((one.id, one.site()?)))
        else {
            return;
        };
        let conflicts =
            site.rows().filter_map(|row| site.resolved(row)).flat_map(|row| row.conflicts);
        let overruled = conflicts
            .filter_map(|conflict| conflict.overruled().next().map(|version| version.change.stamp))
            .last();
        if let Some(stamp) = overruled {
            self.restore(id, stamp.region, stamp.number);
        }
    }

    fn plan_edit(&mut self) {
        let start = self.config.start;
        if let Some(passed) = self.work.next() {
            self.event_queue.add(start.plus_millis(passed.millis()), RegionSimEvent::Edit);
        }
    }

    /// Gives a site an input. A frozen machine handles it later, one that is down never.
    fn step(&mut self, id: NodeId, input: SiteInput) {
        let clock = self.machine(id).clock.at(self.now);
        self.step_at(id, clock, input);
    }

    fn step_at(&mut self, id: NodeId, at: Timestamp, input: SiteInput) {
        let machine = &mut self.machines[usize::from(id.get())];
        let site = match &mut machine.power {
            SitePower::Up(site) => site,
            SitePower::Frozen { inbox, .. } => return inbox.push(input),
            SitePower::Down => return,
        };
        let mut outputs = Vec::new();
        site.step(at, input, &mut outputs);
        let length = site.log().len();
        let held_back = site.held_back();
        self.coverage.reach_if(0 < held_back, Sometimes::HeldBack);
        let is_hasty = self.config.weakness == Some(Weakness::AckBeforeSync);
        let folded = self.machine(id).views.head().get();
        let mut head = folded;
        let mut keep = folded;
        for output in outputs {
            match output {
                SiteOutput::WaitUntil(at) => self.wake(id, at),
                SiteOutput::Merged { change, following } => {
                    keep = keep.min(head.saturating_sub(following as u64));
                    head += 1;
                    self.merged(id, &change, following);
                }
                output if is_hasty => self.release(id, output),
                output => self.machine_mut(id).waiting.push_back((length, output)),
            }
        }
        if folded < head {
            self.machine_mut(id).fold(keep);
        }
        self.sync(id);
    }

    fn merged(&mut self, id: NodeId, change: &Arc<Change>, following: usize) {
        if let Err(violation) = self.checker.taken(id, change) {
            self.violation.get_or_insert(violation);
        }
        let machine = self.machine(id);
        let is_own = change.stamp.region == machine.region;
        let is_again = machine.known_once.has_seen(&change.stamp);
        self.coverage.reach_if(0 < following, Sometimes::MergedLate);
        self.coverage.reach_if(is_again && !is_own, Sometimes::LearnedAgain);
        let stamp = change.stamp;
        self.machine_mut(id).known_once.see(stamp.region, stamp.number);
        if !is_own {
            self.note_rejoined(id, change);
            self.trace(id, TraceEvent::Merged { stamp, following });
        }
    }

    /// Records if a site learns late of a change that was concurrent with its own.
    fn note_rejoined(&mut self, id: NodeId, change: &Change) {
        let machine = self.machine(id);
        let is_late = PARTED_MS < self.now.millis_since(change.stamp.time.wall);
        let is_own = |own: &&Arc<Change>| own.stamp.region == machine.region;
        let own = machine.site().and_then(|site| site.log().iter().rev().find(is_own));
        let both_wrote = own.is_some_and(|own| own.compare(change) == Causality::Concurrent);
        self.coverage.reach_if(is_late && both_wrote, Sometimes::Rejoined);
    }

    /// Carries out an output that had to wait until the log was on disk.
    fn release(&mut self, id: NodeId, output: SiteOutput) {
        match output {
            SiteOutput::Send { to, message } => {
                let Some(to) = self.machines.iter().find(|one| one.region == to) else { return };
                let from = id;
                let to = to.id;
                let ends = (Endpoint::Node(from), Endpoint::Node(to));
                let (first, again) = self.network.arrivals(self.now, ends.0, ends.1);
                for at in [first, again].into_iter().flatten() {
                    let message = message.clone();
                    self.event_queue.add(at, RegionSimEvent::Delivery { from, to, message });
                }
            }
            SiteOutput::Made(change) => {
                if let Err(violation) = self.checker.confirm(id, &change) {
                    self.violation.get_or_insert(violation);
                }
                let stamp = change.stamp;
                let row = change.event.subject.clone();
                self.trace(id, TraceEvent::Made { stamp, row });
            }
            SiteOutput::Merged { .. } | SiteOutput::WaitUntil(_) => {}
        }
    }

    /// Begins a sync if there is something to sync and the disk is free.
    fn sync(&mut self, id: NodeId) {
        let (least, most) = SYNC_MS;
        let micros = self.rng.between(least * 1_000, most * 1_000);
        let now = self.now;
        let machine = self.machine_mut(id);
        if machine.is_stalled || machine.sync.is_some() || machine.waiting.is_empty() {
            return;
        }
        machine.syncs += 1;
        let number = machine.syncs;
        machine.sync = Some(number);
        let at = Timestamp::from_micros(now.micros().saturating_add_unsigned(micros));
        self.event_queue.add(at, RegionSimEvent::Synced(id, number));
    }

    fn synced(&mut self, id: NodeId, number: u64) {
        let machine = self.machine_mut(id);
        if machine.sync != Some(number) {
            return;
        }
        machine.sync = None;
        // A frozen machine sends nothing. It syncs again when it continues.
        let SitePower::Up(site) = &machine.power else { return };
        if machine.is_stalled {
            return;
        }
        machine.disk = site.log().to_vec();
        let length = machine.disk.len();
        while let Some((_, output)) =
            self.machine_mut(id).waiting.pop_front_if(|(at, _)| *at <= length)
        {
            self.release(id, output);
        }
        self.sync(id);
    }

    fn start(&mut self, id: NodeId) {
        let peers = self.machines.iter().filter(|one| one.id != id).map(|one| one.region).collect();
        let machine = &mut self.machines[usize::from(id.get())];
        if !matches!(machine.power, SitePower::Down) {
            return;
        }
        let config = SiteConfig {
            every_ms: self.config.timing.heartbeat_ms,
            batch: self.config.batch,
            weakness: BrokenRule(self.config.weakness),
            ..SiteConfig::new(machine.region, peers, policy())
        };
        // The log was checked before it was written.
        let Ok(site) = Site::new(config, machine.disk.clone()) else { return };
        machine.views = workload::views();
        machine.power = SitePower::Up(site);
        machine.fold(0);
        self.checker.restarted(id, &self.machines[usize::from(id.get())].disk);
        self.step(id, SiteInput::Tick);
    }

    fn wake(&mut self, id: NodeId, shown: Timestamp) {
        let at = self.machine(id).clock.when(shown).max(self.now);
        let machine = self.machine_mut(id);
        if machine.wake.is_none_or(|wake| at < wake) {
            machine.wake = Some(at);
            self.event_queue.add(at, RegionSimEvent::Wake(id));
        }
    }

    fn trace(&mut self, who: impl Into<Option<NodeId>>, event: TraceEvent) {
        if self.trace.len() == MAX_TRACE_LINES {
            self.trace.pop_front();
        }
        let who = who.into().map(Endpoint::Node);
        self.trace.push_back(TraceLine { at: self.now, who, event });
    }

    fn ids(&self) -> Vec<NodeId> {
        self.machines.iter().map(|machine| machine.id).collect()
    }

    fn machine(&self, id: NodeId) -> &SiteMachine {
        &self.machines[usize::from(id.get())]
    }

    fn machine_mut(&mut self, id: NodeId) -> &mut SiteMachine {
        &mut self.machines[usize::from(id.get())]
    }
}

impl SiteMachine {
    fn new(id: NodeId, place: Place, now: Timestamp) -> Self {
        Self {
            id,
            region: Region::new(id.get() + 1),
            place,
            clock: SimClock::right(now),
            power: SitePower::Down,
            disk: Vec::new(),
            waiting: VecDeque::new(),
            sync: None,
            syncs: 0,
            is_stalled: false,
            wake: None,
            views: workload::views(),
            known_once: VersionVector::new(),
        }
    }

    const fn state(&self) -> MachineState {
        match self.power {
            SitePower::Up(_) => MachineState::Up,
            SitePower::Frozen { .. } => MachineState::Frozen,
            SitePower::Down => MachineState::Down,
        }
    }

    /// Returns its log, or the one on disk if it is down.
    fn log(&self) -> &[Arc<Change>] {
        self.site().map_or(&self.disk, Site::log)
    }

    fn seen(&self) -> VersionVector {
        let of_disk = || {
            let mut seen = VersionVector::new();
            self.disk.iter().for_each(|one| seen.see(one.stamp.region, one.stamp.number));
            seen
        };
        self.site().map_or_else(of_disk, |site| site.seen().clone())
    }

    const fn site(&self) -> Option<&Site> {
        match &self.power {
            SitePower::Up(site) | SitePower::Frozen { site, .. } => Some(site),
            SitePower::Down => None,
        }
    }

    /// Rewinds its views to the first `keep` events and folds the rest of the merged log.
    fn fold(&mut self, keep: u64) {
        let (SitePower::Up(site) | SitePower::Frozen { site, .. }) = &self.power else { return };
        self.views.rewind(Position::new(keep));
        // A refused event changes the digest, which the checker notices.
        for change in site.merged().skip(usize::try_from(keep).unwrap_or(usize::MAX)) {
            drop(self.views.append(Epoch::default(), &change.event));
        }
    }
}

impl core::fmt::Debug for Regions {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Regions").field("status", &self.status()).finish_non_exhaustive()
    }
}
