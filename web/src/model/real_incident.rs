//! The words for an incident of real nodes. They state only what the nodes have measured.

use everview_sync::wire::{AbsenceReason, Incident, NodeAbsence, WriteOutage};

use super::format::{counted, duration, grouped};
use super::health::{listed, unreported_text};

#[cfg(test)]
mod tests;

/// How far the start of an incident may be from the time in a link. It moves when a node reports more.
const LINK_TOLERANCE_MS: u64 = 1_500;

/// Returns the incident that a link names, or else the latest.
pub(crate) fn linked(incidents: &[Incident], linked_ms: Option<u64>) -> Option<&Incident> {
    let distance = |incident: &&Incident| linked_ms.map(|ms| ms.abs_diff(incident.at_ms));
    let nearest = incidents.iter().min_by_key(distance);
    nearest.filter(|nearest| distance(nearest) < Some(LINK_TOLERANCE_MS)).or(incidents.first())
}

/// Returns a duration of which only bounds are known: `0.9 s to 1.4 s`, `at most 34.0 s`.
pub(crate) fn bounds_text(min_ms: u64, max_ms: u64) -> String {
    let text = |ms| if ms < 1_000 { format!("0.{} s", ms / 100) } else { duration(ms) };
    // A duration is rounded down to its smallest unit, which an upper bound must not be.
    let unit_ms = match max_ms {
        ..60_000 => 100,
        60_000..3_600_000 => 1_000,
        3_600_000..86_400_000 => 60_000,
        _ => 3_600_000,
    };
    let most = text(max_ms.div_ceil(unit_ms).saturating_mul(unit_ms));
    if min_ms < 100 { format!("at most {most}") } else { format!("{} to {most}", text(min_ms)) }
}

/// Returns the length of an outage. All pages use this text.
pub(crate) fn outage_length(outage: WriteOutage) -> String {
    if outage.has_unknown_start {
        return "an unknown time".into();
    }
    let so_far = if outage.is_ongoing { " so far" } else { "" };
    format!("{}{so_far}", bounds_text(outage.min_ms, outage.max_ms()))
}

/// Says what happened, and what it meant for writes. Key words are marked.
pub(crate) fn summary(incident: &Incident) -> Vec<(String, bool)> {
    let mut words = vec![(format!("{}. ", incident.cause), false)];
    words.extend(match incident.outage {
        Some(outage) => [("Writes were down for ".into(), false), (outage_length(outage), true)],
        None => [("There was ".into(), false), ("no outage".into(), true)],
    });
    if 0 < incident.lost_events {
        words.push((". The log lost ".into(), false));
        words.push((counted(incident.lost_events, "acknowledged event"), true));
    }
    for unreported in incident.promotions.iter().filter_map(|it| unreported_text(&it.unreported)) {
        let losses =
            if 0 < incident.lost_events { ". Further losses are " } else { ". Losses are " };
        words.extend([(losses.into(), false), ("unknown".into(), true)]);
        words.push((format!(": {unreported}"), false));
    }
    words.push((".".into(), false));
    words
}

/// Returns the observations of an incident in order, each with its time.
pub(crate) fn timeline(incident: &Incident) -> Vec<(u64, String)> {
    let mut steps = Vec::new();
    for absence in &incident.absences {
        let node = &absence.node;
        let [left, returned] = match absence.reason {
            AbsenceReason::CutOff => ["last reached the log", "reached the log again"],
            _ => ["was last heard", "was back"],
        };
        steps.push((absence.last_heard_ms, format!("{node} {left}")));
        // A node that starts alone waits some seconds for the others, long after it has taken over.
        let is_timely = |ms: &u64| incident.outage.is_none_or(|it| *ms < it.to_ms + 1_000);
        if let Some((at_ms, by)) =
            absence.noticed_ms.filter(is_timely).zip(absence.noticed_by.as_ref())
        {
            steps.push((at_ms, format!("{by} noticed that {node} was silent")));
        }
        steps.extend(absence.back_ms.map(|at_ms| (at_ms, format!("{node} {returned}"))));
    }
    for takeover in &incident.takeovers {
        steps.push((takeover.at_ms, format!("{} took over from {}", takeover.to, takeover.from)));
    }
    for promotion in &incident.promotions {
        let server = promotion.server.as_deref().unwrap_or("A replica");
        let words =
            format!("{server} was reached as the primary, on timeline {}", promotion.timeline);
        steps.push((promotion.at_ms, words));
    }
    if let Some(outage) = incident.outage {
        if !outage.has_unknown_start {
            steps.push((outage.from_ms, "Writes were last known to be accepted".into()));
        }
        if !outage.is_ongoing {
            steps.push((outage.to_ms, "Writes were accepted again".into()));
        }
    }
    steps.sort_by_key(|(at_ms, _)| *at_ms);
    steps
}

/// Says what became of a lost node and of its followers.
pub(crate) fn absence_text(absence: &NodeAbsence) -> String {
    let is_back = absence.back_ms.is_some();
    let what = match absence.reason {
        AbsenceReason::Stopped if !is_back => "was shut down, and has not been heard since",
        AbsenceReason::Stopped => "was shut down",
        AbsenceReason::Crashed => "crashed or was killed",
        AbsenceReason::Frozen => "was frozen, or got no processor time",
        AbsenceReason::CutOff => "ran, but did not reach the log",
        _ if is_back => "has not reported why it was silent",
        _ => "has not been heard since",
    };
    let moved = absence.moved.iter().fold(0, |sum, (_, count)| count.saturating_add(sum));
    let targets: Vec<_> = absence.moved.iter().map(|(node, _)| node.as_str()).collect();
    let followers = match (absence.followers, listed(&targets)) {
        (None, _) => String::new(),
        (Some(0), _) => " It had no followers.".into(),
        (Some(had), None) => {
            format!(" It had {}; none was seen to move.", counted(had, "follower"))
        }
        (Some(had), Some(to)) => {
            format!(" It had {}; {} moved to {to}.", counted(had, "follower"), grouped(moved))
        }
    };
    format!("{} {what}.{followers}", absence.node)
}
