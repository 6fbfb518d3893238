//! The phases in which a node stops.

use super::Node;

/// The phases in order. Without `--drain`, the middle ones take no time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum NodePhase {
    Serving,
    /// The probes fail, and requests are still answered.
    Draining,
    /// The balancer has had the time to notice that, so followers are sent away to connect again.
    Dismissing,
    /// No further requests are accepted.
    Stopping,
}

impl Node {
    pub(crate) fn set_phase(&self, phase: NodePhase) {
        self.phase.send_replace(phase);
        if let Some(cluster) = &self.cluster {
            cluster.members().own.is_stopping = NodePhase::Serving < phase;
        }
    }

    /// Returns true from the moment at which the node is told to stop.
    pub(crate) fn is_draining(&self) -> bool {
        NodePhase::Draining <= *self.phase.borrow()
    }

    pub(crate) fn is_stopping(&self) -> bool {
        *self.phase.borrow() == NodePhase::Stopping
    }

    /// Waits until followers have to go to another node.
    pub(crate) async fn dismissing(&self) {
        self.reach(NodePhase::Dismissing).await;
    }

    /// Waits until the node is stopping.
    pub(crate) async fn stopping(&self) {
        self.reach(NodePhase::Stopping).await;
    }

    async fn reach(&self, wanted: NodePhase) {
        // This cannot fail: the sender is a field of the node.
        let _ = self.phase.subscribe().wait_for(|phase| wanted <= *phase).await;
    }
}
