//! Measures a query while it changes, so that it stops before it has taken all memory.

use super::{Dataflow, DataflowOutput, OperatorContext, ResultPlan, SelectBranch};
use crate::OverBudget;
use crate::table::Table;
use crate::value::cell::Cell;

/// The bytes of a noted error with its key, roughly.
const ERROR_BYTES: u64 = 200;

/// The bytes by which a table finds a key, roughly.
const SLOT_BYTES: usize = 24;

/// The parts of a query's memory that stay the same while one branch changes.
#[derive(Debug, Clone, Copy)]
pub(super) struct BudgetMeter {
    budget: u64,
    row_bytes: u64,
    /// The bytes of the other branches, and of the values computed before.
    others: u64,
    /// The bytes of computed values in the dictionary before the change.
    pub(super) computed: u64,
}

impl Dataflow {
    /// Returns the memory of the query and of its table, roughly, in bytes.
    pub(crate) fn bytes(&self, table: &Table) -> u64 {
        u64::from(table.slots()) * self.row_bytes(table)
            + self.errors.len() as u64 * ERROR_BYTES
            + self.computed
            + self.branches.iter().map(SelectBranch::bytes).sum::<u64>()
    }

    /// Returns the pairs of its largest join.
    pub(crate) fn max_pairs(&self) -> u64 {
        let joins = self.branches.iter().flat_map(|branch| &branch.joins);
        joins.map(|join| join.pairs).max().unwrap_or(0)
    }

    /// Returns the bytes of a result row. In a large change a table has each row three times.
    fn row_bytes(&self, table: &Table) -> u64 {
        let cells = table.key_width() + 3 * (table.columns.len() + 1);
        (cells * size_of::<Cell>() + SLOT_BYTES + self.result.row_bytes()) as u64
    }

    pub(super) fn meter(&self, branch: usize, output: &DataflowOutput<'_>) -> BudgetMeter {
        let others = self.branches.iter().enumerate().filter(|(number, _)| *number != branch);
        BudgetMeter {
            budget: output.budget,
            row_bytes: self.row_bytes(output.table),
            others: self.computed + others.map(|(_, other)| other.bytes()).sum::<u64>(),
            computed: output.dictionary.computed(),
        }
    }
}

impl BudgetMeter {
    /// Returns an error if the query has outgrown its budget.
    pub(super) fn check(
        self,
        branch: &SelectBranch,
        context: &OperatorContext<'_>,
    ) -> Result<(), OverBudget> {
        let bytes = u64::from(context.table.slots()) * self.row_bytes
            + context.errors.len() as u64 * ERROR_BYTES
            + (context.dictionary.computed() - self.computed)
            + branch.bytes()
            + self.others;
        if bytes > self.budget {
            return Err(OverBudget::Memory { bytes: self.budget });
        }
        if branch.joins.iter().any(|join| join.pairs > self.budget) {
            return Err(OverBudget::Pairs { pairs: self.budget });
        }
        Ok(())
    }
}

impl SelectBranch {
    fn bytes(&self) -> u64 {
        let groups = match &self.plan {
            ResultPlan::Group(group) => group.aggregates.bytes(),
            ResultPlan::Each(_) | ResultPlan::Unnest(_) => 0,
        };
        groups as u64 + self.joins.iter().map(|join| join.bytes() as u64).sum::<u64>()
    }
}
