//! The simulated cluster, as the dashboard shows it.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::{RegionsState, SlaState};
use everview_sync::wire::FailoverState;

/// The simulated cluster at one moment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterState {
    /// Simulated milliseconds since its start.
    pub now_ms: u64,
    /// The name of the leader, if one is running.
    pub leader: Option<String>,
    /// The highest epoch.
    pub epoch: u64,
    /// The time for which the leader has led.
    pub held_ms: Option<u64>,
    /// The nodes, in the order of their zones. Every known node is listed. Empty if each region has
    /// its own log.
    pub nodes: Vec<NodeState>,
    /// The regions, if each has its own log and takes writes. There is no leader then.
    pub regions: Option<RegionsState>,
    /// The balancer with its servers, if there are any.
    pub balancer: Option<BalancerState>,
    /// The failovers, the latest first.
    pub failovers: Vec<FailoverState>,
    /// A comparison of the client's views with a fold of the log, once that is possible.
    pub check: Option<DigestCheck>,
    /// A promise that the cluster broke, which stopped the simulation.
    pub violation: Option<String>,
    /// The node that the client follows, or the region whose log it reads.
    pub followed: Option<String>,
    /// The time since the client last heard of a leader, if that is longer than heartbeats take, or
    /// since the region that it reads fell silent.
    pub stale_ms: Option<u64>,
    /// The availability so far.
    pub sla: SlaState,
    /// The beliefs of each node and client about the nodes.
    pub beliefs: Vec<ObserverState>,
    /// The faults so far, and those to come. Empty for a past moment.
    pub chaos: ChaosState,
    /// The leaders so far, the oldest first and as many as the time bar can show. Each term lasts
    /// until the next.
    pub terms: Vec<TermState>,
}

/// The part of the cluster that takes writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Leadership<'a> {
    /// The leader.
    Leader(&'a str),
    /// There is no leader at the moment.
    Nobody,
    /// Every running region, because each has its own log.
    Regions(&'a RegionsState),
}

impl ClusterState {
    /// Returns the part of the cluster that takes writes.
    pub const fn leadership(&self) -> Leadership<'_> {
        match (&self.regions, &self.leader) {
            (Some(regions), _) => Leadership::Regions(regions),
            (None, Some(leader)) => Leadership::Leader(leader.as_str()),
            (None, None) => Leadership::Nobody,
        }
    }

    /// Returns the servers behind the balancer, if there are any.
    pub fn servers(&self) -> impl Iterator<Item = &ServerState> {
        self.balancer.iter().flat_map(|balancer| &balancer.servers)
    }
}

/// A period with one leader, or without any.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TermState {
    /// The name of the leader; none if there was none.
    pub leader: Option<String>,
    /// Its epoch or, without a leader, the highest one until then.
    pub epoch: u64,
    /// The start, in simulated milliseconds.
    pub since_ms: u64,
    /// The position of the client's last event at the start.
    pub position: u64,
}

/// The simulated cluster at a past moment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PastCluster {
    /// Its state at that moment.
    pub state: ClusterState,
    /// The position of the client's last event at that moment.
    pub position: u64,
    /// The time at which the client got that event, in simulated milliseconds.
    pub from_ms: u64,
    /// The time at which it got the next one, in simulated milliseconds.
    pub until_ms: u64,
}

/// The beliefs of a node or client about the nodes. They may be wrong.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObserverState {
    /// The name of the node or client.
    pub name: String,
    /// Its condition. Unless it is running, it learns nothing new.
    pub condition: ObserverCondition,
    /// Its belief about each node, in their order; empty if it is down.
    pub beliefs: Vec<BeliefState>,
}

/// The condition of a node, a client, a server or a region.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ObserverCondition {
    /// It is running.
    Running,
    /// It is frozen: its beliefs get older.
    Frozen,
    /// It does not run.
    Down,
}

/// A belief about a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BeliefState {
    /// The role of the node, as far as the observer knows.
    pub role: BelievedRole,
    /// The epoch of a leader; none for other roles.
    pub epoch: Option<u64>,
    /// The milliseconds since the node was last heard, by the observer's clock. None if it never
    /// was, or if it is the observer itself.
    pub age_ms: Option<u64>,
    /// The suspicion φ in thousandths, if the observer uses it: the higher, the less likely the
    /// node is only late.
    pub phi_milli: Option<u32>,
    /// True if the node is the observer itself.
    pub is_self: bool,
}

/// The role that a node is believed to have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum BelievedRole {
    /// It leads.
    Leader,
    /// It has the lease but does not lead yet. Only the node itself knows this.
    Candidate,
    /// It stands by.
    Standby,
    /// It has been silent for too long.
    Suspect,
    /// Nothing is known of it.
    Unknown,
}

/// The faults that were caused on purpose, and those to come.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChaosState {
    /// The description of the scenario, if one is played.
    pub about: Option<String>,
    /// The next steps of the scenario, as many as a person would read.
    pub next: Vec<StepState>,
    /// The number of all steps to come.
    pub queued: u64,
    /// The steps so far, the latest first and as many as the page can show.
    pub done: Vec<FaultState>,
}

impl ChaosState {
    /// Returns the faults and repairs, the latest first.
    pub fn faults(&self) -> impl Iterator<Item = &FaultState> {
        self.done.iter().filter(|one| !one.is_write)
    }
}

/// A step of a scenario.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepState {
    /// Its time, in simulated milliseconds.
    pub at_ms: u64,
    /// Its text, as in a scenario.
    pub text: String,
}

/// A fault, a repair or a write.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultState {
    /// The step.
    pub step: StepState,
    /// The position of the client's last event at that time.
    pub position: u64,
    /// The time at which it ends by itself, in simulated milliseconds; none if it does not.
    pub until_ms: Option<u64>,
    /// The position of the client's last event when it ended.
    pub until_position: Option<u64>,
    /// True if it is a repair.
    pub mends: bool,
    /// True if it is a write.
    pub is_write: bool,
}

/// A node at one moment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeState {
    /// Its name.
    pub name: String,
    /// The number of its region.
    pub region: u8,
    /// Its zone.
    pub zone: String,
    /// Its role.
    pub role: NodeRole,
    /// Its epoch.
    pub epoch: u64,
    /// The milliseconds since its last heartbeat was received.
    pub heartbeat_age_ms: Option<u64>,
    /// The last position of its log.
    pub position: u64,
    /// The milliseconds by which its clock is ahead.
    pub clock_off_ms: i64,
}

/// A balancer with its servers, at one moment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BalancerState {
    /// The name of the strategy by which it chooses a server.
    pub strategy: String,
    /// The number of commands that it sent to no server.
    pub shed: u64,
    /// The servers, in order.
    pub servers: Vec<ServerState>,
}

/// A server at one moment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServerState {
    /// Its name.
    pub name: String,
    /// Its zone.
    pub zone: String,
    /// The condition of its machine.
    pub condition: ObserverCondition,
    /// Its standing with the balancer.
    pub standing: Standing,
    /// Its weight, compared with the other servers.
    pub weight: u8,
    /// The number of commands that it is working on.
    pub in_flight: u32,
    /// The number of commands that it can work on at once.
    pub capacity: u32,
    /// The number of commands that it was sent.
    pub picked: u64,
    /// Its share of all commands in percent, rounded down.
    pub share_percent: u64,
    /// The number of commands that it did not answer or could not carry out.
    pub failed: u64,
    /// The node that it follows.
    pub follows: Option<String>,
    /// The last position of its copy of the log.
    pub position: u64,
}

/// Whether a balancer sends commands to a server, and if not, why.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Standing {
    /// It gets its share.
    Serving,
    /// Its share is growing.
    WarmingUp {
        /// The part of its share that it gets.
        percent: u8,
    },
    /// Its answers were bad, so it gets no commands for a while.
    Ejected {
        /// The milliseconds until it gets commands again.
        left_ms: u64,
    },
    /// Its health checks fail.
    Unwell,
    /// It finishes its commands and gets no new ones.
    Draining,
    /// It has no commands and gets none.
    Drained,
}

/// The role of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum NodeRole {
    /// It accepts commands.
    Leader,
    /// It has the lease, and checks its log before it leads.
    Candidate,
    /// It keeps a copy of the leader's log.
    Standby,
    /// It is silent, so the others assume that it is down.
    Suspect,
    /// It believes that it leads, but the others have a later epoch.
    Fenced,
    /// It is frozen, as in a long pause of its machine.
    Frozen,
    /// It is down.
    Down,
}

/// A comparison of the client's views with a fold of the leader's log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DigestCheck {
    /// The position of both.
    pub position: u64,
    /// The digest of the client's views.
    pub views: String,
    /// The digest of a fold of the log.
    pub log: String,
}

impl DigestCheck {
    /// Returns true if both digests are equal.
    pub fn is_equal(&self) -> bool {
        self.views == self.log
    }
}
