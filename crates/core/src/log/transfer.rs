//! Moves a log to another thread while it grows.
//!
//! The other thread gets a copy of each segment to fold, and drops it. It builds the tables of names
//! and streams itself, since theirs cannot cross threads. In the end it gets the segments themselves,
//! and the index of the streams.

use alloc::rc::Rc;
use alloc::string::String;
use alloc::vec::Vec;

use super::parts::SegmentLocation;
use super::segment::{Entry, Kept, Segment};
use super::{Chronology, Log, NameTable, Recognition, Shape, Shapes};
use crate::hashed::Hashed;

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
    /// True if only the other thread had some segment.
    pub(crate) has_dropped: bool,
}

/// The parts of a log that the other thread does not build itself.
#[derive(Debug)]
pub(crate) struct LogRemains {
    stretches: Vec<Stretch>,
    segments: Vec<LooseSegment>,
    shapes: Shapes,
    streams: Hashed,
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
        let (text, lens) = names.map(|name| (name, name.len())).unzip();
        Self(text, lens)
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
    /// Returns the next segment, if it is full. With `drops`, this log does not keep it, unless something
    /// may still read it.
    pub(crate) fn next_stretch(&mut self, sent: &mut Transferred, drops: bool) -> Option<Stretch> {
        if sent.segments + 1 < self.parts.len() { self.stretch(sent, drops) } else { None }
    }

    fn stretch(&mut self, sent: &mut Transferred, drops: bool) -> Option<Stretch> {
        let part = self.parts.get_mut(sent.segments)?;
        let segment = part.place.read()?;
        sent.segments += 1;
        // The search for misspelt fields reads records without a shape.
        let is_shaped = |index| matches!(segment.open(index), Some((_, Kept::Shaped(..))));
        if drops && ALWAYS_KEPT < sent.segments && (0..segment.len()).all(is_shaped) {
            part.place = SegmentLocation::Here(Rc::default());
            sent.has_dropped = true;
        }
        let tables = [&self.types, &self.sources, &self.subjects];
        Some(Stretch {
            first: part.first,
            segment: LooseSegment::of(segment),
            names: core::array::from_fn(|at| NewNames::of(tables[at], &mut sent.names[at])),
            shapes: self.shapes.since(core::mem::replace(&mut sent.shapes, self.shapes.count())),
        })
    }

    pub(crate) fn into_remains(mut self, mut sent: Transferred) -> LogRemains {
        let stretches = core::iter::from_fn(|| self.stretch(&mut sent, false)).collect();
        let Self { parts, shapes, types, sources, sequences, sequenced, chronology, .. } = self;
        let streams = self.subjects.into_index();
        let segments =
            parts.into_iter().filter_map(|part| part.place.read()).map(LooseSegment::of).collect();
        let counts = [types, sources]
            .map(|table| table.iter().map(|(name, count)| (name.into(), count)).collect());
        LogRemains {
            stretches,
            segments,
            shapes,
            streams,
            counts,
            sequences,
            sequenced,
            chronology,
        }
    }

    /// Appends a stretch. Until [`Log::take_remains`], the events before it cannot be read, and
    /// streams are not found by their names.
    pub(crate) fn take_stretch(&mut self, stretch: Stretch) {
        let Stretch { first, segment, names: [types, sources, subjects], shapes } = stretch;
        assert_eq!(first, self.len, "the stretches of one log are folded in their order");
        for name in types.iter() {
            self.types.add(name, 0);
        }
        for name in sources.iter() {
            self.source(name);
        }
        for name in subjects.iter() {
            self.subjects.push(name);
        }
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
        self.subjects.put_index(remains.streams);
        (self.shapes, self.chronology) = (remains.shapes, remains.chronology);
        (self.sequences, self.sequenced) = (remains.sequences, remains.sequenced);
        self.recognition = Recognition::Later;
    }
}
