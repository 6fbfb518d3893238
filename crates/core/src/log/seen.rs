//! Recognises events that are already in the log.

use twox_hash::XxHash64;

use super::DUPLICATE_WINDOW;
use crate::hashed::Hashed;
use crate::pages::List;

/// The largest window. The numbers of more events would not fit into the index.
const LARGEST_WINDOW: usize = 1 << 31;

/// The latest events, each as a 96-bit hash of its source and id. That two of 2^31 events have the
/// same one is less likely than a disk that returns wrong bytes.
#[derive(Debug, Clone)]
pub(crate) struct Seen {
    /// The number of events that are recognised.
    window: usize,
    /// The keys of these events. When there are as many as the window has, a new one replaces the
    /// oldest.
    keys: List<EventKey>,
    /// The place of the oldest key, and the number of keys from there on.
    first: usize,
    len: usize,
    /// An index of the keys' places.
    places: Hashed,
}

/// The hash by which an event is recognised: 96 bits, without padding.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct EventKey([u32; 3]);

impl EventKey {
    /// Creates a key from the lower 96 bits of a number.
    #[expect(clippy::cast_possible_truncation, reason = "each takes its own part of the key")]
    pub(crate) const fn of(bits: u128) -> Self {
        Self([bits as u32, (bits >> 32) as u32, (bits >> 64) as u32])
    }

    pub(crate) fn bits(self) -> u128 {
        self.0.iter().rev().fold(0, |bits, part| bits << 32 | u128::from(*part))
    }

    /// The key is a hash already, so a part of it serves.
    const fn hash(self) -> u32 {
        self.0[0]
    }
}

impl Default for Seen {
    fn default() -> Self {
        Self::new(DUPLICATE_WINDOW)
    }
}

impl Seen {
    /// Creates a window of this many events. It has at least one and far fewer than 2^32.
    pub(crate) fn new(window: usize) -> Self {
        Self {
            window: window.clamp(1, LARGEST_WINDOW),
            keys: List::default(),
            first: 0,
            len: 0,
            places: Hashed::default(),
        }
    }

    pub(crate) const fn window(&self) -> usize {
        self.window
    }

    /// Makes room for so many keys in all, as far as the window takes them.
    pub(crate) fn reserve(&mut self, keys: usize) {
        self.places.reserve(keys.min(self.window), |place| self.keys[place as usize].hash());
    }

    /// Returns the seed for the keys of a source.
    pub(crate) fn seed(source: &str) -> u64 {
        XxHash64::oneshot(0, source.as_bytes())
    }

    /// Two hashes of 64 bits are faster than one of 128 on platforms without 128-bit numbers.
    #[inline]
    pub(crate) fn key(seed: u64, id: &[u8]) -> EventKey {
        let (low, high) = (XxHash64::oneshot(seed, id), XxHash64::oneshot(!seed, id));
        EventKey::of(u128::from(high) << 64 | u128::from(low))
    }

    /// Fetches the entry of a key into the processor's cache, see [`Hashed::touch`].
    #[inline]
    pub(crate) fn touch(&self, key: EventKey) -> u32 {
        self.places.touch(key.hash())
    }

    /// Starts to do so, see [`Hashed::prefetch`].
    #[inline]
    pub(crate) fn prefetch(&self, key: EventKey) {
        self.places.prefetch(key.hash());
    }

    pub(crate) fn contains(&self, key: EventKey) -> bool {
        self.find(key).is_some()
    }

    /// Returns the number of keys that came after this one, if it is there.
    pub(crate) fn back(&self, key: EventKey) -> Option<usize> {
        let place = self.find(key)? as usize;
        let index = (place + self.window - self.first) % self.window;
        Some(self.len - 1 - index)
    }

    #[inline]
    fn find(&self, key: EventKey) -> Option<u32> {
        self.places.find(key.hash(), |place| self.keys[place as usize] == key)
    }

    /// Adds a key, unless it is there. Returns true if it was added.
    pub(crate) fn add(&mut self, key: EventKey) -> bool {
        if self.len == self.window {
            let is_new = !self.contains(key);
            if is_new {
                self.insert(key);
            }
            return is_new;
        }
        self.put(key, false)
    }

    /// Adds a key that is not there.
    pub(crate) fn insert(&mut self, key: EventKey) {
        if self.len == self.window {
            self.remove(self.first);
            self.first = self.place(1);
        }
        self.put(key, true);
    }

    #[inline]
    fn put(&mut self, key: EventKey, is_new: bool) -> bool {
        let place = self.place(self.len);
        let Self { keys, places, .. } = self;
        let is_it = |place: u32| !is_new && keys[place as usize] == key;
        let hash_of = |place: u32| keys[place as usize].hash();
        let was_there = places.add((key.hash(), narrow(place)), is_it, hash_of).is_some();
        if !was_there {
            *keys.covered(place) = key;
            self.len += 1;
        }
        !was_there
    }

    pub(crate) fn remove_last(&mut self) {
        if let Some(last) = self.len.checked_sub(1) {
            self.remove(self.place(last));
        }
    }

    fn remove(&mut self, place: usize) {
        let hash_of = |place: u32| self.keys[place as usize].hash();
        let place = narrow(place);
        self.places.remove((hash_of(place), place), hash_of);
        self.len -= 1;
    }

    /// Returns the place of a key, counted from the oldest one.
    #[inline]
    const fn place(&self, index: usize) -> usize {
        let place = self.first + index;
        if place < self.window { place } else { place - self.window }
    }

    pub(crate) fn memory(&self) -> usize {
        self.keys.memory() + self.places.memory()
    }

    /// Returns the keys, the oldest first.
    pub(crate) fn iter(&self) -> impl ExactSizeIterator<Item = EventKey> {
        (0..self.len).map(|index| self.keys[self.place(index)])
    }
}

/// A place is within a window, which is far smaller than 2^32.
fn narrow(place: usize) -> u32 {
    u32::try_from(place).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::{EventKey, Seen};
    use crate::Rng;

    #[test]
    fn the_latest_keys_are_known_whatever_was_forgotten() {
        let mut rng = Rng::new(3);
        for window in [1, 5, 64, 1_000] {
            let (mut seen, mut model) = (Seen::new(window), Vec::new());
            for _ in 0..5_000 {
                let key = EventKey::of(rng.below(window as u64 * 2).into());
                let known = model.iter().rev().position(|known| *known == key);
                assert_eq!((seen.contains(key), seen.back(key)), (known.is_some(), known));
                if rng.below(4) == 0 {
                    seen.remove_last();
                    model.pop();
                    continue;
                }
                assert_eq!(seen.add(key), known.is_none());
                if known.is_none() {
                    model.push(key);
                    model.drain(..model.len().saturating_sub(window));
                }
            }
            assert!(seen.iter().eq(model));
        }
    }
}
