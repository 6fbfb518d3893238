//! An engine that folds the events of a log.

use std::time::{Duration, Instant};

use everview_core::{Engine, Epoch, Position};
use everview_sync::wire::Merger;

use super::FoldError;
use crate::feed::{Commit, uniform};
use crate::log::{LogReader, Record};

/// How long one step should take, so that requests and a stop need not wait for slow views.
const STEP_TIME: Duration = Duration::from_millis(100);

/// The maximum number of events of the first step, when the speed of the views is not known yet.
const FIRST_STEP: usize = 256;

/// The fewest events of a step. Some views take as long for one event as for many.
const MIN_STEP: usize = 64;

/// An engine, and the merger that reads events into it.
#[expect(missing_debug_implementations, reason = "it is public only for the command")]
pub struct LogEngine {
    pub engine: Engine,
    merger: Merger,
    /// The maximum number of events of the next step.
    pace: usize,
    /// The bytes of the events since its memory was last looked at.
    pub(super) unchecked: u64,
    /// The bytes of the events since its last snapshot.
    pub(super) unsaved_bytes: u64,
}

impl LogEngine {
    /// Creates a wrapper around an engine.
    pub fn new(engine: Engine) -> Self {
        let merger = Merger::new(engine.limits());
        Self { merger, engine, pace: FIRST_STEP, unchecked: 0, unsaved_bytes: 0 }
    }

    /// Begins again, after the engine has lost all events.
    pub(super) fn restart(&mut self) {
        *self = Self::new(std::mem::take(&mut self.engine));
    }

    /// Folds some of the next events like [`LogEngine::read`], but none after `last`.
    ///
    /// # Errors
    ///
    /// Also when the log ends before.
    pub(super) fn read_up_to(
        &mut self,
        log: &mut dyn LogReader,
        last: Position,
        limit: usize,
    ) -> Result<(), FoldError> {
        let head = self.engine.head();
        let left = usize::try_from(last.get().saturating_sub(head.get())).unwrap_or(usize::MAX);
        let has_read = self.read(log, limit.min(left))?;
        if has_read { Ok(()) } else { Err(FoldError::MissingEvent(head.next())) }
    }

    fn receive(&mut self, epoch: Epoch, lines: &str, versions: impl Iterator<Item = u64>) {
        let head = self.engine.head();
        self.unchecked = self.unchecked.saturating_add(lines.len() as u64);
        self.unsaved_bytes += lines.len() as u64;
        self.merger.receive(&mut self.engine, epoch, lines);
        self.engine.set_versions(head, versions);
    }

    /// Folds up to `limit` of the next events in the log, and fewer if the views are slow. Returns
    /// false if there were none.
    ///
    /// # Errors
    ///
    /// Why the views cannot go on.
    pub fn read(&mut self, log: &mut dyn LogReader, limit: usize) -> Result<bool, FoldError> {
        let records = log.read(self.engine.head(), limit.min(self.pace)).map_err(FoldError::Log)?;
        self.take_records(&records)
    }

    /// Returns the maximum number of events that the next step should have.
    pub(super) const fn pace(&self) -> usize {
        self.pace
    }

    /// Folds records that are the next in the log. Returns false if there are none.
    ///
    /// # Errors
    ///
    /// As those of [`LogEngine::read`].
    pub(crate) fn take_records(&mut self, records: &[Record]) -> Result<bool, FoldError> {
        let Some(last) = records.last().map(|record| record.position) else { return Ok(false) };
        for stretch in records.chunk_by(|a, b| a.epoch == b.epoch) {
            // A text that grows would take three times the size of a large event meanwhile.
            let mut lines = String::with_capacity(stretch.iter().map(|it| it.json.len() + 1).sum());
            lines.extend(stretch.iter().flat_map(|record| [uniform(&record.json), "\n".into()]));
            let versions = stretch.iter().map(|record| record.version);
            self.receive(stretch[0].epoch, &lines, versions);
        }
        self.arrive(last, &|| true).map(|()| true)
    }

    /// Returns true if the engine may have the events in another order than the log.
    pub(crate) const fn is_merged(&self) -> bool {
        self.merger.has_stamps()
    }

    /// Drops or reads events, until the engine has those of the log up to a position.
    ///
    /// # Errors
    ///
    /// As those of [`LogEngine::read`].
    pub(super) fn end_at(
        &mut self,
        log: &mut dyn LogReader,
        last: Position,
    ) -> Result<(), FoldError> {
        if last < self.engine.head() {
            self.merger.rewind(&mut self.engine, last);
        }
        while self.engine.head() < last {
            let missing = usize::try_from(last.get() - self.engine.head().get());
            if !self.read(log, missing.unwrap_or(usize::MAX))? {
                break;
            }
        }
        Ok(())
    }

    /// Folds the events of a commit that the engine lacks, as long as `goes_on` returns true.
    ///
    /// # Errors
    ///
    /// As those of [`LogEngine::read`].
    pub(super) fn take(
        &mut self,
        commit: &Commit,
        goes_on: &dyn Fn() -> bool,
    ) -> Result<(), FoldError> {
        let lines = commit.lines_after(self.engine.head());
        let versions = commit.versions_after(self.engine.head());
        // Checking is several times as fast as replacing.
        let lines =
            str::from_utf8(&lines).map_or_else(|_| String::from_utf8_lossy(&lines), Into::into);
        self.receive(commit.epoch(), &lines, versions);
        self.arrive(commit.last().max(self.engine.head()), goes_on)
    }

    /// Moves the playhead to the last event. It must be at `last`, since the engine may not refuse
    /// an event that the log accepted.
    fn arrive(&mut self, last: Position, goes_on: &dyn Fn() -> bool) -> Result<(), FoldError> {
        let head = self.engine.head();
        while self.engine.position() < head && self.engine.failure().is_none() && goes_on() {
            let start = Instant::now();
            let from = self.engine.position().get();
            let count =
                usize::try_from(head.get() - from).map_or(self.pace, |left| left.min(self.pace));
            self.engine.seek(Position::new(from + count as u64));
            let is_quick = start.elapsed() < STEP_TIME;
            self.pace =
                if is_quick { self.pace.max(2 * count) } else { count.div_ceil(2).max(MIN_STEP) };
        }
        if head == last {
            return Ok(());
        }
        let refused = self.engine.intake().refusals.last();
        let refused = refused.map(|refused| refused.reason.to_string());
        let refused = refused.unwrap_or_else(|| "it was dropped as a repeated event".into());
        Err(FoldError::RefusedEvent { last, reason: refused })
    }
}
