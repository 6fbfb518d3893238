//! The response of `GET /reactions`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use everview_core::{Engine, Row, Timestamp};
use everview_sync::definitions::reactions::{Reaction, ReactionAction};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::{IntoParams, ToSchema};

use super::action::UNRECORDED;
use super::columns::ReactionColumns;
use super::failure_kind::{FailureKind, JobAction};
use super::id::HashedId;
use super::journal::{PauseReason, ReactionJournal};
use super::ledger::{JobFailure, ReactionJob, WorkState};
use super::receiver_backoff::{ReceiverBackoff, receiver_of};
use super::request::{RequestProgress, StoredRequest};
use super::restores::RestoreGaps;
use super::skipped_rows::KnownRows;
use super::summary::{ReactionCounts, ReactionProblem, ReactionsSummary};
use super::view_poll::{all_rows, locate};
use crate::platform::clock;
use crate::services::Services;
use crate::writer::{ClusterJob, WriteError};

/// The jobs that are listed for each reaction without `limit`.
const DEFAULT_WORK: usize = 100;

/// The query of the route that lists reactions.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct ListQuery {
    /// The maximum number of jobs to list for each reaction; 100 by default.
    #[param(example = 10)]
    limit: Option<usize>,
    /// Lists only the jobs with this kind of failure.
    #[param(inline)]
    kind: Option<FailureKind>,
}

/// The reactions of a node.
#[derive(Serialize, ToSchema)]
pub(crate) struct ReactionList {
    /// The name of the node that does the work.
    worker: Option<String>,
    reactions: Vec<ListedReaction>,
}

/// A reaction, with the number of its jobs in each state and with each outcome.
#[derive(Serialize, ToSchema)]
struct ListedReaction {
    name: String,
    /// The reason why none of its work is done.
    problem: Option<String>,
    /// True if an operator or a restore has paused it.
    is_paused: bool,
    /// The reason why it rests: an operator, an import or its receiver.
    pause: Option<String>,
    /// The last reason why the rules rejected its command, or why they got `on_failure`.
    rejection: Option<String>,
    failed: u64,
    retrying: u64,
    held: u64,
    waiting: u64,
    done: u64,
    rejected: u64,
    left: u64,
    discarded: u64,
    /// The number of its `failed` and `retrying` jobs for each `kind` that they have.
    #[schema(value_type = BTreeMap<String, u64>)]
    kinds: BTreeMap<FailureKind, u64>,
    /// The number of rows that have got no work, since an import or other definitions brought them.
    skipped: u64,
    /// The first of these rows.
    skipped_rows: Vec<Value>,
    /// The URL of its webhook, or `rust:` and the name of its function.
    #[serde(skip_serializing_if = "Option::is_none")]
    post: Option<String>,
    /// The type of its command.
    #[serde(skip_serializing_if = "Option::is_none")]
    command: Option<String>,
    /// Null if the reaction is no longer defined.
    view: Option<String>,
    /// Its open work, failed jobs first.
    work: Vec<ListedWork>,
}

/// An open job.
#[derive(Serialize, ToSchema)]
struct ListedWork {
    id: String,
    state: WorkState,
    /// The position of the event that made the row appear; 0 for an old row.
    position: u64,
    /// The row of a request that may have been delivered, or else the row while the view has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    row: Option<Value>,
    /// The time in RFC 3339 at which that row is due, or null.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    #[expect(clippy::option_option, reason = "the field may be absent or null")]
    due: Option<Option<String>>,
    /// The reason why the work is not done.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    /// The kind of its failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    kind: Option<FailureKind>,
    /// The steps that suit its failure. With `discard` among them, it needs an operator's decision.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    actions: Vec<JobAction>,
    #[serde(skip_serializing_if = "Option::is_none")]
    attempts: Option<u32>,
    /// A time in RFC 3339.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_attempt: Option<String>,
    /// The time in RFC 3339 since which the receiver may have acted on its request.
    #[serde(skip_serializing_if = "Option::is_none")]
    unconfirmed_since: Option<String>,
    /// The id that the receiver has got, if that is not `id`.
    #[serde(skip_serializing_if = "Option::is_none")]
    request_id: Option<String>,
    /// The job and the progress of a request that is stored.
    #[serde(skip)]
    request: Option<(HashedId, RequestProgress)>,
    /// The exact JSON of the row in the view.
    #[serde(skip)]
    row_json: String,
    #[serde(skip)]
    lane: Option<HashedId>,
}

/// The part of a ledger whose rows are looked up in the views.
struct LedgerExcerpt {
    reaction: Option<Arc<Reaction>>,
    salt: [u8; 32],
    open: Vec<(HashedId, ReactionJob)>,
    known: KnownRows,
    max_skipped: usize,
    restores: RestoreGaps,
    /// The backoffs of its URLs that have not passed.
    backoffs: BTreeMap<HashedId, ReceiverBackoff>,
}

impl Services {
    /// Returns each reaction with its numbers and some open jobs, failed ones first.
    pub(crate) async fn reactions_report(
        &self,
        query: ListQuery,
    ) -> Result<ReactionList, WriteError> {
        let limit = query.limit.unwrap_or(DEFAULT_WORK);
        // A test needs the work of all events so far. An operator needs a response also from a
        // worker that lags.
        if clock::stopped().is_some() {
            self.let_reactions_catch_up().await;
        }
        self.node.writer.in_cluster(ClusterJob::CatchUp).await?;
        let mut journal = self.reactions.journal.lock().await;
        journal.read(self).await?;
        // The worker may have yet to do so. The next read drops these changes.
        journal.adopt_restores();
        let known = |name: &str| match &self.reactions.summary().reactions.get(name)?.problem {
            Some(ReactionProblem::View(problem)) => Some(problem.clone()),
            _ => None,
        };
        let mut reactions = Vec::new();
        for (name, mut reaction_counts) in
            ReactionsSummary::new(self, &journal, false, known).reactions
        {
            let reaction = self.reactions.declared().get(&name).cloned();
            let has_rows = 0 < reaction_counts.skipped + reaction_counts.states.iter().sum::<u64>();
            let salt = if has_rows { journal.salt(&self.node.writer).await? } else { [0; 32] };
            let ledger = &journal.ledgers[&name];
            let mut open: Vec<_> = ledger.open.iter().collect();
            open.retain(|(_, work)| query.kind.is_none_or(|it| work.failure_kind() == Some(it)));
            open.sort_by_key(|(_, work)| (work.state(), work.position));
            let now = clock::now().millis();
            let backoffs = reaction.iter().flat_map(|it| journal.backoffs(it));
            let backoffs = backoffs.filter(|it| it.until.is_none_or(|until| now < until));
            let excerpt = LedgerExcerpt {
                open: open.into_iter().take(limit).map(|(id, it)| (*id, it.clone())).collect(),
                restores: journal.restores.clone(),
                known: Arc::clone(&ledger.known),
                max_skipped: limit.min(reaction_counts.skipped.try_into().unwrap_or(limit)),
                backoffs: backoffs.map(|it| (it.url(), it.clone())).collect(),
                reaction: reaction.clone(),
                salt,
            };
            if let Some(ReactionProblem::Gone(reason)) = &mut reaction_counts.problem {
                *reason = self.full_reason(reason).await?;
            }
            let mut listed =
                ListedReaction::new(name, &reaction_counts, reaction.as_deref(), &journal);
            if let Some(ReceiverBackoff { until: Some(until), reason, .. }) =
                excerpt.shared_backoff()
            {
                let until = Timestamp::from_millis(*until);
                let reason = self.full_reason(reason).await?;
                listed.pause.get_or_insert(format!("until {until}, since {reason}"));
            }
            let listed =
                self.node.views.run_on_latest(move |engine| excerpt.add_rows(listed, engine));
            reactions.push(listed.await.map_err(|_| WriteError::Stopped)?);
        }
        let worker = journal.worker.clone();
        drop(journal);
        for listed in &mut reactions {
            self.add_stored_data(listed).await?;
        }
        explain_waiting(&mut reactions);
        Ok(ReactionList { worker, reactions })
    }

    /// Adds the reasons and the requests that the journal only names.
    async fn add_stored_data(&self, listed: &mut ListedReaction) -> Result<(), WriteError> {
        if let Some(reason) = &mut listed.rejection {
            *reason = self.full_reason(reason).await?;
        }
        for work in &mut listed.work {
            if let Some(reason) = &mut work.reason {
                // The reason of the decider follows the sentence.
                let is_unrecorded = work.kind == Some(FailureKind::Unrecorded);
                let own = if is_unrecorded { UNRECORDED.len() } else { 0 };
                let (own, quoted) = reason.split_at_checked(own).unwrap_or(("", reason));
                *reason = format!("{own}{}", self.full_reason(quoted).await?);
            }
            if let Some((id, progress)) = work.request
                && let Some(request) =
                    StoredRequest::read(self, id, progress.number, &work.row_json).await?
            {
                work.request_id = (request.id != id).then(|| request.id.to_string());
                let is_repeated =
                    work.state == WorkState::Retrying && progress.refused == Some(progress.number);
                if is_repeated || work.unconfirmed_since.is_some() {
                    work.row = serde_json::from_str(&request.row).ok();
                }
            }
        }
        Ok(())
    }
}

impl ListedReaction {
    fn new(
        name: String,
        reaction_counts: &ReactionCounts,
        reaction: Option<&Reaction>,
        journal: &ReactionJournal,
    ) -> Self {
        let [failed, retrying, held, waiting] = reaction_counts.states;
        let [done, rejected, left, discarded] = reaction_counts.totals;
        let (post, command) = match reaction.map(|reaction| reaction.action.clone()) {
            Some(ReactionAction::Post(url)) => (Some(url), None),
            Some(ReactionAction::Command { command_type, .. }) => (None, Some(command_type)),
            None => (None, None),
        };
        let mut kinds = BTreeMap::new();
        for kind in journal.ledgers[&name].open.values().filter_map(ReactionJob::failure_kind) {
            *kinds.entry(kind).or_default() += 1;
        }
        Self {
            problem: reaction_counts.problem.as_ref().map(ReactionProblem::to_string),
            is_paused: matches!(
                reaction_counts.pause,
                Some(PauseReason::Operator | PauseReason::Restore)
            ),
            pause: reaction_counts.pause.map(|pause| pause.reason().into()),
            rejection: journal.ledgers[&name].rejection.clone(),
            name,
            failed,
            retrying,
            held,
            waiting,
            done,
            rejected,
            left,
            discarded,
            kinds,
            skipped: reaction_counts.skipped,
            skipped_rows: Vec::new(),
            post,
            command,
            view: reaction.map(|reaction| reaction.view.clone()),
            work: Vec::new(),
        }
    }
}

impl LedgerExcerpt {
    /// Returns the backoff that holds for all of its requests.
    fn shared_backoff(&self) -> Option<&ReceiverBackoff> {
        self.backoffs.get(&receiver_of(self.reaction.as_ref()?)?)
    }

    /// Explains due work that has not been tried, since its own URL has a backoff.
    fn explain_backoff(&self, entry: &mut ListedWork, url: HashedId) {
        let backoff = self.backoffs.get(&url).filter(|_| self.shared_backoff().is_none());
        if let Some(until) = backoff.and_then(|it| it.until).filter(|_| entry.reason.is_none()) {
            entry.reason = Some("its URL has asked for a pause".into());
            entry.next_attempt = Some(time_text(until));
        }
    }

    fn add_rows(self, mut listed: ListedReaction, engine: &Engine) -> ListedReaction {
        listed.work = self.open.iter().map(|(id, work)| self.without_row(*id, work)).collect();
        let Some(reaction) = &self.reaction else { return listed };
        let Ok(columns) = ReactionColumns::of(reaction, engine) else { return listed };
        let json = |row: &Row| {
            let mut text = String::new();
            columns.all.write_object(row, &mut text);
            serde_json::from_str(&text).unwrap_or_default()
        };
        let keys: BTreeSet<HashedId> = self.open.iter().filter_map(|(_, work)| work.key).collect();
        let rows = if keys.is_empty() {
            BTreeMap::new()
        } else {
            locate(engine, &reaction.view, &columns, &self.salt, &keys)
        };
        for ((_, work), entry) in self.open.iter().zip(&mut listed.work) {
            if let Some((_, row)) = work.key.and_then(|key| rows.get(&key)) {
                let due = columns.due(row);
                entry.row = Some(json(row));
                columns.all.write_object(row, &mut entry.row_json);
                let is_overdue = columns.is_overdue(row, clock::now().millis());
                if columns.has_receiver {
                    let progress = self.restores.progress(work, columns.due_millis(row));
                    entry.unconfirmed_since = progress.unconfirmed_since.map(time_text);
                }
                if let Some(receiver) = receiver_of(reaction).filter(|_| is_overdue) {
                    entry.lane = columns.lane(&self.salt, work, row);
                    self.explain_backoff(entry, columns.url_id(&self.salt, receiver, row));
                }
                entry.due = Some(due.ok().flatten().map(|due| due.to_string()));
            } else if work.is_stale() && columns.at.is_none() {
                entry.lane = columns.lane(&self.salt, work, &[]);
            }
        }
        if 0 < self.max_skipped {
            // The name of a row's identity may be new, while its key is known.
            let is_known = |name: HashedId| self.known.contains(&name.short());
            let skipped = all_rows(engine, &reaction.view)
                .filter(|(key, row)| !columns.names(&self.salt, key, row).any(is_known));
            listed.skipped_rows =
                skipped.take(self.max_skipped).map(|(_, row)| json(&row)).collect();
        }
        listed
    }

    fn without_row(&self, id: HashedId, work: &ReactionJob) -> ListedWork {
        let failure = work.trouble.as_ref();
        let retried = failure.filter(|it| it.state == WorkState::Retrying);
        let progress = work.request.as_deref().copied();
        let backoff = self.shared_backoff().or_else(|| self.backoffs.get(&progress?.url));
        let resumes = backoff.map_or(Some(0), |it| it.until);
        let next = retried.zip(resumes).map(|(it, resumes)| it.next.max(resumes));
        ListedWork {
            id: id.to_string(),
            state: work.state(),
            position: work.position,
            row: None,
            due: None,
            reason: failure.map(|it| it.reason.clone()),
            kind: failure.map(JobFailure::kind),
            actions: failure.map_or_default(JobFailure::actions),
            attempts: failure.map(|it| it.attempts),
            next_attempt: next.map(time_text),
            unconfirmed_since: progress.and_then(|it| it.unconfirmed_since).map(time_text),
            request_id: None,
            request: progress.map(|progress| (id, progress)),
            row_json: String::new(),
            lane: None,
        }
    }
}

fn time_text(millis: i64) -> String {
    Timestamp::from_millis(millis).to_string()
}

/// Gives a reason to due work that waits behind a failing job.
fn explain_waiting(reactions: &mut [ListedReaction]) {
    // A job with an earlier time may get ahead of one that is retried, which then has to wait for it.
    let mut tried: Vec<_> = reactions.iter_mut().flat_map(|it| &mut it.work).collect();
    tried.retain(|work| work.lane.is_some() && work.reason.is_some());
    tried.sort_by_cached_key(|work| (work.due.clone(), work.position));
    let mut lanes = BTreeSet::new();
    for work in tried.into_iter().filter(|work| !lanes.insert(work.lane)) {
        work.next_attempt = None;
    }
    let failing = reactions.iter().flat_map(|it| &it.work).filter(|work| work.reason.is_some());
    let blocked: BTreeMap<_, _> =
        failing.filter_map(|it| Some((it.lane?, it.id.clone()))).collect();
    for work in reactions.iter_mut().flat_map(|it| &mut it.work).filter(|it| it.reason.is_none()) {
        let earlier = work.lane.and_then(|lane| blocked.get(&lane));
        work.reason =
            earlier.map(|id| format!("it waits for the work {id}, which is about the same stream"));
    }
}
