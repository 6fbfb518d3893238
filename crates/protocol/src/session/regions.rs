//! Regions with a log each, as the dashboard shows them.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::ObserverCondition;
use everview_sync::wire::ConflictState;

/// A request to the simulated regions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RegionsRequest {
    /// Runs the regions and reports on them while they are watched.
    Watch {
        /// True if they are watched.
        is_watched: bool,
    },
    /// Restarts the regions, with the scenario if they are part of one that is played.
    Restart,
    /// Carries out a step of a script, which comes without its time: `partition A for 5 s`, or
    /// `edit B cart note red`.
    Step {
        /// The step.
        text: String,
    },
    /// Writes an overruled change again, in the region that is read.
    Restore {
        /// The region of the change.
        region: u8,
        /// The number of the change there.
        number: u64,
    },
}

/// The regions at one moment.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegionsState {
    /// The regions, in order.
    pub regions: Vec<RegionState>,
    /// True if all running regions know the same changes.
    pub is_agreed: bool,
    /// The number of conflicts so far that the region knows which is read.
    pub conflicts: u64,
    /// The number of conflicts that wait for a person.
    pub open: u64,
}

impl RegionsState {
    /// Returns the number of regions that take writes.
    pub fn accepting(&self) -> usize {
        let runs = |one: &&RegionState| one.condition == ObserverCondition::Running;
        self.regions.iter().filter(runs).count()
    }
}

/// A region at one moment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegionState {
    /// The name of its site.
    pub name: String,
    /// Its number.
    pub region: u8,
    /// Its condition.
    pub condition: ObserverCondition,
    /// The milliseconds by which its clock is ahead.
    pub clock_off_ms: i64,
    /// The number of changes that it knows.
    pub changes: u64,
    /// The number of changes that it knows of each region, in their order.
    pub knows: Vec<u64>,
    /// The number of changes that are held back, because one that they build on is missing.
    pub held_back: u64,
    /// The digest of its views, shortened.
    pub digest: String,
    /// Its links to the others, in their order.
    pub links: Vec<LinkState>,
}

/// The link from one region to another.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkState {
    /// The name of the other region's site.
    pub to: String,
    /// True if no messages arrive.
    pub is_cut: bool,
    /// The shortest delay of a message, in milliseconds.
    pub delay_ms: u64,
    /// The share of lost messages in percent, rounded up.
    pub lost_percent: u64,
    /// The number of changes in this region that the other one lacks.
    pub lacking: u64,
}

/// The rows and conflicts of regions with a log each.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConflictsState {
    /// True if the regions are the open session, false if they run beside it.
    pub is_source: bool,
    /// The regions.
    pub regions: RegionsState,
    /// The region to which the rows and conflicts belong.
    pub observer: Option<String>,
    /// Its rows.
    pub rows: Vec<RegionRow>,
    /// Its conflicts, the latest first and as many as a person would read.
    pub conflicts: Vec<ConflictState>,
    /// A promise that the regions broke, which stopped them.
    pub violation: Option<String>,
}

/// A row of a region.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegionRow {
    /// Its key.
    pub key: String,
    /// The fields and their values.
    pub fields: Vec<(String, String)>,
}
