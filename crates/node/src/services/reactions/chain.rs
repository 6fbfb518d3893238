//! Chains: the command of one reaction makes rows appear, which are work for the next.
//!
//! The idempotency key of a command has its place in the chain, and events are named after that key.
//! So the place is known to whichever node sees the events.
//!
//! A chain that goes on and on is a loop or a schedule. Only the due times tell them apart: a
//! schedule waits for its next run, or works off the times that it has missed. Each run of a
//! schedule starts the count of its chain again.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::id::HashedId;

/// The maximum number of commands in a row.
const MAX_DEPTH: u32 = 100;

/// The maximum number of commands of a chain that branches, beyond those that its first command
/// causes itself.
const MAX_COMMANDS: u32 = 10_000;

/// The maximum number of chains whose commands are counted at a time.
const MAX_COUNTED_CHAINS: usize = 100_000;

/// A job that is due this long after its event is the run of a schedule. One that runs each second
/// plans its next run a little less than a second ahead.
const MIN_WAIT_MILLIS: i64 = 500;

/// So is an overdue job, if the due times of its reaction have advanced this far within the chain.
const MIN_ADVANCE_MILLIS: i64 = 30_000;

/// A loop may copy the clock into its due times, maybe in whole seconds. These advance too, but
/// their distance to the clock changes by less than this.
const MIN_DRIFT_MILLIS: u64 = 2_000;

/// The beginning of the keys of commands. No header can hold it.
const KEY_PREFIX: &str = "reaction·";

const LIMIT_HINT: &str = "look for reactions that cause each other. A retry begins a new chain";

/// The limit that one more command of a chain would exceed.
#[derive(Debug, thiserror::Error)]
pub(super) enum ChainLimitError {
    #[error("its chain has {MAX_DEPTH} commands in a row: {LIMIT_HINT}")]
    Depth,
    #[error("its chain has branched into {MAX_COMMANDS} commands: {LIMIT_HINT}")]
    Branches,
}

/// The place of work in its chain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct CausationChain {
    /// Names the chain.
    root: u64,
    /// The number of commands that led to the work.
    depth: u32,
}

impl CausationChain {
    /// Returns the chain that begins with a job.
    pub(super) const fn begun_by(work: HashedId) -> Self {
        Self { root: (work.0 >> 64) as u64, depth: 0 }
    }

    /// Returns the name of the chain, unless this job has begun it.
    pub(super) fn inherited_by(self, work: HashedId) -> Option<u64> {
        (self != Self::begun_by(work)).then_some(self.root)
    }

    /// Returns the idempotency key of the work at this place.
    pub(super) fn key(self, work: HashedId) -> String {
        format!("{KEY_PREFIX}{work}·{:x}·{}", self.root, self.depth)
    }

    /// Returns the work whose command caused the event with this id, and its place.
    pub(super) fn of_event(id: &str) -> Option<(HashedId, Self)> {
        let mut parts = id.strip_prefix("command/")?.strip_prefix(KEY_PREFIX)?.split(['·', '/']);
        let work = parts.next()?.to_owned().try_into().ok()?;
        let root = u64::from_str_radix(parts.next()?, 16).ok()?;
        Some((work, Self { root, depth: parts.next()?.parse().ok()? }))
    }
}

/// The times of a job with `at`, in milliseconds.
#[derive(Debug, Clone, Copy)]
pub(super) struct JobTiming {
    pub(super) due: i64,
    /// From its event until it is due. It is negative for an overdue job.
    pub(super) wait: i64,
}

impl JobTiming {
    fn is_scheduled(self, first: Self) -> bool {
        MIN_WAIT_MILLIS <= self.wait
            || MIN_ADVANCE_MILLIS <= self.due.saturating_sub(first.due)
                && MIN_DRIFT_MILLIS <= self.wait.abs_diff(first.wait)
    }
}

/// A job whose row the command of another job has brought.
pub(super) struct ChainLink<'a> {
    pub(super) parent: HashedId,
    pub(super) work: HashedId,
    pub(super) reaction: &'a str,
    pub(super) timing: Option<JobTiming>,
    /// The open jobs of the reaction in each chain.
    pub(super) open: &'a BTreeMap<u64, u32>,
}

/// The things that this node has noted of chains. Another node counts from nothing.
#[derive(Debug, Default)]
pub(super) struct ChainCounts {
    commands: BTreeMap<u64, u32>,
    /// For a job, the first timing of each reaction on the way to it.
    timings: BTreeMap<HashedId, Vec<(String, JobTiming)>>,
}

impl ChainCounts {
    /// Returns the place of a job after that of its parent, or why the chain ends here.
    pub(super) fn follow(
        &mut self,
        chain: CausationChain,
        link: &ChainLink<'_>,
    ) -> Result<CausationChain, ChainLimitError> {
        let mut timings = self.timings.get(&link.parent).cloned().unwrap_or_default();
        if let Some(timing) = link.timing {
            let first = timings.iter().find(|(name, _)| name == link.reaction).map(|(_, it)| *it);
            // A schedule that multiplies is a loop too.
            let counts = [link.open.get(&chain.root), self.commands.get(&chain.root)];
            let is_bounded = counts.into_iter().flatten().all(|count| *count < MAX_COMMANDS);
            if is_bounded && timing.is_scheduled(first.unwrap_or(timing)) {
                self.commands.remove(&chain.root);
                self.note_timings(link.work, vec![(link.reaction.into(), timing)]);
                return Ok(CausationChain { depth: 0, ..chain });
            }
            timings.extend(first.is_none().then(|| (link.reaction.into(), timing)));
        }
        if !timings.is_empty() {
            self.note_timings(link.work, timings);
        }
        self.next(chain)
    }

    fn note_timings(&mut self, work: HashedId, timings: Vec<(String, JobTiming)>) {
        if MAX_COUNTED_CHAINS <= self.timings.len() {
            self.timings.clear();
        }
        self.timings.insert(work, timings);
    }

    fn next(
        &mut self,
        CausationChain { root, depth }: CausationChain,
    ) -> Result<CausationChain, ChainLimitError> {
        let depth = depth.saturating_add(1);
        if MAX_DEPTH <= depth {
            return Err(ChainLimitError::Depth);
        }
        if 1 < depth {
            if MAX_COUNTED_CHAINS <= self.commands.len() {
                self.commands.clear();
            }
            let count = self.commands.entry(root).or_default();
            if MAX_COMMANDS <= *count {
                return Err(ChainLimitError::Branches);
            }
            *count += 1;
        }
        Ok(CausationChain { root, depth })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;

    /// Returns true if a chain ends whose commands take `step` ms. `next` gets the last due time
    /// and the clock, and returns the next due time.
    fn ends(step: i64, branches: u32, next: fn(i64, i64) -> i64) -> bool {
        let mut counts = ChainCounts::default();
        let mut jobs = VecDeque::from([(HashedId(0), CausationChain::begun_by(HashedId(0)), 0)]);
        let mut now = 7_200_000;
        let mut ids = (1..).map(HashedId);
        for _ in 0..6 * MAX_COMMANDS {
            let Some((parent, chain, due)) = jobs.pop_front() else { return true };
            now = now.max(due) + step;
            let due = next(due, now);
            let timing = Some(JobTiming { due, wait: due - now });
            for work in ids.by_ref().take(branches as usize) {
                let open = &BTreeMap::from([(0, jobs.len().try_into().unwrap())]);
                let link = ChainLink { parent, work, reaction: "tick", timing, open };
                jobs.extend(counts.follow(chain, &link).map(|chain| (work, chain, due)));
            }
        }
        false
    }

    #[test]
    fn a_schedule_goes_on_however_late_it_is() {
        assert!(!ends(5, 1, |due, _| due + 60_000));
        assert!(!ends(90_000, 1, |due, _| due + 60_000));
        assert!(!ends(300, 1, |due, _| due + 1_000));
        assert!(!ends(5, 1, |_, now| now + 1_000));
    }

    #[test]
    fn a_loop_ends_although_it_has_due_times() {
        for step in [0, 5, 1_700] {
            assert!(ends(step, 1, |due, _| due));
            assert!(ends(step, 1, |due, _| due + 1));
            assert!(ends(step, 1, |due, _| 3_600_000 - due));
            assert!(ends(step, 1, |_, now| now + 10));
            assert!(ends(step, 1, |_, now| now / 1_000 * 1_000 - 60_000));
        }
        assert!(ends(5, 2, |due, _| due + 60_000));
    }

    #[test]
    fn a_chain_ends_however_it_branches() {
        for (branches, expected) in [(1, MAX_DEPTH), (2, 3 + MAX_COMMANDS), (9, 10 + MAX_COMMANDS)]
        {
            let mut counts = ChainCounts::default();
            let mut commands = 0;
            let mut open = VecDeque::from([CausationChain::begun_by(HashedId(u128::MAX))]);
            while let Some(chain) = open.pop_front() {
                commands += 1;
                let event = format!("command/{}/1", chain.key(HashedId(7)));
                assert_eq!(CausationChain::of_event(&event), Some((HashedId(7), chain)));
                open.extend((0..branches).filter_map(|_| counts.next(chain).ok()));
            }
            assert_eq!(commands, expected);
        }
    }
}
