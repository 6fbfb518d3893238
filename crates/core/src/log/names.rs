//! Names that recur, stored once and counted.

use super::FieldValue;
use crate::collections::hash_index::HashIndex;
use crate::collections::paged::PagedList;
use crate::value::interner::{Interner, hash};

/// A table of names, numbered from 0 in the order of their first appearance.
#[derive(Debug, Clone, Default)]
pub(crate) struct NameTable {
    texts: Interner,
    counts: PagedList<u64>,
}

impl NameTable {
    /// Adds to the count of a name, and returns its number.
    pub(crate) fn add(&mut self, name: &str, count: u64) -> u32 {
        let code = self.texts.add(name);
        *self.counts.covered(code) += count;
        // More than 2^32 of them do not fit into memory by far.
        u32::try_from(code).unwrap_or(u32::MAX)
    }

    /// Returns the number of the name in a value. Adds the name if it is new.
    pub(super) fn add_value(&mut self, value: FieldValue<'_>) -> u32 {
        let code = match value {
            FieldValue::Text(name) => self.texts.add_hashed(hash(name), name),
            other => self.texts.add(&other.name()),
        };
        self.counts.cover(code + 1);
        u32::try_from(code).unwrap_or(u32::MAX)
    }

    /// Adds a name that is not there, which is not found until [`NameTable::put_index`].
    pub(crate) fn push(&mut self, name: &str) {
        self.texts.push(name);
        self.counts.push(0);
    }

    pub(crate) fn into_index(self) -> HashIndex {
        self.texts.into_index()
    }

    /// Takes the index of a table with the same names.
    pub(crate) fn put_index(&mut self, index: HashIndex) {
        self.texts.put_index(index);
    }

    /// Lets copies share the names that are there now.
    pub(crate) fn share(&mut self) {
        self.texts.share();
    }

    /// Shares equal counts with other names.
    pub(crate) fn share_counts(&mut self, other: &Self) {
        self.counts.share(&other.counts);
    }

    /// Adds one to the count of a name, and returns the count.
    #[inline]
    pub(crate) fn add_one(&mut self, code: u32) -> u64 {
        let count = &mut self.counts[code as usize];
        *count += 1;
        *count
    }

    pub(crate) fn set_count(&mut self, code: u32, count: u64) {
        self.counts[code as usize] = count;
    }

    pub(crate) fn remove_one(&mut self, code: u32) {
        self.counts[code as usize] -= 1;
    }

    pub(crate) fn len(&self) -> usize {
        self.counts.len()
    }

    /// Returns the number of names whose count is not zero.
    pub(crate) fn used(&self) -> usize {
        self.counts.iter().filter(|count| 0 < *count).count()
    }

    pub(crate) fn code(&self, name: &str) -> Option<u32> {
        self.texts.find(name).and_then(|code| u32::try_from(code).ok())
    }

    pub(crate) fn name(&self, code: u32) -> &str {
        self.texts.get(code as usize)
    }

    pub(crate) fn count(&self, code: u32) -> u64 {
        self.counts[code as usize]
    }

    /// Returns each name with its count, in the order of their numbers.
    pub(crate) fn iter(&self) -> impl ExactSizeIterator<Item = (&str, u64)> {
        self.texts.iter().zip(self.counts.iter())
    }

    pub(crate) fn memory(&self) -> usize {
        self.texts.memory() + self.counts.memory()
    }
}
