//! Reactions: a durable job queue that is fed by views.
//!
//! Each row that is new in a reaction's view at the end of a transaction is a job: a command, a
//! webhook or a call of a Rust function. A `JobLedger` has the cursor and the open jobs of one
//! reaction, and the `ReactionJournal` stores the changes of all ledgers in the log. Every node has
//! a `ReactionWorker` that follows the journal, and one of them runs the jobs, in this loop:
//!
//! ```text
//! ViewPoll         finds the rows that were added or removed since the cursor
//! Scheduler        turns them into jobs, and picks those that are due
//! ReactionJournal  saves new jobs, cursors and the results of earlier attempts
//! DueJob           makes one attempt; a failure is retried with exponential backoff
//! ```
//!
//! A `Scheduler` is never stored: it is rebuilt from the ledger and the view. Rows that an import,
//! an erasure or changed definitions have brought start no jobs, and are counted as `SkippedRows`
//! for an operator to decide on. A job that may be done already, or moot, waits for an operator too:
//! one that was open in a restored backup (`restores`), or whose receiver may have forgotten its id.
//!
//! # Invariants
//!
//! - The journal is also the worker's lease. Its records are numbered metadata records, and the log
//!   accepts each number once, so a node that has missed a takeover cannot add one.
//! - A job runs only after its record is written. A deposed node can therefore only repeat a job
//!   under the same id. Delivery is at least once.
//! - An id names one request (`request`). The journal has no data of streams: requests and quoted
//!   reasons are records of their own, which go with an erasure (`job_data`).
//! - Reactions rewind the views to their cursor and advance event by event (`RewoundViews`),
//!   instead of watching commits as they are folded. So one mechanism serves both a running node
//!   and one that takes over, and the other nodes can fold in batches.

mod action;
mod chain;
mod columns;
mod compaction;
mod control;
mod failure_kind;
mod forecast;
mod function;
mod id;
mod identities;
mod imports;
mod job_data;
mod journal;
mod ledger;
mod listing;
mod missing;
mod ordering;
mod outdated_rows;
mod receiver_backoff;
mod request;
mod restores;
mod scheduler;
mod settings;
mod skipped_rows;
mod source;
mod summary;
mod transaction;
mod view_poll;
mod webhook;
mod worker;

use std::sync::atomic::AtomicI64;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use everview_core::{Engine, Position};
use everview_sync::definitions::reactions::Reaction;
use everview_sync::definitions::{DefinitionsError, ParsedDefinitions, to_toml};
use tokio::sync::{Notify, watch};

use crate::node::Node;
use crate::services::Services;
use crate::services::region::ACCEPT_COMMAND;
use crate::views::NodeStopped;
use crate::writer::WriteError;
use columns::ReactionColumns;
pub(crate) use compaction::{JobPlacement, OpenWork, RowNames};
pub(crate) use control::WorkSelection;
pub(crate) use function::ReactionFunctions;
pub use function::{ReactionCall, ReactionError};
pub use imports::{ImportReceipt, ImportRecord, ImportStage, ImportStep};
use journal::ReactionJournal;
use ledger::LedgerChange;
pub(crate) use listing::{ListQuery, ReactionList};
use settings::InvalidReaction;
pub(crate) use settings::{InvalidSetting, ReactionSettings};
pub(crate) use skipped_rows::OperatorDecision;
use summary::ReactionProblem;
pub(crate) use summary::ReactionsSummary;
pub(crate) use worker::WorkerHandle;

/// The reactions of a definitions file, and the views that they are meant for.
#[derive(Debug, Default)]
struct DeclaredReactions {
    parsed: Arc<ParsedDefinitions>,
    reactions: Vec<Arc<Reaction>>,
    /// The text of the views without comments and reactions, as a digest.
    digest: [u8; 32],
    /// The head of the log when the node got them. New reactions begin there.
    since: Position,
    /// The commands that the rules of these definitions take, once the worker knows them.
    commands: watch::Sender<Option<Vec<String>>>,
}

impl DeclaredReactions {
    fn new(parsed: &Arc<ParsedDefinitions>, since: Position) -> Self {
        Self {
            commands: watch::Sender::default(),
            reactions: parsed.reactions.iter().cloned().map(Arc::new).collect(),
            digest: blake3::hash(to_toml(&parsed.views).as_bytes()).into(),
            parsed: Arc::clone(parsed),
            since,
        }
    }

    fn get(&self, name: &str) -> Option<&Arc<Reaction>> {
        self.reactions.iter().find(|reaction| reaction.name == name)
    }

    /// Gives a cursor to each reaction that has none.
    fn begin(&self, journal: &mut ReactionJournal, position: Position) {
        for reaction in &self.reactions {
            if journal.ledger(&reaction.name).cursor.is_none() {
                let cursor = position.get();
                let old = reaction.old;
                journal.change(&reaction.name, LedgerChange::Begin { cursor, old });
                // Rows may have come while it was away.
                journal.outdate_skipped_rows(&reaction.name);
            }
        }
    }

    /// Takes the cursor from all other reactions. Their open work stays, in case they come back.
    fn end_others(&self, journal: &mut ReactionJournal) {
        for name in self.others(journal) {
            journal.change(&name, LedgerChange::End);
        }
    }

    fn others(&self, journal: &ReactionJournal) -> Vec<String> {
        let begun = journal.ledgers.iter().filter(|(_, ledger)| ledger.cursor.is_some());
        begun.filter(|(name, _)| self.get(name).is_none()).map(|(name, _)| name.clone()).collect()
    }
}

/// The state of the reactions that a node's requests share with its worker.
pub(crate) struct Reactions {
    pub(crate) settings: ReactionSettings,
    declared: watch::Sender<Arc<DeclaredReactions>>,
    journal: tokio::sync::Mutex<ReactionJournal>,
    /// Notified when a request needs the worker to take a turn.
    changed: Notify,
    /// The position up to which the worker has followed the views, or has tried all it can.
    polled_until: watch::Sender<u64>,
    /// The time at which the last complete sync with the source began.
    synced_until: AtomicI64,
    summary: Mutex<ReactionsSummary>,
    /// Locked by the worker. A program may listen at several addresses, and each starts one.
    task_lock: tokio::sync::Mutex<()>,
    /// True while a compaction waits for that lock.
    is_suspending: watch::Sender<bool>,
}

impl Reactions {
    pub(crate) fn new(
        settings: ReactionSettings,
        node: &Node,
        parsed: &Arc<ParsedDefinitions>,
    ) -> Self {
        let declared = DeclaredReactions::new(parsed, node.head_at_start);
        Self {
            settings,
            declared: watch::Sender::new(Arc::new(declared)),
            journal: tokio::sync::Mutex::default(),
            changed: Notify::new(),
            polled_until: watch::Sender::new(u64::MAX),
            synced_until: AtomicI64::new(i64::MIN),
            summary: Mutex::default(),
            task_lock: tokio::sync::Mutex::default(),
            is_suspending: watch::Sender::new(false),
        }
    }

    fn declared(&self) -> Arc<DeclaredReactions> {
        Arc::clone(&self.declared.borrow())
    }

    /// Returns why this node cannot do the work of a reaction, whatever its view is.
    fn problem(&self, reaction: &Reaction, journal: &ReactionJournal) -> Option<ReactionProblem> {
        if let Err(invalid) = self.settings.function(reaction) {
            return Some(ReactionProblem::Function(invalid));
        }
        if let Err(invalid) = self.settings.check(reaction) {
            return Some(ReactionProblem::Invalid(invalid));
        }
        if let Some(known) = &*self.declared().commands.borrow()
            && let Some(name) = reaction.commands().into_iter().find(|it| !known.contains(it))
            && (name != ACCEPT_COMMAND || self.settings.regions.is_none())
        {
            return Some(ReactionProblem::UnknownCommand(name.clone()));
        }
        journal
            .backoff(reaction)
            .filter(|it| it.until.is_none())
            .map(|it| ReactionProblem::Gone(it.reason.clone()))
    }

    /// Returns the numbers and problems of the reactions, as the worker has last seen them.
    pub(crate) fn summary(&self) -> MutexGuard<'_, ReactionsSummary> {
        self.summary.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns an error for a reaction in definitions that a node with these settings and this engine's
/// views in Rust could not carry out.
pub(crate) fn check(
    parsed: &ParsedDefinitions,
    settings: &ReactionSettings,
    engine: &Engine,
) -> Result<(), DefinitionsError> {
    if parsed.reactions.is_empty() {
        return Ok(());
    }
    // Errors in the views are reported when they are built.
    let blank = engine.blank().and_then(|mut blank| blank.define(&parsed.views).map(|()| blank));
    for reaction in &parsed.reactions {
        let fits =
            blank.as_ref().map_or(Ok(()), |blank| ReactionColumns::of(reaction, blank).map(drop));
        fits.and_then(|()| settings.check(reaction)).map_err(
            |InvalidReaction { field, problem }| {
                let place = format!("reactions.{}.{field}", reaction.name);
                DefinitionsError::Meaning { place, problem }
            },
        )?;
    }
    Ok(())
}

impl Services {
    /// Returns an error for a reaction in definitions that this node could not carry out.
    pub(crate) async fn check_reactions(
        &self,
        parsed: &Arc<ParsedDefinitions>,
    ) -> Result<Result<(), DefinitionsError>, NodeStopped> {
        let parsed = Arc::clone(parsed);
        let settings = self.reactions.settings.clone();
        self.node.views.run_on_latest(move |engine| check(&parsed, &settings, engine)).await
    }

    /// Waits until this node's worker has seen the events so far. Under other definitions, they might
    /// make other rows appear, which would then be work.
    pub(crate) async fn let_reactions_catch_up(&self) {
        let head = self.node.feed.head().get();
        if !self.reactions.declared().reactions.is_empty() {
            self.reactions.changed.notify_one();
            // A store may lose its last events meanwhile.
            let has_seen =
                |polled_until: &u64| head.min(self.node.feed.head().get()) <= *polled_until;
            // This cannot fail: the sender is a field of the node.
            let _ = self.reactions.polled_until.subscribe().wait_for(has_seen).await;
        }
    }

    /// Notes where the new reactions of definitions begin. This comes before the definitions are
    /// stored, so that no later event is missed, whichever node works and whenever it does.
    pub(crate) async fn begin_reactions(
        &self,
        parsed: &Arc<ParsedDefinitions>,
    ) -> Result<(), WriteError> {
        let declared = DeclaredReactions::new(parsed, self.node.feed.head());
        if declared.reactions.is_empty() {
            return Ok(());
        }
        self.change_journal(|journal| declared.begin(journal, declared.since)).await
    }

    /// Works with the reactions of definitions that are stored or shared.
    pub(crate) async fn declare_reactions(&self, parsed: &Arc<ParsedDefinitions>) {
        let since = self.node.feed.head();
        let declared = Arc::new(DeclaredReactions::new(parsed, since));
        let last = self.reactions.declared.send_replace(Arc::clone(&declared));
        if last.reactions.iter().any(|reaction| declared.get(&reaction.name).is_none()) {
            let end = |journal: &mut ReactionJournal| {
                if self.are_latest(&declared) {
                    declared.end_others(journal);
                }
            };
            // The worker tries again.
            let _ = self.change_journal(end).await;
        }
    }

    /// Returns false if the cluster has other definitions.
    fn are_latest(&self, declared: &DeclaredReactions) -> bool {
        let cluster = self.node.cluster.as_ref();
        cluster.is_none_or(|it| it.definitions.borrow().as_ref() == Some(&declared.parsed.text))
    }

    /// Changes the latest journal. Any node may do so.
    async fn change_journal<T>(
        &self,
        change: impl Fn(&mut ReactionJournal) -> T,
    ) -> Result<T, WriteError> {
        let mut journal = self.reactions.journal.lock().await;
        loop {
            journal.read(self).await?;
            journal.adopt_restores();
            let result = change(&mut journal);
            journal.has_news |= journal.has_unsaved();
            if journal.save(&self.node.writer).await? {
                self.reactions.changed.notify_one();
                return Ok(result);
            }
        }
    }
}
