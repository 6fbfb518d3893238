//! The state of the reactions as operators see it, and the changes that they make.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicU64;

use everview_core::{Engine, Timestamp};
use everview_protocol::definitions::reactions::{Reaction, ReactionAction};
use everview_protocol::wire::ReactionStatus;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use serde::Deserialize;
use utoipa::IntoParams;

use super::journal::Journal;
use super::ledger::{Id, Ledger, LedgerChange, OUTCOMES, Outcome, STATES, Work, WorkState};
use super::listing::{ListedReaction, ListedWork, ReactionList};
use super::look::{Columns, locate};
use super::settings::secret_of;
use crate::node::Node;
use crate::writer::{ClusterJob, WriteError};

/// The numbers of all reactions.
#[derive(Debug, Default)]
pub(crate) struct Summary {
    is_working: bool,
    reactions: BTreeMap<String, Tally>,
}

#[derive(Debug)]
struct Tally {
    states: [u64; 4],
    totals: [u64; 4],
    /// Why none of its work is done.
    problem: Option<String>,
}

impl Summary {
    /// `problem` returns why the view of a reaction cannot be followed.
    pub(super) fn new(
        node: &Node,
        journal: &Journal,
        is_working: bool,
        problem: impl Fn(&str) -> Option<String>,
    ) -> Self {
        let declared = node.reactions.declared();
        let tally = |(name, ledger): (&String, &Ledger)| {
            let problem = match declared.get(name) {
                Some(reaction) => {
                    let unfit = node.reactions.settings.check(reaction).err();
                    unfit.map(|(_, problem)| problem).or_else(|| problem(name))
                }
                None if ledger.open.is_empty() => return None,
                None => {
                    Some("it is no longer defined: define it again, or discard its work".into())
                }
            };
            Some((name.clone(), Tally { states: ledger.states, totals: ledger.totals, problem }))
        };
        Self { is_working, reactions: journal.ledgers.iter().filter_map(tally).collect() }
    }

    /// Returns a sentence for each thing that needs an operator, after a name for it. Viewers read
    /// them too, so they have neither addresses nor reasons.
    pub(crate) fn notices(&self) -> Vec<(String, String)> {
        let mut notices = Vec::new();
        for (name, Tally { states, problem, .. }) in &self.reactions {
            let [failed, retrying, held, _] = *states;
            let stopped =
                problem.as_ref().map(|_| (states.iter().sum(), "cannot go on; open work"));
            let troubles = [
                (failed, "has work that failed and waits for an operator"),
                (retrying, "has work that failed and is tried again"),
                (held, "has rows without a time or a stream, or stale ones"),
            ];
            let troubles = troubles.into_iter().filter(|(count, _)| 0 < *count);
            for (count, text) in stopped.into_iter().chain(troubles) {
                let text = format!("the reaction `{name}` {text}");
                notices.push((text.clone(), format!("{text}: {count}. See /reactions")));
            }
        }
        notices
    }

    /// Returns the numbers of each reaction, which viewers may read too.
    pub(crate) fn statuses(&self) -> Vec<ReactionStatus> {
        let status = |(name, Tally { states, problem, .. }): (&String, &Tally)| {
            let ([failed, retrying, held, waiting], is_stopped) = (*states, problem.is_some());
            ReactionStatus {
                name: name.clone(),
                waiting: held + waiting,
                retrying,
                failed,
                is_stopped,
            }
        };
        self.reactions.iter().map(status).collect()
    }

    pub(crate) fn register(&self, registry: &mut Registry) {
        type Gauges = Family<Vec<(&'static str, String)>, Gauge<u64, AtomicU64>>;
        let (work, stopped) = (Gauges::default(), Gauges::default());
        let outcomes = Family::<Vec<(&'static str, String)>, Counter>::default();
        for (name, Tally { states, totals, problem }) in &self.reactions {
            // The encoder writes labels as they are.
            let name = ("reaction", name.replace(['\\', '"', '\n'], "_"));
            for (state, count) in STATES.into_iter().zip(states) {
                work.get_or_create(&vec![name.clone(), ("state", state.into())]).set(*count);
            }
            for (outcome, count) in OUTCOMES.into_iter().zip(totals) {
                let labels = vec![name.clone(), ("outcome", outcome.into())];
                outcomes.get_or_create(&labels).inc_by(*count);
            }
            stopped.get_or_create(&vec![name]).set(problem.is_some().into());
        }
        let working = Gauge::<u64, AtomicU64>::default();
        working.set(self.is_working.into());
        registry.register("reaction_work", "Open work of a reaction", work);
        registry.register("reaction_outcomes", "Finished work of a reaction", outcomes);
        registry.register("reaction_stopped", "1 while a reaction cannot go on", stopped);
        registry.register("reactions_worker", "1 if this node does the work of reactions", working);
    }
}

/// The work that a request is about.
#[derive(Debug, Clone, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct WorkSelection {
    /// The name of a reaction; without it, all.
    pub(crate) reaction: Option<String>,
    /// The `id` of one piece of work.
    pub(crate) work: Option<String>,
}

impl Node {
    /// Returns each reaction with its numbers and up to `most` pieces of open work, failed ones first.
    pub(crate) async fn reactions_report(&self, most: usize) -> Result<ReactionList, WriteError> {
        // A test needs the work of all events so far. An operator needs an answer also from a worker that lags.
        if crate::clock::stopped().is_some() {
            self.let_reactions_catch_up().await;
        }
        self.writer.in_cluster(ClusterJob::CatchUp).await?;
        let (mut journal, declared) =
            (self.reactions.journal.lock().await, self.reactions.declared());
        journal.read(self).await?;
        let known = |name: &str| self.reactions.summary().reactions.get(name)?.problem.clone();
        let (summary, mut reactions) = (Summary::new(self, &journal, false, known), Vec::new());
        for (name, Tally { states, totals, problem }) in summary.reactions {
            let ledger = journal.ledger(&name);
            let rejection = ledger.rejection.clone();
            let mut open: Vec<_> = ledger.open.iter().collect();
            open.sort_by_key(|(_, work)| (work.state(), work.position));
            let open: Vec<_> =
                open.into_iter().take(most).map(|(id, it)| (*id, it.clone())).collect();
            let reaction = declared.get(&name).cloned();
            let (post, command) = match reaction.as_ref().map(|reaction| &reaction.action) {
                Some(ReactionAction::Post(url)) => (Some(url.clone()), None),
                Some(ReactionAction::Command { command_type, .. }) => {
                    (None, Some(command_type.clone()))
                }
                None => (None, None),
            };
            let view = reaction.as_ref().map(|reaction| reaction.view.clone());
            let salt = if open.is_empty() { [0; 32] } else { journal.salt(&self.writer).await? };
            let work = self
                .views
                .run_on_latest(move |it| described(it, reaction.as_deref(), &salt, &open));
            let work = work.await.map_err(|_| WriteError::Stopped)?;
            let [failed, retrying, held, waiting] = states;
            let [done, rejected, left, discarded] = totals;
            reactions.push(ListedReaction {
                name,
                problem,
                rejection,
                failed,
                retrying,
                held,
                waiting,
                done,
                rejected,
                left,
                discarded,
                post,
                command,
                view,
                work,
            });
        }
        Ok(ReactionList { worker: journal.worker.clone(), reactions })
    }

    /// Lets work that has failed be tried at once, or gives it up. Returns the number of pieces, or
    /// none if there is no such reaction.
    pub(crate) async fn resolve_work(
        &self,
        WorkSelection { reaction, work }: &WorkSelection,
        is_retry: bool,
    ) -> Result<Option<usize>, WriteError> {
        self.writer.in_cluster(ClusterJob::CatchUp).await?;
        let declared = self.reactions.declared();
        let resolve = |journal: &mut Journal| {
            if reaction.as_ref().is_some_and(|name| !journal.ledgers.contains_key(name)) {
                return None;
            }
            let mut changes = Vec::new();
            for (name, ledger) in &journal.ledgers {
                let may_discard_all =
                    work.is_some() || reaction.is_some() && declared.get(name).is_none();
                for (id, open) in &ledger.open {
                    let is_meant = reaction.as_ref().is_none_or(|it| it == name)
                        && work.as_ref().is_none_or(|it| *it == id.to_string());
                    if is_meant && is_retry && open.state() <= WorkState::Retrying {
                        changes.push((name.clone(), LedgerChange::Trouble(*id, None)));
                    } else if is_meant
                        && !is_retry
                        && (may_discard_all || open.state() == WorkState::Failed)
                    {
                        changes.push((name.clone(), LedgerChange::Finish(*id, Outcome::Discarded)));
                    }
                }
            }
            let count = changes.len();
            for (name, change) in changes {
                journal.change(&name, change);
            }
            Some(count)
        };
        self.change_journal(resolve).await
    }

    /// Returns the secret with which this node signs posts.
    pub(crate) async fn webhook_secret(&self) -> Result<String, WriteError> {
        if let Some(secret) = self.reactions.settings.secrets.first() {
            return Ok(secret.clone());
        }
        Ok(secret_of(&self.reactions.journal.lock().await.webhook_key(&self.writer).await?))
    }
}

/// Returns work with its rows.
fn described(
    engine: &Engine,
    reaction: Option<&Reaction>,
    salt: &[u8; 32],
    open: &[(Id, Work)],
) -> Vec<ListedWork> {
    let keys: BTreeSet<Id> = open.iter().filter_map(|(_, work)| work.key).collect();
    let reaction = reaction.filter(|_| !keys.is_empty());
    let columns = reaction.and_then(|reaction| Columns::of(reaction, engine).ok());
    let rows = reaction.map(|it| locate(engine, &it.view, salt, &keys)).unwrap_or_default();
    let describe = |(id, work): &(Id, Work)| {
        let trouble = work.trouble.as_ref();
        let retried = trouble.filter(|it| it.state == WorkState::Retrying);
        let mut told = ListedWork {
            id: id.to_string(),
            state: work.state(),
            position: work.position,
            row: None,
            due: None,
            reason: trouble.map(|it| it.reason.clone()),
            attempts: trouble.map(|it| it.attempts),
            next_attempt: retried.map(|it| Timestamp::from_millis(it.next).to_string()),
        };
        if let Some(((_, row), columns)) =
            work.key.and_then(|it| rows.get(&it)).zip(columns.as_ref())
        {
            let mut text = String::new();
            columns.all.write_object(row, &mut text);
            told.row = Some(serde_json::from_str(&text).unwrap_or_default());
            told.due = Some(columns.due(row).ok().flatten().map(|due| due.to_string()));
        }
        told
    };
    open.iter().map(describe).collect()
}
