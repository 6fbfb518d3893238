//! The segments of a log, in memory or spilled.
//!
//! A full segment never changes, so copies of a log share it. A log whose earlier events were
//! edited shares it too, because a segment does not depend on the number of events before it.

use alloc::rc::Rc;
use alloc::vec::Vec;
use core::ops::Deref;

use super::block::BLOCK_EVENTS;
use super::segment::{OpenSegment, Segment};
use super::{AppendError, Log};
use crate::Position;
use crate::spill::{ColdError, ColdStorage, Extent};

/// The maximum number of segments that are read back for events that are folded together.
const MAX_RELOADED_SEGMENTS: usize = 2;

/// A segment in its place in a log.
#[derive(Debug, Clone)]
pub(super) struct LogPart {
    /// The index of its first event.
    pub(super) first: usize,
    pub(super) place: SegmentLocation,
}

/// Where a segment is kept.
#[derive(Debug, Clone)]
pub(super) enum SegmentLocation {
    InMemory(Rc<Segment>),
    /// The segment was spilled. It carries its reader, so that a program which never spills does not link that.
    Spilled(Rc<Extent>, fn(&[u8]) -> Segment),
}

/// A segment, read back if necessary.
#[derive(Debug)]
pub(crate) enum AnySegment<'a> {
    InMemory(&'a Segment),
    Read(Rc<Segment>),
}

impl Deref for AnySegment<'_> {
    type Target = Segment;

    #[inline]
    fn deref(&self) -> &Segment {
        match self {
            Self::InMemory(segment) => segment,
            Self::Read(segment) => segment,
        }
    }
}

impl SegmentLocation {
    /// Returns the segment, read back if it is spilled. Returns none if that fails.
    pub(super) fn read(&self) -> Option<Rc<Segment>> {
        match self {
            Self::InMemory(segment) => Some(Rc::clone(segment)),
            Self::Spilled(extent, read) => extent.load(|bytes| read(&bytes)),
        }
    }

    pub(super) fn memory(&self) -> usize {
        match self {
            Self::InMemory(segment) => segment.memory(),
            Self::Spilled(..) => 0,
        }
    }

    /// Returns the size of its events in bytes, or slightly more if it is spilled.
    pub(super) fn bytes(&self) -> usize {
        match self {
            Self::InMemory(segment) => segment.block.written_bytes(),
            Self::Spilled(extent, _) => usize::try_from(extent.bytes()).unwrap_or(usize::MAX),
        }
    }

    fn extent(&self) -> Option<&Rc<Extent>> {
        match self {
            Self::InMemory(segment) => segment.written.get(),
            Self::Spilled(extent, _) => Some(extent),
        }
    }

    /// Returns true if both are one and the same segment.
    fn is_same(&self, other: &Self) -> bool {
        if let (Self::InMemory(here), Self::InMemory(other)) = (self, other)
            && Rc::ptr_eq(here, other)
        {
            return true;
        }
        let extents = self.extent().zip(other.extent());
        extents.is_some_and(|(mine, theirs)| Rc::ptr_eq(mine, theirs))
    }
}

impl Log {
    /// Returns the error if a part of the log could not be read back. Since then, the log takes no
    /// events, and it may have returned results as if it ended before that part.
    #[inline]
    pub fn failure(&self) -> Option<&ColdError> {
        self.storage.as_ref()?.failure()
    }

    #[inline]
    pub(crate) fn check(&self) -> Result<(), ColdError> {
        self.failure().map_or(Ok(()), |error| Err(error.clone()))
    }

    pub(crate) const fn storage(&self) -> Option<&ColdStorage> {
        self.storage.as_ref()
    }

    pub(crate) fn set_storage(&mut self, storage: &ColdStorage) {
        self.storage.get_or_insert_with(|| storage.clone());
    }

    /// Spills the older half of the full segments that are in memory. Returns true if any was
    /// spilled.
    pub(crate) fn spill(&mut self) -> bool {
        let Self { parts, storage: Some(storage), earlier, .. } = self else { return false };
        if let Some(earlier) = earlier.as_mut().and_then(Rc::get_mut) {
            earlier.set_storage(storage);
            if earlier.spill() {
                return true;
            }
        }
        let Some((_, full)) = parts.split_last_mut() else { return false };
        let mut here: Vec<&mut SegmentLocation> = full
            .iter_mut()
            .map(|part| &mut part.place)
            .filter(|place| matches!(place, SegmentLocation::InMemory(_)))
            .collect();
        let older = here.len().div_ceil(2);
        let mut has_spilled = false;
        for place in &mut here[..older] {
            let SegmentLocation::InMemory(segment) = &**place else { continue };
            let Some(extent) = segment.spill(storage) else { break };
            **place = SegmentLocation::Spilled(extent, Segment::of_spilled);
            has_spilled = true;
        }
        has_spilled
    }

    /// Returns the number of the segment that has the event with an index, and the event's place
    /// there.
    #[inline]
    pub(super) fn locate(&self, index: usize) -> Option<(usize, usize)> {
        // No segment has more events, so it is this one or, if there are smaller segments, a later
        // one.
        let mut number = index / BLOCK_EVENTS;
        let follows = |part: &LogPart| part.first <= index;
        if self.parts.get(number + 1).is_some_and(follows) {
            number += self.parts[number + 1..].partition_point(follows);
        }
        Some((number, index - self.parts.get(number)?.first))
    }

    /// Returns a segment by its number, or none if it cannot be read back.
    #[inline]
    pub(super) fn segment(&self, number: usize) -> Option<AnySegment<'_>> {
        match &self.parts.get(number)?.place {
            SegmentLocation::InMemory(segment) => Some(AnySegment::InMemory(segment)),
            spilled @ SegmentLocation::Spilled(..) => spilled.read().map(AnySegment::Read),
        }
    }

    /// Returns the segment that has the event with an index, and the event's place there.
    #[inline]
    pub(super) fn segment_at(&self, index: usize) -> Option<(AnySegment<'_>, usize)> {
        let (number, within) = self.locate(index)?;
        Some((self.segment(number)?, within))
    }

    /// Returns the same for the event at a position.
    #[inline]
    pub(crate) fn segment_of(&self, position: Position) -> Option<(AnySegment<'_>, usize)> {
        self.segment_at(self.index(position)?)
    }

    /// Returns the number of events for which the last segment has room.
    pub(super) fn room(&self) -> usize {
        match self.parts.last().map(|part| &part.place) {
            Some(SegmentLocation::InMemory(segment)) => segment.block.room(),
            Some(SegmentLocation::Spilled(..)) | None => 0,
        }
    }

    /// Lets a function add events to the last segment, or to a new one if that is full. The segment is out of the
    /// log meanwhile, so the function must not read events from the log.
    pub(super) fn with_last_segment(
        &mut self,
        add: &mut dyn FnMut(&mut Self, &mut OpenSegment<'_>),
    ) {
        if self.room() == 0 {
            let segment = match self.parts.last_mut().map(|part| &mut part.place) {
                Some(SegmentLocation::InMemory(last)) => Segment::after(last),
                Some(SegmentLocation::Spilled(..)) | None => Segment::default(),
            };
            self.push_part(self.len, SegmentLocation::InMemory(segment.into()));
        }
        self.change_last_segment(add);
    }

    /// Lets a function change the last segment, which is removed if it has no events afterwards.
    pub(super) fn change_last_segment(
        &mut self,
        change: &mut dyn FnMut(&mut Self, &mut OpenSegment<'_>),
    ) {
        let Some(mut part) = self.parts.pop() else { return };
        if let SegmentLocation::InMemory(last) = &mut part.place {
            change(self, &mut Rc::make_mut(last).open());
            if last.len() == 0 {
                return;
            }
            self.writer.note_use();
        }
        self.parts.push(part);
    }

    /// Adds a segment whose first event has this index.
    pub(super) fn push_part(&mut self, first: usize, place: SegmentLocation) {
        self.writer.reset();
        self.parts.push(LogPart { first, place });
    }

    /// Appends the events of a segment that this log had before or that another log has. If its
    /// entries are the same here, the segment itself is shared.
    pub(super) fn repeat_segment(&mut self, place: &SegmentLocation, segment: &Rc<Segment>) {
        let first = self.len;
        let mut entries = Vec::with_capacity(segment.len());
        for (index, entry) in segment.entries.iter().enumerate() {
            self.types.add_one(segment.type_code(index));
            entries.push(self.next_of(entry.subject));
        }
        let place = if entries == segment.entries {
            place.clone()
        } else {
            let block = Rc::clone(&segment.block);
            SegmentLocation::InMemory(
                Segment { block, entries, types: segment.types.clone(), ..Segment::default() }
                    .into(),
            )
        };
        self.push_part(first, place);
    }

    /// Reads the segments from a number on back into memory.
    ///
    /// # Errors
    ///
    /// Returns an error if one cannot be read back. Nothing has changed then.
    pub(super) fn bring_back(&mut self, number: usize) -> Result<(), AppendError> {
        let parts = self.parts.get_mut(number..).unwrap_or_default();
        let read: Option<Vec<_>> = parts.iter().map(|part| part.place.read()).collect();
        for (part, segment) in parts.iter_mut().zip(read.into_iter().flatten()) {
            part.place = SegmentLocation::InMemory(segment);
        }
        Ok(self.check()?)
    }

    /// Reads back the events after a position, up to `last` or as far as a few segments reach.
    /// Returns the last position that is available, or none if a segment cannot be read back.
    #[inline]
    pub(crate) fn fetch(&self, after: Position, last: Position) -> Option<Position> {
        let (Some(index), Some(end)) = (self.index(after.next()), self.index(last)) else {
            return Some(last);
        };
        let mut fetched = 0;
        for part in &self.parts[self.locate(index)?.0..] {
            if part.first > end {
                break;
            }
            if matches!(part.place, SegmentLocation::Spilled(..)) {
                if fetched == MAX_RELOADED_SEGMENTS {
                    return Some(Position::new(self.base.get() + part.first as u64));
                }
                part.place.read()?;
                fetched += 1;
            }
        }
        Some(last)
    }

    /// Drops all events but the first `events`. If that cuts a segment, it must be in memory.
    pub(super) fn cut_segments(&mut self, events: usize) {
        while self.parts.pop_if(|part| part.first >= events).is_some() {
            self.writer.reset();
        }
        if let Some(LogPart { first, place: SegmentLocation::InMemory(last) }) = self.parts.last()
            && let kept = events - first
            && kept < last.len()
        {
            self.change_last_segment(&mut |log, OpenSegment { block, entries, types }| {
                log.writer.cut(block, kept);
                entries.truncate(kept);
                types.truncate(block.layouts().len());
            });
        }
    }

    /// Returns the number of events in the first segments that two logs share.
    pub(super) fn shared(&self, other: &Self) -> usize {
        let parts = self.parts.iter().zip(&other.parts);
        let shared = parts.take_while(|(mine, theirs)| mine.place.is_same(&theirs.place)).count();
        self.parts.get(shared).map_or(self.len, |part| part.first)
    }
}
