//! The page's reader for regions with a log each. It reads the merged log of one region at a time.
//!
//! There is no network between the page and that region. If the region is silent for a while, the
//! page reads another one.

use std::collections::BTreeSet;
use std::sync::Arc;

use everview_cluster::clock::Stamp;
use everview_cluster::conflict::{Change, Resolved};
use everview_cluster::exchange::Site;
use everview_cluster::sim::MachineState;
use everview_cluster::sim::regions::{RegionStatus, Regions};
use everview_cluster::{Health, NodeId};
use everview_core::{Engine, Epoch, Position, Timestamp};

use super::LogUpdate;

/// The time after which the page stops reading a silent region, in milliseconds.
const TIMEOUT: i64 = 1_000;

/// The region that the page reads, and what the page has of its log.
#[derive(Debug, Default)]
pub(super) struct RegionReader {
    at: Option<NodeId>,
    /// The time since which that region is silent, if it is.
    silent_since: Option<Timestamp>,
    /// The changes that the page has, in the agreed order.
    has: Vec<Arc<Change>>,
    /// The rows as that region knows them.
    rows: Vec<(String, Resolved)>,
    /// The log from which the rows were resolved: its region, its length and its last change.
    rows_of: Option<(NodeId, usize, Option<Stamp>)>,
}

/// The state of the regions at a moment, and the region that the page reads.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct RegionsSeen {
    pub(super) now: Timestamp,
    pub(super) regions: Vec<RegionStatus>,
    /// The region that the page reads.
    pub(super) at: Option<NodeId>,
    /// The time since which it is silent, if it is.
    pub(super) silent_since: Option<Timestamp>,
    /// The last event that was made until then, of those that the page has.
    pub(super) position: Position,
    pub(super) conflicts: u64,
    pub(super) open: u64,
}

impl RegionsSeen {
    /// Returns the health of the page's reader: if its data is current.
    pub(super) fn health(&self) -> Health {
        match (self.at, self.silent_since) {
            (Some(_), None) => Health::Live,
            (_, since) => Health::Stale { since: since.unwrap_or(self.now) },
        }
    }
}

impl RegionReader {
    /// Checks if the region runs, and chooses another one if it is silent for too long.
    pub(super) fn observe(&mut self, regions: &Regions) {
        let now = regions.now();
        let status = regions.status();
        let mut running = status.iter().filter(|one| one.state == MachineState::Up);
        if running.clone().any(|one| Some(one.id) == self.at) {
            self.silent_since = None;
            return;
        }
        let is_within_timeout = match (self.at, self.silent_since) {
            (None, _) => false,
            (Some(_), None) => true,
            (Some(_), Some(since)) => now.millis_since(since) < TIMEOUT,
        };
        match running.next().filter(|_| !is_within_timeout) {
            Some(other) => (self.at, self.silent_since) = (Some(other.id), None),
            None => self.silent_since = self.silent_since.or(Some(now)),
        }
    }

    /// Returns the state of the regions, and the one that the page reads.
    pub(super) fn seen(&self, regions: &Regions) -> RegionsSeen {
        let conflicts = || self.rows.iter().flat_map(|(_, row)| &row.conflicts);
        RegionsSeen {
            now: regions.now(),
            regions: regions.status(),
            at: self.at,
            silent_since: self.silent_since,
            position: self.position_at(regions.now()),
            conflicts: conflicts().count() as u64,
            open: conflicts().filter(|one| one.is_open()).count() as u64,
        }
    }

    /// Resolves the rows of the region again if it has new changes.
    pub(super) fn resolve(&mut self, regions: &Regions) {
        let Some((at, site)) = self.at.zip(self.site(regions)) else { return };
        let of = Some((at, site.log().len(), site.log().last().map(|change| change.stamp)));
        if self.rows_of != of {
            let resolved = |row: &str| Some((row.to_owned(), site.resolved(row)?));
            self.rows = site.rows().filter_map(resolved).collect();
            self.rows_of = of;
        }
    }

    /// Brings an engine up to date with the merged log, which may reorder its last events.
    pub(super) fn feed(&mut self, regions: &Regions, engine: &mut Engine) -> LogUpdate {
        let Some(site) = self.site(regions) else { return LogUpdate::Nothing };
        let is_same = |(one, other): &(&Arc<Change>, &Arc<Change>)| one.stamp == other.stamp;
        let common = self.has.iter().zip(site.merged()).take_while(is_same).count();
        let new: Vec<_> = site.merged().skip(common).cloned().collect();
        let is_rewound = common < self.has.len();
        if is_rewound {
            engine.rewind(Position::new(common as u64));
            self.has.truncate(common);
        }
        for change in &new {
            append(engine, change);
        }
        let has_news = !new.is_empty();
        self.has.extend(new);
        match (is_rewound, has_news) {
            (true, _) => LogUpdate::Rewind(Position::new(common as u64)),
            (false, true) => LogUpdate::Events,
            (false, false) => LogUpdate::Nothing,
        }
    }

    /// Returns the last event that was made until a time, by the clocks of the regions.
    pub(super) fn position_at(&self, time: Timestamp) -> Position {
        let made = self.has.partition_point(|change| change.stamp.time.wall <= time);
        Position::new(made as u64)
    }

    /// Returns the last event of each conflict after a position.
    pub(super) fn conflicts_after(&self, after: u64) -> Vec<u64> {
        let conflicts = self.rows.iter().flat_map(|(_, row)| &row.conflicts);
        let last = conflicts.filter_map(|one| one.versions.last().map(|last| last.change.stamp));
        let last: BTreeSet<Stamp> = last.collect();
        let places = (1..).zip(&self.has).filter(|(_, change)| last.contains(&change.stamp));
        places.map(|(place, _)| place).filter(|place| after < *place).collect()
    }

    /// Appends up to `most` changes that the page has and the engine lacks.
    pub(super) fn fold(&self, engine: &mut Engine, most: usize) {
        let folded = usize::try_from(engine.head().get()).unwrap_or(usize::MAX);
        for change in self.has.iter().skip(folded).take(most) {
            append(engine, change);
        }
    }

    /// Returns the region that the page reads.
    pub(super) const fn at(&self) -> Option<NodeId> {
        self.at
    }

    /// Returns the rows as that region knows them.
    pub(super) fn rows(&self) -> &[(String, Resolved)] {
        &self.rows
    }

    /// Returns the site of the region, unless it has no power.
    fn site<'a>(&self, regions: &'a Regions) -> Option<&'a Site> {
        self.at.and_then(|at| regions.site(at))
    }
}

/// This is never refused, because each region gives its changes unique numbers.
fn append(engine: &mut Engine, change: &Change) {
    let appended = engine.append(Epoch::default(), &change.event);
    debug_assert!(appended.is_ok(), "{appended:?}");
}
