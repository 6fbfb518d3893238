//! A deterministic discrete-event simulator of a cluster: nodes, disks, links, a lease register and
//! clients, on a simulated clock.
//!
//! A [`Simulation`] takes one event at a time from its queue, gives it to a node, a server or a
//! client, and schedules their outputs. A [`Workload`] supplies the commands, and [`Fault`]s break
//! machines, disks, clocks and links. A [`Script`] describes a whole run as text, and [`swarm`]
//! generates scripts from seeds. Regions with a log each have their own simulator, [`regions`].
//!
//! # From a failover to a view
//!
//! The leader stops renewing its lease. Another node gets the lease with a higher epoch, adopts the
//! most advanced log of a quorum (the longest of the latest term), and begins a lineage. The
//! client's follower sends its cursor to that node. The response is to continue, to rewind to where
//! the histories part, or to start from a snapshot. The client's engine does so, and replays.
//!
//! # Invariants
//!
//! - The same seed, workload and faults give the same transcript, byte for byte, on every platform.
//!   Nothing reads a real clock, and simultaneous events run in the order of scheduling.
//! - The promises of the cluster are checked at every step, and a broken one stops the simulation
//!   with a [`Violation`]. A [`Weakness`] breaks a rule on purpose, to show that the checks notice.
//!
//! # Limits
//!
//! The simulated nodes model a replicating database. A real node shares only their lease, timing,
//! history and conflict rules, and a real client their follower. A real node leaves replication to
//! `JetStream` or `PostgreSQL`, so the simulator and the model checker prove nothing about it. The
//! tests in `tests/cluster` break real nodes.

pub mod bank;
mod checker;
mod client;
mod clock;
mod coverage;
mod disk;
mod event_queue;
mod failovers;
mod fault;
mod idle_skip;
mod inject;
mod load_balancer;
mod machine;
mod main_loop;
pub(crate) mod model;
mod network;
mod observe;
pub mod regions;
pub mod resumes;
mod script;
mod servers;
mod service;
mod snapshots;
mod status;
pub mod swarm;
mod trace;

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::vec::Vec;

use everview_core::command::{Command, CommandBus};
use everview_core::{Log, Position, Rng, Timestamp};

use crate::{
    BrokenRule, ClientId, FollowerConfig, FollowerOutput, LeaseReply, LeaseRequest, MemoryRegister,
    NodeId, PeerMessage, Place, Replication, Request, Response, Serve, Server, ServerId, Snapshot,
    Ticket, Timing,
};
use checker::InvariantChecker;
use client::{OutcomeReceiver, SimClient};
use event_queue::EventQueue;
use failovers::Failovers;
use inject::FaultEnd;
use load_balancer::SimBalancer;
use machine::Machine;
use network::Network;
use servers::Host;
use snapshots::Snapshots;

pub use crate::broken_rule::Weakness;
pub use checker::Violation;
pub use client::Decided;
pub use coverage::{Coverage, Sometimes};
pub use failovers::{Failover, Phase};
pub use fault::{Fault, Group, Target};
pub use load_balancer::Balance;
pub use machine::MachineState;
pub use network::{Endpoint, LinkStatus, NetworkConfig};
pub use script::{Action, Edits, Payments, Script, ScriptError, ScriptProblem, Step, Work};
pub use service::Service;
pub use status::{FollowerStatus, NodeStatus, PeerStatus, ServerStatus, Status};
pub use trace::{TraceEvent, TraceLine};

/// The settings of a simulation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SimConfig {
    /// The seed of all randomness.
    pub seed: u64,
    /// The time at which it starts.
    pub start: Timestamp,
    /// The place of each node.
    pub places: Vec<Place>,
    /// The place of each server. With servers, clients send their commands to a balancer, without
    /// them to the leader. Clients always follow the nodes.
    pub servers: Vec<Place>,
    /// The way in which commands are spread over the servers.
    pub balance: Balance,
    /// The number of clients, at least 1. The first one also sends the commands of
    /// [`Simulation::submit`].
    pub clients: usize,
    /// The intervals and timeouts.
    pub timing: Timing,
    /// The behaviour of the links.
    pub network: NetworkConfig,
    /// The nodes that must have an event before it is acknowledged.
    pub replication: Replication,
    /// The events that clients are sent.
    pub serve: Serve,
    /// The number of latest events that nodes send clients at least. A snapshot is made each time
    /// the log has grown by this number, for clients that lack more. `None` sends all events.
    pub retain: Option<u64>,
    /// The maximum number of events in one message; at least 1.
    pub batch: usize,
    /// Whether time is skipped in which there are only heartbeats. A simulated year then costs only
    /// what happens in it. With servers, nothing is skipped.
    pub skips_idle: bool,
    /// A rule that nodes and followers break, so that tests can show that it is needed.
    pub weakness: Option<Weakness>,
}

impl Default for SimConfig {
    /// Three nodes in three zones.
    fn default() -> Self {
        Self {
            seed: 0,
            start: Timestamp::default(),
            places: [1, 2, 3].map(|zone| Place::new(1, zone)).into(),
            servers: Vec::new(),
            balance: Balance::default(),
            clients: 1,
            timing: Timing::default(),
            network: NetworkConfig::default(),
            replication: Replication::default(),
            serve: Serve::default(),
            retain: None,
            batch: 64,
            skips_idle: false,
            weakness: None,
        }
    }
}

/// A source of commands.
pub trait Workload {
    /// Returns the next command and the time to send it, at least `now`, or `None` at the end.
    fn next(&mut self, now: Timestamp) -> Option<(Timestamp, Command)>;
}

impl<F: FnMut(Timestamp) -> Option<(Timestamp, Command)>> Workload for F {
    fn next(&mut self, now: Timestamp) -> Option<(Timestamp, Command)> {
        self(now)
    }
}

/// A simulated cluster with its clients.
pub struct Simulation {
    config: SimConfig,
    now: Timestamp,
    event_queue: EventQueue,
    machines: Vec<Machine>,
    register: MemoryRegister,
    network: Network,
    disk_rng: Rng,
    clients: Vec<SimClient>,
    hosts: Vec<Host>,
    load_balancer: Option<SimBalancer>,
    /// The number of commands that the workload has sent.
    arrived: usize,
    workload: Box<dyn Workload>,
    new_bus: Box<dyn Fn() -> CommandBus>,
    checker: InvariantChecker,
    failovers: Failovers,
    snapshots: Snapshots,
    coverage: Coverage,
    /// The number of faults so far.
    faults: u64,
    /// When something other than a heartbeat last happened.
    last_activity: Timestamp,
    trace: VecDeque<TraceLine>,
    violation: Option<Violation>,
}

#[derive(Debug)]
enum SimEvent {
    Start(NodeId),
    Wake(NodeId),
    WakeClient(ClientId),
    StartServer(ServerId),
    WakeServer(ServerId),
    /// The balancer checks the servers' health.
    Probe,
    Arrival(Command),
    Synced(NodeId, u64),
    Snapshot(NodeId),
    Restored(ClientId, Snapshot),
    FaultEnd(FaultEnd),
    Delivery {
        from: Endpoint,
        to: Endpoint,
        packet: Packet,
    },
}

/// A message on a link.
#[derive(Debug, Clone)]
enum Packet {
    Peer(PeerMessage),
    Ask(LeaseRequest),
    Lease(LeaseReply),
    Request(Request),
    Response(Response),
    /// A health check, or the answer to it.
    Probe(u64),
}

impl Simulation {
    /// Creates a cluster that is about to start. `workload` gives the commands, and `new_bus` the
    /// command bus for each start of a node.
    ///
    /// # Panics
    ///
    /// Panics if there are no places or no clients, or more than 256 places or servers.
    pub fn new(
        config: SimConfig,
        workload: impl Workload + 'static,
        new_bus: impl Fn() -> CommandBus + 'static,
    ) -> Self {
        let mut rng = Rng::new(config.seed);
        let ids = (0..=u8::MAX).map(NodeId::new);
        let machine = |(id, &place)| Machine::new(id, place, config.start);
        let machines: Vec<_> = ids.zip(&config.places).map(machine).collect();
        assert_eq!(machines.len(), config.places.len(), "there are at most 256 nodes");
        assert!(!machines.is_empty() && config.clients > 0, "there must be a node and a client");
        let nodes: Vec<_> = machines.iter().map(|machine| machine.id).collect();
        let clients = (0..).map(ClientId).take(config.clients).map(|id| {
            let follower = FollowerConfig {
                timing: config.timing,
                weakness: BrokenRule(config.weakness),
                ..FollowerConfig::new(nodes.clone(), rng.next_u64())
            };
            SimClient::new(id, follower, config.start, !config.servers.is_empty())
        });
        let clients: Vec<_> = clients.collect();
        let regions = |places: &[Place]| places.iter().map(|place| place.region.get()).collect();
        let of_nodes = regions(&config.places);
        let of_servers = regions(&config.servers);
        let host = |(id, &place)| Host::new(id, place);
        let hosts: Vec<_> =
            (0..=u8::MAX).map(ServerId::new).zip(&config.servers).map(host).collect();
        assert_eq!(hosts.len(), config.servers.len(), "there are at most 256 servers");
        let servers: Vec<_> = hosts.iter().map(|host| host.id).collect();
        let load_balancer = (!hosts.is_empty()).then(|| SimBalancer::new(config.balance, &servers));
        let followers = config.clients + hosts.len();
        let mut simulation = Self {
            now: config.start,
            event_queue: EventQueue::default(),
            register: MemoryRegister::default(),
            network: Network::new(
                config.network,
                of_nodes,
                config.clients,
                of_servers,
                rng.next_u64(),
            ),
            disk_rng: rng.fork(),
            clients,
            hosts,
            load_balancer,
            arrived: 0,
            workload: Box::new(workload),
            new_bus: Box::new(new_bus),
            checker: InvariantChecker::new(config.serve, config.replication, followers),
            failovers: Failovers::default(),
            snapshots: Snapshots::default(),
            coverage: Coverage::default(),
            faults: 0,
            last_activity: config.start,
            trace: VecDeque::new(),
            violation: None,
            machines,
            config,
        };
        simulation.plan_starts();
        simulation
    }

    fn plan_starts(&mut self) {
        for id in self.ids() {
            self.plan(self.now, SimEvent::Start(id));
        }
        for client in (0..).map(ClientId).take(self.clients.len()) {
            self.wake_client(client, self.now);
        }
        for id in self.server_ids() {
            self.plan(self.now, SimEvent::StartServer(id));
        }
        if self.load_balancer.is_some() {
            self.plan(self.now, SimEvent::Probe);
        }
        self.plan_arrival();
    }

    /// Runs the simulation until `to`.
    ///
    /// # Errors
    ///
    /// Returns the first broken promise, now and on every later call. The simulation stops there.
    pub fn advance(&mut self, to: Timestamp) -> Result<(), Violation> {
        while self.violation.is_none()
            && let Some((at, sim_event)) = self.next_sim_event(to)
        {
            self.now = self.now.max(at);
            let happened = self.happen(sim_event);
            self.violation = happened.err();
        }
        if let Some(violation) = &self.violation {
            return Err(violation.clone());
        }
        self.now = self.now.max(to);
        Ok(())
    }

    fn next_sim_event(&mut self, to: Timestamp) -> Option<(Timestamp, SimEvent)> {
        if self.config.skips_idle {
            self.skip_idle_time(to);
        }
        self.event_queue.take(to)
    }

    /// Returns the current time.
    pub const fn now(&self) -> Timestamp {
        self.now
    }

    /// Returns the time at which the simulation started.
    pub const fn start_time(&self) -> Timestamp {
        self.config.start
    }

    /// Returns the start time plus `passed`.
    pub const fn after_start(&self, passed: Timestamp) -> Timestamp {
        Timestamp::from_micros(self.config.start.micros().saturating_add(passed.micros()))
    }

    /// Sends a command from the first client. [`Simulation::decided`] returns the outcome.
    pub fn submit(&mut self, command: Command) -> Ticket {
        let ticket = self.clients[0].submit(self.now, command, OutcomeReceiver::Person);
        self.wake_client(ClientId(0), self.now);
        ticket
    }

    /// Returns the outcome of a submitted command, once it is known.
    pub fn decided(&self, ticket: Ticket) -> Option<&Decided> {
        self.clients[0].decided(ticket)
    }

    /// Returns the changes for the first client's views since the last call, in order: only
    /// [`FollowerOutput::Apply`], [`FollowerOutput::Rewind`], [`FollowerOutput::Forget`] and
    /// [`FollowerOutput::Restore`].
    pub fn drain(&mut self) -> impl Iterator<Item = FollowerOutput> {
        self.clients[0].changes.drain(..)
    }

    /// Does the same as [`Simulation::drain`] for any client. An unknown client has no changes.
    pub fn drain_of(&mut self, client: ClientId) -> impl Iterator<Item = FollowerOutput> {
        let client = usize::try_from(client.0).ok().and_then(|index| self.clients.get_mut(index));
        client.into_iter().flat_map(|client| client.changes.drain(..))
    }

    /// Returns the states that were reached, of those that a swarm must reach.
    pub const fn coverage(&self) -> Coverage {
        self.coverage
    }

    /// Returns the number of faults so far.
    pub const fn faults(&self) -> u64 {
        self.faults
    }

    /// Declares that the workload asks for nothing twice. From now on, two events with the same
    /// subject and data are a [`Violation`].
    pub fn expect_distinct(&mut self) {
        self.checker.expect_distinct();
    }

    /// Returns the log of all committed events.
    pub const fn committed_log(&self) -> &Log {
        self.checker.committed()
    }

    /// Returns the failovers, the oldest first. The last one may be unfinished.
    pub fn failovers(&self) -> Vec<Failover> {
        self.failovers.all()
    }

    /// Checks that all logs are equal and every client has all events. Call it some time after all
    /// faults were mended.
    ///
    /// # Errors
    ///
    /// Returns a node, server or client that differs.
    pub fn check_settled(&self) -> Result<(), Violation> {
        let head = |machine: &Machine| machine.durable().log().head();
        let there = self.machines.iter().filter(|machine| !machine.is_destroyed());
        let nodes = there.map(|machine| (Endpoint::Node(machine.id), head(machine)));
        let servers = self.hosts.iter().filter(|host| !host.is_destroyed());
        let copy = |server: &Server| server.log().head();
        let servers = servers
            .map(|host| (Endpoint::Server(host.id), host.server().map_or(Position::START, copy)));
        self.checker.settled(nodes.chain(servers), self.clients.len())?;
        for client in &self.clients {
            let waiting = client.waiting();
            let client = client.id;
            if waiting > 0 {
                return Err(Violation::Undecided { client, waiting });
            }
        }
        Ok(())
    }

    fn machine(&self, id: NodeId) -> &Machine {
        &self.machines[usize::from(id.get())]
    }

    fn machine_mut(&mut self, id: NodeId) -> &mut Machine {
        &mut self.machines[usize::from(id.get())]
    }

    fn plan(&mut self, at: Timestamp, sim_event: SimEvent) {
        self.event_queue.add(at, sim_event);
    }

    fn plan_arrival(&mut self) {
        if let Some((at, command)) = self.workload.next(self.now) {
            self.plan(at.max(self.now), SimEvent::Arrival(command));
        }
    }
}

impl core::fmt::Debug for Simulation {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Simulation").field("status", &self.status()).finish_non_exhaustive()
    }
}
