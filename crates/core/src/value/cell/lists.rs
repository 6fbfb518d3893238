//! The texts of lists that grow at their end and shrink at their start.
//!
//! The history of a row has every version of its list. So the elements are written once, one after
//! the other in a run, and a version is a stretch of that run.

use alloc::rc::Rc;
use alloc::string::String;
use alloc::vec::Vec;

use super::text_chunks::{ChunkedTexts, ChunksMark};
use crate::collections::hash_index::HashIndex;
use crate::collections::paged::{PagedList, narrow};
use crate::value::interner::hash;

/// A shorter text takes no more memory by itself than as a stretch.
pub(super) const MIN_TEXT_BYTES: usize = 64;

/// Texts of JSON arrays by code. Codes count from 0, in the order in which they were added.
#[derive(Debug, Clone, Default)]
pub(super) struct ListTexts {
    /// Copies share a run until one of them appends to it.
    runs: Vec<Rc<String>>,
    stretches: PagedList<ListSpan>,
    codes: HashIndex,
    /// The bytes of the runs.
    bytes: usize,
    /// The lists of groups, which may change anywhere. Their codes have the bit [`IN_CHUNKS`].
    pub(super) chunks: ChunkedTexts,
}

const IN_CHUNKS: usize = 1 << 31;

/// The text between the brackets of a list.
#[derive(Debug, Clone, Copy, Default)]
struct ListSpan {
    run: usize,
    start: usize,
    end: usize,
    hash: u32,
    /// The number of elements.
    count: u32,
}

/// The size of [`ListTexts`] at some time, to go back to it.
#[derive(Debug, Clone, Copy)]
pub(super) struct ListsMark {
    runs: usize,
    stretches: usize,
    chunks: ChunksMark,
}

/// The bytes that a run takes beside its text, roughly.
const RUN_BYTES: usize = 64;

impl ListTexts {
    /// Returns the text of a list without its brackets.
    fn elements(&self, code: usize) -> &str {
        let ListSpan { run, start, end, .. } = self.stretches[code];
        &self.runs[run][start..end]
    }

    #[cold]
    pub(super) fn text(&self, code: usize) -> String {
        match code.checked_sub(IN_CHUNKS) {
            Some(code) => self.chunks.text(code),
            None => ["[", self.elements(code), "]"].concat(),
        }
    }

    pub(super) fn count(&self, code: usize) -> Option<usize> {
        (code < IN_CHUNKS).then(|| self.stretches[code].count as usize)
    }

    /// Returns the code of a text that is not there as a stretch, and the bytes that were added for it.
    pub(super) fn add_in_chunks(&mut self, text: &str) -> (usize, usize) {
        let (code, bytes) = self.chunks.add(text);
        (code + IN_CHUNKS, bytes)
    }

    #[inline(never)]
    pub(super) fn find(&self, text: &[u8]) -> Option<usize> {
        self.find_stretch(text).or_else(|| Some(self.chunks.find(text)? + IN_CHUNKS))
    }

    pub(super) fn find_stretch(&self, text: &[u8]) -> Option<usize> {
        match text {
            [b'[', elements @ .., b']'] if !self.codes.is_empty() => {
                self.find_hashed(hash(elements), elements)
            }
            _ => None,
        }
    }

    fn find_hashed(&self, hash: u32, elements: &[u8]) -> Option<usize> {
        let is_it = |code: u32| self.elements(code as usize).as_bytes() == elements;
        Some(self.codes.find(hash, is_it)? as usize)
    }

    /// Returns the code of a list of `count` elements, and the bytes that were added for it.
    /// `before` is another list, and the number of its last bytes with which this one begins.
    pub(super) fn add(
        &mut self,
        text: &str,
        count: usize,
        before: Option<(usize, usize)>,
    ) -> (usize, usize) {
        let elements = &text[1..text.len() - 1];
        let hash = hash(elements.as_bytes());
        let known = self.bytes;
        if let Some(code) = self.find_hashed(hash, elements.as_bytes()) {
            return (code, 0);
        }
        if let Some(code) = self.chunks.find(text.as_bytes()) {
            return (code + IN_CHUNKS, 0);
        }
        let before = before.filter(|(code, _)| *code < IN_CHUNKS);
        // The run may have gone on with other elements: before a rewind, or in another row.
        let before = before.map(|(code, kept)| (self.stretches[code], kept));
        let (run, kept) = match before {
            Some((ListSpan { run, end, .. }, kept)) if end == self.runs[run].len() => (run, kept),
            _ => {
                self.runs.push(Rc::default());
                self.bytes += RUN_BYTES;
                (self.runs.len() - 1, 0)
            }
        };
        Rc::make_mut(&mut self.runs[run]).push_str(&elements[kept..]);
        self.bytes += elements.len() - kept;
        let code = self.stretches.len();
        let end = self.runs[run].len();
        self.codes.add(hash, narrow(code), |_| false, |code| self.stretches[code as usize].hash);
        self.stretches.push(ListSpan {
            run,
            start: end - elements.len(),
            end,
            hash,
            count: narrow(count),
        });
        (code, self.bytes - known + size_of::<ListSpan>())
    }

    pub(super) fn mark(&self) -> ListsMark {
        ListsMark {
            runs: self.runs.len(),
            stretches: self.stretches.len(),
            chunks: self.chunks.mark(),
        }
    }

    /// Removes the lists after a mark. Their elements stay in the runs that are older.
    pub(super) fn truncate(&mut self, mark: ListsMark) {
        let Self { runs, stretches, codes, bytes, chunks } = self;
        chunks.truncate(mark.chunks);
        while stretches.len() > mark.stretches {
            let last = stretches.len() - 1;
            let hash_of = |code: u32| stretches[code as usize].hash;
            codes.remove(stretches[last].hash, narrow(last), hash_of);
            stretches.pop();
        }
        for run in runs.drain(mark.runs..) {
            *bytes -= run.len() + RUN_BYTES;
        }
    }

    pub(super) fn memory(&self) -> usize {
        self.bytes + self.stretches.memory() + self.codes.memory() + self.chunks.memory()
    }
}
