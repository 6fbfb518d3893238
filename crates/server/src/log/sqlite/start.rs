//! Reads the last events when a log is opened, to check them and to build the index entries that the
//! file lacks.

use std::path::Path;
use std::{panic, thread};

use everview_core::Position;
use rusqlite::Connection;

use super::fingerprint::Fingerprint;
use super::index::{self, IndexEntry};
use super::reader::{PAGE, Shared};
use super::{event, file, salvage};
use crate::log::LogError;

/// How many of the last events are always checked, and also decrypted.
const ALWAYS_CHECKED: u64 = 4_096;

/// The most events that are checked because the index lacks them. Of earlier ones, only the names are read.
const MOST_CHECKED: u64 = if cfg!(test) { 1 << 13 } else { 1 << 16 };

/// The fewest earlier events that two threads read.
const FEWEST_SHARED: u64 = 4_096;

/// The most pages of a log whose table of answers is checked: 16 MB.
const MOST_CHECKED_PAGES: i64 = 4_096;

/// Reads the last events, and returns the position up to which the file has all entries.
pub(super) fn read_latest(
    (file, connection): (&Path, &Connection),
    shared: &Shared,
) -> Result<Position, LogError> {
    // The event at which the index ends may be damaged. Then all entries are built anew.
    let indexed = salvage::unless_damaged(index::indexed(connection).map_err(LogError::from))?;
    let indexed = indexed.unwrap_or_default();
    let head = shared.head();
    // Another process may have written since the head was read.
    let indexed = indexed.min(head);
    let checked = Position::new(head.get().saturating_sub(ALWAYS_CHECKED));
    let first = indexed.min(checked);
    let middle = Position::new(first.get().midpoint(checked.get()));
    let add = |entries: Vec<IndexEntry>| {
        shared
            .recent
            .add_all(entries.into_iter().filter(|(_, at)| indexed.get() < at.cast_unsigned()));
    };
    let read = |connection: &Connection, mut after: Position, until: Position| {
        let unchecked = until.min(Position::new(head.get().saturating_sub(MOST_CHECKED)));
        let mut all = Vec::new();
        // If a name cannot be read, the check finds out which events are damaged.
        if let Some(named) = unchecked_entries(connection, after, unchecked) {
            all = named;
            after = unchecked;
        }
        all.extend(entries(connection, shared, (after, until), false)?);
        add(all);
        Ok::<_, LogError>(())
    };
    add(entries(connection, shared, (checked, head), true)?);
    if checked.get() - first.get() < FEWEST_SHARED {
        read(connection, first, checked)?;
    } else {
        thread::scope(|scope| {
            let earlier = scope.spawn(|| read(&file::open_to_read(file)?, first, middle));
            let later = read(connection, middle, checked);
            earlier.join().unwrap_or_else(|panic| panic::resume_unwind(panic)).and(later)
        })?;
    }
    Ok(indexed)
}

/// Returns the entries of the events after a position up to another, if each has its names.
fn unchecked_entries(
    connection: &Connection,
    after: Position,
    until: Position,
) -> Option<Vec<IndexEntry>> {
    let select =
        "SELECT position, stream, identity FROM events WHERE ?1 < position ORDER BY position";
    let mut statement = connection.prepare(select).ok().filter(|_| after < until)?;
    let mut rows = statement.query([after.get().cast_signed()]).ok()?;
    let mut entries = Vec::new();
    for position in after.next().get().cast_signed()..=until.get().cast_signed() {
        let row = rows.next().ok()?.filter(|row| row.get(0) == Ok(position))?;
        for column in [1, 2] {
            entries.push((row.get::<_, Fingerprint>(column).ok()?.half(), position));
        }
    }
    Some(entries)
}

/// Checks the pages with answers and memos, if that takes only a moment. No checksum shows a row that
/// its page no longer counts.
pub(super) fn check_answers(connection: &Connection) -> Result<(), LogError> {
    let pages: i64 = connection.pragma_query_value(None, "page_count", |row| row.get(0))?;
    if MOST_CHECKED_PAGES < pages {
        return Ok(());
    }
    let found: String =
        connection.query_row("PRAGMA quick_check(answers)", [], |row| row.get(0))?;
    let detail = "a page of its answers and memos is malformed";
    if found == "ok" { Ok(()) } else { Err(LogError::Corrupt { detail: detail.into() }) }
}

/// Checks that the file's index, which ends at `indexed`, finds the last events. It has no checksums.
pub(super) fn check_index(
    connection: &Connection,
    shared: &Shared,
    indexed: Position,
) -> Result<(), LogError> {
    let checked = Position::new(shared.head().get().saturating_sub(ALWAYS_CHECKED));
    let _transaction = connection.unchecked_transaction()?;
    for (half, position) in entries(connection, shared, (checked, indexed), false)? {
        if shared.recent.last_entry(connection, half, position + 1)? != Some(position) {
            return Err(index::lacks(&format!("event {position}")));
        }
    }
    Ok(())
}

/// Checks the events after a position up to another, and returns their entries.
fn entries(
    connection: &Connection,
    shared: &Shared,
    (mut after, until): (Position, Position),
    decrypts: bool,
) -> Result<Vec<IndexEntry>, LogError> {
    let (keys, mut entries, mut highest_slot) = (shared.keys.as_deref(), Vec::new(), None);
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
                        entries.extend(event.entries());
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
