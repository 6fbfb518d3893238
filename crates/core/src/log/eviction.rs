//! Evicts old events from a log whose host has all of them elsewhere. Such a log is a *window*.

use alloc::rc::Rc;
use alloc::string::{String, ToString as _};
use alloc::vec;
use alloc::vec::Vec;
use core::ops::Range;

use super::kinds::split_input;
use super::segment_list::SegmentLocation;
use super::stream_index::LazyIndexes;
use super::time_search::TimeBlocks;
use super::{
    DedupWindow, EnvelopePaths, EnvelopeRole, ExampleRecord, Log, NameTable, index_of, input_with,
    version_bits,
};
use crate::collections::paged::PagedList;
use crate::encoding::json::Json;
use crate::{ColdStorage, Epoch, Position, Timestamp};

/// The summary that remains of a log once all its events are evicted.
#[derive(Debug, Default)]
pub(crate) struct LogSummary {
    pub(crate) head: Position,
    pub(crate) epoch: Epoch,
    /// The time of the last event that has one.
    pub(crate) time: Option<Timestamp>,
    pub(crate) types: Vec<(String, u64)>,
    pub(crate) kinds: Vec<(EnvelopePaths, String)>,
    /// For each example its kind, and its type, its source and its record. They tell which fields and
    /// attributes there have been. A kind beyond `kinds` marks a type that also had events without an example.
    pub(crate) examples: Vec<(usize, [String; 3])>,
}

impl Log {
    /// Returns true if the log has evicted events and the names of their streams. It knows the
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
        (self.forgotten, self.forgot_unknown) = self.examples_before(count);
        self.forget_hashes(count);
        // The streams get other codes.
        self.writer.streams.clear();
        self.base_epoch = self.epoch_at(cut);
        self.epochs.retain(|(first, _)| count <= *first);
        self.epochs.iter_mut().for_each(|(first, _)| *first -= count);
        self.sequenced.retain(|(index, ..)| count <= *index);
        self.sequenced.iter_mut().for_each(|(index, ..)| *index -= count);
        self.parts.retain(|part| count <= part.first);
        self.base = cut;
        self.len -= count;
        self.is_window = true;
        self.earlier = None;
        self.time_blocks = TimeBlocks::default();
        self.indexes = LazyIndexes::default();

        let old = core::mem::take(&mut self.subjects);
        let mut latest = PagedList::default();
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
            let SegmentLocation::InMemory(segment) = &mut part.place else { continue };
            for (number, entry) in (part.first + 1..).zip(&mut Rc::make_mut(segment).entries) {
                entry.subject = renumber(entry.subject);
                *latest.covered(entry.subject as usize) = Some(index_of(number));
            }
        }
        self.latest = latest;
        codes
    }

    /// Gives the events after a position their versions, up to the last one.
    pub(crate) fn set_versions(&mut self, after: Position, versions: impl Iterator<Item = u64>) {
        let Some(first) = self.index(after.next()).filter(|_| self.is_window) else { return };
        for (index, version) in (first..self.len).zip(versions) {
            let Some((part, within)) = self.locate(index) else { return };
            let SegmentLocation::InMemory(segment) = &mut self.parts[part].place else { continue };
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

    /// Returns the memory of the sources, in bytes. They stay when events are evicted.
    pub(crate) fn sources_memory(&self) -> usize {
        let each = size_of::<u64>() + size_of::<Option<u64>>();
        self.sources.memory() + self.sources.len() * each
    }

    /// Returns the memory that evicting all events would free, in bytes.
    pub(crate) fn window_memory(&self) -> usize {
        self.memory() - [&self.types, &self.sources].map(NameTable::memory).iter().sum::<usize>()
    }

    pub(crate) const fn subjects(&self) -> &NameTable {
        &self.subjects
    }

    pub(crate) fn take_storage(&mut self) -> Option<ColdStorage> {
        self.storage.take()
    }

    pub(crate) fn image(&self) -> LogSummary {
        let formats = self.automaton.formats();
        let (examples, unknown) = self.examples_before(self.len);
        let examples = examples.into_iter().map(
            |ExampleRecord { event_type, source, format, record, .. }| {
                (
                    format.map_or(usize::MAX, usize::from),
                    [self.type_name(event_type).into(), source, record],
                )
            },
        );
        let marks = self.types().zip(unknown).filter(|(_, is_unknown)| *is_unknown);
        let marks =
            marks.map(|((name, _), _)| (formats.len(), [name, "", "null"].map(String::from)));
        LogSummary {
            head: self.head(),
            epoch: self.epoch(),
            time: self.chronology.last,
            types: self.types().map(|(name, count)| (name.to_string(), count)).collect(),
            kinds: formats
                .iter()
                .map(|it| (it.paths.clone(), input_with("", it.times).into()))
                .collect(),
            examples: examples.chain(marks).collect(),
        }
    }

    /// Creates a window without events. The examples of the image must be JSON.
    pub(crate) fn of_image(image: &LogSummary, dedup: DedupWindow) -> Self {
        let mut log = Self::resumed(image.head, image.epoch, dedup, [], []);
        log.is_window = true;
        log.chronology.last = image.time;
        for (name, count) in &image.types {
            log.types.add(name, *count);
        }
        for (kind, [event_type, source, record]) in &image.examples {
            let event_type = log.types.add(event_type, 0);
            if let Some((paths, input)) = image.kinds.get(*kind) {
                log.source(source);
                let format = log.format(paths, split_input(input).1);
                let data = range_at(
                    record,
                    paths[EnvelopeRole::Data as usize].as_deref().unwrap_or_default(),
                );
                log.forgotten.push(ExampleRecord {
                    event_type,
                    source: source.clone(),
                    format,
                    record: record.clone(),
                    data,
                });
            } else {
                log.forgot_unknown.resize(log.types.len(), false);
                log.forgot_unknown[event_type as usize] = true;
            }
        }
        log
    }
}

/// Returns the range of the value at a path in a valid record. It is empty if there is no such value.
pub(super) fn range_at(record: &str, path: &[String]) -> Range<usize> {
    let value = Json::from_checked(record).at(path);
    value.map_or(0..0, |value| {
        let start = value.text().as_ptr().addr() - record.as_ptr().addr();
        start..start + value.text().len()
    })
}
