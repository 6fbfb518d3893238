//! Measures the memory of an engine, and reduces it by spilling or by eviction.
//!
//! The log and the undo histories grow with every event, even if the number of rows does not. The
//! host watches their size ([`Memory`]), and has two ways to bound it:
//!
//! - [`Engine::thin`] spills old events and histories to a storage, and drops checkpoints. Every
//!   position stays reachable.
//! - A host that stores the log itself, as a node does, evicts old events with their history
//!   ([`eviction`]). The engine is then called a *window*. When new definitions need evicted
//!   events, the host folds them into a [`successor`], which replaces the engine. [`swap_diff`]
//!   compares the two in steps beforehand, so the swap takes time only for the rows that differ.
//!
//! Invariants:
//!
//! - Undo history is spilled, never dropped to be computed again: folding the events again would
//!   need the projectors, upcasters and retention of that time. Only a node drops it, and folds its
//!   log again with the present ones.
//! - Results do not depend on spilling. If spilled data cannot be read back, the engine stops at
//!   its position and reports [`Engine::failure`], instead of showing wrong rows.

pub(super) mod digest_scan;
mod eviction;
pub(super) mod successor;
pub(super) mod swap_diff;

use super::{Checkpoints, Engine, ViewSet};
use crate::Position;
use crate::spill::{ColdError, ColdStorage};
use crate::table::{Table, UndoHistory};

/// The memory of an engine by purpose, in bytes, spare capacity included. It does not include the
/// state that derived views keep beside their rows, or the checkpoints.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Memory {
    /// The events of the log, the names of their types, streams and sources, and the spilled parts
    /// that were read back last.
    pub log: usize,
    /// The keys by which repeated events are recognised.
    pub duplicates: usize,
    /// The rows of all views, including views that are being built and the previous ones, and those of
    /// [live lists](crate::LiveList).
    pub rows: usize,
    /// The changes of rows, by which events are undone.
    pub history: usize,
    /// The texts and large numbers of all rows.
    pub dictionary: usize,
}

impl Memory {
    /// Returns the sum.
    pub const fn total(&self) -> usize {
        self.log + self.duplicates + self.rows + self.history + self.dictionary
    }
}

/// The checkpoints of an engine. A seek starts from the nearest one.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Checkpointed {
    /// The number of checkpoints.
    pub count: usize,
    /// The memory of earlier rows that only checkpoints still have, in bytes. It does not include
    /// the state that derived views keep beside their rows.
    pub rows: usize,
}

impl Engine {
    /// Returns the number and the memory of its checkpoints.
    #[doc(hidden)]
    pub fn checkpointed(&self) -> Checkpointed {
        let ViewSet { checkpoints, all, deferred, .. } = &self.views;
        let both = || deferred.iter().map(|deferred| &deferred.checkpoints).chain([checkpoints]);
        Checkpointed {
            count: both().map(Checkpoints::len).sum(),
            rows: both().map(|checkpoints| checkpoints.memory(all)).sum(),
        }
    }

    /// Sets the storage to which the engine and its forks spill data that is seldom needed, when
    /// they have to take less memory ([`Engine::thin`]). Results do not depend on it. An engine
    /// that already has a storage keeps it.
    #[doc(hidden)]
    pub fn spill_to(&mut self, storage: &ColdStorage) {
        self.log.set_storage(storage);
    }

    /// Returns the storage that it spills to, if it has one.
    #[doc(hidden)]
    pub const fn storage(&self) -> Option<&ColdStorage> {
        self.log.storage()
    }

    /// Returns the error if spilled data could not be read back. The engine then stands still: its
    /// rows stay those of [`Engine::position`], and everything that needs more is refused or not
    /// done.
    #[doc(hidden)]
    pub fn failure(&self) -> Option<&ColdError> {
        self.log.failure()
    }

    /// Takes less memory, at the price of time. Each call does the first of these steps that is
    /// possible:
    ///
    /// - Drop the views from before the last definitions.
    /// - Spill the older half of the log, if there is a storage ([`Engine::spill_to`]).
    /// - Spill the older half of a view's history, likewise.
    /// - Drop every other checkpoint.
    ///
    /// Returns true if there was anything to do. With a storage, it first [builds the past](Engine::build_past)
    /// of a long load, and later loads write theirs at once, so that it can be spilled as it grows.
    #[doc(hidden)]
    pub fn thin(&mut self) -> bool {
        if self.storage().is_some() {
            self.require_past(Position::START);
            self.views.is_spilling = true;
        }
        self.previous.take().is_some()
            || self.log.spill()
            || self.spill_histories()
            || self.views.checkpoints.thin()
    }

    /// Takes less memory ([`Engine::thin`]) until [`Engine::memory`] and the rows of
    /// [`Engine::checkpointed`] are together at most `bytes`, or nothing more can be done. Returns
    /// true if anything was done.
    ///
    /// ```
    /// # let mut engine = everview_core::Engine::default();
    /// engine.thin_to(512 << 20);
    /// ```
    #[doc(hidden)]
    pub fn thin_to(&mut self, bytes: usize) -> bool {
        let mut is_thinned = false;
        while self.memory().total() + self.checkpointed().rows > bytes && self.thin() {
            is_thinned = true;
        }
        is_thinned
    }

    fn spill_histories(&mut self) -> bool {
        let Some(storage) = self.log.storage() else { return false };
        let building = self.building.iter_mut().map(|build| &mut build.views);
        let mut views = building.chain([&mut self.views]).flat_map(|views| &mut views.all);
        views.any(|view| view.table.history.spill(storage))
    }

    /// Turns off the histories and checkpoints of the present views, for a program that never goes
    /// back. After a seek or rewind to an earlier position, their rows would be wrong.
    #[doc(hidden)]
    pub fn keep_no_history(&mut self) {
        self.views.checkpoints = Checkpoints::new(u32::MAX);
        self.views.deferred = None;
        for view in &mut self.views.all {
            view.table.history.is_off = true;
        }
    }

    /// Returns the memory of the engine by purpose.
    #[doc(hidden)]
    pub fn memory(&self) -> Memory {
        let beside = || [&self.building, &self.previous].into_iter().flatten();
        let views = || beside().map(|build| &build.views).chain([&self.views]);
        let tables = || views().flat_map(|views| &views.all).map(|view| &view.table);
        let deferred = self.views.deferred.iter().flat_map(|deferred| deferred.histories());
        let loaded = self.log.storage().map_or(0, ColdStorage::loaded);
        Memory {
            log: self.log.memory() + usize::try_from(loaded).unwrap_or(usize::MAX),
            duplicates: self.log.duplicates_memory(),
            rows: tables().map(Table::memory).sum::<usize>() + self.subscriptions.memory(),
            history: tables()
                .map(|table| &table.history)
                .chain(deferred)
                .map(UndoHistory::memory)
                .sum(),
            dictionary: self.views.dictionary.memory(),
        }
    }
}
