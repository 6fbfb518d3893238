//! Finds the times in which a node was lost.
//!
//! A gap in a node's heartbeats is no absence by itself, since the observer may have been the one
//! that was away. It takes another node that missed it, the node's own report, or an outage.

use everview_sync::wire::{AbsenceReason, NodeAbsence};

use crate::platform::metrics::{Fact, Observations, TimeInterval};
use crate::services::status::MAX_GAP_MS;

/// The longest time for which a node that shuts down still sends heartbeats.
const MAX_STOP_MS: u64 = 60_000;

/// Returns the absences of all nodes, by name and time.
pub(super) fn find(observations: &Observations, now_ms: u64) -> Vec<NodeAbsence> {
    let mut all = Vec::new();
    for (fact, held) in observations.facts() {
        let Fact::Heard { node } = fact else { continue };
        for (index, heard) in held.all().iter().enumerate() {
            let back_ms = held.all().get(index + 1).map(|next| next.from_ms);
            if back_ms.is_some() || heard.to_ms + MAX_GAP_MS < now_ms {
                all.push(absence_after(observations, node, *heard, back_ms));
            }
        }
    }
    all
}

/// Returns true if another node has missed the absent one, or the node itself has given a reason.
pub(super) fn is_confirmed(absence: &NodeAbsence) -> bool {
    let is_short = absence.back_ms.is_some_and(|ms| ms <= absence.last_heard_ms + MAX_GAP_MS);
    match absence.reason {
        AbsenceReason::Stopped | AbsenceReason::Crashed => true,
        AbsenceReason::Unknown => absence.noticed_by.is_some(),
        _ => !is_short,
    }
}

/// Returns true for an ephemeral node that was stopped in order, as in every rollout.
pub(super) fn has_left(observations: &Observations, absence: &NodeAbsence) -> bool {
    let stop = TimeInterval::at(absence.last_heard_ms).widened(MAX_STOP_MS);
    absence.reason == AbsenceReason::Stopped
        && observations.of(&Fact::Left { node: absence.node.clone() }).overlaps(stop)
}

fn absence_after(
    observations: &Observations,
    node: &str,
    heard: TimeInterval,
    back_ms: Option<u64>,
) -> NodeAbsence {
    let silence = TimeInterval::new(heard.to_ms + 1, back_ms.unwrap_or(u64::MAX) - 1);
    let mut absence = NodeAbsence::default();
    absence.node = node.into();
    absence.last_heard_ms = heard.to_ms;
    absence.back_ms = back_ms;
    absence.reason = reason(observations, node, heard, silence);
    let notices = observations.facts().filter_map(|(fact, held)| match fact {
        Fact::Missed { node: missed, by } if missed == node => {
            let mut starts = held.overlapping(silence).iter().map(|interval| interval.from_ms);
            Some((starts.find(|ms| silence.contains(*ms))?, by.clone()))
        }
        _ => None,
    });
    (absence.noticed_ms, absence.noticed_by) = notices.min().unzip();
    if let Some(moves) = follower_moves(observations, node, silence) {
        absence.followers = Some(moves.had);
        absence.moved = moves.moved;
    }
    absence
}

fn reason(
    observations: &Observations,
    node: &str,
    heard: TimeInterval,
    silence: TimeInterval,
) -> AbsenceReason {
    let last_ms =
        |fact, window| observations.of(&fact).overlapping(window).last().map(|it| it.to_ms);
    let until_silent =
        TimeInterval::new(heard.from_ms, silence.to_ms.min(heard.to_ms + MAX_GAP_MS));
    let stopped_ms = last_ms(Fact::Stopped { node: node.into() }, until_silent);
    if last_ms(Fact::Started { node: node.into() }, heard) < stopped_ms {
        return AbsenceReason::Stopped;
    }
    let reports = [
        (Fact::NotRunning { node: node.into() }, AbsenceReason::Crashed),
        (Fact::Frozen { node: node.into() }, AbsenceReason::Frozen),
        (Fact::CutOff { node: node.into() }, AbsenceReason::CutOff),
    ];
    // Only the report about the beginning of the silence explains it.
    let beginning = TimeInterval::new(silence.from_ms, until_silent.to_ms);
    let starts = reports.into_iter().filter_map(|(fact, reason)| {
        Some((observations.of(&fact).overlapping(beginning).first()?.from_ms, reason))
    });
    starts.min_by_key(|(ms, _)| *ms).map_or(AbsenceReason::Unknown, |(_, reason)| reason)
}

/// The followers of a lost node.
#[derive(Debug)]
pub(in crate::services::status) struct FollowerMoves {
    pub(in crate::services::status) had: u64,
    /// The nodes that they moved to, with their numbers.
    pub(in crate::services::status) moved: Vec<(String, u64)>,
}

impl FollowerMoves {
    pub(in crate::services::status) fn total(&self) -> u64 {
        self.moved.iter().fold(0, |sum, (_, count)| count.saturating_add(sum))
    }
}

/// Returns the count during a node's silence at which most of its followers had moved.
pub(in crate::services::status) fn follower_moves(
    observations: &Observations,
    node: &str,
    silence: TimeInterval,
) -> Option<FollowerMoves> {
    let counts = observations.during(silence).filter_map(|fact| match fact {
        Fact::Followers { node: lost, had, moved } if lost == node => {
            Some(FollowerMoves { had: *had, moved: moved.clone() })
        }
        _ => None,
    });
    counts.max_by_key(FollowerMoves::total)
}
