//! Compares a number with the same part of the range before.
//!
//! The days before a log began are unknown, not empty. A comparison with them would show a growth that never was.

use everview_core::Timestamp;

use super::ReadPass;
use crate::board::calendar::TimeSpan;
use crate::board::error::TileError;
use crate::board::plan::TilePlan;
use crate::board::times::{log_sample, time_columns, usual_span};
use crate::board::{TileComparison, TileTime};

impl ReadPass<'_> {
    /// Returns the state of the comparison with an earlier span, and the number of that span if it is known.
    pub(super) fn compare(
        &mut self,
        plan: &TilePlan,
        span: TimeSpan,
    ) -> (Option<TileComparison>, Option<f64>) {
        let TimeSpan { from: from_ms, to: to_ms } = span;
        if !self.covers(plan, span) {
            return (Some(TileComparison::NotCovered { from_ms }), None);
        }
        match self.value(&plan.within(span)) {
            Ok(Some(value)) => (Some(TileComparison::Known { from_ms, to_ms }), Some(value)),
            Err(TileError::Later) => (Some(TileComparison::Pending), None),
            // The number stands also without its comparison.
            Ok(None) | Err(_) => (None, None),
        }
    }

    /// Returns true if the log reaches back to the start of a span, or so nearly that no event would be missing.
    fn covers(&self, plan: &TilePlan, span: TimeSpan) -> bool {
        let log = self.engine.log();
        let gaps = (log.head().get() - log.base().get()).saturating_sub(1).max(1);
        let usual_gap =
            usual_span(log_sample(log)).map_or(0, |it| (it.to - it.from) / gaps.cast_signed());
        let limit = (span.from + usual_gap).min(span.to - 1);
        let has_earlier_event = log
            .at_time(Timestamp::from_millis(limit))
            .is_some_and(|at| 0 < at.left_out || log.latest_up_to(at.position).is_some());
        // Rows may be older than the events that this engine has, as those of an import are.
        let has_earlier_row = || {
            let Some(TileTime::Column(name)) = plan.time_basis.as_ref().map(|it| &it.time) else {
                return false;
            };
            let columns = self.engine.view(&plan.view).map(|view| time_columns(view, None));
            let column = columns.into_iter().flatten().find(|column| column.name == *name);
            column.is_some_and(|column| column.sample.iter().any(|time| *time <= limit))
        };
        has_earlier_event || has_earlier_row()
    }
}
