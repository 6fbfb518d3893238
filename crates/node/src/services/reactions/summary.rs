//! The numbers and problems of the reactions, as notices, statuses and metrics.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicU64;

use everview_sync::wire::ReactionStatus;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use super::journal::{PauseReason, ReactionJournal};
use super::ledger::{JobLedger, OUTCOMES, STATES};
use super::settings::InvalidReaction;
use crate::platform::clock;
use crate::services::Services;

/// Why none of the work of a reaction is done.
#[derive(Debug, Clone, thiserror::Error)]
pub(super) enum ReactionProblem {
    #[error(transparent)]
    Invalid(InvalidReaction),
    /// Its function cannot be called. Unlike the URL of a webhook, the reason is no secret.
    #[error(transparent)]
    Function(InvalidReaction),
    #[error("no decider takes its command `{0}`: correct the name, or release the rules that do")]
    UnknownCommand(String),
    #[error("{0}. It gets no more requests until the reaction is resumed, or has another URL")]
    Gone(String),
    /// Its view cannot be followed.
    #[error("{0}")]
    View(String),
    #[error("it is no longer defined: define it again, or discard its work")]
    Removed,
}

/// The numbers of all reactions.
#[derive(Debug, Default)]
pub(crate) struct ReactionsSummary {
    pub(super) is_working: bool,
    pub(super) reactions: BTreeMap<String, ReactionCounts>,
}

#[derive(Debug)]
pub(super) struct ReactionCounts {
    pub(super) states: [u64; 4],
    pub(super) totals: [u64; 4],
    pub(super) skipped: u64,
    pub(super) problem: Option<ReactionProblem>,
    pub(super) pause: Option<PauseReason>,
    is_throttled: bool,
}

impl ReactionsSummary {
    /// `problem` returns why the view of a reaction cannot be followed.
    pub(super) fn new(
        services: &Services,
        journal: &ReactionJournal,
        is_working: bool,
        problem: impl Fn(&str) -> Option<String>,
    ) -> Self {
        let declared = services.reactions.declared();
        let now = clock::now().millis();
        let reaction_counts = |(name, ledger): (&String, &JobLedger)| {
            let problem = match declared.get(name) {
                Some(reaction) => services
                    .reactions
                    .problem(reaction, journal)
                    .or_else(|| problem(name).map(ReactionProblem::View)),
                None if ledger.open.is_empty() => return None,
                None => Some(ReactionProblem::Removed),
            };
            let reaction_counts = ReactionCounts {
                states: ledger.states,
                totals: ledger.totals,
                skipped: ledger.skipped(),
                problem,
                pause: journal.pause(services, name, now),
                is_throttled: declared.get(name).is_some_and(|it| journal.is_throttled(it, now)),
            };
            Some((name.clone(), reaction_counts))
        };
        Self { is_working, reactions: journal.ledgers.iter().filter_map(reaction_counts).collect() }
    }

    /// Returns a sentence for each thing that needs an operator, after a name for it. Viewers read
    /// them too, so they have neither URLs nor reasons.
    pub(crate) fn notices(&self) -> Vec<(String, String)> {
        let mut notices = Vec::new();
        for (name, reaction_counts) in &self.reactions {
            let mut add = |text: &str, count: Option<u64>| {
                let text = format!("the reaction `{name}` {text}");
                let more = count.map(|count| format!(": {count}. See /reactions"));
                notices.push((text.clone(), text + &more.unwrap_or_default()));
            };
            let open = Some(reaction_counts.states.iter().sum());
            match &reaction_counts.problem {
                Some(ReactionProblem::UnknownCommand(command)) => {
                    add(
                        &format!(
                            "names the command `{command}`, which no decider takes; open work"
                        ),
                        open,
                    );
                }
                Some(ReactionProblem::Function(invalid)) => {
                    add(&format!("cannot go on, since {invalid}; open work"), open);
                }
                Some(_) => add("cannot go on; open work", open),
                None => {}
            }
            if let Some(pause) = reaction_counts.pause {
                add(&format!("waits, since {}; open work", pause.reason()), open);
            }
            let [failed, retrying, held, _] = reaction_counts.states;
            let failures = [
                (failed, "has work that failed and waits for an operator"),
                (retrying, "has work that failed and is tried again"),
                (held, "has rows without a time or a stream, or stale ones"),
                (
                    reaction_counts.skipped,
                    "has skipped rows that an import, a copy, an erasure or a release has brought",
                ),
            ];
            for (count, text) in failures.into_iter().filter(|(count, _)| 0 < *count) {
                add(text, Some(count));
            }
        }
        notices
    }

    /// Returns the numbers of each reaction, which viewers may read too.
    pub(crate) fn statuses(&self) -> Vec<ReactionStatus> {
        let status = |(name, reaction_counts): (&String, &ReactionCounts)| {
            let [failed, retrying, held, waiting] = reaction_counts.states;
            let is_stopped = reaction_counts.problem.is_some() || reaction_counts.pause.is_some();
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
        let work = Gauges::default();
        let stopped = Gauges::default();
        let paused = Gauges::default();
        let skipped = Gauges::default();
        let outcomes = Family::<Vec<(&'static str, String)>, Counter>::default();
        for (name, reaction_counts) in &self.reactions {
            // The encoder writes labels as they are.
            let name = ("reaction", name.replace(['\\', '"', '\n'], "_"));
            for (state, count) in STATES.into_iter().zip(reaction_counts.states) {
                work.get_or_create(&vec![name.clone(), ("state", state.into())]).set(count);
            }
            for (outcome, count) in OUTCOMES.into_iter().zip(reaction_counts.totals) {
                let labels = vec![name.clone(), ("outcome", outcome.into())];
                outcomes.get_or_create(&labels).inc_by(count);
            }
            let labels = vec![name];
            stopped.get_or_create(&labels).set(reaction_counts.problem.is_some().into());
            let is_paused = reaction_counts.pause.is_some() || reaction_counts.is_throttled;
            paused.get_or_create(&labels).set(is_paused.into());
            skipped.get_or_create(&labels).set(reaction_counts.skipped);
        }
        let working = Gauge::<u64, AtomicU64>::default();
        working.set(self.is_working.into());
        registry.register("reaction_work", "Open work of a reaction", work);
        registry.register("reaction_outcomes", "Finished work of a reaction", outcomes);
        registry.register("reaction_stopped", "1 while a reaction cannot go on", stopped);
        registry.register(
            "reaction_paused",
            "1 while an operator, an import, the source or its receiver holds a reaction",
            paused,
        );
        registry.register("reaction_skipped_rows", "Rows that have got no work", skipped);
        registry.register("reactions_worker", "1 if this node does the work of reactions", working);
    }
}
