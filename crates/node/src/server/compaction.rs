//! The settings of a node for compacting its log.

use super::engine::expecting;
use super::{NodeSettings, ServeError, new_engine};
use crate::services::compaction::{
    CompactCommand, CompactOutcome, CompactionError, CompactionReport,
};
use crate::views::MemoryBudget;

impl NodeSettings {
    pub(super) fn check_compaction(&self) -> Result<(), ServeError> {
        let checked = match &self.compaction {
            None => Ok(()),
            Some(_) if self.shared_log.is_some() => Err(CompactionError::NoOwnLog),
            Some(_) if self.region.is_some() => Err(CompactionError::TwoRegions),
            Some(schedule) => schedule.rules.check(),
        };
        checked.map_err(|error| ServeError::Compaction(error.to_string()))
    }

    /// Runs `everview compact`. Its guard also compares the views in Rust that these settings have.
    pub fn compact(
        self,
        command: CompactCommand,
    ) -> Result<(CompactOutcome, CompactionReport), CompactionError> {
        let Self { mut register_views, has_rust_views, memory, .. } =
            self.with_tables_applied().with_budget_applied();
        let make_engine = move |definitions, program| {
            if !has_rust_views {
                register_views = expecting(program, register_views);
            }
            let engine = new_engine(register_views, definitions, false, None)();
            engine.map_err(|error| CompactionError::ViewsUnknown(error.to_string()))
        };
        command.run(Box::new(make_engine), MemoryBudget::new(memory))
    }
}
