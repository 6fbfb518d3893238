//! The part of the other nodes in an erasure: they prepare it in its turn, and confirm it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use everview_core::Position;
use serde_json::json;
use tokio::time::sleep;

use crate::cluster::{Cluster, ErasureTicket};
use crate::log::{ERASED_STREAM, LogError};
use crate::node::Node;
use crate::platform::logging;
use crate::views::{ErasurePlan, ErasurePreparation};
use crate::writer::{ClusterJob, WriteError};

/// The pause between two looks at the heartbeats of the other nodes.
const POLL_INTERVAL: Duration = Duration::from_millis(25);

/// The time after which a node that sends heartbeats, but does not confirm an erasure, counts as not reached.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(30);

/// The ticket of this node's erasure, until it is dropped. A node on its own needs none.
#[derive(Default)]
pub(super) struct ErasureTurn(Option<(Arc<Cluster>, ErasureTicket)>);

fn metadata_name(id: u64) -> String {
    format!("erasure/{id:016x}")
}

pub(super) async fn until(condition: impl Fn() -> bool) {
    while !condition() {
        sleep(POLL_INTERVAL).await;
    }
}

impl ErasureTurn {
    /// Announces the streams of a plan to the other nodes, unless it has done so. The metadata record
    /// outlives the erasure, so it has the position of an event in place of each name.
    pub(super) async fn announce(
        &mut self,
        node: &Node,
        plan: &ErasurePlan,
    ) -> Result<(), WriteError> {
        let (None, Some(cluster)) = (&self.0, &node.cluster) else { return Ok(()) };
        let mut positions = Vec::new();
        for stream in plan.slots.keys() {
            positions.extend(node.readers.first_position(stream.clone()).await?.map(Position::get));
        }
        let id = getrandom::u64().map_err(|error| LogError::Other(error.into()))?;
        node.writer
            .add_metadata_records(vec![(metadata_name(id), json!(positions).to_string())])
            .await?;
        self.0 = Some((Arc::clone(cluster), cluster.members().draw_ticket(id, Instant::now())));
        Ok(())
    }

    pub(super) fn is_first(&self) -> bool {
        self.0
            .iter()
            .all(|(cluster, own)| cluster.members().first_ticket(Instant::now()) == Some(*own))
    }

    pub(super) async fn until_first(&self) {
        until(|| self.is_first()).await;
    }

    /// Waits until the other nodes are ready. Returns false if another erasure turns out to be first.
    pub(super) async fn until_prepared(&self) -> bool {
        let Some((cluster, own)) = &self.0 else { return true };
        until(|| !self.is_first() || cluster.members().are_prepared(*own, Instant::now())).await;
        self.is_first()
    }
}

impl Drop for ErasureTurn {
    fn drop(&mut self) {
        if let Some((cluster, _)) = &self.0 {
            cluster.members().erasures.own.wanted = None;
        }
    }
}

impl Node {
    /// Prepares each erasure of another node while it has the first ticket.
    pub(crate) async fn prepare_erasures_of_others(self: Arc<Self>, cluster: Arc<Cluster>) {
        let first = || {
            let members = cluster.members();
            members
                .first_ticket(Instant::now())
                .filter(|it| Some(*it) != members.erasures.own.wanted)
        };
        loop {
            cluster.members().erasures.own.prepared = None;
            sleep(POLL_INTERVAL).await;
            let Some(ticket) = first() else { continue };
            tokio::select! {
                () = self.stay_prepared(&cluster, ticket) => {}
                () = until(|| first() != Some(ticket)) => {}
            }
        }
    }

    /// Prepares an erasure, and returns if that has to be done again.
    async fn stay_prepared(&self, cluster: &Cluster, ticket: ErasureTicket) {
        let preparation = self.prepare_announced(ticket).await.unwrap_or_else(|error| {
            logging::warn!("the erasure of another node cannot be prepared: {error}");
            None
        });
        let Some(mut preparation) = preparation else {
            cluster.members().erasures.own.prepared = Some(ticket);
            return std::future::pending().await;
        };
        if preparation.ready().await {
            cluster.members().erasures.own.prepared = Some(ticket);
            preparation.ended().await;
        }
    }

    /// Begins to prepare an erasure. Returns none if its streams are erased already.
    async fn prepare_announced(
        &self,
        ticket: ErasureTicket,
    ) -> Result<Option<ErasurePreparation>, WriteError> {
        self.writer.in_cluster(ClusterJob::CatchUp).await?;
        let announcement =
            self.writer.metadata_records(vec![metadata_name(ticket.id)]).await?.pop().flatten();
        let positions = announcement.and_then(|text| serde_json::from_str::<Vec<u64>>(&text).ok());
        let mut streams = Vec::new();
        for position in positions
            .ok_or_else(|| LogError::Other("the log lacks the list of its streams".into()))?
        {
            let record = self.readers.read(Position::new(position).previous(), 1).await?.pop();
            streams.extend(record.map(|it| it.event()).transpose()?.map(|it| it.subject));
        }
        streams.retain(|stream| !stream.starts_with(ERASED_STREAM));
        let plan = self.writer.find_streams(&streams).await?.plan;
        if plan.slots.is_empty() {
            return Ok(None);
        }
        self.writer.prepare_erasure(&plan.into()).await.map(Some)
    }

    /// Waits until the store and the other nodes have all erasures that this node has. Returns the
    /// names of the nodes that cannot be reached.
    pub(super) async fn wait_for_other_nodes(&self) -> Result<Vec<String>, WriteError> {
        let Some(cluster) = &self.cluster else { return Ok(Vec::new()) };
        while !cluster.members().erasures.slots_to_destroy.is_empty() {
            // This fails if the store stays away.
            self.writer.in_cluster(ClusterJob::CatchUp).await?;
        }
        // Each erasure changes the lineage, and a node shows it only after its views were notified.
        let mut lineages = BTreeSet::new();
        let deadline = Instant::now() + CONFIRM_TIMEOUT;
        loop {
            lineages.insert(self.feed.history().lineage().to_string());
            let mut behind = cluster.members().peer_states(Instant::now());
            behind.retain(|node| !lineages.contains(&node.report.lineage));
            let now = Instant::now();
            if deadline < now || behind.iter().all(|node| !node.is_reachable(now)) {
                return Ok(behind.into_iter().map(|node| node.report.node).collect());
            }
            sleep(POLL_INTERVAL).await;
        }
    }
}
