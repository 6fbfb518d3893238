//! Token buckets in Redis, which several nodes share.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use redis::aio::{ConnectionManager, ConnectionManagerConfig};
use redis::{Client, RedisResult, Script};
use tokio::sync::OnceCell;

use super::{BURST_SECONDS, Taken};

/// How long a request waits for Redis.
const TIMEOUT: Duration = Duration::from_millis(50);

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

/// Buckets in Redis. While it does not answer, each node counts by itself.
pub(in crate::access) struct SharedBuckets {
    client: Client,
    /// Connected when the first request comes.
    connection: OnceCell<ConnectionManager>,
    take: Script,
    is_reachable: AtomicBool,
}

impl std::fmt::Debug for SharedBuckets {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SharedBuckets")
            .field("is_reachable", &self.is_reachable)
            .finish_non_exhaustive()
    }
}

impl SharedBuckets {
    pub(in crate::access) fn new(address: &str) -> RedisResult<Self> {
        Ok(Self {
            client: Client::open(address)?,
            connection: OnceCell::new(),
            take: Script::new(TAKE),
            is_reachable: AtomicBool::new(true),
        })
    }

    /// Returns true if Redis answered the last time.
    pub(in crate::access) fn is_reachable(&self) -> bool {
        self.is_reachable.load(Ordering::Relaxed)
    }

    /// Takes a request from a bucket. Returns none if Redis does not answer. From then on nobody
    /// waits for it, until [`SharedBuckets::probe`] reaches it again.
    pub(in crate::access) async fn take(&self, key: &str, rate: u32) -> Option<Taken> {
        if !self.is_reachable() {
            return None;
        }
        let taken = self.ask(key, rate).await;
        self.is_reachable.store(taken.is_some(), Ordering::Relaxed);
        taken
    }

    /// Tries to reach Redis again.
    pub(in crate::access) async fn probe(&self) {
        if !self.is_reachable() {
            let is_reachable = self.ask("", 1).await.is_some();
            self.is_reachable.store(is_reachable, Ordering::Relaxed);
        }
    }

    async fn ask(&self, key: &str, rate: u32) -> Option<Taken> {
        let asked = tokio::time::timeout(TIMEOUT, async {
            let connect = || async {
                let config = ConnectionManagerConfig::new().set_response_timeout(Some(TIMEOUT));
                ConnectionManager::new_lazy_with_config(self.client.clone(), config)
            };
            let mut connection = self.connection.get_or_try_init(connect).await?.clone();
            let size = f64::from(rate) * BURST_SECONDS;
            let mut call = self.take.key(format!("everview:rate:{key}"));
            call.arg(rate).arg(size).invoke_async::<(u8, u64, u64)>(&mut connection).await
        });
        let Ok(Ok((allowed, left, wait))) = asked.await else { return None };
        Some(Taken { is_allowed: allowed == 1, rate, left, wait })
    }
}
