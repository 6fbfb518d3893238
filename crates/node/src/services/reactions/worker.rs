//! The task that follows the journal on every node, and does the work on one of them.

mod pacing;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use everview_cluster::{History, Lineage, Term};
use everview_sync::definitions::reactions::ReactionAction;
use everview_sync::wire::{MemberReport, MemberRole};
use futures_util::StreamExt as _;
use futures_util::stream::FuturesOrdered;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::{sleep, timeout};

use super::DeclaredReactions;
use super::action::{AttemptResult, DueJob, JobSender};
use super::chain::ChainCounts;
use super::id::{HashedId, SALT_OF_REGIONS};
use super::journal::ReactionJournal;
use super::ledger::{JobLedger, LedgerChange};
use super::ordering::DeliveryLanes;
use super::receiver_backoff::receiver_of;
use super::scheduler::{Scheduler, SchedulerContext};
use super::settings::key_of;
use super::summary::ReactionsSummary;
use super::view_poll::{ViewPoll, ViewSubscriptions};
use super::webhook::{NoResponse, WebhookClient};
use crate::platform::logging::printable;
use crate::platform::{clock, logging};
use crate::services::Services;
use crate::views::ReactionMemory;
use crate::writer::WriteError;

/// How often the journal and the other nodes are looked at while nothing happens.
const TICK: Duration = Duration::from_millis(250);

/// The shortest delay between two turns, in which events and outcomes collect.
const MIN_TURN_DELAY: Duration = Duration::from_millis(2);

/// How often a cursor is saved that has only passed events without work.
const CURSOR_SAVE_INTERVAL: Duration = Duration::from_secs(10);

/// How long a stop waits for work that is under way, and as long again for the journal.
const STOP_TIMEOUT: Duration = Duration::from_secs(1);

/// The bytes by which the memory of a reaction's work has to change before the views are told.
const MEMORY_STEP: u64 = 256 << 10;

/// The worker of a node that listens.
pub(crate) struct WorkerHandle {
    stop: oneshot::Sender<()>,
    task: JoinHandle<()>,
}

impl WorkerHandle {
    pub(crate) fn start(runtime: &Handle, services: Arc<Services>) -> Self {
        let (stop, mut stopped) = oneshot::channel();
        // A release right after the start has to wait for the first turn.
        services.reactions.polled_until.send_replace(0);
        let mut worker = ReactionWorker::new(Arc::clone(&services));
        let supervisor = services.node.supervisor.clone();
        let task = runtime.spawn(supervisor.watch("reactions", async move {
            // The log may have other positions after a suspension, so a new worker begins from its journal.
            let working = async {
                while worker.run(&mut stopped).await == WorkerEnd::Suspended {
                    services.reactions.polled_until.send_replace(0);
                    worker = ReactionWorker::new(Arc::clone(&services));
                }
            };
            tokio::select! {
                () = working => {}
                _ = services.keep_reactions_synced() => {}
            }
        }));
        Self { stop, task }
    }

    /// Begins no more work, and records the outcomes that come soon, so that no node repeats them.
    pub(crate) async fn stop(self) {
        drop(self.stop);
        // Work without an outcome is done again under the same name.
        let _ = timeout(2 * STOP_TIMEOUT, self.task).await;
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum WorkerEnd {
    Stopped,
    Suspended,
}

struct ReactionWorker {
    services: Arc<Services>,
    client: Result<WebhookClient, NoResponse>,
    /// The definitions of the last turn.
    declared: Arc<DeclaredReactions>,
    /// True once the journal has the reactions of `declared`, and no others.
    is_settled: bool,
    is_working: bool,
    /// The history of the log that the cursors of the schedulers are in.
    history: History,
    schedulers: BTreeMap<String, Scheduler>,
    chains: ChainCounts,
    lanes: DeliveryLanes,
    /// The time at which a turn has something to do without further events.
    next_turn: Option<i64>,
    /// The last time at which the rules were asked for their commands, or none if they must be now.
    rules_asked: Option<Instant>,
    subscriptions: ViewSubscriptions,
    in_flight: JoinSet<Vec<(DueJob, AttemptResult)>>,
    /// The attempts whose ends the log does not have yet.
    finished: Vec<(DueJob, AttemptResult)>,
    /// The last time at which the cursors were saved, or none if they must be now.
    saved: Option<Instant>,
    /// How long the views have worked for the last turn.
    took: Duration,
    /// The names of the notices that hold, which were printed.
    printed: BTreeSet<String>,
    /// The memory of the work as last reported to the views.
    memory: ReactionMemory,
}

impl Drop for ReactionWorker {
    fn drop(&mut self) {
        self.services.reactions.polled_until.send_replace(u64::MAX);
    }
}

impl ReactionWorker {
    fn new(services: Arc<Services>) -> Self {
        Self {
            client: WebhookClient::new(services.reactions.settings.timeout),
            declared: services.reactions.declared(),
            is_settled: false,
            is_working: false,
            history: services.node.feed.history(),
            schedulers: BTreeMap::new(),
            chains: ChainCounts::default(),
            lanes: DeliveryLanes::default(),
            next_turn: None,
            rules_asked: None,
            subscriptions: ViewSubscriptions::default(),
            in_flight: JoinSet::new(),
            finished: Vec::new(),
            saved: None,
            took: Duration::ZERO,
            printed: BTreeSet::new(),
            memory: ReactionMemory::new(),
            services,
        }
    }

    async fn run(mut self, stopped: &mut oneshot::Receiver<()>) -> WorkerEnd {
        let services = Arc::clone(&self.services);
        let _task_lock = tokio::select! {
            task_lock = services.reactions.task_lock.lock() => task_lock,
            _ = &mut *stopped => return WorkerEnd::Stopped,
        };
        let mut states = services.node.views.states();
        let mut declared = services.reactions.declared.subscribe();
        let mut is_suspending = services.reactions.is_suspending.subscribe();
        let (end, patience) = loop {
            let head = services.node.feed.head().get();
            let has_failed = !self.run_turn(true).await;
            services
                .reactions
                .polled_until
                .send_replace(self.behind().filter(|_| !has_failed).unwrap_or(head));
            // The views get two thirds of their time for writes and readers.
            sleep(if has_failed { TICK } else { (2 * self.took).clamp(MIN_TURN_DELAY, TICK) })
                .await;
            let is_idle = self.is_settled && self.declared.reactions.is_empty() && !has_failed;
            let delay = self.delay();
            let follows_views = self.is_working && !is_idle;
            tokio::select! {
                biased;
                _ = &mut *stopped => break (WorkerEnd::Stopped, STOP_TIMEOUT),
                _ = is_suspending.wait_for(|it| *it) => break (WorkerEnd::Suspended, services.reactions.settings.timeout + STOP_TIMEOUT),
                Some(finished) = self.in_flight.join_next() => self.finished.extend(finished.unwrap_or_default()),
                _ = declared.changed() => {}
                () = services.reactions.changed.notified() => {}
                Ok(()) = states.changed(), if follows_views => {}
                () = sleep(delay), if !is_idle || !self.printed.is_empty() => {}
            }
        };
        let finishing = async {
            while let Some(finished) = self.in_flight.join_next().await {
                self.finished.extend(finished.unwrap_or_default());
            }
        };
        let _ = timeout(patience, finishing).await;
        if self.is_working {
            // The next start may bring other definitions.
            while self.run_turn(false).await && self.behind().is_some() {}
            self.saved = None;
            self.run_turn(false).await;
            self.rest();
        }
        end
    }

    /// Returns the earliest cursor that is on its way to the head.
    fn behind(&self) -> Option<u64> {
        self.schedulers.values().filter(|it| it.is_under_way).map(|it| it.cursor).min()
    }

    /// Returns the time until the next work is due, or until the next tick.
    fn delay(&self) -> Duration {
        let wake = self.next_turn.filter(|_| self.services.node.health().allows_reactions());
        let millis = wake.map(|wake| wake.saturating_sub(clock::now().millis()).max(0));
        millis.map_or(TICK, |millis| Duration::from_millis(millis.unsigned_abs()).min(TICK))
    }

    /// Takes a turn, and publishes the summary of the reactions. Returns false if it could not be
    /// taken.
    async fn run_turn(&mut self, may_act: bool) -> bool {
        let services = Arc::clone(&self.services);
        let mut journal = services.reactions.journal.lock().await;
        self.took = Duration::ZERO;
        let result = self.try_turn(&mut journal, may_act).await;
        if journal.has_unsaved() {
            // The work that was found must be found again.
            for scheduler in self.schedulers.values_mut() {
                scheduler.rewind(0);
            }
            return false;
        }
        self.next_turn = self.next_turn(&journal, clock::now().millis());
        self.report_memory(&journal);
        let problem = |name: &str| self.schedulers.get(name)?.problem.clone();
        let summary = ReactionsSummary::new(&services, &journal, self.is_working, problem);
        let mut notices = summary.notices();
        if let Err(WriteError::Log(error)) = &result
            && !self.declared.reactions.is_empty()
        {
            notices.push(("journal".into(), format!("the reactions wait: {error}")));
        }
        for (_, text) in notices.iter().filter(|(name, _)| !self.printed.contains(name)) {
            logging::warn!("{}", printable(text));
        }
        self.printed = notices.into_iter().map(|(name, _)| name).collect();
        *services.reactions.summary() = summary;
        matches!(result, Ok(true))
    }

    /// Lets the open work count against the budget of the views, if it has changed by a step.
    fn report_memory(&mut self, journal: &ReactionJournal) {
        let mut memory = ReactionMemory::new();
        for reaction in &self.declared.reactions {
            let bytes = journal.ledgers.get(&reaction.name).map_or(0, JobLedger::bytes);
            *memory.entry(reaction.view.clone()).or_default() += bytes / MEMORY_STEP * MEMORY_STEP;
        }
        memory.retain(|_, bytes| 0 < *bytes);
        if memory != self.memory {
            self.memory.clone_from(&memory);
            self.services.node.views.count_reactions(memory);
        }
    }

    async fn try_turn(
        &mut self,
        journal: &mut ReactionJournal,
        may_act: bool,
    ) -> Result<bool, WriteError> {
        let services = Arc::clone(&self.services);
        while let Some(finished) = self.in_flight.try_join_next() {
            self.finished.extend(finished.unwrap_or_default());
        }
        for (task, _) in &self.finished {
            if let Some(scheduler) = self.schedulers.get_mut(&task.reaction.name) {
                scheduler.release(&mut self.lanes, task.id);
            }
        }
        journal.read(&services).await?;
        self.notice_changes(journal);
        self.ask_rules().await?;
        if !self.settle(journal).await? {
            return Ok(false);
        }
        let name = services.node.node_heartbeat().node;
        let is_wanted = !self.declared.reactions.is_empty() || !self.finished.is_empty();
        if !is_wanted || !may_work(&services, journal.worker.as_deref()) {
            self.rest();
            return Ok(true);
        }
        if journal.worker.as_ref() != Some(&name)
            && !journal.claim(&services.node.writer, name).await?
        {
            return Ok(false);
        }
        self.is_working = true;
        self.work(journal, may_act && services.node.health().allows_reactions()).await
    }

    /// Learns which commands the rules take. A module may be loaded, or a decider registered, at any time.
    async fn ask_rules(&mut self) -> Result<(), WriteError> {
        let is_needed = self.declared.reactions.iter().any(|it| !it.commands().is_empty());
        if is_needed && self.rules_asked.is_none_or(|asked| TICK <= asked.elapsed()) {
            self.declared.commands.send_replace(self.services.node.writer.command_types().await?);
            self.rules_asked = Some(Instant::now());
        }
        Ok(())
    }

    /// Drops the plans that other definitions, an erasure or records from outside the worker have
    /// outdated.
    fn notice_changes(&mut self, journal: &mut ReactionJournal) {
        let declared = self.services.reactions.declared();
        let history = self.services.node.feed.history();
        let mut is_outdated = std::mem::take(&mut journal.has_news);
        if !Arc::ptr_eq(&declared, &self.declared) {
            self.declared = declared;
            self.is_settled = false;
            self.saved = None;
            self.rules_asked = None;
            is_outdated = true;
        }
        if history != self.history {
            // An erasure changes lineages and leaves the positions. A store's loss changes those too.
            let [old, new] = [&self.history, &history].map(|history| {
                let plain = |term: &Term| Term { lineage: Lineage::default(), ..*term };
                history.terms().iter().map(plain).collect::<History>()
            });
            let shared = old.parting(self.services.node.feed.head(), &new).get();
            for scheduler in self.schedulers.values_mut() {
                scheduler.rewind(shared);
            }
            self.history = history;
        }
        if is_outdated {
            self.schedulers.values_mut().for_each(|scheduler| scheduler.forget(&mut self.lanes));
        }
    }

    /// Makes the journal have the reactions of definitions that the node was started with or has
    /// taken over. Returns false if another node has written first.
    async fn settle(&mut self, journal: &mut ReactionJournal) -> Result<bool, WriteError> {
        if self.is_settled {
            return Ok(true);
        }
        let are_latest = self.services.are_latest(&self.declared);
        if are_latest {
            self.declared.begin(journal, self.declared.since);
            self.declared.end_others(journal);
        }
        let is_saved = journal.save(&self.services.node.writer).await?;
        let is_moot =
            self.declared.reactions.is_empty() && self.declared.others(journal).is_empty();
        self.is_settled = is_saved && (are_latest || is_moot);
        Ok(is_saved)
    }

    /// Leaves the work to another node, or to nobody.
    fn rest(&mut self) {
        self.finished.clear();
        if std::mem::take(&mut self.is_working) {
            self.schedulers.values_mut().for_each(|scheduler| scheduler.forget(&mut self.lanes));
            let mut subscriptions = std::mem::take(&mut self.subscriptions);
            self.services
                .node
                .views
                .run_detached_on_latest(move |it| subscriptions.keep_for(&[], it));
        }
    }

    /// Records outcomes and new work, and then begins the work that is due.
    async fn work(
        &mut self,
        journal: &mut ReactionJournal,
        may_act: bool,
    ) -> Result<bool, WriteError> {
        let services = Arc::clone(&self.services);
        let declared = Arc::clone(&self.declared);
        let settings = &services.reactions.settings;
        let salt = journal.salt(&services.node.writer).await?;
        let keys = if settings.secrets.is_empty() {
            vec![journal.webhook_key(&services.node.writer).await?.to_vec()]
        } else {
            settings.secrets.iter().filter_map(|secret| key_of(secret)).collect()
        };
        if self.is_settled && services.are_latest(&declared) {
            // A node that started just as a reaction was defined may have ended it.
            declared.begin(journal, services.node.feed.head());
        }
        journal.adopt_restores();
        let mut chains = std::mem::take(&mut self.chains);
        let mut lanes = std::mem::take(&mut self.lanes);
        let mut ctx = SchedulerContext {
            journal,
            chains: &mut chains,
            lanes: &mut lanes,
            salt,
            salt_of_ids: services.node.region.map_or(salt, |_| SALT_OF_REGIONS),
            // A region takes over by a restart.
            taken_over_until: services.node.region.map_or(0, |_| services.node.head_at_start.get()),
            definitions: declared.digest,
            lineage: self.history.terms().first().map(|term| HashedId(term.lineage.get())),
            now: clock::now().millis(),
            synced_until: services.synced_until(),
            attempts: settings.attempts,
            streams: BTreeSet::new(),
        };
        for (task, attempt_result) in &self.finished {
            if let Some(scheduler) = self.schedulers.get_mut(&task.reaction.name) {
                scheduler.finish_attempt(&mut ctx, task, attempt_result);
            }
        }
        ctx.journal.end_unused_backoffs(ctx.now);
        self.wake(ctx.lanes);
        let tasks = self.poll_views(&mut ctx, may_act).await;
        self.wake(ctx.lanes);
        self.chains = chains;
        self.lanes = lanes;
        let tasks = tasks?;
        self.note_cursors(journal);
        let saved = journal.save(&services.node.writer).await;
        if !matches!(saved, Ok(true)) {
            for task in &tasks {
                if let Some(scheduler) = self.schedulers.get_mut(&task.reaction.name) {
                    scheduler.release(&mut self.lanes, task.id);
                }
            }
            return saved;
        }
        self.finished.clear();
        let (commands, posts): (Vec<_>, Vec<_>) = tasks
            .into_iter()
            .partition(|task| matches!(task.reaction.action, ReactionAction::Command { .. }));
        let sender = Arc::new(JobSender {
            services: Arc::clone(&services),
            client: self.client.clone(),
            keys,
        });
        // Commands share a task, so that they reach the writer in their order.
        for tasks in posts.into_iter().map(|post| vec![post]).chain([commands]) {
            self.begin(tasks, Arc::clone(&sender));
        }
        journal.write_checkpoint(&services.node.writer).await.map(|()| true)
    }

    fn wake(&mut self, lanes: &mut DeliveryLanes) {
        for id in lanes.take_woken() {
            self.schedulers.values_mut().for_each(|scheduler| scheduler.wake(id));
        }
    }

    /// Returns the poll of each reaction.
    fn ask(&mut self, ctx: &mut SchedulerContext<'_>, may_act: bool) -> Vec<ViewPoll> {
        let mut reactions = self.declared.reactions.clone();
        reactions.retain(|it| ctx.journal.ledger(&it.name).cursor.is_some());
        // Those that share a rate take turns. Commands keep the order of their reactions.
        reactions.sort_by_cached_key(|it| {
            receiver_of(it).and(self.schedulers.get(&it.name)).map(|it| it.started)
        });
        let mut polls = Vec::<ViewPoll>::new();
        for reaction in &reactions {
            let is_taken =
                polls.iter().any(|it| it.reaction.action == reaction.action && !it.due.is_empty());
            let allowance = self.allowance(reaction, ctx.journal, ctx.now);
            let allowance =
                allowance.filter(|it| may_act && it.from <= ctx.now && !(it.is_shared && is_taken));
            let name = &reaction.name;
            let scheduler =
                self.schedulers.entry(name.clone()).or_insert_with(|| Scheduler::new(name));
            polls.push(scheduler.ask(reaction, ctx, allowance.map_or(0, |it| it.limit)));
        }
        polls
    }

    /// Asks the views for all reactions, and returns the work that is due.
    async fn poll_views(
        &mut self,
        ctx: &mut SchedulerContext<'_>,
        may_act: bool,
    ) -> Result<Vec<DueJob>, WriteError> {
        let mut polls = self.ask(ctx, may_act);
        let declared = Arc::clone(&self.declared);
        let salt = ctx.salt;
        let mut subscriptions = std::mem::take(&mut self.subscriptions);
        let cursor = polls.iter().map(ViewPoll::first).min();
        let polling = self.services.node.views.run_in_past(cursor, move |past| {
            let start = Instant::now();
            if *past.engine().definitions() == declared.parsed.views {
                subscriptions.run_polls(&mut polls, past, &salt);
            } else if past.engine().build_error().is_some() {
                let problem = "the views of its definitions could not be built";
                for view_poll in &mut polls {
                    view_poll.problem = Some(problem.into());
                }
            }
            (polls, subscriptions, start.elapsed())
        });
        let (polls, subscriptions, took) = polling.await.map_err(|_| WriteError::Stopped)?;
        self.subscriptions = subscriptions;
        self.took = took;
        // Another process may have announced these events since the journal was read.
        let has_changes = polls.iter().any(|it| {
            !it.poll_result.changes.is_empty() || !it.poll_result.gone_missing.is_empty()
        });
        while has_changes
            && self.services.node.cluster.is_some()
            && ctx.journal.read_imports(&self.services.node.writer).await?
        {}
        let subjects = polls.iter().flat_map(ViewPoll::doubtful_subjects).collect();
        ctx.streams = self.services.node.writer.existing_streams(subjects).await?;
        let mut tasks = Vec::new();
        for view_poll in polls {
            if let Some(scheduler) = self.schedulers.get_mut(&view_poll.reaction.name) {
                tasks.extend(scheduler.take(view_poll, ctx));
            }
        }
        Ok(tasks)
    }

    /// Adds the cursors to a record that is written anyway, or to one of their own now and then.
    fn note_cursors(&mut self, journal: &mut ReactionJournal) {
        // An erasure waits for the cursors.
        let delay = if self.services.node.is_erasing() { TICK } else { CURSOR_SAVE_INTERVAL };
        let is_recent = self.saved.is_some_and(|saved| saved.elapsed() < delay);
        // An import waits for the cursors at its end.
        let reached = self
            .declared
            .reactions
            .iter()
            .map(|it| self.schedulers.get(&it.name).map(|it| it.cursor))
            .min()
            .flatten();
        let ends_batch = journal.imports.ends().any(|end| Some(end) <= reached);
        if !journal.has_unsaved() && is_recent && !ends_batch {
            return;
        }
        for (name, scheduler) in &self.schedulers {
            let ledger = journal.ledger(name);
            if !ledger.wants_old && ledger.cursor.is_some_and(|saved| saved < scheduler.cursor) {
                journal.change(name, LedgerChange::Cursor(scheduler.cursor));
            }
        }
        if journal.has_unsaved() {
            self.saved = Some(Instant::now());
        }
    }

    fn begin(&mut self, mut tasks: Vec<DueJob>, sender: Arc<JobSender>) {
        let Some(first) = tasks.first() else { return };
        if let Some(scheduler) = self.schedulers.get_mut(&first.reaction.name) {
            scheduler.started = clock::now().millis();
        }
        self.in_flight.spawn(self.services.node.supervisor.watch(
            "reaction attempts",
            async move {
                let mut attempts = FuturesOrdered::new();
                for task in &mut tasks {
                    attempts.push_back(task.run(&sender));
                }
                let attempt_results: Vec<AttemptResult> = attempts.collect().await;
                tasks.into_iter().zip(attempt_results).collect()
            },
        ));
    }
}

/// Returns true if this node may do the work, which the journal gives to `worker` so far.
fn may_work(services: &Services, worker: Option<&str>) -> bool {
    let nodes = services.node.report().nodes;
    let Some((own, others)) = nodes.split_first() else { return false };
    let keeps_it = |other: &MemberReport| {
        let is_able = other.role == MemberRole::Active
            || other.role == MemberRole::Leader && own.role == MemberRole::Active;
        worker == Some(&other.node) && is_able && !other.is_down
    };
    let takes_writes = matches!(own.role, MemberRole::Leader | MemberRole::Active) && !own.is_down;
    services.reactions.settings.is_in_working_region()
        && (services.node.cluster.is_none() || takes_writes && !others.iter().any(keeps_it))
}
