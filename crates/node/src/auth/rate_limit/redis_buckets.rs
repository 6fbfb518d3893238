//! Token buckets in Redis, which several nodes share.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use redis::aio::MultiplexedConnection;
use redis::{AsyncConnectionConfig, Client, ConnectionAddr, RedisError, Script};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use super::{BURST_SECONDS, BucketOutcome};
use crate::platform::tls::{self, Certificate, CertificateError, TrustStore};

/// How long a request waits for Redis.
const TIMEOUT: Duration = Duration::from_millis(50);

/// How long connecting may take. No request waits for that.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// The number of keys that a new connection is tried with. A shard of a cluster refuses some of them.
const TRIED_KEYS: u8 = 8;

/// Takes a request from a bucket, by the clock of Redis. Returns 1 if it is allowed, the requests
/// that are left, and the seconds until there is another one.
const TAKE: &str = "
local rate, size = tonumber(ARGV[1]), tonumber(ARGV[2])
local time = redis.call('TIME')
local now = time[1] + time[2] / 1000000
local kept = redis.call('HMGET', KEYS[1], 'left', 'at')
local left, at = tonumber(kept[1] or size), tonumber(kept[2] or now)
left = math.min(size, left + math.max(0, now - at) * rate)
local allowed = 0
if left >= 1 then
  allowed, left = 1, left - 1
end
redis.call('HSET', KEYS[1], 'left', tostring(left), 'at', tostring(now))
redis.call('EXPIRE', KEYS[1], math.ceil(size / rate) + 1)
return {allowed, math.floor(left), math.ceil(math.max(0, 1 - left) / rate)}
";

/// Buckets in Redis. While it does not respond, each node counts by itself.
pub(in crate::auth) struct SharedBuckets {
    client: Client,
    tls: Option<TlsFiles>,
    take: Script,
    /// The connection, or why there is none. None until the first attempt has ended.
    state: watch::Sender<Option<Result<MultiplexedConnection, RedisUnavailable>>>,
}

/// The trusted certificates, and a client certificate with its key. They are read for each connection.
pub(in crate::auth) struct TlsFiles {
    pub(in crate::auth) trusted: Option<PathBuf>,
    pub(in crate::auth) own: Option<[PathBuf; 2]>,
}

/// Why the settings for Redis are unusable.
#[derive(Debug, thiserror::Error)]
pub(in crate::auth) enum RedisSettingsError {
    #[error("expected rediss:// with redis_trust or redis_certificate")]
    TlsRequired,
    #[error("expected an address such as redis://localhost: {0}")]
    Url(RedisError),
    #[error(transparent)]
    Certificate(#[from] CertificateError),
}

/// Why Redis cannot count requests.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum RedisUnavailable {
    #[error("no answer within {0:?}")]
    Timeout(Duration),
    #[error("expected one server that has all keys, found a shard of a Redis Cluster")]
    Sharded,
    #[error("{0}")]
    Request(String),
}

impl std::fmt::Debug for SharedBuckets {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SharedBuckets").finish_non_exhaustive()
    }
}

impl SharedBuckets {
    /// Checks the settings, whose files are relative to `folder`. It does not connect yet.
    pub(in crate::auth) fn new(
        address: &str,
        TlsFiles { trusted, own }: TlsFiles,
        folder: &Path,
    ) -> Result<Self, RedisSettingsError> {
        // The library's own TLS would trust other certificates than the rest of the node does.
        let rest = ["rediss://", "valkeys://"].iter().find_map(|it| address.strip_prefix(it));
        if rest.is_none() && (trusted.is_some() || own.is_some()) {
            return Err(RedisSettingsError::TlsRequired);
        }
        let client = Client::open(rest.map_or(address.into(), |rest| format!("redis://{rest}")));
        let client = client.map_err(RedisSettingsError::Url)?;
        let placed = |file| folder.join(file);
        let tls = rest.map(|_| TlsFiles {
            trusted: trusted.map(placed),
            own: own.map(|own| own.map(placed)),
        });
        tls.as_ref().map(connector).transpose()?;
        Ok(Self { client, tls, take: Script::new(TAKE), state: watch::Sender::new(None) })
    }

    /// Takes a request from a bucket. Returns none if Redis does not respond. From then on nobody
    /// waits for it, until [`SharedBuckets::probe`] reaches it again.
    pub(in crate::auth) async fn take(&self, key: &str, rate: u32) -> Option<BucketOutcome> {
        if self.state.borrow().is_none() {
            timeout(TIMEOUT, self.state.subscribe().changed()).await.ok();
        }
        let mut connection = self.connection()?;
        let taken = within(TIMEOUT, self.ask(&mut connection, key, rate)).await;
        taken.map_err(|reason| self.record(Err(reason))).ok()
    }

    /// Asks Redis, if need be on a new connection. Returns the reason why it cannot count.
    pub(in crate::auth) async fn probe(&self) -> Result<(), RedisUnavailable> {
        let connection = async {
            let mut connection = match self.connection() {
                Some(connection) => connection,
                None => within(CONNECT_TIMEOUT, self.connect()).await?,
            };
            within(TIMEOUT, self.ask(&mut connection, "", 1)).await.map(|_| connection)
        };
        let state = connection.await;
        self.record(state.clone());
        state.map(drop)
    }

    fn connection(&self) -> Option<MultiplexedConnection> {
        self.state.borrow().as_ref()?.as_ref().ok().cloned()
    }

    /// Sets the state, and logs a change once.
    fn record(&self, state: Result<MultiplexedConnection, RedisUnavailable>) {
        let reason = state.as_ref().err().cloned();
        let earlier = self.state.send_replace(Some(state)).and_then(Result::err);
        match reason {
            _ if reason == earlier => {}
            Some(reason) => {
                crate::platform::logging::warn!(
                    reason = reason.to_string(),
                    "Redis cannot count, so this node allows its share"
                );
            }
            None => crate::platform::logging::info!("Redis counts again"),
        }
    }

    async fn connect(&self) -> Result<MultiplexedConnection, RedisFailure> {
        let config =
            AsyncConnectionConfig::new().set_connection_timeout(None).set_response_timeout(None);
        let address = self.client.get_connection_info();
        let mut connection = if let (Some(files), ConnectionAddr::Tcp(host, port)) =
            (&self.tls, address.addr())
        {
            let stream = TcpStream::connect((host.as_str(), *port)).await?;
            stream.set_nodelay(true)?;
            let stream = connector(files)?.connect(host.clone().try_into()?, stream).await?;
            let opened =
                MultiplexedConnection::new_with_config(address.redis_settings(), stream, config);
            let (connection, driver) = opened.await?;
            // It ends when the connection is dropped.
            tokio::spawn(driver);
            connection
        } else {
            self.client.get_multiplexed_async_connection_with_config(&config).await?
        };
        for key in 0..TRIED_KEYS {
            self.ask(&mut connection, &key.to_string(), 1).await?;
        }
        Ok(connection)
    }

    async fn ask(
        &self,
        connection: &mut MultiplexedConnection,
        key: &str,
        rate: u32,
    ) -> Result<BucketOutcome, RedisFailure> {
        let size = f64::from(rate) * BURST_SECONDS;
        let mut call = self.take.key(format!("everview:rate:{key}"));
        let (allowed, left, wait): (u8, _, _) =
            call.arg(rate).arg(size).invoke_async(connection).await?;
        Ok(BucketOutcome { is_allowed: allowed == 1, rate, left, wait })
    }
}

type RedisFailure = Box<dyn Error + Send + Sync>;

fn connector(TlsFiles { trusted, own }: &TlsFiles) -> Result<TlsConnector, CertificateError> {
    let trust = trusted.as_deref().map_or_else(TrustStore::system, TrustStore::read)?;
    let own = Certificate::of(own.as_ref().map(|files| &files[..]))?;
    Ok(Arc::new(tls::client::with_trust(trust.into(), own, false)?).into())
}

/// Waits for a call. Its error is a reason for the operator.
async fn within<T>(
    time: Duration,
    call: impl Future<Output = Result<T, RedisFailure>>,
) -> Result<T, RedisUnavailable> {
    let response = timeout(time, call).await.map_err(|_| RedisUnavailable::Timeout(time))?;
    response.map_err(|error| match error.downcast_ref().and_then(RedisError::redirect_node) {
        Some(_) => RedisUnavailable::Sharded,
        None => RedisUnavailable::Request(tls::with_hint(
            error.to_string(),
            ["rates.redis_trust", "rates.redis_certificate"],
        )),
    })
}
