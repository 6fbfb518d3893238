//! The tree of a window function.

use alloc::vec;
use alloc::vec::Vec;

use super::expr::{Aggregation, Expr, Leaf, PathStep, QualifiedName, SortTerm};

/// Begins the names that stand for window functions. No written name has it unless it is quoted.
const OVER: &str = "(OVER";

/// A window function in the columns of a SELECT. Its value in a row depends on other rows.
#[derive(Debug, Clone)]
pub(crate) struct WindowCall {
    /// The number of the name that stands for it in the columns.
    pub(crate) number: usize,
    pub(crate) function: WindowFunction,
    /// The expression that it reads. `COUNT(*)` and the ranks have none.
    pub(crate) argument: Option<Expr<Leaf>>,
    pub(crate) partition: Vec<Expr<Leaf>>,
    pub(crate) order: Vec<SortTerm>,
    pub(crate) frame: WindowFrame,
    pub(crate) offset: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WindowFunction {
    RowNumber,
    Rank,
    DenseRank,
    /// The value this many rows before. LEAD has a negative number.
    Lag(i64),
    First,
    Last,
    Aggregate(Aggregation),
}

/// The rows of the partition that an aggregate, `FIRST_VALUE` or `LAST_VALUE` reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WindowFrame {
    /// All rows up to this one and those that are equal to it in the order.
    ToEqual,
    /// This row, and at most this many before it.
    Rows(u64),
}

/// Returns the window function that a column reads, if it reads one.
pub(crate) fn first_window_fn(expr: &Expr<Leaf>) -> Option<usize> {
    let mut found = None;
    expr.for_each_leaf(&mut |leaf| {
        if let Leaf::Name(name) = leaf {
            found = found.or_else(|| name.over());
        }
    });
    found
}

impl WindowCall {
    /// Returns the expression that says most about its value: what it reads, or sorts by.
    pub(crate) fn read(&self) -> Option<&Expr<Leaf>> {
        let order = self.order.first().map(|term| &term.expr);
        self.argument.as_ref().or(order).or(self.partition.first())
    }
}

impl QualifiedName {
    /// Returns the name that stands for the value of a window function.
    pub(in crate::sql) fn of_over(number: usize, offset: usize) -> Self {
        let steps = vec![PathStep::Field(OVER.into()), PathStep::Element(number)];
        Self { steps, offset }
    }

    /// Returns the number of the window function whose value it stands for.
    pub(crate) fn over(&self) -> Option<usize> {
        match self.steps.as_slice() {
            [PathStep::Field(field), PathStep::Element(number)] if field == OVER => Some(*number),
            _ => None,
        }
    }
}
