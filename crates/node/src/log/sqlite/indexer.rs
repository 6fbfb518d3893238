//! Moves index entries from memory to the file.
//!
//! A sweep goes through the entries in the order of the file, and writes a few with each append, so
//! that a page takes several at once. When it ends, the file has the entries of all events from
//! before it began. A start builds the others from the events.

use everview_core::Position;
use rusqlite::Connection;

use super::index::{self, IndexEntry, RecentEntries};
use super::terms::LogTail;

/// The events from one sweep to the next: the length of the log divided by the last number, but
/// within these bounds. The more pages there are, the more entries must be written together for a
/// page to take several. The upper bound limits the memory and the time of a start.
const MIN_PERIOD: u64 = 1 << 15;
pub(super) const MAX_PERIOD: u64 = if cfg!(test) { 1 << 8 } else { 1 << 18 };
const PERIOD_DIVISOR: u64 = 8;

/// The entries that are written with each event. An event adds two, so a sweep takes 0.4 periods.
const ENTRIES_PER_EVENT: usize = 5;

/// The bytes of events after which a sweep begins however few they are, unless it would write more.
pub(super) const PERIOD_BYTES: u64 = if cfg!(test) { 1 << 20 } else { 32 << 20 };

/// A sweep writes at most a page for each entry, and at most the whole index, which has about so many
/// bytes for each event.
const PAGE_BYTES: u64 = 4_096;
const INDEX_BYTES_PER_EVENT: u64 = 40;

/// The progress of the file's index.
#[derive(Debug)]
pub(super) struct Indexer {
    /// The fewest events from one sweep to the next.
    pub(super) fewest: u64,
    /// The position up to which the file has all entries.
    pub(super) indexed: Position,
    /// The bytes of the events after that position.
    lag_bytes: u64,
    sweep: Option<IndexSweep>,
}

#[derive(Debug, Clone, Copy)]
struct IndexSweep {
    /// The first bucket that the sweep has not emptied.
    bucket: usize,
    /// The end of the log when the sweep began.
    end: LogTail,
    /// The bytes of the events up to there that the file's index lacked.
    lag_bytes: u64,
}

/// The part of a sweep that one transaction writes.
#[derive(Debug, Default)]
pub(super) struct SweepStep {
    pub(super) entries: Vec<IndexEntry>,
    /// The bucket at which the next step begins, unless this is the last one.
    next: Option<usize>,
}

impl Indexer {
    /// Creates the indexer of a file that has all entries up to a position.
    pub(super) const fn new(indexed: Position) -> Self {
        Self { fewest: MIN_PERIOD, indexed, lag_bytes: 0, sweep: None }
    }

    /// Counts the bytes of events whose entries were added to memory.
    pub(super) const fn add_bytes(&mut self, bytes: u64) {
        self.lag_bytes += bytes;
    }

    fn period_bytes(&self, end: LogTail) -> u64 {
        let whole_index = end.position.get() * INDEX_BYTES_PER_EVENT;
        PERIOD_BYTES.max(whole_index.min(2 * self.lag(end) * PAGE_BYTES))
    }

    /// Returns the number of events whose entries a start would have to build.
    pub(super) const fn lag(&self, end: LogTail) -> u64 {
        end.position.get() - self.indexed.get()
    }

    /// Returns the number of entries to write with so many events of so many bytes. A restart begins its
    /// sweep anew, so a sweep that is late gets quicker. Otherwise frequent restarts would let none end.
    pub(super) fn pace(&self, events: usize, bytes: u64, end: LogTail) -> usize {
        let period_bytes = self.period_bytes(end);
        // Large events count as the share of a period that their bytes are.
        let by_bytes = bytes.saturating_mul(self.lag(end)) / period_bytes;
        let events = events.max(usize::try_from(by_bytes).unwrap_or(events));
        match (2 * self.lag(end) / MAX_PERIOD).max(2 * self.lag_bytes / period_bytes) {
            ..3 => ENTRIES_PER_EVENT * events,
            3 => 3 * ENTRIES_PER_EVENT * events,
            _ => 3 * ENTRIES_PER_EVENT * events.max(1_000),
        }
    }

    /// Writes up to `most` entries, if a sweep is under way.
    pub(super) fn write(
        &self,
        connection: &Connection,
        recent: &RecentEntries,
        most: usize,
    ) -> rusqlite::Result<SweepStep> {
        let Some(IndexSweep { bucket, end, .. }) = self.sweep else {
            return Ok(SweepStep::default());
        };
        let (entries, next) = recent.first_from(bucket, most);
        index::insert(connection, &entries)?;
        if next.is_none() {
            index::set_indexed(connection, end)?;
        }
        Ok(SweepStep { entries, next })
    }

    /// Removes the entries of a step from memory, after its transaction and before others are added.
    pub(super) fn wrote(&mut self, step: &SweepStep, recent: &RecentEntries) {
        let Some(sweep) = self.sweep else { return };
        recent.remove_first(&step.entries);
        self.sweep = step.next.map(|bucket| IndexSweep { bucket, ..sweep });
        if self.sweep.is_none() {
            self.indexed = sweep.end.position;
            self.lag_bytes -= sweep.lag_bytes;
        }
    }

    /// Begins a sweep if one is due. Memory must have the entries of the events up to `end`.
    pub(super) fn begin_if_due(&mut self, end: LogTail) {
        let period = (end.position.get() / PERIOD_DIVISOR).min(MAX_PERIOD).max(self.fewest);
        if period <= self.lag(end) || self.period_bytes(end) <= self.lag_bytes {
            self.sweep.get_or_insert(IndexSweep { bucket: 0, end, lag_bytes: self.lag_bytes });
        }
    }
}
