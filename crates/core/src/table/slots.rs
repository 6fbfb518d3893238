//! The slots of keys.

use hashbrown::HashTable;

use super::Slot;
use crate::collections::hash_index::mix;
use crate::collections::paged::PagedList;
use crate::value::cell::Cell;

#[derive(Debug, Clone, Default)]
pub(super) struct KeySlots {
    /// For each text, by its code, the slot of the key that consists of this text alone, plus 1; 0
    /// is none. Keys with very high codes are not here, so that the list stays short.
    by_text: PagedList<u32>,
    /// The slots of all other keys.
    others: HashTable<Slot>,
}

/// The number by which a code may exceed twice the number of slots.
const MAX_CODE_SLACK: usize = 64;

impl KeySlots {
    /// Returns the slot of a key, if it has one. `key` returns the key of a slot.
    #[inline]
    pub(super) fn find<'k>(
        &self,
        cells: &[Cell],
        key: impl Fn(Slot) -> &'k [Cell],
    ) -> Option<Slot> {
        let known = text_code(cells).and_then(|code| self.by_text.get(code)?.checked_sub(1));
        known.or_else(|| self.find_other(cells, key))
    }

    #[inline(never)]
    fn find_other<'k>(&self, cells: &[Cell], key: impl Fn(Slot) -> &'k [Cell]) -> Option<Slot> {
        let others = Some(&self.others).filter(|others| !others.is_empty());
        others?.find(hash(cells), |slot| key(*slot) == cells).copied()
    }

    /// Adds a key that has no slot yet. It gets the slot `next`.
    pub(super) fn add<'k>(&mut self, cells: &[Cell], next: Slot, key: impl Fn(Slot) -> &'k [Cell]) {
        let code = text_code(cells).filter(|code| *code < next as usize * 2 + MAX_CODE_SLACK);
        let Some(code) = code else {
            self.others.insert_unique(hash(cells), next, |slot| hash(key(*slot)));
            return;
        };
        *self.by_text.covered(code) = next + 1;
    }

    pub(super) fn memory(&self) -> usize {
        self.by_text.memory() + self.others.allocation_size()
    }
}

/// Returns the code of the text that a key consists of, if it is a single text.
#[inline]
fn text_code(cells: &[Cell]) -> Option<usize> {
    match cells {
        [cell] => cell.text_code(),
        _ => None,
    }
}

/// The usual hashers multiply 128 bits, which is a call in WebAssembly.
fn hash(key: &[Cell]) -> u64 {
    let hash = key.iter().fold(0, |hash, cell| mix(mix(hash ^ cell.bits())));
    hash ^ hash >> 32
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::{KeySlots, MAX_CODE_SLACK};
    use crate::value::cell::{Cell, Dictionary};

    #[test]
    fn keys_keep_their_slots_whatever_their_codes_are() {
        let mut dictionary = Dictionary::default();
        let texts: Vec<Cell> =
            (0..9_000).map(|number| dictionary.text(&alloc::format!("text {number}"))).collect();
        // The codes of the first keys are too high at that time. Later they would not be.
        let mut cells = [texts[8_999], texts[5_000], texts[0]].to_vec();
        cells.extend((0..100).map(Cell::of_count));
        cells.extend(texts[1..8_000].iter().filter(|text| **text != texts[5_000]));
        let mut slots = KeySlots::default();
        let mut keys = Vec::<Cell>::new();
        for cell in cells {
            let key = |slot: u32| core::slice::from_ref(&keys[slot as usize]);
            assert_eq!(slots.find(&[cell], key), None);
            slots.add(&[cell], u32::try_from(keys.len()).unwrap(), key);
            keys.push(cell);
        }
        let key = |slot: u32| core::slice::from_ref(&keys[slot as usize]);
        for (slot, cell) in (0..).zip(&keys) {
            assert_eq!(slots.find(&[*cell], key), Some(slot));
        }
        assert!(!slots.others.is_empty() && slots.by_text.len() <= keys.len() * 2 + MAX_CODE_SLACK);
    }
}
