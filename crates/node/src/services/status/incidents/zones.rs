//! Finds the zones that an incident has taken out.

use std::collections::BTreeMap;

use everview_sync::wire::{AbsenceReason, Incident, NodeAbsence};

use super::MIN_SILENCE_MS;
use crate::platform::metrics::{Fact, Observations, TimeInterval};
use crate::services::status::MAX_GAP_MS;

/// Returns the zones of which all nodes were lost, while a node elsewhere was not.
pub(super) fn lost(observations: &Observations, incident: &Incident, now_ms: u64) -> Vec<String> {
    // All nodes are absent while the store is. Only one that another node has missed was lost itself.
    let is_lost = |absence: &&NodeAbsence| {
        absence.noticed_by.is_some()
            && absence.reason != AbsenceReason::Stopped
            && absence.last_heard_ms + MIN_SILENCE_MS <= absence.back_ms.unwrap_or(now_ms)
    };
    let lost: Vec<_> = incident.absences.iter().filter(is_lost).map(|it| &it.node).collect();
    let mut is_zone_lost = BTreeMap::new();
    // A node that was last heard a whole gap earlier belongs to an incident of its own.
    let just_before =
        TimeInterval::new(incident.at_ms.saturating_sub(MAX_GAP_MS - 1), incident.at_ms);
    for fact in observations.during(just_before) {
        if let Fact::InZone { node, zone } = fact {
            *is_zone_lost.entry(zone).or_insert(true) &= lost.contains(&node);
        }
    }
    if is_zone_lost.values().all(|is_lost| *is_lost) {
        return Vec::new();
    }
    is_zone_lost.into_iter().filter(|(_, is_lost)| *is_lost).map(|(zone, _)| zone.clone()).collect()
}
