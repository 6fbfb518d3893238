//! The shared log in `PostgreSQL`: a row for each entry.
//!
//! Every write is a single statement, so a frozen node holds no lock.

mod connection_string;
mod hosts;
mod login;
mod pooler;
mod servers;
mod source_address;
mod tables;

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::future::try_join;
use tokio::task::JoinSet;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Client, Error, Row};

use super::{
    AppendOutcome, BlockedWrites, PAGE_BYTES, PAGE_ENTRIES, PostgresTimeline, PromotedServer,
    SharedLogStore, StalePrimary, StoreObservation, StoreReport, unavailable,
};
use crate::log::LogError;
use crate::platform::logging;
#[cfg(feature = "static-files")]
pub(crate) use connection_string::secret_files;
pub(super) use hosts::connect;
pub(crate) use login::HostLogin;
pub(crate) use pooler::refuse_pooler;
use servers::{Durability, ServerList};
pub(crate) use source_address::{SourceAddress, SourceHost};
use tables::StoreSchema;

const VERSION: &str = "
    SELECT split_part(current_setting('server_version'), ' ', 1),
        current_setting('server_version_num')::int >= 150000";

const READ: &str = "
    SELECT number, entry FROM (
        SELECT *, sum(length(entry)) OVER (ORDER BY number) - length(entry) AS before
        FROM {schema}.everview_log WHERE number > $1 ORDER BY number LIMIT $2
    ) page WHERE before < $3 ORDER BY number";

const APPEND: &str = "
    INSERT INTO {schema}.everview_log SELECT $1 + 1, $2
    WHERE $1 = (SELECT coalesce(max(number), 0) FROM {schema}.everview_log)
    ON CONFLICT DO NOTHING RETURNING number";

const SET_SECRETS: &str = "
    INSERT INTO {schema}.everview_secrets AS known VALUES ($1, 1, $3)
    ON CONFLICT (block) DO UPDATE SET revision = $2 + 1, secrets = $3 WHERE known.revision = $2";

/// The milliseconds for which the oldest write with the text `$1` has waited, if it has for `$2` seconds or
/// its table is locked, and whether writes wait for a replica. One that is still being sent waits for its node.
const BLOCKED_WRITES: &str = "
    SELECT (extract(epoch FROM now() - min(query_start)) * 1000)::bigint,
        coalesce(bool_or(wait_event = 'SyncRep'), false)
            OR current_setting('synchronous_standby_names') <> ''
            AND current_setting('synchronous_commit') <> 'local'
            AND NOT EXISTS (
                SELECT FROM pg_stat_replication WHERE coalesce(sync_state IN ('sync', 'quorum'), true))
    FROM pg_stat_activity
    WHERE datname = current_database() AND state = 'active' AND strpos(query, $1) > 0
        AND wait_event_type IS DISTINCT FROM 'Client'
        AND (query_start < now() - make_interval(secs => $2) OR wait_event = 'relation')";

/// The beginnings of the codes of errors that pass, or that another host may not have: a lost
/// connection, a demoted primary, a deadlock, no memory, a lock, a shutdown, a failing system.
const PASSING: [&str; 8] = ["08", "25", "40", "532", "55", "57", "58", "XX"];

pub(in crate::cluster) struct PostgresStore {
    client: Client,
    schema: StoreSchema,
    writes: bool,
    /// None if the server does not report it.
    timeline: Option<PostgresTimeline>,
    replayed_ms: Option<u64>,
    servers: ServerList,
    /// True once the server has refused to list its sessions. Asking on would fill its log with errors.
    hides_sessions: AtomicBool,
    tasks: JoinSet<()>,
}

impl PostgresStore {
    /// Runs a statement in the schema. Its parameters are some numbers, then the bytes.
    async fn run(
        &self,
        statement: &'static str,
        numbers: &[u64],
        bytes: Option<&[u8]>,
    ) -> Result<Vec<Row>, Error> {
        let numbers: Vec<i64> = numbers.iter().map(|number| number.cast_signed()).collect();
        let mut all: Vec<(&(dyn ToSql + Sync), Type)> = Vec::new();
        all.extend(numbers.iter().map(|number| (number as _, Type::INT8)));
        all.extend(bytes.iter().map(|bytes| (bytes as _, Type::BYTEA)));
        self.client.query_typed(&statement.replace("{schema}", &self.schema.quoted), &all).await
    }
}

/// Converts the error of a write. A statement that the server has refused has changed nothing.
fn not_written(error: Error) -> LogError {
    let passes = |code: &SqlState| PASSING.iter().any(|start| code.code().starts_with(start));
    match error.as_db_error() {
        // Its details would have the row, with the events of other clients.
        Some(refusal) if !passes(refusal.code()) => {
            LogError::Refused(format!("PostgreSQL answers {:?}", refusal.message()))
        }
        _ => unavailable(error),
    }
}

fn numbered(row: &Row) -> Result<(u64, Bytes), LogError> {
    let number = row.try_get(0).map(i64::cast_unsigned).map_err(unavailable)?;
    Ok((number, row.try_get::<_, Vec<u8>>(1).map_err(unavailable)?.into()))
}

#[async_trait]
impl SharedLogStore for PostgresStore {
    async fn examine(&self, may_create: bool) -> Result<StoreReport, LogError> {
        let version = self.client.query_typed_one(VERSION, &[]).await.map_err(unavailable)?;
        let name = format!("PostgreSQL {}", version.get::<_, &str>(0));
        if !version.get::<_, bool>(1) {
            return Err(LogError::Unsuitable(format!(
                "expected version 15 or later, found {name}"
            )));
        }
        let ((mut caveats, has_log), durability) = try_join(
            self.schema.examine(&self.client, may_create, self.writes),
            Durability::read(&self.client),
        )
        .await?;
        if self.servers.has_other_hosts() && self.timeline.is_none() {
            let caveat = "An old primary cannot be told from a new one without EXECUTE on pg_control_system()";
            caveats.insert(0, caveat.into());
        }
        Ok(StoreReport { name, caveats, changing_caveats: durability.caveats(), has_log })
    }

    fn max_entry_bytes(&self) -> usize {
        64 << 20
    }

    fn staleness(&self) -> Duration {
        Duration::ZERO
    }

    fn timeline(
        &self,
        known: Option<PostgresTimeline>,
    ) -> Result<Option<PostgresTimeline>, StalePrimary> {
        match self.timeline.zip(known) {
            Some((own, known)) if self.servers.has_other_hosts() && own.is_replaced_by(known) => {
                Err(StalePrimary { known, found: own })
            }
            _ => Ok(self.timeline),
        }
    }

    fn promotion(&self) -> PromotedServer {
        let name = self.servers.has_other_hosts().then(|| self.servers.primary.clone());
        PromotedServer { name, replayed_ms: self.replayed_ms }
    }

    async fn observe(&self) -> Result<StoreObservation, LogError> {
        self.servers.observe(&self.client, self.timeline).await
    }

    async fn blocked_writes(&self) -> Result<Option<BlockedWrites>, LogError> {
        if self.hides_sessions.load(Ordering::Relaxed) {
            return Ok(None);
        }
        let write = format!("INSERT INTO {}.everview_", self.schema.quoted);
        let seconds = BlockedWrites::MIN_WAIT.as_secs_f64();
        let found = self
            .client
            .query_typed_one(BLOCKED_WRITES, &[(&write, Type::TEXT), (&seconds, Type::FLOAT8)])
            .await;
        let row = match found.map_err(not_written) {
            Err(LogError::Refused(_)) => {
                self.hides_sessions.store(true, Ordering::Relaxed);
                return Ok(None);
            }
            row => row?,
        };
        let waited_ms: Option<i64> = row.try_get(0).map_err(unavailable)?;
        let awaits_replica = row.try_get(1).map_err(unavailable)?;
        let waited = Duration::from_millis(waited_ms.unwrap_or_default().unsigned_abs());
        Ok((awaits_replica || waited_ms.is_some())
            .then_some(BlockedWrites { waited, awaits_replica }))
    }

    async fn head(&self) -> Result<u64, LogError> {
        let last = "SELECT number, ''::bytea FROM {schema}.everview_log ORDER BY 1 DESC LIMIT 1";
        let rows = self.run(last, &[], None).await.map_err(unavailable)?;
        rows.first().map_or(Ok(0), |row| Ok(numbered(row)?.0))
    }

    async fn read(&self, after: u64) -> Result<Vec<(u64, Bytes)>, LogError> {
        let page = [after, PAGE_ENTRIES.into(), PAGE_BYTES.into()];
        self.run(READ, &page, None).await.map_err(unavailable)?.iter().map(numbered).collect()
    }

    async fn append(&self, after: u64, entry: Bytes) -> Result<AppendOutcome, LogError> {
        match self.run(APPEND, &[after], Some(&entry)).await {
            Ok(rows) if rows.is_empty() => Ok(AppendOutcome::Overtaken),
            Ok(_) => Ok(AppendOutcome::Placed),
            Err(error) if error.code() == Some(&SqlState::LOCK_NOT_AVAILABLE) => {
                Ok(AppendOutcome::Blocked)
            }
            Err(error) => Err(not_written(error)),
        }
    }

    async fn secrets(&self, block: u32) -> Result<Option<(u64, Bytes)>, LogError> {
        let select = "SELECT revision, secrets FROM {schema}.everview_secrets WHERE block = $1";
        let rows = self.run(select, &[block.into()], None).await.map_err(unavailable)?;
        rows.first().map(numbered).transpose()
    }

    async fn set_secrets(&self, block: u32, revision: u64, bytes: Bytes) -> Result<(), LogError> {
        let set = self.run(SET_SECRETS, &[block.into(), revision], Some(&bytes)).await;
        set.map(drop).map_err(not_written)
    }

    async fn clear(&self) -> Result<(), LogError> {
        let clear = "TRUNCATE {schema}.everview_log, {schema}.everview_secrets";
        self.run(clear, &[], None).await.map(drop).map_err(not_written)
    }

    async fn announce(&self, notice: Bytes) -> Result<(), LogError> {
        let notify = "SELECT pg_notify($1, replace(encode($2, 'base64'), chr(10), ''))";
        let channel = &self.schema.channel;
        let notice = &notice[..];
        let sent =
            self.client.query_typed(notify, &[(channel, Type::TEXT), (&notice, Type::BYTEA)]).await;
        // Unlike a lost notice, one that is too long is not made up for by the next.
        if sent
            .as_ref()
            .is_err_and(|error| error.code() == Some(&SqlState::INVALID_PARAMETER_VALUE))
        {
            logging::warn!(
                "PostgreSQL refuses a message of {} bytes to the other nodes, so they may report this \
                 node as down: shorten --name and --advertise",
                notice.len()
            );
        }
        sent.map(drop).map_err(unavailable)
    }
}
