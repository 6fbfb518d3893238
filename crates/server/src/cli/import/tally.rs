//! Counts and reports what an import does.

use std::fmt::Display;

use everview_node::log::{ImportOutcome, MovedEvent};
use everview_node::platform::logging::{eprint_line, printable};
use everview_node::services::reactions::ImportStage;

use super::announcer::ImportAnnouncer;
use super::{EventTarget, ImportError};
use crate::cli::progress::{TaskBar, counted};
use crate::cli::replay::ReplayOutcome;

/// How many refused events are listed one by one.
const MAX_LISTED: u64 = 20;

pub(super) struct ImportTally {
    pub(super) bar: TaskBar,
    announcer: ImportAnnouncer,
    /// The numbers of events that are written, and that the target had before.
    pub(super) new: u64,
    pub(super) known: u64,
    /// The number of receipts and metadata records that are written.
    pub(super) receipts: u64,
    /// The number of events that only their node may write, such as its audit.
    pub(super) own: u64,
    pub(super) refused: u64,
    /// True if the events lack something else that their files have.
    pub(super) has_losses: bool,
    /// True if the source has damaged receipts or metadata records that the target may lack.
    pub(super) lacks_receipts: bool,
    erased: u64,
    is_quiet: bool,
}

impl ImportTally {
    pub(super) fn new(is_quiet: bool, announcer: ImportAnnouncer) -> Self {
        let bar = TaskBar::new(is_quiet);
        Self {
            bar,
            announcer,
            new: 0,
            known: 0,
            receipts: 0,
            own: 0,
            refused: 0,
            has_losses: false,
            lacks_receipts: false,
            erased: 0,
            is_quiet,
        }
    }

    /// Counts the outcomes for some events.
    pub(super) fn count(&mut self, events: &[MovedEvent], arrivals: &[ImportOutcome]) {
        for (moved, arrival) in events.iter().zip(arrivals) {
            match arrival {
                ImportOutcome::Stored { is_new: true, .. } => self.new += 1,
                ImportOutcome::Stored { .. } => self.known += 1,
                ImportOutcome::Erased => self.erased += 1,
                ImportOutcome::Refused(reason) => {
                    self.refuse(&moved.event.source, &moved.event.id, reason);
                }
            }
        }
    }

    pub(super) fn refuse(&mut self, source: &str, id: &str, reason: &dyn Display) {
        self.refused += 1;
        if self.refused <= MAX_LISTED {
            self.say(&format!("the event `{id}` of `{source}` is refused: {reason}"));
        }
    }

    /// Writes a line above the progress bar.
    pub(super) fn say(&self, line: &str) {
        self.bar.suspend(|| eprint_line(&format!("everview: {}", printable(line))));
    }

    /// Tells the reactions of a target which events are written next.
    pub(super) fn announce(
        &mut self,
        target: &mut dyn EventTarget,
        events: &[MovedEvent],
    ) -> Result<(), ImportError> {
        if let Some(line) = self.announcer.announce(target, events)?.filter(|_| !self.is_quiet) {
            self.say(line);
        }
        Ok(())
    }

    /// Lets the reactions of a target go on after an import, whose result it passes on.
    pub(super) fn end_rest(
        &self,
        target: &mut dyn EventTarget,
        done: Result<(), ImportError>,
    ) -> Result<(), ImportError> {
        let stage = if done.is_ok() { ImportStage::End } else { ImportStage::Stop };
        let lines = self.announcer.finish(target, stage);
        for line in lines.iter().flatten().filter(|_| !self.is_quiet || done.is_err()) {
            self.say(line);
        }
        done.and(lines.map(drop))
    }

    /// Reports the totals, also those of an import that has stopped.
    pub(super) fn finish(
        self,
        done: Result<(), ImportError>,
    ) -> Result<ReplayOutcome, ImportError> {
        let mut totals = vec![format!("imported {}", counted(self.new, "event", "events"))];
        let others = [
            (self.receipts, "receipt or metadata record", "receipts and metadata records"),
            (self.known, "event was there already", "events were there already"),
            (
                self.erased,
                "event of an erased stream left out",
                "events of erased streams left out",
            ),
            (self.own, "event of a node itself left out", "events of a node itself left out"),
            (self.refused, "refused", "refused"),
        ];
        let others = others.into_iter().filter(|(count, ..)| 0 < *count);
        totals.extend(others.map(|(count, one, several)| counted(count, one, several)));
        let totals = totals.join(", ");
        match &done {
            Err(_) if 0 < self.new => {
                self.say(&format!("{totals}. The same command goes on from there"));
            }
            Ok(()) if !self.is_quiet || 0 < self.refused + self.erased => self.say(&totals),
            _ => {}
        }
        if done.is_ok() && self.lacks_receipts {
            return Err(ImportError::DamagedReceipts);
        }
        let is_clean = self.refused == 0 && !self.has_losses;
        done.map(|()| if is_clean { ReplayOutcome::Clean } else { ReplayOutcome::SomeRefused })
    }
}
