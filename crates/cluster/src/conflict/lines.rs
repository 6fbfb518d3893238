//! Changes grouped by region, to find those that are in conflict.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::Change;
use crate::clock::{Region, VersionVector};

/// Some changes of a row, by region and in the order in which each region made them.
///
/// A region has seen its own changes, so only the last one of each region can be unseen by all
/// others. That is why the search for conflicts depends on the number of regions, not of changes.
#[derive(Debug, Clone, Default)]
pub(super) struct ChangesByRegion<'a>(BTreeMap<Region, Vec<&'a Arc<Change>>>);

impl<'a> FromIterator<&'a Arc<Change>> for ChangesByRegion<'a> {
    /// Expects the changes of each region in order.
    fn from_iter<I: IntoIterator<Item = &'a Arc<Change>>>(changes: I) -> Self {
        let mut lines = Self::default();
        for change in changes {
            lines.0.entry(change.stamp.region).or_default().push(change);
        }
        lines
    }
}

impl<'a> ChangesByRegion<'a> {
    pub(super) fn iter(&self) -> impl Iterator<Item = &'a Arc<Change>> {
        self.0.values().flatten().copied()
    }

    /// Returns the changes that `seen` does not include, by region.
    pub(super) fn unseen_by(&self, seen: &VersionVector) -> impl Iterator<Item = &'a Arc<Change>> {
        self.0.iter().flat_map(move |(region, line)| {
            let known = seen.get(*region);
            line[line.partition_point(|change| change.stamp.number <= known)..].iter().copied()
        })
    }

    /// Returns the changes within `horizon` that no other one within it had seen, in agreed order.
    pub(super) fn tips(&self, horizon: Option<&VersionVector>) -> Vec<&'a Arc<Change>> {
        let last = |(region, line): (&Region, &Vec<&'a Arc<Change>>)| {
            let known = horizon.map_or(u64::MAX, |seen| seen.get(*region));
            let count = line.partition_point(|change| change.stamp.number <= known);
            count.checked_sub(1).map(|at| line[at])
        };
        let lasts: Vec<_> = self.0.iter().filter_map(last).collect();
        let is_tip = |change: &&Arc<Change>| !lasts.iter().any(|other| other.has_seen(change));
        let mut tips: Vec<_> = lasts.iter().copied().filter(is_tip).collect();
        tips.sort_by_key(|change| change.stamp);
        tips
    }
}
