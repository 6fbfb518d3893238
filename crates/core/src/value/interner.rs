//! Recurring texts, each stored once.

use alloc::rc::Rc;
use alloc::string::String;
use alloc::vec::Vec;

use twox_hash::XxHash64;

use crate::collections::hash_index::{HashIndex, TOUCHED_TOGETHER, mix};
use crate::collections::paged::{PagedList, narrow};
use crate::encoding::json::starts_with;

/// Texts by code. Codes count from 0, in the order in which the texts were added.
#[derive(Debug, Clone, Default)]
pub(crate) struct Interner {
    /// The first texts, which copies share.
    shared: Rc<InternerLayer>,
    /// The texts after them.
    own: InternerLayer,
}

/// Some of the texts, numbered from 0.
///
/// They lie one after the other in chunks. So a short text costs little more than its bytes, and a
/// full chunk never moves.
#[derive(Debug, Clone, Default)]
struct InternerLayer {
    chunks: Vec<String>,
    places: PagedList<TextSpan>,
    codes: HashIndex,
}

/// The place of a text in the chunks.
#[derive(Debug, Clone, Copy, Default)]
struct TextSpan {
    chunk: u32,
    start: u16,
    /// [`WHOLE`] for a text that has a chunk of its own.
    len: u16,
}

const CHUNK_BYTES: usize = 1 << 16;
const WHOLE: u16 = u16::MAX;

impl Interner {
    pub(crate) fn len(&self) -> usize {
        self.shared.len() + self.own.len()
    }

    pub(crate) fn reserve(&mut self, texts: usize) {
        self.own.reserve(self.own.len() + texts);
    }

    #[inline]
    pub(crate) fn get(&self, code: usize) -> &str {
        match code.checked_sub(self.shared.len()) {
            Some(own) => self.own.get(own),
            None => self.shared.get(code),
        }
    }

    /// Returns a text without the checks for the borders of characters.
    #[inline]
    pub(crate) fn bytes(&self, code: usize) -> &[u8] {
        let own = code.checked_sub(self.shared.len());
        let layer = if own.is_some() { &self.own } else { &*self.shared };
        bytes_at(&layer.chunks, layer.places[own.unwrap_or(code)])
    }

    /// Returns true if a code stands for this text.
    #[inline]
    pub(crate) fn is(&self, code: usize, text: &[u8]) -> bool {
        code < self.len() && is_same(self.bytes(code), text)
    }

    pub(crate) fn find(&self, text: &str) -> Option<usize> {
        self.find_hashed(hash(text.as_bytes()), text.as_bytes())
    }

    /// Returns the code of a text in bytes, which has this hash.
    #[inline]
    fn find_hashed(&self, hash: u32, text: &[u8]) -> Option<usize> {
        let own = || Some(self.shared.len() + self.own.find(hash, text)?);
        self.shared.find(hash, text).or_else(own)
    }

    /// Fetches the entries of texts that are soon added.
    pub(crate) fn touch_all<'a>(&self, texts: impl Iterator<Item = &'a [u8]>) {
        let mut hashes = [0; TOUCHED_TOGETHER];
        let count = hashes.iter_mut().zip(texts).map(|(place, text)| *place = hash(text)).count();
        self.shared.codes.touch_all(&hashes[..count]);
        self.own.codes.touch_all(&hashes[..count]);
    }

    /// Adds a text that is not there, which is not found until [`Interner::put_index`].
    pub(crate) fn push(&mut self, text: &str) {
        self.own.places.push(store(&mut self.own.chunks, text));
    }

    /// Returns the index of texts that were never shared.
    pub(crate) fn into_index(self) -> HashIndex {
        self.own.codes
    }

    /// Takes the index of the same texts.
    pub(crate) fn put_index(&mut self, index: HashIndex) {
        self.own.codes = index;
    }

    /// Returns the code of a text, which gets one if it has none.
    pub(crate) fn add(&mut self, text: &str) -> usize {
        let hash = hash(text.as_bytes());
        self.shared
            .find(hash, text.as_bytes())
            .unwrap_or_else(|| self.shared.len() + self.own.add(hash, text))
    }

    /// Does the same for a text in bytes, which has this hash. Bytes that are not UTF-8 count as an
    /// empty text.
    #[inline]
    pub(crate) fn add_hashed(&mut self, hash: u32, text: &[u8]) -> usize {
        self.find_hashed(hash, text).unwrap_or_else(|| {
            self.shared.len() + self.own.add(hash, core::str::from_utf8(text).unwrap_or_default())
        })
    }

    pub(crate) fn truncate(&mut self, len: usize) {
        if len < self.shared.len() {
            self.own = (*core::mem::take(&mut self.shared)).clone();
        }
        self.own.truncate(len - self.shared.len());
    }

    /// Lets copies share the current texts. Each copy adds later ones for itself.
    pub(crate) fn share(&mut self) {
        // While a copy lives, it is cheaper to copy a few texts each time than to copy all others once.
        if Rc::strong_count(&self.shared) == 1 || self.own.len() > self.shared.len() / 4 {
            let mut own = core::mem::take(&mut self.own);
            if self.shared.len() == 0 {
                self.shared = own.into();
                return;
            }
            let shared = Rc::make_mut(&mut self.shared);
            for code in 0..own.len() {
                let text = own.get(code);
                shared.add(hash(text.as_bytes()), text);
                // Otherwise all of these texts would be in memory twice.
                if let Some(copied) = own.places[code].chunk.checked_sub(1) {
                    own.chunks[copied as usize] = String::new();
                }
            }
        }
    }

    pub(crate) fn iter(&self) -> impl ExactSizeIterator<Item = &str> {
        (0..self.len()).map(|code| self.get(code))
    }

    pub(crate) fn memory(&self) -> usize {
        self.shared.memory() + self.own.memory()
    }
}

impl InternerLayer {
    fn len(&self) -> usize {
        self.places.len()
    }

    #[inline]
    fn get(&self, code: usize) -> &str {
        text_at(&self.chunks, self.places[code])
    }

    #[inline]
    fn find(&self, hash: u32, text: &[u8]) -> Option<usize> {
        let is_it = |code: u32| is_same(bytes_at(&self.chunks, self.places[code as usize]), text);
        Some(self.codes.find(hash, is_it)? as usize)
    }

    /// Returns the code of a text, which gets one if it has none.
    fn add(&mut self, hash: u32, text: &str) -> usize {
        let Self { chunks, places, codes } = self;
        let next = places.len();
        let bytes = |code: u32| bytes_at(chunks, places[code as usize]);
        let is_it = |code| is_same(bytes(code), text.as_bytes());
        if let Some(known) = codes.add(hash, narrow(next), is_it, |code| self::hash(bytes(code))) {
            return known as usize;
        }
        places.push(store(chunks, text));
        next
    }

    fn reserve(&mut self, texts: usize) {
        let Self { chunks, places, codes } = self;
        codes.reserve(texts, &|code| hash_at(chunks, places[code as usize]));
    }

    fn truncate(&mut self, len: usize) {
        let Self { chunks, places, codes } = self;
        while places.len() > len {
            let last = narrow(places.len() - 1);
            let hash_of = |code: u32| hash_at(chunks, places[code as usize]);
            codes.remove(hash_of(last), last, hash_of);
            match places.pop() {
                // The next long text would get another chunk, and this one would stay for ever.
                Some(TextSpan { chunk, len: WHOLE, .. }) => chunks.truncate(chunk as usize),
                Some(TextSpan { chunk, start, .. }) => {
                    chunks.truncate(chunk as usize + 1);
                    chunks[chunk as usize].truncate(start.into());
                }
                None => {}
            }
        }
    }

    fn memory(&self) -> usize {
        self.chunks.iter().map(String::capacity).sum::<usize>()
            + self.places.memory()
            + self.codes.memory()
    }
}

#[inline]
fn text_at(chunks: &[String], TextSpan { chunk, start, len }: TextSpan) -> &str {
    let chunk = &chunks[chunk as usize];
    match len {
        WHOLE => chunk,
        _ => &chunk[start.into()..usize::from(start) + usize::from(len)],
    }
}

fn hash_at(chunks: &[String], place: TextSpan) -> u32 {
    hash(bytes_at(chunks, place))
}

#[inline]
fn bytes_at(chunks: &[String], TextSpan { chunk, start, len }: TextSpan) -> &[u8] {
    let chunk = chunks[chunk as usize].as_bytes();
    if len == WHOLE { chunk } else { &chunk[start.into()..usize::from(start) + usize::from(len)] }
}

#[inline]
pub(crate) fn is_same(a: &[u8], b: &[u8]) -> bool {
    a.len() == b.len() && starts_with(a, b)
}

/// Puts a text at the end of the chunks.
fn store(chunks: &mut Vec<String>, text: &str) -> TextSpan {
    let is_whole = text.len() >= usize::from(WHOLE);
    // A longer chunk belongs to a single long text.
    let has_room = |last: &String| {
        let is_open = !is_whole && last.len() < usize::from(WHOLE);
        is_open && last.len() + text.len() <= CHUNK_BYTES.min(last.capacity())
    };
    if !chunks.last().is_some_and(has_room) {
        // The first chunk is small, because many tables of texts hold only a few names.
        let room = if chunks.is_empty() { CHUNK_BYTES / 64 } else { CHUNK_BYTES };
        chunks.push(String::with_capacity(room.max(text.len())));
    }
    let index = chunks.len() - 1;
    let chunk = &mut chunks[index];
    let start = u16::try_from(chunk.len()).unwrap_or(0);
    chunk.push_str(text);
    let len = if is_whole { WHOLE } else { u16::try_from(text.len()).unwrap_or(WHOLE) };
    TextSpan { chunk: u32::try_from(index).unwrap_or(u32::MAX), start, len }
}

/// Returns a hash of a text of any length, which is not stored anywhere.
#[inline(never)]
pub(crate) fn hash_any(text: &[u8]) -> u64 {
    // Up to the length of a long id, one multiplication for each word is quickest.
    let Some(last) = text.last_chunk().filter(|_| text.len() <= 64) else {
        return XxHash64::oneshot(0, text);
    };
    let start = mix(u64::from_le_bytes(*last)).wrapping_add(text.len() as u64);
    let add = |hash: u64, word: &[u8; 8]| mix(hash.wrapping_add(u64::from_le_bytes(*word)));
    mix(mix(text.as_chunks().0.iter().fold(start, add))).rotate_left(32)
}

#[inline]
#[expect(clippy::cast_possible_truncation, reason = "half of the bits are enough")]
pub(crate) fn hash(text: &[u8]) -> u32 {
    // Most texts are names, which two overlapping words cover. The hash is not stored anywhere.
    let (first, last) =
        match (text.first_chunk(), text.last_chunk(), text.first_chunk(), text.last_chunk()) {
            (Some(first), Some(last), ..) if text.len() <= 16 => {
                (u64::from_le_bytes(*first), u64::from_le_bytes(*last))
            }
            (None, _, Some(first), Some(last)) => {
                (u32::from_le_bytes(*first).into(), u32::from_le_bytes(*last).into())
            }
            _ => return hash_any(text) as u32,
        };
    (mix(mix(mix(first).wrapping_add(last).wrapping_add(text.len() as u64))) >> 32) as u32
}

#[cfg(test)]
mod tests {
    use alloc::format;
    use alloc::string::String;
    use alloc::vec::Vec;

    use super::Interner;

    #[test]
    fn texts_keep_their_codes_however_long_they_are() {
        let mut texts = Interner::default();
        let mut all: Vec<String> = (0..3_000).map(|n| format!("text {n}")).collect();
        let lens = [0, 1, 65_534, 65_535, 2, 65_536, 3, 200_000];
        all.extend(lens.map(|len| "x".repeat(len)));
        all.extend((0..3_000).map(|n| format!("später {n}")));
        for (code, text) in all.iter().enumerate() {
            assert_eq!(texts.find(text), None);
            assert_eq!(texts.add(text), code);
        }
        for (code, text) in all.iter().enumerate() {
            assert_eq!((texts.get(code), texts.find(text)), (&**text, Some(code)));
            assert_eq!(texts.add(text), code);
        }
        assert!(texts.iter().eq(all.iter().map(String::as_str)));
        for len in [all.len() - 1, 3_005, 3_004, 100, 0] {
            if len == 3_004 {
                texts.share();
            }
            texts.truncate(len);
            assert!(texts.iter().eq(all[..len].iter().map(String::as_str)));
            assert_eq!(all.get(len).map(|text| texts.find(text)), Some(None));
            for text in &all[len..] {
                texts.add(text);
            }
            assert!(texts.iter().eq(all.iter().map(String::as_str)));
        }
    }

    #[test]
    fn a_long_text_that_is_removed_leaves_no_memory_behind() {
        let mut texts = Interner::default();
        texts.add("stays");
        for length in 100_000..100_020 {
            texts.add(&"x".repeat(length));
            texts.truncate(1);
        }
        assert!(texts.memory() < 100_000, "{}", texts.memory());
    }

    #[test]
    fn copies_share_the_texts_that_were_there() {
        let mut texts = Interner::default();
        let name = |n: usize| format!("text {n}");
        for n in 0..1_000 {
            texts.add(&name(n));
        }
        texts.share();
        let mut copy = texts.clone();
        assert!(alloc::rc::Rc::ptr_eq(&texts.shared, &copy.shared));
        assert_eq!((texts.add("here"), copy.add("there"), copy.add("here")), (1_000, 1_000, 1_001));
        assert_eq!((texts.find("there"), copy.find("there")), (None, Some(1_000)));
        assert_eq!((copy.get(1_001), copy.get(999)), ("here", &*name(999)));
        assert_eq!((texts.add(&name(5)), copy.add(&name(5))), (5, 5));
        for n in 1_000..2_000 {
            texts.add(&name(n));
        }
        texts.share();
        assert_eq!((texts.own.len(), texts.len(), copy.len()), (0, 2_001, 1_002));
        let all: Vec<_> =
            (0..1_000).map(name).chain(["here".into()]).chain((1_000..2_000).map(name)).collect();
        assert!(texts.iter().eq(all.iter().map(String::as_str)));
        assert!(all.iter().enumerate().all(|(code, text)| texts.find(text) == Some(code)));
        copy.truncate(7);
        assert_eq!((copy.len(), copy.find(&name(7)), copy.find(&name(6))), (7, None, Some(6)));
    }
}
