//! Reads the last events when a log is opened, to check them and to build the index entries that the
//! file lacks.

use std::path::Path;
use std::{panic, thread};

use everview_core::Position;
use rusqlite::Connection;

use super::index::{self, IndexEntry};
use super::indexer::{Indexer, MAX_PERIOD};
use super::reader::{PAGE, SharedReadState};
use super::{LogTail, bulk_load, event, file, salvage};
use crate::log::LogError;

/// How many of the last events are always checked, and also decrypted, as far as they have at most so
/// many bytes together. The very last one is checked in any case.
const ALWAYS_CHECKED: u64 = 4_096;
const MAX_CHECKED_BYTES: u64 = 16 << 20;

/// The fewest earlier events that two threads read.
const MIN_SHARED: u64 = 4_096;

/// The maximum number of pages of a log whose table of receipts is checked: 16 MB.
const MAX_CHECKED_PAGES: i64 = 4_096;

/// Returns the position after which the events are always checked.
fn checked_after(connection: &Connection, head: Position) -> Position {
    let first = head.get().saturating_sub(ALWAYS_CHECKED);
    let mut bytes = 0;
    // The check itself reports a page that cannot be read.
    let sizes = sizes(connection, Position::new(first), head).unwrap_or_default();
    let beyond = sizes.into_iter().rev().find(|(_, size)| {
        bytes += size;
        MAX_CHECKED_BYTES < bytes
    });
    beyond.map_or(Position::new(first), |(position, _)| position.min(head.previous()))
}

/// Returns the position and the bytes of each event after a position up to another. SQLite finds
/// these in the heads of the rows, without reading long events.
fn sizes(
    connection: &Connection,
    after: Position,
    until: Position,
) -> rusqlite::Result<Vec<(Position, u64)>> {
    let select = "SELECT position, octet_length(record) FROM events \
                  WHERE ?1 < position AND position <= ?2 ORDER BY position";
    let mut statement = connection.prepare(select)?;
    let rows = statement.query_map([after, until].map(|it| it.get().cast_signed()), |row| {
        let number = |column| row.get(column).map(i64::cast_unsigned);
        Ok((Position::new(number(0)?), number(1)?))
    })?;
    rows.collect()
}

fn index_end(connection: &Connection) -> Result<Position, LogError> {
    // The event at which the index ends may be damaged. Then all entries are built anew.
    let end = salvage::unless_damaged(index::indexed(connection).map_err(LogError::from))?;
    Ok(end.unwrap_or_default())
}

/// Completes the file's index if it lacks more events than sweeps ever leave. If one of them is damaged
/// or the disk is full, [`read_latest`] keeps their entries in memory instead.
pub(super) fn finish_bulk_load(
    file: &Path,
    connection: &Connection,
    shared: &SharedReadState,
    end: LogTail,
) -> Result<(), LogError> {
    let index_end = index_end(connection)?;
    if end.position.get().saturating_sub(index_end.get()) <= 4 * MAX_PERIOD {
        return Ok(());
    }
    for after in (index_end.get()..end.position.get()).step_by(PAGE) {
        let until = Position::new(after + PAGE as u64).min(end.position);
        entries(connection, shared, Position::new(after), until, false)?;
        if shared.damaged().is_some() {
            return Ok(());
        }
    }
    match bulk_load::build_index(file, connection, index_end, end) {
        Err(LogError::Full) => Ok(()),
        built => built,
    }
}

/// Reads the last events, and returns the state of the file's index.
pub(super) fn read_latest(
    file: &Path,
    connection: &Connection,
    shared: &SharedReadState,
) -> Result<Indexer, LogError> {
    let index_end = index_end(connection)?;
    let head = shared.head();
    // Another process may have written since the head was read.
    let index_end = index_end.min(head);
    let checked = checked_after(connection, head);
    let first = index_end.min(checked);
    let middle = Position::new(first.get().midpoint(checked.get()));
    let (earlier, later) = if checked.get() - first.get() < MIN_SHARED {
        (entries(connection, shared, first, checked, false)?, Vec::new())
    } else {
        thread::scope(|scope| {
            let earlier =
                scope.spawn(|| entries(&file::open_to_read(file)?, shared, first, middle, false));
            let later = entries(connection, shared, middle, checked, false);
            let earlier = earlier.join().unwrap_or_else(|panic| panic::resume_unwind(panic));
            Ok::<_, LogError>((earlier?, later?))
        })?
    };
    let last = entries(connection, shared, checked, head, true)?;
    let mut indexer = Indexer::new(index_end);
    let all = [earlier, later, last].into_iter().flatten();
    let lacking = all.filter(|([(_, position), _], _)| index_end.get() < position.cast_unsigned());
    shared.recent.add_all(lacking.flat_map(|(entries, bytes)| {
        indexer.add_bytes(bytes);
        entries
    }));
    Ok(indexer)
}

/// Checks the pages with receipts and metadata records, if that takes only a moment. No checksum
/// shows a row that its page no longer counts.
pub(super) fn check_receipts(connection: &Connection) -> Result<(), LogError> {
    let pages: i64 = connection.pragma_query_value(None, "page_count", |row| row.get(0))?;
    if MAX_CHECKED_PAGES < pages {
        return Ok(());
    }
    let found: String =
        connection.query_row("PRAGMA quick_check(answers)", [], |row| row.get(0))?;
    let detail = "a page of its receipts and metadata records is malformed";
    if found == "ok" { Ok(()) } else { Err(LogError::Corrupt { detail: detail.into() }) }
}

/// Checks that the file's index, which ends at `indexed`, finds the last events. It has no checksums.
pub(super) fn check_index(
    connection: &Connection,
    shared: &SharedReadState,
    indexed: Position,
) -> Result<(), LogError> {
    let checked = checked_after(connection, shared.head());
    let _transaction = connection.unchecked_transaction()?;
    let events = entries(connection, shared, checked, indexed, false)?;
    for (half, position) in events.into_iter().flat_map(|(entries, _)| entries) {
        if shared.recent.last_entry(connection, half, position + 1)? != Some(position) {
            return Err(index::lacks(&format!("event {position}")));
        }
    }
    Ok(())
}

/// Checks the events after a position up to another, and returns the entries and the bytes of each.
fn entries(
    connection: &Connection,
    shared: &SharedReadState,
    mut after: Position,
    until: Position,
    decrypts: bool,
) -> Result<Vec<([IndexEntry; 2], u64)>, LogError> {
    let keys = shared.keys.as_deref();
    let mut entries = Vec::new();
    let mut highest_slot = None;
    while after < until {
        match event::read(connection, after, until, PAGE, keys.filter(|_| decrypts)) {
            Ok(events) => {
                after = events.last().map_or(until, |event| event.record.position);
                for event in events {
                    // Anybody could have written it: checksums need no key.
                    if keys.is_some() && event.slot().is_none() {
                        shared.note_damage(event.record.position);
                    } else {
                        highest_slot = highest_slot.max(event.slot());
                        entries.push((event.entries(), event.bytes() as u64));
                    }
                }
            }
            // The events after it are still needed for the index.
            Err(LogError::Damaged { position, .. }) => {
                shared.note_damage(position);
                after = position;
            }
            Err(error) => return Err(error),
        }
    }
    // This fails if the file of secrets is an older copy.
    if let Some((keys, slot)) = keys.zip(highest_slot) {
        keys.subjects.get(slot)?;
    }
    Ok(entries)
}
