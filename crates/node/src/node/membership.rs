//! The regular tasks of a node in a cluster, and its report.

use std::sync::Arc;
use std::time::{Duration, Instant};

use everview_sync::wire::{ClusterReport, MemberReport};

use super::{AuditAction, Node};
use crate::cluster::Cluster;
use crate::platform::version::VERSION;

/// How often in a second the heartbeat is brought up to date.
const HEARTBEAT_UPDATES_PER_SECOND: u32 = 20;

impl Node {
    /// Returns false if a shared log may have events that this node has been missing for seconds.
    pub(crate) fn is_in_sync(&self) -> bool {
        self.cluster.as_ref().is_none_or(|cluster| cluster.members().is_in_sync(Instant::now()))
    }

    /// Returns the nodes that this one knows.
    pub(crate) fn report(&self) -> ClusterReport {
        if let Some(cluster) = &self.cluster {
            return cluster.members().report(Instant::now());
        }
        let mut report = ClusterReport::default();
        report.nodes.push(self.own_report());
        report
    }

    fn own_report(&self) -> MemberReport {
        let pulse = self.node_heartbeat();
        let mut own = MemberReport::default();
        own.node = pulse.node;
        own.epoch = pulse.epoch.get();
        own.lineage = pulse.lineage.to_string();
        own.head = pulse.head.get();
        own.position = pulse.position.get();
        own.lag = own.head.saturating_sub(self.views.state().position.get());
        own.digest = pulse.digest.to_string();
        own.followers = self.metrics.followers.get().unsigned_abs();
        own.version = Some(VERSION.into());
        own
    }

    /// Keeps the node's heartbeat up to date.
    pub(crate) async fn watch_cluster(self: Arc<Self>, cluster: Arc<Cluster>) {
        let mut counts = [0; HEARTBEAT_UPDATES_PER_SECOND as usize];
        for moment in (0..counts.len()).cycle() {
            let mut own = self.own_report();
            let count = self.metrics.events.get();
            own.written = count - std::mem::replace(&mut counts[moment], count);
            {
                let mut members = cluster.members();
                own.address = members.own.address.take();
                own.zone = members.own.zone.take();
                own.is_ephemeral = members.own.is_ephemeral;
                own.is_stopping = members.own.is_stopping;
                members.own = own;
            }
            for stream in std::mem::take(&mut cluster.members().erased_again) {
                let node = Arc::clone(&self);
                let action = AuditAction::SubjectErasedAgain { stream };
                tokio::spawn(async move { node.audit.record(&action).await });
            }
            tokio::time::sleep(Duration::from_secs(1) / HEARTBEAT_UPDATES_PER_SECOND).await;
        }
    }
}
