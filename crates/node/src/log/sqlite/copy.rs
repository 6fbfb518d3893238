//! A log as a node's copy of a shared log.
//!
//! The table `notes` has what the node knows besides events, such as how far it has copied. The
//! note `checksum NAME` has the hash of the note `NAME`. Earlier releases do not write it, so a trigger
//! removes it with each change.

use std::path::Path;
use std::sync::Arc;

use everview_cluster::History;
use everview_core::Position;
use rusqlite::{Connection, OptionalExtension as _, params};

use super::rows::AllocateSlot;
use super::{BatchRows, Indexer, LogKeys, LogTail, SqliteLog, dropped_streams, erased, file};
use crate::log::{Draft, IdempotencyRecord, LogError};

/// The name of a note, and its content.
type CopyNote<'a> = (&'a str, &'a [u8]);

impl SqliteLog {
    /// Opens or creates a copy. It does not wait for the disk, since a lost end is copied again.
    pub(crate) fn open_copy(folder: &Path, keys: Option<Arc<LogKeys>>) -> Result<Self, LogError> {
        let mut copy = Self::open_locked(folder, file::lock(folder)?, keys, None)?;
        copy.term = copy.stored.last();
        if !copy.is_disk_full {
            copy.with_connection(|_, connection| Ok(set_up(connection)?))?;
        }
        copy.with_connection(|_, connection| check_notes(connection))?;
        copy.erasing.has_dropped_streams =
            copy.with_connection(|_, file| dropped_streams::exist(file))?;
        Ok(copy)
    }

    /// Returns the rows of a group that follows the head, without writing them.
    pub(crate) fn prepare(
        &mut self,
        drafts: &[Draft],
        receipts: &[IdempotencyRecord],
        allocate_slot: AllocateSlot<'_>,
    ) -> Result<BatchRows, LogError> {
        self.with_connection(|log, connection| {
            log.rows(&*connection.transaction()?, drafts, receipts, allocate_slot)
        })
    }

    /// Writes rows and a note, both or neither.
    pub(crate) fn insert(&mut self, rows: BatchRows, note: CopyNote<'_>) -> Result<(), LogError> {
        self.write(|_, connection| write_note(connection, note).map(|()| rows))
    }

    /// Writes a note.
    pub(crate) fn set_note(&mut self, note: CopyNote<'_>) -> Result<(), LogError> {
        self.with_connection(|_, connection| write_note(connection, note))
    }

    /// Returns the content of a note.
    pub(crate) fn note(&mut self, name: &str) -> Result<Option<Vec<u8>>, LogError> {
        self.with_connection(|_, connection| {
            let select = "SELECT content FROM notes WHERE name = ?1";
            Ok(connection.query_row(select, [name], |row| row.get(0)).optional()?)
        })
    }

    /// Derives the history again after secrets have changed. Returns true if it is another one.
    pub(crate) fn notice_erasures(&mut self) -> bool {
        std::mem::replace(&mut self.history, self.shared.shown(&self.stored)) != self.history
    }

    /// Returns true if an event is known to be damaged.
    pub(crate) fn is_damaged(&self) -> bool {
        self.shared.damaged().is_some()
    }

    /// Removes everything but the knowledge of which streams were erased.
    pub(crate) fn clear(&mut self) -> Result<(), LogError> {
        self.with_connection(|log, connection| {
            let transaction = connection.transaction()?;
            if log.erasing.has_dropped_streams {
                transaction.execute_batch(erased::CLEAR_DROPPED_STREAMS)?;
            }
            transaction.execute_batch(erased::CLEAR_OTHER_NOTES)?;
            transaction.execute_batch(
                "DELETE FROM events; DELETE FROM entries; DELETE FROM indexed;
                 DELETE FROM terms; DELETE FROM answers",
            )?;
            // Before the commit, or readers would take the missing events for damage.
            log.shared.clear();
            Ok(transaction.commit()?)
        })?;
        self.stored = History::default();
        self.history = History::default();
        self.term = None;
        self.end = LogTail::default();
        self.indexer = Indexer::new(Position::START);
        self.bulk_load = None;
        self.lookups.take();
        Ok(())
    }
}

/// Prepares a connection that writes to a copy.
pub(super) fn set_up(connection: &Connection) -> rusqlite::Result<()> {
    connection.execute_batch(
        "PRAGMA synchronous = normal;
         CREATE TABLE IF NOT EXISTS notes (name TEXT PRIMARY KEY, content BLOB NOT NULL);
         CREATE TRIGGER IF NOT EXISTS note_changed AFTER UPDATE ON notes
         BEGIN DELETE FROM notes WHERE name = 'checksum ' || old.name; END",
    )
}

fn write_note(connection: &Connection, (name, content): CopyNote<'_>) -> Result<(), LogError> {
    let replace = "INSERT INTO notes VALUES (?1, ?2) ON CONFLICT DO UPDATE SET content = ?2";
    let mut replace = connection.prepare_cached(replace)?;
    replace.execute(params![name, content])?;
    replace.execute(params![format!("checksum {name}"), blake3::hash(content).as_bytes()])?;
    Ok(())
}

/// Returns an error if a log is a copy, and one of its notes is damaged.
pub(super) fn check_notes(connection: &Connection) -> Result<(), LogError> {
    if !connection.table_exists(None, "notes")? {
        return Ok(());
    }
    let mut select = connection.prepare(
        "SELECT checksum.content, note.content FROM notes checksum
         LEFT JOIN notes note ON note.name = substr(checksum.name, 10)
         WHERE checksum.name GLOB 'checksum *'",
    )?;
    let mut rows = select.query([])?;
    while let Some(row) = rows.next()? {
        let content: Option<Vec<u8>> = row.get(1)?;
        if content.map(|content| *blake3::hash(&content).as_bytes()) != Some(row.get(0)?) {
            return Err(LogError::Corrupt { detail: "a note of the copy was changed".into() });
        }
    }
    Ok(())
}
