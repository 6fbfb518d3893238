//! The objects that are returned to JavaScript. Times are milliseconds since the start.

use everview_cluster::sim::{self, MachineState};
use everview_cluster::{Health, NodeId};
use everview_core::{Epoch, Timestamp};
use serde::{Deserialize, Serialize, Serializer};
use tsify::Tsify;

/// The status of a cluster and its clients.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Status {
    /// The node that leads.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub leader: Option<String>,
    /// The highest epoch that a node has led at.
    pub epoch: u64,
    /// The last committed position.
    pub committed: u64,
    /// The nodes.
    pub nodes: Vec<Node>,
    /// The servers behind the balancer. Without any, clients send their commands to the leader.
    pub servers: Vec<Server>,
    /// The number of commands that the balancer refused.
    pub shed: u64,
    /// The followers of the clients.
    pub followers: Vec<Follower>,
    /// The share of its time in which the first client followed a live leader, from 0 to 1.
    pub available: f64,
    /// The number of events that clients were told of and that an asynchronous promotion lost.
    pub lost: u64,
}

/// The status of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Node {
    /// The name.
    pub name: String,
    /// Whether its machine is running.
    #[tsify(type = "\"up\" | \"frozen\" | \"down\"")]
    pub state: String,
    /// The role.
    #[tsify(type = "\"leader\" | \"candidate\" | \"standby\"")]
    pub role: String,
    /// The highest epoch that it knows.
    pub epoch: u64,
    /// The last position of its log.
    pub head: u64,
    /// The last position that it knows to be committed.
    pub committed: u64,
    /// The node that leads, as far as it knows.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub leader: Option<String>,
}

/// The status of a server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Server {
    /// The name.
    pub name: String,
    /// Whether its machine is running.
    #[tsify(type = "\"up\" | \"frozen\" | \"down\"")]
    pub state: String,
    /// Whether the balancer sends it commands, and if not, why.
    #[tsify(
        type = "\"serving\" | \"warming up\" | \"ejected\" | \"unwell\" | \"draining\" | \"drained\""
    )]
    pub standing: String,
    /// Its share of the commands, relative to the other servers.
    pub weight: u8,
    /// The number of commands that it is working on.
    pub in_flight: u32,
    /// The number of commands that it was sent.
    pub picked: u64,
    /// The number of those that it failed to answer.
    pub failed: u64,
    /// The node it follows.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub node: Option<String>,
    /// The last position of its copy of the log.
    pub position: u64,
}

/// The status of a client's follower.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Follower {
    /// How current the follower is.
    #[tsify(type = "\"live\" | \"stale\" | \"reconnecting\" | \"restoring\"")]
    pub health: String,
    /// The node it follows.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub node: Option<String>,
    /// The highest epoch that it knows.
    pub epoch: u64,
    /// The last position that it has.
    pub position: u64,
}

/// A change of leader.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Failover {
    /// When a fault hit the old leader, or it stopped leading.
    pub start: f64,
    /// The old leader.
    pub from: String,
    /// The epoch of the old leader.
    pub from_epoch: u64,
    /// The new leader, once a node has the lease.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub to: Option<String>,
    /// The epoch of the new leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[tsify(optional)]
    pub to_epoch: Option<u64>,
    /// The phases that have ended, in order.
    pub phases: Vec<Phase>,
}

/// A phase of a failover.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Phase {
    /// The name.
    #[tsify(type = "\"detect\" | \"elect\" | \"fence\" | \"catch up\" | \"reroute\"")]
    pub name: String,
    /// The length in milliseconds.
    pub milliseconds: f64,
}

/// A change for the views of a client.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Tsify)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Change {
    /// The next event.
    Event {
        /// The position in the log.
        position: u64,
        /// The epoch of the leader that accepted it.
        epoch: u64,
        /// The event as a line of NDJSON, without the line break.
        line: String,
    },
    /// Removes the events after a position.
    Rewind {
        /// The position.
        position: u64,
    },
    /// Replaces the views by a snapshot.
    Resume {
        /// The position of the snapshot.
        position: u64,
        /// The views, for `engine.resume`.
        #[serde(serialize_with = "bytes")]
        #[tsify(type = "Uint8Array")]
        snapshot: Vec<u8>,
    },
    /// Removes all events. The first one comes next.
    Clear,
}

fn bytes<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_bytes(bytes)
}

impl Status {
    pub(crate) fn of(status: &sim::Status) -> Self {
        let name = |node: &NodeId| node.to_string();
        let node = |node: &sim::NodeStatus| Node {
            name: node.id.to_string(),
            state: state(node.state).to_owned(),
            role: node.role.to_string(),
            epoch: node.epoch.get(),
            head: node.head.get(),
            committed: node.committed.get(),
            leader: node.leader.as_ref().map(name),
        };
        let server = |server: &sim::ServerStatus| Server {
            name: server.target.target.server.to_string(),
            state: state(server.state).to_owned(),
            standing: server.target.standing.name().to_owned(),
            weight: server.target.target.weight,
            in_flight: server.target.in_flight,
            picked: server.target.picked,
            failed: server.target.failed,
            node: server.node.as_ref().map(name),
            position: server.position.get(),
        };
        let follower = |follower: &sim::FollowerStatus| Follower {
            health: match follower.health {
                Health::Live => "live",
                Health::Stale { .. } => "stale",
                Health::Reconnecting { .. } => "reconnecting",
                Health::Restoring { .. } => "restoring",
            }
            .to_owned(),
            node: follower.node.as_ref().map(name),
            epoch: follower.epoch.get(),
            position: follower.position.get(),
        };
        Self {
            leader: status.leader.as_ref().map(name),
            epoch: status.epoch.get(),
            committed: status.committed.get(),
            nodes: status.nodes.iter().map(node).collect(),
            servers: status.servers.iter().map(server).collect(),
            shed: status.shed,
            followers: status.followers.iter().map(follower).collect(),
            available: share(status.service.live_us, status.service.total_us()),
            lost: status.lost,
        }
    }
}

const fn state(state: MachineState) -> &'static str {
    match state {
        MachineState::Up => "up",
        MachineState::Frozen => "frozen",
        MachineState::Down => "down",
    }
}

impl Failover {
    pub(crate) fn of(failover: &sim::Failover, start: Timestamp) -> Self {
        let phase = |(phase, micros): (sim::Phase, i64)| Phase {
            name: phase.name().to_owned(),
            milliseconds: share(micros, 1_000),
        };
        Self {
            start: share(failover.start.micros() - start.micros(), 1_000),
            from: failover.from.to_string(),
            from_epoch: failover.from_epoch.get(),
            to: failover.to.map(|node| node.to_string()),
            to_epoch: failover.to_epoch.map(Epoch::get),
            phases: failover.phases().map(phase).collect(),
        }
    }
}

/// Returns the nearest count in range.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "a float becomes the nearest integer in range"
)]
pub(crate) fn count(number: f64) -> u64 {
    number as u64
}

/// Returns a quotient to show. Nothing is decided by it.
#[expect(clippy::cast_precision_loss, reason = "far below 2^53")]
pub(crate) fn share(part: i64, whole: i64) -> f64 {
    if whole == 0 { 0.0 } else { part as f64 / whole as f64 }
}
