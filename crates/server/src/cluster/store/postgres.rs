//! The shared log in `PostgreSQL`: a row for each entry.
//!
//! Every write is a single statement, so a frozen node holds no lock.

use std::future::poll_fn;
use std::time::Duration;

use async_trait::async_trait;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use tokio::task::JoinSet;
use tokio_postgres::config::{Host, LoadBalanceHosts, SslMode, TargetSessionAttrs};
use tokio_postgres::tls::MakeTlsConnect;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{AsyncMessage, Client, Config, NoTls, Row, Socket};
use tokio_postgres_rustls::MakeRustlsConnect;

use super::{CONNECT_TIMEOUT, Hear, PAGE_BYTES, PAGE_ENTRIES, Store, StoreAddress, unavailable};
use crate::log::LogError;

/// The lock keeps nodes that start together from creating the tables twice.
const TABLES: &str = "
    SELECT pg_advisory_xact_lock(hashtext('everview'));
    CREATE TABLE IF NOT EXISTS public.everview_log (number bigint PRIMARY KEY, entry bytea NOT NULL);
    CREATE TABLE IF NOT EXISTS public.everview_secrets (
        block bigint PRIMARY KEY, revision bigint NOT NULL, secrets bytea NOT NULL
    )";

const SETTINGS: &str = "
    SELECT split_part(current_setting('server_version'), ' ', 1),
        current_setting('server_version_num')::int >= 150000,
        current_setting('fsync') = 'off' OR current_setting('synchronous_commit') = 'off',
        current_setting('synchronous_standby_names') = ''
            OR current_setting('synchronous_commit') IN ('off', 'local')";

const READ: &str = "
    SELECT number, entry FROM (
        SELECT *, sum(length(entry)) OVER (ORDER BY number) - length(entry) AS before
        FROM public.everview_log WHERE number > $1 ORDER BY number LIMIT $2
    ) page WHERE before < $3 ORDER BY number";

const APPEND: &str = "
    INSERT INTO public.everview_log SELECT $1 + 1, $2
    WHERE $1 = (SELECT coalesce(max(number), 0) FROM public.everview_log)
    ON CONFLICT DO NOTHING RETURNING number";

const SET_SECRETS: &str = "
    INSERT INTO public.everview_secrets AS known VALUES ($1, 1, $3)
    ON CONFLICT (block) DO UPDATE SET revision = $2 + 1, secrets = $3 WHERE known.revision = $2";

pub(super) struct Postgres {
    client: Client,
    _connection: JoinSet<()>,
}

/// Connects to the primary among the hosts of the address.
pub(super) async fn connect(address: &StoreAddress, hear: Hear) -> Result<Postgres, LogError> {
    let mut config: Config = address.url.parse().map_err(|_| {
        LogError::Unsuitable("expected postgres://USER:PASSWORD@HOST:PORT,HOST:PORT/NAME".into())
    })?;
    for host in config.get_hosts() {
        if let Host::Tcp(host) = host {
            address.check_guarded(host)?;
        }
    }
    config.get_hostaddrs().iter().try_for_each(|ip| address.check_guarded(&ip.to_string()))?;
    // In a fixed order, a frozen first host would hide the others.
    config.load_balance_hosts(LoadBalanceHosts::Random).connect_timeout(CONNECT_TIMEOUT);
    config.target_session_attrs(TargetSessionAttrs::ReadWrite).application_name("everview");
    match address.tls.clone() {
        Some(tls) => {
            listen(config.ssl_mode(SslMode::Require), MakeRustlsConnect::new(tls), hear).await
        }
        None => listen(&config, NoTls, hear).await,
    }
}

async fn listen(
    config: &Config,
    tls: impl MakeTlsConnect<Socket, Stream: Send + 'static>,
    hear: Hear,
) -> Result<Postgres, LogError> {
    let (client, mut connection) = config.connect(tls).await.map_err(unavailable)?;
    let mut tasks = JoinSet::new();
    tasks.spawn(async move {
        while let Some(Ok(message)) = poll_fn(|context| connection.poll_message(context)).await {
            if let AsyncMessage::Notification(notice) = message {
                hear(&BASE64_STANDARD.decode(notice.payload()).unwrap_or_default());
            }
        }
    });
    client.batch_execute("LISTEN everview").await.map_err(unavailable)?;
    Ok(Postgres { client, _connection: tasks })
}

impl Postgres {
    /// Runs a statement whose parameters are some numbers, then the bytes.
    async fn run(
        &self,
        statement: &'static str,
        numbers: &[u64],
        bytes: Option<&[u8]>,
    ) -> Result<Vec<Row>, LogError> {
        let numbers: Vec<i64> = numbers.iter().map(|number| number.cast_signed()).collect();
        let mut all: Vec<(&(dyn ToSql + Sync), Type)> = Vec::new();
        all.extend(numbers.iter().map(|number| (number as _, Type::INT8)));
        all.extend(bytes.iter().map(|bytes| (bytes as _, Type::BYTEA)));
        self.client.query_typed(statement, &all).await.map_err(unavailable)
    }
}

fn numbered(row: &Row) -> Result<(u64, Bytes), LogError> {
    let number = row.try_get(0).map(i64::cast_unsigned).map_err(unavailable)?;
    Ok((number, row.try_get::<_, Vec<u8>>(1).map_err(unavailable)?.into()))
}

#[async_trait]
impl Store for Postgres {
    async fn set_up(&self) -> Result<(String, Vec<String>), LogError> {
        let settings = self.client.query_one(SETTINGS, &[]).await.map_err(unavailable)?;
        let name = format!("PostgreSQL {}", settings.get::<_, &str>(0));
        if !settings.get::<_, bool>(1) {
            return Err(LogError::Unsuitable(format!(
                "expected version 15 or later, found {name}"
            )));
        }
        self.client.batch_execute(TABLES).await.map_err(unavailable)?;
        let caveats = [
            (2, "A crash loses answered writes, since fsync or synchronous_commit is off"),
            (3, "No replica is synchronous: promoting one may lose answered writes"),
        ];
        let caveats = caveats.into_iter().filter(|(column, _)| settings.get::<usize, _>(*column));
        Ok((name, caveats.map(|(_, caveat)| caveat.into()).collect()))
    }

    fn most_bytes(&self) -> usize {
        64 << 20
    }

    fn staleness(&self) -> Duration {
        Duration::ZERO
    }

    async fn head(&self) -> Result<u64, LogError> {
        let last = "SELECT number, ''::bytea FROM public.everview_log ORDER BY 1 DESC LIMIT 1";
        self.run(last, &[], None).await?.first().map_or(Ok(0), |row| Ok(numbered(row)?.0))
    }

    async fn read(&self, after: u64) -> Result<Vec<(u64, Bytes)>, LogError> {
        let page = [after, PAGE_ENTRIES.into(), PAGE_BYTES.into()];
        self.run(READ, &page, None).await?.iter().map(numbered).collect()
    }

    async fn append(&self, after: u64, entry: Bytes) -> Result<bool, LogError> {
        Ok(!self.run(APPEND, &[after], Some(&entry)).await?.is_empty())
    }

    async fn secrets(&self, block: u32) -> Result<Option<(u64, Bytes)>, LogError> {
        let select = "SELECT revision, secrets FROM public.everview_secrets WHERE block = $1";
        self.run(select, &[block.into()], None).await?.first().map(numbered).transpose()
    }

    async fn set_secrets(&self, block: u32, revision: u64, bytes: Bytes) -> Result<(), LogError> {
        self.run(SET_SECRETS, &[block.into(), revision], Some(&bytes)).await.map(drop)
    }

    async fn announce(&self, notice: Bytes) -> Result<(), LogError> {
        let notify = "SELECT pg_notify('everview', replace(encode($1, 'base64'), chr(10), ''))";
        self.run(notify, &[], Some(&notice)).await.map(drop)
    }
}
