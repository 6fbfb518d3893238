//! Moves a log to another thread while it grows.
//!
//! The other thread gets a copy of each segment to fold, and drops it. It builds the tables of names
//! and streams itself, since theirs cannot cross threads. In the end it gets the segments themselves.

use alloc::rc::Rc;
use alloc::string::String;
use alloc::vec::Vec;

use super::parts::SegmentLocation;
use super::segment::{Entry, Kept, Segment};
use super::{Chronology, Log, NameTable, Recognition, Shape, Shapes};

/// The number of first segments that are never dropped. Most inputs show by then whether they repeat
/// events or go back in time.
const ALWAYS_KEPT: usize = 16;

/// Consecutive events on their way from a [`LogHalf`](crate::LogHalf) to its
/// [`ViewsHalf`](crate::ViewsHalf).
#[derive(Debug)]
pub struct Stretch {
    first: usize,
    segment: LooseSegment,
    /// The new types, sources and subjects.
    names: [NewNames; 3],
    shapes: Vec<Shape>,
}

#[derive(Debug)]
struct LooseSegment {
    bytes: Vec<u8>,
    entries: Vec<Entry>,
    base: i64,
}

/// Names in one text, with their lengths.
#[derive(Debug)]
struct NewNames(String, Vec<usize>);

/// The numbers of the segments, shapes and names that the other thread has.
#[derive(Debug, Default)]
pub(crate) struct Transferred {
    segments: usize,
    shapes: usize,
    names: [usize; 3],
}

/// The parts of a log that the other thread does not build itself.
#[derive(Debug)]
pub(crate) struct LogRemains {
    stretches: Vec<Stretch>,
    segments: Vec<LooseSegment>,
    shapes: Shapes,
    /// The numbers of events of each type, and of each source.
    counts: [Vec<(String, u64)>; 2],
    sequences: Vec<Option<u64>>,
    sequenced: Vec<(usize, u32, Option<u64>)>,
    chronology: Chronology,
}

impl LooseSegment {
    /// Takes a segment, which is copied if it is shared.
    fn of(segment: Rc<Segment>) -> Self {
        let Segment { bytes, entries, base, .. } = Rc::unwrap_or_clone(segment);
        Self { bytes: Rc::unwrap_or_clone(bytes), entries, base }
    }

    fn into_segment(self) -> Segment {
        Segment {
            bytes: self.bytes.into(),
            entries: self.entries,
            base: self.base,
            ..Segment::default()
        }
    }
}

impl NewNames {
    fn of(table: &NameTable, known: &mut usize) -> Self {
        let codes = core::mem::replace(known, table.len())..table.len();
        let names = codes.filter_map(|code| Some(table.name(code.try_into().ok()?)));
        Self(names.clone().collect(), names.map(str::len).collect())
    }

    fn iter(&self) -> impl Iterator<Item = &str> {
        self.1.iter().scan(&*self.0, |rest, len| {
            let name;
            (name, *rest) = rest.split_at(*len);
            Some(name)
        })
    }
}

impl LogRemains {
    /// Returns the stretches that were not taken before the end.
    pub(crate) fn stretches(&mut self) -> Vec<Stretch> {
        core::mem::take(&mut self.stretches)
    }
}

impl Log {
    /// Returns the next segment, if it is full or the log is complete.
    pub(crate) fn next_stretch(
        &self,
        sent: &mut Transferred,
        is_complete: bool,
    ) -> Option<Stretch> {
        let is_ready = is_complete || sent.segments + 1 < self.parts.len();
        let part = self.parts.get(sent.segments).filter(|_| is_ready)?;
        sent.segments += 1;
        let tables = [&self.types, &self.sources, &self.subjects];
        Some(Stretch {
            first: part.first,
            segment: LooseSegment::of(part.place.read()?),
            names: core::array::from_fn(|at| NewNames::of(tables[at], &mut sent.names[at])),
            shapes: self.shapes.since(core::mem::replace(&mut sent.shapes, self.shapes.count())),
        })
    }

    /// Drops the segment that was sent last, unless something may still read it. Returns true if it did.
    pub(crate) fn drop_sent(&mut self, sent: &Transferred) -> bool {
        let Some(part) = self.parts[..sent.segments].last_mut() else { return false };
        // The search for misspelt fields reads records without a shape.
        let is_shaped = |segment: Rc<Segment>| {
            (0..segment.len())
                .all(|index| matches!(segment.open(index), Some((_, Kept::Shaped(..)))))
        };
        let is_dropped = ALWAYS_KEPT < sent.segments && part.place.read().is_some_and(is_shaped);
        if is_dropped {
            part.place = SegmentLocation::Here(Rc::default());
        }
        is_dropped
    }

    pub(crate) fn into_remains(self, mut sent: Transferred) -> LogRemains {
        let stretches = core::iter::from_fn(|| self.next_stretch(&mut sent, true)).collect();
        let Self { parts, shapes, types, sources, sequences, sequenced, chronology, .. } = self;
        let segments =
            parts.into_iter().filter_map(|part| part.place.read()).map(LooseSegment::of).collect();
        let counts = [types, sources]
            .map(|table| table.iter().map(|(name, count)| (name.into(), count)).collect());
        LogRemains { stretches, segments, shapes, counts, sequences, sequenced, chronology }
    }

    /// Appends a stretch. Until [`Log::take_remains`], the events before it cannot be read.
    pub(crate) fn take_stretch(&mut self, stretch: Stretch) {
        let Stretch { first, segment, names: [types, sources, subjects], shapes } = stretch;
        assert_eq!(first, self.len, "the stretches of one log are folded in their order");
        for name in types.iter() {
            self.types.add(name, 0);
        }
        for name in sources.iter() {
            self.source(name);
        }
        self.subjects.add_all(&subjects.iter().collect::<Vec<_>>());
        self.shapes.extend(shapes);
        for entry in &segment.entries {
            self.next_of(entry.subject);
        }
        if let Some(last) = self.parts.last_mut() {
            last.place = SegmentLocation::Here(Rc::default());
        }
        self.push_segment(first, segment.into_segment());
    }

    pub(crate) fn take_remains(&mut self, remains: LogRemains) {
        let LogRemains { segments, counts: [types, sources], .. } = remains;
        assert_eq!(segments.len(), self.parts.len(), "all stretches are folded before the join");
        for (part, segment) in self.parts.iter_mut().zip(segments) {
            part.place = SegmentLocation::Here(segment.into_segment().into());
        }
        for (name, count) in types {
            self.types.add(&name, count);
        }
        for (name, count) in sources {
            let code = self.source(&name);
            self.sources.add_count(code, count);
        }
        (self.shapes, self.chronology) = (remains.shapes, remains.chronology);
        (self.sequences, self.sequenced) = (remains.sequences, remains.sequenced);
        self.recognition = Recognition::Later;
    }
}
