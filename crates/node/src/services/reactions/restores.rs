//! A restored log lacks what happened between its backup and the restore.
//!
//! Any request that was due in that gap may have been sent. A restore writes no record of the journal,
//! since an import may yet bring the later ones from the replaced log. It leaves a `RestoreRecord`,
//! which the journal adopts before it starts any job.
//!
//! An event in the gap may also have made a job due earlier. A reaction with an `idempotency_window`
//! has asked never to act twice, so all its restored jobs count as sent, whatever their due times are.

mod report;

use everview_sync::definitions::reactions::Reaction;

use super::journal::ReactionJournal;
use super::ledger::{LedgerChange, ReactionJob};
use super::request::RequestProgress;
use crate::log::metadata::RestoreRecord;
pub use report::RestoredLog;

/// The restores of a log.
#[derive(Debug, Clone, Default)]
pub(super) struct RestoreGaps {
    pub(super) records: Vec<RestoreRecord>,
    /// For each restore that the journal has adopted, the time of its last record before.
    pub(super) starts: Vec<i64>,
}

impl RestoreGaps {
    pub(super) const fn are_adopted(&self) -> bool {
        self.records.len() <= self.starts.len()
    }

    /// Returns true if a restore that is not adopted yet pauses the reactions.
    pub(super) fn will_pause(&self) -> bool {
        self.records.iter().skip(self.starts.len()).any(|record| record.pauses)
    }

    /// Returns what the receiver may have seen of a job that is due at a time, also within the gaps.
    pub(super) fn progress(
        &self,
        reaction: &Reaction,
        work: &ReactionJob,
        due: i64,
    ) -> RequestProgress {
        let mut progress = work.progress(due);
        let due = if reaction.webhook.idempotency_window.is_some() { i64::MIN } else { due };
        for (record, &start) in self.records.iter().zip(&self.starts).skip(progress.restores) {
            let is_restored = match work.position {
                0 => work.time <= record.time,
                position => position <= record.position,
            };
            // A sender may repeat an event that the restore has dropped.
            let is_of_gap = (start..=record.time).contains(&work.time);
            if (is_restored || is_of_gap) && due <= record.time {
                let earliest = if is_of_gap { work.time } else { start };
                progress.is_forced = false;
                progress.is_missing |= progress.unconfirmed_since.is_none();
                progress.unconfirmed_since.get_or_insert(earliest.max(due));
            }
        }
        RequestProgress { restores: self.starts.len(), ..progress }
    }
}

impl ReactionJournal {
    /// Takes in the restores since its last record.
    pub(super) fn adopt_restores(&mut self) {
        if self.restores.will_pause() {
            let running =
                self.ledgers.iter().filter(|(_, it)| it.cursor.is_some() || !it.open.is_empty());
            for name in running.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
                self.change(&name, LedgerChange::Paused(true));
            }
        }
        // A compacted log has its journal as of the compaction, also if it is restored to an earlier event.
        let new = self.restores.records.iter().skip(self.restores.starts.len());
        if let Some(head) = new.map(|record| record.position).min() {
            let ahead = self.ledgers.iter().filter(|(_, it)| Some(head) < it.cursor);
            for name in ahead.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
                self.change(&name, LedgerChange::Cursor(head));
            }
        }
        let RestoreGaps { records, starts } = &mut self.restores;
        starts.resize(records.len().max(starts.len()), self.time);
    }
}
