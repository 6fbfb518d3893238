//! Decides from its effect on the budgets whether a limited write is admitted.
//!
//! Only the budgets that a write grows have a say. Up to [`OPEN_PERCENT`], a budget is open to all. Then
//! comes a reserve, of which each sender gets a small quota, so that others carry on after one has filled
//! the views. Removing rows takes memory at first, and may go further still.

use std::collections::HashMap;
use std::fmt;
use std::time::{Duration, Instant};

use everview_core::Engine;

use crate::views::usage::{BudgetUsage, ViewsUsage};

/// The parts of a budget that any write may fill, one within its sender's quota, and one that removes rows.
const OPEN_PERCENT: u64 = 75;
const RESERVE_PERCENT: u64 = 85;
const REMOVAL_PERCENT: u64 = 95;

/// The part of a budget that one write may take. Other nodes may have more garbage than this one, and
/// need the time to collect it.
const MAX_WRITE_PERCENT: u64 = 25;

/// A sender's quota is the budget divided by this: a fiftieth of the reserve.
const QUOTAS_PER_BUDGET: u64 = 500;

/// The time after which all senders have their whole quota again.
const QUOTA_PERIOD: Duration = Duration::from_hours(1);

/// A budget that has no room for the write of a limited key or a user.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct FullBudget {
    /// The view, or none for a budget of all views together.
    pub view: Option<String>,
    /// The size of the budget.
    pub bytes: u64,
    /// The part of the budget that is used without the write.
    pub used_percent: u64,
}

impl fmt::Display for FullBudget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.view {
            Some(view) => write!(f, "the budget of the view `{view}`")?,
            None => f.write_str("the budget of all views")?,
        }
        write!(f, " ({} MiB, {} % used)", self.bytes >> 20, self.used_percent)
    }
}

/// The effect of a write on the views of a fork.
pub(super) struct WriteEffect {
    pub(super) before: ViewsUsage,
    pub(super) after: ViewsUsage,
    /// The same budgets in the serving engine, which may have more spare capacity and garbage.
    pub(super) serving: Vec<BudgetUsage>,
    pub(super) failed_view: Option<usize>,
    /// The bytes of its events, and some for each new row. Unlike the memory of the views, which grows by
    /// whole pages, this does not depend on who came before.
    pub(super) weight: u64,
    /// The bytes that reactions will take for its rows.
    pub(super) work_bytes: u64,
}

/// The quotas that senders have spent.
#[derive(Default)]
pub(super) struct AdmissionPolicy {
    spent: HashMap<String, u64>,
    period_start: Option<Instant>,
}

impl AdmissionPolicy {
    /// Admits a write and charges its sender, or returns the budget of `engine` that has no room.
    pub(super) fn judge(
        &mut self,
        effect: &WriteEffect,
        sender: &str,
        engine: &Engine,
    ) -> Result<(), FullBudget> {
        let WriteEffect { before, after, serving, failed_view, weight, .. } = effect;
        let full = |usage: BudgetUsage| FullBudget {
            view: usage.view.and_then(|it| engine.view_sizes().nth(it)).map(|it| it.view.into()),
            bytes: usage.budget,
            used_percent: usage.percent(),
        };
        if let Some(usage) =
            before.budgets().find(|it| it.view.is_some() && it.view == *failed_view)
        {
            return Err(full(usage));
        }
        if self.period_start.take_if(|start| QUOTA_PERIOD < start.elapsed()).is_some() {
            self.spent = HashMap::new();
        }
        let spent = self.spent.get(sender).copied().unwrap_or(0);
        let adds_rows = before.total_rows() < after.total_rows();
        let removes_rows = after.total_rows() < before.total_rows();
        let mut charge = 0;
        for ((before, after), serving) in before.budgets().zip(after.budgets()).zip(serving) {
            let growth = BudgetUsage { used: after.used.saturating_sub(before.used), ..before };
            // A new row may fit into a page that is counted already.
            if growth.used == 0 && !(adds_rows && before.view.is_none()) {
                continue;
            }
            let quota = before.budget / QUOTAS_PER_BUDGET;
            let limit = match (removes_rows, spent + weight <= quota) {
                (true, _) => REMOVAL_PERCENT,
                (false, true) => RESERVE_PERCENT,
                (false, false) => OPEN_PERCENT,
            };
            let percent = after.percent().max(serving.percent());
            if limit <= percent || quota < *weight && MAX_WRITE_PERCENT <= growth.percent() {
                return Err(full(before));
            }
            if OPEN_PERCENT <= percent && !removes_rows {
                charge = charge.max(*weight).max(growth.used.min(quota / 4));
            }
        }
        if 0 < charge {
            self.period_start.get_or_insert_with(Instant::now);
            self.spent.insert(sender.into(), spent + charge);
        }
        Ok(())
    }
}
