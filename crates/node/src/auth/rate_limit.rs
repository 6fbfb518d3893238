//! Limits how many requests an identity sends, with a token bucket each.
//!
//! The buckets are in the node's memory, unless several nodes share them through `redis_buckets`.

#[cfg(feature = "redis")]
mod redis_buckets;

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use super::permission::Permission;
#[cfg(feature = "redis")]
pub(super) use redis_buckets::{RedisSettingsError, RedisUnavailable, SharedBuckets, TlsFiles};

/// After a pause, an identity may send the requests of this many seconds at once.
const BURST_SECONDS: f64 = 10.0;

/// The maximum number of buckets. Beyond that, full ones are dropped, which changes nothing for their owners.
const MAX_BUCKETS: usize = 10_000;

/// The buckets of all identities.
#[derive(Debug, Default)]
pub(super) struct TokenBuckets(Mutex<BTreeMap<(String, Permission), TokenBucket>>);

/// The requests that are left at a moment.
#[derive(Debug, Clone, Copy)]
struct TokenBucket {
    left: f64,
    at: Instant,
}

/// The state of a bucket after a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct BucketOutcome {
    pub(crate) is_allowed: bool,
    /// The requests in a second.
    pub(crate) rate: u32,
    /// The requests that are left now.
    pub(crate) left: u64,
    /// The seconds until there is another one, if none is left.
    pub(crate) wait: u64,
}

impl TokenBuckets {
    pub(super) fn take(&self, key: (String, Permission), rate: u32) -> BucketOutcome {
        self.take_at(Instant::now(), key, rate)
    }

    fn take_at(&self, now: Instant, key: (String, Permission), rate: u32) -> BucketOutcome {
        let speed = f64::from(rate);
        let size = f64::from(rate) * BURST_SECONDS;
        let mut buckets = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if buckets.len() >= MAX_BUCKETS {
            buckets.retain(|_, bucket| bucket.left_at(now, speed, size) < size);
        }
        let bucket = buckets.entry(key).or_insert(TokenBucket { left: size, at: now });
        bucket.left = bucket.left_at(now, speed, size);
        bucket.at = now;
        let is_allowed = 1.0 <= bucket.left;
        if is_allowed {
            bucket.left -= 1.0;
        }
        let missing = (1.0 - bucket.left).max(0.0);
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "both are small and not negative"
        )]
        let (left, wait) = (bucket.left as u64, (missing / speed).ceil() as u64);
        BucketOutcome { is_allowed, rate, left, wait }
    }
}

impl TokenBucket {
    fn left_at(&self, now: Instant, speed: f64, size: f64) -> f64 {
        let passed = now.saturating_duration_since(self.at).as_secs_f64();
        (self.left + passed * speed).min(size)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_bucket_gives_its_rate_and_a_burst_after_a_pause() {
        let buckets = TokenBuckets::default();
        let start = Instant::now();
        let take = |seconds: u64, name: &str| {
            let now = start + Duration::from_secs(seconds);
            buckets.take_at(now, (name.into(), Permission::Read), 2)
        };
        for left in (0..20).rev() {
            assert_eq!(
                take(0, "a"),
                BucketOutcome { is_allowed: true, rate: 2, left, wait: u64::from(left == 0) }
            );
        }
        assert!(!take(0, "a").is_allowed);
        assert!(take(0, "b").is_allowed, "others have their own");
        assert_eq!(take(1, "a").left, 1);
        assert!(take(1, "a").is_allowed && !take(1, "a").is_allowed);
        assert_eq!(take(1_000, "a").left, 19);
    }
}
