//! Computes new derived views in steps, while the views that they read keep changing.
//!
//! Each source is read from a frozen copy of its rows, which shares their memory. When all are
//! read, the new views take in how the sources differ from these copies by then.

use alloc::vec::Vec;

use crate::OverBudget;
use crate::dataflow::{Dataflow, DataflowOutput};
use crate::engine::{FoldStrategy, ViewSet, ViewState};
use crate::table::{FrozenRows, Slot, Table};

/// The number of rows that are read between two checks of the work that is left.
const STEP_ROWS: Slot = 8;

/// The sources that new derived views have begun to read, each with the slot of its next row.
#[derive(Debug, Clone, Default)]
pub(crate) struct Backfill(Vec<(FrozenRows, Slot)>);

impl Backfill {
    /// Goes on for about so much work, in compared pairs of rows. Returns true if the new views
    /// are up to date. `current` has the tables of the views that did not change.
    pub(crate) fn advance(
        &mut self,
        views: &mut ViewSet,
        current: &[ViewState],
        work: u64,
    ) -> bool {
        let inputs = views.new_inputs();
        let mut left = work;
        let step = if work == u64::MAX { Slot::MAX } else { STEP_ROWS };
        for (number, &(view, input)) in
            inputs.iter().enumerate().skip(self.0.len().saturating_sub(1))
        {
            if self.0.len() == number {
                self.0.push((views.source(view, input, current).table.frozen(), 0));
            }
            let (rows, next) = &mut self.0[number];
            while *next < rows.slots() && views.all[view].failure.is_none() {
                if left == 0 {
                    return false;
                }
                let slots = *next..next.saturating_add(step).min(rows.slots());
                *next = slots.end;
                views.update(view, input, current, &mut |query, source, output| {
                    let before = query.work();
                    query.take_changes(input, source, &mut rows.added(slots.clone()), output)?;
                    left = left.saturating_sub(query.work() - before + 1);
                    if slots.end == rows.slots() { query.finish(output).map(drop) } else { Ok(()) }
                });
            }
        }
        for ((rows, _), &(view, input)) in self.0.iter().zip(&inputs) {
            views.update(view, input, current, &mut |query, source, output| {
                query.take_changes(input, source, &mut source.changes_since(rows), output)?;
                query.finish(output).map(drop)
            });
        }
        // The new views have all changes, so the next settling must not find them again.
        for view in &mut views.all {
            view.table.settle(&views.dictionary);
            view.follow_with_indexes(&views.dictionary);
        }
        true
    }
}

/// A change of a query, from one of its sources.
type DataflowUpdate<'a> =
    dyn FnMut(&mut Dataflow, &Table, &mut DataflowOutput<'_>) -> Result<(), OverBudget> + 'a;

impl ViewSet {
    /// Returns each new derived view with the number of each of its sources, sources first.
    fn new_inputs(&self) -> Vec<(usize, usize)> {
        let inputs = |&view: &usize| {
            let count = match &self.all[view] {
                ViewState {
                    fold: FoldStrategy::Query { sources, .. },
                    is_elsewhere: false,
                    ..
                } => sources.len(),
                _ => 0,
            };
            (0..count).map(move |input| (view, input))
        };
        self.derived.iter().flat_map(inputs).collect()
    }

    fn source_index(&self, view: usize, input: usize) -> usize {
        match &self.all[view].fold {
            FoldStrategy::Query { sources, .. } => sources[input],
            FoldStrategy::Declared(_)
            | FoldStrategy::Projector(_)
            | FoldStrategy::Batched(_)
            | FoldStrategy::Copied(_) => view,
        }
    }

    fn source<'a>(&'a self, view: usize, input: usize, current: &'a [ViewState]) -> &'a ViewState {
        self.all[self.source_index(view, input)].with_rows(current)
    }

    fn update(
        &mut self,
        index: usize,
        input: usize,
        current: &[ViewState],
        run: &mut DataflowUpdate<'_>,
    ) {
        let source = self.source_index(index, input);
        let budget = self.budget.bytes();
        let Ok([view, source]) = self.all.get_disjoint_mut([index, source]) else { return };
        let (FoldStrategy::Query { query, .. }, None) = (&mut view.fold, view.failure) else {
            return;
        };
        let source = source.with_rows(current);
        let mut output =
            DataflowOutput { table: &mut view.table, dictionary: &mut self.dictionary, budget };
        let result = match source.failure {
            Some(_) => Err(OverBudget::Source),
            None => run(query, &source.table, &mut output),
        };
        let bytes = result.map(|()| query.bytes(&view.table));
        self.account(index, bytes);
    }
}

impl ViewState {
    /// Returns the view itself, or the one of the current views that has its table.
    fn with_rows<'a>(&'a self, current: &'a [Self]) -> &'a Self {
        current.iter().find(|known| self.is_elsewhere && known.name == self.name).unwrap_or(self)
    }
}
