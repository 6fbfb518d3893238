//! An engine that folds the events of a log.

use everview_core::{Engine, Position};
use everview_protocol::wire::Merger;

use crate::feed::{Commit, uniform};
use crate::log::LogReader;

/// An engine, and the merger that reads events into it.
pub(crate) struct LogEngine {
    pub(crate) engine: Engine,
    merger: Merger,
}

impl LogEngine {
    /// Creates a wrapper around an engine.
    pub(crate) fn new(engine: Engine) -> Self {
        Self { merger: Merger::new(engine.limits()), engine }
    }

    /// Folds up to `most` of the next events in the log. Returns false if there were none.
    ///
    /// # Errors
    ///
    /// Why the views cannot go on.
    pub(crate) fn read(&mut self, log: &mut dyn LogReader, most: usize) -> Result<bool, String> {
        let records = log
            .read(self.engine.head(), most)
            .map_err(|error| format!("the views cannot read the log: {error}"))?;
        let Some(last) = records.last().map(|record| record.position) else { return Ok(false) };
        for stretch in records.chunk_by(|a, b| a.epoch == b.epoch) {
            let lines = stretch.iter().flat_map(|record| [uniform(&record.json), "\n".into()]);
            self.merger.receive(&mut self.engine, stretch[0].epoch, &lines.collect::<String>());
        }
        self.arrive(last).map(|()| true)
    }

    /// Folds the events of a commit that the engine lacks.
    ///
    /// # Errors
    ///
    /// As those of [`LogEngine::read`].
    pub(super) fn take(&mut self, commit: &Commit) -> Result<(), String> {
        let lines = commit.lines_after(self.engine.head());
        self.merger.receive(&mut self.engine, commit.epoch(), &String::from_utf8_lossy(&lines));
        self.arrive(commit.last().max(self.engine.head()))
    }

    /// Moves the playhead to the last event. It must be at `last`, since the engine may not refuse
    /// an event that the log accepted.
    fn arrive(&mut self, last: Position) -> Result<(), String> {
        let head = self.engine.head();
        self.engine.seek(head);
        if head == last {
            return Ok(());
        }
        let refused = self.engine.intake().refusals.last();
        let refused = refused.map(|refused| refused.reason.to_string());
        let refused = refused.unwrap_or_else(|| "it was dropped as a repeated event".into());
        Err(format!("the views refused an event up to {last}: {refused}"))
    }
}
