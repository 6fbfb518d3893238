//! A connection for SQL to the primary of the source.

use std::collections::btree_map::{BTreeMap, Entry};
use std::time::Duration;

use futures_util::future::join_all;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Client, Statement};

use super::error::SourceError;
use crate::cluster::store::postgres::HostLogin;
use crate::services::sources::Source;

/// How long the database may take for a login, and for a statement that reads no table.
pub(super) const LOGIN_TIMEOUT: Duration = Duration::from_secs(5);
pub(super) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(20);

/// The settings of every connection. Copy and stream have to write each value alike, and a frozen
/// node must not keep its locks.
pub(super) const SETTINGS: &str = "
    SET DateStyle = ISO; SET TimeZone = 'UTC'; SET IntervalStyle = iso_8601;
    SET extra_float_digits = 1; SET bytea_output = hex; SET plan_cache_mode = force_generic_plan;
    SET row_security = off; SET jit = off; SET statement_timeout = 0; SET lock_timeout = '3s';
    SET idle_in_transaction_session_timeout = '1min'; SET tcp_user_timeout = '1min'";

const SERVER: &str = "
    SELECT json_build_object(
        'version', current_setting('server_version_num')::int / 10000,
        'timeline', ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int,
        'database', current_database(),
        'database_oid', (SELECT oid::int8 FROM pg_database WHERE datname = current_database()),
        'role', quote_ident(current_user),
        'may_create', has_database_privilege(current_database(), 'CREATE'),
        'wal_level', current_setting('wal_level'),
        'would_be_standby', ARRAY['*', lower(current_setting('application_name'))] &&
            regexp_split_to_array(lower(current_setting('synchronous_standby_names')), '[ ,()\"]+'),
        'has_wal_limit', current_setting('max_slot_wal_keep_size') <> '-1',
        'free_slots', current_setting('max_replication_slots')::int
            - (SELECT count(*) FROM pg_replication_slots)
    )::text";

/// The server as it was at the login.
#[derive(Debug, Default, Deserialize)]
pub(super) struct ServerFacts {
    pub(super) version: u32,
    pub(super) timeline: i32,
    pub(super) database: String,
    pub(super) database_oid: u32,
    /// The name of the node's role, as SQL writes it.
    pub(super) role: String,
    pub(super) may_create: bool,
    wal_level: String,
    would_be_standby: bool,
    pub(super) has_wal_limit: bool,
    pub(super) free_slots: i32,
}

pub(super) struct SourceDatabase {
    pub(super) client: Client,
    pub(super) login: HostLogin,
    pub(super) server: ServerFacts,
    /// The beginning of the names of the slot and the publications. SQL needs no quotes for it.
    pub(super) prefix: String,
    /// The statements by their texts. Planning that for the catalogue takes longer than running it.
    prepared: Mutex<BTreeMap<&'static str, Statement>>,
    /// Ends the connection when it is dropped.
    _connection: JoinSet<Result<(), tokio_postgres::Error>>,
}

/// Returns an error for settings with which no connection can be made.
pub(crate) fn check_settings(source: &Source) -> Result<(), SourceError> {
    logins(source).map(drop)
}

fn logins(source: &Source) -> Result<Vec<HostLogin>, SourceError> {
    let prefix = source.prefix();
    let is_plain = |sign: u8| matches!(sign, b'a'..=b'z' | b'0'..=b'9' | b'_');
    if !prefix.starts_with(char::is_lowercase) || 40 < prefix.len() || !prefix.bytes().all(is_plain)
    {
        return Err(SourceError::Name(prefix.into()));
    }
    HostLogin::of_source(&source.url, source.is_unguarded).map_err(SourceError::of_login)
}

impl SourceDatabase {
    /// Connects to the primary with the latest timeline.
    pub(super) async fn connect(source: &Source) -> Result<Self, SourceError> {
        let hosts = logins(source)?.into_iter().map(|login| Self::open(login, source.prefix()));
        let results = join_all(hosts).await.into_iter();
        let newest = results.max_by_key(|result| result.as_ref().ok().map(|it| it.server.timeline));
        newest.unwrap_or_else(|| Err(SourceError::Settings("expected a host".into())))
    }

    /// Returns another connection to the same host.
    pub(super) async fn another(&self) -> Result<Self, SourceError> {
        Self::open(self.login.clone(), &self.prefix).await
    }

    async fn open(login: HostLogin, prefix: &str) -> Result<Self, SourceError> {
        let (client, connection) =
            timeout(LOGIN_TIMEOUT, login.connect()).await?.map_err(SourceError::of_login)?;
        let mut database = Self {
            client,
            login,
            server: ServerFacts::default(),
            prefix: prefix.into(),
            prepared: Mutex::default(),
            _connection: JoinSet::from_iter([connection]),
        };
        database.run(SETTINGS).await?;
        database.server = database.ask(SERVER, &[]).await?;
        Ok(database)
    }

    /// Runs statements. The names in them must be quoted.
    pub(super) async fn run(&self, statements: &str) -> Result<(), SourceError> {
        Ok(timeout(RESPONSE_TIMEOUT, self.client.batch_execute(statements)).await??)
    }

    /// Returns the result of a query for one text of JSON. No row counts as `null`.
    pub(super) async fn ask<T: DeserializeOwned>(
        &self,
        query: &'static str,
        texts: &[&str],
    ) -> Result<T, SourceError> {
        let parameters: Vec<&(dyn ToSql + Sync)> = texts.iter().map(|text| text as _).collect();
        let asking = async {
            let statement = match self.prepared.lock().await.entry(query) {
                Entry::Occupied(known) => known.get().clone(),
                Entry::Vacant(new) => new
                    .insert(self.client.prepare_typed(query, &vec![Type::TEXT; texts.len()]).await?)
                    .clone(),
            };
            self.client.query(&statement, &parameters).await
        };
        let rows = timeout(RESPONSE_TIMEOUT, asking).await??;
        let json: Option<&str> = rows.first().map_or(Ok(None), |row| row.try_get(0))?;
        serde_json::from_str(json.unwrap_or("null"))
            .map_err(|_| SourceError::Unexpected("a part of its catalogue"))
    }

    /// Returns the LSN before which all durable transactions have committed.
    pub(super) async fn wal_end(&self) -> Result<u64, SourceError> {
        self.ask("SELECT (pg_current_wal_flush_lsn() - '0/0')::text", &[]).await
    }

    /// Returns an error if the server cannot be a source, or a node would harm it.
    pub(super) fn check_server(&self) -> Result<(), SourceError> {
        let ServerFacts { version, wal_level, would_be_standby, .. } = &self.server;
        if *version < 15 {
            Err(SourceError::Server(format!("expected PostgreSQL 15 or later, found {version}")))
        } else if wal_level != "logical" {
            Err(SourceError::MissingSql {
                problem: format!(
                    "expected the wal_level `logical`, found `{wal_level}`; a change needs a restart of PostgreSQL"
                ),
                sql: "ALTER SYSTEM SET wal_level = logical;".into(),
            })
        } else if *would_be_standby {
            Err(SourceError::Server(
                "synchronous_standby_names would take the node for a standby, and commits would \
                 wait for it: list the real standbys by their names"
                    .into(),
            ))
        } else {
            Ok(())
        }
    }
}
