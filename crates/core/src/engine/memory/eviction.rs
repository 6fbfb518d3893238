//! Evicts old events, so that memory grows with the rows and not with the log. The host must store
//! the events itself.
//!
//! Eviction works in place, and leaves garbage: texts that no row has any more, and keys without
//! rows. The host measures it, and collects it by rebuilding the engine from a [table
//! dump](crate::engine::snapshot::table_dump).

use alloc::vec;
use alloc::vec::Vec;

use crate::engine::{Engine, RustCode, ViewSet, ViewState};
use crate::projection::StreamCells;
use crate::table::RetentionQueue;
use crate::{Log, OverBudget, Position};

/// The bytes by which a dictionary finds a text, roughly.
const TEXT_BYTES: usize = 16;

/// The bytes that a table has for a row beside its cells, roughly.
const ROW_BYTES: usize = 20;

impl Engine {
    /// Forgets the events up to a position, the way to undo them, and the streams that have no
    /// later event. Events go in whole segments of 4,096, and the last segment stays. The rows stay
    /// as they are, and later events need [`Engine::set_versions`].
    ///
    /// Returns false and forgets nothing if the engine has a storage, or some views have not folded
    /// these events.
    #[doc(hidden)]
    pub fn forget_up_to(&mut self, position: Position) -> bool {
        let building = self.building.as_ref().map(|build| build.timeline.position);
        let reached = self.timeline.position.min(building.unwrap_or(self.timeline.position));
        let Some(cut) = self.log.cut_near(position).filter(|cut| *cut <= reached) else {
            return false;
        };
        self.require_past(Position::START);
        self.previous = None;
        let building = self.building.as_deref_mut().map(|it| (&mut it.views, &it.timeline));
        let mut all: Vec<_> =
            building.into_iter().chain([(&mut self.views, &self.timeline)]).collect();
        let in_rust =
            all.iter().flat_map(|(views, _)| &views.all).filter(|it| !it.has_declared_keys());
        let mut kept: Vec<u32> =
            in_rust.flat_map(|view| view.table.blocked.iter()).map(|(_, stream)| stream).collect();
        kept.extend(self.rust_code.kept_streams(&self.log).map(|(code, _)| code));
        let codes = self.log.forget_up_to(cut, &kept);
        for (views, timeline) in &mut all {
            let event = timeline.event(cut);
            views.checkpoints.forget_before(event);
            views.retention_sweep.forget_leaps();
            views.streams = StreamCells::default();
            for view in &mut views.all {
                view.table.history.forget_up_to(event);
                if !view.has_declared_keys() {
                    view.table.blocked.renumber(|stream| codes[stream as usize]);
                }
            }
        }
        true
    }

    /// Exempts the streams whose names have this prefix from eviction.
    #[doc(hidden)]
    pub fn keep_streams(&mut self, beginning: &str) {
        self.rust_code.kept_streams = Some(beginning.into());
    }

    /// Passes to a [window](crate::Log::is_window) the versions that the events after a position
    /// give their streams, up to the last event. Call it before they are folded.
    #[doc(hidden)]
    pub fn set_versions(&mut self, after: Position, versions: impl Iterator<Item = u64>) {
        self.log.set_versions(after, versions);
    }

    /// Returns the bytes of the events in memory, of their streams, and of their undo history.
    #[doc(hidden)]
    pub fn window_bytes(&self) -> u64 {
        let histories = self.all_views().map(|view| view.table.history.blocks_memory());
        (self.log.window_memory() + histories.sum::<usize>()) as u64
    }

    /// Returns the bytes that stay when all events are forgotten, roughly. It leaves out
    /// [`Engine::constants_bytes`], so that no reader makes the views seem larger.
    #[doc(hidden)]
    pub fn views_bytes(&self) -> u64 {
        let shared = self.views.dictionary.memory() + self.log.sources_memory();
        let of_views = self.all_views().map(ViewState::kept_bytes).sum::<u64>();
        (shared as u64).saturating_sub(self.constants_bytes()) + of_views
    }

    /// Returns the bytes that the constants of subscriptions and lists have added to the texts of the
    /// views, roughly. They stay after these have ended, until the engine is made anew from a table
    /// dump.
    #[doc(hidden)]
    pub const fn constants_bytes(&self) -> u64 {
        self.views.dictionary.constants_bytes as u64
    }

    /// Returns the bytes of the present rows of the table views, with their texts. It reads them all.
    #[doc(hidden)]
    pub fn rows_bytes(&self) -> u64 {
        self.views.rows_bytes().iter().sum()
    }

    /// Sets the bytes that all views together may take. No view gets a higher
    /// [budget](Engine::set_view_budget) than that. The host watches [`Engine::views_bytes`], and
    /// calls [`Engine::fail_largest`].
    #[doc(hidden)]
    pub fn set_memory_budget(&mut self, bytes: u64) {
        let beside = [&mut self.building, &mut self.previous].into_iter().flatten();
        for views in beside.map(|build| &mut build.views).chain([&mut self.views]) {
            views.budget.together = Some(bytes);
        }
    }

    /// Returns the bytes that all views together may take, if they are limited.
    #[doc(hidden)]
    pub const fn memory_budget(&self) -> Option<u64> {
        self.views.budget.together
    }

    /// Makes the view with the most memory fail. New views that are being built fail first.
    /// `host_bytes` adds the bytes that the host holds for each view, by its name.
    #[doc(hidden)]
    pub fn fail_largest(&mut self, host_bytes: &dyn Fn(&str) -> u64) {
        let reason = OverBudget::Together { bytes: self.memory_budget().unwrap_or(u64::MAX) };
        let fail = |views: &mut ViewSet| {
            let rows = views.rows_bytes();
            let bytes = |view: &usize| {
                let state = &views.all[*view];
                rows[*view].max(state.kept_bytes()) + host_bytes(&state.name)
            };
            let is_own =
                |view: &usize| !views.all[*view].is_elsewhere && views.all[*view].failure.is_none();
            let largest = (0..rows.len()).filter(is_own).max_by_key(bytes);
            largest.map(|view| views.fail(view, reason)).is_some()
        };
        if !self.building.as_mut().is_some_and(|build| self.views.lend_to(&mut build.views, fail)) {
            fail(&mut self.views);
            self.settle();
        }
    }

    fn all_views(&self) -> impl Iterator<Item = &ViewState> {
        let beside = [&self.building, &self.previous].into_iter().flatten();
        beside.flat_map(|build| &build.views.all).chain(&self.views.all)
    }
}

impl RustCode {
    /// Returns the code, the name and the version of each stream that a window does not forget.
    pub(crate) fn kept_streams<'a>(
        &'a self,
        log: &'a Log,
    ) -> impl Iterator<Item = (u32, (&'a str, u64))> {
        let is_kept =
            |name: &str| self.kept_streams.as_ref().is_some_and(|it| name.starts_with(it));
        (0..).zip(log.streams()).filter(move |(_, (name, _))| is_kept(name))
    }
}

impl ViewSet {
    /// Returns the bytes of the rows of each table view. A text counts for the first view that has it.
    fn rows_bytes(&self) -> Vec<u64> {
        let mut is_counted = vec![false; self.dictionary.texts()];
        let of_view = |view: &ViewState| {
            if view.is_derived() {
                return 0;
            }
            let table = &view.table;
            let mut bytes = 0;
            for (slot, _, row) in table.rows() {
                bytes += ROW_BYTES;
                for cell in table.key(slot).iter().chain(row.unwrap_or_default()) {
                    bytes += size_of_val(cell) + self.dictionary.list_bytes(*cell);
                    if let Some(code) = cell.text_code()
                        && !core::mem::replace(&mut is_counted[code], true)
                    {
                        bytes += self.dictionary.text_at(code).len() + TEXT_BYTES;
                    }
                }
            }
            bytes as u64
        };
        self.all.iter().map(of_view).collect()
    }
}

impl ViewState {
    fn kept_bytes(&self) -> u64 {
        if self.is_derived() {
            return self.bytes;
        }
        let table = &self.table;
        let bytes = table.memory()
            + (table.history.memory() - table.history.blocks_memory())
            + table.retention.as_ref().map_or(0, RetentionQueue::memory)
            + table.quarantine_effects.memory(table.columns.len())
            + size_of_val(self.quarantine.positions());
        bytes as u64
    }
}
