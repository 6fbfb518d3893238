//! A histogram of the latency of writes.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Instant;

use serde::{Deserialize, Serialize};

/// The number of buckets between a time and its double. A bucket is thus at most an eighth wide.
const STEPS: u64 = 8;

/// The last bucket ends at more than two minutes.
const BUCKETS: usize = 200;

/// Counts writes by their latency, without a lock.
#[derive(Debug)]
pub(crate) struct WriteLatency {
    buckets: [AtomicU64; BUCKETS],
    waiting: AtomicU64,
}

/// A write that waits for its response, until this is dropped.
pub(crate) struct WriteTimer<'a> {
    times: &'a WriteLatency,
    since: Instant,
}

/// The number of writes in each bucket that has any.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct LatencyCounts(BTreeMap<u8, u64>);

impl Default for WriteLatency {
    fn default() -> Self {
        Self { buckets: [const { AtomicU64::new(0) }; BUCKETS], waiting: AtomicU64::new(0) }
    }
}

impl WriteLatency {
    /// Begins to time a write.
    pub(crate) fn begin(&self) -> WriteTimer<'_> {
        self.waiting.fetch_add(1, Relaxed);
        WriteTimer { times: self, since: Instant::now() }
    }

    /// Returns the writes that were answered since the last call, and true if others wait.
    pub(crate) fn take(&self) -> (LatencyCounts, bool) {
        let counts = (0..=u8::MAX).zip(&self.buckets).map(|(at, it)| (at, it.swap(0, Relaxed)));
        (
            LatencyCounts(counts.filter(|(_, count)| 0 < *count).collect()),
            0 < self.waiting.load(Relaxed),
        )
    }
}

impl WriteTimer<'_> {
    /// Counts the write as answered.
    pub(crate) fn end(self) {
        let micros = self.since.elapsed().as_micros().try_into().unwrap_or(u64::MAX);
        self.times.buckets[bucket_of(micros)].fetch_add(1, Relaxed);
    }
}

impl Drop for WriteTimer<'_> {
    fn drop(&mut self) {
        self.times.waiting.fetch_sub(1, Relaxed);
    }
}

impl LatencyCounts {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn add(&mut self, other: &Self) {
        for (bucket, count) in &other.0 {
            let sum = self.0.entry(*bucket).or_default();
            *sum = sum.saturating_add(*count);
        }
    }

    /// Returns the microseconds within which so many of 100 writes were answered.
    pub(crate) fn percentile(&self, share: u8) -> Option<u64> {
        let all: u128 = self.0.values().map(|count| u128::from(*count)).sum();
        let mut seen = 0;
        let (bucket, _) = self.0.iter().find(|(_, count)| {
            seen += u128::from(**count);
            all * u128::from(share) <= seen * 100
        })?;
        Some(end_of(*bucket))
    }
}

fn bucket_of(micros: u64) -> usize {
    let shift = (micros | STEPS).ilog2() - STEPS.ilog2();
    let bucket = u64::from(shift) * STEPS + (micros >> shift);
    usize::try_from(bucket).map_or(BUCKETS - 1, |bucket| bucket.min(BUCKETS - 1))
}

fn end_of(bucket: u8) -> u64 {
    let shift = (u64::from(bucket) / STEPS).saturating_sub(1);
    (u64::from(bucket) - shift * STEPS + 1) << shift
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_rounded_up_by_at_most_an_eighth() {
        for micros in (0..5_000).chain([12_000, 999_999, 10_000_000, 100_000_000]) {
            let end = end_of(bucket_of(micros).try_into().unwrap());
            assert!(micros < end && end <= micros + micros / 8 + 1, "{micros} became {end}");
        }
        assert_eq!(bucket_of(u64::MAX), BUCKETS - 1);
    }

    #[test]
    fn two_slow_writes_in_a_hundred_are_seen_and_one_is_not() {
        let of = |slow| LatencyCounts([(10, 100 - slow), (100, slow)].into());

        assert_eq!(of(1).percentile(99), Some(end_of(10)));
        assert_eq!(of(2).percentile(99), Some(end_of(100)));
        assert_eq!(of(2).percentile(50), Some(end_of(10)));
        assert_eq!(LatencyCounts::default().percentile(50), None);
    }
}
