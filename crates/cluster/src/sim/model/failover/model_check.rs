//! A model checker for the failover protocol: it tries every order of events.
//!
//! The simulator tries many long runs; this tries all short ones. The cluster consists of three
//! [`Node`]s, the same as in the simulator, and a [`MemoryRegister`]. The checker chooses what
//! happens next: a message is delivered, the lease expires, a node lets two seconds pass or
//! restarts, or a leader gets a command.
//!
//! The model differs from reality. **More** means that it allows more than can happen, **less**
//! that it misses something:
//!
//! - A message can be delivered at any later time, never, or repeatedly. That covers loss, delay,
//!   reordering, duplication and all partitions. **More.**
//! - The register answers at once in some of the searches, and at any later time in another.
//! - A node's clock moves only by the two seconds, and the lease expires whatever the clocks show.
//!   A node without time is paused or has a slow clock. **More.**
//! - Heartbeats of standbys are always lost, and so is the committed position that a leader sends.
//!   A leader without time repeats nothing; the network does that. **Less** only by an epoch that
//!   heartbeats tell, and by what a standby shows.
//! - A node's state is on disk before it sends. The simulator covers the rest. **Less.**
//! - A run begins with A leading at epoch 1 and two commands under way. The number of further
//!   commands, restarts and so on is limited.

extern crate std;

use alloc::collections::btree_map;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use core::fmt::Write as _;
use std::hash::{DefaultHasher, Hash, Hasher};

use stateright::{Checker, HasDiscoveries, Model, Property};

use super::*;
use crate::sim::{Weakness, bank, swarm};
use crate::{Detection, LeaseRegister as _, MemoryRegister, Ticket};

/// Properties that must hold in every state.
const ALWAYS: [&str; 3] = [
    "one node has appends accepted in an epoch",
    "no append of a lower epoch is accepted after one of a higher",
    "what was accepted stays",
];

/// States that must be reached, or the searches prove little.
const SOMETIMES: [&str; 3] =
    ["appends are accepted in two epochs", "two candidates", "two leaders"];

/// Long enough for a node to miss another, and for a lease to expire.
const WAIT_MS: i64 = 2_000;

/// A cluster of three nodes, and the limits of a search.
#[derive(Debug, Clone, Copy)]
struct Cluster {
    weakness: Option<Weakness>,
    commands: u64,
    waits: u8,
    expiries: u8,
    restarts: u8,
    is_register_near: bool,
}

/// A [`Node`] between two steps, without what makes no difference or cannot be shared.
#[derive(Debug, Clone)]
struct NodeSnapshot {
    now: Timestamp,
    promised: Epoch,
    history: History,
    entries: Vec<Entry>,
    state: RoleState,
    detector: Detector,
    leader: Option<NodeId>,
    revision: Epoch,
    committed: Position,
    next_heartbeat: Timestamp,
}

#[derive(Debug, Clone)]
struct ModelState {
    nodes: [Arc<(u64, NodeSnapshot)>; 3],
    register: MemoryRegister,
    /// All messages ever sent, by digest.
    messages: BTreeMap<u64, Arc<ModelMessage>>,
    said: u64,
    commands: u64,
    waits: u8,
    expiries: u8,
    restarts: u8,
    /// The epoch and data of each accepted event: one that a leader counts as committed.
    accepted: Vec<(Epoch, String)>,
    /// The node that had an append accepted in each epoch.
    writers: BTreeMap<Epoch, NodeId>,
    broken: Option<BrokenRule>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum BrokenRule {
    TwoWriters,
    LowerEpoch,
    Changed,
}

#[derive(Debug, Clone)]
enum ModelMessage {
    Peer { from: NodeId, to: NodeId, message: PeerMessage },
    Ask { from: NodeId, request: LeaseRequest },
    Lease { to: NodeId, reply: LeaseReply },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum ModelAction {
    Deliver(u64),
    Wait(NodeId),
    Expire,
    Command(NodeId),
    Restart(NodeId),
}

impl PartialEq for ModelState {
    fn eq(&self, other: &Self) -> bool {
        self.key() == other.key()
    }
}

impl Hash for ModelState {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.key().hash(hasher);
    }
}

impl ModelState {
    fn key(&self) -> impl PartialEq + Hash + '_ {
        let counts = (self.commands, self.waits, self.expiries, self.restarts);
        let nodes = self.nodes.each_ref().map(|node| node.0);
        // Messages are only ever added, so the sum of their digests stands for the set.
        (nodes, self.said, self.register, counts, &self.accepted, self.broken)
    }

    fn count(&self, is_such: impl Fn(&RoleState) -> bool) -> usize {
        self.nodes.iter().filter(|node| is_such(&node.1.state)).count()
    }

    fn node(&self, id: NodeId) -> &NodeSnapshot {
        &self.nodes[usize::from(id.get())].1
    }
}

/// Hashes the debug output of a value.
struct DebugHash(DefaultHasher);

impl core::fmt::Write for DebugHash {
    fn write_str(&mut self, text: &str) -> core::fmt::Result {
        self.0.write(text.as_bytes());
        Ok(())
    }
}

fn digest(shown: &impl core::fmt::Debug) -> u64 {
    let mut hasher = DebugHash(DefaultHasher::new());
    write!(hasher, "{shown:?}").unwrap();
    hasher.0.finish()
}

impl NodeSnapshot {
    fn of(node: Node, now: Timestamp) -> Self {
        let entries = node.durable.entries(Position::START, node.durable.log.head(), usize::MAX);
        Self {
            now,
            promised: node.durable.promised,
            history: node.durable.history,
            entries,
            state: node.state,
            detector: node.detector,
            leader: node.leader,
            revision: node.revision,
            committed: node.committed,
            next_heartbeat: node.next_heartbeat,
        }
    }

    fn key(&self) -> u64 {
        let entries = self.entries.iter().map(|entry| (entry.epoch, &entry.event.data));
        // Of the detector, only this matters: any later leader is heard anyway.
        let misses = self.leader.is_none_or(|leader| self.detector.is_down(leader));
        let mut hasher = DefaultHasher::new();
        (self.now, self.promised, self.committed, self.leader, self.revision).hash(&mut hasher);
        (entries.collect::<Vec<_>>(), misses, digest(&self.state)).hash(&mut hasher);
        self.history.terms().iter().for_each(|term| term.lineage.hash(&mut hasher));
        hasher.finish()
    }

    fn durable(&self) -> Durable {
        let mut durable = Durable::default();
        durable.promised = self.promised;
        for entry in &self.entries {
            durable.append(entry).unwrap();
        }
        durable.history = self.history.clone();
        durable
    }

    fn into_node(self, config: NodeConfig, bus: CommandBus) -> Node {
        Node {
            // The randomness does not depend on the order of events, but differs for each term.
            rng: Rng::new(config.seed ^ self.promised.get() << 8),
            durable: self.durable(),
            bus,
            state: self.state,
            detector: self.detector,
            leader: self.leader,
            revision: self.revision,
            committed: self.committed,
            next_heartbeat: self.next_heartbeat,
            clients: Clients::default(),
            snapshot: None,
            config,
        }
    }
}

impl Cluster {
    const NODES: [NodeId; 3] = [NodeId::new(0), NodeId::new(1), NodeId::new(2)];

    fn config(&self, id: NodeId) -> NodeConfig {
        let peers = Self::NODES.into_iter().filter(|peer| *peer != id).collect();
        let timing = Timing { detection: Detection::Deadline, ..Timing::default() };
        let weakness = BrokenRule(self.weakness);
        NodeConfig { timing, weakness, ..NodeConfig::new(id, peers, u64::from(id.get())) }
    }

    /// Starts three nodes, gives A the lease and delivers all messages.
    fn begun(&self) -> ModelState {
        let now = Timestamp::from_millis(0);
        let node = |id| {
            let node = Node::new(self.config(id), Durable::default(), CommandBus::new(), now);
            Arc::new((0, NodeSnapshot::of(node, now)))
        };
        let mut state = ModelState {
            nodes: Self::NODES.map(node),
            register: MemoryRegister::default(),
            messages: BTreeMap::new(),
            said: 0,
            commands: 0,
            waits: 0,
            expiries: 0,
            restarts: 0,
            accepted: Vec::new(),
            writers: BTreeMap::new(),
            broken: None,
        };
        self.step(&mut state, NodeId::new(0), WAIT_MS, Input::Tick);
        while let Some((_, message)) = state.messages.pop_first() {
            self.deliver(&mut state, &message);
        }
        assert!(matches!(state.node(NodeId::new(0)).state, RoleState::Leader(_)));
        state
    }

    /// Adds a first command that B and C have, unknown to A, and a second one that only A has.
    fn under_way(&self) -> ModelState {
        let [a, b, c] = Self::NODES;
        let mut state = self.begun();
        self.command(&mut state, a);
        let messages: Vec<_> = state.messages.values().cloned().collect();
        for message in messages {
            if matches!(*message, ModelMessage::Peer { to, .. } if to != a) {
                self.deliver(&mut state, &message);
            }
        }
        assert_eq!((state.node(b).entries.len(), state.node(c).entries.len()), (1, 1));
        self.command(&mut state, a);
        state
    }

    fn command(&self, state: &mut ModelState, id: NodeId) {
        // The amount is the command's number, so no two commands are alike.
        state.commands += 1;
        let amount = i64::try_from(state.commands).unwrap();
        let ticket = Ticket(state.commands);
        let request = Request::Dispatch { ticket, command: bank::pay("it", amount) };
        self.step(state, id, 0, Input::Client { client: ClientId(0), request });
    }

    fn deliver(&self, state: &mut ModelState, message: &ModelMessage) {
        match message {
            ModelMessage::Peer { from, to, message } => {
                let from = *from;
                let message = message.clone();
                self.step(state, *to, 0, Input::Peer { from, message });
            }
            ModelMessage::Lease { to, reply } => self.step(state, *to, 0, Input::Lease(*reply)),
            ModelMessage::Ask { from, request } => {
                // No time passes here: a lease is held until the checker lets it expire.
                let Ok(reply) = state.register.at(Timestamp::MIN).ask(*from, *request, 1);
                Self::say(state, ModelMessage::Lease { to: *from, reply });
            }
        }
    }

    fn say(state: &mut ModelState, message: ModelMessage) {
        let key = digest(&message);
        if let btree_map::Entry::Vacant(place) = state.messages.entry(key) {
            place.insert(Arc::new(message));
            state.said = state.said.wrapping_add(key);
        }
    }

    fn step(&self, state: &mut ModelState, id: NodeId, wait_ms: i64, input: Input) {
        let index = usize::from(id.get());
        let snapshot = state.nodes[index].1.clone();
        let before = snapshot.committed;
        let now = snapshot.now.plus_millis(wait_ms);
        let is_command = matches!(input, Input::Client { .. });
        let bus = if is_command { bank::bus() } else { CommandBus::new() };
        let mut node = snapshot.into_node(self.config(id), bus);
        let mut out = Vec::new();
        let mut asks = Vec::new();
        node.step(now, input, &mut out);
        for output in out {
            match output {
                Output::Send { message: PeerMessage::Heartbeat(_), .. } => {}
                Output::Send { to, mut message } => {
                    if let PeerMessage::Replicate { committed, .. } = &mut message {
                        *committed = Position::START;
                    }
                    Self::say(state, ModelMessage::Peer { from: id, to, message });
                }
                Output::Lease(request) => asks.push(request),
                _ => {}
            }
        }
        if let RoleState::Leader(leader) = &node.state {
            Self::accept(state, id, leader.lease.epoch, before, &node);
        }
        let snapshot = NodeSnapshot::of(node, now);
        state.nodes[index] = Arc::new((snapshot.key(), snapshot));
        for request in asks {
            if self.is_register_near {
                let Ok(reply) = state.register.at(Timestamp::MIN).ask(id, request, 1);
                self.step(state, id, 0, Input::Lease(reply));
            } else {
                Self::say(state, ModelMessage::Ask { from: id, request });
            }
        }
    }

    /// Compares what a leader newly counts as committed with what was accepted before.
    fn accept(state: &mut ModelState, id: NodeId, epoch: Epoch, before: Position, node: &Node) {
        for event in node.durable.log.after(before) {
            if node.committed < event.position {
                break;
            }
            let found = (event.epoch, event.data.to_string());
            let index = usize::try_from(event.position.previous().get()).unwrap_or(usize::MAX);
            if let Some(accepted) = state.accepted.get(index) {
                if *accepted != found {
                    state.broken = Some(BrokenRule::Changed);
                }
                continue;
            }
            if state.accepted.last().is_some_and(|last| found.0 < last.0) {
                state.broken = Some(BrokenRule::LowerEpoch);
            }
            if found.0 == epoch && *state.writers.entry(epoch).or_insert(id) != id {
                state.broken = Some(BrokenRule::TwoWriters);
            }
            state.accepted.push(found);
        }
    }
}

impl Model for Cluster {
    type State = ModelState;
    type Action = ModelAction;

    fn init_states(&self) -> Vec<ModelState> {
        Vec::from([self.under_way()])
    }

    fn actions(&self, state: &ModelState, actions: &mut Vec<ModelAction>) {
        if state.broken.is_some() {
            return;
        }
        actions.extend(state.messages.keys().map(|&key| ModelAction::Deliver(key)));
        for id in Self::NODES {
            // B and C are interchangeable, so C always waits first.
            let [_, b, c] = Self::NODES;
            let is_first = id == b && state.node(c).now == Timestamp::from_millis(0);
            if state.waits < self.waits && !is_first {
                actions.push(ModelAction::Wait(id));
            }
            if state.restarts < self.restarts {
                actions.push(ModelAction::Restart(id));
            }
            let leads = matches!(state.node(id).state, RoleState::Leader(_));
            if leads && state.commands < self.commands {
                actions.push(ModelAction::Command(id));
            }
        }
        if state.expiries < self.expiries {
            actions.push(ModelAction::Expire);
        }
    }

    fn next_state(&self, last: &ModelState, action: ModelAction) -> Option<ModelState> {
        let mut state = last.clone();
        match action {
            ModelAction::Deliver(key) => {
                let message = state.messages.get(&key)?.clone();
                self.deliver(&mut state, &message);
                if state == *last {
                    return None;
                }
            }
            ModelAction::Wait(id) => {
                state.waits += 1;
                self.step(&mut state, id, WAIT_MS, Input::Tick);
            }
            ModelAction::Expire => {
                state.expiries += 1;
                let Ok(reading) = state.register.at(Timestamp::MIN).read();
                reading.grant?;
                state.register.shift(-1);
            }
            ModelAction::Command(id) => {
                self.command(&mut state, id);
            }
            ModelAction::Restart(id) => {
                state.restarts += 1;
                let (_, snapshot) = &*state.nodes[usize::from(id.get())];
                let durable = snapshot.durable();
                let now = snapshot.now;
                let node = Node::new(self.config(id), durable, CommandBus::new(), now);
                let snapshot = NodeSnapshot::of(node, now);
                state.nodes[usize::from(id.get())] = Arc::new((snapshot.key(), snapshot));
            }
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let [writers, epochs, kept] = ALWAYS;
        let [accepted, candidates, leaders] = SOMETIMES;
        Vec::from([
            Property::always(writers, |_, state: &ModelState| {
                state.broken != Some(BrokenRule::TwoWriters)
            }),
            Property::always(epochs, |_, state: &ModelState| {
                state.broken != Some(BrokenRule::LowerEpoch)
            }),
            Property::always(kept, |_, state: &ModelState| {
                state.broken != Some(BrokenRule::Changed)
            }),
            Property::sometimes(accepted, |_, state: &ModelState| state.writers.len() == 2),
            Property::sometimes(candidates, |_, state: &ModelState| {
                state.count(|state| matches!(state, RoleState::Candidate(_))) == 2
            }),
            Property::sometimes(leaders, |_, state: &ModelState| {
                state.count(|state| matches!(state, RoleState::Leader(_))) == 2
            }),
        ])
    }
}

/// Returns the properties that a search found violated or reached.
fn found(cluster: Cluster, depth: usize, stops_when: HasDiscoveries) -> BTreeSet<&'static str> {
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let search = cluster.checker().threads(threads).target_max_depth(depth).finish_when(stops_when);
    let checker = search.spawn_bfs().join();
    let states = checker.state_count();
    let unique = checker.unique_state_count();
    std::println!("{cluster:?}: {states} states, {unique} of them different");
    checker.discoveries().into_keys().collect()
}

const BOUNDS: Cluster = Cluster {
    weakness: None,
    commands: 2,
    waits: 1,
    expiries: 1,
    restarts: 0,
    is_register_near: true,
};

/// More steps than any run within the bounds has.
const ALL: usize = 100;

#[test]
fn whatever_comes_first_no_two_nodes_write_in_an_epoch_and_no_lower_epoch_after_a_higher() {
    let searches = [
        (BOUNDS, ALL),
        (Cluster { restarts: 1, ..BOUNDS }, ALL),
        (Cluster { is_register_near: false, ..BOUNDS }, ALL),
        // The next leader gets commands too, which takes more steps.
        (Cluster { commands: 3, ..BOUNDS }, 13),
        // Two nodes want to lead at once.
        (Cluster { waits: 2, expiries: 2, ..BOUNDS }, 9),
    ];
    let is_full = std::env::var_os("EVERVIEW_FULL").is_some_and(|value| !value.is_empty());
    let mut reached = BTreeSet::new();
    for (cluster, depth) in searches.into_iter().take(if is_full { usize::MAX } else { 1 }) {
        let found = found(cluster, depth, HasDiscoveries::AnyFailures);
        let violated: Vec<_> = ALWAYS.iter().filter(|name| found.contains(*name)).collect();
        assert!(violated.is_empty(), "{cluster:?}: {violated:?}");
        reached.extend(found);
    }
    if is_full {
        assert_eq!(reached, SOMETIMES.into(), "the searches do not get there any more");
    }
}

#[test]
fn without_the_fence_both_the_checker_and_the_simulator_find_it() {
    let weakness = Some(Weakness::NoFencing);
    let cluster = Cluster { weakness, commands: 3, ..BOUNDS };
    let found = found(cluster, ALL, HasDiscoveries::AnyFailures);
    assert!(ALWAYS.iter().any(|name| found.contains(name)), "the checker finds {found:?} only");

    let is_found = |seed| swarm::run(&swarm::script(seed), weakness).broken.is_some();
    assert!((0..100).any(is_found), "the simulator finds nothing");
}

#[test]
fn without_a_quorum_the_checker_finds_it_too() {
    for weakness in [Weakness::AckBeforeQuorum, Weakness::NoPromise] {
        let cluster = Cluster { weakness: Some(weakness), commands: 3, ..BOUNDS };
        let found = found(cluster, ALL, HasDiscoveries::AnyFailures);
        assert!(ALWAYS.iter().any(|name| found.contains(name)), "{weakness}: {found:?} only");
    }
}
