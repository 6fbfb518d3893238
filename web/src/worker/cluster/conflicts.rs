//! Regions with a log each: their state, and the conflicts between their writes.

use everview_cluster::clock::VersionVector;
use everview_cluster::conflict::Conflict;
use everview_cluster::sim::regions::RegionStatus;
use everview_cluster::sim::{LinkStatus, MachineState, Script};
use everview_protocol::session::{
    ConflictState, ConflictsState, LinkState, RegionRow, RegionState, RegionsState,
};

use super::reader::RegionsSeen;
use super::seen::{condition, milliseconds};
use super::world::World;
use super::{Cluster, StepError};

/// Three regions with two writes a second, to few rows.
const BESIDE: &str = "seed 42\nplaces 1.1 2.2 3.3\nedits every 500 ms in 6 rows until 1800 s\n";

/// The maximum number of conflicts that are sent to the page.
const MAX_CONFLICTS: usize = 50;

impl Cluster {
    /// Returns regions that run beside the open log.
    pub(crate) fn beside() -> Self {
        // The script is a constant, and a test checks that it is valid.
        Self::of(BESIDE.parse::<Script>().unwrap_or_default())
    }

    /// Returns true if each region has its own log.
    pub(crate) const fn is_regional(&self) -> bool {
        matches!(self.world, World::PerRegion(..))
    }

    /// Writes an overruled value again, in the region that the page reads.
    ///
    /// # Errors
    ///
    /// Returns an error if the region does not run, or does not know the value.
    pub(crate) fn restore(&mut self, region: u8, number: u64) -> Result<(), StepError> {
        let reader = match &self.world {
            World::PerRegion(_, reader) => reader.at(),
            World::OneLog(_) => return Err(StepError::NoRegions),
        };
        let node = reader.ok_or(StepError::NoRunningRegion)?;
        self.inject(&format!("restore {node} {number} of {region}"))
    }

    /// Returns the last event of each conflict after a position. One log has no conflicts.
    pub(crate) fn conflicts_after(&self, after: u64) -> Vec<u64> {
        match &self.world {
            World::OneLog(_) => Vec::new(),
            World::PerRegion(_, reader) => reader.conflicts_after(after),
        }
    }

    /// Returns the state of the regions, their rows and their conflicts.
    pub(crate) fn conflicts(&self, is_source: bool) -> ConflictsState {
        let World::PerRegion(regions, reader) = &self.world else {
            return ConflictsState::default();
        };
        let rows = reader.rows().iter().map(|(key, row)| RegionRow {
            key: key.clone(),
            fields: row
                .fields
                .iter()
                .flatten()
                .map(|(name, field)| (name.to_string(), field.to_string()))
                .collect(),
        });
        let mut conflicts: Vec<_> = reader
            .rows()
            .iter()
            .flat_map(|(key, row)| row.conflicts.iter().map(|conflict| (&**key, conflict)))
            .collect();
        let last = |conflict: &Conflict| conflict.versions.last().map(|one| one.change.stamp);
        conflicts.sort_by(|a, b| last(b.1).cmp(&last(a.1)).then(a.0.cmp(b.0)));
        ConflictsState {
            is_source,
            regions: regions_state(&reader.seen(regions)),
            observer: reader.at().map(|id| id.to_string()),
            rows: rows.collect(),
            conflicts: conflicts
                .iter()
                .take(MAX_CONFLICTS)
                .map(|(key, one)| ConflictState::new(key, one))
                .collect(),
            violation: self.violation.clone(),
        }
    }
}

/// Returns the state of the regions for the page.
pub(super) fn regions_state(seen: &RegionsSeen) -> RegionsState {
    let running = seen.regions.iter().filter(|one| one.state == MachineState::Up);
    let known: Vec<_> = running.map(|one| &one.seen).collect();
    RegionsState {
        regions: seen.regions.iter().map(|one| region(seen, one)).collect(),
        is_agreed: known.windows(2).all(|pair| pair[0] == pair[1]),
        conflicts: seen.conflicts,
        open: seen.open,
    }
}

fn region(seen: &RegionsSeen, one: &RegionStatus) -> RegionState {
    let link = |link: &LinkStatus| LinkState {
        to: link.to.to_string(),
        is_cut: link.is_cut,
        delay_ms: milliseconds(link.delay_ms),
        lost_percent: link.loss.div_ceil(10_000),
        lacking: seen
            .regions
            .iter()
            .find(|other| other.id == link.to)
            .map_or(0, |other| lacking(&one.seen, &other.seen)),
    };
    RegionState {
        name: one.id.to_string(),
        region: one.region.get(),
        condition: condition(one.state),
        clock_off_ms: one.clock.millis_since(seen.now),
        changes: one.changes as u64,
        knows: seen.regions.iter().map(|other| one.seen.get(other.region)).collect(),
        held_back: one.held_back as u64,
        digest: one.digest.clone(),
        links: one.links.iter().map(link).collect(),
    }
}

/// Returns the number of changes that one region has and another lacks.
fn lacking(one: &VersionVector, other: &VersionVector) -> u64 {
    one.iter().map(|(region, number)| number.saturating_sub(other.get(region))).sum()
}
