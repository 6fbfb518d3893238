//! The changes that operators and imports make to reactions. Any node takes them.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde::Deserialize;
use utoipa::IntoParams;

use super::failure_kind::FailureKind;
use super::id::HashedId;
use super::imports::{ImportRecord, ImportStage, ImportStep};
use super::journal::ReactionJournal;
use super::ledger::{DeliveryState, JobFailure, JobOutcome, LedgerChange, ReactionJob, WorkState};
use super::receiver_backoff::receiver_of;
use super::request::{EXPIRED, RequestProgress};
use super::settings::secret_of;
use super::skipped_rows::{OperatorDecision, SkippedRows};
use crate::log::LogError;
use crate::log::metadata::IMPORTS;
use crate::platform::{clock, logging};
use crate::services::Services;
use crate::writer::{ClusterJob, WriteError};

/// How long an import or an erasure waits for the worker, and how often it polls.
const WORKER_TIMEOUT: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The work that a request is about.
#[derive(Debug, Clone, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct WorkSelection {
    /// The name of a reaction; without it, all.
    pub(crate) reaction: Option<String>,
    /// The `id` of one job.
    pub(crate) work: Option<String>,
    /// Only the jobs with this kind of failure. A retry then treats each as if `work` named it, except
    /// that a `restored` job does not go beyond its `idempotency_window`.
    #[param(inline)]
    pub(crate) kind: Option<FailureKind>,
    /// True for the skipped rows of `reaction`, in place of its work.
    #[serde(default)]
    #[param(required = false)]
    pub(crate) skipped: bool,
    /// For a retry: true if the receiver has not acted on the requests so far. They are made anew from
    /// the present rows and definitions, also beyond the `idempotency_window`.
    #[serde(default)]
    #[param(required = false)]
    pub(crate) undelivered: bool,
}

impl Services {
    /// Tries failed work or skipped rows, or gives them up. Returns their number, or none if there is no
    /// such reaction.
    pub(crate) async fn resolve_jobs(
        &self,
        selection: &WorkSelection,
        decision: OperatorDecision,
    ) -> Result<Option<u64>, WriteError> {
        let due_times = match (decision, selection.kind) {
            (OperatorDecision::Retry, Some(FailureKind::Restored)) => {
                self.restored_due_times().await?
            }
            _ => BTreeMap::new(),
        };
        self.change_reactions(selection.reaction.as_deref(), |journal, name| {
            if selection.skipped {
                resolve_skipped(journal, name, decision)
            } else {
                self.resolve_open(journal, name, selection, decision, &due_times)
            }
        })
        .await
    }

    fn resolve_open(
        &self,
        journal: &mut ReactionJournal,
        name: &str,
        selection: &WorkSelection,
        decision: OperatorDecision,
        due_times: &BTreeMap<HashedId, i64>,
    ) -> u64 {
        let declared = self.reactions.declared();
        let is_removed = selection.reaction.is_some() && declared.get(name).is_none();
        let window = declared.get(name).and_then(|it| it.webhook.idempotency_window);
        let now = clock::now().millis();
        let has_expired = |progress: &RequestProgress| {
            window.is_some_and(|it| progress.has_expired(it, self.reactions.settings.timeout, now))
        };
        let last_state = match decision {
            OperatorDecision::Retry => WorkState::Retrying,
            OperatorDecision::Discard if selection.work.is_some() || is_removed => {
                WorkState::Waiting
            }
            OperatorDecision::Discard => WorkState::Failed,
        };
        let open = journal.ledger(name).open.iter().filter(|(id, work)| {
            work.state() <= last_state
                && selection.kind.is_none_or(|it| work.failure_kind() == Some(it))
                && selection.work.as_ref().is_none_or(|it| *it == id.to_string())
        });
        let jobs: Vec<_> = open.map(|(id, work)| (*id, work.clone())).collect();
        let mut count = 0;
        let mut urls = Vec::new();
        for (id, work) in jobs {
            // A restored request counts as sent by its due time, which may still change. So an operator
            // who overrules that doubt does so for any time.
            let progress = if window.is_some() && selection.overrules(&work) {
                journal.restores.progress(&work, 0)
            } else {
                work.progress(0)
            };
            let due = due_times.get(&id).copied();
            let due = due.or((work.failure_kind() == Some(FailureKind::Expired)).then_some(0));
            let at_receiver = due.map_or(progress, |due| journal.restores.progress(&work, due));
            let change = match decision {
                OperatorDecision::Discard => LedgerChange::Finish(id, JobOutcome::Discarded),
                OperatorDecision::Retry => {
                    if let Some(failure) =
                        lasting_failure(&work, selection, has_expired(&at_receiver))
                    {
                        if work.trouble.as_ref() != Some(&failure) {
                            journal.change(name, LedgerChange::Trouble(id, Some(failure)));
                        }
                        continue;
                    }
                    urls.extend(work.request.as_ref().map(|progress| progress.url));
                    LedgerChange::Note(id, retried(work, progress, selection))
                }
            };
            journal.change(name, change);
            count += 1;
        }
        match (decision, declared.get(name)) {
            (OperatorDecision::Retry, Some(reaction)) if 0 < count => {
                urls.extend(receiver_of(reaction));
                journal.end_backoffs_of(&urls);
            }
            (OperatorDecision::Discard, _) if is_removed && !selection.is_narrowed() => {
                journal.change(name, LedgerChange::Census(None));
            }
            _ => {}
        }
        count
    }

    /// Pauses one reaction or all. Returns the number of those that were not paused, or none if there
    /// is no such reaction.
    pub(crate) async fn pause_reactions(
        &self,
        reaction: Option<&str>,
    ) -> Result<Option<u64>, WriteError> {
        self.change_reactions(reaction, |journal, name| {
            (journal.ledger(name).cursor.is_some() && set_paused(journal, name, true)).into()
        })
        .await
    }

    /// Ends the pauses of operators and receivers, and without a name also that of an import. Returns
    /// the number of reactions that had one, or none if there is no such reaction.
    pub(crate) async fn resume_reactions(
        &self,
        reaction: Option<&str>,
    ) -> Result<Option<u64>, WriteError> {
        let declared = self.reactions.declared();
        let resume = |journal: &mut ReactionJournal, name: &str| {
            let had_backoff = declared.get(name).is_some_and(|it| journal.end_backoffs(it));
            u64::from(set_paused(journal, name, false) || had_backoff)
        };
        let mut count = self.change_reactions(reaction, resume).await?;
        let now = clock::now().millis();
        let running: Vec<_> = self.reactions.journal.lock().await.imports.running(now).collect();
        for import in running.into_iter().filter(|_| reaction.is_none()) {
            self.announce_import(&ImportStep::new(import, ImportStage::Stop, false)).await?;
            count = Some(declared.reactions.len() as u64);
        }
        Ok(count)
    }

    /// Changes one reaction or all, and sums up the results. Returns none if there is no such reaction.
    async fn change_reactions(
        &self,
        reaction: Option<&str>,
        change: impl Fn(&mut ReactionJournal, &str) -> u64,
    ) -> Result<Option<u64>, WriteError> {
        self.node.writer.in_cluster(ClusterJob::CatchUp).await?;
        self.change_journal(|journal| {
            let names = journal.ledgers.keys().filter(|name| reaction.is_none_or(|it| it == *name));
            let names: Vec<String> = names.cloned().collect();
            let exists = reaction.is_none() || !names.is_empty();
            exists.then(|| names.iter().map(|name| change(journal, name)).sum())
        })
        .await
    }

    /// Returns true if there are reactions, and the other region does their work.
    pub(crate) fn reacts_elsewhere(&self) -> bool {
        !self.reactions.declared().reactions.is_empty()
            && !self.reactions.settings.is_in_working_region()
    }

    /// Records a step of an import. Returns false if there is no reaction that it could concern.
    pub(crate) async fn announce_import(&self, step: &ImportStep) -> Result<bool, WriteError> {
        self.node.writer.in_cluster(ClusterJob::CatchUp).await?;
        let mut journal = self.reactions.journal.lock().await;
        loop {
            journal.read(self).await?;
            let time = clock::now().millis();
            let has_reactions =
                journal.first_cursor().is_some() || !self.reactions.declared().reactions.is_empty();
            if !has_reactions && journal.imports.running(time).next().is_none() {
                return Ok(false);
            }
            let record = ImportRecord {
                position: self.node.writer.head().await?.get(),
                time,
                step: step.clone(),
            };
            let text = serde_json::to_string(&record).map_err(|it| LogError::Other(it.into()))?;
            if self
                .node
                .writer
                .add_metadata_records(vec![(IMPORTS.name(journal.imports.last + 1), text)])
                .await?
            {
                self.reactions.changed.notify_one();
                return Ok(has_reactions);
            }
        }
    }

    /// Returns the skipped rows of each reaction after the imports so far, or none if the worker takes long.
    pub(crate) async fn skipped_rows(&self) -> Result<Option<BTreeMap<String, u64>>, WriteError> {
        let head = self.node.feed.head().get();
        self.wait_for_journal(|journal| {
            let skipped = journal.ledgers.iter().map(|(name, it)| (name.clone(), it.skipped()));
            journal.imports.ends().all(|end| head < end).then(|| skipped.collect())
        })
        .await
    }

    /// Waits until the journal has the work of the events so far. A worker that followed them after an
    /// erasure would take the rows that the erasure brings for news.
    pub(crate) async fn note_work_before_erasure(&self) -> Result<(), WriteError> {
        if self.reactions.declared().reactions.is_empty() || self.reacts_elsewhere() {
            return Ok(());
        }
        let head = self.node.feed.head().get();
        let is_noted =
            |journal: &ReactionJournal| journal.first_cursor().is_none_or(|it| head <= it);
        self.reactions.changed.notify_one();
        // An erasure is a duty, so a reaction that has stopped must not prevent it.
        if self.wait_for_journal(|journal| is_noted(journal).then_some(())).await?.is_none() {
            logging::warn!(
                "a reaction has not reached position {head} before an erasure, and may act on rows \
                 that the erasure brings: pause it, and look at its work in GET /reactions"
            );
        }
        Ok(())
    }

    /// Returns the first result of polling the latest journal, or none if the worker takes long.
    async fn wait_for_journal<T>(
        &self,
        probe: impl Fn(&ReactionJournal) -> Option<T>,
    ) -> Result<Option<T>, WriteError> {
        let start = Instant::now();
        while start.elapsed() < WORKER_TIMEOUT {
            let mut journal = self.reactions.journal.lock().await;
            journal.read(self).await?;
            if let Some(result) = probe(&journal) {
                return Ok(Some(result));
            }
            drop(journal);
            // The worker may be another node, whose records nothing here announces.
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(None)
    }

    /// Returns the secret with which this node signs posts.
    pub(crate) async fn webhook_secret(&self) -> Result<String, WriteError> {
        if let Some(secret) = self.reactions.settings.secrets.first() {
            return Ok(secret.clone());
        }
        Ok(secret_of(&self.reactions.journal.lock().await.webhook_key(&self.node.writer).await?))
    }
}

impl WorkSelection {
    /// Returns true if it has only some jobs of a reaction.
    pub(crate) const fn is_narrowed(&self) -> bool {
        self.work.is_some() || self.kind.is_some()
    }

    /// Returns true if the operator has decided on this very failure. Whoever retries all jobs after an
    /// outage or a restore has not looked for each at the receiver.
    fn decides_on(&self, work: &ReactionJob) -> bool {
        let is_named = matches!(self.kind, Some(FailureKind::Expired | FailureKind::Outdated));
        (is_named || self.work.is_some()) && work.key.is_some()
    }

    fn overrules(&self, work: &ReactionJob) -> bool {
        self.vouches_for(work) || self.decides_on(work)
    }

    /// Returns true if the operator says that a job was not delivered, and no response says otherwise.
    fn vouches_for(&self, work: &ReactionJob) -> bool {
        self.undelivered && work.delivery != Some(DeliveryState::Accepted)
    }
}

/// Returns the failure of a job that this retry cannot help.
fn lasting_failure(
    work: &ReactionJob,
    selection: &WorkSelection,
    has_expired: bool,
) -> Option<JobFailure> {
    let failure = work.trouble.clone().filter(|it| it.state == WorkState::Failed)?;
    if selection.overrules(work) {
        return None;
    }
    let is_unusable = matches!(failure.kind(), FailureKind::Erased | FailureKind::Outdated);
    // A retry for a failing receiver is no decision on the jobs of a restore.
    let is_held = failure.kind() == FailureKind::Restored && selection.kind.is_none();
    if is_held || work.key.is_none() || is_unusable && work.progress(0).unconfirmed_since.is_some()
    {
        return Some(failure);
    }
    // The worker may still have the response to an accepted request, which then needs no repeat.
    let needs_repeat =
        work.delivery != Some(DeliveryState::Accepted) || failure.kind() == FailureKind::Expired;
    (has_expired && needs_repeat).then(|| JobFailure { reason: EXPIRED.into(), ..failure })
}

/// Returns a job as an operator's retry leaves it.
fn retried(
    mut work: ReactionJob,
    mut progress: RequestProgress,
    selection: &WorkSelection,
) -> ReactionJob {
    let kind = work.trouble.take().map(|failure| failure.kind());
    if progress.unconfirmed_since.is_none() {
        return work;
    }
    if selection.vouches_for(&work) {
        progress.refused = Some(progress.number).filter(|number| 0 < *number);
        progress.unconfirmed_since = None;
        progress.is_missing = false;
        work.delivery = None;
    } else if selection.decides_on(&work) {
        progress.is_forced |= matches!(kind, Some(FailureKind::Expired | FailureKind::Restored));
        progress.allows_old_row |= kind == Some(FailureKind::Outdated);
    }
    ReactionJob { request: Some(progress.into()), ..work }
}

fn resolve_skipped(journal: &mut ReactionJournal, name: &str, decision: OperatorDecision) -> u64 {
    let ledger = journal.ledger(name);
    let is_open =
        |skipped_count: &SkippedRows| 0 < ledger.skipped() && skipped_count.decision.is_none();
    let Some(skipped_count) = ledger.skipped_count.filter(is_open) else { return 0 };
    journal.change(
        name,
        LedgerChange::Census(Some(SkippedRows { decision: Some(decision), ..skipped_count })),
    );
    skipped_count.skipped
}

/// Returns false if it was so before.
fn set_paused(journal: &mut ReactionJournal, name: &str, is_paused: bool) -> bool {
    let differs = journal.ledger(name).is_paused != is_paused;
    if differs {
        journal.change(name, LedgerChange::Paused(is_paused));
    }
    differs
}
