//! Observes the servers of `PostgreSQL`, and whether writes reach a second one.
//!
//! If the address has several hosts, these are the servers, and `hosts` probes each of them. A single host
//! may be a proxy, so the servers are then the primary and the replicas that it has listed.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use everview_sync::wire::{ServerState, StoreServer, StoreStatus};
use futures_util::future::join_all;
use tokio::sync::watch;
use tokio_postgres::error::SqlState;
use tokio_postgres::{Client, Error, Row};

use crate::cluster::store::{KnownReplicas, PostgresTimeline, StoreObservation, unavailable};
use crate::log::LogError;

const SETTINGS: &str = "
    SELECT current_setting('fsync') <> 'off',
        current_setting('synchronous_standby_names') <> ''
            AND current_setting('synchronous_commit') <> 'local',
        has_table_privilege('pg_catalog.pg_stat_replication', 'SELECT')
            AND has_table_privilege('pg_catalog.pg_stat_activity', 'SELECT')";

/// Only a role with `pg_monitor` is told the state of a replica, and whether it is synchronous. A sender
/// with a database serves a tool for change capture.
const REPLICAS: &str = "
    SELECT coalesce(nullif(application_name, 'walreceiver'), 'replica'),
        state = 'streaming' AND coalesce(replay_lag < interval '4 seconds', true),
        coalesce(sync_state IN ('sync', 'quorum'), true)
    FROM pg_stat_replication sender
    WHERE application_name <> 'pg_basebackup' AND state IS DISTINCT FROM 'backup'
        AND NOT EXISTS (SELECT FROM pg_stat_activity WHERE pid = sender.pid AND datname IS NOT NULL)
    ORDER BY 1 LIMIT 16";

/// The time for which a new connection waits for the first probe of a host, before that counts as down.
const FIRST_PROBE_TIMEOUT: Duration = Duration::from_millis(700);

/// The settings and replicas of a primary that decide whether an answered write can be lost.
pub(super) struct Durability {
    is_flushed: bool,
    is_synchronous: bool,
    /// None if the role may not list the replicas.
    has_synchronous_replica: Option<bool>,
    replicas: Vec<StoreServer>,
}

impl Durability {
    pub(super) async fn read(client: &Client) -> Result<Self, LogError> {
        let settings = client.query_typed_one(SETTINGS, &[]).await.map_err(unavailable)?;
        // Asking in vain would put an error into the server's log every few seconds.
        let may_list: bool = settings.try_get(2).map_err(unavailable)?;
        let rows = if may_list { replica_rows(client).await? } else { None };
        Self::of_rows(&settings, rows.as_deref()).map_err(unavailable)
    }

    fn of_rows(settings: &Row, rows: Option<&[Row]>) -> Result<Self, Error> {
        let mut replicas = Vec::new();
        let mut has_synchronous_replica = false;
        for row in rows.unwrap_or_default() {
            let state = match row.try_get(1)? {
                Some(true) => ServerState::Current,
                Some(false) => ServerState::Behind,
                None => ServerState::Connected,
            };
            replicas.push(StoreServer { name: row.try_get(0)?, state });
            has_synchronous_replica |= row.try_get::<_, bool>(2)?;
        }
        let is_flushed = settings.try_get(0)?;
        let is_synchronous = settings.try_get(1)?;
        let has_synchronous_replica = rows.map(|_| has_synchronous_replica);
        Ok(Self { is_flushed, is_synchronous, has_synchronous_replica, replicas })
    }

    pub(super) fn caveats(&self) -> Vec<String> {
        let caveats = [
            (!self.is_flushed, "A crash loses answered writes, since fsync is off"),
            (
                !self.is_synchronous,
                "No replica is synchronous: promoting one may lose answered writes",
            ),
            (
                self.is_synchronous && self.has_synchronous_replica == Some(false),
                "No synchronous replica is connected: writes wait for one",
            ),
            (
                self.has_synchronous_replica.is_none(),
                "The replicas are unknown without GRANT SELECT ON pg_stat_replication, pg_stat_activity",
            ),
        ];
        caveats.into_iter().filter(|(holds, _)| *holds).map(|(_, it)| it.into()).collect()
    }
}

/// Returns none if the role may not call the functions behind the views.
async fn replica_rows(client: &Client) -> Result<Option<Vec<Row>>, LogError> {
    match client.query_typed(REPLICAS, &[]).await {
        Err(error) if error.code() == Some(&SqlState::INSUFFICIENT_PRIVILEGE) => Ok(None),
        rows => rows.map(Some).map_err(unavailable),
    }
}

/// The servers beside the primary of a connection.
#[derive(Default)]
pub(super) struct ServerList {
    /// The name of the primary's host.
    pub(super) primary: String,
    /// The other hosts, each with the result of its latest probe.
    pub(super) others: Vec<ProbedHost>,
    pub(super) known_replicas: Arc<Mutex<KnownReplicas>>,
}

impl ServerList {
    pub(super) fn has_other_hosts(&self) -> bool {
        !self.others.is_empty()
    }

    pub(super) async fn observe(
        &self,
        client: &Client,
        timeline: Option<PostgresTimeline>,
    ) -> Result<StoreObservation, LogError> {
        let durability = Durability::read(client).await?;
        let caveats = durability.caveats();
        let mut status = StoreStatus::default();
        status.timeline = timeline.map(PostgresTimeline::number);
        status.has_second_copy = if durability.is_synchronous {
            durability.has_synchronous_replica
        } else {
            Some(false)
        };
        status.servers.push(StoreServer { name: self.primary.clone(), state: ServerState::Leads });
        if self.has_other_hosts() {
            status.servers.extend(join_all(self.others.iter().map(ProbedHost::server)).await);
            status.servers.sort_by(|one, other| one.name.cmp(&other.name));
        } else if durability.has_synchronous_replica.is_some() {
            let mut known = self.known_replicas.lock().unwrap_or_else(PoisonError::into_inner);
            status.servers.extend(known.complete(status.timeline, durability.replicas));
        }
        Ok(StoreObservation { status, is_synchronous: Some(durability.is_synchronous), caveats })
    }
}

/// Another host of the address.
pub(super) struct ProbedHost {
    pub(super) name: String,
    /// None until its first probe has ended.
    pub(super) state: watch::Receiver<Option<ServerState>>,
}

impl ProbedHost {
    async fn server(&self) -> StoreServer {
        let mut state = self.state.clone();
        let first = async { state.wait_for(Option::is_some).await.ok().and_then(|state| *state) };
        let state = tokio::time::timeout(FIRST_PROBE_TIMEOUT, first).await.ok().flatten();
        StoreServer { name: self.name.clone(), state: state.unwrap_or(ServerState::Down) }
    }
}
