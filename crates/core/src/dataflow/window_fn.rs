//! Computes window functions: columns whose values depend on the other rows of a partition.
//!
//! The rows of each partition are kept in order. A change marks its row, or the two beside a row
//! that left. Values are computed anew from each mark on, as far as they can differ.

mod pass;
mod running;
mod sliding;
mod values;

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::top_k::{ResultCells, RowAt, SortContext, TopK, TopKState};
use super::{CHANGE_WORK, Operand, OperatorContext, RowScope};
use crate::collections::sort;
use crate::sql::{EvaluateError, Expr};
use crate::table::Slot;
use crate::value::cell::{Cell, Dictionary};
pub(super) use pass::WindowColumn;
use pass::WindowPass;
use values::WindowValues;

/// The stage under which errors are noted. Only a query without further branches has window
/// functions, so no other stage has this number.
pub(super) const STAGE: u16 = u16::MAX;

/// The maximum number of ranks of a SELECT for which a limit is looked for. Each search reads the
/// whole statement.
const MAX_RANKS: usize = 8;

/// The window functions of a query.
#[derive(Debug, Clone)]
pub(super) struct WindowOperator {
    /// The orders of the rows, each with the functions over it.
    pub(super) orders: Vec<(TopK, Vec<WindowColumn>)>,
    /// The columns of the result in which there are window functions, with their expressions over a
    /// row and the values of all functions after it.
    pub(super) computed: Vec<(usize, Expr<Operand>)>,
    state: WindowValues,
    /// For each order, the rows that changed or have another neighbour.
    marked: Vec<BTreeSet<Slot>>,
    /// The rows to show anew.
    touched: BTreeSet<Slot>,
}

/// The part of [`WindowOperator`] that depends on the rows.
#[derive(Debug, Clone)]
pub(super) struct WindowState {
    orders: Vec<TopKState>,
    values: WindowValues,
}

impl WindowState {
    pub(super) fn share(&mut self, other: &Self) {
        for (order, other) in self.orders.iter_mut().zip(&other.orders) {
            order.share(other);
        }
        self.values.share(&other.values);
    }
}

impl WindowOperator {
    pub(super) fn new(
        orders: Vec<(TopK, Vec<WindowColumn>)>,
        computed: Vec<(usize, Expr<Operand>)>,
    ) -> Self {
        let functions = orders.iter().map(|(_, functions)| functions.len()).sum();
        let state = WindowValues::new(functions);
        let marked = alloc::vec![BTreeSet::new(); orders.len()];
        Self { orders, computed, state, marked, touched: BTreeSet::new() }
    }

    pub(super) fn orders(&self) -> impl Iterator<Item = &TopK> {
        self.orders.iter().map(|(order, _)| order)
    }

    pub(super) fn computes(&self, column: usize) -> bool {
        self.computed.iter().any(|(computed, _)| *computed == column)
    }

    pub(super) fn functions(&self) -> impl Iterator<Item = &WindowColumn> {
        self.orders.iter().flat_map(|(_, functions)| functions)
    }

    /// Returns the memory that a row takes here, roughly, in bytes.
    pub(super) fn row_bytes(&self) -> usize {
        self.functions().map(WindowColumn::row_bytes).sum()
    }

    /// Hides the rows whose ranks nothing reads. `highest` returns the highest value that is read
    /// of a column of the result, if there is a limit. Ranks are then counted up to one beyond it,
    /// so a change moves no row after that.
    #[cold]
    pub(super) fn limit_ranks(&mut self, highest: &dyn Fn(usize) -> Option<i64>) {
        let mut searches = 0..MAX_RANKS;
        for (_, functions) in &mut self.orders {
            for index in 0..functions.len() {
                let rank = functions[index];
                if let (Some(fineness), Some(column)) = (rank.fineness(), rank.column)
                    && searches.next().is_some()
                    && let Some(max_rank) = highest(column)
                {
                    for other in &mut *functions {
                        if other.fineness().is_some_and(|other| other <= fineness) {
                            other.max_rank = other.max_rank.min(max_rank.max(0));
                        }
                    }
                }
            }
        }
    }

    pub(super) fn checkpoint(&self) -> WindowState {
        let orders = self.orders.iter().map(|(order, _)| order.checkpoint()).collect();
        WindowState { orders, values: self.state.clone() }
    }

    pub(super) fn restore(&mut self, kept: &WindowState) {
        for ((order, _), kept) in self.orders.iter_mut().zip(&kept.orders) {
            order.restore(kept);
        }
        self.state.clone_from(&kept.values);
    }

    /// Replaces a row, or removes it if `after` is `None`. [`WindowOperator::finish`] shows it.
    #[inline(never)]
    pub(super) fn put(
        &mut self,
        slot: Slot,
        after: Option<&[Cell]>,
        rows: &mut ResultCells,
        context: &mut OperatorContext<'_>,
    ) {
        let before = rows.get(slot);
        if before == after {
            return;
        }
        self.touched.insert(slot);
        let OperatorContext { table, dictionary, .. } = context;
        let stays = |(order, _): &(TopK, _)| {
            before.zip(after).is_some_and(|(before, after)| order.is_same_place(before, after))
        };
        let moves = !self.orders.iter().all(stays);
        let sort_context = SortContext { rows, table, dictionary };
        for ((order, _), marked) in self.orders.iter_mut().zip(&mut self.marked) {
            if moves && let Some(row) = order.at(slot, sort_context) {
                for beside in [order.before(row), order.after(row)].into_iter().flatten() {
                    marked.insert(beside.slot);
                }
                order.take(row);
            }
        }
        rows.put(slot, after);
        if after.is_some() {
            let sort_context = SortContext { rows, table, dictionary };
            for ((order, _), marked) in self.orders.iter_mut().zip(&mut self.marked) {
                if moves {
                    order.add(slot, sort_context);
                }
                marked.insert(slot);
            }
        }
    }

    /// Computes the values that the changes reach, and shows the rows with other values. The first
    /// `columns` cells of a row are those of the result.
    #[inline(never)]
    pub(super) fn finish(
        &mut self,
        rows: &ResultCells,
        columns: usize,
        context: &mut OperatorContext<'_>,
    ) {
        for ((order, functions), marked) in self.orders.iter().zip(&mut self.marked) {
            let OperatorContext { table, dictionary, work, .. } = context;
            let sort_context = SortContext { rows, table, dictionary };
            let marked = &core::mem::take(marked);
            let mut marks: Vec<RowAt> =
                marked.iter().filter_map(|slot| order.at(*slot, sort_context)).collect();
            sort::sort(&mut marks, |a, b| a.place.cmp(&b.place));
            for function in functions {
                let values = &mut self.state;
                let touched = &mut self.touched;
                let mut pass =
                    WindowPass { function, order, rows, table, dictionary, values, touched, work };
                match function.reach() {
                    Some(reach) => pass.slide(&marks, reach),
                    None => pass.run(&marks, marked),
                }
            }
        }
        let mut row = Vec::new();
        while let Some(slot) = self.touched.pop_first() {
            context.work += CHANGE_WORK;
            let values = self.state.of(slot);
            let is_read = |_: &_| !self.functions().any(|function| function.hides(values));
            let shown = rows.get(slot).filter(is_read).map(|cells| {
                row.clear();
                row.extend_from_slice(cells);
                row.extend_from_slice(values);
                self.row(slot, &row, columns, context.dictionary)
            });
            let (shown, error) = match shown.transpose() {
                Ok(shown) => (shown, None),
                Err(error) => (None, Some(error)),
            };
            context.table.put(slot, shown.as_deref(), &mut |_| {});
            if error.is_some() || !context.errors.is_empty() {
                let key = context.table.key(slot).to_vec();
                context.record(STAGE, error, &[&key], &[]);
            }
        }
    }

    /// Returns a row of the result, from the cells of the row and the values of the functions.
    fn row(
        &self,
        slot: Slot,
        row: &[Cell],
        columns: usize,
        dictionary: &mut Dictionary,
    ) -> Result<Vec<Cell>, EvaluateError> {
        if let Some(error) = self.state.error(slot) {
            return Err(error.clone());
        }
        let mut shown = row[..columns].to_vec();
        for (column, expr) in &self.computed {
            shown[*column] = expr.evaluate(&mut RowScope { row, dictionary })?;
        }
        Ok(shown)
    }
}
