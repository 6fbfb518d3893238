//! Finds the promotions of `PostgreSQL` in the observations, and takes out those of abandoned timelines.
//!
//! A zone that is cut off together with the old primary carries on by itself. Its nodes record that writes are
//! accepted and that all others are silent, but their writes are lost. So nothing counts that a node has done
//! between the fork of the timelines and its own arrival on the new one.

use std::collections::{BTreeMap, BTreeSet};

use everview_sync::wire::StorePromotion;

use super::MAX_GAP_MS;
use crate::platform::metrics::{Fact, IntervalSet, Observations, TimeInterval, TimelineArrival};

/// The time after its arrival within which a node misses those that have not arrived.
const NOTICE_MS: u64 = 5_000;

/// A promotion, and the part that each node had in it.
#[derive(Debug)]
pub(super) struct Promotion {
    pub(super) report: StorePromotion,
    /// The last time at which the old timeline is known to have been that of the cluster.
    forked_ms: u64,
    /// The time until which each node was not on the new timeline, as far as that is known.
    away_until_ms: BTreeMap<String, u64>,
}

/// Returns the promotions in order.
pub(super) fn promotions(observations: &Observations) -> Vec<Promotion> {
    // Facts are sorted, and these by their time.
    let arrivals = observations.facts().filter_map(|(fact, _)| match fact {
        Fact::Arrived(arrival) => Some(arrival),
        _ => None,
    });
    let arrivals: Vec<_> = arrivals.collect();
    let noticed = arrivals.iter().filter(|arrival| arrival.has_earlier_copy);
    let timelines: BTreeSet<_> = noticed.map(|arrival| arrival.timeline).collect();
    let promotion = |timeline| {
        // A node may have been away for several promotions.
        let later = arrivals.iter().copied().filter(|arrival| timeline <= arrival.timeline);
        Promotion::new(observations, timeline, &later.collect::<Vec<_>>())
    };
    timelines.into_iter().filter_map(promotion).collect()
}

impl Promotion {
    fn new(
        observations: &Observations,
        timeline: u32,
        arrivals: &[&TimelineArrival],
    ) -> Option<Self> {
        let own = || arrivals.iter().filter(|arrival| arrival.timeline == timeline);
        let first = own().next()?;
        // A node may have been cut off long before, and the replica may have lagged. The later time is safe.
        let fork_of = |arrival: &&TimelineArrival| {
            let heard = observations.of(&Fact::Heard { node: arrival.node.clone() });
            let before = TimeInterval::new(0, arrival.at_ms.saturating_sub(1));
            let heard_ms = heard.overlapping(before).last().map(|it| it.to_ms);
            heard_ms.max(arrival.replayed_ms)
        };
        let witnesses = || own().filter(|arrival| arrival.has_earlier_copy);
        let forked_ms = witnesses().filter_map(fork_of).fold(first.at_ms, u64::min);
        let mut away_until_ms = BTreeMap::new();
        for arrival in arrivals {
            away_until_ms.entry(arrival.node.clone()).or_insert(arrival.at_ms);
        }
        for (node, until_ms) in missed_after(observations, witnesses().copied()) {
            away_until_ms.entry(node).or_insert(until_ms);
        }
        let mut report = StorePromotion::default();
        report.at_ms = first.at_ms;
        report.server.clone_from(&first.server);
        report.timeline = timeline;
        if witnesses().filter_map(|arrival| arrival.was_synchronous).min() != Some(true) {
            report.unreported = unreported(observations, forked_ms, arrivals);
        }
        Some(Self { report, forked_ms, away_until_ms })
    }
}

/// Returns the nodes that were missed right after an arrival, each with the end of that time. They may never
/// come back to report an arrival of their own.
fn missed_after<'a>(
    observations: &Observations,
    arrivals: impl Iterator<Item = &'a TimelineArrival>,
) -> BTreeMap<String, u64> {
    let mut missed = BTreeMap::new();
    for arrival in arrivals {
        let soon = TimeInterval::new(arrival.at_ms, arrival.at_ms.saturating_add(NOTICE_MS));
        for (fact, held) in observations.facts() {
            if let Fact::Missed { node, by } = fact
                && *by == arrival.node
                && let Some(last) =
                    held.overlapping(soon).last().filter(|it| soon.contains(it.from_ms))
            {
                let until_ms = missed.entry(node.clone()).or_insert(last.to_ms);
                *until_ms = last.to_ms.max(*until_ms);
            }
        }
    }
    missed
}

/// Returns the nodes that ran at the fork, and have not compared their copy with the new timeline.
fn unreported(
    observations: &Observations,
    forked_ms: u64,
    arrivals: &[&TimelineArrival],
) -> Vec<String> {
    let has_reported =
        |node: &str| arrivals.iter().any(|it| it.node == node && it.has_earlier_copy);
    let before_fork = TimeInterval::new(forked_ms.saturating_sub(2 * MAX_GAP_MS), forked_ms);
    let running = observations.during(before_fork).filter_map(|fact| match fact {
        Fact::Heard { node } if !has_reported(node) => Some(node.clone()),
        _ => None,
    });
    running.collect()
}

/// Takes out all that nodes have observed on a timeline after its fork. They count as cut off for that time.
pub(super) fn discard_abandoned(observations: &mut Observations, promotion: &Promotion) {
    let mut false_proofs = IntervalSet::default();
    for (node, &until_ms) in &promotion.away_until_ms {
        let away = TimeInterval::new(promotion.forked_ms, until_ms);
        let is_of_node = |fact: &&Fact| match fact {
            Fact::Heard { node: of }
            | Fact::Writes { node: of }
            | Fact::Refused { node: of }
            | Fact::Blocked { node: of, .. } => of == node,
            Fact::Missed { by, .. } => by == node,
            Fact::TookOver(takeover) => takeover.to == *node,
            _ => false,
        };
        let facts: Vec<_> = observations.during(away).filter(is_of_node).cloned().collect();
        for fact in facts {
            for removed in observations.remove(&fact, away) {
                match fact {
                    Fact::Heard { .. } => {
                        observations.add(Fact::CutOff { node: node.clone() }, removed);
                    }
                    // `Up` joins proofs across short gaps, so it reaches a little further than they do.
                    Fact::Writes { .. } => false_proofs.add(TimeInterval::new(
                        removed.widened(MAX_GAP_MS).from_ms.max(promotion.forked_ms),
                        removed.widened(MAX_GAP_MS).to_ms,
                    )),
                    _ => {}
                }
            }
        }
    }
    let mut true_proofs = IntervalSet::default();
    for (_, held) in observations.facts().filter(|(fact, _)| matches!(fact, Fact::Writes { .. })) {
        held.all().iter().for_each(|interval| true_proofs.add(*interval));
    }
    for unproven in false_proofs.without(&true_proofs) {
        observations.remove(&Fact::Up, unproven);
    }
}
