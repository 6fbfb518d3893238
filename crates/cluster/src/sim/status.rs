//! The status of a simulated cluster, as seen from outside.

use alloc::vec::Vec;

use everview_core::{Epoch, Position, Timestamp};

use super::Simulation;
use super::client::SimClient;
use super::machine::{Machine, MachineState};
use super::model::balance::{Strategy, TargetStatus};
use super::service::Service;
use crate::{ClientId, Health, Lineage, Node, NodeId, Place, Role, Server};

/// The status of a cluster and its clients.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Status {
    /// The time.
    pub now: Timestamp,
    /// The node that leads.
    pub leader: Option<NodeId>,
    /// When it began to lead.
    pub leads_since: Option<Timestamp>,
    /// The highest epoch that a node has led at.
    pub epoch: Epoch,
    /// The last committed position.
    pub committed: Position,
    /// The nodes, in order of id.
    pub nodes: Vec<NodeStatus>,
    /// The servers, in order. Without any, clients send to the leader.
    pub servers: Vec<ServerStatus>,
    /// The strategy by which commands are spread over the servers.
    pub strategy: Strategy,
    /// The number of commands that the balancer refused because the servers were too busy.
    pub shed: u64,
    /// The followers of the clients, in order, at least one.
    pub followers: Vec<FollowerStatus>,
    /// The number of undecided commands of the first client.
    pub waiting: usize,
    /// The service that the first client got.
    pub service: Service,
    /// The number of events that clients were told of and that an asynchronous promotion lost.
    pub lost: u64,
}

/// The status of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeStatus {
    /// The node.
    pub id: NodeId,
    /// The place of the node.
    pub place: Place,
    /// Whether its machine is running.
    pub state: MachineState,
    /// The time that its clock shows. The times of its peers are by this clock.
    pub clock: Timestamp,
    /// Its role, [`Role::Standby`] if it is down.
    pub role: Role,
    /// The highest epoch it knows.
    pub epoch: Epoch,
    /// The lineage of its log.
    pub lineage: Lineage,
    /// The last position of its log.
    pub head: Position,
    /// The last position that it knows to be committed.
    pub committed: Position,
    /// The node that leads or is about to, as far as it knows.
    pub leader: Option<NodeId>,
    /// When any node last heard it.
    pub heard: Option<Timestamp>,
    /// The other nodes, as this one sees them.
    pub peers: Vec<PeerStatus>,
}

/// The status of a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ServerStatus {
    /// The balancer's view of it.
    pub target: TargetStatus,
    /// The place of the server.
    pub place: Place,
    /// Whether its machine is running.
    pub state: MachineState,
    /// The node it follows.
    pub node: Option<NodeId>,
    /// The last position of its copy of the log.
    pub position: Position,
    /// The number of its undecided commands.
    pub waiting: usize,
}

/// The status of a node as another one sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PeerStatus {
    /// The other node.
    pub id: NodeId,
    /// When it was last heard, by the clock of the other one.
    pub heard: Option<Timestamp>,
    /// Whether the other one suspects it to be down.
    pub is_suspected: bool,
    /// The suspicion level φ in thousandths, or `None` without phi-accrual detection.
    pub phi_milli: Option<u32>,
}

/// The status of a client's follower.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FollowerStatus {
    /// How current the follower is.
    pub health: Health,
    /// When it last heard the node that it follows, or one that it followed before.
    pub heard: Timestamp,
    /// The node it follows.
    pub node: Option<NodeId>,
    /// The highest epoch that it knows.
    pub epoch: Epoch,
    /// The last position that it has.
    pub position: Position,
    /// The suspicion level φ of the node that it follows in thousandths, or `None` without
    /// phi-accrual detection.
    pub phi_milli: Option<u32>,
}

impl Simulation {
    /// Returns the current status.
    pub fn status(&self) -> Status {
        let leads = self.current_leader();
        let leader = self.failovers.leader().filter(|leader| leads == Some(leader.node));
        let client = &self.clients[0];
        Status {
            now: self.now,
            leader: leader.map(|leader| leader.node),
            leads_since: leader.map(|leader| leader.since),
            epoch: self.checker.epoch(),
            committed: self.committed_log().head(),
            nodes: self.machines.iter().map(|machine| self.node_status(machine)).collect(),
            servers: self.server_statuses().collect(),
            strategy: self.config.balance.strategy,
            shed: self.load_balancer.as_ref().map_or(0, |load_balancer| load_balancer.shed),
            followers: self.clients.iter().map(|client| self.follower_status(client)).collect(),
            waiting: client.waiting(),
            service: self.service(client.id).unwrap_or_default(),
            lost: self.checker.lost(),
        }
    }

    fn server_statuses(&self) -> impl Iterator<Item = ServerStatus> {
        let targets = self
            .load_balancer
            .iter()
            .flat_map(|load_balancer| load_balancer.balancer.status(self.now));
        self.hosts.iter().zip(targets).map(|(host, target)| ServerStatus {
            target,
            place: host.place,
            state: host.state(),
            node: host.server().and_then(|server| server.follower().node()),
            position: host.server().map_or(Position::START, |server| server.log().head()),
            waiting: host.server().map_or(0, Server::waiting),
        })
    }

    /// Returns the service that a client got until now, or `None` if there is no such client.
    pub fn service(&self, client: ClientId) -> Option<Service> {
        let client = self.clients.get(usize::try_from(client.0).ok()?)?;
        Some(client.service_at(self.now))
    }

    pub(super) fn current_leader(&self) -> Option<NodeId> {
        let leader = self.failovers.leader()?.node;
        let machine = self.machine(leader);
        let role = machine.node().map(Node::role);
        (machine.state() == MachineState::Up && role == Some(Role::Leader)).then_some(leader)
    }

    fn follower_status(&self, client: &SimClient) -> FollowerStatus {
        let follower = &client.follower;
        FollowerStatus {
            health: follower.health(self.now),
            heard: follower.heard(),
            node: follower.node(),
            epoch: follower.epoch(),
            position: self.checker.followed(client.id),
            phi_milli: follower.phi_milli(self.now),
        }
    }

    fn node_status(&self, machine: &Machine) -> NodeStatus {
        let node = machine.node();
        let durable = machine.durable();
        let clock = self.clock_of(machine.id);
        let others = self.machines.iter().filter(|other| other.id != machine.id);
        let peers = others.map(|other| PeerStatus {
            id: other.id,
            heard: node.and_then(|node| node.last_heard(other.id)),
            is_suspected: node.is_some_and(|node| node.suspects(other.id)),
            phi_milli: node.and_then(|node| node.phi_milli(other.id, clock)),
        });
        NodeStatus {
            id: machine.id,
            place: machine.place,
            state: machine.state(),
            clock,
            role: node.map_or(Role::Standby, Node::role),
            epoch: durable.promised(),
            lineage: durable.history().lineage(),
            head: durable.log().head(),
            committed: machine.committed,
            leader: node.and_then(Node::leader),
            heard: machine.heard,
            peers: peers.collect(),
        }
    }
}
