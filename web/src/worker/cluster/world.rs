//! The simulated world: nodes that share one log, or regions with a log each.

use everview_cluster::sim::regions::{Regions, deed};
use everview_cluster::sim::{Action, MachineState, Script, Simulation, Step, Violation};
use everview_core::Timestamp;

use super::StepError;
use super::reader::RegionReader;

pub(super) enum World {
    /// Nodes that share one log, and their clients.
    OneLog(Box<Simulation>),
    /// Regions with a log each, and the page's reader for them.
    PerRegion(Box<Regions>, RegionReader),
}

impl World {
    /// Returns the world of a script, at its start.
    pub(super) fn of(script: &Script) -> Self {
        if script.is_regional() {
            Self::PerRegion(Box::new(script.regions(None)), RegionReader::default())
        } else {
            Self::OneLog(Box::new(script.simulation(None)))
        }
    }

    pub(super) const fn now(&self) -> Timestamp {
        match self {
            Self::OneLog(simulation) => simulation.now(),
            Self::PerRegion(regions, _) => regions.now(),
        }
    }

    pub(super) const fn start_time(&self) -> Timestamp {
        match self {
            Self::OneLog(simulation) => simulation.start_time(),
            Self::PerRegion(regions, _) => regions.start_time(),
        }
    }

    /// Returns the time since the start.
    pub(super) const fn passed_ms(&self) -> i64 {
        self.now().millis_since(self.start_time())
    }

    /// Runs a part of a script, until the time at which the part ends.
    pub(super) fn play(&mut self, part: &Script) -> Result<(), Violation> {
        match self {
            Self::OneLog(simulation) => part.play(simulation),
            Self::PerRegion(regions, _) => part.play_regions(regions),
        }
    }

    /// Runs a step now.
    pub(super) fn happen(&mut self, step: &Step) -> Result<(), Violation> {
        match self {
            Self::OneLog(simulation) => step.happen(simulation),
            Self::PerRegion(regions, _) => step.happen_to_regions(regions),
        }
    }

    /// Returns why a step of the user is impossible here, if it is.
    pub(super) fn refusal(&self, step: &Step) -> Option<StepError> {
        match (self, &step.action) {
            (Self::OneLog(_), Action::Edit { .. } | Action::Restore { .. }) => {
                Some(StepError::EditInOneLog)
            }
            (Self::PerRegion(..), Action::Pay { .. }) => Some(StepError::PaymentInRegions),
            (Self::PerRegion(regions, _), Action::Edit { node, field, value, .. }) => {
                let status = regions.status();
                let is_up =
                    status.iter().any(|one| one.id == *node && one.state == MachineState::Up);
                let is_taken = is_up && deed(field, value).is_some();
                (!is_taken).then(|| StepError::EditRefused {
                    node: *node,
                    field: field.clone(),
                    value: value.clone(),
                })
            }
            (Self::PerRegion(regions, _), Action::Restore { node, region, number }) => {
                let is_known = regions.stamp(*node, *region, *number).is_some();
                (!is_known).then_some(StepError::UnknownChange {
                    node: *node,
                    region: *region,
                    number: *number,
                })
            }
            _ => None,
        }
    }
}
