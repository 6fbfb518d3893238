//! A log that is opened on a full disk. It is only read until there is room.
//!
//! SQLite may then have no room for the index of its write-ahead log, and keeps it in memory. No
//! connection of the process can write until all such connections are closed. So the writer closes
//! those of the readers too.

use std::io::{self, Write as _};
use std::path::Path;

use rusqlite::{Connection, ErrorCode};

use super::{LogKeys, ROOM, SqliteLog, copy, file, terms};
use crate::log::LogError;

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

impl SqliteLog {
    /// Opens the log for writing, if the disk was full so far.
    ///
    /// # Errors
    ///
    /// [`LogError::Full`] while it still is.
    pub(super) fn resume_writing(&mut self) -> Result<(), LogError> {
        if !self.is_disk_full {
            return Ok(());
        }
        if is_full(&self.file) {
            return Err(LogError::Full);
        }
        let readers = self.readers.clone();
        let _closed = readers.close();
        self.connection = None;
        self.connection = Some(self.open_with_room()?);
        self.is_disk_full = false;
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
