//! A window function, and the data with which its values are computed anew.

use alloc::collections::BTreeSet;

use super::values::WindowValues;
use crate::dataflow::aggregate::ExactSum;
use crate::dataflow::top_k::{ResultCells, SortContext, TopK};
use crate::sql::{Aggregation, EvaluateError, WindowFrame, WindowFunction};
use crate::table::{Slot, Table};
use crate::value::cell::{Cell, Dictionary};

/// A window function.
#[derive(Debug, Clone, Copy)]
pub(in crate::dataflow) struct WindowColumn {
    pub(in crate::dataflow) function: WindowFunction,
    /// The column of the row that it reads.
    pub(in crate::dataflow) argument: Option<usize>,
    pub(in crate::dataflow) frame: WindowFrame,
    /// Its number among all window functions of the query.
    pub(in crate::dataflow) number: usize,
    /// The column of the result that is its value and nothing else.
    pub(in crate::dataflow) column: Option<usize>,
    /// The highest rank that is read. Rows beyond it are hidden, and all have the next rank.
    pub(in crate::dataflow) max_rank: i64,
}

impl WindowColumn {
    /// Returns the number of rows before a row that its value depends on, or negated those after it.
    /// Returns `None` if it depends on all rows from the start of the partition.
    pub(super) fn reach(&self) -> Option<i64> {
        match (self.function, self.frame) {
            (WindowFunction::Lag(rows), _) => Some(rows),
            (_, WindowFrame::Rows(rows)) if self.fineness().is_none() => i64::try_from(rows).ok(),
            _ => None,
        }
    }

    /// Returns a number if it is a rank. In no row is a finer rank lower than a coarser one.
    pub(super) const fn fineness(&self) -> Option<u8> {
        match self.function {
            WindowFunction::DenseRank => Some(0),
            WindowFunction::Rank => Some(1),
            WindowFunction::RowNumber => Some(2),
            _ => None,
        }
    }

    /// Returns true if a row with these values of all functions is beyond the highest rank.
    pub(super) fn hides(&self, values: &[Cell]) -> bool {
        values[self.number].small_integer().is_some_and(|rank| rank > self.max_rank)
    }

    /// Returns the memory that it takes for each row, in bytes.
    pub(super) fn row_bytes(&self) -> usize {
        let sums = matches!(self.function, WindowFunction::Aggregate(aggregate)
            if !matches!(aggregate, Aggregation::Min | Aggregation::Max));
        2 * size_of::<Cell>()
            + if sums && self.reach().is_none() { size_of::<ExactSum>() } else { 0 }
    }
}

/// The computation of one function after some changes.
pub(super) struct WindowPass<'a> {
    pub(super) function: &'a WindowColumn,
    pub(super) order: &'a TopK,
    pub(super) rows: &'a ResultCells,
    pub(super) table: &'a Table,
    pub(super) dictionary: &'a mut Dictionary,
    pub(super) values: &'a mut WindowValues,
    /// The rows with other values.
    pub(super) touched: &'a mut BTreeSet<Slot>,
    /// Each row that is read or written counts as 1.
    pub(super) work: &'a mut u64,
}

impl WindowPass<'_> {
    pub(super) fn sort_context(&self) -> SortContext<'_> {
        SortContext { rows: self.rows, table: self.table, dictionary: self.dictionary }
    }

    /// Returns the value that the function reads in a row. `COUNT(*)` counts each row.
    pub(super) fn argument(&mut self, slot: Slot) -> Cell {
        *self.work += 1;
        let read = self.function.argument.zip(self.rows.get(slot));
        read.map_or(Cell::TRUE, |(column, row)| row[column])
    }

    /// Sets the value in a row. Returns true if it changed.
    #[inline(never)]
    pub(super) fn set(&mut self, slot: Slot, value: Result<Cell, EvaluateError>) -> bool {
        *self.work += 1;
        let differs = self.values.set(slot, self.function.number, value);
        if differs {
            self.touched.insert(slot);
        }
        differs
    }
}
