//! Long ranges that deciders read, which are scanned in steps.
//!
//! The writer waits only briefly for rows. If a range is long, its command leaves the writer, has the
//! range scanned between other tasks with [`ViewsHandle::scan_range`], and is then decided again. The scan
//! follows the changes of the view for as long as the command holds it, so the second decision gets
//! the latest rows at once.

use std::sync::{Arc, Weak};

use everview_core::command::{FoundRow, LookupError, RowRange};
use everview_core::{Engine, RangeScan};

use super::{NodeStopped, ViewsHandle, ViewsMessage};

/// The maximum number of rows that are looked at in one go.
const STEP_ROWS: usize = 8_192;

/// A task that reads ranges.
pub(super) type RangeTask = Box<dyn FnOnce(&mut Engine, &mut RangeScans) + Send>;

/// The scans that commands hold. Commands that wait for the same range share one.
#[derive(Default)]
pub(crate) struct RangeScans(Vec<(Weak<RowRange>, RangeScan)>);

impl RangeScans {
    /// Returns the rows of a range, or none if it is long and not scanned to its end yet.
    pub(crate) fn rows(
        &mut self,
        engine: &mut Engine,
        range: &RowRange,
    ) -> Result<Option<Vec<FoundRow>>, LookupError> {
        match self.find(range) {
            Some((_, scan)) => engine.rows_in_steps(range, scan, STEP_ROWS),
            None if engine.is_long_range(range, STEP_ROWS) => Ok(None),
            None => engine.rows_in(range).map(Some),
        }
    }

    /// Drops the scans whose commands have ended.
    pub(super) fn drop_unused(&mut self) {
        self.0.retain(|(range, _)| 0 < range.strong_count());
    }

    fn hold(&mut self, range: RowRange) -> Arc<RowRange> {
        if let Some((held, _)) = self.find(&range) {
            return held;
        }
        let held = Arc::new(range);
        self.0.push((Arc::downgrade(&held), RangeScan::default()));
        held
    }

    fn find(&mut self, range: &RowRange) -> Option<(Arc<RowRange>, &mut RangeScan)> {
        let mut scans = self.0.iter_mut().filter_map(|(held, scan)| Some((held.upgrade()?, scan)));
        scans.find(|(held, _)| **held == *range)
    }
}

impl ViewsHandle {
    /// Scans a range to its end, while other tasks go on. The scan is kept until the result is dropped.
    pub(crate) async fn scan_range(&self, range: RowRange) -> Result<Arc<RowRange>, NodeStopped> {
        let held = self.run_with_ranges(|_, scans| scans.hold(range)).await?;
        loop {
            let range = Arc::clone(&held);
            // The decider gets an error when it reads the range again.
            let step = self.run_with_ranges(move |engine, scans| {
                !matches!(scans.rows(engine, &range), Ok(None))
            });
            if step.await? {
                return Ok(held);
            }
        }
    }

    /// Runs a closure like [`ViewsHandle::run_on_latest`] that may read ranges, without waiting for it.
    pub(crate) fn run_detached_with_ranges(
        &self,
        task: impl FnOnce(&mut Engine, &mut RangeScans) + Send + 'static,
    ) {
        // If the thread has ended, the node is stopping.
        let _ = self.messages.send(ViewsMessage::Ranges(Box::new(task)));
    }

    async fn run_with_ranges<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut Engine, &mut RangeScans) -> T + Send + 'static,
    ) -> Result<T, NodeStopped> {
        self.ask(|reply| {
            ViewsMessage::Ranges(Box::new(|engine, scans| drop(reply.send(task(engine, scans)))))
        })
        .await
    }
}
