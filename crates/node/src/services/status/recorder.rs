//! Turns the samples of the observer into intervals. It reads no clock.

use std::collections::BTreeMap;

use super::MAX_GAP_MS;
use crate::platform::metrics::{Fact, Observations, TimeInterval};

/// The cause of an outage about which nothing else is known.
pub(super) const NO_WRITES: &str = "No node took writes";

/// Returns the fact that an observer has no proof of accepted writes.
pub(super) fn no_writes() -> Fact {
    Fact::Down { cause: NO_WRITES.into() }
}

/// The state of the cluster at one moment, as the observer has found it.
#[derive(Debug)]
pub(super) struct ClusterSample {
    pub(super) now_ms: u64,
    /// The time since the previous sample, by the monotonic clock.
    pub(super) elapsed_ms: u64,
    /// The position of the last event in the log.
    pub(super) head: u64,
    /// The longest time between two heartbeats of a node that runs. It grows while writes wait for the store.
    pub(super) heartbeat_gap_ms: u64,
    /// The facts that hold, each with the time of its latest evidence, such as a heartbeat.
    pub(super) facts: Vec<(Fact, u64)>,
}

/// Joins evidence that is no further apart than two heartbeats may be.
#[derive(Debug)]
pub(super) struct ObservationRecorder {
    node: String,
    sampled_ms: u64,
    /// The end of the open interval of each recent fact.
    open: BTreeMap<Fact, u64>,
    /// The time of the latest proof that writes are accepted, or else of the start.
    proven_ms: u64,
    /// True until the first proof. However short that time is, it belongs to the restart.
    is_starting: bool,
}

impl ObservationRecorder {
    pub(super) const fn new(node: String, now_ms: u64) -> Self {
        Self {
            node,
            sampled_ms: now_ms,
            open: BTreeMap::new(),
            proven_ms: now_ms,
            is_starting: true,
        }
    }

    pub(super) fn record(&mut self, sample: ClusterSample, observations: &mut Observations) {
        let ClusterSample { now_ms, elapsed_ms, head, heartbeat_gap_ms, facts } = sample;
        let previous_ms = std::mem::replace(&mut self.sampled_ms, now_ms);
        if MAX_GAP_MS < now_ms.abs_diff(previous_ms + elapsed_ms) {
            // The wall clock was set. The time that it skipped is neither up nor down.
            self.open.clear();
            self.proven_ms = now_ms;
        } else if MAX_GAP_MS < elapsed_ms {
            let frozen = Fact::Frozen { node: self.node.clone() };
            observations.add(frozen, TimeInterval::new(previous_ms, now_ms));
        }
        self.open.retain(|_, end_ms| now_ms <= *end_ms + 2 * heartbeat_gap_ms);
        let mut proof_ms = None;
        for (fact, evidence_ms) in facts {
            let is_proof = matches!(fact, Fact::Writes { .. });
            let max_gap_ms = if is_proof { MAX_GAP_MS } else { heartbeat_gap_ms };
            let end_ms = self.extend(fact, evidence_ms, max_gap_ms, observations);
            proof_ms = proof_ms.max(is_proof.then_some(end_ms));
        }
        let proof_ms = proof_ms.filter(|ms| self.proven_ms < *ms);
        let since_proof = TimeInterval::new(self.proven_ms, proof_ms.unwrap_or(now_ms));
        let is_down = self.is_starting || MAX_GAP_MS < since_proof.length_ms();
        if is_down {
            observations.add(no_writes(), since_proof);
        }
        if let Some(proof_ms) = proof_ms {
            if is_down {
                observations.add(Fact::Head { position: head }, TimeInterval::at(proof_ms));
            }
            observations
                .add(Fact::Up, if is_down { TimeInterval::at(proof_ms) } else { since_proof });
            self.proven_ms = proof_ms;
            self.is_starting = false;
        }
    }

    /// Extends the open interval of a fact or begins a new one, and returns its end.
    fn extend(
        &mut self,
        fact: Fact,
        evidence_ms: u64,
        max_gap_ms: u64,
        observations: &mut Observations,
    ) -> u64 {
        let from_ms = match (self.open.get(&fact), &fact) {
            (Some(&end_ms), _) if evidence_ms <= end_ms + max_gap_ms => end_ms,
            // The last heartbeat of a new leader may be from before its term.
            (_, Fact::Writes { .. }) => self.sampled_ms,
            _ => evidence_ms,
        };
        let to_ms = evidence_ms.max(from_ms);
        observations.add(fact.clone(), TimeInterval::new(from_ms, to_ms));
        self.open.insert(fact, to_ms);
        to_ms
    }
}
