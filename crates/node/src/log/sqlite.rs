//! A log in one SQLite file, on one machine.
//!
//! ```text
//! FOLDER/lock            taken by the process that writes
//! FOLDER/watermark       how far the log had come
//! FOLDER/log/log.sqlite  the log; the latest writes may be in log.sqlite-wal
//! FOLDER/log.1           a log that was replaced by a restored one
//! FOLDER/archives/1      a log that was replaced by a compacted one
//! ```
//!
//! SQLite first writes a group of events to its write-ahead log, so one `fsync` puts the group on
//! disk. Events are found by position, or by an index of our own (`index.rs`): an index of SQLite
//! would write 8 KB for an event of 250 bytes.

mod backup;
mod bloom;
mod bulk_load;
mod checkpointer;
pub(crate) mod compaction;
mod copy;
#[doc(hidden)]
pub(super) mod definitions;
mod definitions_mismatch;
mod disk_full;
mod dropped_streams;
mod encryption;
mod erasable_keys;
mod erased;
mod erasing;
mod event;
mod external_sort;
mod file;
mod fingerprint;
#[doc(hidden)]
mod import;
mod index;
mod indexer;
mod insert;
mod key_usage;
#[doc(hidden)]
mod locations;
mod lookups;
mod owner;
#[doc(hidden)]
mod point_in_time;
mod reader;
mod reader_registry;
mod receipts;
mod recovery;
mod replacements;
mod restores;
mod rows;
mod salvage;
#[doc(hidden)]
mod source;
mod subject_secrets;
mod terms;
mod tombstones;
mod torn_write;
mod watermark;

use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use everview_cluster::{History, Term};
use everview_core::Position;
use rusqlite::{Connection, TransactionBehavior};

use self::bulk_load::BulkLoad;
use self::checkpointer::Checkpointer;
use self::erasing::ErasureState;
use self::fingerprint::Fingerprint;
use self::index::IndexColumn;
use self::indexer::Indexer;
use self::key_usage::KeyWear;
use self::lookups::LookupCache;
use self::point_in_time::MetadataSource;
use self::reader::{SharedReadState, SqliteReader};
use self::reader_registry::ReaderRegistry;
use self::terms::LogTail;
use self::watermark::Watermark;
use super::{Draft, Erasure, EventLog, IdempotencyRecord, LogError, LogReader, new_term};
use crate::platform::os::{FileLock, create_folder_for_owner};
pub use backup::{RestoreOptions, Restored, restore};
pub use definitions_mismatch::DefinitionsMismatch;
pub use dropped_streams::DroppedStream;
pub use encryption::LogKeys;
pub(crate) use erased::ErasedStreams;
pub use import::{ImportOutcome, MovedEvent, MovedReceipt, MovedRows};
pub use locations::FileLocations;
pub use point_in_time::RestorePoint;
pub(crate) use rows::BatchRows;
pub use source::{SalvageReport, SourceLog};
pub(crate) use subject_secrets::{ERASED_SECRET, SLOT_BYTES};
pub use tombstones::Tombstones;

/// A log in a folder. Only one process can open it for writing.
#[derive(Debug)]
pub struct SqliteLog {
    file: PathBuf,
    checkpointer: Checkpointer,
    /// None after the disk failed. The next use opens the file again.
    connection: Option<Connection>,
    /// The terms in the file.
    stored: History,
    /// The terms as clients see them, with other lineages after each erasure or replacement.
    history: History,
    /// The term that this process began.
    term: Option<Term>,
    end: LogTail,
    shared: Arc<SharedReadState>,
    readers: ReaderRegistry,
    indexer: Indexer,
    bulk_load: Option<BulkLoad>,
    lookups: RefCell<LookupCache>,
    wear: KeyWear,
    erasing: ErasureState,
    most_bytes: Option<u64>,
    cut: Option<u64>,
    /// None for the copy of a shared log, which gets a lost end from the store.
    watermark: Option<Watermark>,
    /// True from a start on a full disk until there is room.
    is_disk_full: bool,
    /// Locks the folder while the log is open.
    lock: FileLock,
}

/// The free space, in bytes, that a full log needs before it accepts events again.
const ROOM: u32 = 1 << 18;

/// The state of a stream.
#[derive(Debug, Clone, Copy, Default)]
struct StreamEnd {
    version: u64,
    /// The slot of its secret, if it has encrypted events.
    slot: Option<u32>,
}

impl SqliteLog {
    /// Opens the log in a folder, and creates it if there is none.
    ///
    /// If one of the last events is damaged, the log opens read-only. On a full disk, it is
    /// read-only until there is room.
    ///
    /// # Errors
    ///
    /// When another process writes to the log, the log has lost data, or it cannot be opened.
    pub fn open(folder: &Path) -> Result<Self, LogError> {
        Self::open_with(folder, None)
    }

    /// Opens the log in a folder like [`SqliteLog::open`]. With keys, the log is encrypted.
    ///
    /// # Errors
    ///
    /// As those of [`SqliteLog::open`], and when these are not the keys of the log.
    pub fn open_with(folder: &Path, keys: Option<Arc<LogKeys>>) -> Result<Self, LogError> {
        let lock = file::lock(folder)?;
        compaction::remove_unfinished(folder)?;
        let mut log = Self::open_locked(folder, lock, keys, Some(Watermark::open(folder)?))?;
        if let Some(keys) = log.keys() {
            log.resume_erasures(&keys)?;
            log.with_connection(|_, log| {
                let source = MetadataSource { log, keys: Some(&keys) };
                restores::complete(source)?;
                point_in_time::complete_restore(source, folder)
            })?;
        }
        Ok(log)
    }

    fn open_locked(
        folder: &Path,
        lock: FileLock,
        keys: Option<Arc<LogKeys>>,
        watermark: Option<Watermark>,
    ) -> Result<Self, LogError> {
        let log = file::place(folder)?;
        if !log.exists() {
            create_folder_for_owner(&log)?;
            file::sync_folder_of(&log)?;
            file::sync_folder_of(folder)?;
        }
        let file = log.join(file::NAME);
        let cut = torn_write::unfinished_bytes(&file)?;
        let seal = keys.as_deref().map(LogKeys::seal_of_log);
        if !file.try_exists()? {
            file::create(&file, seal)?;
        }
        let is_disk_full = disk_full::is_full(&file);
        let connection = if is_disk_full {
            let connection = file::open_to_read(&file)?;
            file::check_seal(&file, file::seal_of(&connection)?, seal)?;
            connection
        } else {
            file::open(&file, seal)?
        };
        let (history, end) = terms::read(&connection)?;
        let shared = Arc::new(SharedReadState::new(end.position, keys));
        if !is_disk_full {
            recovery::finish_bulk_load(&file, &connection, &shared, end)?;
        }
        let indexer = recovery::read_latest(&file, &connection, &shared)?;
        recovery::check_receipts(&connection)?;
        recovery::check_index(&connection, &shared, indexer.indexed)?;
        shared.replacements.catch_up(shared.metadata(&connection));
        Ok(Self {
            checkpointer: Checkpointer::new(&file),
            readers: ReaderRegistry::new(&file, Arc::clone(&shared)),
            file,
            connection: Some(connection),
            history: shared.shown(&history),
            stored: history,
            term: None,
            end,
            shared,
            indexer,
            bulk_load: None,
            lookups: RefCell::default(),
            wear: KeyWear::default(),
            erasing: ErasureState::default(),
            most_bytes: None,
            cut,
            watermark,
            is_disk_full,
            lock,
        })
    }

    /// Returns a reader for the log in a folder, also while another process writes to it. The
    /// reader does not see later events.
    ///
    /// # Errors
    ///
    /// When there is no log, it has lost data, or it cannot be opened.
    pub fn read(folder: &Path) -> Result<Box<dyn LogReader>, LogError> {
        Self::check_complete(folder)?;
        let file = folder.join(file::FOLDER).join(file::NAME);
        Ok(Box::new(SqliteReader::open(&file)?))
    }

    /// Returns an error if a node's own log has less than it had. `path` is its data folder or its
    /// file; any other path passes. Another process may be writing to the log.
    #[doc(hidden)]
    pub fn check_complete(path: &Path) -> Result<(), LogError> {
        file::data_folder(path).map_or(Ok(()), |folder| watermark::check(folder).map(drop))
    }

    /// Returns an error unless the log in a folder has these keys, and its last event can be read
    /// with them. Another process may be writing to it.
    pub(crate) fn check_keys(folder: &Path, keys: Option<&LogKeys>) -> Result<(), LogError> {
        let file = folder.join(file::FOLDER).join(file::NAME);
        let connection = file::open_to_read(&file)?;
        file::check_seal(&file, file::seal_of(&connection)?, keys.map(LogKeys::seal_of_log))?;
        let head = terms::read(&connection)?.1.position;
        event::read(&connection, head.previous(), head, 1, keys).map(drop)
    }

    /// Returns true if a folder has a log.
    #[doc(hidden)]
    pub fn is_in(folder: &Path) -> bool {
        folder.join(file::FOLDER).join(file::NAME).exists()
    }

    /// Checks a backup and makes it the log of a folder.
    ///
    /// The restored log begins a lineage of its own. Clients notice this and go back to the last
    /// event that both logs have.
    ///
    /// # Errors
    ///
    /// When the folder has a log and [`RestoreOptions::replace`] is not set, when that log is in
    /// use, or when the backup is damaged.
    pub fn restore(
        backup: &Path,
        folder: &Path,
        options: &RestoreOptions,
    ) -> Result<Restored, LogError> {
        restore(backup, folder, options.until.map(RestorePoint::of_event), options.replace, None)
    }

    /// Restores a log like [`SqliteLog::restore`], and encrypts it if it is not encrypted yet.
    ///
    /// # Errors
    ///
    /// As those of [`SqliteLog::restore`], and when an encrypted backup has other keys.
    pub fn restore_with(
        backup: &Path,
        folder: &Path,
        options: &RestoreOptions,
        keys: &LogKeys,
    ) -> Result<Restored, LogError> {
        let moment = options.until.map(RestorePoint::of_event);
        restore(backup, folder, moment, options.replace, Some(keys))
    }

    /// Returns how many bytes of an unfinished write were removed from the end when the log was
    /// opened. No client had been told that this write succeeded.
    pub const fn cut(&self) -> Option<u64> {
        self.cut
    }

    /// Limits the size of the file in bytes. Without a limit it may fill the disk. An append that
    /// needs more is refused with [`LogError::Full`].
    ///
    /// # Errors
    ///
    /// When the file cannot be read.
    pub fn set_most_bytes(&mut self, most_bytes: Option<u64>) -> Result<(), LogError> {
        self.most_bytes = most_bytes;
        self.with_connection(|log, connection| log.limit(connection))
    }

    fn limit(&self, connection: &Connection) -> Result<(), LogError> {
        let page: u32 = connection.pragma_query_value(None, "page_size", |row| row.get(0))?;
        let pages = self.most_bytes.map_or(u64::MAX, |bytes| bytes / u64::from(page));
        // SQLite accepts no higher limit.
        let pages = pages.clamp(1, 0xffff_fffe).cast_signed();
        Ok(connection.pragma_update_and_check(None, "max_page_count", pages, |_| Ok(()))?)
    }

    /// Runs a task with the connection, outside of a transaction.
    fn with_connection<T>(
        &mut self,
        task: impl FnOnce(&Self, &mut Connection) -> Result<T, LogError>,
    ) -> Result<T, LogError> {
        // On a full disk, a task that only reads still runs.
        let is_full = match self.resume_writing() {
            Err(LogError::Full) => true,
            resumed => resumed.map(|()| false)?,
        };
        self.look_up(|log, connection| {
            if !connection.is_autocommit() {
                connection.prepare_cached("ROLLBACK")?.execute([])?;
            }
            task(log, connection)
                .map_err(|error| if is_full { disk_full::with_cause(error) } else { error })
        })
    }

    /// Runs a task with the connection, which is opened first if needed. Earlier lookups may have
    /// left it in a transaction that only reads.
    fn look_up<T>(
        &mut self,
        task: impl FnOnce(&Self, &mut Connection) -> Result<T, LogError>,
    ) -> Result<T, LogError> {
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None if self.is_disk_full => file::open_to_read(&self.file)?,
            None => self.open_again()?,
        };
        let done = task(self, &mut connection);
        // After a disk failed, the pages that SQLite has in memory may differ from the file. The
        // connection is closed, so the file is read again.
        if !matches!(done, Err(LogError::Other(_))) {
            self.connection = Some(connection);
        }
        done
    }

    fn open_again(&self) -> Result<Connection, LogError> {
        let seal = self.shared.keys.as_deref().map(LogKeys::seal_of_log);
        let mut connection = file::open(&self.file, seal)?;
        if terms::read(&connection)?.1 != self.end {
            // The last group is in the file, but its senders were told that it was not written.
            terms::cut(&mut connection, &self.stored, self.end)?;
        }
        if terms::read(&connection)? != (self.stored.clone(), self.end) {
            let error = "the disk failed, and the log changed: restart the node";
            return Err(LogError::Other(error.into()));
        }
        self.limit(&connection)?;
        Ok(connection)
    }

    fn check_whole(&self) -> Result<(), LogError> {
        match self.shared.damaged() {
            Some(position) => Err(LogError::ReadOnly { position }),
            None => Ok(()),
        }
    }

    fn last(
        &self,
        connection: &Connection,
        column: IndexColumn,
        name: Fingerprint,
    ) -> Result<Option<(Position, StreamEnd)>, LogError> {
        let last = self.lookups.borrow_mut().last(connection, &self.shared.recent, column, name)?;
        if last.is_some()
            || !self.erasing.has_dropped_streams
            || !matches!(column, IndexColumn::Stream)
        {
            return Ok(last);
        }
        let slot = dropped_streams::slot_of(connection, name)?;
        Ok(slot.map(|slot| (Position::START, StreamEnd { version: 0, slot: Some(slot) })))
    }

    fn stream_end(
        &self,
        connection: &Connection,
        stream: Fingerprint,
    ) -> Result<StreamEnd, LogError> {
        if self.erasing.without_events.contains(&stream) {
            return Err(LogError::Erased);
        }
        let last = self.last(connection, IndexColumn::Stream, stream)?;
        let Some((position, end)) = last else { return Ok(StreamEnd::default()) };
        if let Some(keys) = &self.shared.keys {
            let damaged = || LogError::Damaged { position, detail: "it is not encrypted".into() };
            keys.subjects.get(end.slot.ok_or_else(damaged)?)?.ok_or(LogError::Erased)?;
        }
        Ok(end)
    }

    fn end_of(&mut self, stream: &str) -> Result<StreamEnd, LogError> {
        let name = self.shared.hide(event::stream_of(stream));
        self.look_up(|log, connection| log.stream_end(connection, name))
    }

    /// Begins a term at the end of the log.
    #[doc(hidden)]
    pub fn begin(&mut self, term: Term) -> Result<(), LogError> {
        self.stored = self.with_connection(|log, connection| {
            let transaction =
                connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
            let history = terms::begin(&transaction, &log.stored, term, log.end)?;
            transaction.commit()?;
            Ok(history)
        })?;
        self.enter(term);
        Ok(())
    }

    fn enter(&mut self, term: Term) {
        self.term = Some(term);
        self.history = self.shared.shown(&self.stored);
        self.advance_watermark(None);
    }

    /// Records a write that is on disk, with the key of one of its receipts.
    fn advance_watermark(&mut self, last_receipt: Option<Fingerprint>) {
        if let Some(watermark) = &mut self.watermark {
            watermark.advance(self.stored.epoch(), self.end, last_receipt);
        }
    }
}

impl Drop for SqliteLog {
    fn drop(&mut self) {
        if let Some(connection) = &self.connection {
            self.checkpointer.finish(connection);
        }
    }
}

impl EventLog for SqliteLog {
    fn history(&self) -> &History {
        &self.history
    }

    fn stored_history(&self) -> &History {
        &self.stored
    }

    fn erased_number(&mut self, stream: &str) -> Result<Option<u32>, LogError> {
        self.shared.keys.as_ref().ok_or(LogError::NotEncrypted)?;
        let slot = self.end_of(stream)?.slot;
        // A damaged event may be of this stream.
        if slot.is_none() {
            self.check_whole()?;
        }
        Ok(slot)
    }

    fn head(&self) -> Position {
        self.end.position
    }

    fn lead(&mut self) -> Result<Term, LogError> {
        let marked = self.watermark.as_ref().map_or_default(Watermark::epoch);
        let term = new_term(self.stored.epoch().max(marked), self.end.position)?;
        if self.is_disk_full {
            // It is written when there is room, before its first event.
            self.stored = terms::followed_by(&self.stored, term);
            self.enter(term);
        } else {
            self.begin(term)?;
        }
        Ok(self.history.last().unwrap_or(term))
    }

    fn append(&mut self, events: &[Draft], receipts: &[IdempotencyRecord]) -> Result<(), LogError> {
        self.write(|log, connection| {
            log.rows(connection, events, receipts, &mut |keys| keys.subjects.allocate_slot())
        })
    }

    fn can_append(&mut self) -> Result<(), LogError> {
        self.check_whole()?;
        self.with_connection(|_, connection| {
            let transaction =
                connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
            transaction.execute_batch("DROP TABLE IF EXISTS room; CREATE TABLE room (bytes)")?;
            transaction.execute("INSERT INTO room VALUES (zeroblob(?1))", [ROOM])?;
            transaction.commit()?;
            Ok(connection.execute_batch("DROP TABLE room")?)
        })
    }

    fn version(&mut self, stream: &str) -> Result<u64, LogError> {
        Ok(self.end_of(stream)?.version)
    }

    fn erase(&mut self, stream: &str) -> Result<Option<Erasure>, LogError> {
        Ok(self.erase_streams(&[stream.into()])?.pop().flatten())
    }

    fn erase_all(&mut self, streams: &[String]) -> Result<Vec<Option<Erasure>>, LogError> {
        self.erase_streams(streams)
    }

    fn find(&mut self, source: &str, id: &str) -> Result<Option<Position>, LogError> {
        let name = self.shared.hide(event::identity_of(source, id));
        if let Some(position) = self.shared.replacements.find(name) {
            return Ok(Some(position));
        }
        let last =
            self.look_up(|log, connection| log.last(connection, IndexColumn::Identity, name));
        Ok(last?.map(|(position, _)| position))
    }

    fn answer(&mut self, key: &str) -> Result<Option<String>, LogError> {
        self.look_up(|log, connection| receipts::find(connection, key, log.shared.keys.as_deref()))
    }

    fn seal_erasable(
        &mut self,
        text: &str,
        streams: &[String],
        cause: Position,
    ) -> Result<String, LogError> {
        self.seal_for_streams(text, streams, cause)
    }

    fn open_erasable(&mut self, record: &str) -> Result<Option<String>, LogError> {
        self.with_metadata(|_, source| source.open_erasable(record))
    }

    fn replaced_events(&self, known: usize) -> Vec<Position> {
        self.shared.replacements.positions(known)
    }

    fn as_sqlite(&mut self) -> Option<&mut SqliteLog> {
        Some(self)
    }

    fn reader(&self) -> Result<Box<dyn LogReader>, LogError> {
        self.readers.reader()
    }
}

#[cfg(test)]
mod tests;
