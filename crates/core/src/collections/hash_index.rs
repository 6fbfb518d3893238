//! A hash index: finds numbered items by their hashes.

use alloc::vec;
use alloc::vec::Vec;
use core::hint::black_box;

use super::paged::narrow;

/// The numbers of items by their hashes, in slots of four bytes.
///
/// A slot also holds some bits of the hash, so an item is hardly ever compared with a wrong one. It
/// holds nothing else: a lookup ahead of time ([`HashIndex::touch`]) makes the processor fetch all
/// that is read later, and written if the item is new.
#[derive(Debug, Clone, Default)]
pub(crate) struct HashIndex {
    /// The number of slots is 0 or a power of two. An empty slot is 0. In others, the low bits, as
    /// many as an index has, are the item's number plus 1. The high bits are those of the hash.
    slots: Vec<u32>,
    len: usize,
}

/// The number of slots that are fetched at once, see [`HashIndex::touch`].
pub(crate) const TOUCHED_TOGETHER: usize = 64;

const MIN_SLOTS: usize = 8;

impl HashIndex {
    pub(crate) const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns the slot where the search for a hash begins.
    #[inline]
    fn home(&self, hash: u32) -> Option<&u32> {
        self.slots.get(hash as usize & self.slots.len().wrapping_sub(1))
    }

    /// Reads that slot, so that the processor's cache has it from then on. The result means nothing
    /// but must be used, or the compiler leaves out the read.
    #[inline]
    pub(crate) fn touch(&self, hash: u32) -> u32 {
        self.home(hash).copied().unwrap_or_default()
    }

    /// Fetches the slots of several hashes. None of the reads waits for another one.
    pub(crate) fn touch_all(&self, hashes: &[u32]) {
        black_box(hashes.iter().fold(0, |touched, hash| touched ^ self.touch(*hash)));
    }

    /// Returns the number of the item with this hash for which `is_it` returns true.
    #[inline]
    pub(crate) fn find(&self, hash: u32, is_it: impl Fn(u32) -> bool) -> Option<u32> {
        if self.is_empty() { None } else { self.seek(hash, is_it).1 }
    }

    /// Returns the slot of an item, and its number if it has one. At least one slot must be free.
    #[inline]
    fn seek(&self, hash: u32, is_it: impl Fn(u32) -> bool) -> (usize, Option<u32>) {
        let last = self.slots.len() - 1;
        let mask = narrow(last);
        let mut at = (hash & mask) as usize;
        loop {
            let slot = self.slots[at];
            if slot == 0 {
                return (at, None);
            }
            if (slot ^ hash) & !mask == 0 && is_it((slot & mask) - 1) {
                return (at, Some((slot & mask) - 1));
            }
            at = (at + 1) & last;
        }
    }

    /// Adds an item with a number. If the item already has one, returns that instead. Numbers are
    /// less than the count of items, this one included.
    #[inline]
    pub(crate) fn add(
        &mut self,
        hash: u32,
        number: u32,
        is_it: impl Fn(u32) -> bool,
        hash_of: impl Fn(u32) -> u32,
    ) -> Option<u32> {
        if self.len == room(self.slots.len()) {
            self.reserve(self.len + 1, &hash_of);
        }
        let (at, known) = self.seek(hash, is_it);
        if known.is_none() {
            self.slots[at] = slot(hash, number, narrow(self.slots.len() - 1));
            self.len += 1;
        }
        known
    }

    /// Adds an item that is not there. All callers share this code, which suits those that add few.
    #[inline(never)]
    pub(crate) fn insert(&mut self, hash: u32, number: u32, hash_of: &dyn Fn(u32) -> u32) {
        self.add(hash, number, |_| false, hash_of);
    }

    /// Makes room for `things` items in all. Existing items are numbered from 0 on, and `hash_of`
    /// is called in that order: the order of the slots would jump about in memory.
    #[cold]
    pub(crate) fn reserve(&mut self, things: usize, hash_of: &dyn Fn(u32) -> u32) {
        let mut slots = self.slots.len().max(MIN_SLOTS);
        while room(slots) < things {
            slots *= 2;
        }
        if slots == self.slots.len() {
            return;
        }
        self.slots = vec![0; slots];
        let count = core::mem::take(&mut self.len);
        self.extend(count, hash_of);
    }

    /// Adds a given count of items with the next numbers. They must not be there, and there must be
    /// room for them.
    pub(crate) fn extend(&mut self, count: usize, hash_of: &dyn Fn(u32) -> u32) {
        let start = narrow(self.len);
        self.len += count;
        let mut hashes = [0; TOUCHED_TOGETHER];
        for first in (start..narrow(self.len)).step_by(TOUCHED_TOGETHER) {
            let hashes = &mut hashes[..TOUCHED_TOGETHER.min(self.len - first as usize)];
            (first..).zip(&mut *hashes).for_each(|(number, hash)| *hash = hash_of(number));
            self.touch_all(hashes);
            self.put_all(first, hashes);
        }
    }

    /// Adds items that are not there, numbered from `first` on. WebAssembly gets the fast code for a
    /// loop only at the next call, so this is a function of its own.
    #[inline(never)]
    fn put_all(&mut self, first: u32, hashes: &[u32]) {
        let slots = &mut self.slots[..];
        let last = slots.len() - 1;
        for (number, hash) in (first..).zip(hashes) {
            let mut at = *hash as usize & last;
            while slots[at] != 0 {
                at = (at + 1) & last;
            }
            slots[at] = slot(*hash, number, narrow(last));
        }
    }

    /// Removes an item. Later items move up, so that they are still found.
    pub(crate) fn remove(&mut self, hash: u32, number: u32, hash_of: impl Fn(u32) -> u32) {
        if self.is_empty() {
            return;
        }
        let (mut free, Some(_)) = self.seek(hash, |known| known == number) else { return };
        let last = self.slots.len() - 1;
        let mask = narrow(last);
        let mut at = free;
        loop {
            at = (at + 1) & last;
            let slot = self.slots[at];
            if slot == 0 {
                break;
            }
            let home = (hash_of((slot & mask) - 1) & mask) as usize;
            let from = |start: usize| at.wrapping_sub(start) & last;
            if from(home) >= from(free) {
                self.slots[free] = slot;
                free = at;
            }
        }
        self.slots[free] = 0;
        self.len -= 1;
    }

    pub(crate) fn memory(&self) -> usize {
        self.slots.capacity() * size_of::<u32>()
    }
}

/// Returns a word whose upper half depends on all bits of this one.
#[inline]
pub(crate) const fn mix(word: u64) -> u64 {
    (word ^ word >> 32).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

/// Returns the content of an item's slot. `mask` has the bits of an index.
#[inline]
const fn slot(hash: u32, number: u32, mask: u32) -> u32 {
    hash & !mask | (number + 1)
}

/// Returns the number of items for which these slots have room. The more slots stay free, the
/// shorter the search.
const fn room(slots: usize) -> usize {
    slots / 4 * 3
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::HashIndex;
    use crate::Rng;

    /// Hashes of which many are equal or lie next to each other.
    fn hash(thing: u64) -> u32 {
        let spread = u32::try_from(thing % 7).unwrap() << 28;
        spread | u32::try_from(thing % 50).unwrap()
    }

    #[test]
    fn numbers_are_found_whatever_was_added_and_forgotten() {
        let mut hashed = HashIndex::default();
        let mut things: Vec<u64> = Vec::new();
        let mut rng = Rng::new(7);
        for _ in 0..20_000 {
            let thing = rng.below(500);
            let known = things.iter().position(|known| *known == thing);
            let known = known.map(|known| u32::try_from(known).unwrap());
            let of = |number: u32| hash(things[number as usize]);
            let is_it = |number: u32| things[number as usize] == thing;
            assert_eq!(hashed.find(hash(thing), is_it), known);
            if rng.below(3) > 0 {
                let next = u32::try_from(things.len()).unwrap();
                assert_eq!(hashed.add(hash(thing), next, is_it, of), known);
                things.extend(known.is_none().then_some(thing));
            } else if let Some(last) = things.last() {
                let number = u32::try_from(things.len() - 1).unwrap();
                hashed.remove(hash(*last), number, of);
                things.pop();
            }
        }
        assert!(things.len() > 100 && hashed.len == things.len());
    }
}
