//! Notices that a thread or a long-lived task of a node has ended.
//!
//! Nothing is restarted, since a panic may have left shared state half changed. Instead both probes
//! fail, so that the process is replaced, and the node leaves its cluster as if it had crashed.

use std::panic::{AssertUnwindSafe, resume_unwind};
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};

use futures_util::FutureExt as _;

use super::Node;
use crate::cluster::Cluster;

/// A part that a node cannot work without. It has only the name: the message of a panic may quote events.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum EndedPart {
    #[error("the thread `{0}` has ended: restart the node. Its standard error has the panic")]
    Thread(&'static str),
    #[error("the task `{0}` has ended: restart the node. Its standard error has the panic")]
    Task(&'static str),
}

/// Remembers the first part that has ended. Later ones are usually its consequences.
#[derive(Clone)]
pub(crate) struct Supervisor {
    first: Arc<OnceLock<EndedPart>>,
    cluster: Option<Arc<Cluster>>,
}

impl Supervisor {
    pub(super) fn new(cluster: Option<Arc<Cluster>>) -> Self {
        Self { first: Arc::default(), cluster }
    }

    pub(crate) fn report(&self, part: EndedPart) {
        self.first.get_or_init(|| part);
        if let Some(cluster) = &self.cluster {
            cluster.has_left.store(true, Ordering::Relaxed);
        }
    }

    /// Returns a task that reports its panic. It may return or be cancelled.
    pub(crate) fn watch<F: Future>(
        &self,
        name: &'static str,
        task: F,
    ) -> impl Future<Output = F::Output> + use<F> {
        let supervisor = self.clone();
        AssertUnwindSafe(task).catch_unwind().map(move |result| {
            result.unwrap_or_else(|panic| {
                supervisor.report(EndedPart::Task(name));
                resume_unwind(panic)
            })
        })
    }
}

impl Node {
    /// Returns the first part that has ended. The vitals ask every second, so a leader gives up its
    /// lease also if nobody probes it.
    pub(crate) fn ended_part(&self) -> Option<EndedPart> {
        if self.views.has_ended() {
            self.supervisor.report(EndedPart::Thread("views"));
        } else if self.writer.has_ended() {
            self.supervisor.report(EndedPart::Thread("writer"));
        }
        self.supervisor.first.get().copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::MemoryLog;
    use crate::node::NodeFailure;
    use crate::server::EmbeddedNode;

    #[tokio::test]
    async fn a_task_counts_as_ended_only_after_a_panic() {
        let embedded = EmbeddedNode::with_log(MemoryLog::default()).unwrap();
        let node = embedded.node();
        node.supervisor.watch("finished", async {}).await;
        drop(node.supervisor.watch("cancelled", async {}));
        assert_eq!(node.ended_part(), None);

        for name in ["first", "second"] {
            let task = node.supervisor.watch(name, async { panic!("a bug") });
            assert!(tokio::spawn(task).await.is_err());
        }

        assert_eq!(
            node.health().worst_failure(),
            Some(&NodeFailure::Ended(EndedPart::Task("first")))
        );
    }
}
