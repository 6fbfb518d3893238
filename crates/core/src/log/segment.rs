//! A block in a log: the block itself, and the numbers that this log has for its types and streams.

use alloc::rc::Rc;
use alloc::vec::Vec;
use core::cell::OnceCell;

use super::EventIndex;
use super::block::{EventBlock, put_column, take_column};
use crate::spill::{ColdStorage, Extent};

/// Consecutive events.
#[derive(Debug, Clone, Default)]
pub(crate) struct Segment {
    /// Shared with segments that have the same events after other earlier ones.
    pub(crate) block: Rc<EventBlock>,
    pub(crate) entries: Vec<StreamEntry>,
    /// For each layout of the block, the code of its type.
    pub(crate) types: Vec<u32>,
    /// The part of the cold storage that it was written to. Logs that share the segment write it
    /// only once.
    pub(super) written: OnceCell<Rc<Extent>>,
}

/// The place of an event in its stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct StreamEntry {
    pub(crate) subject: u32,
    pub(super) version: u32,
    /// The distance to the event before it in its stream, in events; 0 if there is none.
    pub(super) back: u32,
}

/// The parts of a segment, while events are added. They are changed without counting references.
#[derive(Debug)]
pub(super) struct OpenSegment<'a> {
    pub(super) block: &'a mut EventBlock,
    pub(super) entries: &'a mut Vec<StreamEntry>,
    pub(super) types: &'a mut Vec<u32>,
}

/// The parts of a segment, owned, so that they can go to another thread.
#[derive(Debug, Default)]
pub(super) struct OwnedSegment {
    pub(super) block: EventBlock,
    pub(super) entries: Vec<StreamEntry>,
    pub(super) types: Vec<u32>,
}

impl StreamEntry {
    /// Returns the number of the event before it in its stream. `number` is its own.
    pub(super) fn previous(self, number: EventIndex) -> Option<EventIndex> {
        let previous = number.get().checked_sub(self.back);
        previous.filter(|previous| *previous < number.get()).and_then(EventIndex::new)
    }
}

impl From<OwnedSegment> for Segment {
    fn from(OwnedSegment { block, entries, types }: OwnedSegment) -> Self {
        Self { block: block.into(), entries, types, written: OnceCell::new() }
    }
}

impl Segment {
    /// Creates an empty segment after a full one, whose spare memory is freed.
    pub(super) fn after(last: &mut Rc<Self>) -> Self {
        Self::shrink(last);
        let entries = Vec::with_capacity(last.len());
        OwnedSegment { block: last.block.successor(), entries, types: Vec::new() }.into()
    }

    /// Frees the spare memory of a segment that gets no more events, unless it is shared.
    pub(super) fn shrink(segment: &mut Rc<Self>) {
        if let Some(block) = Rc::get_mut(segment).and_then(|it| Rc::get_mut(&mut it.block)) {
            block.shrink();
        }
    }

    pub(crate) const fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns the code of an event's type.
    pub(super) fn type_code(&self, index: usize) -> u32 {
        self.types[self.block.locate(index).0]
    }

    /// Returns the parts for a change. The block is copied first if it is shared.
    pub(super) fn open(&mut self) -> OpenSegment<'_> {
        self.written.take();
        let block = Rc::make_mut(&mut self.block);
        OpenSegment { block, entries: &mut self.entries, types: &mut self.types }
    }

    pub(super) fn memory(&self) -> usize {
        self.block.memory()
            + self.entries.capacity() * size_of::<StreamEntry>()
            + self.types.capacity() * 4
    }

    /// Writes the segment to a storage, unless it is there. Returns the part, or none if the
    /// storage does not take it.
    pub(super) fn spill(&self, storage: &ColdStorage) -> Option<Rc<Extent>> {
        let written = self.written.get().filter(|written| written.is_in(storage));
        if let Some(written) = written {
            return Some(Rc::clone(written));
        }
        let mut out = Vec::with_capacity(self.memory());
        self.block.write_spilled(&mut out);
        let numbers = self.entries.iter().flat_map(|it| [it.subject, it.version, it.back]);
        for column in [&numbers.collect(), &self.types] {
            put_column(&mut out, column, |number| number.to_le_bytes());
        }
        let extent = storage.put(&out)?;
        let _ = self.written.set(Rc::clone(&extent));
        Some(extent)
    }

    /// Reads a segment that was spilled. The storage has checked that these are the same bytes.
    pub(super) fn of_spilled(mut spilled: &[u8]) -> Self {
        let block = EventBlock::read_spilled(&mut spilled).unwrap_or_default();
        let [numbers, types] =
            [(); 2].map(|()| take_column(&mut spilled, u32::from_le_bytes).unwrap_or_default());
        let entries = numbers.as_chunks().0.iter().map(|&[subject, version, back]| StreamEntry {
            subject,
            version,
            back,
        });
        OwnedSegment { block, entries: entries.collect(), types }.into()
    }
}
