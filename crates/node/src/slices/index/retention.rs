//! Lets streams enter the index and leave it, so that its memory does not grow with the log.
//!
//! The index has a stream while a relation has a row for it, or while it has events and matches a
//! loaded [pattern](super::patterns). A stream enters without its version, which the caller takes from
//! the log before the permissions are settled. Followers and the catalogue note streams by name, so a
//! stream can leave before they have read its last change.

use std::mem::{replace, take};
use std::sync::Arc;

use everview_core::Position;

use super::catalogue::MAX_CHANGES;
use super::{IndexedStream, SliceIndex};
use crate::log::is_reserved;

/// The bytes of a stream without rows beside its name, roughly.
const PATTERN_STREAM_BYTES: u64 = 190;

/// The number of streams that leave between two searches for followers that have stopped reading.
const STALL_CHECK_STREAMS: usize = 4_096;

impl IndexedStream {
    /// Returns the memory that it takes only for the sake of patterns, in bytes.
    pub(super) fn pattern_bytes(&self) -> u64 {
        if self.has_rows { 0 } else { PATTERN_STREAM_BYTES + self.name.len() as u64 }
    }
}

impl SliceIndex {
    /// Returns the number of a stream, which enters if the index lacks it. The node's own streams are
    /// in no slice, and have none.
    pub(super) fn enter(&mut self, name: &str) -> Option<usize> {
        if let Some(number) = self.numbers.get(name) {
            return Some(*number);
        }
        if is_reserved(name) {
            return None;
        }
        let name = Arc::<str>::from(name);
        let stream = IndexedStream {
            name: Arc::clone(&name),
            lacks_version: true,
            // The journal may still have changes from before the stream left.
            journaled: self.catalogue.changes,
            ..IndexedStream::default()
        };
        self.pattern_bytes += stream.pattern_bytes();
        let number = self.streams.insert(stream);
        self.numbers.insert(name, number);
        Some(number)
    }

    /// Does the same for a stream that gets a row, and so needs its version before it is settled.
    pub(super) fn enter_with_row(&mut self, name: &str) -> Option<usize> {
        let number = self.enter(name)?;
        if self.streams[number].lacks_version {
            self.entering.insert(number);
        }
        Some(number)
    }

    /// Returns true if [`SliceIndex::set_version`] may have an effect.
    pub(crate) fn wants_versions(&self) -> bool {
        !self.entering.is_empty() || self.has_patterns()
    }

    /// Gives a stream its version at the position of the index, if it needs one and has none yet.
    /// `last` is the position of its last event, or a later one. Returns true if [`SliceIndex::hide`] must follow.
    pub(crate) fn set_version(&mut self, name: &str, version: u64, last: Position) -> bool {
        let Some(stream) = self.stream_without_version(name) else { return false };
        stream.version = version;
        stream.last = last;
        stream.lacks_version = false;
        self.is_row(name)
    }

    /// Returns a stream if its version is not known. One that matches a pattern enters first.
    pub(super) fn stream_without_version(&mut self, name: &str) -> Option<&mut IndexedStream> {
        let number = match self.numbers.get(name) {
            Some(number) => *number,
            None if self.patterns.has_match(name) => self.enter(name)?,
            None => return None,
        };
        Some(&mut self.streams[number]).filter(|stream| stream.lacks_version)
    }

    /// Returns the streams that relations name, and that have no event.
    pub(crate) fn empty_streams(&self) -> impl Iterator<Item = &str> {
        let streams =
            self.streams.iter().filter(|it| it.has_rows && !it.lacks_version && it.version == 0);
        streams.map(|stream| &*stream.name)
    }

    /// Returns the streams that have got rows and still lack their versions.
    pub(crate) fn take_entering(&mut self) -> Vec<Arc<str>> {
        let streams = take(&mut self.entering).into_iter().map(|number| &self.streams[number]);
        streams.filter(|it| it.lacks_version).map(|it| Arc::clone(&it.name)).collect()
    }

    /// Removes a settled stream unless it is needed, and updates the count of memory.
    pub(super) fn retain_if_needed(&mut self, number: usize) {
        let Some(stream) = self.streams.get_mut(number) else { return };
        let has_rows = !stream.rows.is_empty() || self.reader_rows.contains_key(&number);
        self.pattern_bytes -= stream.pattern_bytes();
        self.streams_with_rows -= usize::from(replace(&mut stream.has_rows, has_rows));
        self.streams_with_rows += usize::from(has_rows);
        let may_have_events = stream.lacks_version || 0 < stream.version;
        if has_rows || may_have_events && self.patterns.has_match(&stream.name) {
            self.pattern_bytes += stream.pattern_bytes();
            return;
        }
        self.numbers.remove(&stream.name);
        self.streams.remove(number);
        self.removed += 1;
        if self.removed.is_multiple_of(STALL_CHECK_STREAMS) {
            self.end_stalled_followers();
        }
    }

    /// Ends the followers that have notes of very many streams which have left. One that reads
    /// nothing would otherwise collect a note for each stream that comes and goes.
    fn end_stalled_followers(&mut self) {
        let max_notes = self.numbers.len() + MAX_CHANGES;
        let stalled = self.followers.iter().filter(|(_, it)| max_notes < it.noted.len());
        for number in stalled.map(|(number, _)| *number).collect::<Vec<_>>() {
            self.end_follower(number);
        }
    }
}
