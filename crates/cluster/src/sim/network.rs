//! Simulated links, which can be slow or cut, and lose, repeat or reorder messages.
//!
//! Link faults are stored as a list of conditions, each of which can end on its own. Their combined
//! effect on each link is computed when the list changes, so that sending is fast.

use alloc::vec::Vec;
use core::fmt;

use everview_core::{Rng, Timestamp};

use crate::{ClientId, NodeId, ServerId};

/// One end of a link.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Endpoint {
    /// A node.
    Node(NodeId),
    /// The lease register.
    Lease,
    /// A client.
    Client(ClientId),
    /// The balancer.
    Balancer,
    /// A server.
    Server(ServerId),
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Node(node) => node.fmt(f),
            Self::Lease => f.pad("lease"),
            Self::Client(client) => client.fmt(f),
            Self::Balancer => f.pad("balancer"),
            Self::Server(server) => server.fmt(f),
        }
    }
}

/// The behaviour of the links. Probabilities are in millionths.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NetworkConfig {
    /// The shortest delay of a message.
    pub delay_min_ms: u64,
    /// The longest delay of a message.
    pub delay_max_ms: u64,
    /// The additional delay to another region.
    pub region_ms: i64,
    /// The probability that a message is lost.
    pub loss: u64,
    /// The probability that a message arrives twice.
    pub duplication: u64,
    /// The probability that later messages may overtake a message.
    pub reordering: u64,
}

impl Default for NetworkConfig {
    fn default() -> Self {
        Self {
            delay_min_ms: 1,
            delay_max_ms: 6,
            region_ms: 30,
            loss: 0,
            duplication: 0,
            reordering: 0,
        }
    }
}

/// The current state of the link from one node to another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LinkStatus {
    /// The node it leads to.
    pub to: NodeId,
    /// Whether it is cut.
    pub is_cut: bool,
    /// The shortest delay of a message, in milliseconds.
    pub delay_ms: i64,
    /// The probability that a message is lost, in millionths.
    pub loss: u64,
}

/// The links that a condition applies to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum LinkSelector {
    /// The link from the first end to the second.
    OneWay(Endpoint, Endpoint),
    /// All links between these ends and the others, except clients and the balancer.
    Around(Vec<Endpoint>),
}

/// The effect of a condition on a link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LinkFault {
    Cut,
    Slow(i64),
    /// The probability in millionths.
    Lossy(u64),
    /// The probability in millionths.
    Duplicating(u64),
    /// The probability in millionths.
    Reordering(u64),
}

/// Identifies a condition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ConditionId(u64);

/// The combined effect of all conditions on a link.
#[derive(Debug, Clone)]
struct LinkState {
    /// Each link has its own randomness, so that traffic on one changes nothing on the others.
    rng: Rng,
    is_cut: bool,
    slow_ms: i64,
    loss: u64,
    duplication: u64,
    reordering: u64,
    /// When the last message arrives, so that the next one does not overtake it.
    last: Timestamp,
}

#[derive(Debug)]
pub(super) struct Network {
    config: NetworkConfig,
    seed: u64,
    ends: Endpoints,
    conditions: Vec<(ConditionId, LinkSelector, LinkFault)>,
    begun: u64,
    links: Vec<LinkState>,
}

/// All endpoints in the order of their indices: nodes, the register, clients, and if there are
/// servers, the balancer and the servers.
#[derive(Debug)]
struct Endpoints {
    /// The region of each node.
    regions: Vec<u8>,
    clients: usize,
    /// The region of each server.
    servers: Vec<u8>,
}

impl Endpoints {
    fn len(&self) -> usize {
        let tier = if self.servers.is_empty() { 0 } else { 1 + self.servers.len() };
        self.balancer() + tier
    }

    const fn balancer(&self) -> usize {
        self.regions.len() + 1 + self.clients
    }

    fn index(&self, end: Endpoint) -> usize {
        match end {
            Endpoint::Node(id) => usize::from(id.get()).min(self.regions.len() - 1),
            Endpoint::Lease => self.regions.len(),
            Endpoint::Client(ClientId(number)) => {
                let number = usize::try_from(number).unwrap_or(usize::MAX);
                self.regions.len() + 1 + number.min(self.clients.saturating_sub(1))
            }
            Endpoint::Balancer => self.balancer().min(self.len() - 1),
            Endpoint::Server(id) => {
                (self.balancer() + 1 + usize::from(id.get())).min(self.len() - 1)
            }
        }
    }

    /// Returns the region of a node or a server. The other endpoints are close to everybody.
    fn region(&self, index: usize) -> Option<u8> {
        let server = || self.servers.get(index.checked_sub(self.balancer() + 1)?);
        self.regions.get(index).or_else(server).copied()
    }

    /// Returns all endpoints except clients and the balancer.
    fn inner(&self) -> impl Iterator<Item = usize> + Clone {
        (0..=self.regions.len()).chain(self.balancer() + 1..self.len())
    }
}

impl Network {
    /// Creates the links between nodes and servers in these regions, the register and clients.
    pub(super) fn new(
        config: NetworkConfig,
        regions: Vec<u8>,
        clients: usize,
        servers: Vec<u8>,
        seed: u64,
    ) -> Self {
        let ends = Endpoints { regions, clients, servers };
        let mut network =
            Self { config, seed, ends, conditions: Vec::new(), begun: 0, links: Vec::new() };
        network.rebuild_links();
        network
    }

    pub(super) fn begin(&mut self, which: LinkSelector, link_fault: LinkFault) -> ConditionId {
        self.begun += 1;
        let condition = ConditionId(self.begun);
        self.conditions.push((condition, which, link_fault));
        self.rebuild_links();
        condition
    }

    /// Ends a condition. Returns false if it had ended before.
    pub(super) fn end(&mut self, condition: ConditionId) -> bool {
        let before = self.conditions.len();
        self.conditions.retain(|(one, ..)| *one != condition);
        self.rebuild_links();
        self.conditions.len() < before
    }

    pub(super) fn heal(&mut self) {
        self.conditions.clear();
        self.rebuild_links();
    }

    /// Stops random loss, duplication and reordering. Conditions remain.
    pub(super) fn calm(&mut self) {
        self.config = NetworkConfig { loss: 0, duplication: 0, reordering: 0, ..self.config };
        self.rebuild_links();
    }

    /// Returns true if no message can be lost, repeated, reordered or delayed by a condition.
    pub(super) fn is_quiet(&self) -> bool {
        let NetworkConfig { loss, duplication, reordering, .. } = self.config;
        self.conditions.is_empty() && loss + duplication + reordering == 0
    }

    pub(super) fn shift(&mut self, millis: i64) {
        for link in &mut self.links {
            link.last = link.last.plus_millis(millis);
        }
    }

    fn rebuild_links(&mut self) {
        let NetworkConfig { loss, duplication, reordering, region_ms, .. } = self.config;
        let count = self.ends.len();
        let before = core::mem::take(&mut self.links);
        let link = |index: usize| {
            let from = self.ends.region(index / count);
            let to = self.ends.region(index % count);
            let is_far = from.zip(to).is_some_and(|(from, to)| from != to);
            let slow_ms = if is_far { region_ms } else { 0 };
            let (rng, last) = before.get(index).map_or_else(
                || (Rng::new(self.seed ^ (index as u64) << 32).fork(), Timestamp::MIN),
                |link| (link.rng.clone(), link.last),
            );
            LinkState { rng, is_cut: false, slow_ms, loss, duplication, reordering, last }
        };
        let mut links: Vec<_> = (0..count * count).map(link).collect();
        for (_, which, link_fault) in &self.conditions {
            match which {
                LinkSelector::OneWay(from, to) => {
                    let index = self.ends.index(*from) * count + self.ends.index(*to);
                    links[index].apply(*link_fault);
                }
                LinkSelector::Around(group) => {
                    let inside: Vec<_> = group.iter().map(|end| self.ends.index(*end)).collect();
                    let inner = self.ends.inner();
                    let pairs = inner.clone().flat_map(|a| inner.clone().map(move |b| (a, b)));
                    for (a, b) in pairs {
                        if inside.contains(&a) != inside.contains(&b) {
                            links[a * count + b].apply(*link_fault);
                        }
                    }
                }
            }
        }
        self.links = links;
    }

    pub(super) fn status(&self, from: NodeId, to: NodeId) -> LinkStatus {
        let [from, end] = [from, to].map(|id| self.ends.index(Endpoint::Node(id)));
        let link = &self.links[from * self.ends.len() + end];
        let delay_ms = link.slow_ms.saturating_add_unsigned(self.config.delay_min_ms);
        LinkStatus { to, is_cut: link.is_cut, delay_ms, loss: link.loss }
    }

    /// Returns when a message that is sent now arrives: never, once or twice.
    pub(super) fn arrivals(
        &mut self,
        now: Timestamp,
        from: Endpoint,
        to: Endpoint,
    ) -> (Option<Timestamp>, Option<Timestamp>) {
        let index = self.ends.index(from) * self.ends.len() + self.ends.index(to);
        let NetworkConfig { delay_min_ms, delay_max_ms, .. } = self.config;
        let link = &mut self.links[index];
        let arrives = !link.is_cut && !link.rng.chance(link.loss);
        let twice = arrives && link.rng.chance(link.duplication);
        let first = arrives.then(|| link.arrival(now, delay_min_ms, delay_max_ms));
        let second = twice.then(|| link.arrival(now, delay_min_ms, delay_max_ms));
        (first, second)
    }
}

impl LinkState {
    fn arrival(&mut self, now: Timestamp, shortest_ms: u64, longest_ms: u64) -> Timestamp {
        let micros = self.rng.between(shortest_ms * 1_000, longest_ms * 1_000);
        let delayed = now.plus_millis(self.slow_ms).micros().saturating_add_unsigned(micros);
        let at = Timestamp::from_micros(delayed);
        if self.rng.chance(self.reordering) {
            // Late enough for later messages to arrive first.
            return at.plus_millis(i64::try_from(10 * longest_ms).unwrap_or(i64::MAX));
        }
        self.last = at.max(self.last);
        self.last
    }

    fn apply(&mut self, link_fault: LinkFault) {
        match link_fault {
            LinkFault::Cut => self.is_cut = true,
            LinkFault::Slow(millis) => self.slow_ms = self.slow_ms.saturating_add(millis),
            LinkFault::Lossy(chance) => self.loss = self.loss.max(chance),
            LinkFault::Duplicating(chance) => self.duplication = self.duplication.max(chance),
            LinkFault::Reordering(chance) => self.reordering = self.reordering.max(chance),
        }
    }
}
