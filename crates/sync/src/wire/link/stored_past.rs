//! The stored events that a link has skipped at its start, because its engine has their rows from a table dump.
//!
//! To append, a link needs only a [`PastSummary`] of these events. To remove or insert events, or to list the streams
//! of a slice, it needs the position and stream of each. So it calls [`Link::require_past`] first.

use alloc::boxed::Box;
use alloc::vec::{IntoIter, Vec};

use everview_cluster::Cursor;
use everview_core::Position;
use everview_core::json::Json;

use super::persistence::cursor_in;
use super::{Link, LinkAction};
use crate::wire::SliceSum;

/// A summary of the first events, with which a link can go on after them without reading them.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PastSummary {
    /// The position of the last one in the node's log.
    pub(crate) last: Position,
    /// Their sum, if they are of a slice.
    pub(crate) sum: SliceSum,
}

#[derive(Debug)]
pub(super) struct StoredPast {
    count: u64,
    cursor: Cursor,
    unread: IntoIter<Vec<u8>>,
    /// A link that only reads the blocks, and checks them as those of any start.
    reader: Link,
    /// The events that were read and not yet taken. None once a block has not fitted.
    events: Option<Vec<LinkAction>>,
}

impl Link {
    /// Returns the summary of its first events, unless a transaction is open that may have changed them.
    pub(crate) fn summarise_first(&self, count: u64) -> Option<PastSummary> {
        let last = self.server_position(Position::new(count)).filter(|_| self.held.is_none())?;
        let sum = match &self.filtered {
            Some(filtered) => filtered.sum_of_first(count)?,
            None => SliceSum::default(),
        };
        Some(PastSummary { last, sum })
    }

    /// Lets a new link skip blocks with so many events, before it resumes with the later ones.
    pub(crate) fn skip_past(
        &mut self,
        head: Json<'_>,
        blocks: Vec<Vec<u8>>,
        count: u64,
        summary: PastSummary,
    ) -> Option<()> {
        let cursor = cursor_in(head)?;
        let mut reader = Self::new(self.addresses.clone(), 0, self.until);
        reader.filtered = self.filtered.as_mut().map(|filtered| filtered.skip_past(count, summary));
        self.resume_at(summary.last);
        let unread = blocks.into_iter();
        self.past =
            Some(Box::new(StoredPast { count, cursor, unread, reader, events: Some(Vec::new()) }));
        Some(())
    }

    /// Returns the next events that were skipped, or an empty list after the last. Returns none if they are damaged.
    pub(in crate::wire) fn next_of_past(&mut self) -> Option<Vec<LinkAction>> {
        self.read_block_of_past();
        self.past.as_mut()?.events.as_mut().map(core::mem::take)
    }

    /// Reads all events that were skipped.
    pub(super) fn require_past(&mut self) {
        while self.read_block_of_past().is_some() {}
    }

    /// Returns none if no block is left.
    fn read_block_of_past(&mut self) -> Option<()> {
        let StoredPast { count, cursor, unread, reader, events } = &mut **self.past.as_mut()?;
        let is_read = reader.resume_part(cursor, &unread.next()?, events.as_mut()?).is_some();
        let is_last = unread.as_slice().is_empty();
        if !is_read || is_last && reader.count() != *count {
            *events = None;
        } else if let Some(past) = reader.filtered.take_if(|_| is_last) {
            self.held.iter_mut().for_each(|held| held.count += past.positions.len());
            self.filtered.as_mut()?.prepend(past);
        }
        Some(())
    }
}
