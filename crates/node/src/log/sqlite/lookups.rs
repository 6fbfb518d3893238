//! The writer's lookups of streams and ids, with as few reads of the file as possible.

use std::collections::HashMap;
use std::fmt;
use std::path::Path;

use everview_core::Position;
use rusqlite::Connection;

use super::StreamEnd;
use super::bloom::BloomFilter;
use super::event::StoredEvent;
use super::file::open_to_read;
use super::fingerprint::Fingerprint;
use super::index::{IndexColumn, IndexEntry, RecentEntries};
use crate::log::LogError;

/// The maximum number of results that are kept. They take 2 MB.
const MAX_CACHED: usize = 28_000;

/// The fewest events of a group that fills the filter.
const LARGE_BATCH: usize = 64;

/// The position of the last event with a fingerprint, and its stream as of then.
type LastEvent = Option<(Position, StreamEnd)>;

/// The writer's knowledge of the file. It stays true because nobody else writes.
#[derive(Default)]
pub(super) struct LookupCache {
    /// Recent results. A name is looked up to decide a request, and again to check its group.
    kept: HashMap<Fingerprint, LastEvent>,
    filter: BloomFilter,
}

impl fmt::Debug for LookupCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Lookups").finish_non_exhaustive()
    }
}

impl LookupCache {
    /// Returns the last event with a fingerprint.
    pub(super) fn last(
        &mut self,
        connection: &Connection,
        recent: &RecentEntries,
        column: IndexColumn,
        name: Fingerprint,
    ) -> rusqlite::Result<LastEvent> {
        if let Some(last) = self.kept.get(&name) {
            return Ok(*last);
        }
        if !self.filter.may_have(name.half()) && recent.in_memory(name.half(), i64::MAX).is_none() {
            return Ok(None);
        }
        // Otherwise each statement would lock and unlock the file. Other tasks end the transaction.
        if connection.is_autocommit() {
            connection.prepare_cached("BEGIN")?.execute([])?;
        }
        let last = recent.last(connection, column, name)?;
        self.keep(name, last);
        Ok(last)
    }

    fn keep(&mut self, name: Fingerprint, last: LastEvent) {
        if MAX_CACHED <= self.kept.len() {
            self.kept.clear();
        }
        self.kept.insert(name, last);
    }

    /// Fills the filter further if a group with so many events is large.
    pub(super) fn prepare(&mut self, path: &Path, events: usize) -> Result<(), LogError> {
        if events < LARGE_BATCH {
            return Ok(());
        }
        self.filter.fill(|| open_to_read(path))
    }

    /// Notes the events and index entries of a transaction.
    pub(super) fn wrote(&mut self, events: &[StoredEvent], entries: &[IndexEntry]) {
        for event in events {
            self.kept.remove(&event.identity);
            let end = StreamEnd { version: event.record.version, slot: event.slot() };
            self.keep(event.stream, Some((event.record.position, end)));
        }
        for (half, _) in entries {
            self.filter.wrote(*half);
        }
    }
}
