//! Reads a log while its writer appends to it.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use everview_cluster::History;
use everview_core::Position;
use rusqlite::Connection;

use super::encryption::LogKeys;
use super::event::{self, StoredEvent, stream_of};
use super::fingerprint::Fingerprint;
use super::index::RecentEntries;
use super::point_in_time::MetadataSource;
use super::replacements::Replacements;
use super::tombstones::Tombstones;
use super::{backup, copy, file, index, receipts, recovery, terms};
use crate::log::{LogError, LogReader, PAGE_BYTES, Record, read_runs, whole_stream};

/// How many events are read at a time from a whole log.
pub(super) const PAGE: usize = 1_000;

/// The state that the writer shares with its readers.
#[derive(Debug)]
pub(super) struct SharedReadState {
    head: AtomicU64,
    /// The position of the first event that is known to be damaged, or `u64::MAX`.
    damaged: AtomicU64,
    pub(super) recent: RecentEntries,
    pub(super) replacements: Replacements,
    /// The keys of an encrypted log. A backup needs none.
    pub(super) keys: Option<Arc<LogKeys>>,
}

impl SharedReadState {
    /// Creates the state of a log that ends at `head`.
    pub(super) fn new(head: Position, keys: Option<Arc<LogKeys>>) -> Self {
        Self {
            head: AtomicU64::new(head.get()),
            damaged: AtomicU64::new(u64::MAX),
            recent: RecentEntries::default(),
            replacements: Replacements::default(),
            keys,
        }
    }

    /// Resets the state to that of an empty log.
    pub(super) fn clear(&self) {
        self.set_head(Position::START);
        self.damaged.store(u64::MAX, Ordering::Release);
        self.recent.clear();
        self.replacements.clear();
    }

    pub(super) fn metadata<'a>(&'a self, log: &'a Connection) -> MetadataSource<'a> {
        MetadataSource { log, keys: self.keys.as_deref() }
    }

    /// Returns the fingerprint by which this log finds a name.
    pub(super) fn hide(&self, name: Fingerprint) -> Fingerprint {
        self.keys.as_ref().map_or(name, |keys| keys.hide(name))
    }

    /// Returns the stored history as clients see it.
    pub(super) fn shown(&self, history: &History) -> History {
        let keys = self.keys.as_ref();
        self.replacements
            .shown(keys.map_or_else(|| history.clone(), |keys| keys.after_erasures(history)))
    }

    /// Returns the last event that readers may read.
    pub(super) fn head(&self) -> Position {
        Position::new(self.head.load(Ordering::Acquire))
    }

    /// Lets readers read up to `head`.
    pub(super) fn set_head(&self, head: Position) {
        self.head.store(head.get(), Ordering::Release);
    }

    /// Returns the first event that is known to be damaged.
    pub(super) fn damaged(&self) -> Option<Position> {
        let position = self.damaged.load(Ordering::Acquire);
        (position != u64::MAX).then(|| Position::new(position))
    }

    /// Records that an event is damaged.
    pub(super) fn note_damage(&self, position: Position) {
        self.damaged.fetch_min(position.get(), Ordering::AcqRel);
    }

    /// Reads events with [`event::read`], and records a damaged one.
    pub(super) fn read(
        &self,
        connection: &Connection,
        after: Position,
        most: usize,
    ) -> Result<Vec<StoredEvent>, LogError> {
        let events = event::read(connection, after, self.head(), most, self.keys.as_deref());
        if let Err(LogError::Damaged { position, .. }) = &events {
            self.note_damage(*position);
        }
        events
    }
}

/// A connection for reading.
#[derive(Debug)]
pub(super) struct SqliteReader {
    pub(super) connection: Connection,
    pub(super) shared: Arc<SharedReadState>,
}

impl SqliteReader {
    /// Opens a log. The reader sees the events up to its current end.
    pub(super) fn open(file: &Path) -> Result<Self, LogError> {
        let connection = file::open_to_read(file)?;
        let (_, end) = terms::read(&connection)?;
        let shared = SharedReadState::new(end.position, None);
        recovery::read_latest(file, &connection, &shared)?;
        shared.replacements.catch_up(shared.metadata(&connection));
        Ok(Self { connection, shared: Arc::new(shared) })
    }

    fn record_of(&self, event: StoredEvent) -> Result<Record, LogError> {
        self.shared.replacements.apply(event.into_record()?, self.shared.metadata(&self.connection))
    }

    /// Returns the last event of a stream before a position.
    fn last_before(
        &self,
        stream: Fingerprint,
        before: Position,
    ) -> Result<Option<StoredEvent>, LogError> {
        let Self { connection, shared } = self;
        let mut before = before.get().cast_signed();
        while let Some(position) = shared.recent.last_entry(connection, stream.half(), before)? {
            before = position;
            let previous = Position::new(position.cast_unsigned()).previous();
            let event = shared.read(connection, previous, 1)?.pop();
            if event.as_ref().is_some_and(|event| event.stream == stream) {
                return Ok(event);
            }
        }
        Ok(None)
    }

    /// Checks the whole log, and calls `checked` with the position so far.
    pub(super) fn verify_with(
        &self,
        mut checked: impl FnMut(Position) -> Result<(), LogError>,
    ) -> Result<(), LogError> {
        let Self { connection, shared } = self;
        let mut after = Position::START;
        let head = shared.head();
        while after < head {
            for event in shared.read(connection, after, PAGE)? {
                after = event.record.position;
                if !shared.recent.has(connection, &event)? {
                    let detail = format!("event {after} is not found by its stream and id");
                    return Err(LogError::Corrupt { detail });
                }
            }
            checked(after)?;
        }
        terms::verify(connection)?;
        copy::check_notes(connection)?;
        receipts::for_each(connection, head, |_| Ok(()))?;
        Tombstones::read(connection)?;
        let found: String = connection.pragma_query_value(None, "quick_check", |row| row.get(0))?;
        if found == "ok" { Ok(()) } else { Err(LogError::Corrupt { detail: found }) }
    }
}

impl LogReader for SqliteReader {
    fn read(&mut self, after: Position, most: usize) -> Result<Vec<Record>, LogError> {
        let events = self.shared.read(&self.connection, after, most)?;
        events.into_iter().map(|event| self.record_of(event)).collect()
    }

    fn stream(
        &mut self,
        stream: &str,
        after: Position,
        most: usize,
    ) -> Result<Vec<Record>, LogError> {
        let name = self.shared.hide(stream_of(stream));
        let head = self.shared.head();
        let mut after = after;
        let mut bytes = 0;
        let mut records = Vec::new();
        let mut version = (after == Position::START).then_some(0);
        // Another stream may have the same half of a fingerprint. Then no event is found, and the
        // search goes on.
        while records.is_empty() && after < head {
            let found = self.shared.recent.positions(&self.connection, name, after, head, most)?;
            let Some(&last) = found.last() else { break };
            after = last;
            for position in found {
                let read = self.shared.read(&self.connection, position.previous(), 1);
                let event = match read {
                    Err(LogError::Damaged { .. }) if !records.is_empty() => return Ok(records),
                    read => read?.pop().filter(|event| event.stream == name),
                };
                let Some(event) = event else { continue };
                let record = self.record_of(event)?;
                let before = version.replace(record.version);
                // The index may lack a damaged event, which is reported as such.
                if before.is_some_and(|it| it + 1 < record.version)
                    && self.shared.damaged().is_none()
                {
                    return Err(index::lacks(&format!("an event before event {position}")));
                }
                bytes += record.json.len();
                if PAGE_BYTES < bytes && !records.is_empty() {
                    return Ok(records);
                }
                records.push(record);
            }
        }
        Ok(records)
    }

    fn at(&mut self, positions: &[Position], bytes: usize) -> Result<Vec<Record>, LogError> {
        // Locking the file for each event would take longer than reading it.
        let transaction = self.connection.unchecked_transaction()?;
        let read = |after, most| self.shared.read(&transaction, after, most);
        let events = read_runs(positions, bytes, StoredEvent::bytes, read)?;
        // Their replacements may be newer than the transaction.
        drop(transaction);
        events.into_iter().map(|event| self.record_of(event)).collect()
    }

    fn stream_after(&mut self, stream: &str, version: u64) -> Result<Vec<Record>, LogError> {
        // Reading backwards takes a lookup for each event.
        if version == 0 {
            return whole_stream(self, stream);
        }
        let name = self.shared.hide(stream_of(stream));
        let mut records = Vec::new();
        let mut before = self.shared.head().next();
        while let Some(event) = self.last_before(name, before)? {
            before = event.record.position;
            let found = event.record.version;
            if version < found {
                records.push(self.record_of(event)?);
            }
            if found <= version + 1 {
                break;
            }
        }
        records.reverse();
        Ok(records)
    }

    fn last_of_stream(&mut self, stream: &str) -> Result<Option<Record>, LogError> {
        let last =
            self.last_before(self.shared.hide(stream_of(stream)), self.shared.head().next())?;
        last.map(|event| self.record_of(event)).transpose()
    }

    fn positions(
        &mut self,
        stream: &str,
        (after, until): (Position, Position),
    ) -> Result<Vec<Position>, LogError> {
        if until <= after {
            return Ok(Vec::new());
        }
        let name = self.shared.hide(stream_of(stream));
        Ok(self.shared.recent.positions(&self.connection, name, after, until, usize::MAX)?)
    }

    fn verify(&mut self) -> Result<(), LogError> {
        self.verify_with(|_| Ok(()))
    }

    fn back_up(&mut self, file: &Path) -> Result<(), LogError> {
        backup::back_up(self, file)
    }
}
