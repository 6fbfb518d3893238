//! The times in which writes were accepted, and those in which they were not.
//!
//! Observations only add to both, so nodes can merge theirs in any order and any number of times. A
//! time in both is up: one node had proof of it, and the other was only cut off.

use everview_protocol::wire::Period;
use serde::{Deserialize, Serialize};

/// The time over which uptime is kept, in milliseconds.
pub(crate) const KEPT_MS: u64 = 30 * 86_400_000;

/// The most periods of each kind. Time before them is unknown.
const MOST_PERIODS: usize = 2_000;

/// Two rows of periods, each in order and without overlaps.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Uptime {
    pub(crate) up: Vec<Period>,
    down: Vec<Period>,
}

impl Uptime {
    pub(crate) fn add_up(&mut self, from_ms: u64, to_ms: u64) {
        add(&mut self.up, Period { from_ms, to_ms, cause: String::new() });
    }

    pub(crate) fn add_down(&mut self, from_ms: u64, to_ms: u64, cause: String) {
        add(&mut self.down, Period { from_ms, to_ms, cause });
    }

    /// Adds a time that was down, unless a part of it is known as that already.
    pub(crate) fn add_missed(&mut self, from_ms: u64, to_ms: u64, cause: String) {
        if self.down.iter().all(|down| down.to_ms <= from_ms || to_ms <= down.from_ms) {
            self.add_down(from_ms, to_ms, cause);
        }
    }

    /// Returns true if writes are accepted again after an outage that ended after a time.
    pub(crate) fn has_recovered_since(&self, time_ms: u64) -> bool {
        self.down.last().is_some_and(|down| time_ms < down.to_ms && down.to_ms < self.end())
    }

    /// Adds the observations of another node, or of an earlier run, as far as they are past.
    pub(crate) fn merge(&mut self, other: &Self, now_ms: u64) {
        for (own, periods) in [(&mut self.up, &other.up), (&mut self.down, &other.down)] {
            for period in periods {
                add(own, Period { to_ms: period.to_ms.min(now_ms), ..period.clone() });
            }
        }
    }

    /// Returns the observations after a time. If there are more than `most` periods of a kind, both
    /// kinds begin later, so that no outage is left out between times that are up.
    pub(crate) fn since(&self, from_ms: u64, most: usize) -> Self {
        let dropped = |all: &[Period]| all.iter().rev().nth(most).map_or(0, |last| last.to_ms);
        let from_ms = from_ms.max(dropped(&self.up)).max(dropped(&self.down));
        let after = |all: &[Period]| {
            let kept = all.iter().filter(|period| from_ms < period.to_ms);
            kept.map(|it| Period { from_ms: it.from_ms.max(from_ms), ..it.clone() }).collect()
        };
        Self { up: after(&self.up), down: after(&self.down) }
    }

    pub(crate) fn forget_old(&mut self, now_ms: u64) {
        *self = self.since(now_ms.saturating_sub(KEPT_MS), MOST_PERIODS);
    }

    /// Returns the end of the last observation.
    pub(crate) fn end(&self) -> u64 {
        self.up.last().into_iter().chain(self.down.last()).map(|it| it.to_ms).max().unwrap_or(0)
    }

    /// Returns the times that were down, and that no node saw up.
    pub(crate) fn outages(&self) -> Vec<Period> {
        let mut outages = Vec::new();
        for down in &self.down {
            let first = self.up.partition_point(|up| up.to_ms <= down.from_ms);
            let mut from_ms = down.from_ms;
            for up in self.up[first..].iter().take_while(|up| up.from_ms < down.to_ms) {
                outages.push(Period { from_ms, to_ms: up.from_ms, cause: down.cause.clone() });
                from_ms = up.to_ms;
            }
            outages.push(Period { from_ms, ..down.clone() });
        }
        outages.retain(|outage| outage.from_ms < outage.to_ms);
        outages
    }
}

/// Adds a period to a row, and joins it with those that it touches. The one that ends last knows
/// most about the cause.
fn add(all: &mut Vec<Period>, mut new: Period) {
    if new.to_ms <= new.from_ms {
        return;
    }
    let first = all.partition_point(|other| other.to_ms < new.from_ms);
    let end = all.partition_point(|other| other.from_ms <= new.to_ms);
    for other in all.drain(first..end) {
        let from_ms = new.from_ms.min(other.from_ms);
        if new.to_ms <= other.to_ms {
            new = other;
        }
        new.from_ms = from_ms;
    }
    all.insert(first, new);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn times(periods: &[Period]) -> Vec<(u64, u64)> {
        periods.iter().map(|period| (period.from_ms, period.to_ms)).collect()
    }

    #[test]
    fn a_node_that_was_cut_off_does_not_make_the_cluster_down() {
        let (mut cut_off, mut leader) = (Uptime::default(), Uptime::default());
        cut_off.add_up(0, 10);
        cut_off.add_down(10, 50, "The log did not answer".into());
        leader.add_up(5, 30);
        leader.add_up(35, 60);

        let alone = cut_off.clone();
        cut_off.merge(&leader, 100);
        leader.merge(&alone, 100);
        leader.merge(&cut_off, 100);

        assert_eq!(times(&alone.outages()), [(10, 50)]);
        assert_eq!(times(&cut_off.up), [(0, 30), (35, 60)]);
        assert_eq!(times(&cut_off.outages()), [(30, 35)]);
        assert_eq!(cut_off, leader);
    }

    #[test]
    fn time_that_nobody_observed_and_the_future_are_neither_up_nor_down() {
        let (mut own, mut ahead) = (Uptime::default(), Uptime::default());
        own.add_up(0, 10);
        ahead.add_up(20, 500);
        ahead.add_down(500, 600, "A fell silent".into());

        own.merge(&ahead, 30);

        assert_eq!((times(&own.up), own.outages()), (vec![(0, 10), (20, 30)], Vec::new()));
    }

    #[test]
    fn an_outage_gets_the_cause_that_was_known_at_its_end() {
        let mut uptime = Uptime::default();
        for (to_ms, cause) in [(5, "A fell silent"), (9, "B took over"), (7, "A fell silent")] {
            uptime.add_down(1, to_ms, cause.into());
        }

        assert_eq!(
            uptime.outages(),
            [Period { from_ms: 1, to_ms: 9, cause: "B took over".into() }]
        );
    }

    #[test]
    fn dropping_old_outages_drops_the_time_before_them_too() {
        let mut uptime = Uptime::default();
        uptime.add_up(0, 10);
        for from_ms in [10, 20, 30] {
            uptime.add_down(from_ms, from_ms + 5, String::new());
        }

        let latest = uptime.since(0, 2);

        assert_eq!((times(&latest.up), times(&latest.down)), (vec![], vec![(20, 25), (30, 35)]));
    }
}
