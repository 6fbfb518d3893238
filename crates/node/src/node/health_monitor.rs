//! Polls the health of a node every second, and logs what has changed. A leader that is too old hands over.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use everview_sync::wire::MemberReport;

use super::Node;
use crate::platform::logging;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The number of consecutive polls after which another node counts as down, or its views as different. It may
/// seem so for a moment after an outage, or while definitions change.
const CONFIRMING_POLLS: u32 = 3;

/// The other nodes of a cluster, each with the polls in a row at which something was wrong.
#[derive(Default)]
struct DivergenceDetector {
    down: BTreeMap<String, u32>,
    differing: BTreeMap<String, u32>,
}

impl DivergenceDetector {
    /// Records the reported states of the nodes. Returns the number of those whose views differ.
    fn poll(&mut self, own: &MemberReport, others: &[MemberReport]) -> usize {
        let names: BTreeSet<_> = others.iter().map(|other| &other.node).collect();
        self.down.retain(|name, _| names.contains(name));
        self.differing.retain(|name, _| names.contains(name));
        for other in others {
            let node = &*other.node;
            let position = other.position;
            match debounce(self.down.entry(node.into()).or_default(), other.is_down) {
                Some(true) => logging::warn!(node, "another node is down"),
                Some(false) => logging::info!(node, "another node is back"),
                None => {}
            }
            if other.is_down {
                self.differing.remove(node);
            } else if (&other.lineage, position) == (&own.lineage, own.position) {
                let polls = self.differing.entry(node.into()).or_default();
                match debounce(polls, other.digest != own.digest) {
                    Some(true) => logging::warn!(node, position, "another node has other views"),
                    Some(false) => logging::info!(node, "another node has the same views again"),
                    None => {}
                }
            }
        }
        self.differing.values().filter(|polls| CONFIRMING_POLLS <= **polls).count()
    }
}

/// Counts a poll. Returns `is_wrong` if that is news.
fn debounce(polls: &mut u32, is_wrong: bool) -> Option<bool> {
    let before = std::mem::replace(polls, if is_wrong { polls.saturating_add(1) } else { 0 });
    ((CONFIRMING_POLLS <= before) != (CONFIRMING_POLLS <= *polls)).then_some(is_wrong)
}

impl Node {
    /// Runs until its runtime ends.
    pub(crate) async fn monitor_health(self: Arc<Self>) {
        let mut suspicions = DivergenceDetector::default();
        let mut was_faulty = false;
        let mut known = 0;
        loop {
            let fault = self.health().fault().cloned();
            match (std::mem::replace(&mut was_faulty, fault.is_some()), fault) {
                (false, Some(fault)) => logging::error!("the node is not ready: {fault}"),
                (true, None) => logging::info!("the node works again"),
                _ => {}
            }
            let views = self.views.state();
            if views.is_current && std::mem::replace(&mut known, views.quarantined) < known {
                logging::warn!(events = known, "views have events in quarantine: see /views");
            }
            // A node that is out of touch receives no heartbeats.
            if let [own, others @ ..] = &self.report().nodes[..]
                && !own.is_down
            {
                let differing = suspicions.poll(own, others);
                self.metrics.differing.set(differing.try_into().unwrap_or(i64::MAX));
            }
            self.hand_over_if_too_old().await;
            self.metrics.requests.log_suppressed();
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(position: u64, digest: &str) -> MemberReport {
        let mut member = MemberReport::default();
        member.position = position;
        member.digest = digest.into();
        member
    }

    #[test]
    fn views_differ_from_the_third_look_at_one_position_until_they_are_seen_equal() {
        let mut suspicions = DivergenceDetector::default();
        let mut look =
            |position, digest| suspicions.poll(&member(5, "a"), &[member(position, digest)]);

        assert_eq!([0; 4].map(|_| look(6, "b")), [0; 4]);
        assert_eq!([0; 4].map(|_| look(5, "b")), [0, 0, 1, 1]);
        assert_eq!([look(6, "c"), look(5, "a"), look(5, "b")], [1, 0, 0]);
    }
}
