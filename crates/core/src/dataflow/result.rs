//! Turns the computed rows of a query into the rows of its table, after QUALIFY, ORDER BY, LIMIT
//! and OFFSET.

use alloc::vec::Vec;

use super::top_k::{ResultCells, SortContext, TopK, TopKSortKey, TopKState, VisibilityChange};
use super::window_fn::{WindowOperator, WindowState};
use super::{MovedRows, Operand, OperatorContext, RowScope};
use crate::Value;
use crate::sql::{EvaluateError, Expr};
use crate::table::{Slot, Table};
use crate::value::cell::{Cell, Dictionary};

/// The expressions of a result row: its columns, followed by those for sorting and partitioning.
#[derive(Debug, Clone)]
pub(super) struct ResultItems {
    pub(super) exprs: Vec<Expr<Operand>>,
    /// The index of the first expression that defines partitions. Equal values there are made
    /// identical.
    pub(super) canonical_from: usize,
    /// The number of the branch.
    pub(super) branch: usize,
    row: Vec<Cell>,
}

impl ResultItems {
    pub(super) fn new(exprs: Vec<Expr<Operand>>, canonical_from: usize, branch: usize) -> Self {
        Self { exprs, canonical_from, branch, row: Vec::new() }
    }

    pub(super) fn compute(&mut self, scope: &mut RowScope<'_>) -> Result<(), EvaluateError> {
        self.row.clear();
        for (index, expr) in self.exprs.iter().enumerate() {
            let mut cell = expr.evaluate(scope)?;
            if index >= self.canonical_from {
                cell = scope.dictionary.common(cell);
            }
            self.row.push(cell);
        }
        Ok(())
    }

    /// Returns the row that was computed last.
    pub(super) fn row(&self) -> &[Cell] {
        &self.row
    }
}

/// The rows of the result, including those that are not shown.
#[derive(Debug, Clone)]
pub(super) struct ResultRows {
    /// The number of columns. A row may have further cells for sorting.
    columns: usize,
    rows: ResultCells,
    /// The limit of QUALIFY for each branch, if it has one.
    qualify: Vec<Option<TopK>>,
    /// The order and limit of the result, if it has one.
    order: Option<TopK>,
    /// The rows skipped by OFFSET, if there is one.
    skipped: Option<TopK>,
    /// The window functions, if there are any. The result then has no order and no limit.
    window_fns: Option<WindowOperator>,
    pub(super) moves: MovedRows,
    key: Vec<Cell>,
}

/// The part of [`ResultRows`] that depends on the rows.
#[derive(Debug, Clone)]
pub(super) struct ResultState {
    rows: ResultCells,
    tops: Vec<TopKState>,
    window_fns: Option<WindowState>,
}

impl ResultState {
    pub(super) fn share(&mut self, other: &Self) {
        self.rows.share(&other.rows);
        for (top, other) in self.tops.iter_mut().zip(&other.tops) {
            top.share(other);
        }
        if let (Some(window_fns), Some(other)) = (&mut self.window_fns, &other.window_fns) {
            window_fns.share(other);
        }
    }
}

impl ResultRows {
    pub(super) fn checkpoint(&self) -> ResultState {
        let tops = self.qualify.iter().flatten().chain(&self.order).chain(&self.skipped);
        let tops = tops.map(TopK::checkpoint).collect();
        let window_fns = self.window_fns.as_ref().map(WindowOperator::checkpoint);
        ResultState { rows: self.rows.clone(), tops, window_fns }
    }

    pub(super) fn restore(&mut self, kept: &ResultState) {
        self.moves.note_all();
        self.rows.clone_from(&kept.rows);
        let ordered = self.order.iter_mut().chain(&mut self.skipped);
        let tops = self.qualify.iter_mut().flatten().chain(ordered);
        for (top, kept) in tops.zip(&kept.tops) {
            top.restore(kept);
        }
        if let (Some(window_fns), Some(kept)) = (&mut self.window_fns, &kept.window_fns) {
            window_fns.restore(kept);
        }
    }

    pub(super) fn new(
        columns: usize,
        width: usize,
        qualify: Vec<Option<TopK>>,
        [order, skipped]: [Option<TopK>; 2],
        window_fns: Option<WindowOperator>,
    ) -> Self {
        let rows = ResultCells::new(width);
        let key = Vec::new();
        Self {
            columns,
            rows,
            qualify,
            order,
            skipped,
            window_fns,
            moves: MovedRows::default(),
            key,
        }
    }

    /// Returns the memory that a row takes here beside its table, roughly, in bytes.
    pub(super) fn row_bytes(&self) -> usize {
        let is_kept = self.order.is_some()
            || self.window_fns.is_some()
            || self.qualify.iter().any(Option::is_some);
        let window_fns = self.window_fns.as_ref().map_or(0, WindowOperator::row_bytes);
        if is_kept { self.rows.row_bytes() + window_fns + 32 } else { 0 }
    }

    pub(super) const fn window_fns(&self) -> Option<&WindowOperator> {
        self.window_fns.as_ref()
    }

    /// Returns false if the query has no LIMIT, OFFSET or QUALIFY, and no order either.
    pub(super) fn may_cut(&self) -> bool {
        self.order.is_some() || self.qualify.iter().any(Option::is_some)
    }

    /// Returns the orders that the rows of a branch pass: those of QUALIFY, ORDER BY and OFFSET.
    pub(super) fn orders(&self, branch: usize) -> impl Iterator<Item = &TopK> {
        [&self.qualify[branch], &self.order, &self.skipped].into_iter().flatten()
    }

    pub(super) const fn window_fns_mut(&mut self) -> Option<&mut WindowOperator> {
        self.window_fns.as_mut()
    }

    pub(super) fn ordered(&self) -> Option<impl Iterator<Item = Slot>> {
        let skipped = self.skipped.as_ref().map_or(0, |skipped| skipped.shown().count());
        self.order.as_ref().map(|order| order.shown().skip(skipped))
    }

    pub(super) fn terms(&self) -> Option<&[TopKSortKey]> {
        let terms = self.order.as_ref()?.terms();
        terms.iter().all(|term| term.column < self.columns).then_some(terms)
    }

    pub(super) fn all_terms(&self) -> &[TopKSortKey] {
        self.order.as_ref().map_or(&[], TopK::terms)
    }

    pub(super) fn cells(&self, slot: Slot) -> Option<&[Cell]> {
        self.rows.get(slot)
    }

    /// Returns true if a row of a branch affects others, by a limit or a window function. Only the
    /// values that it shares with those then stay known.
    pub(super) fn widen(&self, items: &ResultItems, cells: &mut [Option<Value>]) -> bool {
        let limited = self.order.as_ref().filter(|order| order.limit < usize::MAX);
        let mut tops = Vec::new();
        for top in [limited, self.skipped.as_ref(), self.qualify[items.branch].as_ref()] {
            tops.extend(top);
        }
        if let Some(window_fns) = &self.window_fns {
            tops.extend(window_fns.orders());
        }
        for (column, cell) in cells.iter_mut().enumerate() {
            let is_same = |at: &usize| items.exprs[*at] == items.exprs[column];
            if self.window_fns.as_ref().is_some_and(|window_fns| window_fns.computes(column))
                || !tops.iter().all(|top| top.partition.iter().any(is_same))
            {
                *cell = None;
            }
        }
        !tops.is_empty()
    }

    /// Returns the key of a row: the prefix of its branch and the source key, padded to `width`.
    pub(super) fn key(&mut self, prefix: &[Cell], key: &[Cell], width: usize) -> &[Cell] {
        self.key.clear();
        self.key.extend_from_slice(prefix);
        self.key.extend_from_slice(key);
        self.key.resize(width, Cell::NULL);
        &self.key
    }

    /// Replaces a row, or removes it if `after` is `None`.
    pub(super) fn put(
        &mut self,
        branch: usize,
        slot: Slot,
        after: Option<&[Cell]>,
        context: &mut OperatorContext<'_>,
    ) {
        if let Some(window_fns) = &mut self.window_fns {
            return window_fns.put(slot, after, &mut self.rows, context);
        }
        let table = &mut *context.table;
        if self.qualify[branch].is_none() && self.order.is_none() {
            show(table, slot, after.map(|row| &row[..self.columns]));
            return;
        }
        let before = self.rows.get(slot);
        if let (Some(before), Some(after)) = (before, after) {
            let mut tops = self.qualify[branch].iter().chain(&self.order);
            if tops.all(|top| top.is_same_place(before, after)) {
                self.rows.put(slot, Some(after));
                let last = self.order.as_ref().or(self.qualify[branch].as_ref());
                if last.is_some_and(|top| top.is_shown(slot))
                    && !is_shown_by(self.skipped.as_ref(), slot)
                {
                    show(table, slot, Some(&after[..self.columns]));
                }
                return;
            }
        }
        if before.is_some() {
            self.enter_or_leave(branch, (slot, false), context);
        }
        self.rows.put(slot, after);
        if after.is_some() {
            self.enter_or_leave(branch, (slot, true), context);
        }
    }

    /// Computes the window functions of the rows that changed.
    pub(super) fn finish(&mut self, context: &mut OperatorContext<'_>) {
        if let Some(window_fns) = &mut self.window_fns {
            window_fns.finish(&self.rows, self.columns, context);
        }
    }

    /// Adds a row to the orders or removes it, and updates the rows that are shown.
    #[inline(never)]
    fn enter_or_leave(
        &mut self,
        branch: usize,
        change: VisibilityChange,
        context: &mut OperatorContext<'_>,
    ) {
        let OperatorContext { table, dictionary, .. } = context;
        let has_hidden_order = self.order.is_some() && self.terms().is_none();
        let Self { rows, qualify, order, skipped, columns, moves, .. } = self;
        let qualified = step(qualify[branch].as_mut(), change, rows, table, dictionary);
        for change in qualified.into_iter().flatten() {
            let shown = step(order.as_mut(), change, rows, table, dictionary);
            let mut others = [None, None];
            if let Some(skipped) = skipped {
                others = step(Some(skipped), change, rows, table, dictionary);
                // Rows that are no longer skipped are shown if the order includes them.
                for (slot, is_shown) in others.iter_mut().flatten() {
                    *is_shown = order.as_ref().is_some_and(|order| order.is_shown(*slot));
                }
            }
            for (slot, is_shown) in shown.into_iter().chain(others).flatten() {
                if has_hidden_order {
                    moves.note(slot);
                }
                let is_shown = is_shown && !is_shown_by(skipped.as_ref(), slot);
                let row = rows.get(slot).filter(|_| is_shown);
                show(table, slot, row.map(|row| &row[..*columns]));
            }
        }
    }
}

fn is_shown_by(top: Option<&TopK>, slot: Slot) -> bool {
    top.is_some_and(|top| top.is_shown(slot))
}

/// Passes the arrival or departure of a row through one of the orders. Returns the rows that change
/// there.
fn step(
    top: Option<&mut TopK>,
    (slot, arrives): VisibilityChange,
    rows: &ResultCells,
    table: &Table,
    dictionary: &Dictionary,
) -> [Option<VisibilityChange>; 2] {
    let sort_context = SortContext { rows, table, dictionary };
    match top {
        None => [Some((slot, arrives)), None],
        Some(top) if arrives => top.insert(slot, sort_context),
        Some(top) => top.remove(slot, sort_context),
    }
}

fn show(table: &mut Table, slot: Slot, row: Option<&[Cell]>) {
    table.put(slot, row, &mut |_| {});
}
