//! The log of a node: the accepted events in order, in storage that survives a restart.
//!
//! A node uses any storage that implements [`EventLog`] and [`LogReader`]. [`SqliteLog`] is the one
//! on disk, and also holds a cluster node's copy of the shared log. One writer appends [`Draft`]s
//! in batches, and any number of readers beside it get them back as [`Record`]s.
//!
//! Beside events, a log stores its terms, each with an epoch and a lineage, and the receipts of
//! commands by idempotency key ([`IdempotencyRecord`]). An encrypted log has a secret for each
//! stream, and erases a stream by destroying that secret. The events keep their positions, types
//! and times.
//!
//! # Invariants
//!
//! - The events and receipts of a batch are written together or not at all, and are durable when
//!   the append returns. So a repeated command finds its receipt whenever its events exist. A
//!   cluster node's copy relies on the shared log for durability.
//! - Modules and the outcomes of reactions are metadata records (`log/metadata.rs`): named texts
//!   that are stored like receipts. They are not events of a reserved stream, because the first
//!   release's client would fold those under `on."*"`, and every follower of the log would download
//!   each module.
//! - A duplicated log folder gets no secrets of its own, because the erasures of the original would
//!   not reach them. The duplicate is refused erasures instead, since an erasure that destroys no
//!   secret must not be reported as done.

mod borrowing_reader;
mod erasable;
mod error;
mod folder_permissions;
mod last_insert;
mod memory;
#[doc(hidden)]
pub mod metadata;
#[doc(hidden)]
pub mod program;
mod readers;
mod sqlite;
#[doc(hidden)]
pub mod transaction;

use std::fmt;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use everview_cluster::Lineage;
use everview_core::{Epoch, EventParser, NewEvent, Position, RefuseReason, Timestamp};
use everview_sync::wire::AUDIT_STREAM;

pub use error::LogError;
// For the implementations of `EventLog`.
use error::UNDECRYPTABLE;
#[doc(hidden)]
pub use everview_cluster::{History, Term};
pub(crate) use folder_permissions::close_to_others;
pub(crate) use last_insert::{is_insert, last_insert, table_of};
pub use memory::MemoryLog;
pub use metadata::TimeBeforeCut;
pub(crate) use readers::{BlockingReader, ReaderPool};
#[doc(hidden)]
pub use sqlite::DefinitionsMismatch;
#[doc(hidden)]
pub use sqlite::DroppedStream;
#[doc(hidden)]
pub use sqlite::FileLocations;
#[doc(hidden)]
pub use sqlite::ImportOutcome;
#[doc(hidden)]
pub use sqlite::MovedEvent;
#[doc(hidden)]
pub use sqlite::MovedReceipt;
#[doc(hidden)]
pub use sqlite::MovedRows;
#[doc(hidden)]
pub use sqlite::RestorePoint;
#[doc(hidden)]
pub use sqlite::SalvageReport;
#[doc(hidden)]
pub use sqlite::SourceLog;
#[doc(hidden)]
pub use sqlite::Tombstones;
pub(crate) use sqlite::compaction;
#[doc(hidden)]
pub use sqlite::definitions::CHOSEN;
#[doc(hidden)]
pub use sqlite::definitions::REPLACED;
#[doc(hidden)]
pub use sqlite::definitions::StoredDefinitions;
pub(crate) use sqlite::definitions::{LAST_READ, PROPOSED};
#[doc(hidden)]
pub use sqlite::restore;
pub(crate) use sqlite::{BatchRows, ERASED_SECRET, ErasedStreams, SLOT_BYTES};
pub use sqlite::{LogKeys, RestoreOptions, Restored, SqliteLog};

/// The folder in a data folder that has the copy of the shared log.
#[doc(hidden)]
pub const COPY: &str = "copy";

/// The file in that folder with the secrets of the subjects.
#[doc(hidden)]
pub const SECRETS: &str = "subjects";

/// The maximum size of the JSON that is read at once, in bytes. Only a single event may have more.
const PAGE_BYTES: usize = 8 << 20;

/// The source of the events that a node makes itself.
pub(crate) const OWN_SOURCE: &str = "$everview";

/// The type of the event that keeps one whose id or key the other region had accepted earlier.
pub(crate) const SUPERSEDED_TYPE: &str = "everview.Superseded";

/// The beginning of the name that an erased stream gets. A number follows.
pub(crate) const ERASED_STREAM: &str = "$erased-";

/// Returns the name of an erased stream whose secret was in this slot.
pub(crate) fn erased_name(slot: u32) -> String {
    format!("{ERASED_STREAM}{slot}")
}

/// Returns the JSON that stands for an event of an erased subject. Its id and source go too, since
/// they often contain the subject.
pub(crate) fn erased_json(
    position: u64,
    slot: u32,
    event_type: &str,
    time: Option<Timestamp>,
) -> String {
    let event = NewEvent {
        id: format!("erased/{position}"),
        source: OWN_SOURCE.into(),
        event_type: event_type.into(),
        subject: erased_name(slot),
        time,
        data: "null".into(),
        attributes: Vec::new(),
    };
    event.to_json()
}

/// An erased stream.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Erasure {
    /// The number of its events.
    pub events: u64,
    /// The name that its events have from now on.
    pub stream: String,
}

/// The two histories that followers are sent.
#[derive(Debug, Clone, Default)]
pub(crate) struct FollowerHistories {
    /// An erasure changes all its lineages, so followers read the log again.
    pub(crate) of_log: History,
    /// An erasure leaves it alone, since an erased stream only leaves a slice.
    pub(crate) of_slices: History,
}

impl FollowerHistories {
    pub(crate) fn of(log: &dyn EventLog) -> Self {
        Self { of_log: log.history().clone(), of_slices: log.stored_history().clone() }
    }
}

/// An event to append.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Draft {
    /// The event.
    pub event: NewEvent,
    /// The event as it was received: a `CloudEvent` as one line of JSON. It may have attributes
    /// that `event` has not.
    pub json: String,
    /// Its number in its stream, from 1.
    pub version: u64,
}

/// An event in a log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// Its position.
    pub position: Position,
    /// The epoch in which it was accepted.
    pub epoch: Epoch,
    /// Its number in its stream, from 1.
    pub version: u64,
    /// The event as it was received: a `CloudEvent` as one line of JSON.
    pub json: String,
}

impl Record {
    /// Parses the event, without the attributes that only its JSON has.
    ///
    /// # Errors
    ///
    /// When the JSON is not a `CloudEvent`. A log accepts no such events.
    pub fn event(&self) -> Result<NewEvent, RefuseReason> {
        EventParser::default().parse(&self.json)
    }

    /// Parses the event of a log. One that cannot be parsed is damage.
    pub(crate) fn stored_event(&self) -> Result<NewEvent, LogError> {
        self.event().map_err(|error| LogError::Damaged {
            position: self.position,
            detail: error.to_string(),
        })
    }
}

/// The stored receipt for a command. A repeated command gets it again, also if it caused no event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IdempotencyRecord {
    /// The idempotency key of the command.
    pub key: String,
    /// The receipt in the writer's own format.
    pub answer: String,
}

/// A log that one writer appends to.
pub trait EventLog: Send + fmt::Debug {
    /// Returns the terms of the log.
    fn history(&self) -> &History;

    /// Returns the terms with the lineages that they had before any erasure.
    fn stored_history(&self) -> &History {
        self.history()
    }

    /// Returns the position of the last event.
    fn head(&self) -> Position;

    /// Begins a term with a new epoch and a new lineage. From then on, no event of an earlier term
    /// is appended. A term without events is dropped when the next one begins.
    ///
    /// # Errors
    ///
    /// When the term cannot be written.
    fn lead(&mut self) -> Result<Term, LogError>;

    /// Appends events after the head in the current term, and stores receipts. Either all of it is
    /// written or nothing. When this returns, it is on disk.
    ///
    /// # Errors
    ///
    /// When nothing was written.
    fn append(&mut self, events: &[Draft], receipts: &[IdempotencyRecord]) -> Result<(), LogError>;

    /// Checks whether events can be appended, by writing something and removing it again.
    ///
    /// # Errors
    ///
    /// Why no event can be appended.
    fn can_append(&mut self) -> Result<(), LogError>;

    /// Returns the number of events in a stream.
    ///
    /// # Errors
    ///
    /// When the log cannot be read, or the stream is erased.
    fn version(&mut self, stream: &str) -> Result<u64, LogError>;

    /// Returns the number that an erasure would put into the name of a stream, as in `$erased-17`, or
    /// none if there is no such stream. With a wrong number, reads wait during the erasure.
    ///
    /// # Errors
    ///
    /// When the log is not encrypted, or the stream is erased already.
    fn erased_number(&mut self, stream: &str) -> Result<Option<u32>, LogError> {
        Ok((0 < self.version(stream)?).then_some(u32::MAX))
    }

    /// Destroys the key of a stream, and gives the log another history. The events keep only their
    /// positions, types and times. Returns none if there is no such stream.
    ///
    /// # Errors
    ///
    /// When the log is not encrypted, the stream is erased already, or its key cannot be destroyed.
    fn erase(&mut self, _stream: &str) -> Result<Option<Erasure>, LogError> {
        Err(LogError::NotEncrypted)
    }

    /// Erases several streams as [`EventLog::erase`] does, and returns a result for each: none if
    /// there is no such stream. [`SqliteLog`] erases all or nothing, also across a crash.
    ///
    /// # Errors
    ///
    /// As those of [`EventLog::erase`].
    fn erase_all(&mut self, streams: &[String]) -> Result<Vec<Option<Erasure>>, LogError> {
        streams.iter().map(|stream| self.erase(stream)).collect()
    }

    /// Returns the position of the event with this source and id.
    ///
    /// # Errors
    ///
    /// When the log cannot be read.
    fn find(&mut self, source: &str, id: &str) -> Result<Option<Position>, LogError>;

    /// Returns the stored receipt for an idempotency key.
    ///
    /// # Errors
    ///
    /// When the log cannot be read.
    fn answer(&mut self, key: &str) -> Result<Option<String>, LogError>;

    /// Returns a metadata record with a text that goes with the erasure of any of these streams, or
    /// of the stream of an event. Names that are no streams are ignored.
    #[doc(hidden)]
    fn seal_erasable(
        &mut self,
        text: &str,
        _streams: &[String],
        _cause: Position,
    ) -> Result<String, LogError> {
        erasable::seal(text, &[], &erasable::ErasableKey::Plain)
    }

    /// Returns the text of such a record, unless it is erased.
    #[doc(hidden)]
    fn open_erasable(&mut self, record: &str) -> Result<Option<String>, LogError> {
        Ok(erasable::ErasableRecord::parse(record)
            .and_then(|it| it.open(&erasable::ErasableKey::Plain)))
    }

    /// Returns the positions at which another event is read than was appended, in the order of their
    /// replacement and without the first `known` ones.
    #[doc(hidden)]
    fn replaced_events(&self, _known: usize) -> Vec<Position> {
        Vec::new()
    }

    /// Returns the log itself if it is one that a node can compact.
    #[doc(hidden)]
    fn as_sqlite(&mut self) -> Option<&mut SqliteLog> {
        None
    }

    /// Returns a reader for another thread.
    ///
    /// # Errors
    ///
    /// When the log cannot be opened again.
    fn reader(&self) -> Result<Box<dyn LogReader>, LogError>;
}

/// Reads a log while its writer appends to it.
pub trait LogReader: Send + fmt::Debug {
    /// Returns the events after a position in order, and nothing at the head. There are at most
    /// `most` events with 8 MiB of JSON together, but at least one.
    ///
    /// # Errors
    ///
    /// When an event is damaged or the log cannot be read.
    fn read(&mut self, after: Position, most: usize) -> Result<Vec<Record>, LogError>;

    /// Returns the events of a stream after a position, with the same limits.
    ///
    /// # Errors
    ///
    /// As those of [`LogReader::read`].
    fn stream(
        &mut self,
        stream: &str,
        after: Position,
        most: usize,
    ) -> Result<Vec<Record>, LogError>;

    /// Returns the events at ascending positions up to the head, or the first ones that have `bytes` of
    /// JSON together.
    ///
    /// # Errors
    ///
    /// As those of [`LogReader::read`].
    #[doc(hidden)]
    fn at(&mut self, positions: &[Position], bytes: usize) -> Result<Vec<Record>, LogError> {
        read_runs(
            positions,
            bytes,
            |record: &Record| record.json.len(),
            |after, most| self.read(after, most),
        )
    }

    /// Returns the events of a stream after a version, however many they are.
    ///
    /// # Errors
    ///
    /// As those of [`LogReader::read`].
    fn stream_after(&mut self, stream: &str, version: u64) -> Result<Vec<Record>, LogError> {
        let mut records = whole_stream(self, stream)?;
        records.retain(|record| version < record.version);
        Ok(records)
    }

    /// Returns the last event of a stream.
    ///
    /// # Errors
    ///
    /// As those of [`LogReader::read`].
    fn last_of_stream(&mut self, stream: &str) -> Result<Option<Record>, LogError> {
        Ok(whole_stream(self, stream)?.pop())
    }

    /// Returns the positions of a stream's events after the first position, up to the second.
    ///
    /// # Errors
    ///
    /// As those of [`LogReader::read`].
    fn positions(
        &mut self,
        stream: &str,
        (mut after, until): (Position, Position),
    ) -> Result<Vec<Position>, LogError> {
        let mut positions = Vec::new();
        while after < until {
            let records = self.stream(stream, after, 1_000)?;
            after = records.last().map_or(until, |record| record.position);
            positions.extend(records.iter().map(|it| it.position).filter(|it| *it <= until));
        }
        Ok(positions)
    }

    /// Checks the whole log. Damage makes the log read-only.
    ///
    /// # Errors
    ///
    /// The first damage, or why the log cannot be read.
    fn verify(&mut self) -> Result<(), LogError>;

    /// Copies the current state of the log to a new file, while events are appended.
    ///
    /// # Errors
    ///
    /// When the file exists or cannot be written, or when the log is damaged.
    fn back_up(&mut self, file: &Path) -> Result<(), LogError>;
}

/// Reads as [`LogReader::at`] does, with one call of `read` for each run of neighbours.
fn read_runs<E>(
    positions: &[Position],
    mut bytes: usize,
    size: impl Fn(&E) -> usize,
    mut read: impl FnMut(Position, usize) -> Result<Vec<E>, LogError>,
) -> Result<Vec<E>, LogError> {
    let mut events = Vec::new();
    while let Some(run) = positions[events.len()..].chunk_by(|one, next| one.next() == *next).next()
    {
        let found = read(run[0].previous(), run.len())?;
        if found.is_empty() {
            return Err(LogError::Other(format!("there is no event {}", run[0]).into()));
        }
        for event in found.into_iter().take(run.len()) {
            bytes = bytes.saturating_sub(size(&event));
            events.push(event);
            if bytes == 0 {
                return Ok(events);
            }
        }
    }
    Ok(events)
}

fn whole_stream(log: &mut (impl LogReader + ?Sized), name: &str) -> Result<Vec<Record>, LogError> {
    let mut records: Vec<Record> = Vec::new();
    loop {
        let after = records.last().map_or(Position::START, |record| record.position);
        let page = log.stream(name, after, 1_000)?;
        if page.is_empty() {
            return Ok(records);
        }
        records.extend(page);
    }
}

/// Returns an epoch above that of any log, which grows by one with each start: the seconds since 1970.
#[doc(hidden)]
pub fn epoch_of_clock() -> Epoch {
    Epoch::new(SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_secs()))
}

/// Creates a term with a new lineage and the next epoch, which begins after `head`.
#[doc(hidden)]
pub fn new_term(latest: Epoch, head: Position) -> Result<Term, LogError> {
    let mut lineage = [0; 16];
    getrandom::fill(&mut lineage).map_err(|error| LogError::Other(error.into()))?;
    Ok(Term {
        lineage: Lineage::new(u128::from_le_bytes(lineage)),
        epoch: Epoch::new(latest.get().saturating_add(1)),
        first: head.next(),
    })
}

/// Returns true for the streams and the source that only a node itself writes.
pub(crate) fn is_reserved(name: &str) -> bool {
    [AUDIT_STREAM, OWN_SOURCE, everview_core::rows::ROW_STREAM].contains(&name)
        || name.starts_with(ERASED_STREAM)
}
