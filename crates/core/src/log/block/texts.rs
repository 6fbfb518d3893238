//! The texts of a block, and the cache that finds those which it has already.

use alloc::vec;
use alloc::vec::Vec;

use crate::collections::hash_index::mix;
use crate::collections::paged::narrow;
use crate::encoding::simd::{LANES, SimdLanes};
use crate::value::interner::{hash, is_same};

/// Longer texts seldom recur, so they are not looked for. Each then belongs to one value.
pub(super) const MAX_SHARED_BYTES: usize = 256;

/// Texts by code, one after the other.
#[derive(Debug, Clone, Default)]
pub(super) struct TextTable {
    pub(super) bytes: Vec<u8>,
    pub(super) ends: Vec<u32>,
}

impl TextTable {
    pub(super) const fn len(&self) -> usize {
        self.ends.len()
    }

    #[inline]
    fn start(&self, code: usize) -> usize {
        self.ends.get(code.wrapping_sub(1)).map_or(0, |end| *end as usize)
    }

    #[inline]
    pub(super) fn get(&self, code: usize) -> &[u8] {
        &self.bytes[self.start(code)..self.ends[code] as usize]
    }

    /// Returns 16 bytes that begin with a text, and its length, if it is short and not at the very end.
    #[inline]
    pub(super) fn short(&self, code: usize) -> Option<(&SimdLanes, usize)> {
        let start = self.start(code);
        let len = self.ends[code] as usize - start;
        Some((self.bytes[start..].first_chunk().filter(|_| len <= LANES)?, len))
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &[u8]> {
        (0..self.len()).map(|code| self.get(code))
    }

    /// Adds a text and returns its code.
    #[inline(never)]
    pub(super) fn push(&mut self, text: &[u8]) -> usize {
        self.bytes.extend_from_slice(text);
        self.ends.push(narrow(self.bytes.len()));
        self.ends.len() - 1
    }

    pub(super) fn truncate(&mut self, len: usize) {
        self.bytes.truncate(self.start(len));
        self.ends.truncate(len);
    }
}

/// Finds the codes of a table's recent texts. It has no probing: a text that it has forgotten is stored
/// again, which costs only memory. So an empty cache is right for any table.
#[derive(Debug, Default)]
pub(super) struct TextCache {
    /// Their number is 0 or a power of two.
    entries: Vec<CacheEntry>,
}

#[derive(Debug, Clone, Copy, Default)]
struct CacheEntry {
    key: TextKey,
    /// The code plus 1, or 0 in an empty entry.
    code: u32,
}

/// A text of up to 16 bytes itself, filled up with zeros; no text of a block has a zero byte. For a longer
/// text, its hash and bytes that are not UTF-8.
type TextKey = [u64; 2];

/// A log with few events does not pay for a large cache.
const FIRST_ENTRIES: usize = 64;
const MAX_ENTRIES: usize = 4_096;

/// The bits of the first bytes of a key, by their number.
static KEY_MASKS: [TextKey; 2 * LANES] = {
    let mut masks = [[u64::MAX; 2]; 2 * LANES];
    let mut len = 0;
    while len < 8 {
        let mask = (1 << (8 * len)) - 1;
        masks[len] = [mask, 0];
        masks[len + 8] = [u64::MAX, mask];
        len += 1;
    }
    masks
};

#[inline]
fn short_key(lanes: &SimdLanes, len: usize) -> TextKey {
    let [first, second] = KEY_MASKS[len % KEY_MASKS.len()];
    let word = |at: usize| u64::from_le_bytes(lanes.as_chunks().0[at]);
    [word(0) & first, word(1) & second]
}

fn key_of(text: &[u8]) -> TextKey {
    let mut lanes = [0; LANES];
    let Some(start) = lanes.get_mut(..text.len()) else { return [hash(text).into(), u64::MAX] };
    start.copy_from_slice(text);
    short_key(&lanes, LANES)
}

impl TextCache {
    #[inline]
    fn slot(&self, [first, second]: TextKey) -> usize {
        (mix(first.wrapping_add(second.rotate_left(23))) >> 52) as usize
            & self.entries.len().wrapping_sub(1)
    }

    #[inline]
    fn find(&self, key: TextKey) -> Option<usize> {
        let entry = self.entries.get(self.slot(key))?;
        let is_equal = (entry.key[0] ^ key[0]) | (entry.key[1] ^ key[1]) == 0;
        (entry.code as usize).checked_sub(1).filter(|_| is_equal)
    }

    /// Returns the code of the text in the first `len` of these bytes. Adds the text if it is not found.
    #[inline]
    pub(super) fn intern_short(
        &mut self,
        table: &mut TextTable,
        lanes: &SimdLanes,
        len: usize,
    ) -> usize {
        let key = short_key(lanes, len);
        self.find(key).unwrap_or_else(|| self.add(table, key, &lanes[..len]))
    }

    /// Does the same for a text of any length.
    #[inline(never)]
    pub(super) fn intern(&mut self, table: &mut TextTable, text: &[u8]) -> usize {
        if MAX_SHARED_BYTES < text.len() {
            return table.push(text);
        }
        let key = key_of(text);
        let known = self.find(key).filter(|code| is_same(table.get(*code), text));
        known.unwrap_or_else(|| self.add(table, key, text))
    }

    #[inline(never)]
    fn add(&mut self, table: &mut TextTable, key: TextKey, text: &[u8]) -> usize {
        let code = table.push(text);
        if self.entries.len() <= code && self.entries.len() < MAX_ENTRIES {
            let entries = if code < FIRST_ENTRIES { FIRST_ENTRIES } else { MAX_ENTRIES };
            self.entries = vec![CacheEntry::default(); entries];
        }
        let slot = self.slot(key);
        self.entries[slot] = CacheEntry { key, code: narrow(code + 1) };
        code
    }

    /// Removes the texts from a code on, from the table and the cache.
    pub(super) fn truncate(&mut self, table: &mut TextTable, len: usize) {
        for text in (len..table.len()).map(|code| table.get(code)) {
            if text.len() <= MAX_SHARED_BYTES
                && let slot = self.slot(key_of(text))
                && let Some(entry) = self.entries.get_mut(slot)
                && len < entry.code as usize
            {
                entry.code = 0;
            }
        }
        table.truncate(len);
    }

    pub(super) fn clear(&mut self) {
        self.entries.fill(CacheEntry::default());
    }

    pub(super) fn memory(&self) -> usize {
        self.entries.capacity() * size_of::<CacheEntry>()
    }
}
