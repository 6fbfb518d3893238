//! The aggregates with a state of their own: lists, percentiles and variances.

use alloc::vec::Vec;

use super::list::ListEntries;
use super::multiset::{CountedValue, Multiset};
use super::{part, percentile, variance};
use crate::collections::paged::PagedRows;
use crate::dataflow::{Operand, RowScope};
use crate::sql::{
    Aggregation, EvaluateError, Expr, Function, JsonFunction, ListForm, PercentileChoice,
};
use crate::table::Slot;
use crate::value::cell::{Cell, Dictionary};

#[derive(Debug, Clone)]
pub(super) struct Collector {
    pub(super) aggregate: Aggregation,
    pub(super) argument: Expr<Operand>,
    /// The contribution of the row that was computed last. It is empty if there is none.
    cells: Vec<Cell>,
    entries: ListEntries,
}

/// The state of a collector for all groups.
#[derive(Debug, Clone)]
pub(super) struct CollectorState {
    /// The values of a percentile, or the numbers of a list's entries.
    pub(super) multiset: Multiset,
    /// For each group, the counts of a percentile or the sums of a variance.
    pub(super) totals: PagedRows<u32>,
    /// For each group, the value at its percentile.
    pub(super) marks: PagedRows<Cell>,
}

impl CollectorState {
    pub(super) fn new(aggregate: Aggregation) -> Self {
        let is_variance = matches!(aggregate, Aggregation::Spread(_));
        let totals =
            PagedRows::new(if is_variance { variance::TOTALS } else { percentile::TOTALS });
        Self { multiset: Multiset::default(), totals, marks: PagedRows::new(1) }
    }

    pub(super) fn share(&mut self, other: &Self) {
        self.multiset.share(&other.multiset);
        self.totals.share(&other.totals);
        self.marks.share(&other.marks);
    }
}

impl Collector {
    pub(super) fn new(aggregate: Aggregation, argument: Expr<Operand>) -> Self {
        Self { aggregate, argument, cells: Vec::new(), entries: ListEntries::default() }
    }

    pub(super) fn bytes(&self, state: &CollectorState) -> usize {
        2 * state.multiset.len() * size_of::<CountedValue>()
            + state.totals.memory()
            + state.marks.memory()
            + self.entries.bytes()
    }

    /// Computes the contribution of a row, for [`Collector::add`].
    #[inline(never)]
    pub(super) fn compute(&mut self, scope: &mut RowScope<'_>) -> Result<(), EvaluateError> {
        self.cells.clear();
        let Aggregation::List(list) = self.aggregate else {
            let cell = self.argument.evaluate(scope)?;
            let is_chosen = matches!(self.aggregate,
                Aggregation::Percentile(percentile) if percentile.choice != PercentileChoice::Interpolated);
            let operation = self.aggregate.name();
            part(cell, !is_chosen, scope.dictionary).map_err(|error| match error {
                EvaluateError::Type { expected, found, .. } => {
                    EvaluateError::Type { operation, expected, found }
                }
                _ => EvaluateError::Overflow { operation },
            })?;
            self.cells.extend((!cell.is_null()).then_some(cell));
            return Ok(());
        };
        if let Expr::Case(filter, _) = &self.argument
            && !filter[0].0.is_true("FILTER", scope)?
        {
            return Ok(());
        }
        for expr in entry(&self.argument).1 {
            let cell = expr.evaluate(scope)?;
            self.cells.push(scope.dictionary.canonical(cell));
        }
        let is_left_out = match list.form {
            ListForm::Array => false,
            ListForm::Object => self.cells[1].is_null(),
            ListForm::Joined => self.cells[0].is_null(),
        };
        if is_left_out {
            self.cells.clear();
        }
        Ok(())
    }

    /// Returns the value of the row that was computed last, if it contributes one.
    pub(super) fn value(&self) -> Option<Cell> {
        self.cells.first().copied()
    }

    /// Adds the computed contribution of the row with this key. With a sign of -1, removes it.
    #[inline(never)]
    pub(super) fn add(
        &mut self,
        state: &mut CollectorState,
        group: Slot,
        sign: i64,
        key: &[Cell],
        dictionary: &Dictionary,
    ) {
        let Some(cell) = self.value() else { return };
        match self.aggregate {
            Aggregation::List(list) => {
                let multiset = &mut state.multiset;
                self.entries.add(list, multiset, group, sign, [&self.cells, key], dictionary);
            }
            Aggregation::Percentile(at) => state.add_ranked(at, group, cell, sign, dictionary),
            _ => state.add_squared(group, cell, sign, dictionary),
        }
    }

    #[inline(never)]
    pub(super) fn result(
        &self,
        state: &CollectorState,
        group: Slot,
        dictionary: &mut Dictionary,
    ) -> Result<Cell, EvaluateError> {
        let result = match self.aggregate {
            Aggregation::List(list) => {
                let is_json = entry(&self.argument).0;
                return self.entries.result(list, is_json, &state.multiset, group, dictionary);
            }
            Aggregation::Percentile(at) => state.percentile(at, group, dictionary),
            Aggregation::Spread(spread) => state.spread(spread, group, dictionary),
            _ => None,
        };
        result.ok_or(EvaluateError::Overflow { operation: self.aggregate.name() })
    }
}

/// Returns true if the values of a list are JSON, and the expressions of its entries.
fn entry(argument: &Expr<Operand>) -> (bool, &[Expr<Operand>]) {
    match argument {
        Expr::Case(filter, _) => entry(&filter[0].1),
        Expr::Call(Function::Json(JsonFunction::Entry, json), exprs) => (*json != 0, exprs),
        _ => unreachable!("the parser gives each list an entry"),
    }
}
