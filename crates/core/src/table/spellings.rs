//! Finds the keys that `=` treats as equal, such as 42 and '42', or two texts for one moment.
//!
//! Such keys name one row of a table view, and one group. Converting all keys to one spelling would
//! turn postal codes into numbers and dates into moments, even where no other spelling occurs. So
//! each spelling has a slot of its own, the slots of equal keys form a set, and one of them has the
//! row. A key is examined once, when a set is next asked for, and most tables never get a set.
//!
//! A table never gives a slot to another key. So the sets only grow, and no checkpoint has them.

use alloc::vec::Vec;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use super::{Slot, Table};
use crate::Value;
use crate::collections::hash_index::mix;
use crate::value::cell::{Cell, CommonForm, Dictionary};

/// The sets of slots with equal keys.
#[derive(Debug, Clone, Default)]
pub(super) struct KeySpellings {
    /// The slots before this one are in their sets.
    examined: Slot,
    /// By the hash of a common key, the first slot that spells it otherwise. If another key has the
    /// hash, the next free number takes its place.
    uncommon: HashMap<u32, Slot, FixedState>,
    /// The slots of each set form a ring.
    next: HashMap<Slot, Slot, FixedState>,
    /// The common form of the key that is looked for.
    common: Vec<CommonForm>,
}

impl KeySpellings {
    #[inline(never)]
    fn examine_new(&mut self, table: &Table, dictionary: &Dictionary) {
        for slot in core::mem::replace(&mut self.examined, table.slots())..table.slots() {
            let key = table.key(slot);
            self.common.clear();
            let mut is_common = true;
            for cell in key {
                let form = dictionary.common_form(*cell);
                is_common &= matches!(form, CommonForm::Cell(common) if common == *cell);
                self.common.push(form);
            }
            if is_common && self.uncommon.is_empty() {
                continue;
            }
            let equal = match self.find_uncommon(table, dictionary) {
                Ok(equal) => Some(equal),
                Err(_) if is_common => None,
                Err(hash) => {
                    self.uncommon.insert(hash, slot);
                    self.find_common(table).filter(|other| *other < slot)
                }
            };
            if let Some(equal) = equal {
                let after = self.next.insert(equal, slot).unwrap_or(equal);
                self.next.insert(slot, after);
            }
        }
    }

    /// Returns the slot that spells `common` otherwise, or the number under which to note one.
    fn find_uncommon(&self, table: &Table, dictionary: &Dictionary) -> Result<Slot, u32> {
        let mut hash = hash(&self.common);
        while let Some(&slot) = self.uncommon.get(&hash) {
            let mut parts = table.key(slot).iter().zip(&self.common);
            if parts.all(|(cell, form)| dictionary.common_form(*cell) == *form) {
                return Ok(slot);
            }
            hash = hash.wrapping_add(1);
        }
        Err(hash)
    }

    fn find_common(&self, table: &Table) -> Option<Slot> {
        let cell = |form: &CommonForm| match form {
            CommonForm::Cell(cell) => *cell,
            CommonForm::Value(_) => Cell::UNREADABLE,
        };
        match &self.common[..] {
            [form] => table.find(&[cell(form)]),
            forms => table.find(&forms.iter().map(cell).collect::<Vec<_>>()),
        }
    }
}

fn hash(key: &[CommonForm]) -> u32 {
    let word = |form: &CommonForm| match form {
        CommonForm::Cell(cell) => cell.bits(),
        CommonForm::Value(value) => {
            let mut bytes = Vec::new();
            value.encode(&mut bytes);
            bytes.iter().fold(0, |hash, byte| mix(hash ^ u64::from(*byte)))
        }
    };
    (key.iter().fold(0, |hash, form| mix(mix(hash ^ word(form)))) >> 32) as u32
}

impl Table {
    /// Returns true if any two keys are equal.
    #[inline]
    pub(crate) fn has_spellings(&self, dictionary: &Dictionary) -> bool {
        let mut spellings = self.spellings.borrow_mut();
        if spellings.examined < self.slots() {
            spellings.examine_new(self, dictionary);
        }
        !spellings.next.is_empty()
    }

    /// Returns the other slots whose keys equal this one's.
    #[inline(never)]
    pub(crate) fn other_spellings(&self, slot: Slot, dictionary: &Dictionary) -> Vec<Slot> {
        let mut spellings = self.spellings.borrow_mut();
        spellings.examine_new(self, dictionary);
        let mut others = Vec::new();
        while let Some(&next) = spellings.next.get(others.last().unwrap_or(&slot))
            && next != slot
        {
            others.push(next);
        }
        others
    }

    /// Returns the slots of all keys that equal the one with these values.
    pub(crate) fn find_spellings(&self, key: &[Value], dictionary: &Dictionary) -> Vec<Slot> {
        if key.len() != self.key_width || key.iter().all(|part| CommonForm::of(part).is_none()) {
            return self.find_values(key, dictionary).into_iter().collect();
        }
        let mut spellings = self.spellings.borrow_mut();
        spellings.examine_new(self, dictionary);
        spellings.common.clear();
        for part in key {
            let plain = || CommonForm::Cell(dictionary.find(part).unwrap_or(Cell::UNREADABLE));
            spellings.common.push(CommonForm::of(part).unwrap_or_else(plain));
        }
        let found = spellings.find_uncommon(self, dictionary).ok();
        let Some(slot) = found.or_else(|| spellings.find_common(self)) else { return Vec::new() };
        drop(spellings);
        let mut slots = self.other_spellings(slot, dictionary);
        slots.push(slot);
        slots
    }

    /// Returns the slot of the row that a key names in any spelling. If there are several, as for two
    /// streams, the given spelling comes first.
    pub(crate) fn find_row(&self, key: &[Value], dictionary: &Dictionary) -> Option<Slot> {
        let has_row = |slot| self.row(slot).is_some();
        let own = self.find_values(key, dictionary).filter(|slot| has_row(*slot));
        own.or_else(|| self.least(&self.find_spellings(key, dictionary), &has_row, dictionary))
    }

    /// Returns the slot with the least key among those that fit. The order of the slots themselves
    /// differs after a restore.
    pub(crate) fn least(
        &self,
        slots: &[Slot],
        fits: &dyn Fn(Slot) -> bool,
        dictionary: &Dictionary,
    ) -> Option<Slot> {
        let fitting = slots.iter().copied().filter(|slot| fits(*slot));
        fitting.min_by(|a, b| self.by_key(*a, *b, dictionary))
    }

    /// Gives a slot to a key with quarantined events, so that its other spellings lead to them.
    pub(crate) fn note_quarantined(&mut self, key: &[Cell]) {
        if !key.contains(&Cell::UNREADABLE) {
            self.slot(key);
        }
    }
}
