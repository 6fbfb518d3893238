//! The index of events by stream, and by source and id.
//!
//! An entry is half a fingerprint and a position. The file sorts entries by fingerprint, so those
//! of successive events are on different pages. Writing each with its event would write a page per
//! entry.
//!
//! The latest entries are therefore kept in memory, until `indexer.rs` moves them to the file.
//! Entries that were not written when the process ended are built from the events at the next start.

use std::collections::{BTreeSet, VecDeque};
use std::sync::{PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use everview_core::Position;
use rusqlite::{Connection, OptionalExtension as _, params};

use super::event::StoredEvent;
use super::fingerprint::Fingerprint;
use super::insert::{insert_rows, statements};
use super::{LogTail, StreamEnd};
use crate::log::LogError;

/// Half of a fingerprint, and the position of an event that has it.
pub(super) type IndexEntry = (i64, i64);

/// The number of first bits of a half that choose its bucket. A bucket has some 40 entries at most,
/// and those of its long streams.
const BUCKET_BITS: u32 = 14;

/// The entries that may not be in the file yet, shared by the writer and the readers. The buckets
/// and their entries are in the order of the file.
#[derive(Debug)]
pub(super) struct RecentEntries(RwLock<EntryBuckets>);

type EntryBuckets = Vec<VecDeque<IndexEntry>>;

impl Default for RecentEntries {
    fn default() -> Self {
        Self(vec![VecDeque::new(); 1 << BUCKET_BITS].into())
    }
}

/// Returns the number that the first bits of a half make. It grows with the half.
#[expect(clippy::cast_possible_truncation, reason = "it has fewer than 32 bits")]
pub(super) const fn part_of(half: i64, bits: u32) -> usize {
    ((half ^ i64::MIN).cast_unsigned() >> (64 - bits)) as usize
}

/// The columns by which events are found.
#[derive(Debug, Clone, Copy)]
pub(super) enum IndexColumn {
    Stream,
    Identity,
}

impl RecentEntries {
    fn buckets(&self) -> RwLockReadGuard<'_, EntryBuckets> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn buckets_mut(&self) -> RwLockWriteGuard<'_, EntryBuckets> {
        self.0.write().unwrap_or_else(PoisonError::into_inner)
    }

    /// Removes all entries.
    pub(super) fn clear(&self) {
        self.buckets_mut().fill_with(VecDeque::new);
    }

    /// Adds the entries of events that were written.
    pub(super) fn add(&self, events: &[StoredEvent]) {
        let mut buckets = self.buckets_mut();
        for entry in events.iter().flat_map(StoredEvent::entries) {
            let bucket = &mut buckets[part_of(entry.0, BUCKET_BITS)];
            bucket.insert(bucket.partition_point(|other| *other < entry), entry);
        }
    }

    /// Adds entries in any order. For very many, that is quicker than [`RecentEntries::add`].
    pub(super) fn add_all(&self, entries: impl Iterator<Item = IndexEntry>) {
        let mut buckets = self.buckets_mut();
        for entry in entries {
            buckets[part_of(entry.0, BUCKET_BITS)].push_back(entry);
        }
        for bucket in &mut *buckets {
            bucket.make_contiguous().sort_unstable();
        }
    }

    /// Returns up to `most` entries from a bucket on, and the first bucket that has others.
    pub(super) fn first_from(&self, first: usize, most: usize) -> (Vec<IndexEntry>, Option<usize>) {
        let mut entries = Vec::new();
        for (number, bucket) in self.buckets().iter().enumerate().skip(first) {
            let room = most - entries.len();
            entries.extend(bucket.iter().take(room));
            if room < bucket.len() {
                return (entries, Some(number));
            }
        }
        (entries, None)
    }

    /// Removes entries that [`RecentEntries::first_from`] has just returned.
    pub(super) fn remove_first(&self, entries: &[IndexEntry]) {
        let mut buckets = self.buckets_mut();
        for (half, _) in entries {
            let bucket = &mut buckets[part_of(*half, BUCKET_BITS)];
            bucket.pop_front();
            if bucket.is_empty() {
                bucket.shrink_to_fit();
            }
        }
    }

    /// Returns true if the index has both entries of an event.
    pub(super) fn has(
        &self,
        connection: &Connection,
        event: &StoredEvent,
    ) -> rusqlite::Result<bool> {
        let position = event.record.position.get().cast_signed();
        for name in [event.stream, event.identity] {
            if self.last_entry(connection, name.half(), position + 1)? != Some(position) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns the position of the last event with this fingerprint, and its stream as of then.
    pub(super) fn last(
        &self,
        connection: &Connection,
        column: IndexColumn,
        name: Fingerprint,
    ) -> rusqlite::Result<Option<(Position, StreamEnd)>> {
        let select = match column {
            IndexColumn::Stream => {
                "SELECT version, slot FROM events WHERE position = ?1 AND stream = ?2"
            }
            IndexColumn::Identity => {
                "SELECT version, slot FROM events WHERE position = ?1 AND identity = ?2"
            }
        };
        let mut before = i64::MAX;
        while let Some(position) = self.last_entry(connection, name.half(), before)? {
            let mut statement = connection.prepare_cached(select)?;
            let end = statement.query_row(params![position, name], |row| {
                Ok(StreamEnd { version: row.get(0).map(i64::cast_unsigned)?, slot: row.get(1)? })
            });
            if let Some(end) = end.optional()? {
                return Ok(Some((Position::new(position.cast_unsigned()), end)));
            }
            // Only the half in the index matches. The search goes on before this event.
            before = position;
        }
        Ok(None)
    }

    /// Returns the last position before `before` with an entry for half a fingerprint. Memory has
    /// the later entries, so it is searched first.
    pub(super) fn last_entry(
        &self,
        connection: &Connection,
        half: i64,
        before: i64,
    ) -> rusqlite::Result<Option<i64>> {
        if let Some(position) = self.in_memory(half, before) {
            return Ok(Some(position));
        }
        let select = "SELECT position FROM entries WHERE half = ?1 AND position < ?2 \
                      ORDER BY position DESC LIMIT 1";
        connection.prepare_cached(select)?.query_row([half, before], |row| row.get(0)).optional()
    }

    /// Returns the same as [`RecentEntries::last_entry`], if it is in memory.
    pub(super) fn in_memory(&self, half: i64, before: i64) -> Option<i64> {
        let bucket = &self.buckets()[part_of(half, BUCKET_BITS)];
        let last = bucket.partition_point(|entry| *entry < (half, before)).checked_sub(1)?;
        Some(bucket[last]).filter(|entry| entry.0 == half).map(|(_, position)| position)
    }

    /// Returns up to `most` positions after `after`, up to `head`, that have an entry for this
    /// fingerprint. The index has only half of it, so the event there may have another one.
    pub(super) fn positions(
        &self,
        connection: &Connection,
        name: Fingerprint,
        after: Position,
        head: Position,
        most: usize,
    ) -> rusqlite::Result<Vec<Position>> {
        let half = name.half();
        let after = after.get().cast_signed();
        let head = head.get().cast_signed();
        // Memory is read first, because an entry is removed from it only after it is in the file.
        let mut found: BTreeSet<i64> = {
            let bucket = &self.buckets()[part_of(half, BUCKET_BITS)];
            let later = bucket.range(bucket.partition_point(|entry| *entry <= (half, after))..);
            let recent = later.take_while(|entry| **entry <= (half, head)).take(most);
            recent.map(|&(_, position)| position).collect()
        };
        let select = "SELECT position FROM entries WHERE half = ?1 AND ?2 < position AND position <= ?3 \
                      ORDER BY position LIMIT ?4";
        let mut statement = connection.prepare_cached(select)?;
        let limit = i64::try_from(most).unwrap_or(i64::MAX);
        for position in statement.query_map([half, after, head, limit], |row| row.get(0))? {
            found.insert(position?);
        }
        Ok(found.into_iter().take(most).map(|at| Position::new(at.cast_unsigned())).collect())
    }
}

/// Returns the error for an event that the index does not find.
pub(super) fn lacks(event: &str) -> LogError {
    let detail = format!("its index lacks {event} (a restore of its own file makes a new index)");
    LogError::Corrupt { detail }
}

/// Writes entries to the file. It may have some of them since an earlier start.
pub(super) fn insert(connection: &Connection, entries: &[IndexEntry]) -> rusqlite::Result<()> {
    let insert = statements!("INSERT OR IGNORE INTO entries", "(?,?)");
    insert_rows(connection, insert, entries, |statement, first, (half, position)| {
        statement.raw_bind_parameter(first, half)?;
        statement.raw_bind_parameter(first + 1, position)
    })
}

/// Records that the file has all entries up to an event.
pub(super) fn set_indexed(connection: &Connection, end: LogTail) -> rusqlite::Result<()> {
    let replace = "INSERT OR REPLACE INTO indexed (rowid, position, checksum) VALUES (1, ?1, ?2)";
    connection.execute(replace, params![end.position.get().cast_signed(), end.checksum]).map(drop)
}

/// Returns the position up to which the file has all entries.
pub(super) fn indexed(connection: &Connection) -> rusqlite::Result<Position> {
    let select = "SELECT position FROM indexed JOIN events USING (position, checksum)";
    let position = connection.query_row(select, [], |row| row.get(0)).optional()?;
    Ok(Position::new(position.map_or(0, i64::cast_unsigned)))
}
