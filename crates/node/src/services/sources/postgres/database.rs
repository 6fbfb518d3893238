//! A connection for SQL to the primary of the source.

use std::collections::btree_map::{BTreeMap, Entry};
use std::time::Duration;

use futures_util::future::join_all;
use postgres_protocol::escape::{escape_identifier, escape_literal};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_postgres::config::TargetSessionAttrs;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Client, Statement};

use super::cancel::{CancelKey, CancelOnDrop};
use super::error::SourceError;
use super::hosting::HostingService;
use super::replication::ReplicationConnection;
use crate::cluster::store::postgres::{SourceAddress, SourceHost, refuse_pooler};
use crate::services::sources::Source;

/// How long the database may take for a login, and for a statement that reads no table.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(5);
pub(super) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(20);

/// The settings of every connection. Copy and stream have to write each value alike, and a frozen
/// node must not keep its locks. Older servers lack some of the timeouts.
const SETTINGS: &str = "
    SET DateStyle = ISO; SET TimeZone = 'UTC'; SET IntervalStyle = iso_8601;
    SET extra_float_digits = 1; SET bytea_output = hex; SET plan_cache_mode = force_generic_plan;
    SET row_security = off; SET jit = off; SET statement_timeout = 0; SET lock_timeout = '3s';
    SET idle_in_transaction_session_timeout = '1min'; SET tcp_user_timeout = '1min';
    SELECT set_config(name, '0', false) FROM pg_settings
    WHERE name IN ('transaction_timeout', 'idle_session_timeout')";

/// Ends the statements of a node that was killed, and so has cancelled nothing.
pub(super) const CONNECTION_CHECK: &str = "SET client_connection_check_interval = '500ms'";

const POOLER_HINT: &str = "The node's settings would stay in the sessions of your application: use \
    the direct address of PostgreSQL. On Supabase that is db.PROJECT.supabase.co:5432, and on Neon \
    the host without `-pooler`";

const SERVER: &str = "
    SELECT json_build_object(
        'version', current_setting('server_version_num')::int / 10000,
        'hosting', coalesce((SELECT min(rolname::text) FROM pg_roles WHERE rolname IN
            ('rds_replication', 'cloudsqlsuperuser', 'supabase_admin', 'neon_superuser')), 'none'),
        'has_raw_bytes', current_setting('server_encoding') = 'SQL_ASCII',
        'is_standby', pg_is_in_recovery(),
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
#[derive(Debug, Clone, Default, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(super) struct ServerFacts {
    pub(super) version: u32,
    /// The number that a primary shares with its replicas and physical backups. Like the timeline, it
    /// is known after [`SourceDatabase::identify`].
    #[serde(skip)]
    pub(super) system: String,
    #[serde(skip)]
    pub(super) timeline: i32,
    pub(super) hosting: HostingService,
    pub(super) is_standby: bool,
    /// True if the database stores texts without checking their encoding.
    pub(super) has_raw_bytes: bool,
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
    pub(super) host: SourceHost,
    pub(super) cancel: CancelOnDrop,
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
    address_of(source).map(drop)
}

pub(super) fn address_of(source: &Source) -> Result<SourceAddress, SourceError> {
    let prefix = source.prefix();
    let is_plain = |sign: u8| matches!(sign, b'a'..=b'z' | b'0'..=b'9' | b'_');
    if !prefix.starts_with(char::is_lowercase) || 40 < prefix.len() || !prefix.bytes().all(is_plain)
    {
        return Err(SourceError::Name(prefix.into()));
    }
    SourceAddress::read(&source.url, source.is_unguarded).map_err(SourceError::of_login)
}

pub(super) fn login_timeout(host: &SourceHost) -> Duration {
    host.timeout.unwrap_or(LOGIN_TIMEOUT)
}

/// Returns the statements with which each connection to a host begins.
pub(super) fn settings(host: &SourceHost) -> String {
    let Some(schema) = &host.schema else { return SETTINGS.into() };
    format!(
        "{SETTINGS}; SELECT set_config('search_path', \
         concat_ws(',', {}, nullif(current_setting('search_path'), '')), false)",
        escape_literal(&escape_identifier(schema))
    )
}

impl SourceDatabase {
    /// Connects to the primary with the latest timeline.
    pub(super) async fn connect(source: &Source) -> Result<Self, SourceError> {
        let hosts = address_of(source)?.hosts.into_iter();
        let mut results =
            join_all(hosts.map(|host| Self::open_direct(host, source.prefix()))).await;
        if 1 < results.iter().flatten().count() {
            for primary in results.iter_mut().flatten() {
                primary.identify().await?;
            }
        }
        let newest = results
            .into_iter()
            .max_by_key(|result| result.as_ref().ok().map(|it| it.server.timeline));
        newest.unwrap_or_else(|| Err(SourceError::Settings("expected a host".into())))
    }

    /// Connects to one host, also if it is a standby.
    pub(super) async fn connect_to(
        mut host: SourceHost,
        prefix: &str,
    ) -> Result<Self, SourceError> {
        host.login.config.target_session_attrs(TargetSessionAttrs::Any);
        Self::open_direct(host, prefix).await
    }

    /// Asks for the system and the timeline. A hosted service may refuse the functions that have them.
    pub(super) async fn identify(&mut self) -> Result<(), SourceError> {
        (self.server.system, self.server.timeline) =
            ReplicationConnection::connect(self).await?.identify().await?;
        Ok(())
    }

    /// Returns another connection to the same host.
    pub(super) async fn another(&self) -> Result<Self, SourceError> {
        let mut other = Self::open(self.host.clone(), &self.prefix).await?;
        other.server = self.server.clone();
        Ok(other)
    }

    /// Tests for a pooler before anything is set or prepared.
    async fn open_direct(host: SourceHost, prefix: &str) -> Result<Self, SourceError> {
        let test = Box::pin(refuse_pooler(&host.login, POOLER_HINT));
        timeout(login_timeout(&host), test).await?.map_err(SourceError::of_login)?;
        let mut database = Self::open(host, prefix).await?;
        database.server = database.ask(SERVER, &[]).await?;
        Ok(database)
    }

    async fn open(host: SourceHost, prefix: &str) -> Result<Self, SourceError> {
        let connecting = timeout(login_timeout(&host), Box::pin(host.login.connect()));
        let (client, connection) = connecting.await?.map_err(SourceError::of_login)?;
        let database = Self {
            cancel: CancelOnDrop::new(&host, CancelKey::Sql(client.cancel_token())),
            client,
            host,
            server: ServerFacts::default(),
            prefix: prefix.into(),
            prepared: Mutex::default(),
            _connection: JoinSet::from_iter([connection]),
        };
        database.run(&settings(&database.host)).await?;
        match database.run(CONNECTION_CHECK).await {
            // A server on Windows cannot make this check.
            Ok(()) | Err(SourceError::Refused { .. }) => Ok(database),
            Err(error) => Err(error),
        }
    }

    /// Runs statements. The names in them must be quoted.
    pub(super) async fn run(&self, statements: &str) -> Result<(), SourceError> {
        Ok(timeout(RESPONSE_TIMEOUT, self.cancel.during(self.client.batch_execute(statements)))
            .await??)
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
        let rows = timeout(RESPONSE_TIMEOUT, self.cancel.during(Box::pin(asking))).await??;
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
            Err(self.server.hosting.wrong_wal_level(wal_level))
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
