//! Loads many events without indexing them, and sorts their index entries once at the end.
//!
//! Each sweep of `indexer.rs` writes nearly every page of the index, so sweeps during a copy would
//! write bytes by the square of its length. The file records how far its index is complete, so after
//! a kill the next start does the sorting.

use std::collections::HashMap;
use std::path::Path;

use everview_core::Position;
use rusqlite::Connection;

use super::external_sort::EntrySorter;
use super::fingerprint::Fingerprint;
use super::{Indexer, LogTail, SqliteLog, index, recovery};
use crate::log::LogError;

/// The entries of one transaction. A single transaction would put the whole index into the
/// write-ahead log.
const TRANSACTION_ENTRIES: usize = if cfg!(test) { 100 } else { 1 << 18 };

/// The state of a bulk load.
#[derive(Debug, Default)]
pub(super) struct BulkLoad {
    /// The slot of each imported stream that has another slot in its source, or none there.
    pub(super) moved_slots: HashMap<Fingerprint, u32>,
}

impl SqliteLog {
    /// Stops indexing the events that are written. Until [`SqliteLog::end_bulk_load`], they can be read
    /// only by position: a lookup by stream or id finds only earlier events.
    #[doc(hidden)]
    pub fn begin_bulk_load(&mut self) {
        // A start would no longer check a damaged event once it is indexed.
        if !self.is_damaged() {
            self.bulk_load.get_or_insert_default();
        }
    }

    /// Indexes the events since [`SqliteLog::begin_bulk_load`], if that was called.
    #[doc(hidden)]
    pub fn end_bulk_load(&mut self) -> Result<(), LogError> {
        if self.bulk_load.take().is_none() {
            return Ok(());
        }
        self.lookups.take();
        let built = self.with_connection(|log, connection| {
            build_index(&log.file, connection, log.indexer.indexed, log.end)
        });
        self.shared.recent.clear();
        self.indexer = match built {
            Ok(()) => Indexer::new(self.end.position),
            // A node whose disk is full still serves reads, so it needs the entries in memory.
            Err(_) => self.with_connection(|log, connection| {
                recovery::read_latest(&log.file, connection, &log.shared)
            })?,
        };
        built
    }
}

/// Writes the index entries of the events after a position, in a log that ends at `end`.
pub(super) fn build_index(
    file: &Path,
    connection: &Connection,
    after: Position,
    end: LogTail,
) -> Result<(), LogError> {
    if end.position <= after {
        return Ok(());
    }
    let mut sorter = EntrySorter::beside(file)?;
    let select = "SELECT position, stream, identity FROM events WHERE ?1 < position";
    let mut statement = connection.prepare(select)?;
    let mut rows = statement.query([after.get().cast_signed()])?;
    while let Some(row) = rows.next()? {
        let position = row.get(0)?;
        for name in [row.get(1)?, row.get(2)?] {
            sorter.add((Fingerprint::half(name), position))?;
        }
    }
    let mut remaining = sorter.finish()?;
    loop {
        let entries = remaining.take(TRANSACTION_ENTRIES)?;
        let transaction = connection.unchecked_transaction()?;
        index::insert(&transaction, &entries)?;
        if entries.len() < TRANSACTION_ENTRIES {
            index::set_indexed(&transaction, end)?;
            return Ok(transaction.commit()?);
        }
        transaction.commit()?;
    }
}
