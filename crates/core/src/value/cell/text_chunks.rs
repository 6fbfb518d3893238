//! Long texts that differ little from each other, such as the versions of a group's list.
//!
//! Texts are cut by content-defined chunking, so a change anywhere moves only the cuts beside it.
//! Each chunk is stored once. The codes of the chunks are a text again, which is cut in the same way,
//! until few are left. So a new version takes a few chunks, however long it is.

use alloc::string::String;

use crate::value::interner::Interner;

/// A shorter text is not worth cutting.
pub(super) const MIN_TEXT_BYTES: usize = 256;

/// The bounds for the bytes of a chunk. On average it has about 100.
const MIN_CHUNK_BYTES: usize = 32;
const MAX_CHUNK_BYTES: usize = 256;

/// The number of characters of a code, with seven bits each.
const DIGITS: usize = 5;

/// The bytes that a chunk takes beside its text, roughly.
const CHUNK_OVERHEAD_BYTES: usize = 24;

/// Texts by code. Codes count from 0, in the order in which they were added.
#[derive(Debug, Clone, Default)]
pub(super) struct ChunkedTexts {
    chunks: Interner,
    /// For each text, the number of times that it was cut, and the codes that were left then.
    roots: Interner,
}

/// The size of [`ChunkedTexts`] at some time, to go back to it.
#[derive(Debug, Clone, Copy)]
pub(super) struct ChunksMark {
    chunks: usize,
    roots: usize,
}

impl ChunkedTexts {
    /// Returns the code of a text, and the bytes that were added for it.
    pub(super) fn add(&mut self, text: &str) -> (usize, usize) {
        let mut bytes = 0;
        let mut add = |texts: &mut Interner, chunk: &str| {
            let known = texts.len();
            let code = texts.add(chunk);
            bytes += if code == known { chunk.len() + CHUNK_OVERHEAD_BYTES } else { 0 };
            code
        };
        let root = root(text, &mut |chunk| Some(add(&mut self.chunks, chunk)));
        (add(&mut self.roots, &root.unwrap_or_default()), bytes)
    }

    pub(super) fn find(&self, text: &[u8]) -> Option<usize> {
        if text.len() < MIN_TEXT_BYTES || self.roots.len() == 0 {
            return None;
        }
        let text = core::str::from_utf8(text).ok()?;
        self.roots.find(&root(text, &mut |chunk| self.chunks.find(chunk))?)
    }

    pub(super) fn mark(&self) -> ChunksMark {
        ChunksMark { chunks: self.chunks.len(), roots: self.roots.len() }
    }

    pub(super) fn truncate(&mut self, mark: ChunksMark) {
        self.chunks.truncate(mark.chunks);
        self.roots.truncate(mark.roots);
    }

    /// Lets copies share the current texts.
    pub(super) fn share(&mut self) {
        self.chunks.share();
        self.roots.share();
    }

    pub(super) fn memory(&self) -> usize {
        self.chunks.memory() + self.roots.memory()
    }

    #[inline(never)]
    pub(super) fn text(&self, code: usize) -> String {
        let (cuts, codes) = self.roots.get(code).split_at(1);
        let mut text = String::from(codes);
        for _ in 0..cuts.as_bytes()[0] {
            let code =
                |digits: &[u8]| digits.iter().fold(0, |code, it| code << 7 | usize::from(*it));
            text = text
                .as_bytes()
                .chunks(DIGITS)
                .map(|digits| self.chunks.get(code(digits)))
                .collect();
        }
        text
    }
}

/// Returns the root of a text's tree of chunks, or none if one of the chunks has no code.
fn root(text: &str, of_chunk: &mut dyn FnMut(&str) -> Option<usize>) -> Option<String> {
    let mut codes = cut(text, of_chunk)?;
    let mut cuts = 1;
    while codes.len() > 4 * MIN_CHUNK_BYTES {
        codes = cut(&codes, of_chunk)?;
        cuts += 1;
    }
    codes.insert(0, char::from(cuts));
    Some(codes)
}

/// Returns the codes of the chunks of a text.
fn cut(text: &str, of_chunk: &mut dyn FnMut(&str) -> Option<usize>) -> Option<String> {
    let mut codes = String::new();
    let mut start = 0;
    let mut recent = 0_u32;
    for (end, byte) in (1..).zip(text.bytes()) {
        // A byte has left this hash 16 bytes later.
        recent = (recent << 2).wrapping_add(u32::from(byte));
        let is_cut = recent.wrapping_mul(0x9e37_79b1) >> 26 == 0 && end - start >= MIN_CHUNK_BYTES;
        if (is_cut || end - start >= MAX_CHUNK_BYTES || end == text.len())
            && text.is_char_boundary(end)
        {
            let code = of_chunk(&text[start..end])?;
            let digit = |place: usize| char::from((code >> (7 * place)).to_le_bytes()[0] & 0x7f);
            codes.extend((0..DIGITS).rev().map(digit));
            start = end;
        }
    }
    Some(codes)
}
