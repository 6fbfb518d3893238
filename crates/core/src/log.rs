//! The event log: events in the order in which they were accepted.
//!
//! A log keeps each record byte for byte, but not as text. The [`automaton`] learns the text between the values,
//! and a [`block`] stores only the values, at offsets where views read them. A [`Segment`] is a block with the
//! numbers that this log has for its types and streams.
//!
//! ```text
//! bytes ─► ingest ─────────────────────► block ─► views
//!            └─► the parser ─► append ─┘   └────► stored events, spill files
//! ```
//!
//! Most records take the upper way, in one pass. The parser of `input` gets the others: a record
//! with unfamiliar text between its values, which the automaton then learns, and anything that has
//! to be refused or noted.
//!
//! The [`Log`] gives each accepted event its position, and its version within its stream. It also
//! stores the receipts of recent commands. To bound its memory, old segments are either spilled to
//! a file (`segment_list`) or, if the host has the events elsewhere, dropped (`eviction`).
//!
//! Invariants:
//!
//! - Positions have no gaps, and epochs never decrease along the log. This fences a deposed leader.
//! - An event with the source and id of a recent one is not added again (`deduplication`), so a
//!   sender may retry.
//! - Segments are copy-on-write, and do not depend on the number of events before them. So a fork
//!   shares them with its origin, even after earlier events were edited (`reorder`).
//! - Events that are read back from Everview's binary format are untrusted. They are checked
//!   completely before use (`stored`), so the readers of a block need no checks.

mod append;
mod automaton;
mod before_snapshot;
mod block;
mod chronology;
mod command_keys;
mod dedup_window;
mod deduplication;
pub(crate) mod event;
mod eviction;
mod fields;
mod ingest;
mod kinds;
mod line_matcher;
pub(crate) mod message;
mod names;
mod read;
pub(crate) mod receipt;
mod receipts;
mod reorder;
pub mod rows;
mod segment;
mod segment_list;
mod shapes;
mod stored;
mod stream_index;
mod time_search;
mod transfer;

use alloc::borrow::Cow;
use alloc::rc::Rc;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::num::NonZeroU32;
use core::ops::Range;

use crate::collections::paged::PagedList;
use crate::encoding::json::JsonError;
use crate::spill::{ColdError, ColdStorage};
use crate::{Epoch, Event, Position, Timestamp};
pub(crate) use append::GeneratedId;
pub(crate) use automaton::{EdgeId, FieldAutomaton};
#[cfg(feature = "serde")]
pub(crate) use block::text;
use block::{BlockWriter, EventLayout};
pub(crate) use block::{EventBlock, FieldValue, PackedValue, TextLookupCache, json};
pub use chronology::OutOfOrder;
use chronology::TimeOrderCheck;
pub use command_keys::KEY_ATTRIBUTE;
pub(crate) use dedup_window::{DedupWindow, EventKey};
pub(crate) use eviction::LogSummary;
use fields::ExampleRecord;
pub(crate) use fields::FieldSearch;
use ingest::StagingBuffer;
pub(crate) use ingest::{IngestOutcome, RecordEnd, RecordOrigin};
use kinds::RecordKinds;
pub(crate) use kinds::{EnvelopePaths, EnvelopeRole, KindCode, OtherInputs, input_with};
pub use line_matcher::LineMatcher;
pub(crate) use line_matcher::{MatchedLines, NextLine};
pub(crate) use names::NameTable;
pub(crate) use read::EventText;
use receipt::ReceiptCache;
pub(crate) use reorder::EventRun;
pub(crate) use segment::Segment;
use segment::StreamEntry;
use segment_list::LogPart;
pub use stored::{StoredBlock, StoredError};
use stream_index::LazyIndexes;
pub use stream_index::StreamMark;
use time_search::TimeBlocks;
pub use time_search::{AtTime, Disorder};
pub use transfer::Stretch;
pub(crate) use transfer::{LogRemains, TransferProgress};

/// The beginning of the name that a node gives an erased stream.
pub(crate) const ERASED_STREAM: &str = "$erased-";

/// An append-only log in memory.
///
/// It refuses an event that it already has ([`AppendError::Duplicate`]), by source and id among the
/// last [`DUPLICATE_WINDOW`](crate::DUPLICATE_WINDOW) events. It also refuses events of a leader that was deposed
/// ([`AppendError::Fenced`]).
///
/// ```
/// use everview::engine::{Epoch, Log};
/// use everview::{NewEvent, Position};
///
/// let mut log = Log::new();
/// let event = NewEvent {
///     id: "1".into(),
///     source: "/shop".into(),
///     event_type: "OrderPlaced".into(),
///     subject: "order-1".into(),
///     time: None,
///     data: r#"{"total":1299}"#.into(),
///     attributes: Vec::new(),
/// };
/// assert_eq!(log.append(Epoch::new(1), &event)?, Position::new(1));
/// assert!(log.append(Epoch::new(1), &event).is_err(), "it is there already");
/// assert_eq!(log.get(Position::new(1)).unwrap().version, 1);
/// # Ok::<(), everview_core::AppendError>(())
/// ```
#[derive(Debug, Clone, Default)]
pub struct Log {
    /// Shared by all copies of this log, and by no other log.
    origin: Rc<LogIdentity>,
    /// The position before the first event kept. A restored log begins after its snapshot.
    base: Position,
    /// True if the log has evicted the streams of the events before `base`.
    is_window: bool,
    /// Examples of the evicted events.
    forgotten: Vec<ExampleRecord>,
    /// True for the code of each type that has an evicted event without an example.
    forgot_unknown: Vec<bool>,
    /// The events before `base`, if the snapshot had them.
    earlier: Option<Rc<Self>>,
    /// The epoch at `base`.
    base_epoch: Epoch,
    /// The later epochs, each with the index of its first event.
    epochs: Vec<(usize, Epoch)>,
    parts: Vec<LogPart>,
    /// The storage to which segments are spilled.
    storage: Option<ColdStorage>,
    /// The number of events in all segments.
    len: usize,
    /// Copies of the log share it until one of them learns an edge.
    automaton: Arc<FieldAutomaton>,
    kinds: RecordKinds,
    /// The caches for the last segment.
    writer: BlockWriter,
    staging: StagingBuffer,
    types: NameTable,
    subjects: NameTable,
    sources: NameTable,
    /// The last event of each stream.
    latest: PagedList<Option<EventIndex>>,
    /// The last sequence number of each source.
    sequences: Vec<Option<u64>>,
    /// The events that have a sequence number: the index, the source and the previous number of the
    /// source.
    sequenced: Vec<(usize, u32, Option<u64>)>,
    /// The hashes of the latest events in the log, and the keys of those before `base`.
    dedup: DedupWindow<u64>,
    dedup_before_base: DedupWindow,
    /// The seed for the event keys of each source.
    seeds: Vec<u64>,
    chronology: TimeOrderCheck,
    time_blocks: TimeBlocks,
    /// The receipts of the latest commands.
    receipts: Rc<ReceiptCache>,
    indexes: LazyIndexes,
    /// The events that a later release of the application has written, and that no view may read.
    pub(crate) later_events: Vec<Position>,
}

/// Returns the smallest sequence number that may follow another.
const fn sequence_after(last: u64) -> u64 {
    last.saturating_add(1)
}

/// Identifies the copies of one log.
#[derive(Debug, Default)]
struct LogIdentity;

/// The index of a kept event plus 1. Counting from 1 makes the `Option` as small as the number.
type EventIndex = NonZeroU32;

/// The maximum number of events that a log can keep, because indexes have 32 bits.
const MAX_EVENTS: usize = u32::MAX as usize - 1;

/// Returns the number of the last of `len` events.
#[inline]
fn index_of(len: usize) -> EventIndex {
    let number = u32::try_from(len).unwrap_or(u32::MAX);
    EventIndex::new(number).unwrap_or(EventIndex::MIN)
}

/// Returns the part of an event's version that is stored.
#[expect(clippy::cast_possible_truncation, reason = "the upper bits follow from the last event's")]
const fn version_bits(version: u64) -> u32 {
    version as u32
}

/// The parts of a record, borrowed from its text.
#[derive(Debug, Clone)]
pub(crate) struct ParsedRecord<'a> {
    pub(crate) id: Cow<'a, str>,
    pub(crate) source: Cow<'a, str>,
    pub(crate) event_type: Cow<'a, str>,
    pub(crate) subject: Cow<'a, str>,
    pub(crate) time: Option<Timestamp>,
    pub(crate) sequence: Option<u64>,
    pub(crate) raw: &'a str,
    /// The range of the data in `raw`. It is empty if there is none.
    pub(crate) data: Range<usize>,
}

/// A gap in the sequence numbers of a source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Gap {
    /// The position of the event after the gap.
    pub position: Position,
    /// The source of the event.
    pub source: String,
    /// The next number that the source should have used.
    pub expected: u64,
    /// The number that the event has.
    pub found: u64,
}

/// An event was not accepted. The log is unchanged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum AppendError {
    /// The event comes from a leader that was deposed.
    #[error("expected an event of {expected} or later, found one of {found}: fenced")]
    Fenced {
        /// The epoch of the log.
        expected: Epoch,
        /// The epoch of the event.
        found: Epoch,
    },
    /// The log already has an event with this source and id.
    #[error("the event `{id}` of `{source_name}` is there already")]
    Duplicate {
        /// The source of the event.
        source_name: String,
        /// The id of the event.
        id: String,
    },
    /// The log has a different event with the same source and id.
    #[error(
        "the event at {position} also has the source `{source_name}` and the id `{id}`, but other \
         content: give every event an id of its own"
    )]
    OtherEvent {
        /// The source of both.
        source_name: String,
        /// The id of both.
        id: String,
        /// The position of the event that the log has.
        position: Position,
    },
    /// The sequence number is lower than the previous one of the source.
    #[error("expected sequence {expected} or later from `{source_name}`, found {found}")]
    SequenceBack {
        /// The source.
        source_name: String,
        /// The next number of the source.
        expected: u64,
        /// The number of the event.
        found: u64,
    },
    /// The log is full. An engine that is restored from a snapshot of its views
    /// ([`crate::Engine::snapshot`]) can accept further events.
    #[error("the log is full: it keeps {limit} events at most, and goes on from a snapshot")]
    Full {
        /// The maximum number of events that a log can keep.
        limit: u64,
    },
    /// The data is not JSON.
    #[error("the data of the event `{id}` is not JSON: {error}")]
    InvalidData {
        /// The id of the event.
        id: String,
        /// The error in the data.
        error: JsonError,
    },
    /// A part of the log cannot be read back, so nothing can be added.
    #[error(transparent)]
    Cold(#[from] ColdError),
}

impl Log {
    /// Creates an empty log.
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates an empty log that recognises repeated events among the latest `window` ones.
    pub(crate) fn with_window(window: usize) -> Self {
        Self {
            dedup: DedupWindow::new(window),
            dedup_before_base: DedupWindow::new(window),
            ..Self::default()
        }
    }

    /// Creates a log that continues after the events of a snapshot, which it does not hold.
    pub(crate) fn resumed(
        base: Position,
        epoch: Epoch,
        dedup: DedupWindow,
        streams: impl IntoIterator<Item = (String, u64)>,
        sequences: impl IntoIterator<Item = (String, Option<u64>)>,
    ) -> Self {
        let empty = Self::with_window(dedup.window());
        let mut log = Self { base, base_epoch: epoch, dedup_before_base: dedup, ..empty };
        for (subject, version) in streams {
            log.subjects.add(&subject, version);
            log.latest.push(None);
        }
        for (source, sequence) in sequences {
            let code = log.source(&source);
            log.sequences[code as usize] = sequence;
        }
        log
    }

    /// Returns the position before the first event kept. It is [`Position::START`] unless the
    /// engine was restored from a snapshot.
    pub const fn base(&self) -> Position {
        self.base
    }

    /// Returns the position of the last event.
    pub fn head(&self) -> Position {
        Position::new(self.base.get() + self.len as u64)
    }

    /// Returns the epoch of the last event. Events of earlier epochs are refused.
    pub fn epoch(&self) -> Epoch {
        self.epochs.last().map_or(self.base_epoch, |(_, epoch)| *epoch)
    }

    fn epoch_of(&self, index: usize) -> Epoch {
        let later = self.epochs.partition_point(|(first, _)| *first <= index);
        later.checked_sub(1).map_or(self.base_epoch, |at| self.epochs[at].1)
    }

    /// Returns the epoch of the event at a position. Where no event is kept, returns the epoch
    /// before the first one kept.
    pub fn epoch_at(&self, position: Position) -> Epoch {
        self.index(position).map_or(self.base_epoch, |index| self.epoch_of(index))
    }

    /// Returns the version that the event at a position gave its stream.
    pub(crate) fn version_at(&self, position: Position) -> u64 {
        let entry = self.index(position).and_then(|index| self.entry(index));
        entry.map_or(0, |entry| self.version_of(entry))
    }

    /// Returns the version that an event gave its stream. Only 32 bits of it are stored. The rest
    /// follows from the length of the stream, because the log itself holds fewer than 2^32 events.
    fn version_of(&self, entry: StreamEntry) -> u64 {
        let count = self.subjects.count(entry.subject);
        count - u64::from(version_bits(count).wrapping_sub(entry.version))
    }

    fn index(&self, position: Position) -> Option<usize> {
        let index = usize::try_from(position.get().checked_sub(self.base.get() + 1)?).ok()?;
        (index < self.len).then_some(index)
    }

    fn entry(&self, index: usize) -> Option<StreamEntry> {
        let (segment, within) = self.segment_at(index)?;
        segment.entries.get(within).copied()
    }

    /// Returns the events after `position`, in order.
    pub fn after(&self, position: Position) -> impl Iterator<Item = Event<'_>> {
        let first = position.max(self.base).get() + 1;
        (first..=self.head().get()).filter_map(|number| self.get(Position::new(number)))
    }

    /// Returns the events of a stream that are kept, in order. They include those before
    /// [`Log::base`] if the snapshot had them. The time depends on the length of the stream, not of
    /// the log.
    pub fn stream(&self, subject: &str) -> impl Iterator<Item = Event<'_>> {
        let earlier = self.earlier.iter().flat_map(|earlier| earlier.own_stream(subject));
        earlier.chain(self.own_stream(subject))
    }

    /// Returns the events of a stream after [`Log::base`].
    fn own_stream(&self, subject: &str) -> impl Iterator<Item = Event<'_>> + use<'_> {
        let positions: Vec<Position> = self.stream_positions(subject).collect();
        positions.into_iter().rev().filter_map(|position| self.get(position))
    }

    /// Returns the positions of the events of a stream after [`Log::base`], the latest first. This
    /// reads no event, and looks at no other stream.
    pub fn stream_positions(&self, subject: &str) -> impl Iterator<Item = Position> + use<'_> {
        let latest = self.subjects.code(subject).and_then(|code| self.latest[code as usize]);
        let previous = |index: &EventIndex| self.entry(index.get() as usize - 1)?.previous(*index);
        let base = self.base.get();
        core::iter::successors(latest, previous)
            .map(move |index| Position::new(base + u64::from(index.get())))
    }

    /// Returns the number of events of a stream.
    pub fn version(&self, subject: &str) -> u64 {
        self.subjects.code(subject).map_or(0, |code| self.subjects.count(code))
    }

    pub(crate) fn type_name(&self, code: u32) -> &str {
        self.types.name(code)
    }

    pub(crate) fn source_name(&self, code: u32) -> &str {
        self.sources.name(code)
    }

    pub(crate) fn subject_name(&self, code: u32) -> &str {
        self.subjects.name(code)
    }

    /// Returns the event types with their numbers of events, in the order of their first
    /// appearance.
    pub fn types(&self) -> impl Iterator<Item = (&str, u64)> {
        self.types.iter()
    }

    /// Returns the index in [`Log::types`] of a type that an event has.
    pub(crate) fn type_index(&self, name: &str) -> Option<usize> {
        self.types.code(name).filter(|code| 0 < self.types.count(*code)).map(|code| code as usize)
    }

    /// Returns the streams with their numbers of events, in the order of their first appearance.
    pub fn streams(&self) -> impl Iterator<Item = (&str, u64)> {
        self.subjects.iter()
    }

    /// Returns the number of streams that have events. [`Log::streams`] also has those that a rewind has emptied.
    #[doc(hidden)]
    pub fn stream_count(&self) -> usize {
        self.subjects.used()
    }

    /// Returns the index in [`Log::types`] of the type of the event at `position`.
    pub fn type_code(&self, position: Position) -> Option<u32> {
        let (segment, index) = self.segment_of(position)?;
        (index < segment.len()).then(|| segment.type_code(index))
    }

    /// Returns the index in [`Log::streams`] of the stream of the event at `position`.
    pub fn stream_code(&self, position: Position) -> Option<u32> {
        Some(self.entry(self.index(position)?)?.subject)
    }

    /// Removes all events after `last`, and their epochs: new events may then be of an earlier
    /// epoch than the removed ones. If the part to remove cannot be read back, nothing is removed.
    pub fn truncate(&mut self, last: Position) {
        let kept = last.get().saturating_sub(self.base.get());
        let kept = usize::try_from(kept).unwrap_or(self.len);
        let Some((cut, _)) = self.locate(kept).filter(|_| kept < self.len) else { return };
        if self.bring_back(cut).is_err() {
            return;
        }
        self.forget_receipts(last);
        self.later_events.retain(|position| *position <= last);
        while self.len > kept {
            let Some(event_type) = self.type_code(self.head()) else { break };
            let Some(entry) = self.entry(self.len - 1) else { break };
            let previous = entry.previous(index_of(self.len));
            let position = self.head();
            self.indexes.0.get_mut().remove_last(entry.subject, position);
            self.len -= 1;
            self.types.remove_one(event_type);
            self.subjects.remove_one(entry.subject);
            self.latest[entry.subject as usize] = previous;
            self.dedup.remove_last();
        }
        self.cut_segments(self.len);
        self.time_blocks.truncate(self.len);
        self.indexes.0.get_mut().keys.truncate(self.len);
        let kept = kept.max(self.len);
        while let Some((_, source, before)) = self.sequenced.pop_if(|(index, ..)| *index >= kept) {
            self.sequences[source as usize] = before;
        }
        self.epochs.truncate(self.epochs.partition_point(|(first, _)| *first < kept));
    }

    /// Returns the bytes of memory in use, without the keys of repeated events.
    pub(crate) fn memory(&self) -> usize {
        let names = [&self.types, &self.subjects, &self.sources].map(NameTable::memory);
        self.earlier.as_ref().map_or(0, |earlier| earlier.memory())
            + self.parts.iter().map(|part| part.place.memory()).sum::<usize>()
            + self.parts.capacity() * size_of::<LogPart>()
            + names.iter().sum::<usize>()
            + self.latest.memory()
            + self.writer.memory()
            + self.sequenced.capacity() * size_of::<(usize, u32, Option<u64>)>()
    }

    pub(crate) fn sequences(&self) -> impl Iterator<Item = (&str, Option<u64>)> {
        self.sources.iter().zip(&self.sequences).map(|((name, _), sequence)| (name, *sequence))
    }
}

#[cfg(test)]
mod tests;
