//! The regular tasks of a node in a cluster, and its report.

use std::sync::Arc;
use std::time::{Duration, Instant};

use everview_protocol::wire::{ClusterReport, MemberReport};
use serde_json::json;

use super::{Action, Node};
use crate::cluster::{Cluster, Recorder};
use crate::writer::ClusterJob;
use crate::{clock, logging};

/// The number of moments that are recorded in a second.
const MOMENTS: u32 = 20;

impl Node {
    /// Returns false if a shared log may have events that this node has been missing for seconds.
    pub(crate) fn is_in_touch(&self) -> bool {
        self.cluster.as_ref().is_none_or(|cluster| cluster.members().is_in_touch(Instant::now()))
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
        let (pulse, mut own) = (self.pulse(), MemberReport::default());
        own.node = pulse.node;
        (own.epoch, own.lineage) = (pulse.epoch.get(), pulse.lineage.to_string());
        (own.head, own.position) = (pulse.head.get(), pulse.position.get());
        own.lag = own.head.saturating_sub(self.views.state().position.get());
        own.digest = pulse.digest.to_string();
        own.followers = self.metrics.followers.get().unsigned_abs();
        own
    }

    /// Keeps the node's heartbeat up to date, and reports failovers.
    pub(crate) async fn watch_cluster(self: Arc<Self>, cluster: Arc<Cluster>) {
        let (mut recorder, mut counts) = (Recorder::default(), [0; MOMENTS as usize]);
        for moment in (0..counts.len()).cycle() {
            let (mut own, count) = (self.own_report(), self.metrics.events.get());
            own.written = count - std::mem::replace(&mut counts[moment], count);
            let incident = {
                let mut members = cluster.members();
                own.address = members.own.address.take();
                members.own = own;
                recorder.record(&mut members, Instant::now(), clock::now().millis().unsigned_abs())
            };
            if let Some(incident) = incident {
                let (failover, cause) = (&incident.failover, &*incident.cause);
                if failover.to.as_ref() != Some(&failover.from) {
                    let (from, to, ms) =
                        (&*failover.from, failover.to.as_deref(), failover.total_ms);
                    logging::warn!(from, to, ms, cause, "a failover is complete");
                }
                let node = Arc::clone(&self);
                tokio::spawn(async move {
                    // If the log is gone again, the next report covers that.
                    let _ = node
                        .writer
                        .in_cluster(ClusterJob::Report(json!(incident).to_string()))
                        .await;
                    let (from, cause) = (incident.failover.from, incident.cause);
                    if let Some(to) = incident.failover.to.filter(|to| *to != from) {
                        node.audit.record(&Action::LeaderChanged { from, to, cause }).await;
                    }
                });
            }
            for stream in std::mem::take(&mut cluster.members().erased_again) {
                let node = Arc::clone(&self);
                let action = Action::SubjectErasedAgain { stream };
                tokio::spawn(async move { node.audit.record(&action).await });
            }
            tokio::time::sleep(Duration::from_secs(1) / MOMENTS).await;
        }
    }
}
