//! How many machines of a cluster may still fail.

use everview_protocol::session::{ClusterState, NodeRole, NodeState};

use super::format::duration;

#[cfg(test)]
mod tests;

/// The machines that run, and those that are needed to write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Quorum {
    pub(crate) all: usize,
    pub(crate) running: usize,
    pub(crate) needed: usize,
}

impl Quorum {
    /// Returns the quorum of a cluster whose nodes keep one log.
    pub(crate) fn of(cluster: &ClusterState) -> Option<Self> {
        let all = cluster.nodes.len();
        let running = cluster.nodes.iter().filter(|node| runs(node)).count();
        (0 < all).then_some(Self { all, running, needed: all / 2 + 1 })
    }

    /// Returns true if there are enough machines to write.
    pub(crate) const fn is_met(self) -> bool {
        self.needed <= self.running
    }

    /// Answers whether the cluster can write. A majority that runs may still lack a leader.
    pub(crate) const fn verdict(self, leader: Option<&str>) -> &'static str {
        match leader {
            _ if !self.is_met() => "No.",
            None => "Not until a leader is chosen.",
            Some(_) => "Yes.",
        }
    }

    /// Says what may still fail.
    pub(crate) fn words(self) -> String {
        match self.running.checked_sub(self.needed) {
            None => format!("{} of {} run, {} are needed", self.running, self.all, self.needed),
            Some(0) => "None may fail".to_owned(),
            Some(1) => "One may fail".to_owned(),
            Some(spare) => format!("{spare} may fail"),
        }
    }
}

/// Returns the leader, unless it is frozen: that one holds its lease for a while, but does no work.
pub(crate) fn working_leader(cluster: &ClusterState) -> Option<&str> {
    let is_working = |name: &&str| cluster.nodes.iter().all(|it| it.name != *name || runs(it));
    cluster.leader.as_deref().filter(is_working)
}

/// Returns the state of a cluster in a sentence. Its key words are marked.
pub(crate) fn sentence(cluster: &ClusterState) -> Vec<(String, bool)> {
    let off: Vec<&NodeState> = cluster.nodes.iter().filter(|node| !runs(node)).collect();
    let is_lost = |zone: &str| {
        let mut there = cluster.nodes.iter().filter(|node| node.zone == zone);
        2 <= cluster.nodes.len() && there.all(|node| node.role == NodeRole::Down)
    };
    let is_powerless = cluster
        .chaos
        .faults()
        .any(|fault| fault.step.text.contains("-outage") && fault.until_position.is_none());
    let failure = match off[..] {
        [] => None,
        [one, ..] if is_powerless && is_lost(&one.zone) => {
            Some(format!("Zone {} is lost.", one.zone))
        }
        [one] if one.role == NodeRole::Frozen => Some(format!("{} is frozen.", one.name)),
        [one] => Some(format!("{} is off.", one.name)),
        _ => Some(format!("{} of {} machines are off.", off.len(), cluster.nodes.len())),
    };
    let quorum = Quorum::of(cluster);
    match (working_leader(cluster), failure) {
        (Some(leader), None) => {
            let held = cluster.held_ms.map(|held| format!(" for {}", duration(held)));
            let rest = format!(" {leader} leads{}.", held.unwrap_or_default());
            vec![("Everything works.".to_owned(), true), (rest, false)]
        }
        (Some(leader), Some(failure)) => {
            let rest = match quorum.filter(|quorum| !quorum.is_met()) {
                Some(quorum) => format!(" {leader} cannot stay the leader: {}.", quorum.words()),
                None => format!(" {leader} leads, and everything works."),
            };
            vec![(failure, true), (rest, false)]
        }
        (None, _) => {
            let can = quorum.is_some_and(Quorum::is_met);
            let why = match quorum {
                Some(quorum) if !can => format!(" {}. Reading goes on.", quorum.words()),
                _ => {
                    " A majority has to choose a leader. Reading goes on, writing waits.".to_owned()
                }
            };
            vec![("Nobody leads.".to_owned(), true), (why, false)]
        }
    }
}

/// Returns what else may fail, and if the cluster could still write then.
pub(crate) fn outlook(cluster: &ClusterState) -> Vec<(String, bool)> {
    let Some(quorum) = Quorum::of(cluster) else { return Vec::new() };
    let without = |is_lost: &dyn Fn(&NodeState) -> bool| {
        let left = cluster.nodes.iter().filter(|node| runs(node) && !is_lost(node)).count();
        quorum.needed <= left
    };
    let mut all = vec![("One more machine".to_owned(), quorum.needed < quorum.running)];
    let mut places = |name: &str, of: &dyn Fn(&NodeState) -> String| {
        let mut known: Vec<String> = cluster.nodes.iter().map(of).collect();
        known.dedup();
        if 1 < known.len() && known.len() < cluster.nodes.len() {
            all.extend(known.into_iter().map(|place| {
                (format!("All of {name} {place}"), without(&|node: &NodeState| of(node) == place))
            }));
        }
    };
    places("zone", &|node| node.zone.clone());
    places("region", &|node| node.region.to_string());
    all
}

const fn runs(node: &NodeState) -> bool {
    !matches!(node.role, NodeRole::Down | NodeRole::Frozen)
}
