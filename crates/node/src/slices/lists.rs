//! Sets of numbers by name, such as the followers of each group.

use std::collections::{BTreeSet, HashMap};

/// A set of numbers for each name. Empty ones take no memory.
#[derive(Debug, Default)]
pub(super) struct NamedSets(HashMap<String, BTreeSet<usize>>);

impl NamedSets {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn get(&self, name: &str) -> impl Iterator<Item = usize> + use<'_> {
        self.0.get(name).into_iter().flatten().copied()
    }

    pub(crate) fn add(&mut self, name: &str, number: usize) {
        self.0.entry(name.into()).or_default().insert(number);
    }

    pub(super) fn remove(&mut self, name: &str, number: usize) {
        if self.0.get_mut(name).is_some_and(|list| list.remove(&number) && list.is_empty()) {
            self.0.remove(name);
        }
    }
}
