//! The memory budget of the engine.

use everview_core::{Checkpointed, ColdError, ColdStorage, Engine, Memory};
use everview_protocol::session::MemoryState;

/// The budget until the user sets another.
const FIRST_BUDGET: u64 = 512_000_000;

/// The maximum memory that an engine can take, whatever its budget: a tab has 4 GiB in all, and a
/// growing allocation briefly needs its own size again.
const MAX_MEMORY: u64 = 2_500 << 20;

/// The number of calls between two measurements of the engine.
const BETWEEN: u32 = 64;

/// A memory budget, and the file to which engines spill to stay within it.
#[derive(Debug)]
pub(super) struct MemoryBudget {
    bytes: u64,
    /// The maximum memory that an engine can take, whatever the budget.
    most: u64,
    is_thinned: bool,
    waited: u32,
    /// The file to which engines spill.
    storage: Option<ColdStorage>,
}

impl Default for MemoryBudget {
    fn default() -> Self {
        Self { bytes: FIRST_BUDGET, most: MAX_MEMORY, is_thinned: false, waited: 0, storage: None }
    }
}

impl MemoryBudget {
    /// Sets the budget.
    pub(super) fn set(&mut self, bytes: u64) {
        self.bytes = bytes;
    }

    /// Sets the most memory that an engine can take.
    #[cfg(test)]
    pub(super) fn have(&mut self, bytes: u64) {
        self.most = bytes;
    }

    /// Returns true if an engine of so many bytes fits without giving up anything.
    pub(super) fn has_room(&self, bytes: u64) -> bool {
        bytes <= self.bytes.min(self.most)
    }

    /// Sets the file to which engines spill.
    pub(super) fn spill_to(&mut self, storage: ColdStorage) {
        self.storage = Some(storage);
    }

    /// Returns the error if spilled data cannot be read back.
    pub(super) fn failure(&self) -> Option<&ColdError> {
        self.storage.as_ref()?.failure()
    }

    /// Starts again for another engine, which may have spilled already.
    pub(super) fn begin(&mut self, engine: &Engine) {
        self.is_thinned = engine.storage().is_some();
    }

    /// Reduces an engine to its budget, if it can. Returns true if it had to give up something.
    pub(super) fn fit(&mut self, engine: &mut Engine) -> bool {
        if self.bytes < self.state(engine).total()
            && let Some(storage) = self.storage.as_ref().filter(|it| it.failure().is_none())
        {
            engine.spill_to(storage);
        }
        let had_to = engine.thin_to(usize::try_from(self.bytes).unwrap_or(usize::MAX));
        self.is_thinned |= had_to;
        had_to
    }

    /// Does the same for an engine that is reading, but not each time, since measuring takes time.
    ///
    /// # Errors
    ///
    /// Returns the bytes that the engine takes if that is still too much.
    pub(super) fn keep_now_and_then(&mut self, engine: &mut Engine) -> Result<bool, u64> {
        self.waited += 1;
        if !self.waited.is_multiple_of(BETWEEN) {
            return Ok(false);
        }
        let had_to = self.fit(engine);
        let taken = self.state(engine).total();
        if taken <= self.most { Ok(had_to) } else { Err(taken) }
    }

    /// Returns the memory that an engine takes.
    pub(super) fn state(&self, engine: &Engine) -> MemoryState {
        let Memory { log, duplicates, rows, history, dictionary } = engine.memory();
        let checkpoints: Checkpointed = engine.checkpointed();
        MemoryState {
            log: log as u64,
            duplicates: duplicates as u64,
            rows: rows as u64,
            history: history as u64,
            dictionary: dictionary as u64,
            checkpoints: checkpoints.rows as u64,
            checkpoint_count: checkpoints.count as u64,
            budget: self.bytes,
            is_thinned: self.is_thinned,
            spilled: self.storage.as_ref().map(ColdStorage::bytes),
            is_disk_full: self.storage.as_ref().is_some_and(|storage| storage.full().is_some()),
            taken: everview_heap::taken(),
        }
    }
}
