//! Makes a view fail when it outgrows its budget, so that the others go on.

use alloc::string::ToString as _;

use crate::dataflow::Dataflow;
use crate::engine::{Engine, FoldStrategy, Quarantine, ViewSet, ViewState};
use crate::table::Table;
use crate::{OverBudget, ReadError, ViewSize};

impl Engine {
    /// Sets the bytes that one view may take: the rows and joins of a derived view, and the texts
    /// that a declared view computes. All views together may take twice as much, and a join may have
    /// one pair of rows for each byte. The default is [`VIEW_BUDGET`](crate::VIEW_BUDGET), or on
    /// 64-bit systems 256 bytes for each event if that is more.
    ///
    /// A view that outgrows its budget fails, and so do the views that read it. They lose their
    /// rows and refuse queries until they are defined again.
    pub fn set_view_budget(&mut self, bytes: u64) {
        let beside = [&mut self.building, &mut self.previous].into_iter().flatten();
        for views in beside.map(|build| &mut build.views).chain([&mut self.views]) {
            views.budget.chosen = Some(bytes);
        }
    }

    /// Returns the bytes that one view may take with the present number of events.
    pub fn view_budget(&self) -> u64 {
        self.views.budget.bytes()
    }

    /// Returns the sizes that are compared with [`Engine::view_budget`].
    #[doc(hidden)]
    pub fn view_sizes(&self) -> impl Iterator<Item = ViewSize<'_>> {
        self.views.all.iter().map(|view| ViewSize {
            view: view.definition(),
            is_nested: view.outer_view.is_some(),
            rows: view.table.len() as u64,
            bytes: view.bytes,
            pairs: view.fold.query().map_or(0, Dataflow::max_pairs),
            failure: view.failure,
        })
    }
}

impl ViewSet {
    /// Returns an error if a view has failed.
    pub(crate) fn check(&self, view: usize) -> Result<(), ReadError> {
        let view = &self.all[view];
        let failed = |reason| ReadError::Failed { view: view.definition().to_string(), reason };
        view.failure.map_or(Ok(()), |reason| Err(failed(reason)))
    }

    /// Records the bytes that a view takes after an update, or makes it fail.
    #[inline]
    pub(crate) fn account(&mut self, view: usize, bytes: Result<u64, OverBudget>) {
        match bytes {
            Ok(bytes) => {
                // The sum is checked only when a view has grown into another MiB.
                if core::mem::replace(&mut self.all[view].bytes, bytes) >> 20 < bytes >> 20 {
                    self.check_together();
                }
            }
            Err(reason) => self.fail(view, reason),
        }
    }

    #[cold]
    fn check_together(&mut self) {
        let bytes =
            self.budget.bytes().saturating_mul(2).min(self.budget.together.unwrap_or(u64::MAX));
        if self.all.iter().map(|view| view.bytes).sum::<u64>() > bytes
            && let Some(largest) = (0..self.all.len()).max_by_key(|view| self.all[*view].bytes)
        {
            self.fail(largest, OverBudget::Together { bytes });
        }
    }

    #[cold]
    pub(crate) fn fail(&mut self, view: usize, reason: OverBudget) {
        self.fail_definition(view, reason);
        for number in 0..self.derived.len() {
            let view = &self.all[self.derived[number]];
            if let (FoldStrategy::Query { sources, .. }, None) = (&view.fold, view.failure)
                && sources.iter().any(|source| self.all[*source].failure.is_some())
            {
                self.fail_definition(self.derived[number], OverBudget::Source);
            }
        }
        // The checkpoints still hold the rows of the failed view.
        self.checkpoints.clear();
        if let Some(deferred) = &mut self.deferred {
            deferred.checkpoints.clear();
        }
    }

    /// Makes a view fail together with the other SELECTs of its text.
    fn fail_definition(&mut self, view: usize, reason: OverBudget) {
        let name = self.all[view].definition().to_string();
        for view in self.all.iter_mut().filter(|view| view.definition() == name) {
            view.drop_rows();
            view.failure = Some(reason);
        }
    }
}

impl ViewState {
    fn drop_rows(&mut self) {
        self.table = Table::new(self.table.columns.to_vec(), self.table.key_width());
        self.quarantine = Quarantine::default();
        self.bytes = 0;
        for index in &mut self.indexes {
            index.forget();
        }
        if let FoldStrategy::Query { query, .. } = &mut self.fold {
            query.drop_state();
        }
    }
}
