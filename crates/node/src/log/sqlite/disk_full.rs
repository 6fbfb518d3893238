//! A log that is opened on a full disk. It is only read until there is room.
//!
//! SQLite may then have no room for the index of its write-ahead log, and keeps it in memory. No
//! connection of the process can write until all such connections are closed. So the readers share
//! one, which the writer can close.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use everview_core::Position;
use rusqlite::{Connection, ErrorCode};

use super::reader::{SharedReadState, SqliteReader};
use super::{LogKeys, ROOM, SqliteLog, copy, file, terms};
use crate::log::{LogError, LogReader, Record};

/// Returns true if the disk of a file has no room to begin writing. Only a write also notices quotas.
pub(super) fn is_full(file: &Path) -> bool {
    let write = || -> io::Result<()> {
        // Zeros take no room on a disk that compresses.
        let mut bytes = vec![0; 2 * ROOM as usize];
        blake3::Hasher::new().finalize_xof().fill(&mut bytes);
        tempfile::tempfile_in(file.parent().unwrap_or(file))?.write_all(&bytes)
    };
    matches!(write().map_err(LogError::from), Err(LogError::Full))
}

/// Returns [`LogError::Full`] for a write that a connection for reading has refused.
pub(super) fn with_cause(error: LogError) -> LogError {
    let LogError::Other(inner) = &error else { return error };
    let code = inner.downcast_ref().and_then(rusqlite::Error::sqlite_error_code);
    if code == Some(ErrorCode::ReadOnly) { LogError::Full } else { error }
}

/// The state that a log shares with the readers that it gave out on a full disk.
#[derive(Debug, Clone, Default)]
pub(super) struct FullDisk(Arc<Mutex<FullDiskState>>);

#[derive(Debug, Default)]
struct FullDiskState {
    /// None until it is needed.
    reader: Option<SqliteReader>,
    has_room: bool,
}

impl FullDisk {
    fn state(&self) -> MutexGuard<'_, FullDiskState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn reader(&self, log: &SqliteLog) -> Box<dyn LogReader> {
        let shared = Arc::clone(&log.shared);
        Box::new(FullDiskReader { disk: self.clone(), file: log.file.clone(), shared, own: None })
    }
}

impl SqliteLog {
    /// Opens the log for writing, if the disk was full so far.
    ///
    /// # Errors
    ///
    /// [`LogError::Full`] while it still is.
    pub(super) fn resume_writing(&mut self) -> Result<(), LogError> {
        let Some(disk) = self.full_disk.clone() else { return Ok(()) };
        if is_full(&self.file) {
            return Err(LogError::Full);
        }
        let mut state = disk.state();
        state.reader = None;
        self.connection = None;
        self.connection = Some(self.open_with_room()?);
        state.has_room = true;
        self.full_disk = None;
        self.advance_watermark(None);
        Ok(())
    }

    /// Opens the file, and writes what the start had no room for.
    fn open_with_room(&self) -> Result<Connection, LogError> {
        let seal = self.shared.keys.as_deref().map(LogKeys::seal_of_log);
        let mut connection = file::open(&self.file, seal)?;
        self.limit(&connection)?;
        if self.watermark.is_none() {
            copy::set_up(&connection)?;
        } else if let Some(term) = self.term {
            let transaction = connection.transaction()?;
            terms::begin(&transaction, &self.stored, term, self.end)?;
            transaction.commit()?;
        }
        Ok(connection)
    }
}

/// A reader that gets a connection of its own once there is room.
#[derive(Debug)]
struct FullDiskReader {
    disk: FullDisk,
    file: PathBuf,
    shared: Arc<SharedReadState>,
    own: Option<SqliteReader>,
}

impl FullDiskReader {
    fn run<T>(
        &mut self,
        task: impl FnOnce(&mut SqliteReader) -> Result<T, LogError>,
    ) -> Result<T, LogError> {
        let mut state = Some(self.disk.state()).filter(|state| !state.has_room);
        let place = state.as_mut().map_or(&mut self.own, |state| &mut state.reader);
        if let Some(reader) = place {
            return task(reader);
        }
        let connection = file::open_to_read(&self.file)?;
        task(place.insert(SqliteReader { connection, shared: Arc::clone(&self.shared) }))
    }
}

impl LogReader for FullDiskReader {
    fn read(&mut self, after: Position, most: usize) -> Result<Vec<Record>, LogError> {
        self.run(|reader| reader.read(after, most))
    }

    fn stream(
        &mut self,
        stream: &str,
        after: Position,
        most: usize,
    ) -> Result<Vec<Record>, LogError> {
        self.run(|reader| reader.stream(stream, after, most))
    }

    fn stream_after(&mut self, stream: &str, version: u64) -> Result<Vec<Record>, LogError> {
        self.run(|reader| reader.stream_after(stream, version))
    }

    fn positions(
        &mut self,
        stream: &str,
        range: (Position, Position),
    ) -> Result<Vec<Position>, LogError> {
        self.run(|reader| reader.positions(stream, range))
    }

    fn verify(&mut self) -> Result<(), LogError> {
        self.run(SqliteReader::verify)
    }

    fn back_up(&mut self, file: &Path) -> Result<(), LogError> {
        self.run(|reader| reader.back_up(file))
    }
}
