//! Version vectors: the part of each region's log that is known.

use alloc::collections::BTreeMap;
use core::cmp::Ordering;
use core::fmt;

use super::{Region, Stamp};

/// The number of the last event seen of each region.
///
/// Only whole beginnings of logs are seen: with an event, all earlier ones of its region are seen,
/// and everything that those had seen. [`super::Inbox`] makes sure of that.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct VersionVector(
    /// Without regions at 0, so that equal vectors are equal maps.
    BTreeMap<Region, u64>,
);

/// The relation of two things in cause and effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Causality {
    /// The other had seen this one.
    Before,
    /// This one had seen the other.
    After,
    /// Both have seen the same.
    Equal,
    /// Neither had seen the other.
    Concurrent,
}

impl VersionVector {
    /// Creates a vector that has seen nothing.
    pub const fn new() -> Self {
        Self(BTreeMap::new())
    }

    /// Returns the number of the last event seen of `region`, or 0.
    pub fn get(&self, region: Region) -> u64 {
        self.0.get(&region).copied().unwrap_or(0)
    }

    /// Marks the next event of `region` as seen and returns its number.
    pub fn advance(&mut self, region: Region) -> u64 {
        let number = self.0.entry(region).or_default();
        *number += 1;
        *number
    }

    /// Marks the events of `region` up to this number as seen.
    pub fn see(&mut self, region: Region, number: u64) {
        if self.get(region) < number {
            self.0.insert(region, number);
        }
    }

    /// Returns true if the event was seen.
    pub fn has_seen(&self, stamp: &Stamp) -> bool {
        stamp.number <= self.get(stamp.region)
    }

    /// Returns true if everything that `other` has seen was seen here, too.
    pub fn includes(&self, other: &Self) -> bool {
        other.0.iter().all(|(region, number)| *number <= self.get(*region))
    }

    /// Returns the relation of this vector to `other`.
    pub fn compare(&self, other: &Self) -> Causality {
        match (other.includes(self), self.includes(other)) {
            (true, true) => Causality::Equal,
            (true, false) => Causality::Before,
            (false, true) => Causality::After,
            (false, false) => Causality::Concurrent,
        }
    }

    /// Adds everything that `other` has seen.
    pub fn merge(&mut self, other: &Self) {
        for (&region, &number) in &other.0 {
            self.see(region, number);
        }
    }

    /// Keeps only what `other` has seen, too.
    pub fn meet(&mut self, other: &Self) {
        self.0.retain(|region, number| {
            *number = (*number).min(other.get(*region));
            0 < *number
        });
    }

    /// Returns the regions of which anything was seen, in order, with the last number.
    pub fn iter(&self) -> impl Iterator<Item = (Region, u64)> {
        self.0.iter().map(|(region, number)| (*region, *number))
    }
}

impl PartialOrd for VersionVector {
    /// Returns `None` if they are concurrent.
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        match self.compare(other) {
            Causality::Before => Some(Ordering::Less),
            Causality::After => Some(Ordering::Greater),
            Causality::Equal => Some(Ordering::Equal),
            Causality::Concurrent => None,
        }
    }
}

impl FromIterator<(Region, u64)> for VersionVector {
    fn from_iter<I: IntoIterator<Item = (Region, u64)>>(seen: I) -> Self {
        let mut vector = Self::default();
        for (region, number) in seen {
            vector.see(region, number);
        }
        vector
    }
}

impl fmt::Display for VersionVector {
    /// Writes `{1: 3, 2: 5}`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut map = f.debug_map();
        for (region, number) in &self.0 {
            map.entry(&region.get(), number);
        }
        map.finish()
    }
}
