//! A log that keeps only its latest events, because its host has all of them elsewhere.

use alloc::rc::Rc;
use alloc::string::{String, ToString as _};
use alloc::vec;
use alloc::vec::Vec;

use super::parts::SegmentLocation;
use super::past::TimeBlocks;
use super::{EnvelopePaths, Kept, Log, NameTable, Seen, index_of, version_bits};
use crate::pages::List;
use crate::{ColdStorage, Epoch, Position, Timestamp};

/// All that a window knows of its events once it has forgotten them.
#[derive(Debug, Default)]
pub(crate) struct LogImage {
    pub(crate) head: Position,
    pub(crate) epoch: Epoch,
    /// The time of the last event that has one.
    pub(crate) time: Option<Timestamp>,
    pub(crate) types: Vec<(String, u64)>,
    pub(crate) kinds: Vec<(EnvelopePaths, String)>,
    /// For each shape its kind, and its type, its source and an example. They tell which fields and
    /// attributes there have been. A kind beyond `kinds` marks a type that also had events without a shape.
    pub(crate) shapes: Vec<(usize, [String; 3])>,
}

impl Log {
    /// Returns true if the log has forgotten events and the names of their streams. It knows the
    /// [`Log::version`] only of streams with an event after [`Log::base`].
    pub const fn is_window(&self) -> bool {
        self.is_window
    }

    /// Returns the stream of the event at `position`, if it is kept.
    pub fn stream_at(&self, position: Position) -> Option<&str> {
        Some(self.subject_name(self.stream_code(position)?))
    }

    /// Returns true if a node has erased the event at `position`. Only nodes can name a stream so.
    pub(crate) fn is_erased(&self, position: Position) -> bool {
        self.stream_at(position).is_some_and(|stream| stream.starts_with(super::ERASED_STREAM))
    }

    /// Returns the end of the last full segment up to a position. Returns none if there is none, or
    /// if the log has a storage.
    pub(crate) fn cut_near(&self, position: Position) -> Option<Position> {
        let ends = self.parts.iter().skip(1).map(|part| self.base.get() + part.first as u64);
        let end = ends.take_while(|end| *end <= position.get()).last();
        end.map(Position::new).filter(|_| self.storage.is_none())
    }

    /// Drops the events up to a result of [`Log::cut_near`], and the streams without later ones,
    /// except for `kept`. Returns the new code of each stream that stays, by its old one.
    pub(crate) fn forget_up_to(&mut self, cut: Position, kept: &[u32]) -> Vec<Option<u32>> {
        let count = self.index(cut).map_or(0, |index| index + 1);
        self.forgot_shapeless = self.shapeless_types(count);
        self.base_epoch = self.epoch_at(cut);
        self.epochs.retain(|(first, _)| count <= *first);
        self.epochs.iter_mut().for_each(|(first, _)| *first -= count);
        self.sequenced.retain(|(index, ..)| count <= *index);
        self.sequenced.iter_mut().for_each(|(index, ..)| *index -= count);
        self.parts.retain(|part| count <= part.first);
        (self.base, self.len, self.is_window) = (cut, self.len - count, true);
        (self.earlier, self.time_blocks) = (None, TimeBlocks::default());

        let (old, mut latest) = (core::mem::take(&mut self.subjects), List::default());
        let mut codes = vec![None; old.len()];
        let mut renumber = |code: u32| {
            *codes[code as usize]
                .get_or_insert_with(|| self.subjects.add(old.name(code), old.count(code)))
        };
        for code in kept {
            latest.cover(renumber(*code) as usize + 1);
        }
        for part in &mut self.parts {
            part.first -= count;
            let SegmentLocation::Here(segment) = &mut part.place else { continue };
            for (number, entry) in (part.first + 1..).zip(&mut Rc::make_mut(segment).entries) {
                entry.subject = renumber(entry.subject);
                *latest.covered(entry.subject as usize) = Some(index_of(number));
            }
        }
        self.latest = latest;
        codes
    }

    /// Returns true for the code of each type that has an event without a shape, such as a large one,
    /// among the forgotten events and the first `count` kept ones. `count` ends a segment.
    fn shapeless_types(&self, count: usize) -> Vec<bool> {
        let mut shapeless = self.forgot_shapeless.clone();
        shapeless.resize(self.types.len(), false);
        for part in self.parts.iter().take_while(|part| part.first < count) {
            let SegmentLocation::Here(segment) = &part.place else { continue };
            for within in 0..segment.entries.len() {
                // The first event of each shape is kept whole too.
                if let Some((_, Kept::Whole(whole))) = segment.open(within)
                    && let Some(is_marked @ false) = shapeless.get_mut(whole.event_type as usize)
                {
                    *is_marked = !self.shapes.has_shape_of(whole.raw);
                }
            }
        }
        shapeless
    }

    /// Gives the events after a position their versions, up to the last one.
    pub(crate) fn set_versions(&mut self, after: Position, versions: impl Iterator<Item = u64>) {
        let Some(first) = self.index(after.next()).filter(|_| self.is_window) else { return };
        for (index, version) in (first..self.len).zip(versions) {
            let Some((part, within)) = self.locate(index) else { return };
            let SegmentLocation::Here(segment) = &mut self.parts[part].place else { continue };
            let entry = &mut Rc::make_mut(segment).entries[within];
            entry.version = version_bits(version);
            self.subjects.set_count(entry.subject, version);
        }
    }

    /// Adds a stream without events to a window, and returns its code.
    pub(crate) fn add_stream(&mut self, name: &str, version: u64) -> u32 {
        let code = self.subjects.add(name, 0);
        self.subjects.set_count(code, version);
        self.latest.cover(code as usize + 1);
        code
    }

    /// Returns the memory of the sources, in bytes. They stay when events are forgotten.
    pub(crate) fn sources_memory(&self) -> usize {
        let each = size_of::<u64>() + size_of::<Option<u64>>();
        self.sources.memory() + self.sources.len() * each
    }

    /// Returns the memory that forgetting all events would free, in bytes.
    pub(crate) fn window_memory(&self) -> usize {
        self.memory() - [&self.types, &self.sources].map(NameTable::memory).iter().sum::<usize>()
    }

    pub(crate) const fn subjects(&self) -> &NameTable {
        &self.subjects
    }

    pub(crate) fn take_storage(&mut self) -> Option<ColdStorage> {
        self.storage.take()
    }

    pub(crate) fn image(&self) -> LogImage {
        let shape = |(kind, shape): (usize, &super::Shape)| {
            let names = (self.type_name(shape.event_type), self.source_name(shape.source));
            (kind, [names.0.to_string(), names.1.to_string(), shape.example()])
        };
        let shapeless = self.types().zip(self.shapeless_types(self.len));
        let marks = shapeless.filter(|(_, is_marked)| *is_marked).map(|((name, _), _)| {
            (self.shapes.kinds().count(), [name.to_string(), String::new(), "null".to_string()])
        });
        LogImage {
            head: self.head(),
            epoch: self.epoch(),
            time: self.chronology.last,
            types: self.types().map(|(name, count)| (name.to_string(), count)).collect(),
            kinds: self
                .shapes
                .kinds()
                .map(|(paths, input)| (paths.clone(), input.into()))
                .collect(),
            shapes: self.shapes.iter().map(shape).chain(marks).collect(),
        }
    }

    /// Creates a window without events. The examples of the image must be JSON.
    pub(crate) fn of_image(image: &LogImage, seen: Seen) -> Self {
        let mut log = Self::resumed(image.head, image.epoch, seen, [], []);
        (log.is_window, log.chronology.last) = (true, image.time);
        for (name, count) in &image.types {
            log.types.add(name, *count);
        }
        let kinds: Vec<_> =
            image.kinds.iter().map(|(paths, input)| log.shapes.kind(paths, input)).collect();
        for (kind, [event_type, source, example]) in &image.shapes {
            let code = log.types.add(event_type, 0);
            if let Some(kind) = kinds.get(*kind) {
                let names = ((code, &**event_type), (log.source(source), &**source));
                log.shapes.learn_example(*kind, example, names);
            } else {
                log.forgot_shapeless.resize(log.types.len(), false);
                log.forgot_shapeless[code as usize] = true;
            }
        }
        log
    }
}
