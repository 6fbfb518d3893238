//! Timeouts that adapt to observed latency, and exponential backoff with jitter.

use everview_core::Rng;

/// The maximum timeout that doubling alone leads to, in milliseconds.
const MAX_DOUBLED_MS: i64 = 20_000;

/// The time for which a quick node may be silent between two heartbeats, in milliseconds.
const HEARTBEAT_MS: i64 = 500;

/// The observed latency of the network, from which timeouts are derived.
#[derive(Debug)]
pub(super) struct Timeouts {
    /// The longest recent time until a response began, in milliseconds.
    latency_ms: i64,
    /// The longest recent time between two chunks of a response.
    gap_ms: i64,
    /// The number of requests that have timed out since a connection last held.
    misses: usize,
    pub(super) rng: Rng,
}

impl Timeouts {
    pub(super) const fn new(seed: u64) -> Self {
        Self { latency_ms: 0, gap_ms: 0, misses: 0, rng: Rng::new(seed) }
    }

    pub(super) fn note_latency(&mut self, millis: i64) {
        self.latency_ms = millis.max(self.latency_ms / 2);
    }

    pub(super) fn note_gap(&mut self, millis: i64) {
        // Many chunks in a row show nothing about the pauses between their bursts.
        let fading = if millis < HEARTBEAT_MS / 2 { 0 } else { self.gap_ms / 8 };
        self.gap_ms = millis.max(self.gap_ms - fading);
    }

    pub(super) const fn note_miss(&mut self) {
        self.misses += 1;
    }

    pub(super) const fn forget_misses(&mut self) {
        self.misses = 0;
    }

    /// Returns the time within which a response should begin, which is at least `min_ms`.
    pub(super) fn response_timeout_ms(&self, min_ms: i64) -> i64 {
        min_ms.max(HEARTBEAT_MS + 2 * self.latency_ms)
    }

    /// Returns the time for which a node may be silent, before its response has begun or after. One
    /// silent node may be down. If all are, the network is the likely cause, and the time doubles.
    pub(super) fn idle_timeout_ms(&self, min_ms: i64, nodes: usize, has_begun: bool) -> i64 {
        let doubled = (min_ms << (self.misses / nodes.max(1)).min(5)).min(MAX_DOUBLED_MS);
        let observed =
            if has_begun { HEARTBEAT_MS + self.latency_ms } else { self.response_timeout_ms(0) };
        min_ms.max(doubled).max(observed).max(2 * self.gap_ms)
    }

    /// Returns the timeout for a call that gives no sign of life until it returns. Misses double it twice.
    pub(super) fn call_timeout_ms(&self, min_ms: i64) -> i64 {
        min_ms << self.misses.min(2)
    }

    /// Returns a random time from 0 to `max_ms`.
    pub(super) fn jitter_ms(&mut self, max_ms: i64) -> i64 {
        self.rng.between(0, max_ms.unsigned_abs()).cast_signed()
    }

    /// Returns a backoff between half of its limit and the limit. The limit is 250 ms, doubled
    /// `doublings` times, but at most `max_ms`.
    pub(super) fn backoff_ms(&mut self, doublings: usize, max_ms: i64) -> i64 {
        let half = (250 << doublings.min(8)).min(max_ms) / 2;
        half + self.jitter_ms(half)
    }
}
