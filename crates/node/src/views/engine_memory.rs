//! Divides the memory that the serving engine leaves among the second engines.
//!
//! An engine that is to replace the serving one comes first: the memory of readers does not count against
//! it, so no reader can make new views fail. Readers give way instead.

use super::MemoryBudget;

/// The jobs that have an engine beside the serving one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SecondEngine {
    Rebuild,
    FullReplay,
    Erasure,
    Compaction,
    PastRead,
    DryRun,
}

/// The memory of all engines at one moment.
#[derive(Debug, Clone, Copy)]
pub(super) struct EngineMemory {
    pub(super) budget: MemoryBudget,
    pub(super) serving: u64,
    /// True while a garbage collection holds both the garbage and a copy of the serving engine.
    pub(super) is_collecting: bool,
    /// The bytes of the second engines. A dry run has none, since it gets only what all others leave.
    pub(super) engines: [(SecondEngine, u64); 5],
    /// The bytes of the patterns of slices, which count as those of readers.
    pub(super) patterns: u64,
}

impl SecondEngine {
    const fn is_of_reader(self) -> bool {
        matches!(self, Self::PastRead | Self::DryRun)
    }
}

impl EngineMemory {
    /// Returns the bytes that a job may take in all, or none if it has to wait for a garbage collection.
    /// It could otherwise fail for lack of memory that is about to be freed.
    pub(super) fn grant(&self, job: SecondEngine) -> Option<u64> {
        let counts =
            |other: SecondEngine| other != job && (job.is_of_reader() || !other.is_of_reader());
        let others: u64 =
            self.engines.iter().filter(|(it, _)| counts(*it)).map(|(_, bytes)| bytes).sum();
        let patterns = if job.is_of_reader() { self.patterns } else { 0 };
        let bytes = self.budget.beside(self.serving + others + patterns);
        // A rebuild or a full replay would also make the collection useless.
        let is_hindered = bytes < self.budget.views()
            || matches!(job, SecondEngine::Rebuild | SecondEngine::FullReplay);
        (!self.is_collecting || !is_hindered).then_some(bytes)
    }

    /// Returns the bytes that the patterns of slices may take.
    pub(super) fn for_patterns(&self) -> u64 {
        let engines = self.engines.iter().filter(|(job, _)| !job.is_of_reader());
        self.budget.beside(self.serving + engines.map(|(_, bytes)| bytes).sum::<u64>())
    }

    /// Returns the bytes that nothing has taken.
    pub(super) fn free(&self) -> u64 {
        let engines: u64 = self.engines.iter().map(|(_, bytes)| bytes).sum();
        self.budget.beside(self.serving + engines + self.patterns)
    }

    /// Returns true if an engine that only waits for further reads of the past has to go.
    pub(super) fn reclaims_idle_readers(&self) -> bool {
        self.free() < self.budget.bytes / 8
    }
}

#[cfg(test)]
mod tests {
    use super::SecondEngine::{Compaction, DryRun, Erasure, FullReplay, PastRead, Rebuild};
    use super::*;

    const MIB: u64 = 1 << 20;

    fn memory(serving: u64, is_collecting: bool, past: u64) -> EngineMemory {
        let engines =
            [(Rebuild, 0), (FullReplay, 0), (Erasure, 0), (Compaction, 0), (PastRead, past)];
        let budget = MemoryBudget::new(Some(1_024 * MIB));
        EngineMemory { budget, serving, is_collecting, engines, patterns: 0 }
    }

    #[test]
    fn under_a_tight_budget_each_job_waits_for_a_collection_and_then_has_room() {
        for job in [Rebuild, FullReplay, Erasure, Compaction, PastRead, DryRun] {
            assert_eq!(memory(800 * MIB, true, 0).grant(job), None, "{job:?}");
            assert_eq!(memory(300 * MIB, false, 0).grant(job), Some(512 * MIB), "{job:?}");
        }
    }

    #[test]
    fn readers_give_way_and_wait_only_when_memory_is_short() {
        let crowded = memory(400 * MIB, false, 400 * MIB);

        assert_eq!(crowded.grant(Rebuild), Some(496 * MIB));
        assert_eq!(crowded.grant(DryRun), Some(96 * MIB));
        assert!(crowded.reclaims_idle_readers());
        assert_eq!(memory(MIB, true, 0).grant(PastRead), Some(512 * MIB));
    }
}
