//! Chains: the command of one reaction makes rows appear, which are work for the next.
//!
//! The idempotency key of a command has its place in the chain, and events are named after that key.
//! So the place is known to whichever node sees the events.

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

/// The number of commands that this node has noted of each chain.
#[derive(Debug, Default)]
pub(super) struct ChainCounts(BTreeMap<u64, u32>);

impl ChainCounts {
    /// Returns the place of a command that follows another one, or why the chain ends here.
    pub(super) fn next(
        &mut self,
        CausationChain { root, depth }: CausationChain,
    ) -> Result<CausationChain, ChainLimitError> {
        let depth = depth.saturating_add(1);
        if MAX_DEPTH <= depth {
            return Err(ChainLimitError::Depth);
        }
        if 1 < depth {
            if MAX_COUNTED_CHAINS <= self.0.len() {
                self.0.clear();
            }
            let count = self.0.entry(root).or_default();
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
