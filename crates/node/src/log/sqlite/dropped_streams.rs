//! The table in which an encrypted log remembers the streams that compactions have dropped.
//!
//! Archives and backups still have their events. With the slot of such a stream, an erasure destroys its secret all
//! the same. A new stream of that name gets the slot again, so one erasure covers both.

use rusqlite::{Connection, OptionalExtension as _, params};

use super::fingerprint::Fingerprint;
use super::tombstones::checksum;
use crate::log::LogError;

const TABLE: &str = "CREATE TABLE IF NOT EXISTS dropped \
    (stream BLOB PRIMARY KEY, slot INTEGER NOT NULL, checksum BLOB NOT NULL) WITHOUT ROWID";

const INSERT: &str = "INSERT OR REPLACE INTO dropped VALUES (?1, ?2, ?3)";

pub(super) fn exist(log: &Connection) -> Result<bool, LogError> {
    Ok(log.table_exists(None, "dropped")?)
}

/// Returns the slot that a stream had, in a log that has the table.
pub(super) fn slot_of(log: &Connection, stream: Fingerprint) -> Result<Option<u32>, LogError> {
    let mut select = log.prepare_cached("SELECT slot, checksum FROM dropped WHERE stream = ?1")?;
    let row = select.query_row([stream], |row| Ok((row.get(0)?, row.get(1)?))).optional()?;
    // With a damaged slot, an erasure would destroy the secret of another stream.
    if row.is_some_and(|(slot, stored)| checksum(stream, Some(slot)) != stored) {
        return Err(LogError::Corrupt {
            detail: "the record of a dropped stream was changed".into(),
        });
    }
    Ok(row.map(|(slot, _)| slot))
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
    let mut select = from.prepare("SELECT stream, slot, checksum FROM dropped")?;
    for row in select.query_map([], |row| <(Fingerprint, u32, Fingerprint)>::try_from(row))? {
        insert.execute(row?)?;
    }
    Ok(())
}
