//! The intervals between a node's heartbeats, and how long it may be quiet after the last one.

use alloc::collections::VecDeque;

use super::phi;
use crate::Timing;

/// The last intervals between heartbeats of a node, in microseconds.
#[derive(Debug, Clone, Default)]
pub(crate) struct HeartbeatIntervals {
    intervals: VecDeque<u32>,
    sum: u64,
    squares: u64,
}

/// Longer intervals count as this one. The squares of a thousand of them still fit into a `u64`.
const MAX_MICROS: u32 = 60_000_000;

impl HeartbeatIntervals {
    /// Begins with two intervals around the configured one, which give a mean and a deviation.
    pub(crate) fn new(timing: &Timing) -> Self {
        let mut intervals = Self::default();
        if timing.phi().is_some() {
            let quarter = timing.heartbeat_ms / 4;
            for millis in [timing.heartbeat_ms - quarter, timing.heartbeat_ms + quarter] {
                intervals.push(millis.saturating_mul(1_000), usize::MAX);
            }
        }
        intervals
    }

    /// Records that the node was heard `micros` after the last time.
    pub(crate) fn note(&mut self, timing: &Timing, micros: i64) {
        // Messages between two heartbeats tell nothing about how late a heartbeat can be.
        let is_heartbeat = timing.heartbeat_ms.saturating_mul(500) <= micros;
        if let Some(phi) = timing.phi().filter(|_| is_heartbeat) {
            self.push(micros, usize::from(phi.window.max(2)));
        }
    }

    fn push(&mut self, micros: i64, window: usize) {
        let interval = u32::try_from(micros.max(0)).map_or(MAX_MICROS, |one| one.min(MAX_MICROS));
        self.intervals.push_back(interval);
        self.sum += u64::from(interval);
        self.squares += u64::from(interval).pow(2);
        while window < self.intervals.len()
            && let Some(oldest) = self.intervals.pop_front()
        {
            self.sum -= u64::from(oldest);
            self.squares -= u64::from(oldest).pow(2);
        }
    }

    /// Returns the milliseconds for which the node may be quiet before it counts as down.
    pub(crate) fn timeout_ms(&self, timing: &Timing) -> i64 {
        let ceiling = timing.suspicion_ms;
        let Some(z_milli) = timing.phi().and_then(|phi| phi::z_milli(phi.threshold_milli)) else {
            return ceiling;
        };
        let (expected, deviation) = self.spread(timing);
        let late = i128::from(deviation) * i128::from(z_milli) / 1_000;
        let late = i64::try_from(late).unwrap_or(i64::MAX);
        (expected.saturating_add(late) / 1_000 + 1).clamp(0, ceiling.max(0))
    }

    /// Returns φ in thousandths after `quiet` microseconds, or `None` if only deadlines count.
    pub(crate) fn phi_milli(&self, timing: &Timing, quiet: i64) -> Option<u32> {
        timing.phi()?;
        let (expected, deviation) = self.spread(timing);
        let z_milli = (i128::from(quiet) - i128::from(expected)) * 1_000 / i128::from(deviation);
        let limit = if z_milli < 0 { i64::MIN } else { i64::MAX };
        Some(phi::phi_milli(i64::try_from(z_milli).unwrap_or(limit)))
    }

    /// Returns the interval until a heartbeat is due, and the standard deviation, at least 1.
    fn spread(&self, timing: &Timing) -> (i64, i64) {
        let (pause_ms, least_ms) =
            timing.phi().map_or((0, 0), |phi| (phi.pause_ms, phi.deviation_ms));
        let count = self.intervals.len().max(1) as u128;
        let sum = u128::from(self.sum);
        let squares = u128::from(self.squares);
        let mean = i64::try_from(sum / count).unwrap_or(i64::MAX);
        let variance = (count * squares).saturating_sub(sum * sum) / (count * count);
        let deviation = i64::try_from(variance.isqrt()).unwrap_or(i64::MAX);
        let expected = mean.saturating_add(pause_ms.saturating_mul(1_000));
        (expected, deviation.max(least_ms.saturating_mul(1_000)).max(1))
    }
}
