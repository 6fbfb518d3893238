//! The first copying of the shared log, before the node answers from it.
//!
//! Nobody follows the node yet, so the groups of many entries are written as one.

use std::collections::VecDeque;
use std::time::{Duration, Instant};
use std::{fmt, thread};

use bytes::Bytes;

use super::apply::ReplicationMark;
use super::connection::PrefetchedPages;
use super::{RETRY_BACKOFF, Replica};
use crate::cluster::entry::{EntryChange, SharedLogEntry, hash};
use crate::log::{BatchRows, EventLog as _, LogError};
use crate::platform::logging;

/// The bytes of entries that are written in one transaction, and that are read meanwhile.
const BATCH_BYTES: u32 = 8 << 20;

/// The number of new entries that may be left for the time when the node answers.
const FEW_ENTRIES: u64 = 1_000;

/// How far a node that starts has copied the shared log.
#[derive(Debug, Clone, Copy, Default)]
pub struct CopyProgress {
    /// The number of entries in the copy, and in the shared log. An entry may have many events.
    pub(crate) entries: u64,
    pub(crate) total: u64,
    pub(crate) events: u64,
}

impl fmt::Display for CopyProgress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { entries, total, events } = self;
        if *total == 0 {
            return f.write_str("the node is starting");
        }
        write!(
            f,
            "the node is starting: it has copied {entries} of {total} entries of the shared log, \
             with {events} events"
        )
    }
}

/// How long a node that starts waits for its store.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum StartTimeout {
    /// It has nothing to serve, and ends. An election of `JetStream` fits in.
    ToStart,
    /// It then serves reads from its copy.
    ToServeCopy,
}

impl StartTimeout {
    /// Repeats an attempt while the store is away.
    pub(super) fn run<T>(
        self,
        mut attempt: impl FnMut() -> Result<T, LogError>,
    ) -> Result<T, LogError> {
        let time = Duration::from_secs(if self == Self::ToStart { 15 } else { 2 });
        let mut deadline = None;
        loop {
            let result = attempt();
            let Err(error @ LogError::Unavailable(_)) = &result else { return result };
            let deadline = deadline.get_or_insert_with(|| {
                logging::warn!("{error}. Trying for {time:?}");
                Instant::now() + time
            });
            if *deadline <= Instant::now() {
                return result;
            }
            thread::sleep(RETRY_BACKOFF);
        }
    }
}

impl Replica {
    /// Brings the copy up to date. If the store is away or the disk is full, the copy may have to do.
    pub(super) fn begin(&mut self, start_timeout: StartTimeout) -> Result<(), LogError> {
        let can_serve = start_timeout == StartTimeout::ToServeCopy && 0 < self.mark.number;
        let mut until = "the shared log is back";
        if self.is_set_up || !can_serve {
            match self.copy_at_start() {
                Err(LogError::Unavailable(_)) if can_serve => {}
                Err(LogError::Full) if can_serve => until = "its disk has room",
                result => return result,
            }
        }
        // A crash may have come between the note of an erasure and the end of its secret.
        for slot in self.store.erased.clone() {
            self.store.forget_secret(slot)?;
        }
        self.copy.notice_erasures();
        let events = self.copy.head().get();
        logging::warn!(events, "the node serves reads from its copy until {until}");
        self.starting = None;
        Ok(())
    }

    /// Copies the shared log, and what is added to it meanwhile.
    fn copy_at_start(&mut self) -> Result<(), LogError> {
        let mut last_round = u64::MAX;
        loop {
            let before = self.mark.number;
            // The time for a store that is away begins anew whenever the copy has got on.
            let is_through = StartTimeout::ToStart.run(|| match self.catch_up() {
                Err(LogError::Unavailable(_)) if before < self.mark.number => Ok(false),
                result => result.map(|()| true),
            })?;
            let round = self.mark.number.saturating_sub(before);
            // A node that is slower than the writers would never start.
            if is_through && (round <= FEW_ENTRIES || last_round <= round) {
                self.starting = None;
                return Ok(());
            }
            last_round = if is_through { round } else { u64::MAX };
        }
    }

    /// Copies the entries up to this one at least.
    pub(super) fn read_in_batches(&mut self, last: u64) -> Result<(), LogError> {
        // Sorting writes the whole index, which pays only if much of the log is missing.
        if self.mark.number < last / 2 {
            self.copy.begin_bulk_load();
        }
        let copied = self.copy_batches(last);
        self.copy.end_bulk_load().and(copied)
    }

    fn copy_batches(&mut self, last: u64) -> Result<(), LogError> {
        let mut pages = self.store.read_ahead(self.mark.number, last, BATCH_BYTES)?;
        let mut unread = VecDeque::new();
        self.report_progress(last);
        while self.mark.number < last {
            let mut rows = BatchRows::default();
            let mut mark = self.mark.clone();
            let other = self.gather(&mut rows, &mut mark, &mut unread, &mut pages, last);
            // The groups before an error are kept, or a store that often fails would never be copied.
            if self.mark.number < mark.number {
                self.insert(rows, mark)?;
            }
            let applied = other.and_then(|other| {
                other.map_or(Ok(()), |(number, bytes)| self.apply(number, &bytes))
            });
            self.report_progress(last);
            applied?;
        }
        Ok(())
    }

    /// Adds the next groups to a batch, and moves a mark past them. Returns the entry that has ended
    /// the batch, if it is no plain group.
    fn gather(
        &mut self,
        rows: &mut BatchRows,
        mark: &mut ReplicationMark,
        unread: &mut VecDeque<(u64, Bytes)>,
        pages: &mut PrefetchedPages,
        last: u64,
    ) -> Result<Option<(u64, Bytes)>, LogError> {
        let mut size = 0;
        while mark.number < last && size < BATCH_BYTES as usize {
            let Some((number, bytes)) = unread.pop_front() else {
                unread.extend(match self.store.call(async |_| Ok(pages.recv().await))? {
                    Some((page, _)) => page,
                    None => self.page(mark.number)?,
                });
                continue;
            };
            match SharedLogEntry::read(number, &bytes, &self.store.codec) {
                // The mark takes special note of the first entry.
                Ok(SharedLogEntry { previous, change: EntryChange::Group(group), .. })
                    if previous == mark.last && number == mark.number + 1 && 1 < number =>
                {
                    rows.append(group);
                }
                _ => return Ok(Some((number, bytes))),
            }
            mark.number = number;
            mark.last = hash(&bytes);
            size += bytes.len();
        }
        Ok(None)
    }

    fn report_progress(&self, total: u64) {
        if let Some(starting) = &self.starting {
            let entries = self.mark.number;
            let events = self.copy.head().get();
            starting.send_replace(CopyProgress { entries, total, events });
        }
    }
}
