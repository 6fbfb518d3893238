//! How much of each budget the views use.
//!
//! A view fails when one of three kinds of budgets is exceeded: its own, the sum of those, or the memory
//! that the node has for all views. [`ViewsUsage`] lists them in one form, so that admission and garbage
//! collection need not tell them apart.

use everview_core::Engine;

/// The use of one budget, in bytes or in pairs of a join.
#[derive(Debug, Clone, Copy)]
pub(super) struct BudgetUsage {
    /// The view's index among [`Engine::view_sizes`], or none for a budget of all views.
    pub(super) view: Option<usize>,
    pub(super) used: u64,
    pub(super) budget: u64,
}

/// The use of all budgets. Engines with equal definitions have them in the same order.
#[derive(Debug)]
pub(super) struct ViewsUsage {
    /// The memory that the node has for all views.
    pub(super) memory: BudgetUsage,
    /// The budgets that the engine enforces while it folds.
    pub(super) metered: Vec<BudgetUsage>,
    /// The number of rows of each view.
    pub(super) rows: Vec<u64>,
}

impl BudgetUsage {
    pub(super) fn percent(self) -> u64 {
        self.used.saturating_mul(100) / self.budget.max(1)
    }
}

impl ViewsUsage {
    /// Measures an engine whose views have `beside` bytes outside of it.
    pub(super) fn of(engine: &Engine, beside: u64) -> Self {
        let budget = engine.view_budget();
        let memory = BudgetUsage {
            view: None,
            used: engine.views_bytes() + beside,
            budget: engine.memory_budget().unwrap_or(u64::MAX),
        };
        let of_views = engine.view_sizes().enumerate().flat_map(|(index, size)| {
            [size.bytes, size.pairs].map(|used| BudgetUsage { view: Some(index), used, budget })
        });
        let sum = BudgetUsage {
            view: None,
            used: engine.view_sizes().map(|size| size.bytes).sum(),
            budget: budget.saturating_mul(2),
        };
        let rows = engine.view_sizes().map(|size| size.rows).collect();
        Self { memory, metered: of_views.chain([sum]).collect(), rows }
    }

    pub(super) fn budgets(&self) -> impl Iterator<Item = BudgetUsage> {
        self.metered.iter().copied().chain([self.memory])
    }

    /// Returns the use of the fullest budget.
    pub(super) fn percent(&self) -> u64 {
        self.budgets().map(BudgetUsage::percent).max().unwrap_or(0)
    }

    pub(super) fn total_rows(&self) -> u64 {
        self.rows.iter().sum()
    }
}
