//! Finds the times in which the store answered, but took no writes.

use everview_sync::wire::{AbsenceReason, NodeAbsence};

use super::{HEARTBEAT_MARGIN_MS, MIN_SILENCE_MS, absences, listed};
use crate::platform::metrics::{Fact, IntervalSet, Observations, TimeInterval};
use crate::services::status::MAX_GAP_MS;
use crate::services::status::recorder::no_writes;

/// A blockage as one node has observed it.
struct ObservedBlockage<'a> {
    interval: TimeInterval,
    replicas: Option<&'a [String]>,
}

fn during(
    observations: &Observations,
    window: TimeInterval,
) -> impl Iterator<Item = ObservedBlockage<'_>> {
    let observed = observations.facts().filter_map(move |(fact, held)| {
        let Fact::Blocked { replicas, .. } = fact else { return None };
        let replicas = replicas.as_deref();
        let intervals = held.overlapping(window).iter();
        Some(intervals.map(move |&interval| ObservedBlockage { interval, replicas }))
    });
    // A promotion may have left only the first moment of one.
    observed.flatten().filter(|blockage| MAX_GAP_MS < blockage.interval.length_ms())
}

/// Makes each blockage an outage. The heartbeats of nodes that had not noticed it yet prove nothing.
pub(in crate::services::status) fn discard_false_proofs(observations: &mut Observations) {
    let mut all = IntervalSet::default();
    for blockage in during(observations, TimeInterval::new(0, u64::MAX)) {
        all.add(blockage.interval);
    }
    for &TimeInterval { from_ms, to_ms } in all.all() {
        // The store failed before it was found to, so the last heartbeat before that proves nothing either.
        let from_ms = from_ms.saturating_sub(HEARTBEAT_MARGIN_MS / 2);
        // After another outage, a node reaches the store a moment before it finds that blocked.
        let just_before = TimeInterval::new(from_ms.saturating_sub(HEARTBEAT_MARGIN_MS), from_ms);
        let proofs = observations.of(&Fact::Up).overlapping(just_before).iter();
        let resumed_ms = proofs.map(|up| up.from_ms).find(|ms| just_before.contains(*ms));
        let outage =
            TimeInterval::new(resumed_ms.map_or(from_ms, |ms| ms.saturating_sub(1)), to_ms);
        observations.remove(&Fact::Up, outage);
        observations.add(no_writes(), outage);
    }
}

/// Returns true if a gap began with a blockage. A node that may not ask the store notices one by its second write.
pub(super) fn explains(observations: &Observations, gap: TimeInterval) -> bool {
    let start = TimeInterval::new(gap.from_ms, gap.to_ms.min(gap.from_ms + 2 * MAX_GAP_MS));
    during(observations, start).next().is_some()
}

/// Returns true if a node's silence during a blockage is no more than its wait for the store.
pub(super) fn is_only_waiting(absence: &NodeAbsence) -> bool {
    let is_short = absence.back_ms.is_some_and(|ms| ms < absence.last_heard_ms + MIN_SILENCE_MS);
    let has_run = matches!(absence.reason, AbsenceReason::Unknown | AbsenceReason::CutOff);
    (has_run && (is_short || absence.noticed_by.is_none())) || !absences::is_confirmed(absence)
}

/// Names the replicas for which the store waited within a gap, if it waited for one.
pub(super) fn awaited_replicas(observations: &Observations, gap: TimeInterval) -> Option<String> {
    // Nodes may know one server under different names, so only one node's list is taken.
    let lists = during(observations, gap).filter_map(|blockage| blockage.replicas);
    let replicas = lists.max_by_key(|replicas| replicas.len())?;
    Some(match listed(replicas.iter().map(String::as_str).collect()) {
        None => "no synchronous replica answered".into(),
        // This is the name of a replica that has none.
        Some(name) if name == "replica" => "its replica did not answer".into(),
        Some(name) if replicas.len() == 1 => format!("its replica {name} did not answer"),
        Some(names) => format!("its replicas {names} did not answer"),
    })
}
