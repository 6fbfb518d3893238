//! The last hour of a node in samples of half a minute, in memory.

use std::collections::VecDeque;

use everview_sync::wire::Sample;

use crate::platform::metrics::LatencyCounts;

const HOUR_MS: u64 = 3_600_000;

/// The seconds over which the present rate of writes is counted.
const RATE_SECONDS: u64 = 60;

#[derive(Debug, Default)]
pub(super) struct LastHour {
    samples: VecDeque<Sample>,
    /// The write latencies of the last sample.
    latencies: LatencyCounts,
    /// For each of the last seconds: its number, the events, and the milliseconds that were counted.
    seconds: VecDeque<(u64, u64, u64)>,
}

impl LastHour {
    /// Returns the sample of a time, and forgets those that are more than an hour older.
    fn sample(&mut self, at_ms: u64) -> Option<&mut Sample> {
        let start = at_ms - at_ms % Sample::MS;
        if self.samples.back().is_none_or(|last| last.at_ms != start) {
            // The clock may have been set back.
            self.samples.retain(|other| other.at_ms < start && start - other.at_ms <= HOUR_MS);
            let mut sample = Sample::default();
            sample.at_ms = start;
            self.samples.push_back(sample);
            self.latencies = LatencyCounts::default();
        }
        self.samples.back_mut()
    }

    /// Adds the events that were written in the milliseconds before a time.
    pub(super) fn count(&mut self, at_ms: u64, written: u64, counted_ms: u64) {
        if let Some(sample) = self.sample(at_ms) {
            sample.written += written;
            sample.counted_ms += counted_ms;
        }
        let second = at_ms / 1_000;
        match self.seconds.back_mut() {
            Some(last) if last.0 == second => {
                *last = (second, last.1 + written, last.2 + counted_ms);
            }
            _ => {
                self.seconds.retain(|(other, ..)| *other < second && second - other < RATE_SECONDS);
                self.seconds.push_back((second, written, counted_ms));
            }
        }
    }

    pub(super) fn add_latencies(&mut self, at_ms: u64, latencies: &LatencyCounts) {
        self.sample(at_ms);
        self.latencies.add(latencies);
        if let Some(sample) = self.samples.back_mut() {
            sample.answer_us = self.latencies.percentile(50).zip(self.latencies.percentile(99));
        }
    }

    pub(super) fn add_lag(&mut self, at_ms: u64, node: &str, ms: u64) {
        let Some(Sample { lag_ms, .. }) = self.sample(at_ms) else { return };
        match lag_ms.iter_mut().find(|(other, _)| other == node) {
            Some((_, most)) => *most = ms.max(*most),
            None => lag_ms.push((node.into(), ms)),
        }
    }

    pub(super) fn samples(&self) -> Vec<Sample> {
        self.samples.iter().cloned().collect()
    }

    /// Returns the events of the last minute, and the milliseconds in which they were counted.
    pub(super) fn last_minute(&self) -> (u64, u64) {
        self.seconds.iter().fold((0, 0), |(events, ms), one| (events + one.1, ms + one.2))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_hour_is_kept_and_a_pause_leaves_a_gap() {
        let mut hour = LastHour::default();
        for second in (0..7_200).filter(|second| !(6_000..6_300).contains(second)) {
            hour.count(second * 1_000, 2, 1_000);
            hour.add_lag(second * 1_000, "B", second % 30);
        }

        let samples = hour.samples();
        assert_eq!((samples.len(), samples[0].at_ms), (121 - 10, 3_570_000));
        assert!(samples.iter().all(|it| it.written == 60 && it.lag_ms == [("B".into(), 29)]));
        assert_eq!(hour.last_minute(), (120, 60_000));
    }

    #[test]
    fn a_clock_that_is_set_back_leaves_the_samples_in_order() {
        let mut hour = LastHour::default();
        for at_ms in [0, 30_000, 60_000, 90_000, 40_000] {
            hour.count(at_ms, 1, 100);
        }

        assert_eq!(hour.samples().iter().map(|it| it.at_ms).collect::<Vec<_>>(), [0, 30_000]);
    }
}
