//! Decides when an engine is garbage-collected, and replaces it by its copy. `pressure` may begin that earlier.

use everview_core::Position;

use super::{BoundedEngine, MAX_EVENTS, MaintenanceJob, part_of_window};
use crate::views::ViewArchive;
use crate::views::replay_engine::ReplayEngine;

impl BoundedEngine {
    /// Returns true if live queries have left so many constants that a garbage collection should remove them.
    pub(super) fn has_many_constants(&self, archive: &ViewArchive) -> bool {
        let added = self.engine().constants_bytes().saturating_sub(2 * self.fresh_constants);
        !archive.keeps_all
            && archive.budget.garbage() < added
            && self.engine().views_bytes() / 8 < added
    }

    /// Begins a garbage collection if the views have much garbage, and makes one fail if they are too
    /// large without it.
    pub(super) fn check_views(&mut self, archive: &ViewArchive) {
        let engine = &self.folded.engine;
        let floor = archive.budget.garbage();
        let bytes = engine.views_bytes();
        let limit = engine.memory_budget().unwrap_or(u64::MAX);
        let unspilled = engine.storage().map_or(0, |_| engine.window_bytes());
        let all = bytes + self.beside + unspilled.saturating_sub(archive.spilling.bytes);
        let is_over = limit < all;
        self.is_over = is_over;
        if self.is_collecting() {
            // The copy stays within the memory that is left, or is given up.
            return;
        }
        let is_near = |kept: Position| {
            kept > Position::START
                && engine.head().get() <= kept.get() + archive.budget.interval(bytes)
        };
        let may_collect = !archive.keeps_all && (is_over || self.kept_after.is_none_or(is_near));
        let is_worn = engine.storage().is_some() && !self.is_stuck
            || self.has_many_constants(archive)
            || MAX_EVENTS < engine.head().get().saturating_sub(self.first.get());
        let has_grown = engine.log().is_window() && self.measured + self.measured / 4 < bytes;
        let mut has_garbage = false;
        if may_collect && (is_over || has_grown && floor < bytes) {
            // Derived views are taken to grow with the rows, as they did in the fresh views.
            let [rows, fresh, fresh_rows, all] =
                [engine.rows_bytes(), self.fresh.0, self.fresh.1, bytes]
                    .map(|bytes| u128::from(bytes + floor));
            has_garbage = if is_over {
                rows + rows / 3 < all && fresh + fresh / 8 < all
            } else {
                2 * rows * fresh / fresh_rows < all
            };
            self.measured = bytes;
        }
        if may_collect
            && (has_garbage || is_worn)
            && engine.building().is_none_or(|_| engine.awaited().is_some())
        {
            self.begin_collection();
        } else if is_over {
            self.maintenance = None;
            let of_reactions = |view: &str| archive.reaction_memory.get(view).copied().unwrap_or(0);
            self.folded.engine.fail_largest(&of_reactions);
            self.note_other_views();
        } else if has_garbage {
            self.measured = 0;
        }
    }

    pub(super) fn begin_collection(&mut self) {
        if let Some(replay) = ReplayEngine::for_collection(self.engine()) {
            self.maintenance = Some(MaintenanceJob::GarbageCollection(replay.into()));
            self.parked = None;
        }
    }

    /// Returns the bytes that a garbage-collected copy may take. A small copy is always worth it, since
    /// it frees all the rest.
    pub(super) fn room_for_copy(&self, archive: &ViewArchive) -> u64 {
        archive.budget.beside(self.bytes()).max(archive.budget.bytes / 8)
    }

    /// Returns true if a garbage-collected copy would lack events that are needed.
    pub(super) fn must_wait(&self, collected: &ReplayEngine) -> bool {
        !self.is_over && self.kept_after.is_some_and(|kept| kept < collected.range().0)
    }

    pub(super) fn end_collection(
        &mut self,
        collected: Option<BoundedEngine>,
        archive: &ViewArchive,
    ) {
        if let Some(collected) = collected {
            let snapshot = self.snapshot;
            let mut retired = self.hand_over(collected);
            retired.forget_up_to(part_of_window(&retired, 3));
            self.retired = Some(retired);
            self.snapshot = snapshot;
        }
        self.pressure.collections += 1;
        self.note_collection();
        // If the copy did not fit, the views were no garbage.
        self.fresh = (self.engine().views_bytes(), self.engine().rows_bytes());
        self.measured = self.engine().views_bytes();
        self.fresh_constants = self.engine().constants_bytes();
        self.is_stuck = self.engine().storage().is_some();
        self.folded.unchecked = u64::MAX;
        self.tend(archive);
    }
}
