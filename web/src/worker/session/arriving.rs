//! Showing a file while the rest of it is still read.

use everview_protocol::session::OpeningState;

use super::{Session, SessionMode};
use crate::worker::opening::{FileOpener, OpenedLog, OpeningError, OpeningStep};

impl Session {
    /// Shows the part of a file that was read.
    pub(in crate::worker) fn open_early(&mut self, opened: OpenedLog) {
        self.open(opened);
        self.mode = SessionMode::Arriving;
    }

    /// Reads on, into the engine that is shown or, before that, into one of its own.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be opened, or not be read to its end.
    pub(in crate::worker) fn read_on(
        &mut self,
        opening: &mut FileOpener,
    ) -> Result<OpeningStep, OpeningError> {
        let is_shown = opening.is_shown();
        let step = opening.step(is_shown.then(|| self.fork_set.root_mut()))?;
        let engine = if is_shown { Some(self.fork_set.root_mut()) } else { opening.engine() };
        let Some(engine) = engine else { return Ok(step) };
        let kept = self.budget.keep_now_and_then(engine);
        let events = engine.head().get();
        let had_to = kept.map_err(|bytes| OpeningError::Full { events, bytes })?;
        if is_shown && had_to {
            self.previous = None;
        }
        Ok(step)
    }

    /// Sets the most memory that an engine can take.
    #[cfg(test)]
    pub(in crate::worker) fn have(&mut self, bytes: u64) {
        self.budget.have(bytes);
    }

    /// Returns the progress of reading a file. `now` is in milliseconds.
    pub(in crate::worker) fn progress(&self, opening: &FileOpener, now: f64) -> OpeningState {
        opening.state(now, opening.is_shown().then(|| self.fork_set.root()))
    }

    /// Reads the last record of the file that is shown.
    pub(in crate::worker) fn finish_arriving(&mut self, opening: &mut FileOpener) {
        opening.finish_into(self.fork_set.root_mut());
        self.end_arriving();
        self.report_misfits();
    }

    /// Records that nothing more is read, so that the browser may keep the session.
    pub(in crate::worker) fn end_arriving(&mut self) {
        if matches!(self.mode, SessionMode::Arriving) {
            self.mode = SessionMode::File { was_sorted: false };
        }
    }
}
