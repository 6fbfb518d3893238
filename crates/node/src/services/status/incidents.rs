//! Derives incidents from observations. This is a pure function, so nodes with the same
//! observations tell the same story.
//!
//! Each outage is an incident, and takes the absences, takeovers, promotions and lost events of its time.
//! Each of those that remain is an incident of its own, in which writes went on.

mod absences;
mod blockages;
#[cfg(test)]
mod tests;
mod zones;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use everview_sync::wire::{
    AbsenceReason, Incident, NodeAbsence, StorePromotion, Takeover, WriteOutage,
};

use super::recorder::NO_WRITES;
use super::{MAX_GAP_MS, SINGLE_NODE};
use crate::platform::metrics::{Fact, IntervalSet, Observations, TimeInterval};
pub(super) use absences::{FollowerMoves, follower_moves};
pub(super) use blockages::discard_false_proofs;

/// The cause of an outage in which the store answered.
const NOT_TAKEN: &str = "The log took no writes";

/// How much shorter than measured an outage may have been: a heartbeat and a sample at its two ends.
const HEARTBEAT_MARGIN_MS: u64 = 500;

/// The same if a node has crashed, which may lose the last second of its file.
const CRASH_MARGIN_MS: u64 = 1_250;

/// The same if only some of the lost nodes have reported. Had the others run on for longer, they
/// would have missed those nodes, and written that to the log.
const UNREPORTED_MARGIN_MS: u64 = 3_000;

/// The least silence of a lost node. A write that the store holds up keeps a node from its heartbeats for less.
const MIN_SILENCE_MS: u64 = 3_000;

/// The time that a node gets, after a start or a freeze, to learn whether others carried on.
const SETTLING_MS: u64 = 3_000;

/// Returns the incidents, the latest first.
pub(super) fn incidents(
    observations: &Observations,
    promotions: Vec<StorePromotion>,
    now_ms: u64,
) -> Vec<Incident> {
    let mut parts = IncidentParts {
        absences: absences::find(observations, now_ms),
        takeovers: takeovers(observations),
        losses: losses(observations),
        promotions,
    };
    let mut all = Vec::new();
    // The latest first: a new leader that is lost at once was last heard within the previous gap.
    for gap in gaps(observations).into_iter().rev() {
        let mut incident = parts.take(gap);
        if blockages::explains(observations, gap) {
            incident.absences.retain(|absence| !blockages::is_only_waiting(absence));
        }
        let outage = measure(observations, gap, &incident.absences, now_ms);
        incident.cause = outage_cause(observations, &incident, outage);
        incident.outage = Some(outage);
        if !is_settling(observations, gap, now_ms) {
            all.push(incident);
        }
    }
    for promotion in parts.promotions.drain(..) {
        let mut incident = Incident::default();
        incident.at_ms = promotion.at_ms;
        incident.cause = "The log changed its primary".into();
        let losses = parts.losses.extract_if(.., |loss| loss.timeline == Some(promotion.timeline));
        incident.lost_events = losses.fold(0, |sum, loss| loss.events.saturating_add(sum));
        incident.promotions.push(promotion);
        all.push(incident);
    }
    for loss in parts.losses.drain(..) {
        let mut incident = Incident::default();
        incident.at_ms = loss.at_ms;
        incident.cause = "The log lost its latest events".into();
        incident.lost_events = loss.events;
        all.push(incident);
    }
    parts.absences.retain(|it| absences::is_confirmed(it) && !absences::has_left(observations, it));
    while let Some(at_ms) = parts.first_ms() {
        let mut incident = parts.take(TimeInterval::new(at_ms, at_ms + MAX_GAP_MS));
        // Handovers may follow each other at once, and a cause names only one.
        let later = incident.takeovers.split_off(incident.takeovers.len().min(1));
        parts.takeovers.splice(..0, later);
        incident.cause = cause_without_outage(observations, &incident);
        all.push(incident);
    }
    for incident in &mut all {
        incident.lost_zones = zones::lost(observations, incident, now_ms);
        add_circumstances(observations, incident);
    }
    all.sort_by_key(|incident| Reverse(incident.at_ms));
    all
}

/// Continues a cause with the lost zones, the promotions and the replicas that writes waited for.
fn add_circumstances(observations: &Observations, incident: &mut Incident) {
    let zones = listed(incident.lost_zones.iter().map(String::as_str).collect());
    let zones = zones.map(|names| match incident.lost_zones.len() {
        1 => format!("; zone {names} was lost"),
        _ => format!("; zones {names} were lost"),
    });
    let promotions = incident.promotions.iter().map(|promotion| {
        format!("; {} was promoted", promotion.server.as_deref().unwrap_or("a replica"))
    });
    let gap = incident.outage.map(|outage| TimeInterval::new(outage.from_ms, outage.to_ms));
    let replicas = gap.and_then(|gap| blockages::awaited_replicas(observations, gap));
    let replicas = replicas.map(|clause| format!("; {clause}"));
    incident.cause.extend(zones.into_iter().chain(promotions).chain(replicas));
}

/// Acknowledged events that the store has lost.
#[derive(Debug, Clone, Copy)]
pub(super) struct EventLoss {
    pub(super) at_ms: u64,
    pub(super) events: u64,
    /// The timeline whose promotion lost them. A node may report that much later.
    timeline: Option<u32>,
}

/// Returns each loss once, however many nodes have noticed it.
pub(super) fn losses(observations: &Observations) -> Vec<EventLoss> {
    let mut by_first_event = BTreeMap::new();
    for (fact, held) in observations.facts() {
        if let (&Fact::Lost { position, epoch, events }, [first, ..]) = (fact, held.all()) {
            let at_ms = first.from_ms;
            let new =
                EventLoss { at_ms, events, timeline: timeline_reported_at(observations, at_ms) };
            let loss = by_first_event.entry((position, epoch)).or_insert(new);
            loss.at_ms = loss.at_ms.min(at_ms);
            loss.events = loss.events.max(events);
            loss.timeline = loss.timeline.or(new.timeline);
        }
    }
    by_first_event.into_values().collect()
}

/// Returns the timeline on which a node with a copy of an earlier one completed its arrival at a time.
fn timeline_reported_at(observations: &Observations, at_ms: u64) -> Option<u32> {
    observations.during(TimeInterval::at(at_ms).widened(MAX_GAP_MS)).find_map(|fact| match fact {
        Fact::Arrived(arrival) if arrival.has_earlier_copy => Some(arrival.timeline),
        _ => None,
    })
}

fn takeovers(observations: &Observations) -> Vec<Takeover> {
    let takeovers = observations.facts().filter_map(|(fact, held)| match fact {
        Fact::TookOver(takeover) if held.covers(TimeInterval::at(takeover.at_ms)) => Some(takeover),
        _ => None,
    });
    takeovers.cloned().collect()
}

/// The parts that belong to no incident yet.
struct IncidentParts {
    absences: Vec<NodeAbsence>,
    takeovers: Vec<Takeover>,
    losses: Vec<EventLoss>,
    promotions: Vec<StorePromotion>,
}

impl IncidentParts {
    fn first_ms(&self) -> Option<u64> {
        let absences = self.absences.iter().map(|absence| absence.last_heard_ms);
        let takeovers = self.takeovers.iter().map(|takeover| takeover.at_ms);
        absences.chain(takeovers).min()
    }

    /// Moves the parts of an interval into a new incident.
    fn take(&mut self, interval: TimeInterval) -> Incident {
        // Nodes that fail together were last heard at slightly different times.
        let near = interval.widened(HEARTBEAT_MARGIN_MS);
        let is_lost_then = |absence: &mut NodeAbsence| {
            (near.from_ms..interval.to_ms).contains(&absence.last_heard_ms)
                && absence.back_ms.is_none_or(|ms| interval.from_ms < ms)
        };
        let from_start = TimeInterval::new(interval.from_ms, near.to_ms);
        let mut incident = Incident::default();
        incident.at_ms = interval.from_ms;
        incident.absences = self.absences.extract_if(.., is_lost_then).collect();
        incident.takeovers =
            self.takeovers.extract_if(.., |takeover| from_start.contains(takeover.at_ms)).collect();
        incident.promotions =
            self.promotions.extract_if(.., |it| near.contains(it.at_ms)).collect();
        let is_of_incident = |loss: &mut EventLoss| match loss.timeline {
            Some(timeline) => incident.promotions.iter().any(|it| it.timeline == timeline),
            None => near.contains(loss.at_ms),
        };
        let losses = self.losses.extract_if(.., is_of_incident);
        incident.lost_events = losses.fold(0, |sum, loss| loss.events.saturating_add(sum));
        incident
    }
}

/// Returns the times that some node saw down, and that no node saw up.
fn gaps(observations: &Observations) -> Vec<TimeInterval> {
    let mut down = IntervalSet::default();
    for (_, held) in observations.facts().filter(|(fact, _)| matches!(fact, Fact::Down { .. })) {
        held.all().iter().for_each(|interval| down.add(*interval));
    }
    let up = observations.of(&Fact::Up);
    let single_starts = observations.of(&Fact::Started { node: SINGLE_NODE.into() });
    let is_restart =
        |gap: TimeInterval| up.covers(TimeInterval::at(gap.from_ms)) && single_starts.overlaps(gap);
    let mut gaps = down.without(up);
    // Any other short gap lies between two heartbeats, or between the observations of two nodes.
    gaps.retain(|&gap| {
        MAX_GAP_MS < gap.length_ms() || is_restart(gap) || has_unknown_start(observations, gap)
    });
    gaps
}

/// Returns true if a gap ends the term of a leader that no node is known to have seen at work. That
/// happens if all nodes of a new cluster die before they have saved an observation.
fn has_unknown_start(observations: &Observations, gap: TimeInterval) -> bool {
    let mut facts = observations.during(gap.widened(HEARTBEAT_MARGIN_MS));
    !observations.of(&Fact::Up).overlaps(TimeInterval::new(0, gap.from_ms))
        && facts.any(|fact| matches!(fact, Fact::TookOver(it) if it.claimed_ms.is_some()))
}

/// Returns the nodes that started or woke up within a gap, with the times.
fn resumptions(observations: &Observations, gap: TimeInterval) -> Vec<(&str, u64)> {
    let mut all = Vec::new();
    for (fact, held) in observations.facts() {
        if let Fact::Started { node } | Fact::Frozen { node } = fact {
            let ends = held.overlapping(gap).iter().map(|interval| interval.to_ms);
            all.extend(ends.filter(|ms| gap.contains(*ms)).map(|ms| (node.as_str(), ms)));
        }
    }
    all
}

/// Returns true if a node resumed at a time before which no other one is known to have run.
fn resumed_alone(observations: &Observations, gap: TimeInterval, resumed_ms: u64) -> bool {
    let before_ms = gap.from_ms.midpoint(resumed_ms).max(resumed_ms.saturating_sub(MAX_GAP_MS / 2));
    let mut facts = observations.during(TimeInterval::at(before_ms));
    !facts
        .any(|fact| matches!(fact, Fact::Heard { .. } | Fact::CutOff { .. } | Fact::Blocked { .. }))
}

fn is_settling(observations: &Observations, gap: TimeInterval, now_ms: u64) -> bool {
    resumptions(observations, gap).into_iter().any(|(node, ms)| {
        node != SINGLE_NODE && now_ms < ms + SETTLING_MS && resumed_alone(observations, gap, ms)
    })
}

/// Returns true if a node reached the log while a gap began, and so would have heard any writer.
fn is_witnessed(observations: &Observations, gap: TimeInterval) -> bool {
    let start = TimeInterval::new(gap.from_ms, gap.to_ms.min(gap.from_ms + MAX_GAP_MS * 3 / 4));
    observations
        .facts()
        .any(|(fact, held)| matches!(fact, Fact::Heard { .. }) && held.covers(start))
}

/// Returns the cause that an earlier release has stored for a gap. The last one knew most.
fn stored_cause(observations: &Observations, gap: TimeInterval) -> Option<&str> {
    let causes = observations.facts().filter_map(|(fact, held)| match fact {
        Fact::Down { cause } if cause != NO_WRITES => {
            Some((held.overlapping(gap).last()?.to_ms, cause.as_str()))
        }
        _ => None,
    });
    causes.max().map(|(_, cause)| cause)
}

/// Returns a gap with the lower bound of its length, which depends on who can vouch for its start.
fn measure(
    observations: &Observations,
    gap: TimeInterval,
    absences: &[NodeAbsence],
    now_ms: u64,
) -> WriteOutage {
    let is_ongoing = observations.of(&Fact::Up).end_ms().is_none_or(|end_ms| end_ms < gap.to_ms);
    let resumed_ms = resumptions(observations, gap).into_iter().map(|(_, ms)| ms).min();
    let has_read_log = !is_ongoing && resumed_ms.unwrap_or(gap.to_ms) + SETTLING_MS <= now_ms;
    let first_lost = absences.iter().filter(|it| it.last_heard_ms < gap.from_ms + MAX_GAP_MS);
    let reasons: Vec<_> = first_lost.map(|absence| absence.reason).collect();
    let has_report = reasons.iter().any(|reason| *reason != AbsenceReason::Unknown);
    let margin_ms = if is_witnessed(observations, gap)
        || blockages::explains(observations, gap)
        || stored_cause(observations, gap).is_some()
    {
        HEARTBEAT_MARGIN_MS
    } else if has_report && !reasons.contains(&AbsenceReason::Unknown) {
        if reasons.contains(&AbsenceReason::Crashed) {
            CRASH_MARGIN_MS
        } else {
            HEARTBEAT_MARGIN_MS
        }
    } else if has_report && has_read_log {
        UNREPORTED_MARGIN_MS
    } else {
        gap.length_ms()
    };
    let mut outage = WriteOutage::default();
    outage.from_ms = gap.from_ms;
    outage.to_ms = gap.to_ms;
    outage.min_ms = gap.length_ms().saturating_sub(margin_ms);
    outage.is_ongoing = is_ongoing;
    outage.has_unknown_start = has_unknown_start(observations, gap);
    outage
}

fn outage_cause(observations: &Observations, incident: &Incident, outage: WriteOutage) -> String {
    let gap = TimeInterval::new(outage.from_ms, outage.to_ms);
    if blockages::explains(observations, gap) {
        return NOT_TAKEN.into();
    }
    let is_certain = 0 < outage.min_ms;
    let mut resumed = resumptions(observations, gap).into_iter();
    if let Some((node, _)) = resumed.find(|(_, ms)| resumed_alone(observations, gap, *ms)) {
        return match node {
            SINGLE_NODE => single_node_cause(incident).into(),
            _ if is_certain => "No node ran".into(),
            _ => "No node is known to have run".into(),
        };
    }
    let cut_off = observations.during(gap).filter_map(|fact| match fact {
        Fact::CutOff { node } => Some(node.as_str()),
        _ => None,
    });
    if let Some(nodes) = listed(cut_off.collect()).filter(|_| !is_witnessed(observations, gap)) {
        // Until the others report, a node cannot tell a store that is down from its own broken line.
        let whom = if is_certain { String::new() } else { format!(" {nodes}") };
        return format!("The log did not answer{whom}");
    }
    // To a node that is cut off or frozen itself, all others seem silent.
    let lost = incident.absences.iter().filter(|_| is_certain).map(|absence| absence.node.as_str());
    let unexplained = if is_certain { NO_WRITES } else { "No node is known to have taken writes" };
    let is_refused = observations.during(gap).any(|fact| matches!(fact, Fact::Refused { .. }));
    takeover_cause(&incident.takeovers)
        .or_else(|| is_refused.then(|| NOT_TAKEN.into()))
        .or_else(|| stored_cause(observations, gap).map(Into::into))
        .or_else(|| Some(format!("{} fell silent", listed(lost.collect())?)))
        .unwrap_or_else(|| unexplained.into())
}

fn single_node_cause(incident: &Incident) -> &'static str {
    match incident.absences.first().map(|absence| absence.reason) {
        Some(AbsenceReason::Stopped) => "The server was stopped",
        Some(AbsenceReason::Crashed) => "The server crashed or was killed",
        Some(AbsenceReason::Frozen) => "The server was frozen",
        _ => "The server is not known to have run",
    }
}

fn takeover_cause(takeovers: &[Takeover]) -> Option<String> {
    let first = takeovers.first()?;
    Some(match first.claimed_ms {
        Some(_) => format!("{} fell silent, {} took over", first.from, first.to),
        None => format!("{} handed over to {}, as planned", first.from, first.to),
    })
}

fn cause_without_outage(observations: &Observations, incident: &Incident) -> String {
    if let Some(cause) = takeover_cause(&incident.takeovers) {
        return cause;
    }
    let lost: Vec<_> = incident.absences.iter().map(|absence| absence.node.as_str()).collect();
    let meanwhile = TimeInterval::at(incident.at_ms + MAX_GAP_MS).widened(HEARTBEAT_MARGIN_MS);
    let mut others = writers(observations, meanwhile);
    others.retain(|node| !lost.contains(node));
    let are_stopped = incident.absences.iter().all(|it| it.reason == AbsenceReason::Stopped);
    let verb = match incident.absences.len() {
        1 if are_stopped => "was stopped",
        2.. if are_stopped => "were stopped",
        _ => "fell silent",
    };
    let carried_on = listed(others).map(|others| format!(", {others} carried on"));
    format!("{} {verb}{}", listed(lost).unwrap_or_default(), carried_on.unwrap_or_default())
}

/// Returns the nodes that accepted writes at any time of a window, by name.
pub(super) fn writers(observations: &Observations, window: TimeInterval) -> Vec<&str> {
    let writers = observations.during(window).filter_map(|fact| match fact {
        Fact::Writes { node } => Some(node.as_str()),
        _ => None,
    });
    writers.collect()
}

/// Returns `A`, `A and B` or `A, B and C`, for names in order.
fn listed(mut names: Vec<&str>) -> Option<String> {
    names.dedup();
    let last = names.pop()?;
    Some(if names.is_empty() { last.into() } else { format!("{} and {last}", names.join(", ")) })
}
