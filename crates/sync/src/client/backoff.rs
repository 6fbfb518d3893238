//! How long a client waits: its patience, which grows with what the line has shown, and its pauses.

use everview_core::Rng;

/// The most patience that silence alone leads to, in milliseconds.
const MAX_DOUBLED_MS: i64 = 20_000;

/// The time for which a quick node may be silent between two heartbeats, in milliseconds.
const HEARTBEAT_MS: i64 = 500;

/// The delays and silences that the network has shown.
#[derive(Debug)]
pub(super) struct Timeouts {
    /// The longest recent time until an answer began, in milliseconds.
    latency_ms: i64,
    /// The longest recent time between two pieces of an answer.
    gap_ms: i64,
    /// The number of requests that were given up for silence, since one has lasted.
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
        // Many pieces in a row show nothing about the pauses between their bursts.
        let fading = if millis < HEARTBEAT_MS / 2 { 0 } else { self.gap_ms / 8 };
        self.gap_ms = millis.max(self.gap_ms - fading);
    }

    pub(super) const fn note_miss(&mut self) {
        self.misses += 1;
    }

    pub(super) const fn forget_misses(&mut self) {
        self.misses = 0;
    }

    /// Returns the time within which an answer should begin, which is at least `least`.
    pub(super) fn response_timeout_ms(&self, min_ms: i64) -> i64 {
        min_ms.max(HEARTBEAT_MS + 2 * self.latency_ms)
    }

    /// Returns the time for which a node may be silent, before its answer has begun or after. One
    /// silent node may be down. If all are, the line is the likely cause, and the time doubles.
    pub(super) fn idle_timeout_ms(&self, min_ms: i64, nodes: usize, has_begun: bool) -> i64 {
        let doubled = (min_ms << (self.misses / nodes.max(1)).min(5)).min(MAX_DOUBLED_MS);
        let observed =
            if has_begun { HEARTBEAT_MS + self.latency_ms } else { self.response_timeout_ms(0) };
        min_ms.max(doubled).max(observed).max(2 * self.gap_ms)
    }

    /// Returns a random time from 0 to `most`.
    pub(super) fn jitter_ms(&mut self, max_ms: i64) -> i64 {
        self.rng.between(0, max_ms.unsigned_abs()).cast_signed()
    }

    /// Returns a random pause whose limit is 250 ms, doubled so many times, but at most `longest`.
    pub(super) fn backoff_ms(&mut self, doublings: usize, max_ms: i64) -> i64 {
        let half = (250 << doublings.min(8)).min(max_ms) / 2;
        half + self.jitter_ms(half)
    }
}
