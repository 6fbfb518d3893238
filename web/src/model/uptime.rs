//! The measured uptime of writes, compared with 99.99 %. Only observed time counts.

use everview_sync::wire::{HistoryReport, Period};

#[cfg(test)]
mod tests;

const DAY_MS: u64 = 86_400_000;
const DAYS: u64 = 30;

/// One part in so many may be down.
const OBJECTIVE: u64 = 10_000;

/// The milliseconds that may be down in the whole period.
pub(crate) const ALLOWED_MS: u64 = DAYS * DAY_MS / OBJECTIVE;

/// A stretch of time, and its milliseconds with and without writes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Uptime {
    /// Its start, in milliseconds since 1970.
    pub(crate) start: u64,
    pub(crate) length_ms: u64,
    pub(crate) up_ms: u64,
    /// The upper bound of the time without writes.
    pub(crate) down_ms: u64,
    /// The part of that time in which writes may have been accepted after all, at most.
    uncertain_ms: u64,
}

impl Uptime {
    /// Returns the uptime of the last 30 days.
    pub(crate) fn of_month(report: &HistoryReport) -> Self {
        Self::between(report, report.now_ms.saturating_sub(DAYS * DAY_MS), report.now_ms)
    }

    /// Returns the uptime of each day until now, in a time zone at an offset from UTC.
    pub(crate) fn of_days(report: &HistoryReport, ahead_ms: i64) -> Vec<Self> {
        let today =
            report.now_ms.saturating_sub(report.now_ms.saturating_add_signed(ahead_ms) % DAY_MS);
        let starts = (0..DAYS).rev().map(|back| today.saturating_sub(back * DAY_MS));
        starts.map(|from| Self::between(report, from, report.now_ms.min(from + DAY_MS))).collect()
    }

    fn between(report: &HistoryReport, from_ms: u64, to_ms: u64) -> Self {
        let within = |all: &[Period]| {
            all.iter().map(|it| it.to_ms.min(to_ms).saturating_sub(it.from_ms.max(from_ms))).sum()
        };
        Self {
            start: from_ms,
            length_ms: to_ms - from_ms,
            up_ms: within(&report.up),
            down_ms: within(&report.down),
            uncertain_ms: report.uncertain_ms,
        }
    }

    pub(crate) const fn min_down_ms(self) -> u64 {
        self.down_ms.saturating_sub(self.uncertain_ms)
    }

    /// Returns true if even the lower bound of the downtime is too much for 99.99 %.
    pub(crate) const fn is_surely_missed(self) -> bool {
        self.observed_ms() < self.min_down_ms() * OBJECTIVE
    }

    pub(crate) const fn observed_ms(self) -> u64 {
        self.up_ms + self.down_ms
    }

    pub(crate) const fn unknown_ms(self) -> u64 {
        self.length_ms.saturating_sub(self.observed_ms())
    }

    /// Returns the share of the observed time that was up, rounded down: `99.996 %`.
    pub(crate) fn share(self) -> Option<String> {
        let share = (self.up_ms * 100_000).checked_div(self.observed_ms())?;
        Some(match self.down_ms {
            0 => "100 %".into(),
            _ => format!("{}.{:03} %", share / 1_000, share % 1_000),
        })
    }

    /// Returns true if 99.99 % of the observed time was up. Less than a day says nothing, unless it has used up the month.
    pub(crate) fn is_met(self) -> Option<bool> {
        let is_conclusive = DAY_MS <= self.observed_ms() || ALLOWED_MS < self.down_ms;
        is_conclusive.then(|| self.down_ms * OBJECTIVE <= self.observed_ms())
    }
}
