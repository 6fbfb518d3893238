//! The members of a cluster in the log: numbered metadata records, each with the whole list.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::{log_failure, now_ms};
use crate::cluster::{Cluster, Mode, Roster};
use crate::log::LogError;
use crate::log::metadata::MEMBERS;
use crate::services::Services;
use crate::writer::WriteError;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// How long a node that starts waits until the log lists it. It serves requests meanwhile.
const JOIN_TIMEOUT: Duration = Duration::from_secs(2);

impl Services {
    /// Reads the list from the log, and returns it with its number.
    async fn read_roster(&self, cluster: &Cluster) -> Result<(u64, Roster), WriteError> {
        let (number, text) =
            self.node.writer.last_metadata(MEMBERS).await?.unwrap_or((0, "{}".into()));
        let roster = serde_json::from_str(&text).map_err(|error| LogError::Corrupt {
            detail: format!(
                "the metadata record `{}` cannot be read: {error}",
                MEMBERS.name(number)
            ),
        })?;
        cluster.members().set_roster(&roster, Instant::now(), now_ms());
        self.status.has_roster.send_replace(true);
        Ok((number, roster))
    }

    /// Changes the list in the log. If another node changes it first, this begins again.
    async fn change_roster(
        &self,
        cluster: &Cluster,
        change: impl Fn(&mut Roster),
    ) -> Result<(), WriteError> {
        loop {
            let (number, before) = self.read_roster(cluster).await?;
            let mut roster = before.clone();
            change(&mut roster);
            if roster == before {
                return Ok(());
            }
            let text = serde_json::json!(roster).to_string();
            self.node.writer.add_metadata_records(vec![(MEMBERS.name(number + 1), text)]).await?;
        }
    }

    /// Adds this node to the list, so that it stays a member if all nodes die right after its start. If it is
    /// leaving, this removes it.
    ///
    /// A read-only node may lack the permission to write. [`Self::keep_roster`] lists such a node,
    /// and also one that starts while the store is away.
    pub(crate) async fn write_own_entry(&self) {
        let Some(cluster) = &self.node.cluster else { return };
        if cluster.members().mode == Mode::ReadOnly || !self.node.is_in_sync() {
            return;
        }
        let joining = async {
            // The other nodes would report a listed member without a heartbeat as down.
            // The wait cannot fail, since `cluster` owns the sender.
            let _ = cluster.has_sent_heartbeat.subscribe().wait_for(|has_sent| *has_sent).await;
            let update = |roster: &mut Roster| cluster.members().update_own_entry(roster);
            log_failure("the list of members", self.change_roster(cluster, update).await);
        };
        // After a timeout, `keep_roster` lists the node. The writer reports a store that fails.
        let _ = tokio::time::timeout(JOIN_TIMEOUT, joining).await;
    }

    /// Takes an ephemeral node that is stopping off the list.
    pub(crate) async fn leave_roster(&self) {
        if let Some(cluster) = self.node.cluster.as_ref().filter(|it| it.members().own.is_ephemeral)
        {
            // This has a heartbeat sent at once. Without its news, the others would list the node again.
            cluster.has_sent_heartbeat.send_replace(false);
            cluster.wake();
            self.write_own_entry().await;
        }
    }

    /// Follows the list. The node that saves the uptime also keeps it current.
    pub(super) async fn keep_roster(self: Arc<Self>) {
        let Some(cluster) = &self.node.cluster else { return };
        let update = |roster: &mut Roster| {
            if self.saves_uptime() {
                cluster.members().update_roster(roster, Instant::now(), now_ms());
            }
        };
        loop {
            log_failure("the list of members", self.change_roster(cluster, update).await);
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Waits a moment for the list, so that a node that has just started does not say that it is the only one.
    pub(super) async fn wait_for_roster(&self) {
        let mut has_roster = self.status.has_roster.subscribe();
        let _ = tokio::time::timeout(
            POLL_INTERVAL,
            has_roster.wait_for(|it| *it || self.node.cluster.is_none()),
        )
        .await;
    }

    /// Removes a node from the list. It joins again if it starts again.
    pub(crate) async fn remove_member(
        &self,
        cluster: &Cluster,
        name: &str,
    ) -> Result<(), WriteError> {
        self.change_roster(cluster, |roster| roster.retain(|member, _| member != name)).await?;
        cluster.members().forget(name, Instant::now());
        Ok(())
    }
}
