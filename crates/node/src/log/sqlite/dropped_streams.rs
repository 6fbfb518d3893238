//! The table in which an encrypted log remembers the streams that compactions have dropped.
//!
//! Archives and backups still have their events. With the slot of such a stream, an erasure destroys its secret all
//! the same. A new stream of that name gets the slot again, so one erasure covers both.

use rusqlite::{Connection, OptionalExtension as _, params};
use serde::{Deserialize, Serialize};

use super::fingerprint::Fingerprint;
use super::tombstones::checksum;
use super::{LogKeys, SourceLog, SqliteLog};
use crate::log::LogError;

const TABLE: &str = "CREATE TABLE IF NOT EXISTS dropped \
    (stream BLOB PRIMARY KEY, slot INTEGER NOT NULL, checksum BLOB NOT NULL) WITHOUT ROWID";

const SELECT: &str = "SELECT stream, slot, checksum FROM dropped";

const INSERT: &str = "INSERT OR REPLACE INTO dropped VALUES (?1, ?2, ?3)";

/// A row of the table. This is part of the format of the shared log.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct DroppedStream {
    pub(super) stream: Fingerprint,
    pub(crate) slot: u32,
}

impl DroppedStream {
    /// Refuses a damaged row, since an erasure would destroy the secret of another stream.
    fn checked(stream: Fingerprint, slot: u32, stored: Fingerprint) -> Result<Self, LogError> {
        if checksum(stream, Some(slot)) == stored {
            return Ok(Self { stream, slot });
        }
        Err(LogError::Corrupt { detail: "the record of a dropped stream was changed".into() })
    }
}

impl SqliteLog {
    /// Returns the dropped streams of another log that this one does not know, under the fingerprints of this one.
    #[doc(hidden)]
    pub fn lacking_dropped_streams(
        &mut self,
        source: &SourceLog,
        dropped: &[DroppedStream],
    ) -> Result<Vec<DroppedStream>, LogError> {
        let hidings = source.keys.as_ref().map_or(0, LogKeys::hidings);
        let mut lacking = Vec::new();
        for &DroppedStream { stream, slot } in dropped {
            let stream = self.name_of(stream, hidings);
            if self.last_of(stream)?.1.slot.is_none() {
                lacking.push(DroppedStream { stream, slot });
            }
        }
        Ok(lacking)
    }

    /// Records dropped streams. The log must have their secrets in these slots.
    #[doc(hidden)]
    pub fn add_dropped_streams(&mut self, streams: &[DroppedStream]) -> Result<(), LogError> {
        self.with_connection(|_, connection| {
            let transaction = connection.transaction()?;
            insert(&transaction, streams.iter().map(|it| (it.stream, it.slot)))?;
            Ok(transaction.commit()?)
        })?;
        self.erasing.has_dropped_streams = true;
        Ok(())
    }
}

pub(super) fn exist(log: &Connection) -> Result<bool, LogError> {
    Ok(log.table_exists(None, "dropped")?)
}

/// Returns the slot that a stream had, in a log that has the table.
pub(super) fn slot_of(log: &Connection, stream: Fingerprint) -> Result<Option<u32>, LogError> {
    let mut select = log.prepare_cached("SELECT slot, checksum FROM dropped WHERE stream = ?1")?;
    let row = select.query_row([stream], |row| Ok((row.get(0)?, row.get(1)?))).optional()?;
    row.map(|(slot, stored)| Ok(DroppedStream::checked(stream, slot, stored)?.slot)).transpose()
}

/// Passes each row to `take`, if the log has the table.
pub(super) fn for_each(
    log: &Connection,
    mut take: impl FnMut(DroppedStream),
) -> Result<(), LogError> {
    if !exist(log)? {
        return Ok(());
    }
    let mut select = log.prepare(SELECT)?;
    let mut rows = select.query([])?;
    while let Some(row) = rows.next()? {
        take(DroppedStream::checked(row.get(0)?, row.get(1)?, row.get(2)?)?);
    }
    Ok(())
}

pub(super) fn insert(
    log: &Connection,
    streams: impl Iterator<Item = (Fingerprint, u32)>,
) -> Result<(), LogError> {
    log.execute(TABLE, [])?;
    let mut insert = log.prepare(INSERT)?;
    for (stream, slot) in streams {
        insert.execute(params![stream, slot, checksum(stream, Some(slot))])?;
    }
    Ok(())
}

/// Copies the table, if there is one, to a log with the same secrets.
pub(super) fn copy(from: &Connection, to: &Connection) -> Result<(), LogError> {
    if !exist(from)? {
        return Ok(());
    }
    to.execute(TABLE, [])?;
    let mut insert = to.prepare(INSERT)?;
    let mut select = from.prepare(SELECT)?;
    for row in select.query_map([], |row| <(Fingerprint, u32, Fingerprint)>::try_from(row))? {
        insert.execute(row?)?;
    }
    Ok(())
}
