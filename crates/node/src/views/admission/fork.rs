//! A copy-on-write fork of the serving engine, in which writes are folded before they are appended.
//!
//! Forking copies the hash tables of all views, so one fork serves many groups: it keeps the admitted
//! events, and reads the others from the log. Each page that it changes is in memory twice, so it is
//! replaced after a while.

use everview_core::{Digest, OverBudget, Position};

use super::policy::WriteEffect;
use crate::feed::uniform;
use crate::log::{LogReader, Record};
use crate::slices::ENTRY_BYTES;
use crate::slices::closing::RELATIONS;
use crate::views::bounded_engine::BoundedEngine;
use crate::views::usage::ViewsUsage;
use crate::views::{FoldError, JOB_BYTES, LogEngine};

/// The maximum number of events that a fork lives for, and the maximum [weight](WriteEffect::weight) of
/// those.
const MAX_EVENTS: u64 = 512;
const MAX_WEIGHT: u64 = 1 << 20;

/// The weight of a row, in bytes.
const ROW_WEIGHT: u64 = 100;

/// A fork, and what it has folded.
pub(in crate::views) struct TrialFork {
    folded: LogEngine,
    /// The position at which it was made.
    base: Position,
    /// The digests of its last events, which the log did not have yet.
    unconfirmed: Vec<Digest>,
    weight: u64,
    /// The bytes that its views would take outside of the engine.
    beside: u64,
    serving: ViewsUsage,
}

impl TrialFork {
    /// Returns a fork with the events of the serving engine. Reactions are about to take `expected` bytes.
    pub(super) fn at_head_of(
        serving: &mut BoundedEngine,
        log: &mut dyn LogReader,
        expected: u64,
    ) -> Result<Self, FoldError> {
        let head = serving.engine().head();
        let beside = serving.beside + expected;
        let usage = ViewsUsage::of(serving.engine(), beside);
        if let Some(mut fork) = serving.trial_fork.take().filter(|it| it.matches(serving)) {
            while fork.head() < head && fork.is_close_to(head) {
                let before = fork.folded.unsaved_bytes;
                fork.folded.read_up_to(log, head, usize::MAX)?;
                fork.weight += fork.folded.unsaved_bytes - before;
            }
            if fork.head() == head {
                return Ok(Self { unconfirmed: Vec::new(), beside, serving: usage, ..fork });
            }
        }
        let folded = LogEngine::new(serving.folded.engine.forward_fork());
        Ok(Self { folded, base: head, unconfirmed: Vec::new(), weight: 0, beside, serving: usage })
    }

    pub(super) fn head(&self) -> Position {
        self.folded.engine.head()
    }

    /// Returns true if it still shares nearly all memory with an engine at a position.
    pub(in crate::views) fn is_close_to(&self, head: Position) -> bool {
        head.max(self.head()).get() <= self.base.get() + MAX_EVENTS && !self.is_large()
    }

    pub(super) const fn is_large(&self) -> bool {
        MAX_WEIGHT < self.weight
    }

    /// Returns true if the serving engine has the same views, and all events of the fork. A group may
    /// have been refused after its admission, or another node may have written first.
    fn matches(&self, serving: &BoundedEngine) -> bool {
        let engine = serving.engine();
        let own = &self.folded.engine;
        let is_written = |(position, digest): (u64, &Digest)| {
            let event = engine.log().get(Position::new(position));
            event.is_some_and(|event| Digest::of(event.raw.as_bytes()) == *digest)
        };
        let [states, own_states] = [engine, own].map(|it| it.view_sizes().map(|it| it.failure));
        !serving.folded.is_merged()
            && engine.definitions() == own.definitions()
            && states.eq(own_states)
            && (0..=self.head().get()).rev().zip(self.unconfirmed.iter().rev()).all(is_written)
    }

    /// Folds events of the group that need no admission.
    pub(super) fn follow(&mut self, records: Vec<Record>) -> Result<(), FoldError> {
        records.into_iter().try_for_each(|record| self.fold(record))
    }

    fn fold(&mut self, record: Record) -> Result<(), FoldError> {
        self.weight += record.json.len() as u64;
        self.unconfirmed.push(Digest::of(uniform(&record.json).as_bytes()));
        self.folded.take_records(&[record]).map(drop)
    }

    /// Folds the events of a write, and returns what they have done to the views.
    pub(super) fn try_write(
        &mut self,
        records: impl Iterator<Item = Record>,
        reaction_views: &[String],
    ) -> Result<WriteEffect, FoldError> {
        let before = self.usage();
        let weight = self.weight;
        let failed_view = self.fold_within(records, &before)?;
        let mut added_rows = 0;
        let mut work_bytes = 0;
        for (size, rows) in self.folded.engine.view_sizes().zip(&before.rows) {
            let added = size.rows.saturating_sub(*rows);
            added_rows += added;
            if !size.is_nested {
                let reactions = reaction_views.iter().filter(|it| *it == size.view).count() as u64;
                work_bytes += added * reactions * JOB_BYTES;
                self.beside += if RELATIONS.contains(&size.view) { added * ENTRY_BYTES } else { 0 };
            }
        }
        self.beside += work_bytes;
        self.weight += added_rows * ROW_WEIGHT;
        Ok(WriteEffect {
            before,
            after: self.usage(),
            serving: self.serving.budgets().collect(),
            failed_view,
            weight: self.weight - weight,
            work_bytes,
        })
    }

    fn usage(&self) -> ViewsUsage {
        ViewsUsage::of(&self.folded.engine, self.beside)
    }

    /// Folds events until they have taken more than any write gets. Returns the index of a view that has
    /// failed by that.
    fn fold_within(
        &mut self,
        records: impl Iterator<Item = Record>,
        before: &ViewsUsage,
    ) -> Result<Option<usize>, FoldError> {
        let memory = before.memory;
        let metered = before.metered.iter().map(|it| it.used).max().unwrap_or(0);
        // A small write may double a hash table.
        let growth = metered.max(self.folded.engine.view_budget() / 2);
        let room = growth.min(memory.budget.saturating_sub(memory.used));
        self.folded.engine.set_memory_budget(metered.saturating_add(room).min(memory.budget));
        let failures: Vec<_> = self.folded.engine.view_sizes().map(|it| it.failure).collect();
        let mut failed_view = None;
        // Rows that a later event removes count too, since other engines may stop between the two.
        for (number, record) in (1_u64..).zip(records) {
            self.fold(record)?;
            let mut sizes = self.folded.engine.view_sizes().zip(&failures);
            failed_view = sizes.position(|(size, known)| {
                size.failure != *known && size.failure != Some(OverBudget::Source)
            });
            let is_over = || memory.budget.max(memory.used) < self.usage().memory.used;
            if failed_view.is_some() || number.is_multiple_of(MAX_EVENTS) && is_over() {
                break;
            }
        }
        self.folded.engine.set_memory_budget(memory.budget);
        Ok(failed_view)
    }
}
