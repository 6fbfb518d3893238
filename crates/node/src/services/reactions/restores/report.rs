//! Tells whoever has restored a log which jobs are overdue, and which may have been sent.
//!
//! The journal has neither rows nor due times, and lacks the work of the last events. So the views
//! are folded here, unless the journal shows that there can be no work.

use std::collections::{BTreeMap, BTreeSet};

use everview_core::{DefineError, Engine, Key, Limits, Lineage, Position, Value};
use everview_sync::definitions::ParsedDefinitions;
use everview_sync::definitions::reactions::Reaction;

use crate::log::metadata::MetadataReader;
use crate::log::{LogError, Record};
use crate::platform::clock;
use crate::platform::logging::printable;
use crate::services::reactions::DeclaredReactions;
use crate::services::reactions::columns::ReactionColumns;
use crate::services::reactions::journal::{ReactionJournal, stored_salt};
use crate::services::reactions::ledger::JobLedger;
use crate::services::reactions::receiver_backoff::receiver_of;
use crate::services::reactions::view_poll::{all_rows, key_id};
use crate::views::{FoldError, LogEngine};

/// The maximum number of jobs that are named for a reaction.
const MAX_LISTED: usize = 100;

/// The number of events after which the engine forgets them, so that a long log fits in memory.
const MAX_WINDOW_EVENTS: u64 = 100_000;

/// A log that no node has run since its restore.
#[expect(missing_debug_implementations, reason = "it holds closures")]
pub struct RestoredLog<'a> {
    pub head: Position,
    pub definitions: &'a str,
    pub read_metadata: &'a mut MetadataReader<'a>,
    /// Returns some events after a position.
    pub read_events: &'a mut dyn FnMut(Position) -> Result<Vec<Record>, LogError>,
}

/// Why the rows of jobs are not known.
#[derive(Debug, thiserror::Error)]
enum ReplayError {
    #[error(transparent)]
    Define(#[from] Box<DefineError>),
    #[error(transparent)]
    Fold(#[from] FoldError),
}

/// The views at the head, and the keys that each reaction's view had at its cursor.
struct ReplayedViews {
    engine: Engine,
    seen: BTreeMap<String, BTreeSet<Key>>,
}

/// A line for each job of a reaction that an operator has to know of.
#[derive(Default)]
struct RestoredJobs {
    overdue: Vec<String>,
    /// The requests that are not yet due by the restored log.
    later: Vec<String>,
}

impl RestoredLog<'_> {
    /// Returns the lines for the operator.
    pub fn report(mut self) -> Vec<String> {
        let lines = self.lines().unwrap_or_else(|error| {
            vec![format!("note: the work of reactions cannot be listed: {error}")]
        });
        lines.iter().map(|line| printable(line)).collect()
    }

    fn lines(&mut self) -> Result<Vec<String>, LogError> {
        let mut journal = ReactionJournal::of_log(self.read_metadata)?;
        journal.adopt_restores();
        let salt = stored_salt(self.read_metadata)?.unwrap_or_default();
        let mut ledgers = journal.ledgers;
        ledgers.retain(|_, it| it.cursor.is_some());
        let paused = ledgers.iter().filter(|(_, it)| it.is_paused);
        let paused: Vec<_> = paused.map(|(name, _)| format!("`{name}`")).collect();
        ledgers.retain(|_, it| {
            !it.open.is_empty() || it.wants_old || it.cursor < Some(self.head.get())
        });
        // A node refuses to start on definitions that it cannot read, and says why.
        let definitions = ParsedDefinitions::new(self.definitions).unwrap_or_default();
        let declared = DeclaredReactions::new(&definitions.into(), &Lineage::default(), self.head);
        let mut lines = Vec::new();
        let views = self.replay(&declared, &ledgers).inspect_err(|error| {
            lines.push(format!("note: only a node can compute the rows of reactions: {error}"));
        });
        for (name, ledger) in &ledgers {
            let reaction = declared.get(name).map(|it| &**it);
            let jobs = views.as_ref().ok().and_then(|it| it.jobs(reaction?, ledger, &salt));
            let heading = |kind: &str, jobs: &[String]| {
                format!("the reaction `{name}` has {kind}: {}{}", jobs.len(), warning(reaction))
            };
            let Some(RestoredJobs { overdue, later }) = jobs else {
                lines.push(format!(
                    "note: GET /reactions has the rows and the latest jobs of `{name}`"
                ));
                let open = ledger.open.iter();
                let open: Vec<_> =
                    open.map(|(id, work)| format!("id {id}, of event {}", work.position)).collect();
                list(&mut lines, heading("open work", &open), &open);
                continue;
            };
            list(&mut lines, heading("overdue work", &overdue), &overdue);
            list(&mut lines, heading("work that a lost event may have made due", &later), &later);
            if !later.is_empty()
                && reaction.is_some_and(|it| it.webhook.idempotency_window.is_some())
            {
                lines.push(format!(
                    "discard the jobs that the receiver has acted on, and release all others with POST \
                     /reactions/retry?reaction={name}&undelivered=true"
                ));
            }
        }
        if !paused.is_empty() {
            lines.push(format!(
                "these reactions begin paused: {}. Look at GET /reactions, drop a job with POST \
                 /reactions/discard?work=ID, and go on with POST /reactions/resume",
                paused.join(", ")
            ));
        } else if !lines.is_empty() {
            lines.push(
                "to begin with paused reactions, restore with a time in the future for --until"
                    .into(),
            );
        }
        Ok(lines)
    }

    fn replay(
        &mut self,
        declared: &DeclaredReactions,
        ledgers: &BTreeMap<String, JobLedger>,
    ) -> Result<ReplayedViews, ReplayError> {
        let mut reactions: Vec<_> =
            declared.reactions.iter().filter_map(|it| Some((it, ledgers.get(&it.name)?))).collect();
        reactions.sort_by_key(|(_, ledger)| ledger.cursor);
        let mut views =
            LogEngine::new(Engine::new(Limits { duplicate_window: 1, ..Limits::default() }));
        let mut seen = BTreeMap::new();
        if !reactions.is_empty() {
            views.engine.define(&declared.parsed.views).map_err(Box::new)?;
            for (reaction, ledger) in reactions {
                self.fold(&mut views, Position::new(ledger.cursor.unwrap_or_default()))?;
                let rows = all_rows(&views.engine, &reaction.view).filter(|_| !ledger.wants_old);
                seen.insert(reaction.name.clone(), rows.map(|(key, _)| key).collect());
            }
            self.fold(&mut views, self.head)?;
        }
        Ok(ReplayedViews { engine: views.engine, seen })
    }

    fn fold(&mut self, views: &mut LogEngine, last: Position) -> Result<(), FoldError> {
        loop {
            let head = views.engine.head();
            let mut records = (self.read_events)(head).map_err(FoldError::Log)?;
            records.retain(|record| record.position <= last);
            if !views.take_records(&records)? {
                return Ok(());
            }
            // The late events of another region need the earlier ones.
            if !views.is_merged()
                && MAX_WINDOW_EVENTS < head.get() - views.engine.log().base().get()
            {
                views.engine.forget_up_to(head);
            }
        }
    }
}

impl ReplayedViews {
    /// Returns none if the view is not known here.
    fn jobs(
        &self,
        reaction: &Reaction,
        ledger: &JobLedger,
        salt: &[u8; 32],
    ) -> Option<RestoredJobs> {
        let columns = ReactionColumns::of(reaction, &self.engine).ok()?;
        let is_whole = self.engine.basis(&[&reaction.view]).failed().is_none();
        let seen = self.seen.get(&reaction.name).filter(|_| is_whole)?;
        let now = clock::now().millis();
        let mut without_row: BTreeSet<_> = ledger.open.keys().collect();
        let mut jobs = RestoredJobs::default();
        for (key, row) in all_rows(&self.engine, &reaction.view) {
            let id = ledger.by_key.get(&key_id(salt, &key)).and_then(|id| without_row.take(id));
            let is_overdue = columns.is_overdue(&row, now);
            if (is_overdue || columns.has_receiver) && (id.is_some() || !seen.contains(&key)) {
                let mut parts: Vec<_> = key.iter().map(Value::to_string).collect();
                parts.extend(columns.due(&row).ok().flatten().map(|due| format!("due {due}")));
                parts.extend(id.map(|id| format!("id {id}")));
                let lines = if is_overdue { &mut jobs.overdue } else { &mut jobs.later };
                lines.push(parts.join(", "));
            }
        }
        without_row.retain(|id| ledger.open[id].delivery.is_some());
        jobs.overdue
            .extend(without_row.iter().map(|id| format!("id {id}, which no longer has a row")));
        Some(jobs)
    }
}

/// Adds the first jobs under a heading, if there are any.
fn list(lines: &mut Vec<String>, heading: String, jobs: &[String]) {
    lines.extend((!jobs.is_empty()).then_some(heading));
    lines.extend(jobs.iter().take(MAX_LISTED).map(|job| format!("  {job}")));
    if MAX_LISTED < jobs.len() {
        lines.push(format!("  and {} more: see GET /reactions", jobs.len() - MAX_LISTED));
    }
}

/// Returns what it means for the requests of a reaction that the log lacks its latest past.
fn warning(reaction: Option<&Reaction>) -> &'static str {
    match reaction {
        Some(it) if receiver_of(it).is_none() => "",
        Some(it) if it.webhook.idempotency_window.is_some() => {
            ". These requests may have been sent since the backup. They are repeated within the \
             `idempotency_window`, and wait for an operator beyond it"
        }
        Some(_) => ". These requests may have been sent since the backup, and are repeated",
        None => ". Its requests, if it makes any, may have been sent since the backup",
    }
}
