//! Moves a log to another thread while it grows.
//!
//! The other thread gets a copy of each segment to fold, and drops it. It builds the tables of names
//! and streams itself, since theirs cannot cross threads. In the end it gets the segments themselves,
//! and the index of the streams.

use alloc::rc::Rc;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::segment::{OwnedSegment, Segment};
use super::segment_list::SegmentLocation;
use super::{FieldAutomaton, Log, NameTable, RecordKinds, TimeOrderCheck};
use crate::collections::hash_index::HashIndex;

/// Consecutive events on their way from an [`IngestStage`](crate::IngestStage) to its
/// [`FoldStage`](crate::FoldStage).
#[derive(Debug)]
pub struct Stretch {
    first: usize,
    segment: OwnedSegment,
    /// The new types, sources and subjects.
    names: [NewNames; 3],
    automaton: Arc<FieldAutomaton>,
}

/// Names in one text, with their lengths.
#[derive(Debug)]
struct NewNames(String, Vec<usize>);

/// The numbers of the segments and names that the other thread has.
#[derive(Debug, Default)]
pub(crate) struct TransferProgress {
    segments: usize,
    names: [usize; 3],
}

/// The parts of a log that the other thread does not build itself.
#[derive(Debug)]
pub(crate) struct LogRemains {
    stretches: Vec<Stretch>,
    segments: Vec<OwnedSegment>,
    automaton: Arc<FieldAutomaton>,
    kinds: RecordKinds,
    streams: HashIndex,
    hashes: Vec<u64>,
    /// The types with the numbers of their events.
    types: Vec<(String, u64)>,
    sources: Vec<String>,
    sequences: Vec<Option<u64>>,
    sequenced: Vec<(usize, u32, Option<u64>)>,
    chronology: TimeOrderCheck,
}

/// Takes a segment, which is copied if it is shared.
fn owned(segment: Rc<Segment>) -> OwnedSegment {
    let Segment { block, entries, types, .. } = Rc::unwrap_or_clone(segment);
    OwnedSegment { block: Rc::unwrap_or_clone(block), entries, types }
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
    /// Returns the next segment, unless it is the last, which may still grow.
    pub(crate) fn next_stretch(&self, sent: &mut TransferProgress) -> Option<Stretch> {
        if sent.segments + 1 < self.parts.len() { self.stretch(sent) } else { None }
    }

    fn stretch(&self, sent: &mut TransferProgress) -> Option<Stretch> {
        let part = self.parts.get(sent.segments)?;
        let segment = part.place.read()?;
        sent.segments += 1;
        let tables = [&self.types, &self.sources, &self.subjects];
        Some(Stretch {
            first: part.first,
            segment: owned(segment),
            names: core::array::from_fn(|at| NewNames::of(tables[at], &mut sent.names[at])),
            automaton: Arc::clone(&self.automaton),
        })
    }

    pub(crate) fn into_remains(self, mut sent: TransferProgress) -> LogRemains {
        let stretches = core::iter::from_fn(|| self.stretch(&mut sent)).collect();
        let segments = self.parts.into_iter().filter_map(|part| part.place.read());
        LogRemains {
            stretches,
            segments: segments.map(owned).collect(),
            automaton: self.automaton,
            kinds: self.kinds,
            streams: self.subjects.into_index(),
            hashes: self.dedup.iter().collect(),
            types: self.types.iter().map(|(name, count)| (name.into(), count)).collect(),
            sources: self.sources.iter().map(|(name, _)| name.into()).collect(),
            sequences: self.sequences,
            sequenced: self.sequenced,
            chronology: self.chronology,
        }
    }

    /// Appends a stretch. Until [`Log::take_remains`], the events before it cannot be read, and
    /// streams are not found by their names.
    pub(crate) fn take_stretch(&mut self, stretch: Stretch) {
        let Stretch { first, segment, names: [types, sources, subjects], automaton } = stretch;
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
        self.automaton = automaton;
        for entry in &segment.entries {
            self.next_of(entry.subject);
        }
        if let Some(last) = self.parts.last_mut() {
            last.place = SegmentLocation::InMemory(Rc::default());
        }
        self.push_part(first, SegmentLocation::InMemory(Rc::new(segment.into())));
    }

    pub(crate) fn take_remains(&mut self, remains: LogRemains) {
        let LogRemains { segments, types, sources, .. } = remains;
        assert_eq!(segments.len(), self.parts.len(), "all stretches are folded before the join");
        for (part, segment) in self.parts.iter_mut().zip(segments) {
            part.place = SegmentLocation::InMemory(Rc::new(segment.into()));
        }
        for (name, count) in types {
            self.types.add(&name, count);
        }
        for name in sources {
            self.source(&name);
        }
        for hash in remains.hashes {
            self.dedup.push(hash);
        }
        self.subjects.put_index(remains.streams);
        self.automaton = remains.automaton;
        self.kinds = remains.kinds;
        self.chronology = remains.chronology;
        self.sequences = remains.sequences;
        self.sequenced = remains.sequenced;
    }
}
