//! The keys of the latest events, in a ring with a hash index.
//!
//! The index may lag behind the keys. A lookup then also scans the keys that it lacks, and repeated lookups
//! complete it in steps. So neither a long load nor a copy of a log has to build the index at once.

use twox_hash::XxHash64;

use crate::DUPLICATE_WINDOW;
use crate::collections::hash_index::HashIndex;
use crate::collections::paged::{PagedList, narrow};

/// The largest window. The numbers of more events would not fit into the index.
const MAX_WINDOW: usize = 1 << 31;

/// The lookups that only scan, before the index is completed. Many copies of a log get no more than these.
const SCANS_BEFORE_INDEXING: u32 = 8;

/// A step adds at least so many keys to the index, and at least this share of the missing ones.
const MIN_STEP: usize = if cfg!(test) { 4 } else { 1 << 15 };
const STEP_SHARE: usize = 32;

/// A hash by which an event is found.
pub(crate) trait DedupKey: Copy + Default + PartialEq {
    /// Returns the bits that the index uses.
    fn index_hash(self) -> u32;
}

/// The keys of the latest events.
#[derive(Debug, Clone)]
pub(crate) struct DedupWindow<K = EventKey> {
    /// The number of events that are recognised.
    window: usize,
    /// When there are as many keys as the window has, a new one replaces the oldest.
    keys: PagedList<K>,
    /// The place of the oldest key, and the number of keys from there on.
    first: usize,
    len: usize,
    /// An index of the keys' places.
    places: HashIndex,
    /// The number of latest keys that the index lacks. It is 0 once the ring has wrapped around.
    lag: usize,
    scans: u32,
}

/// The 96-bit hash of the source and id of an event that a log does not have any more. Snapshots store it. That
/// two of 2^31 events have the same one is less likely than a disk that returns wrong bytes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct EventKey([u32; 3]);

impl EventKey {
    /// Returns the seed for the keys of a source.
    pub(super) fn seed(source: &str) -> u64 {
        XxHash64::oneshot(0, source.as_bytes())
    }

    /// Two hashes of 64 bits are faster than one of 128 on platforms without 128-bit numbers.
    pub(super) fn new(seed: u64, id: &str) -> Self {
        let [low, high] = [seed, !seed].map(|seed| XxHash64::oneshot(seed, id.as_bytes()));
        Self::of(u128::from(high) << 64 | u128::from(low))
    }

    /// Creates a key from the lower 96 bits of a number.
    #[expect(clippy::cast_possible_truncation, reason = "each takes its own part of the key")]
    pub(crate) const fn of(bits: u128) -> Self {
        Self([bits as u32, (bits >> 32) as u32, (bits >> 64) as u32])
    }

    pub(crate) fn bits(self) -> u128 {
        self.0.iter().rev().fold(0, |bits, part| bits << 32 | u128::from(*part))
    }
}

impl DedupKey for EventKey {
    fn index_hash(self) -> u32 {
        self.0[0]
    }
}

impl DedupKey for u64 {
    #[inline]
    fn index_hash(self) -> u32 {
        (self >> 32) as u32
    }
}

impl<K: DedupKey> Default for DedupWindow<K> {
    fn default() -> Self {
        Self::new(DUPLICATE_WINDOW)
    }
}

impl<K: DedupKey> DedupWindow<K> {
    /// Creates a window of this many events. It has at least one and far fewer than 2^32.
    pub(crate) fn new(window: usize) -> Self {
        Self {
            window: window.clamp(1, MAX_WINDOW),
            keys: PagedList::default(),
            first: 0,
            len: 0,
            places: HashIndex::default(),
            lag: 0,
            scans: 0,
        }
    }

    pub(crate) const fn window(&self) -> usize {
        self.window
    }

    pub(super) const fn len(&self) -> usize {
        self.len
    }

    /// Returns a copy that shares the keys, and has no index yet.
    pub(super) fn without_index(&self) -> Self {
        if self.first != 0 {
            return self.clone();
        }
        Self { keys: self.keys.clone(), len: self.len, lag: self.len, ..Self::new(self.window) }
    }

    /// Makes room for so many keys in all, as far as the window takes them.
    pub(super) fn reserve(&mut self, keys: usize) {
        self.places.reserve(keys.min(self.window), &|place| self.keys[place as usize].index_hash());
    }

    /// Fetches the entry of a key into the processor's cache, see [`HashIndex::touch`].
    #[inline]
    pub(super) fn touch(&self, key: K) -> u32 {
        self.places.touch(key.index_hash())
    }

    /// Finds an event with this key for which `is_it` is true. Both `is_it` and the result count the keys that
    /// came after that event.
    pub(super) fn find(&self, key: K, is_it: &dyn Fn(usize) -> bool) -> Option<usize> {
        let back = |place: usize| self.len - 1 - (place + self.window - self.first) % self.window;
        let is_it = |place: usize| self.keys[place] == key && is_it(back(place));
        let indexed = self.places.find(key.index_hash(), |place| is_it(place as usize));
        let place = indexed.map(|place| place as usize);
        let scan = || self.keys.positions(key, self.len - self.lag..self.len).find(|it| is_it(*it));
        if self.lag == 0 { place } else { place.or_else(scan) }.map(back)
    }

    /// Adds a key, unless an equal one is there. Returns true if it was added.
    #[inline]
    pub(crate) fn add(&mut self, key: K) -> bool {
        if self.len == self.window || self.lag != 0 {
            return self.add_slowly(key);
        }
        let place = self.place(self.len);
        let Self { keys, places, .. } = self;
        let is_it = |place: u32| keys[place as usize] == key;
        let hash_of = |place: u32| keys[place as usize].index_hash();
        let is_new = places.add(key.index_hash(), narrow(place), is_it, hash_of).is_none();
        if is_new {
            *keys.covered(place) = key;
            self.len += 1;
        }
        is_new
    }

    #[inline(never)]
    fn add_slowly(&mut self, key: K) -> bool {
        self.note_lookup();
        let is_new = self.find(key, &|_| true).is_none();
        if is_new {
            self.push(key);
        }
        is_new
    }

    /// Adds a key without a lookup.
    #[inline]
    pub(super) fn push(&mut self, key: K) {
        if self.first != 0 || self.len == self.window {
            return self.push_wrapped(key);
        }
        *self.keys.covered(self.len) = key;
        self.len += 1;
        self.lag += 1;
    }

    #[inline(never)]
    fn push_wrapped(&mut self, key: K) {
        self.complete_index();
        if self.len == self.window {
            self.remove(self.first);
            self.first = self.place(1);
        }
        let place = self.place(self.len);
        let Self { keys, places, .. } = self;
        places.insert(key.index_hash(), narrow(place), &|place| keys[place as usize].index_hash());
        *keys.covered(place) = key;
        self.len += 1;
    }

    /// Counts a lookup, and takes the next step towards a complete index if it is due.
    pub(super) fn note_lookup(&mut self) {
        self.scans = self.scans.saturating_add(1);
        if SCANS_BEFORE_INDEXING < self.scans {
            self.extend_index(MIN_STEP.max(self.lag / STEP_SHARE));
        }
    }

    pub(super) fn complete_index(&mut self) {
        self.extend_index(self.lag);
    }

    fn extend_index(&mut self, count: usize) {
        if self.lag == 0 {
            return;
        }
        self.reserve(self.len);
        let count = count.min(self.lag);
        self.places.extend(count, &|place| self.keys[place as usize].index_hash());
        self.lag -= count;
    }

    pub(super) fn remove_last(&mut self) {
        if self.lag != 0 {
            self.lag -= 1;
            self.len -= 1;
        } else if let Some(last) = self.len.checked_sub(1) {
            self.remove(self.place(last));
        }
    }

    fn remove(&mut self, place: usize) {
        let hash_of = |place: u32| self.keys[place as usize].index_hash();
        let place = narrow(place);
        self.places.remove(hash_of(place), place, hash_of);
        self.len -= 1;
    }

    /// Returns the place of a key, counted from the oldest one.
    #[inline]
    const fn place(&self, index: usize) -> usize {
        let place = self.first + index;
        if place < self.window { place } else { place - self.window }
    }

    pub(super) fn memory(&self) -> usize {
        self.keys.memory() + self.places.memory()
    }

    /// Returns the keys, the oldest first.
    pub(super) fn iter(&self) -> impl ExactSizeIterator<Item = K> {
        (0..self.len).map(|index| self.keys[self.place(index)])
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::{DedupWindow, EventKey};
    use crate::Rng;

    #[test]
    fn the_latest_keys_are_known_whatever_was_forgotten() {
        let mut rng = Rng::new(3);
        for window in [1, 5, 64, 1_000] {
            let mut dedup = DedupWindow::new(window);
            let mut model = Vec::new();
            for _ in 0..5_000 {
                let key = EventKey::of(rng.below(window as u64 * 2).into());
                let known = model.iter().rev().position(|known| *known == key);
                assert_eq!(dedup.find(key, &|_| true), known);
                match rng.below(40) {
                    0..10 => {
                        dedup.remove_last();
                        model.pop();
                        continue;
                    }
                    10 => {
                        dedup = dedup.without_index();
                        continue;
                    }
                    11..20 if known.is_none() => dedup.push(key),
                    _ => assert_eq!(dedup.add(key), known.is_none()),
                }
                if known.is_none() {
                    model.push(key);
                    model.drain(..model.len().saturating_sub(window));
                }
            }
            assert!(dedup.iter().eq(model));
        }
    }
}
