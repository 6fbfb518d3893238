//! The replication slots: the one that keeps the changes, and those that only give a snapshot.

use std::pin::pin;
use std::time::{Duration, Instant};

use serde::Deserialize;
use tokio::time::{sleep, timeout};

use super::cancel::CancelOnDrop;
use super::database::{CONNECTION_CHECK, SourceDatabase};
use super::error::SourceError;
use super::replication::ReplicationConnection;
use crate::services::sources::SourceWatch;

const SLOT: &str = "
    SELECT json_build_object(
        'reader', active_pid,
        'confirmed', coalesce(confirmed_flush_lsn - '0/0', 0),
        'is_lost', wal_status IS NULL OR wal_status = 'lost',
        'retained_bytes', greatest(pg_current_wal_lsn() - restart_lsn, 0)
    )::text FROM pg_replication_slots WHERE slot_name = $1";

/// How long the server may take to notice that the last reader has hung up, and how often it is asked.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(2);
const RELEASE_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// How often the server is asked whom a new slot waits for.
const BLOCKER_POLL_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, Copy, Deserialize)]
pub(super) struct ReplicationSlot {
    /// The process that uses it.
    pub(super) reader: Option<i32>,
    pub(super) confirmed: u64,
    pub(super) is_lost: bool,
    pub(super) retained_bytes: u64,
}

/// A slot that was just created.
pub(super) struct NewSlot {
    /// The LSN before which its snapshot has all transactions.
    pub(super) lsn: u64,
    /// The name of the snapshot, which lasts as long as the connection.
    pub(super) snapshot: String,
    _connection: ReplicationConnection,
}

impl SourceDatabase {
    /// Returns the name of the slot. All databases of a server share these names.
    pub(super) fn slot_name(&self) -> String {
        format!("{}_{}", self.prefix, self.server.database_oid)
    }

    /// Returns the warning for a server without a limit for the WAL of slots.
    pub(super) fn wal_warning(&self) -> String {
        format!(
            "while no node runs, the database keeps its WAL without a limit: set \
             max_slot_wal_keep_size. When you stop for good, run `everview source drop --source URL \
             --source-name {}`",
            self.prefix
        )
    }

    pub(super) async fn slot(&self) -> Result<Option<ReplicationSlot>, SourceError> {
        self.ask(SLOT, &[&self.slot_name()]).await
    }

    /// Returns the slot once nobody reads it.
    pub(super) async fn free_slot(&self) -> Result<Option<ReplicationSlot>, SourceError> {
        self.wait_for_release(&self.slot_name()).await
    }

    async fn wait_for_release(&self, name: &str) -> Result<Option<ReplicationSlot>, SourceError> {
        let start = Instant::now();
        loop {
            let slot: Option<ReplicationSlot> = self.ask(SLOT, &[name]).await?;
            let Some(pid) = slot.and_then(|slot| slot.reader) else { return Ok(slot) };
            if RELEASE_TIMEOUT < start.elapsed() {
                return Err(SourceError::SlotInUse { slot: name.into(), pid });
            }
            sleep(RELEASE_POLL_INTERVAL).await;
        }
    }

    /// Drops a slot. This fails while somebody reads it.
    pub(super) async fn drop_slot(&self, name: &str) -> Result<(), SourceError> {
        self.ask("SELECT 'null' FROM pg_drop_replication_slot($1::name)", &[name]).await
    }

    /// Creates the slot, and returns the LSN at which it begins.
    pub(super) async fn create_slot(&self, watch: &SourceWatch) -> Result<u64, SourceError> {
        let failover = if 17 <= self.server.version { ", FAILOVER" } else { "" };
        let slot = format!("{} LOGICAL pgoutput (SNAPSHOT 'nothing'{failover})", self.slot_name());
        Ok(self.create(&slot, watch).await?.lsn)
    }

    /// Creates a temporary slot. It always has the same name, so that abandoned ones do not add up.
    pub(super) async fn export_snapshot(
        &self,
        watch: &SourceWatch,
    ) -> Result<NewSlot, SourceError> {
        let name = format!("{}_copy", self.slot_name());
        self.wait_for_release(&name).await?;
        self.create(&format!("{name} TEMPORARY LOGICAL pgoutput (SNAPSHOT 'export')"), watch).await
    }

    async fn create(&self, slot: &str, watch: &SourceWatch) -> Result<NewSlot, SourceError> {
        let mut connection = ReplicationConnection::connect(self).await?;
        // Only SQL starts the timer of this check. Without it, the slot of a node that is killed would stay
        // busy until the open transactions have ended.
        match connection.run(&format!("{CONNECTION_CHECK}; SELECT 1")).await {
            Ok(_) | Err(SourceError::Refused { .. }) => {}
            Err(error) => return Err(error),
        }
        let pid = connection.pid.to_string();
        let command = format!("CREATE_REPLICATION_SLOT {slot}");
        let cancel = CancelOnDrop::new(&self.host, connection.cancel_key());
        let values = {
            let mut creating = pin!(cancel.during(connection.run(&command)));
            loop {
                if let Ok(values) = timeout(BLOCKER_POLL_INTERVAL, &mut creating).await {
                    break values?;
                }
                let blocker: Option<i32> =
                    self.ask("SELECT (pg_blocking_pids($1::int))[1]::text", &[&pid]).await?;
                let problem = blocker
                    .map(|pid| format!("the copy waits for the open transaction of process {pid}"));
                watch.report(|status| status.problem = problem);
            }
        };
        watch.report(|status| status.problem = None);
        let unexpected = || SourceError::Unexpected("the beginning of a slot");
        let [_, lsn, snapshot, _] = values.try_into().map_err(|_| unexpected())?;
        let lsn = pg_walstream::parse_lsn(&lsn).map_err(|_| unexpected())?;
        Ok(NewSlot { lsn, snapshot, _connection: connection })
    }
}
