//! A restored log lacks what happened between its backup and the restore.
//!
//! A job that was open in the backup may have been done in that gap, and a lost event may have made it
//! moot. So it waits for an operator. If it was due in the gap, its request also counts as sent, which
//! begins its idempotency window.
//!
//! A restore writes no record of the journal, since an import may yet bring the later ones from the
//! replaced log. It leaves a `RestoreRecord`, which the journal adopts before it starts any job.

use std::collections::BTreeMap;

use super::columns::ReactionColumns;
use super::failure_kind::FailureKind;
use super::id::HashedId;
use super::journal::ReactionJournal;
use super::ledger::{JobFailure, LedgerChange, ReactionJob, WorkState};
use super::request::RequestProgress;
use super::view_poll::locate;
use crate::log::metadata::RestoreRecord;
use crate::services::Services;
use crate::writer::{ClusterJob, WriteError};

/// The journal has this text, and such work is recognised by it.
pub(super) const RESTORED: &str = "it was open in a restored backup, so it may be done already, or a lost event may \
    have made it moot: retry it, or discard it";

/// The restores of a log.
#[derive(Debug, Clone, Default)]
pub(super) struct RestoreGaps {
    pub(super) records: Vec<RestoreRecord>,
    /// For each restore that the journal has adopted, the time of its last record before.
    pub(super) starts: Vec<i64>,
    /// The number of those whose adoption the log has.
    pub(super) saved: usize,
}

impl RestoreGaps {
    pub(super) const fn are_adopted(&self) -> bool {
        self.records.len() <= self.starts.len()
    }

    /// Returns the restores that are not adopted yet.
    fn new_records(&self) -> impl Iterator<Item = &RestoreRecord> {
        self.records.iter().skip(self.starts.len())
    }

    /// Returns true if a restore that is not adopted yet pauses the reactions.
    pub(super) fn will_pause(&self) -> bool {
        self.new_records().any(|record| record.pauses)
    }

    /// Returns the failure that holds a new job, if the last restore has brought back its event. The
    /// journal of a backup lacks the jobs of its last events.
    pub(super) fn hold(&self, work: &ReactionJob) -> Option<JobFailure> {
        let record = self.records.last().filter(|record| record.holds)?;
        (1..=record.position).contains(&work.position).then(|| held(work))
    }

    /// Returns what the receiver may have seen of a job that is due at a time, also within the gaps.
    pub(super) fn progress(&self, work: &ReactionJob, due: i64) -> RequestProgress {
        let mut progress = work.progress(due);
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

fn held(work: &ReactionJob) -> JobFailure {
    JobFailure { attempts: work.attempts(), ..JobFailure::new(WorkState::Failed, RESTORED) }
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
        if self.restores.new_records().any(|record| record.holds) {
            self.hold_open_jobs();
        }
        // A compacted log has its journal as of the compaction, also if it is restored to an earlier event.
        if let Some(head) = self.restores.new_records().map(|record| record.position).min() {
            let ahead = self.ledgers.iter().filter(|(_, it)| Some(head) < it.cursor);
            for name in ahead.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
                self.change(&name, LedgerChange::Cursor(head));
            }
        }
        let RestoreGaps { records, starts, .. } = &mut self.restores;
        starts.resize(records.len().max(starts.len()), self.time);
    }

    fn hold_open_jobs(&mut self) {
        let mut changes = Vec::new();
        for (name, ledger) in &self.ledgers {
            // A failed job waits already, and keeps its reason.
            for (id, work) in ledger.open.iter().filter(|(_, it)| it.state() != WorkState::Failed) {
                changes.push((name.clone(), LedgerChange::Trouble(*id, Some(held(work)))));
            }
        }
        for (name, change) in changes {
            self.change(&name, change);
        }
    }
}

impl Services {
    /// Returns the due times of the requests that a restore holds, by the ids of their jobs. Only the
    /// rows have them.
    pub(super) async fn restored_due_times(&self) -> Result<BTreeMap<HashedId, i64>, WriteError> {
        self.node.writer.in_cluster(ClusterJob::CatchUp).await?;
        let declared = self.reactions.declared();
        let mut journal = self.reactions.journal.lock().await;
        journal.read(self).await?;
        journal.adopt_restores();
        let mut due_times = BTreeMap::new();
        let requests =
            declared.reactions.iter().filter(|it| it.webhook.idempotency_window.is_some());
        for reaction in requests.cloned() {
            let open = journal.ledgers.get(&reaction.name).into_iter().flat_map(|it| &it.open);
            let held = open.filter(|(_, work)| work.failure_kind() == Some(FailureKind::Restored));
            let ids: BTreeMap<_, _> =
                held.filter_map(|(id, work)| Some((work.key?, *id))).collect();
            if ids.is_empty() {
                continue;
            }
            let salt = journal.salt(&self.node.writer).await?;
            let found = self.node.views.run_on_latest(move |engine| {
                let Ok(columns) = ReactionColumns::of(&reaction, engine) else { return Vec::new() };
                let keys = ids.keys().copied().collect();
                let rows = locate(engine, &reaction.view, &columns, &salt, &keys);
                let timed = rows.iter().filter(|(_, (_, row))| columns.due(row).is_ok());
                timed.map(|(key, (_, row))| (ids[key], columns.due_millis(row))).collect()
            });
            due_times.extend(found.await.map_err(|_| WriteError::Stopped)?);
        }
        Ok(due_times)
    }
}
