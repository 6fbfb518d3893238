//! Collects garbage early when the views come near a budget.
//!
//! Budgets count the keys and texts of removed rows until the engine is garbage-collected. Otherwise
//! that is done only once they outweigh the rows, and limited writes would be refused for garbage.
//! Every node does this, since it has to fold what another one admits.

use std::time::{Duration, Instant};

use everview_core::Position;

use super::{BoundedEngine, MaintenanceJob};
use crate::views::ViewArchive;
use crate::views::usage::ViewsUsage;

/// The use of a budget from which garbage is collected early, and the growth between two collections.
const CROWDED_PERCENT: u64 = 65;
const GROWTH_PERCENT: u64 = 8;

/// The time after which a refused write causes a collection although nothing hints at garbage.
const RETRY_TIME: Duration = Duration::from_mins(1);

/// How full the views are.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct MemoryPressure {
    /// The memory of all views.
    pub(crate) bytes: u64,
    /// The use of the fullest budget.
    pub(crate) percent: u64,
    pub(crate) is_collecting: bool,
    /// The number of garbage collections that have ended.
    pub(crate) collections: u64,
    rows: u64,
}

/// The views after the last garbage collection, or when there was no room for one.
pub(super) struct LastCollection {
    percent: u64,
    /// The peak number of rows since then.
    rows: u64,
    head: Position,
    time: Instant,
}

impl BoundedEngine {
    pub(in crate::views) const fn pressure(&self) -> MemoryPressure {
        MemoryPressure { is_collecting: self.is_collecting(), ..self.pressure }
    }

    pub(in crate::views) const fn is_collecting(&self) -> bool {
        matches!(self.maintenance, Some(MaintenanceJob::GarbageCollection(_)))
    }

    /// Measures the views after new events, and begins a collection if they are crowded.
    pub(in crate::views) fn relieve(&mut self, archive: &ViewArchive) {
        let head = self.engine().head();
        self.trial_fork.take_if(|fork| !fork.is_close_to(head));
        self.measure();
        if CROWDED_PERCENT <= self.pressure.percent && self.may_have_garbage() {
            self.collect(archive);
        }
    }

    /// Begins a collection after a write was refused, if that may help.
    pub(in crate::views) fn make_room(&mut self, archive: &ViewArchive) {
        let head = self.engine().head();
        let is_old = |it: &LastCollection| it.head != head && RETRY_TIME < it.time.elapsed();
        if self.may_have_garbage() || self.last_collection.as_ref().is_some_and(is_old) {
            self.collect(archive);
        }
    }

    pub(super) fn measure(&mut self) {
        let usage = ViewsUsage::of(self.engine(), self.beside);
        self.pressure.bytes = usage.memory.used;
        self.pressure.percent = usage.percent();
        self.pressure.rows = usage.total_rows();
        if let Some(last) = &mut self.last_collection {
            last.rows = last.rows.max(self.pressure.rows);
        }
    }

    fn may_have_garbage(&self) -> bool {
        let MemoryPressure { percent, rows, .. } = self.pressure;
        self.last_collection.as_ref().is_none_or(|last| {
            last.percent + GROWTH_PERCENT <= percent || rows < last.rows - last.rows / 16
        })
    }

    fn collect(&mut self, archive: &ViewArchive) {
        if archive.keeps_all || self.is_collecting() || self.engine().building().is_some() {
            return;
        }
        self.note_collection();
        let usage = ViewsUsage::of(self.engine(), 0);
        let rows = self.engine().rows_bytes();
        // Only the garbage of table views can be measured without a copy.
        let may_help = rows + rows / 16 < usage.memory.used
            || usage.metered.iter().any(|it| usage.memory.percent() < it.percent());
        // A copy that frees nothing or is given up would only raise the peak.
        if may_help && rows < self.room_for_copy(archive) {
            self.begin_collection();
        }
    }

    pub(super) fn note_collection(&mut self) {
        self.measure();
        let MemoryPressure { percent, rows, .. } = self.pressure;
        let head = self.engine().head();
        self.last_collection = Some(LastCollection { percent, rows, head, time: Instant::now() });
    }
}
