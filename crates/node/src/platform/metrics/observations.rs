//! The observations of nodes about themselves and each other: facts, and the intervals in which they held.
//!
//! The set only grows, and adding is a union. So nodes can merge their observations in any order and
//! any number of times, and two nodes with the same observations have equal sets.

use std::collections::BTreeMap;

use everview_sync::wire::{Period, Takeover};
use serde::{Deserialize, Serialize};

#[cfg(test)]
mod tests;

/// The time for which observations are retained, in milliseconds.
pub(crate) const RETENTION_MS: u64 = 30 * 86_400_000;

/// The maximum number of intervals that are retained. The time before them is unknown.
const MAX_INTERVALS: usize = 20_000;

/// Something that a node can observe. The names are stored in the log.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(tag = "fact", rename_all = "kebab-case")]
pub(crate) enum Fact {
    /// Some node accepted writes.
    Up,
    /// The observer had no proof of that. [`Fact::Up`] wins, since the observer may have been cut off.
    Down { cause: String },
    /// The store told the node that it took no entry from anybody, which wins over [`Fact::Up`]. If it waited for a
    /// synchronous replica, `replicas` are those that the node saw down or behind.
    Blocked { node: String, replicas: Option<Vec<String>> },
    /// The node reached the log, and so sent heartbeats.
    Heard { node: String },
    /// The node accepted writes.
    Writes { node: String },
    /// The node's role was to write, but the log refused it.
    Refused { node: String },
    /// The node was silent while the log responded to the observer `by`.
    Missed { node: String, by: String },
    /// The node ran, but did not reach the log.
    CutOff { node: String },
    /// The node's process got no processor time.
    Frozen { node: String },
    /// The time between two processes of the node, according to its own disk.
    NotRunning { node: String },
    /// The node began to listen.
    Started { node: String },
    /// The node began to shut down.
    Stopped { node: String },
    /// The node was ephemeral, and left the cluster as it shut down.
    Left { node: String },
    /// The node's heartbeats named this zone.
    InZone { node: String, zone: String },
    /// A node became the leader.
    TookOver(Takeover),
    /// A silent node `had` so many followers, and some have `moved` to other nodes.
    Followers { node: String, had: u64, moved: Vec<(String, u64)> },
    /// The log ended at this position when the observer saw writes accepted again.
    Head { position: u64 },
    /// The store has lost events, of which the first had this position and epoch.
    Lost { position: u64, epoch: u64, events: u64 },
    /// A node reached a promoted server of `PostgreSQL`.
    Arrived(TimelineArrival),
    /// A fact of a later release.
    #[serde(other)]
    Unknown,
}

/// The first connection of a node to a timeline of `PostgreSQL`.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct TimelineArrival {
    pub(crate) at_ms: u64,
    pub(crate) node: String,
    pub(crate) timeline: u32,
    pub(crate) server: Option<String>,
    /// The time of the last commit that the server got from the timeline before.
    pub(crate) replayed_ms: Option<u64>,
    /// True if the node had a copy of an earlier timeline, which it has compared with this one.
    pub(crate) has_earlier_copy: bool,
    /// True if that timeline had synchronous replication when the node last observed it.
    pub(crate) was_synchronous: Option<bool>,
}

/// A closed interval in milliseconds since 1970. It may be a single moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TimeInterval {
    pub(crate) from_ms: u64,
    pub(crate) to_ms: u64,
}

impl TimeInterval {
    pub(crate) const fn new(from_ms: u64, to_ms: u64) -> Self {
        Self { from_ms, to_ms }
    }

    pub(crate) const fn at(ms: u64) -> Self {
        Self::new(ms, ms)
    }

    pub(crate) const fn length_ms(self) -> u64 {
        self.to_ms.saturating_sub(self.from_ms)
    }

    pub(crate) const fn contains(self, ms: u64) -> bool {
        self.from_ms <= ms && ms <= self.to_ms
    }

    pub(crate) const fn widened(self, ms: u64) -> Self {
        Self::new(self.from_ms.saturating_sub(ms), self.to_ms.saturating_add(ms))
    }
}

/// Intervals in order, of which no two touch.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct IntervalSet(Vec<TimeInterval>);

impl IntervalSet {
    pub(crate) fn add(&mut self, mut new: TimeInterval) {
        let first = self.0.partition_point(|other| other.to_ms < new.from_ms);
        let end = self.0.partition_point(|other| other.from_ms <= new.to_ms);
        for other in self.0.drain(first..end) {
            new = TimeInterval::new(new.from_ms.min(other.from_ms), new.to_ms.max(other.to_ms));
        }
        self.0.insert(first, new);
    }

    pub(crate) fn all(&self) -> &[TimeInterval] {
        &self.0
    }

    pub(crate) fn overlapping(&self, window: TimeInterval) -> &[TimeInterval] {
        let first = self.0.partition_point(|other| other.to_ms < window.from_ms);
        let end = self.0.partition_point(|other| other.from_ms <= window.to_ms);
        self.0.get(first..end).unwrap_or_default()
    }

    pub(crate) fn overlaps(&self, window: TimeInterval) -> bool {
        !self.overlapping(window).is_empty()
    }

    pub(crate) fn covers(&self, window: TimeInterval) -> bool {
        let first = self.overlapping(window).first();
        first.is_some_and(|first| first.contains(window.from_ms) && first.contains(window.to_ms))
    }

    pub(crate) fn end_ms(&self) -> Option<u64> {
        self.0.last().map(|last| last.to_ms)
    }

    /// Returns the parts of these intervals that lie in none of the others.
    pub(crate) fn without(&self, others: &Self) -> Vec<TimeInterval> {
        let mut rest = Vec::new();
        for interval in &self.0 {
            let mut from_ms = interval.from_ms;
            for other in others.overlapping(*interval) {
                rest.push(TimeInterval::new(from_ms, other.from_ms));
                from_ms = other.to_ms;
            }
            rest.push(TimeInterval::new(from_ms, interval.to_ms));
        }
        rest.retain(|interval| 0 < interval.length_ms());
        rest
    }
}

/// A fact, and one interval in which it held.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Observation {
    #[serde(flatten)]
    pub(crate) fact: Fact,
    #[serde(flatten)]
    pub(crate) interval: TimeInterval,
}

/// Observations as they are stored and sent. Earlier releases read and write only `up` and `down`.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct UptimeRecord {
    up: Vec<TimeInterval>,
    down: Vec<Period>,
    facts: Vec<Observation>,
}

impl UptimeRecord {
    pub(crate) fn observations(&self) -> impl Iterator<Item = Observation> {
        let up = self.up.iter().map(|&interval| Observation { fact: Fact::Up, interval });
        let down = self.down.iter().map(|period| Observation {
            fact: Fact::Down { cause: period.cause.clone() },
            interval: TimeInterval::new(period.from_ms, period.to_ms),
        });
        up.chain(down).chain(self.facts.iter().cloned())
    }

    /// Returns the end of the last observation.
    pub(crate) fn end_ms(&self) -> Option<u64> {
        self.observations().map(|observation| observation.interval.to_ms).max()
    }
}

impl FromIterator<Observation> for UptimeRecord {
    fn from_iter<I: IntoIterator<Item = Observation>>(observations: I) -> Self {
        let mut record = Self::default();
        for observation in observations {
            let TimeInterval { from_ms, to_ms } = observation.interval;
            match observation.fact {
                Fact::Up => record.up.push(observation.interval),
                Fact::Down { cause } => record.down.push(Period { from_ms, to_ms, cause }),
                _ => record.facts.push(observation),
            }
        }
        record
    }
}

/// A set of observations.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Observations {
    facts: BTreeMap<Fact, IntervalSet>,
    /// Everything before this time is forgotten. All facts are cut at the same time, since a
    /// [`Fact::Down`] without the [`Fact::Up`] that overrules it would become an outage.
    horizon_ms: u64,
}

impl Observations {
    pub(crate) fn add(&mut self, fact: Fact, interval: TimeInterval) {
        let from_ms = interval.from_ms.max(self.horizon_ms);
        if from_ms <= interval.to_ms && fact != Fact::Unknown {
            self.facts.entry(fact).or_default().add(TimeInterval { from_ms, ..interval });
        }
    }

    /// Removes the inside of an interval from the times of a fact, and returns what was removed. That breaks the
    /// laws of merging, so it is only for a copy that is analysed.
    pub(crate) fn remove(&mut self, fact: &Fact, interval: TimeInterval) -> Vec<TimeInterval> {
        let Some(IntervalSet(held)) = self.facts.get_mut(fact) else { return Vec::new() };
        let mut removed = Vec::new();
        for old in std::mem::take(held) {
            if old.to_ms <= interval.from_ms || interval.to_ms <= old.from_ms {
                held.push(old);
                continue;
            }
            let before = TimeInterval::new(old.from_ms, interval.from_ms);
            let after = TimeInterval::new(interval.to_ms, old.to_ms);
            held.extend([before, after].into_iter().filter(|rest| 0 < rest.length_ms()));
            let from_ms = old.from_ms.max(interval.from_ms);
            removed.push(TimeInterval::new(from_ms, old.to_ms.min(interval.to_ms)));
        }
        removed
    }

    /// Adds the observations of another node or of an earlier run, as far as they are past.
    pub(crate) fn merge(&mut self, record: &UptimeRecord, now_ms: u64) {
        for Observation { fact, interval } in record.observations() {
            self.add(fact, TimeInterval::new(interval.from_ms, interval.to_ms.min(now_ms)));
        }
    }

    /// Returns the intervals in which a fact held.
    pub(crate) fn of(&self, fact: &Fact) -> &IntervalSet {
        static NEVER: IntervalSet = IntervalSet(Vec::new());
        self.facts.get(fact).unwrap_or(&NEVER)
    }

    pub(crate) fn facts(&self) -> impl Iterator<Item = (&Fact, &IntervalSet)> {
        self.facts.iter()
    }

    /// Returns the facts that held at any time of a window.
    pub(crate) fn during(&self, window: TimeInterval) -> impl Iterator<Item = &Fact> {
        self.facts().filter(move |(_, held)| held.overlaps(window)).map(|(fact, _)| fact)
    }

    /// Returns the observations that another set lacks, wholly or in part.
    pub(crate) fn missing_in(&self, other: &Self) -> Vec<Observation> {
        let mut missing = Vec::new();
        for (fact, held) in self.facts() {
            let known = other.of(fact);
            let new = held.all().iter().filter(|interval| !known.covers(**interval));
            missing.extend(new.map(|&interval| Observation { fact: fact.clone(), interval }));
        }
        missing
    }

    /// Returns the time before which observations are too old or too many.
    pub(crate) fn horizon_at(&self, now_ms: u64) -> u64 {
        let intervals = self.facts.values().flat_map(IntervalSet::all);
        let mut ends: Vec<u64> = intervals.map(|interval| interval.to_ms).collect();
        let excess = ends.len().checked_sub(MAX_INTERVALS);
        let by_count = excess.map_or(0, |excess| *ends.select_nth_unstable(excess).1);
        // A horizon in the future was set while the clock was far ahead, and would hide all new observations.
        let earlier = if self.horizon_ms < now_ms { self.horizon_ms } else { 0 };
        now_ms.saturating_sub(RETENTION_MS).max(by_count).max(earlier)
    }

    pub(crate) fn forget_before(&mut self, horizon_ms: u64) {
        self.horizon_ms = horizon_ms;
        self.facts.retain(|_, IntervalSet(intervals)| {
            intervals.retain(|interval| horizon_ms <= interval.to_ms);
            if let Some(first) = intervals.first_mut() {
                first.from_ms = first.from_ms.max(horizon_ms);
            }
            !intervals.is_empty()
        });
    }
}
