//! Long texts that differ little from each other, such as the versions of a group's list.
//!
//! A text is cut where its content says so, so that a change anywhere moves only the cuts beside it.
//! Each piece is kept once. The codes of the pieces are a text again, which is cut in the same way,
//! until few are left. So a new version takes a few pieces, however long it is.

use alloc::string::String;

use crate::value::interner::Interner;

/// A shorter text is not worth cutting.
pub(super) const SHORTEST: usize = 256;

/// The bounds for the bytes of a piece. On average it has about 100.
const SMALLEST: usize = 32;
const LARGEST: usize = 256;

/// The number of characters of a code, with seven bits each.
const DIGITS: usize = 5;

/// The bytes that a piece takes beside its text, roughly.
const CHUNK_BYTES: usize = 24;

/// Texts by code. Codes count from 0, in the order in which they were added.
#[derive(Debug, Clone, Default)]
pub(super) struct ChunkedTexts {
    pieces: Interner,
    /// For each text, the number of times that it was cut, and the codes that were left then.
    outlines: Interner,
}

/// The size of [`ChunkedTexts`] at some time, to go back to it.
#[derive(Debug, Clone, Copy)]
pub(super) struct ChunksMark {
    pieces: usize,
    outlines: usize,
}

impl ChunkedTexts {
    /// Returns the code of a text, and the bytes that were added for it.
    pub(super) fn add(&mut self, text: &str) -> (usize, usize) {
        let mut bytes = 0;
        let mut add = |texts: &mut Interner, piece: &str| {
            let known = texts.len();
            let code = texts.add(piece);
            bytes += if code == known { piece.len() + CHUNK_BYTES } else { 0 };
            code
        };
        let outline = outline(text, &mut |piece| Some(add(&mut self.pieces, piece)));
        (add(&mut self.outlines, &outline.unwrap_or_default()), bytes)
    }

    pub(super) fn find(&self, text: &[u8]) -> Option<usize> {
        if text.len() < SHORTEST || self.outlines.len() == 0 {
            return None;
        }
        let text = core::str::from_utf8(text).ok()?;
        self.outlines.find(&outline(text, &mut |piece| self.pieces.find(piece))?)
    }

    pub(super) fn mark(&self) -> ChunksMark {
        ChunksMark { pieces: self.pieces.len(), outlines: self.outlines.len() }
    }

    pub(super) fn truncate(&mut self, mark: ChunksMark) {
        self.pieces.truncate(mark.pieces);
        self.outlines.truncate(mark.outlines);
    }

    /// Lets copies share the current texts.
    pub(super) fn share(&mut self) {
        self.pieces.share();
        self.outlines.share();
    }

    pub(super) fn memory(&self) -> usize {
        self.pieces.memory() + self.outlines.memory()
    }

    #[inline(never)]
    pub(super) fn text(&self, code: usize) -> String {
        let (cuts, codes) = self.outlines.get(code).split_at(1);
        let mut text = String::from(codes);
        for _ in 0..cuts.as_bytes()[0] {
            let code =
                |digits: &[u8]| digits.iter().fold(0, |code, it| code << 7 | usize::from(*it));
            text = text
                .as_bytes()
                .chunks(DIGITS)
                .map(|digits| self.pieces.get(code(digits)))
                .collect();
        }
        text
    }
}

/// Returns the outline of a text, or none if one of its pieces has no code.
fn outline(text: &str, of_chunk: &mut dyn FnMut(&str) -> Option<usize>) -> Option<String> {
    let mut codes = cut(text, of_chunk)?;
    let mut cuts = 1;
    while codes.len() > 4 * SMALLEST {
        codes = cut(&codes, of_chunk)?;
        cuts += 1;
    }
    codes.insert(0, char::from(cuts));
    Some(codes)
}

/// Returns the codes of the pieces of a text.
fn cut(text: &str, of_chunk: &mut dyn FnMut(&str) -> Option<usize>) -> Option<String> {
    let mut codes = String::new();
    let mut start = 0;
    let mut recent = 0_u32;
    for (end, byte) in (1..).zip(text.bytes()) {
        // A byte has left this hash 16 bytes later.
        recent = (recent << 2).wrapping_add(u32::from(byte));
        let is_cut = recent.wrapping_mul(0x9e37_79b1) >> 26 == 0 && end - start >= SMALLEST;
        if (is_cut || end - start >= LARGEST || end == text.len()) && text.is_char_boundary(end) {
            let code = of_chunk(&text[start..end])?;
            let digit = |place: usize| char::from((code >> (7 * place)).to_le_bytes()[0] & 0x7f);
            codes.extend((0..DIGITS).rev().map(digit));
            start = end;
        }
    }
    Some(codes)
}
