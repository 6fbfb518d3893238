//! The index of events by stream, and by source and id.
//!
//! An entry is half a fingerprint and a position. The file sorts entries by fingerprint, so those
//! of successive events are on different pages. Writing each with its event would write a page per
//! entry.
//!
//! The latest entries are therefore kept in memory. When there are enough, they are written in the
//! order of the file, a few with each append, so that a page takes several at once. Entries that
//! were not written when the process ended are built from the events at the next start.

use std::collections::BTreeSet;
use std::mem;
use std::ops::Bound;
use std::sync::{PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use everview_core::Position;
use rusqlite::{Connection, OptionalExtension as _, params};

use super::StreamEnd;
use super::event::StoredEvent;
use super::fingerprint::Fingerprint;
use super::terms::End;

/// Half of a fingerprint, and the position of an event that has it.
type IndexEntry = (i64, i64);

/// The fewest events whose entries stay in memory: this many, or the length of the log divided by
/// the second number if that is more. The more pages there are, the more entries must be written
/// together for a page to take several.
const MIN_RECENT_EVENTS: u64 = 1 << 15;
const RECENT_DIVISOR: u64 = 32;

/// The entries that may not be in the file yet, shared by the writer and the readers.
#[derive(Debug, Default)]
pub(super) struct RecentEntries(RwLock<EntrySets>);

#[derive(Debug, Default)]
struct EntrySets {
    /// Entries of the latest events.
    latest: BTreeSet<IndexEntry>,
    /// Earlier entries, which are being written to the file.
    leaving: BTreeSet<IndexEntry>,
}

/// The columns by which events are found.
#[derive(Debug, Clone, Copy)]
pub(super) enum Column {
    Stream,
    Identity,
}

impl RecentEntries {
    fn parts(&self) -> RwLockReadGuard<'_, EntrySets> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn parts_mut(&self) -> RwLockWriteGuard<'_, EntrySets> {
        self.0.write().unwrap_or_else(PoisonError::into_inner)
    }

    /// Removes all entries.
    pub(super) fn clear(&self) {
        *self.parts_mut() = EntrySets::default();
    }

    /// Adds the entries of events that were written.
    pub(super) fn add(&self, events: &[StoredEvent]) {
        let latest = &mut self.parts_mut().latest;
        for event in events {
            let position = event.record.position.get().cast_signed();
            latest.extend([event.stream, event.identity].map(|name| (name.half(), position)));
        }
    }

    /// Returns the number of entries that are not being written yet.
    pub(super) fn len(&self) -> usize {
        self.parts().latest.len()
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
        column: Column,
        name: Fingerprint,
    ) -> rusqlite::Result<Option<(Position, StreamEnd)>> {
        let select = match column {
            Column::Stream => {
                "SELECT version, slot FROM events WHERE position = ?1 AND stream = ?2"
            }
            Column::Identity => {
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
        {
            let parts = self.parts();
            let mut recent = [&parts.latest, &parts.leaving]
                .into_iter()
                .filter_map(|part| part.range((half, 0)..(half, before)).next_back());
            if let Some(&(_, position)) = recent.next() {
                return Ok(Some(position));
            }
        }
        let select = "SELECT position FROM entries WHERE half = ?1 AND position < ?2 \
                      ORDER BY position DESC LIMIT 1";
        connection.prepare_cached(select)?.query_row([half, before], |row| row.get(0)).optional()
    }

    /// Returns up to `most` positions after `after`, up to `head`, that have an entry for this
    /// fingerprint. The index has only half of it, so the event there may have another one.
    pub(super) fn positions(
        &self,
        connection: &Connection,
        name: Fingerprint,
        (after, head): (Position, Position),
        most: usize,
    ) -> rusqlite::Result<Vec<Position>> {
        let (half, after, head) =
            (name.half(), after.get().cast_signed(), head.get().cast_signed());
        // Memory is read first, because an entry is removed from it only after it is in the file.
        let mut found: BTreeSet<i64> = {
            let parts = self.parts();
            let range = (Bound::Excluded((half, after)), Bound::Included((half, head)));
            let recent = [&parts.latest, &parts.leaving].map(|part| part.range(range).take(most));
            recent.into_iter().flatten().map(|&(_, position)| position).collect()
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

/// Moves entries from memory to the file.
#[derive(Debug)]
pub(super) struct Indexer {
    /// The fewest events whose entries stay in memory.
    pub(super) fewest: u64,
    /// The last entry that was written of the current batch. None if no batch is being written.
    last: Option<IndexEntry>,
    /// The end of the log up to which the file has all entries when the current batch is written.
    end: End,
}

impl Default for Indexer {
    fn default() -> Self {
        Self { fewest: MIN_RECENT_EVENTS, last: None, end: End::default() }
    }
}

impl Indexer {
    /// Writes up to `most` entries of the current batch. Returns the last one, for [`Self::wrote`],
    /// or None when the batch is complete.
    pub(super) fn write(
        &self,
        connection: &Connection,
        recent: &RecentEntries,
        most: usize,
    ) -> rusqlite::Result<Option<IndexEntry>> {
        let Some(mut last) = self.last else { return Ok(None) };
        // The file may have some of them since an earlier start.
        let mut insert =
            connection.prepare_cached("INSERT OR IGNORE INTO entries VALUES (?1, ?2)")?;
        let mut written = 0;
        for &entry in recent.parts().leaving.range((Bound::Excluded(last), Bound::Unbounded)) {
            if written == most {
                return Ok(Some(last));
            }
            insert.execute([entry.0, entry.1])?;
            (last, written) = (entry, written + 1);
        }
        let replace =
            "INSERT OR REPLACE INTO indexed (rowid, position, checksum) VALUES (1, ?1, ?2)";
        let End { position, checksum } = self.end;
        connection.execute(replace, params![position.get().cast_signed(), checksum])?;
        Ok(None)
    }

    /// Records the result of [`Self::write`] after the transaction. When a batch is complete and
    /// enough entries are in memory, the next batch begins. Memory must have the entries of all
    /// events up to `end`.
    pub(super) fn wrote(&mut self, last: Option<IndexEntry>, recent: &RecentEntries, end: End) {
        if last.is_some() {
            self.last = last;
        } else {
            let fewest = self.fewest.max(end.position.get() / RECENT_DIVISOR);
            self.next(recent, end, 2 * fewest);
        }
    }

    /// Writes all entries of a log that ends at `end`.
    pub(super) fn write_all(
        &mut self,
        connection: &Connection,
        recent: &RecentEntries,
        end: End,
    ) -> rusqlite::Result<()> {
        loop {
            self.write(connection, recent, usize::MAX)?;
            self.next(recent, end, 1);
            if self.last.is_none() {
                return Ok(());
            }
        }
    }

    fn next(&mut self, recent: &RecentEntries, end: End, enough: u64) {
        let mut parts = recent.parts_mut();
        // Dropped after the lock is released, because freeing many entries takes time.
        let _written = mem::take(&mut parts.leaving);
        self.last = None;
        if enough <= parts.latest.len() as u64 {
            parts.leaving = mem::take(&mut parts.latest);
            (self.last, self.end) = (Some((i64::MIN, 0)), end);
        }
        drop(parts);
    }
}

/// Returns the position up to which the file has all entries.
pub(super) fn indexed(connection: &Connection) -> rusqlite::Result<Position> {
    let select = "SELECT position FROM indexed JOIN events USING (position, checksum)";
    let position = connection.query_row(select, [], |row| row.get(0)).optional()?;
    Ok(Position::new(position.map_or(0, i64::cast_unsigned)))
}
