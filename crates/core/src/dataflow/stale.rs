//! Computes the stale rows of a query from those of its sources, and from its own errors.
//!
//! They pass the operators as changes do, without changing them. An expression is unknown if it reads
//! an unknown value or fails, and an unknown condition lets a row pass.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::mem::take;

use super::group::GroupOperator;
use super::{
    Dataflow, EACH, GROUPED, Operand, ResultPlan, RowScope, SelectBranch, Unnest, window_fn,
};
use crate::collections::sort;
use crate::log::ERASED_STREAM;
use crate::sql::{Expr, Function, Operator, WindowFunction};
use crate::stale::{StaleSearch, ValuePattern, WantedRows, exactly, known, unknown};
use crate::table::Table;
use crate::{Stale, StaleRow, Value};

/// The view of a query, under the name of its definition.
#[derive(Clone, Copy)]
pub(crate) struct DataflowView<'a> {
    pub(crate) name: &'a str,
    pub(crate) table: &'a Table,
}

impl Dataflow {
    /// Returns, for each source, the rows and columns from which the wanted rows can come.
    pub(crate) fn source_requests(
        &self,
        wanted: &WantedRows,
        sources: &[&Table],
        is_for_leaving: bool,
    ) -> Vec<WantedRows> {
        let mut all = Vec::new();
        for branch in &self.branches {
            let sources = &sources[all.len()..][..branch.reads.len()];
            let width = sources.iter().map(|source| source.columns.len()).sum();
            let joined = branch.request(&self.before_ranks(branch, wanted, is_for_leaving), width);
            let mut key = joined.key.into_iter();
            for (input, source) in sources.iter().enumerate() {
                let mut own = WantedRows::new(source.key_width(), source.columns.len(), false);
                own.key.fill_with(|| key.next().flatten());
                for _ in branch.mark(input) {
                    key.next();
                }
                let join = branch.places[input].checked_sub(1);
                let start = join.map_or(0, |join| branch.joins[join].left_width());
                for (at, &column) in (start..).zip(&branch.reads[input]) {
                    let at = if branch.joins.is_empty() { column } else { at };
                    own.cells[column].clone_from(&joined.cells[at]);
                    own.is_read[column] = joined.is_read[at];
                }
                // An outer join makes NULL of its own.
                for value in own.key.iter_mut().chain(&mut own.cells) {
                    value.take_if(|value| value.is_null());
                }
                all.push(own);
            }
        }
        all
    }

    /// Returns the stale rows of its view, from the results of [`Dataflow::source_requests`].
    pub(crate) fn stale(
        &self,
        DataflowView { name, table }: DataflowView<'_>,
        wanted: &WantedRows,
        mut source_results: Vec<Vec<StaleRow>>,
        search: &mut StaleSearch<'_>,
    ) -> Vec<StaleRow> {
        let failed = |stage, search: &StaleSearch<'_>| self.failed(name, stage, search);
        let mut all = failed(window_fn::STAGE, search);
        for branch in &self.branches {
            let later = source_results.split_off(branch.reads.len());
            let mut rows =
                branch.joined(core::mem::replace(&mut source_results, later), &failed, search);
            rows.extend(failed(branch.stage + EACH, search));
            if let ResultPlan::Group(group) = &branch.plan {
                let is_read = self.before_ranks(branch, wanted, search.is_for_leaving).is_read;
                let read = branch.items.exprs.iter().zip(is_read).filter(|(_, is_read)| *is_read);
                let mut read = read.map(|(expr, _)| expr).chain(&group.having);
                let has_measures = read.any(|expr| group.measure_of(expr).is_some());
                rows = group.stale(&rows, has_measures, table, search);
                rows.extend(failed(branch.stage + GROUPED, search));
            }
            for row in rows {
                let Some(mut row) = branch.result_of(row, table, search) else { continue };
                if self.result.widen(&branch.items, &mut row.cells) {
                    if !search.is_for_leaving {
                        row.key.fill(None);
                        all.push(row.opposite());
                    } else if self.leaves_partition(&row, search) {
                        row.key.fill(None);
                        row.has_leaving_part = true;
                    }
                }
                all.push(row);
            }
        }
        // A row that the view has is known in full, and one that it lacks cannot go.
        all.retain_mut(|row| {
            row.cells.resize(table.columns.len(), None);
            let Some(key) = row.whole_key().filter(|_| !row.is_missing) else { return true };
            let cells = table.find_row(&key, search.dictionary).and_then(|slot| table.row(slot));
            cells.map(|cells| row.cells = search.pattern(cells)).is_some()
        });
        all
    }

    /// Returns true if a row may leave, and a window function gives its values to other rows.
    fn leaves_partition(&self, row: &StaleRow, search: &StaleSearch<'_>) -> bool {
        use WindowFunction::{DenseRank, Rank, RowNumber};

        let mut calls =
            self.result.window_fns().into_iter().flat_map(window_fn::WindowOperator::functions);
        // A search for totals also finds the rows in which a value that is only shown changes.
        !row.is_missing
            && (row.has_leaving_part || !search.is_for_totals)
            && calls.any(|call| !matches!(call.function, DenseRank | Rank | RowNumber))
    }

    /// Returns the request for a branch's rows before limits and window functions, which read other
    /// rows.
    fn before_ranks(
        &self,
        branch: &SelectBranch,
        wanted: &WantedRows,
        is_for_leaving: bool,
    ) -> WantedRows {
        let mut cells = wanted.cells.clone();
        if !is_for_leaving && self.result.widen(&branch.items, &mut cells) {
            return WantedRows { cells, ..WantedRows::new(0, branch.items.exprs.len(), true) };
        }
        let key = wanted.key.get(branch.prefix.len()..).unwrap_or_default().to_vec();
        WantedRows { key, cells, is_read: wanted.is_read.clone() }
    }

    /// Returns the rows that could not be computed at a stage. Nobody could mend an erased one.
    fn failed(&self, name: &str, stage: u16, search: &StaleSearch<'_>) -> Vec<StaleRow> {
        let mut rows = Vec::new();
        if search.table_rows.is_some() || search.is_for_leaving {
            return rows;
        }
        for ((_, key), failed) in self.errors.iter().filter(|((at, _), _)| *at == stage) {
            let key = exactly(key);
            let cells = search.pattern(&failed.row);
            let is_erased =
                |it: &_| matches!(it, Some(Value::Text(it)) if it.starts_with(ERASED_STREAM));
            if !key.iter().chain(&cells).any(is_erased) {
                let error = Some(failed.error.clone());
                let cause = Arc::new(Stale {
                    view: name.into(),
                    event: None,
                    error,
                    is_of_later_release: false,
                });
                rows.push(StaleRow::missing(key, cells, cause));
            }
        }
        rows
    }
}

/// Returns the rows that could not be computed at a stage.
pub(super) type FailedRows<'a> = dyn Fn(u16, &StaleSearch<'_>) -> Vec<StaleRow> + 'a;

impl SelectBranch {
    /// Returns the request for the joined rows, which have at most `width` columns.
    fn request(&self, wanted: &WantedRows, width: usize) -> WantedRows {
        let mut joined = WantedRows::new(0, width, false);
        match &self.plan {
            ResultPlan::Each(filter) => {
                joined.key.clone_from(&wanted.key);
                joined.take(&self.items.exprs, wanted);
                joined.read(filter.as_slice(), 0);
            }
            ResultPlan::Unnest(Unnest::Numbers) => joined.take(&self.items.exprs, wanted),
            ResultPlan::Unnest(Unnest::Elements) => joined.read(&self.items.exprs, 0),
            ResultPlan::Group(group) => {
                let keys = group.keys.len();
                let mut grouped = WantedRows::new(0, keys + group.aggregates.count(), false);
                for (cell, value) in grouped.cells.iter_mut().zip(&wanted.key) {
                    cell.clone_from(value);
                }
                grouped.take(&self.items.exprs, wanted);
                grouped.read(group.having.as_slice(), 0);
                grouped.is_read[..keys].fill(true);
                joined.take(&group.keys, &grouped);
                joined.read(group.filter.as_slice(), 0);
                for (measure, is_read) in grouped.is_read[keys..].iter().enumerate() {
                    if let Some(argument) = group.aggregates.argument(measure).filter(|_| *is_read)
                    {
                        joined.read(core::slice::from_ref(argument), 0);
                    }
                }
            }
        }
        for join in &self.joins {
            join.note_reads(&mut joined);
        }
        joined
    }

    /// Passes the stale rows of each source through the joins.
    fn joined(
        &self,
        mut sources: Vec<Vec<StaleRow>>,
        failed: &FailedRows<'_>,
        search: &mut StaleSearch<'_>,
    ) -> Vec<StaleRow> {
        let mut rows = Vec::new();
        for place in 0..sources.len() {
            let input = self.places.iter().position(|known| *known == place).unwrap_or(0);
            let mut own = take(&mut sources[input]);
            for row in own.iter_mut().filter(|_| !self.joins.is_empty()) {
                row.key.extend(search.pattern(self.mark(input)));
                row.cells = pick(&row.cells, &self.reads[input]);
            }
            rows = match place.checked_sub(1) {
                Some(join) => self.joins[join].stale([rows, own], failed, search),
                None => own,
            };
        }
        rows
    }

    /// Returns the result of a joined row or of a group, unless a condition drops it.
    fn result_of(
        &self,
        mut row: StaleRow,
        table: &Table,
        search: &mut StaleSearch<'_>,
    ) -> Option<StaleRow> {
        let exprs = &self.items.exprs;
        let last = exprs.len().saturating_sub(1);
        match &self.plan {
            ResultPlan::Each(filter) => {
                search.may_hold(filter.as_slice(), &row.cells).then_some(())?;
                row.key = [search.pattern(&self.prefix), row.key].concat();
                row.key.resize(self.key_width, Some(Value::Null));
                let is_successor = search.is_for_leaving && row.is_missing;
                if is_successor && search.compute(filter.as_slice(), &row.cells).contains(&None) {
                    row.key.fill(None);
                }
                row.cells = search.compute(exprs, &row.cells);
            }
            ResultPlan::Group(group) => {
                let keys = &row.key[self.prefix.len()..][..group.keys.len()];
                search.may_hold(group.having.as_slice(), keys).then_some(())?;
                row.cells = search.compute(exprs, keys);
            }
            ResultPlan::Unnest(Unnest::Numbers) => {
                // New rows share a number that no other row has.
                let slot = row.whole_key().map(|key| table.find_values(&key, search.dictionary));
                row.cells.push(slot.map(|slot| Value::Int(slot.map_or(-1, i64::from))));
            }
            ResultPlan::Unnest(Unnest::Elements) => {
                row.key.push(None);
                row.cells = [unknown(last), search.compute(&exprs[last..], &row.cells)].concat();
            }
        }
        Some(row)
    }
}

impl GroupOperator {
    /// Returns the groups that some rows make stale, with their keys alone. Without measures, a group
    /// only comes with its first row and goes with its last.
    fn stale(
        &self,
        rows: &[StaleRow],
        has_measures: bool,
        table: &Table,
        search: &mut StaleSearch<'_>,
    ) -> Vec<StaleRow> {
        let mut members = Vec::new();
        for row in rows {
            if search.may_hold(self.filter.as_slice(), &row.cells) {
                let mut key = search.pattern(&self.prefix);
                key.extend(search.compute(&self.keys, &row.cells));
                key.resize(self.key_width, Some(Value::Null));
                let mut member = row.with(key, row.key.clone());
                member.has_leaving_part |=
                    search.is_for_totals && has_measures && self.includes(row, search);
                members.push(member);
            }
        }
        let by_group =
            |a: &StaleRow, b: &StaleRow| a.key.cmp(&b.key).then(a.is_missing.cmp(&b.is_missing));
        sort::sort(&mut members, |a, b| by_group(a, b).then_with(|| a.cells.cmp(&b.cells)));
        let mut groups = Vec::new();
        for same in members.chunk_by(|a, b| by_group(a, b).is_eq()) {
            let group = &same[0];
            let slot = known(&group.key).and_then(|key| table.find_values(&key, search.dictionary));
            let size = slot.map_or(0, |slot| self.size(slot)) as usize;
            let stays = if group.is_missing {
                0 < size
            } else {
                same.iter().all(|member| !member.cells.contains(&None))
                    && same.chunk_by(|a, b| a.cells == b.cells).count() < size
            };
            if has_measures {
                groups.push(group.opposite());
            }
            if has_measures || !stays {
                let has_leaving_part = same.iter().any(|member| member.has_leaving_part);
                groups.push(StaleRow { has_leaving_part, ..group.clone() });
            }
        }
        groups
    }

    /// Returns true if a row may be part of a measure now. The NULL of an outer join or a `FILTER` is not.
    fn includes(&self, row: &StaleRow, search: &mut StaleSearch<'_>) -> bool {
        let mut is_null =
            |argument: &Expr<Operand>| search.evaluate(argument, &row.cells) == Some(Value::Null);
        let mut arguments = (0..self.aggregates.count()).map(|it| self.aggregates.argument(it));
        !row.is_missing && !arguments.all(|argument| argument.is_some_and(&mut is_null))
    }
}

pub(super) fn pick(pattern: &[Option<Value>], indexes: &[usize]) -> ValuePattern {
    indexes.iter().map(|index| pattern[*index].clone()).collect()
}

impl WantedRows {
    /// Notes that the columns in some expressions matter. Their numbers count from `start`.
    pub(super) fn read(&mut self, exprs: &[Expr<Operand>], start: usize) {
        for expr in exprs {
            expr.for_each_leaf(&mut |operand| {
                if let Operand::Column(column) = operand {
                    self.is_read[start + column] = true;
                }
            });
        }
    }

    /// Translates a request for the results of some expressions into one for the columns that they
    /// read.
    fn take(&mut self, exprs: &[Expr<Operand>], results: &Self) {
        for (at, expr) in exprs.iter().enumerate() {
            if results.is_read.get(at) == Some(&true) {
                self.read(&exprs[at..=at], 0);
            }
            if let Expr::Leaf(Operand::Column(column)) = expr
                && let Some(value @ Some(_)) = results.cells.get(at)
            {
                self.cells[*column].clone_from(value);
            }
        }
    }
}

impl StaleSearch<'_> {
    pub(super) fn compute(
        &mut self,
        exprs: &[Expr<Operand>],
        row: &[Option<Value>],
    ) -> ValuePattern {
        exprs.iter().map(|expr| self.evaluate(expr, row)).collect()
    }

    /// Returns false if a part of some conditions is known not to hold.
    pub(crate) fn may_hold(&mut self, conditions: &[Expr<Operand>], row: &[Option<Value>]) -> bool {
        conditions.iter().all(|condition| {
            condition.operands(Operator::And).into_iter().all(|part| {
                let value = self.evaluate(part, row);
                !matches!(value, Some(Value::Null | Value::Bool(false) | Value::Int(0)))
            })
        })
    }

    fn evaluate(&mut self, expr: &Expr<Operand>, row: &[Option<Value>]) -> Option<Value> {
        let mut expr = match expr {
            Expr::Leaf(Operand::Column(column)) => return row.get(*column)?.clone(),
            // A row lies in several such windows.
            Expr::Call(Function::Hop { .. }, _) => return None,
            _ => expr.clone(),
        };
        let mut is_known = true;
        expr.for_each_leaf_mut(&mut |operand| {
            let value = match *operand {
                Operand::Column(column) => row.get(column).cloned().flatten(),
                Operand::Constant(cell) => self.value(cell),
            };
            is_known &= value.is_some();
            *operand = Operand::Constant(self.scratch.cell(&value.unwrap_or_default()));
        });
        is_known.then_some(())?;
        let cell = expr.evaluate(&mut RowScope { row: &[], dictionary: &mut self.scratch }).ok()?;
        Some(self.scratch.value(cell))
    }
}
