//! The erasures that a node's copy has seen. They stand also if the shared log loses them.
//!
//! An erasure is noted by its slot. Another history may give that slot to another stream, so before
//! the copy is made anew, the notes are changed to name the streams.

use std::collections::BTreeSet;

use rusqlite::Connection;
use rusqlite::types::FromSql;

use super::fingerprint::Fingerprint;
use super::index::IndexColumn;
use super::{BatchRows, DroppedStream, SqliteLog};
use crate::log::LogError;

/// Deletes all notes, except for one about each erased stream. It needs the events.
pub(super) const CLEAR_OTHER_NOTES: &str = "
    INSERT OR IGNORE INTO notes SELECT 'erased stream ' || hex(stream), stream FROM events
    WHERE slot IN (SELECT content FROM notes WHERE name GLOB 'erased slot *');
    DELETE FROM notes WHERE name NOT GLOB 'erased stream *'";

/// Forgets the dropped streams, except for a note about each erased one. It needs the notes about slots.
pub(super) const CLEAR_DROPPED_STREAMS: &str = "
    INSERT OR IGNORE INTO notes SELECT 'erased stream ' || hex(stream), stream FROM dropped
    WHERE slot IN (SELECT content FROM notes WHERE name GLOB 'erased slot *');
    DELETE FROM dropped";

/// The streams that were erased in the histories that a copy had before.
#[derive(Debug, Default)]
pub(crate) struct ErasedStreams(BTreeSet<Fingerprint>);

impl ErasedStreams {
    /// Returns the slots that a group uses for these streams.
    pub(crate) fn slots_in(&self, rows: &BatchRows) -> Vec<u32> {
        let erased = rows.subjects().filter(|(stream, _)| self.0.contains(stream));
        erased.map(|(_, slot)| slot).collect()
    }

    /// Returns the slots that these streams have among dropped ones.
    pub(crate) fn slots_of_dropped(&self, dropped: &[DroppedStream]) -> Vec<u32> {
        dropped.iter().filter(|it| self.0.contains(&it.stream)).map(|it| it.slot).collect()
    }
}

/// Returns the contents of the notes about each erased `slot`, or each erased `stream`.
pub(super) fn noted<T: FromSql, C: FromIterator<T>>(
    copy: &Connection,
    kind: &str,
) -> rusqlite::Result<C> {
    let mut select = copy.prepare("SELECT content FROM notes WHERE name GLOB ?1")?;
    let pattern = format!("erased {kind} *");
    select.query_map([pattern], |row| row.get(0))?.collect()
}

impl SqliteLog {
    /// Notes that a slot is erased in the history of the copy.
    pub(crate) fn note_erasure(&mut self, slot: u32) -> Result<(), LogError> {
        self.with_connection(|_, connection| {
            let insert = "INSERT OR IGNORE INTO notes VALUES ('erased slot ' || ?1, ?1)";
            Ok(connection.prepare_cached(insert)?.execute([slot]).map(drop)?)
        })
    }

    /// Returns the slots that erased streams have in the copy, and the streams of earlier histories.
    pub(crate) fn erasures(&mut self) -> Result<(BTreeSet<u32>, ErasedStreams), LogError> {
        self.with_connection(|log, connection| {
            let mut slots: BTreeSet<u32> = noted(connection, "slot")?;
            let streams: BTreeSet<Fingerprint> = noted(connection, "stream")?;
            for &stream in &streams {
                let last = log.last(connection, IndexColumn::Stream, stream)?;
                slots.extend(last.and_then(|(_, end)| end.slot));
            }
            Ok((slots, ErasedStreams(streams)))
        })
    }
}
