//! The health of a node. The probes, `/status`, the metrics and its followers all read it.

use std::time::Instant;

use everview_core::Position;
use everview_sync::wire::Liveness;

use super::{EndedPart, Node};
use crate::cluster::PeerState;
use crate::platform::version::VERSION;
use crate::slices::ClosingCause;

/// A reason why a node is not ready.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum NodeFailure {
    #[error("{0}")]
    Ended(EndedPart),
    /// The log takes no events.
    #[error("{0}")]
    Writes(String),
    #[error("the shared log does not answer")]
    OutOfTouch,
    #[error(
        "Everview {VERSION} cannot read or build the definitions in force, so this node's slices and \
         public views are closed: upgrade it, give it more memory, or roll the definitions back"
    )]
    UnreadableDefinitions,
    #[error("{0}")]
    Rules(String),
    /// A reader has found a damaged event.
    #[error("{0}")]
    Damage(String),
    /// The views cannot go on.
    #[error("{0}")]
    Views(String),
    /// Users get nothing from this node, and would from one with more memory.
    #[error(
        "all slices are closed, since the views that give permissions have outgrown this node's \
         budget or cannot be read: /views names them. Raise --memory or --view-budget"
    )]
    SlicesClosed,
    #[error("the views are at event {position} of {head}")]
    Folding { position: Position, head: Position },
    #[error("the node copies the shared log anew")]
    CopyingAnew,
    #[error("the node is stopping")]
    Draining,
}

impl NodeFailure {
    /// Returns true if reads still work, and the cause may be the store, which all nodes share.
    const fn is_of_log(&self) -> bool {
        matches!(self, Self::Writes(_) | Self::OutOfTouch)
    }
}

/// All failures of a node at one time, the gravest first.
#[derive(Debug, Clone)]
pub(crate) struct NodeHealth(Vec<NodeFailure>);

impl NodeHealth {
    pub(crate) const fn is_ready(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns true if reactions may do their work, which needs no slices.
    pub(crate) fn allows_reactions(&self) -> bool {
        self.0.iter().all(|it| matches!(it, NodeFailure::SlicesClosed | NodeFailure::Draining))
    }

    /// Returns why the node is not ready.
    pub(crate) fn worst_failure(&self) -> Option<&NodeFailure> {
        self.0.first()
    }

    /// Does the same, unless the node only has events to fold or was told to stop.
    pub(crate) fn fault(&self) -> Option<&NodeFailure> {
        self.worst_failure()
            .filter(|it| !matches!(it, NodeFailure::Folding { .. } | NodeFailure::Draining))
    }

    /// Returns true if the log does not answer, or takes no writes.
    pub(crate) fn lacks_log(&self) -> bool {
        self.0.iter().any(NodeFailure::is_of_log)
    }

    /// Returns why the views may lack events, and cannot get them now.
    pub(crate) fn of_rows(&self) -> Option<&NodeFailure> {
        self.0.iter().find(|failure| {
            matches!(
                failure,
                NodeFailure::Ended(_) | NodeFailure::OutOfTouch | NodeFailure::Views(_)
            )
        })
    }
}

impl Node {
    pub(crate) fn health(&self) -> NodeHealth {
        let views = self.views.state();
        let folding = || NodeFailure::Folding { position: views.position, head: self.feed.head() };
        let closes_alone =
            views.closing_cause == Some(ClosingCause::Resources) && !self.others_close_slices();
        let failures = [
            self.ended_part().map(NodeFailure::Ended),
            self.writer.failure().map(NodeFailure::Writes),
            (!self.is_in_sync()).then_some(NodeFailure::OutOfTouch),
            self.has_unreadable_definitions().then_some(NodeFailure::UnreadableDefinitions),
            self.writer.rules.borrow().failure.clone().map(NodeFailure::Rules),
            self.readers.damage().map(NodeFailure::Damage),
            views.failure.clone().map(NodeFailure::Views),
            closes_alone.then_some(NodeFailure::SlicesClosed),
            (!views.is_current).then(folding),
            self.is_draining().then_some(NodeFailure::Draining),
        ];
        NodeHealth(failures.into_iter().flatten().collect())
    }

    /// Returns why a balancer should send requests elsewhere. A failure of the log is a reason only if another
    /// node does better: otherwise all nodes would leave the balancer, although reads work and writes wait.
    pub(crate) fn traffic_failure(&self) -> Option<NodeFailure> {
        let members = self.cluster.as_ref().map(|cluster| cluster.members());
        let (is_copying_anew, has_ready_peer) =
            members.map_or((false, false), |it| (it.is_copying_anew, it.has_ready_peer));
        let own = self.health().0.into_iter().find(|it| has_ready_peer || !it.is_of_log());
        own.or(is_copying_anew.then_some(NodeFailure::CopyingAnew))
    }

    /// Returns true if no other node of the cluster has open slices either. If all of them left the
    /// balancer then, nobody could send the definitions that repair them.
    fn others_close_slices(&self) -> bool {
        let Some(cluster) = &self.cluster else { return false };
        let others = cluster.members().peer_states(Instant::now());
        let closes =
            |other: &PeerState| other.gossip.as_ref().is_some_and(|(it, _)| it.has_no_slices);
        others.iter().any(closes)
            && others.iter().all(|it| closes(it) || it.state == Liveness::Down)
    }
}
