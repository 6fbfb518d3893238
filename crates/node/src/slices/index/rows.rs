//! The streams of a source's rows, which slices have only from their last insert on.
//!
//! After a deletion, a key may name the row of another tenant. The earlier events of its stream are *hidden*: the
//! index leaves them out of versions and sums. For a follower, an insert is a stream that leaves and enters
//! again, so it needs no message of its own.

use std::collections::BTreeSet;
use std::sync::Arc;

use everview_core::Position;

use super::{IndexedStream, MissingEvents, SliceIndex};
use crate::log::table_of;

impl IndexedStream {
    pub(super) fn missing(&self, had: u64, positions: Option<Vec<Position>>) -> MissingEvents {
        let since_insert = (0 < self.hidden).then_some(self.version);
        MissingEvents { stream: Arc::clone(&self.name), had, positions, since_insert }
    }
}

impl MissingEvents {
    /// Removes the hidden events from the positions of the stream's last events up to the change.
    pub(crate) fn retain_in_slice(&self, last: &mut Vec<Position>) {
        if let Some(count) = self.since_insert.and_then(|count| usize::try_from(count).ok()) {
            last.drain(..last.len().saturating_sub(count));
        }
    }
}

impl SliceIndex {
    /// Returns true if a stream is that of a row.
    pub(crate) fn is_row(&self, stream: &str) -> bool {
        !self.tables.is_empty() && table_of(stream).is_some_and(|it| self.tables.contains(it))
    }

    /// Returns true if it would count the events of one of its streams otherwise with these tables.
    pub(crate) fn depends_on_tables(&self, tables: &BTreeSet<String>) -> bool {
        let mut changed = self.tables.symmetric_difference(tables);
        changed.any(|table| {
            self.matching(&format!("{table}/*"))
                .map(|it| &self.streams[it])
                .any(|stream| stream.lacks_version || 1 < stream.hidden + stream.version)
        })
    }

    /// Like [`SliceIndex::add_event`], but hides the earlier events of the stream.
    pub(crate) fn add_insert(&mut self, name: &str, position: Position) {
        self.add_event(name, position);
        let Some(&number) = self.numbers.get(name) else { return };
        self.catalogue.edit(number, &mut self.streams[number], |stream| {
            stream.hidden += stream.version - 1;
            stream.version = 1;
        });
    }

    /// Hides the first events of streams that have just got their versions, as far as they have so many.
    pub(crate) fn hide(&mut self, counts: impl IntoIterator<Item = (Arc<str>, u64)>) {
        for (name, count) in counts {
            let Some(&number) = self.numbers.get(&name) else { continue };
            let stream = &mut self.streams[number];
            let more = count.saturating_sub(stream.hidden).min(stream.version);
            stream.hidden += more;
            stream.version -= more;
        }
    }
}
