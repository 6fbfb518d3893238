//! The words for real nodes, their store and their followers.

use everview_sync::wire::{
    FollowersReport, Liveness, NodeStatus, ServerState, StatusReport, StoreStatus,
};

use super::format::{counted, grouped};
use super::health::{is_behind, listed};

#[cfg(test)]
mod tests;

/// The silence after which a node counts towards a lost zone, as in incidents. A slow store causes shorter ones.
const LOST_AFTER_MS: u64 = 3_000;

/// The nodes that have named one zone, or none.
pub(crate) struct NodeZone<'a> {
    pub(crate) name: Option<&'a str>,
    pub(crate) nodes: Vec<&'a NodeStatus>,
}

impl NodeZone<'_> {
    /// Returns true if all its nodes are down, and not all of them because they were told to stop.
    pub(crate) fn is_lost(&self) -> bool {
        self.nodes.iter().all(|it| it.state == Liveness::Down && LOST_AFTER_MS <= it.silent_ms)
            && self.nodes.iter().any(|node| !node.is_stopping)
    }
}

/// Returns the zones by name, each with its nodes by name. So the order is the same whichever node has answered.
pub(crate) fn zones(status: &StatusReport) -> Vec<NodeZone<'_>> {
    let mut zones: Vec<NodeZone<'_>> = Vec::new();
    for node in &status.nodes {
        let name = node.zone.as_deref();
        let place = zones.partition_point(|zone| zone.name < name);
        if zones.get(place).is_none_or(|zone| zone.name != name) {
            zones.insert(place, NodeZone { name, nodes: Vec::new() });
        }
        let nodes = &mut zones[place].nodes;
        nodes.insert(nodes.partition_point(|other| other.node < node.node), node);
    }
    zones
}

/// Returns the engine of the store, and how many of its servers run.
pub(crate) fn store_text(store: &StoreStatus) -> String {
    let all = store.servers.len();
    let running = store.servers.iter().filter(|server| server.state != ServerState::Down).count();
    let state = match all {
        _ if store.silent_ms.is_some() => "does not answer".into(),
        0 => "answers".into(),
        1 if store.needs_majority => "one server, no replica".into(),
        1 => "no replica is connected".into(),
        _ if store.needs_majority => {
            format!("{running} of {all} servers run, {} are needed", all / 2 + 1)
        }
        _ => format!("{running} of {all} servers run"),
    };
    let state = match store.timeline.filter(|_| store.silent_ms.is_none()) {
        Some(timeline) => format!("{state}, timeline {timeline}"),
        None => state,
    };
    if store.name.is_empty() { format!("It {state}") } else { format!("{}: {state}", store.name) }
}

/// Says where the followers of a node that is down have gone.
pub(crate) fn moved_text(node: &NodeStatus) -> String {
    let had = node.followers;
    let moved = node.moved.iter().map(|(_, count)| count).sum::<u64>();
    let to = listed(&node.moved.iter().map(|(node, _)| node.as_str()).collect::<Vec<_>>());
    let its = if had == 1 {
        "Its one follower".into()
    } else {
        format!("Its {} followers", grouped(had))
    };
    let have = |count| if count == 1 { "has" } else { "have" };
    match to {
        _ if had == 0 => "It had no followers.".into(),
        None => format!("{its} {} not come back.", have(had)),
        Some(to) if had <= moved => format!("{its} moved to {to}."),
        Some(to) => format!(
            "{} of its {} followers moved to {to}; {} {} not come back.",
            grouped(moved),
            grouped(had),
            grouped(had - moved),
            have(had - moved)
        ),
    }
}

/// Says who is affected by nodes that are down, or else who is behind. Key words are marked.
pub(crate) fn affected(status: &StatusReport, report: &FollowersReport) -> Vec<(String, bool)> {
    let down = status.nodes.iter().filter(|node| node.state == Liveness::Down);
    let down_words = |node: &NodeStatus| {
        [(format!("{} is down. ", node.node), true), (moved_text(node) + " ", false)]
    };
    let mut words: Vec<_> = down.flat_map(down_words).collect();
    if words.is_empty() {
        let behind = report.followers.iter().filter(|follower| is_behind(follower.lag)).count();
        let rest = match behind {
            _ if status.nodes.iter().any(|node| node.state == Liveness::Unknown) => {
                "Those of nodes that are not heard are unknown.".into()
            }
            0 => "None is behind.".into(),
            1 => "One is behind.".into(),
            _ => format!("{behind} are behind."),
        };
        let verb = if report.total == 1 { "is" } else { "are" };
        words = vec![
            (counted(report.total, "follower"), true),
            (format!(" {verb} connected. {rest}"), false),
        ];
    }
    words
}
