//! The views as they will be after an erasure, folded in short steps.

use std::path::Path;
use std::sync::Arc;

use everview_core::{DefineError, Engine, EventParser, Position, SwapDiff};

use super::ErasurePlan;
use super::effects::{ErasureEffect, effects};
use super::row_copy::RowCopy;
use crate::log::{LogError, LogReader, Record, erased_json};
use crate::slices::closing::{ClosedPermissions, has_permissions};
use crate::views::bounded_engine::BoundedEngine;
use crate::views::replay_engine::{CATCHING_UP, has_more_failures, no_room};
use crate::views::{FoldError, ViewArchive};

/// The maximum number of events that a step folds, and the maximum number of rows that it compares.
/// Each request waits for one step.
pub(in crate::views) const STEP_EVENTS: usize = 512;
const STEP_ROWS: u32 = 4_096;

/// Why the log cannot be folded without some streams.
#[derive(Debug, thiserror::Error)]
pub(in crate::views) enum PrepareError {
    #[error(transparent)]
    Define(#[from] DefineError),
    #[error("{0}")]
    Fold(FoldError),
}

/// An engine without the data of some streams, and all that belongs to it.
pub(in crate::views) struct ErasedViews {
    pub(in crate::views) bounded: BoundedEngine,
    pub(in crate::views) archive: ViewArchive,
    pub(in crate::views) swap_diff: SwapDiff,
    /// The permissions that were closed when it last reached the head.
    pub(in crate::views) closed: ClosedPermissions,
    /// Some while the engine is being filled with rows.
    copy: Option<Box<RowCopy>>,
}

fn bounded_like(original: &Engine, engine: Engine) -> BoundedEngine {
    BoundedEngine::new(engine, Some(CATCHING_UP)).expecting(original.views_bytes())
}

impl ErasedViews {
    pub(in crate::views) fn new(
        original: &mut Engine,
        present: &ViewArchive,
        archive: ViewArchive,
        plan: &ErasurePlan,
        cursor: Option<Position>,
    ) -> Result<Self, PrepareError> {
        Ok(Self {
            bounded: bounded_like(original, original.blank()?),
            copy: RowCopy::begin(original, present, plan, cursor).map(Box::new),
            archive,
            swap_diff: SwapDiff::of_all_views(),
            closed: ClosedPermissions::default(),
        })
    }

    pub(in crate::views) fn head(&self) -> Position {
        if self.copy.is_some() { Position::START } else { self.bounded.engine().head() }
    }

    /// Takes a step with at most so many bytes, and keeps the events after the cursor of reactions.
    /// Returns true if it can take the place of the original.
    pub(in crate::views) fn step(
        &mut self,
        original: &Engine,
        present: &mut ViewArchive,
        bytes: u64,
        cursor: Option<Position>,
    ) -> Result<bool, PrepareError> {
        // Without permissions to check, the erasure can do without a second copy of the views.
        let is_needed = has_permissions(original);
        let bytes = if is_needed { self.archive.budget.views() } else { bytes };
        self.bounded.folded.engine.set_memory_budget(bytes);
        self.bounded.kept_after = cursor;
        if self.bounded.has_maintenance() {
            self.bounded.work(&mut self.archive);
            self.bounded.retired = None;
            return Ok(false);
        }
        self.advance(original, present)?;
        let engine = self.bounded.engine();
        if !is_needed && has_more_failures(engine, original) {
            return Err(PrepareError::Fold(no_room(&self.archive)));
        }
        if self.head() < original.head() {
            return Ok(false);
        }
        let is_compared = self.swap_diff.step(original, engine, STEP_ROWS);
        self.closed = ClosedPermissions::of(engine);
        Ok(is_compared && !self.bounded.has_maintenance())
    }

    /// Folds the events that the original has got since the last step.
    pub(in crate::views) fn catch_up(
        &mut self,
        original: &Engine,
        present: &mut ViewArchive,
    ) -> Result<(), PrepareError> {
        while self.head() < original.head() {
            self.advance(original, present)?;
        }
        Ok(())
    }

    /// Returns the effects of the erasure. Both engines must have the same head.
    pub(in crate::views) fn effects(
        &mut self,
        original: &Engine,
        plan: &ErasurePlan,
    ) -> Vec<ErasureEffect> {
        // Usually only the rows of the last events are left to compare.
        while !self.swap_diff.step(original, self.bounded.engine(), STEP_ROWS) {}
        effects(original, &self.swap_diff, plan)
    }

    /// Copies some rows, or else folds some events.
    fn advance(
        &mut self,
        original: &Engine,
        present: &mut ViewArchive,
    ) -> Result<(), PrepareError> {
        let Some(mut copy) = self.copy.take() else { return self.fold_step(original) };
        let engine = &mut self.bounded.folded.engine;
        let kept_after = self.bounded.kept_after;
        let stepped = copy.step(engine, &mut self.archive, present);
        engine.warm_up_like(original);
        match stepped {
            Some(false) => self.copy = Some(copy),
            Some(true) => {
                self.bounded = bounded_like(original, std::mem::take(engine));
                self.bounded.lose_snapshots();
                self.bounded.save_while_idle(&self.archive);
            }
            None => self.bounded = bounded_like(original, original.blank()?),
        }
        self.bounded.kept_after = kept_after;
        Ok(())
    }

    fn fold_step(&mut self, original: &Engine) -> Result<(), PrepareError> {
        let Self { bounded, archive, .. } = self;
        if bounded.engine().head() < original.head() {
            let read = bounded.folded.read_up_to(&mut *archive.log, original.head(), STEP_EVENTS);
            read.and_then(|()| archive.follow(bounded.engine().log()))
                .map_err(PrepareError::Fold)?;
        }
        if let Some(failure) = bounded.engine().failure() {
            return Err(PrepareError::Fold(FoldError::Spill(failure.clone())));
        }
        bounded.folded.engine.warm_up_like(original);
        bounded.tend(archive);
        Ok(())
    }
}

/// Reads a log as it will be after an erasure.
#[derive(Debug)]
pub(in crate::views) struct ErasedLog {
    pub(in crate::views) log: Box<dyn LogReader>,
    pub(in crate::views) plan: Arc<ErasurePlan>,
}

impl ErasedLog {
    fn erase(&self, mut records: Vec<Record>) -> Result<Vec<Record>, LogError> {
        let mut parser = EventParser::default();
        for Record { position, json, .. } in &mut records {
            let event = parser.parse(json).map_err(|error| LogError::Other(error.into()))?;
            if let Some(slot) = self.plan.slots.get(&event.subject) {
                *json = erased_json(position.get(), *slot, &event.event_type, event.time);
            }
        }
        Ok(records)
    }
}

impl LogReader for ErasedLog {
    fn read(&mut self, after: Position, limit: usize) -> Result<Vec<Record>, LogError> {
        self.log.read(after, limit).and_then(|records| self.erase(records))
    }

    fn stream(
        &mut self,
        stream: &str,
        after: Position,
        limit: usize,
    ) -> Result<Vec<Record>, LogError> {
        self.log.stream(stream, after, limit).and_then(|records| self.erase(records))
    }

    fn verify(&mut self) -> Result<(), LogError> {
        self.log.verify()
    }

    fn back_up(&mut self, file: &Path) -> Result<(), LogError> {
        self.log.back_up(file)
    }
}
