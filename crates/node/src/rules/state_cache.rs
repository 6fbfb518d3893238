//! The writer's record of the states that the sandbox keeps.

use std::collections::BTreeMap;
use std::mem;

use everview_core::{Event, Position};

/// The maximum number of states of one generation. There are two.
const GENERATION: usize = 5_000;

/// The last event that a state has folded.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct LastFoldedEvent {
    pub(crate) version: u64,
    pub(crate) position: Position,
}

impl LastFoldedEvent {
    /// Returns it after further events. With two regions, their positions need not ascend.
    pub(super) fn after(self, events: &[Event<'_>]) -> Self {
        let position = events.iter().map(|event| event.position).fold(self.position, Position::max);
        Self { version: self.version + events.len() as u64, position }
    }
}

/// The kept states by their keys. Methods return the keys of those that the sandbox must drop.
#[derive(Debug, Default)]
pub(super) struct StateCache {
    /// A state is young until a generation of others has been used.
    young: BTreeMap<String, LastFoldedEvent>,
    old: BTreeMap<String, LastFoldedEvent>,
    /// The states with events of a group that is not written yet.
    pub(super) unwritten: Vec<String>,
}

impl StateCache {
    pub(super) fn get(&self, key: &str) -> LastFoldedEvent {
        self.young.get(key).or_else(|| self.old.get(key)).copied().unwrap_or_default()
    }

    pub(super) fn remove(&mut self, key: &str) {
        self.young.remove(key);
        self.old.remove(key);
    }

    /// Records a state that is not recorded. `head` is the last event that is written.
    pub(super) fn insert(
        &mut self,
        key: String,
        folded: LastFoldedEvent,
        head: Position,
    ) -> Vec<String> {
        let mut dropped = BTreeMap::new();
        if GENERATION <= self.young.len() {
            dropped = mem::replace(&mut self.old, mem::take(&mut self.young));
        }
        if head < folded.position {
            self.unwritten.push(key.clone());
        }
        self.young.insert(key, folded);
        dropped.into_keys().collect()
    }

    pub(super) fn drop_unwritten(&mut self) -> Vec<String> {
        let keys = mem::take(&mut self.unwritten);
        for key in &keys {
            self.remove(key);
        }
        keys
    }

    pub(super) fn drop_all(&mut self) -> Vec<String> {
        let Self { young, old, .. } = mem::take(self);
        young.into_keys().chain(old.into_keys()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn states_that_were_not_used_for_long_are_dropped() {
        let mut kept = StateCache::default();
        let folded = LastFoldedEvent { version: 9, ..LastFoldedEvent::default() };
        let mut dropped = Vec::new();
        for number in 0..3 * GENERATION {
            kept.remove("busy");
            for key in ["busy".into(), number.to_string()] {
                dropped.extend(kept.insert(key, folded, Position::START));
            }
        }
        assert_eq!([kept.get("busy").version, kept.get("0").version], [9, 0]);
        let left = kept.drop_all().len();
        assert!(left <= 2 * GENERATION);
        assert_eq!(dropped.len() + left, 3 * GENERATION + 1);
    }
}
