//! Carries the reactions over to a compacted log: their journal is restated with the new positions.

use std::collections::BTreeSet;

use everview_cluster::History;
use everview_core::Engine;
use everview_sync::definitions::reactions::Reaction;
use serde_json::json;

use super::Reactions;
use super::id::HashedId;
use super::imports::ImportRecord;
use super::job_data::{details_of, erasure_lineage, with_new_lineage};
use super::journal::{ReactionJournal, stored_salt};
use super::ledger::LedgerChange;
use super::request::request_record;
use super::view_poll::{all_rows, key_id};
use crate::log::LogError;
use crate::log::compaction::{CopyPlan, OldLog};
use crate::log::metadata::{IMPORTS, JOURNAL, RESTORES, RestoreRecord, parse_metadata};

/// The cursors and the open jobs of all reactions of a log.
pub(crate) struct OpenWork<'a> {
    log: &'a OldLog,
    journal: ReactionJournal,
}

/// The rows of some open jobs, each named by its reaction and its key.
#[derive(Debug, Clone, Default)]
pub(crate) struct RowNames {
    salt: [u8; 32],
    names: BTreeSet<(String, HashedId)>,
}

/// Says which jobs a log takes that has only some groups.
#[derive(Debug, Default)]
pub(crate) struct JobPlacement {
    /// The rows that the old log has. The other jobs go with the events that have caused them.
    pub(crate) found: RowNames,
    /// Those of them whose jobs the new log takes.
    pub(crate) taken: RowNames,
}

impl RowNames {
    pub(crate) fn is_empty(&self) -> bool {
        self.names.is_empty()
    }

    /// Returns those that the views of an engine have.
    pub(crate) fn within(&self, engine: &Engine, reactions: &[Reaction]) -> Self {
        let mut names = BTreeSet::new();
        for reaction in reactions.iter().filter(|_| !self.is_empty()) {
            let all = all_rows(engine, &reaction.view);
            let all = all.map(|(key, _)| (reaction.name.clone(), key_id(&self.salt, &key)));
            names.extend(all.filter(|name| self.names.contains(name)));
        }
        Self { salt: self.salt, names }
    }

    pub(crate) fn without(mut self, others: &Self) -> Self {
        self.names.retain(|name| !others.names.contains(name));
        self
    }

    fn has(&self, reaction: &str, key: Option<HashedId>) -> bool {
        key.is_some_and(|key| self.names.contains(&(reaction.into(), key)))
    }
}

impl<'a> OpenWork<'a> {
    pub(crate) fn of(log: &'a OldLog) -> Result<Self, LogError> {
        Ok(Self { log, journal: ReactionJournal::of_log(&mut |name| log.metadata(name))? })
    }

    /// Returns the position up to which all reactions have seen the events, if there are reactions.
    pub(crate) fn cursor(&self) -> Option<u64> {
        self.journal.first_cursor()
    }

    /// Returns the rows of all open jobs.
    pub(crate) fn rows(&self) -> Result<RowNames, LogError> {
        let ledgers = self.journal.ledgers.iter();
        let names = ledgers.flat_map(|(name, it)| it.by_key.keys().map(|key| (name.clone(), *key)));
        let salt = stored_salt(&mut |name| self.log.metadata(name))?.unwrap_or_default();
        Ok(RowNames { salt, names: names.collect() })
    }

    /// Returns the events that have caused open jobs, and those by which an erasure finds their requests.
    pub(crate) fn needed_events(&self) -> Result<BTreeSet<u64>, LogError> {
        let mut events = BTreeSet::new();
        for (_, change) in self.journal.restated() {
            if let LedgerChange::Note(_, job) = &change {
                events.insert(job.position);
            }
            for name in erasable_records(&change) {
                events.extend(self.log.events_of_erasable(&name)?);
            }
        }
        Ok(events)
    }

    /// Returns the names and texts of the metadata records for a new log that has this history.
    pub(crate) fn restated(
        &self,
        plan: &CopyPlan,
        placement: &JobPlacement,
        history: &History,
    ) -> Result<Vec<(String, String)>, LogError> {
        let mut changes = self.journal.restated();
        changes.retain_mut(|(reaction, change)| renumber(reaction, change, plan, placement));
        let texts = self.journal.first_records(&changes);
        let mut records: Vec<_> = (1..).map(|number| JOURNAL.name(number)).zip(texts).collect();

        let old_lineage = erasure_lineage(&self.log.history()?);
        let rewrite = |text| with_new_lineage(text, old_lineage, erasure_lineage(history));
        for name in changes.iter().flat_map(|(_, change)| erasable_records(change)) {
            records
                .extend(self.log.renumber_erasable(&name, plan, rewrite)?.map(|text| (name, text)));
        }
        for (number, restore) in (1..).zip(&self.journal.restores.records) {
            let restore =
                RestoreRecord { position: plan.new_position(restore.position), ..*restore };
            records.push((RESTORES.name(number), json!(restore).to_string()));
        }
        for number in 1.. {
            let name = IMPORTS.name(self.journal.imports.last + number);
            let Some(text) = self.log.metadata(&name)? else { break };
            let mut step: ImportRecord = parse_metadata(&name, &text)?;
            step.position = plan.new_position(step.position);
            records.push((IMPORTS.name(number), json!(step).to_string()));
        }
        Ok(records)
    }
}

/// Gives a change the positions of the new log. Returns false for a job that belongs to the log of another group.
fn renumber(
    reaction: &str,
    change: &mut LedgerChange,
    plan: &CopyPlan,
    placement: &JobPlacement,
) -> bool {
    let position = match change {
        LedgerChange::Note(_, job) if placement.found.has(reaction, job.key) => {
            if !placement.taken.has(reaction, job.key) {
                return false;
            }
            if !plan.keeps(job.position) {
                // As for an old row, no event of this log has caused it.
                job.rank.get_or_insert(std::mem::take(&mut job.position));
            }
            &mut job.position
        }
        LedgerChange::Note(_, job) if !plan.takes_jobs_of(job.position) => return false,
        LedgerChange::Note(_, job) => &mut job.position,
        LedgerChange::Begin { cursor, .. } => cursor,
        LedgerChange::Census(Some(census)) => &mut census.named_by_position,
        _ => return true,
    };
    *position = plan.new_position(*position);
    true
}

/// Returns the names of the requests and reasons that a change refers to.
fn erasable_records(change: &LedgerChange) -> Vec<String> {
    match change {
        LedgerChange::Note(id, job) => {
            let numbers =
                job.request.iter().flat_map(|it| it.refused.into_iter().chain([it.number]));
            let reason = job.trouble.as_ref().and_then(|failure| details_of(&failure.reason));
            numbers.map(|number| request_record(*id, number)).chain(reason).collect()
        }
        LedgerChange::Rejection(reason) => Vec::from_iter(details_of(reason)),
        LedgerChange::Backoff(Some(backoff)) => Vec::from_iter(details_of(&backoff.reason)),
        _ => Vec::new(),
    }
}

impl Reactions {
    /// Waits until the attempts under way have ended, and the journal has their outcomes and the latest cursors. No
    /// job begins until the result is dropped.
    pub(crate) async fn suspend(&self) -> impl Send + '_ {
        self.is_suspending.send_replace(true);
        let worker = self.task_lock.lock().await;
        self.is_suspending.send_replace(false);
        worker
    }

    /// Keeps all others from writing to the journal until the result is dropped.
    pub(crate) async fn lock_journal(&self) -> impl Send + '_ {
        self.journal.lock().await
    }
}
