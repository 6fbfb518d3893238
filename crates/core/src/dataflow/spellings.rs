//! Finds the groups whose keys `=` treats as equal, such as 42 and '42', or two texts for one moment.
//!
//! Such keys are one group. Converting all keys to one spelling would turn postal codes into
//! numbers and dates into moments, even where no other spelling occurs. So each spelling has a slot
//! of its own, and the slots of equal keys form a set. A key is examined only once, and most views
//! never get a set.
//!
//! A table never gives a slot to another key. So the sets only grow, and no checkpoint has them.

use alloc::vec::Vec;
use core::hash::BuildHasher as _;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use crate::collections::paged::PagedRows;
use crate::table::{Slot, Table};
use crate::value::cell::{Cell, Dictionary};

/// The sets of slots with equal keys.
#[derive(Debug, Clone)]
pub(super) struct KeySpellings {
    is_examined: PagedRows<bool>,
    /// By the hash of a [common](Dictionary::common) key, the first slot that spells it otherwise.
    uncommon: HashMap<u64, Slot, FixedState>,
    sets: Vec<Vec<Slot>>,
    set_numbers: HashMap<Slot, usize, FixedState>,
    common: Vec<Cell>,
}

impl KeySpellings {
    pub(super) fn new() -> Self {
        Self {
            is_examined: PagedRows::new(1),
            uncommon: HashMap::default(),
            sets: Vec::new(),
            set_numbers: HashMap::default(),
            common: Vec::new(),
        }
    }

    pub(super) const fn has_sets(&self) -> bool {
        !self.sets.is_empty()
    }

    /// Returns all slots with a key that equals this one's, if there are others. The first stays the first.
    #[inline]
    pub(super) fn set_of(&self, slot: Slot) -> Option<&[Slot]> {
        if !self.has_sets() {
            return None;
        }
        self.set_numbers.get(&slot).map(|number| &*self.sets[*number])
    }

    /// Adds a slot to the set of its equals, unless it was examined before.
    #[inline]
    pub(super) fn examine(&mut self, slot: Slot, table: &Table, dictionary: &mut Dictionary) {
        if !self.knows(slot) {
            self.examine_new(slot, table, dictionary);
        }
    }

    #[inline]
    fn knows(&self, slot: Slot) -> bool {
        self.is_examined.get(slot as usize).is_some_and(|it| it[0])
    }

    #[inline(never)]
    fn examine_new(&mut self, slot: Slot, table: &Table, dictionary: &mut Dictionary) {
        self.is_examined.get_mut(slot as usize)[0] = true;
        let key = table.key(slot);
        self.common.clear();
        self.common.extend(key.iter().map(|cell| dictionary.common(*cell)));
        let is_common = self.common == key;
        if is_common && self.uncommon.is_empty() {
            return;
        }
        let hash = FixedState::default().hash_one(&self.common);
        let mut equal = self.uncommon.get(&hash).copied().filter(|other| {
            let cells = table.key(*other).iter().map(|cell| dictionary.common(*cell));
            cells.eq(self.common.iter().copied())
        });
        if equal.is_none() && !is_common {
            self.uncommon.insert(hash, slot);
            equal = table.find(&self.common).filter(|other| self.knows(*other));
        }
        let Some(equal) = equal else { return };
        let number = *self.set_numbers.entry(equal).or_insert(self.sets.len());
        if number == self.sets.len() {
            self.sets.push([equal].into());
        }
        self.sets[number].push(slot);
        self.set_numbers.insert(slot, number);
    }
}
