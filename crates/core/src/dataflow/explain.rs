//! Finds the source rows from which a row of a result was computed.

use alloc::rc::Rc;
use alloc::vec::Vec;
use core::cmp::Ordering;

use super::delta_batch::RowDelta;
use super::{
    BATCH_SIZE, Dataflow, Operand, OperatorContext, ResultPlan, RowScope, SelectBranch, Unnest,
};
use crate::collections::sort;
use crate::sql::Expr;
use crate::table::Table;
use crate::value::cell::{Cell, Dictionary};

/// A source row, or several joined ones, from which a cell of the result was computed.
#[derive(Debug, Clone)]
pub(crate) struct CellOrigin {
    /// The contribution to the cell.
    pub(crate) amount: Cell,
    pub(crate) rows: Vec<OriginRow>,
}

/// A row of a source.
#[derive(Debug, Clone)]
pub(crate) struct OriginRow {
    /// The number of the source in the query.
    pub(crate) input: usize,
    /// The row's key there.
    pub(crate) key: Vec<Cell>,
    /// The columns used. It is empty if only the existence of the row matters.
    pub(crate) columns: Vec<usize>,
}

/// A row of a branch with its contribution to a cell.
struct RowAmount {
    key: Vec<Cell>,
    amount: Cell,
}

/// The order of the contributions to an aggregate, by which those that decide it come first.
#[derive(Debug, Clone, Copy)]
pub(super) enum ContributionOrder {
    Ascending,
    Descending,
    /// Descending without the signs, since a large refund explains a sum as a large sale does.
    Magnitude,
}

impl ContributionOrder {
    fn compare(self, a: Cell, b: Cell, dictionary: &Dictionary) -> Ordering {
        let descending = dictionary.compare(b, a);
        let magnitude = |cell: Cell| {
            cell.is_number().then(|| Some(dictionary.value(cell).as_decimal()?.abs())).flatten()
        };
        match self {
            Self::Ascending => descending.reverse(),
            Self::Descending => descending,
            Self::Magnitude if descending.is_eq() => descending,
            Self::Magnitude => magnitude(b).cmp(&magnitude(a)).then(descending),
        }
    }
}

impl Dataflow {
    /// Returns the origins of a cell in their [`ContributionOrder`], at most `max_count` of them, and the
    /// number of further ones.
    pub(crate) fn origins(
        &mut self,
        key: &[Cell],
        column: Option<usize>,
        sources: &[&Table],
        max_count: usize,
        table: &mut Table,
        dictionary: &mut Dictionary,
    ) -> (Vec<CellOrigin>, usize) {
        // The row that a SELECT without FROM reads has no source.
        if sources.is_empty() {
            return Default::default();
        }
        let prefix = |branch: &SelectBranch| key.starts_with(&branch.prefix);
        let Some(number) = self.branches.iter().position(prefix) else { return Default::default() };
        let of_branch =
            |(input, (branch, _)): (usize, &(usize, usize))| (*branch == number).then_some(input);
        let inputs: Vec<usize> = self.inputs.iter().enumerate().filter_map(of_branch).collect();
        let tables: Vec<&Table> = inputs.iter().map(|input| sources[*input]).collect();
        let errors = Rc::make_mut(&mut self.errors);
        let mut context = OperatorContext { table, dictionary, errors, work: 0 };
        let branch = &mut self.branches[number];
        let (parts, rest) = branch.parts(key, column, &tables, max_count, &mut context);
        let read = branch.columns_read(column, &tables);
        let origin = |RowAmount { key, amount }| {
            let mut at = 0;
            let row = |((input, table), columns): ((&usize, &&Table), &Vec<usize>)| {
                let key = key.get(at..at + table.key_width())?;
                let mark = branch.mark(input - inputs[0]);
                at += key.len() + mark.len();
                // In a left join, a row may have no partner here.
                table.find(key).and_then(|slot| table.row(slot))?;
                Some(OriginRow { input: *input, key: key.to_vec(), columns: columns.clone() })
            };
            let rows = inputs.iter().zip(&tables).zip(&read).filter_map(row).collect();
            CellOrigin { amount, rows }
        };
        (parts.into_iter().map(origin).collect(), rest)
    }
}

pub(super) fn compare_keys(a: &[Cell], b: &[Cell], dictionary: &Dictionary) -> Ordering {
    let orders = a.iter().zip(b).map(|(a, b)| dictionary.compare(*a, *b));
    orders.into_iter().find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
}

impl SelectBranch {
    /// Returns the first `max_count` joined rows from which a cell was computed, and the number of the
    /// others.
    fn parts(
        &mut self,
        key: &[Cell],
        column: Option<usize>,
        tables: &[&Table],
        max_count: usize,
        context: &mut OperatorContext<'_>,
    ) -> (Vec<RowAmount>, usize) {
        let ResultPlan::Group(group) = &mut self.plan else {
            let marks: usize = self.joins.iter().map(|join| join.mark().len()).sum();
            let width = tables.iter().map(|table| table.key_width()).sum::<usize>() + marks;
            // The key does not include the rows joined for subqueries.
            let key = key[self.prefix.len()..].iter().take(width).copied().collect();
            let only = (max_count > 0).then_some(RowAmount { key, amount: Cell::NULL });
            return (only.into_iter().collect(), usize::from(max_count == 0));
        };
        let exprs = &self.items.exprs;
        let measure = column.and_then(|column| group.measure_of(&exprs[column]));
        let order = measure
            .map_or(ContributionOrder::Descending, |measure| group.aggregates.ranking(measure));
        let by_place = |a: &RowAmount, b: &RowAmount, dictionary: &Dictionary| {
            let by_amount = order.compare(a.amount, b.amount, dictionary);
            by_amount.then_with(|| compare_keys(&a.key, &b.key, dictionary))
        };
        let keep_first = |parts: &mut Vec<RowAmount>, dictionary: &Dictionary| {
            sort::sort(parts, |a, b| by_place(a, b, dictionary));
            parts.truncate(max_count);
        };
        let mut parts = Vec::<RowAmount>::new();
        let mut count = 0_usize;
        // Once the first rows are in order, those behind them need no sorting.
        let mut has_first = false;
        let mut see = |change: RowDelta<'_>, dictionary: &mut Dictionary| {
            let Some(row) = change.after else { return };
            let mut scope = RowScope { row, dictionary };
            if let Ok(Some(amount)) = group.gives(key, measure, &mut scope) {
                let part = RowAmount { key: change.key.to_vec(), amount };
                let precedes = |last: &RowAmount| by_place(&part, last, dictionary).is_lt();
                if !has_first || parts[..max_count].last().is_some_and(precedes) {
                    parts.push(part);
                }
                count = count.saturating_add(1);
            }
            // A join may have more pairs than there is memory for.
            if parts.len() > max_count.saturating_mul(2).saturating_add(BATCH_SIZE) {
                keep_first(&mut parts, dictionary);
                has_first = true;
            }
        };
        if let Some(join) = self.joins.last_mut() {
            join.all(&mut see, context);
        } else {
            let table = tables[0];
            for (slot, before, after) in table.rows() {
                see(RowDelta { slot, key: table.key(slot), before, after }, context.dictionary);
            }
        }
        keep_first(&mut parts, context.dictionary);
        (parts, count.saturating_sub(max_count))
    }

    /// Returns, for each source, the columns from which a column of the result is computed.
    fn columns_read(&self, column: Option<usize>, tables: &[&Table]) -> Vec<Vec<usize>> {
        let mut used = Vec::new();
        let mut see = |expr: &Expr<Operand>| {
            expr.for_each_leaf(&mut |operand| {
                if let Operand::Column(column) = operand {
                    used.push(*column);
                }
            });
        };
        let expr = column.map(|column| &self.items.exprs[column]);
        match &self.plan {
            // All columns of the elements come from the list in the first one.
            ResultPlan::Unnest(Unnest::Elements) => see(&self.items.exprs[0]),
            ResultPlan::Each(_) | ResultPlan::Unnest(_) => expr.into_iter().for_each(see),
            ResultPlan::Group(group) => {
                group.filter.iter().chain(&group.keys).for_each(&mut see);
                let measure = expr.and_then(|expr| group.measure_of(expr));
                let argument = measure.and_then(|measure| group.aggregates.argument(measure));
                argument.into_iter().for_each(see);
            }
        }
        crate::collections::sort::sort(&mut used, Ord::cmp);
        used.dedup();
        let is_joined = !self.joins.is_empty();
        let of_source = |((table, reads), place): ((&&Table, &Vec<usize>), &usize)| {
            let before = self.places.iter().zip(&self.reads).filter(|(other, _)| *other < place);
            let start: usize = before.map(|(_, reads)| reads.len()).sum();
            // Joins carry only the columns that are read.
            let width = if is_joined { reads.len() } else { table.columns.len() };
            let here = used.iter().filter_map(|column| column.checked_sub(start));
            here.filter(|column| *column < width)
                .map(|column| if is_joined { reads[column] } else { column })
                .collect()
        };
        tables.iter().zip(&self.reads).zip(&self.places).map(of_source).collect()
    }
}
