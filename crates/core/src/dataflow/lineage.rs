//! Follows the fields of events through a query, from the lineage of its sources.

use alloc::vec;
use alloc::vec::Vec;

use super::top_k::TopK;
use super::window_fn::WindowOperator;
use super::{Dataflow, Operand, ResultPlan, SelectBranch, SortCollation};
use crate::lineage::{Flow, Origins, Tracer, UseKind, ViewLineage};
use crate::sql::{Expr, WindowFunction};
use crate::value::cell::Dictionary;

impl Dataflow {
    /// Returns the lineage of its view, which has so many columns.
    pub(crate) fn lineage(
        &self,
        sources: &[&ViewLineage],
        width: usize,
        dictionary: &Dictionary,
    ) -> ViewLineage {
        let view =
            ViewLineage { columns: vec![Origins::default(); width], ..ViewLineage::default() };
        let mut walk = QueryWalk { view, tracer: Tracer::default(), dictionary };
        for (number, branch) in self.branches.iter().enumerate() {
            let own = self.inputs.iter().zip(sources).filter(|((of, _), _)| *of == number);
            let joined =
                walk.joined_row(branch, &own.map(|(_, source)| *source).collect::<Vec<_>>());
            let mut items = walk.items(branch, joined);
            if let Some(window_fns) = self.result.window_fns() {
                walk.add_window_fns(window_fns, &mut items);
            }
            for order in self.result.orders(number) {
                walk.view.is_cut |= order.exceeds_limit();
                walk.sort(order, &items);
            }
            for (column, item) in walk.view.columns.iter_mut().zip(&items) {
                column.add(item, Flow::Unchanged);
                walk.view.constants.extend(item.constants.iter().cloned());
            }
        }
        ViewLineage { uses: walk.tracer.uses, ..walk.view }
    }

    /// Returns true if `WHERE`, `HAVING` or an inner join may leave a row out.
    pub(crate) fn has_conditions(&self) -> bool {
        self.branches.iter().any(|branch| {
            let is_filtered = match &branch.plan {
                ResultPlan::Each(filter) => filter.is_some(),
                ResultPlan::Group(group) => group.filter.is_some() || group.having.is_some(),
                ResultPlan::Unnest(_) => false,
            };
            is_filtered || branch.joins.iter().any(|join| !join.keeps_unmatched().contains(&true))
        })
    }
}

struct QueryWalk<'a> {
    view: ViewLineage,
    tracer: Tracer,
    dictionary: &'a Dictionary,
}

impl QueryWalk<'_> {
    fn expr(&mut self, expr: &Expr<Operand>, row: &[Origins]) -> Origins {
        let dictionary = self.dictionary;
        self.tracer.expr(expr, &|operand| match operand {
            Operand::Column(column) => row[*column].clone(),
            Operand::Constant(cell) => Origins::of_constant(dictionary.value(*cell)),
        })
    }

    fn condition(&mut self, condition: Option<&Expr<Operand>>, row: &[Origins]) {
        if let Some(condition) = condition {
            let value = self.expr(condition, row);
            self.view.rows.add(&value, Flow::Decides);
        }
    }

    /// Notes a value by which rows are told apart or sorted.
    fn arrange(&mut self, kind: UseKind, value: &Origins) {
        self.tracer.note(kind, value);
        self.view.rows.add(value, Flow::Decides);
    }

    fn sort(&mut self, order: &TopK, items: &[Origins]) {
        for column in &order.partition {
            self.arrange(UseKind::Grouped, &items[*column]);
        }
        for term in order.terms() {
            let value = items[term.column].clone();
            let is_enum = matches!(term.collation, Some(SortCollation::Enum(_)));
            self.arrange(UseKind::Ordered, &if is_enum { value.in_enum_order() } else { value });
        }
    }

    /// Returns the columns of the sources, in the order in which they are joined.
    fn joined_row(&mut self, branch: &SelectBranch, sources: &[&ViewLineage]) -> Vec<Origins> {
        let mut row = Vec::new();
        for place in 0..sources.len() {
            let input = branch.places.iter().position(|own| *own == place).unwrap_or(place);
            let source = sources[input];
            let start = row.len();
            let is_carried = |at: &usize| sources.len() == 1 || branch.reads[input].contains(at);
            row.extend(
                (0..source.columns.len()).filter(is_carried).map(|at| source.columns[at].clone()),
            );
            self.view.rows.add(&source.rows, Flow::Decides);
            self.view.is_cut |= source.is_cut;
            self.view.constants.extend(source.constants.iter().cloned());
            if let Some(join) = place.checked_sub(1).map(|before| &branch.joins[before]) {
                for (left, right) in join.equalities() {
                    let sides = [self.expr(left, &row), self.expr(right, &row[start..])];
                    let value = self.tracer.compare(UseKind::Compared, &sides);
                    self.view.rows.add(&value, Flow::Decides);
                }
                self.condition(join.residual(), &row);
            }
        }
        row
    }

    /// Returns the columns of the result, followed by the values for sorting and partitioning.
    fn items(&mut self, branch: &SelectBranch, mut row: Vec<Origins>) -> Vec<Origins> {
        match &branch.plan {
            ResultPlan::Each(filter) => self.condition(filter.as_ref(), &row),
            ResultPlan::Unnest(_) => {
                // The calls among the items make the rows.
                for expr in &branch.items.exprs {
                    self.condition(Some(expr).filter(|it| matches!(it, Expr::Call(..))), &row);
                }
            }
            ResultPlan::Group(group) => {
                self.condition(group.filter.as_ref(), &row);
                let mut grouped: Vec<_> =
                    group.keys.iter().map(|key| self.expr(key, &row)).collect();
                for key in &grouped {
                    self.arrange(UseKind::Grouped, key);
                }
                for (aggregation, argument) in group.aggregates.calls() {
                    let argument = argument.map_or_default(|it| self.expr(it, &row));
                    grouped.push(self.tracer.aggregate(aggregation, &argument));
                }
                row = grouped;
                self.condition(group.having.as_ref(), &row);
            }
        }
        branch.items.exprs.iter().map(|expr| self.expr(expr, &row)).collect()
    }

    fn add_window_fns(&mut self, window_fns: &WindowOperator, items: &mut [Origins]) {
        let mut row = items.to_vec();
        row.resize(items.len() + window_fns.functions().count(), Origins::default());
        for (order, calls) in &window_fns.orders {
            self.sort(order, items);
            for call in calls {
                let argument = call.argument.map_or_default(|at| items[at].clone());
                row[items.len() + call.number] = match call.function {
                    WindowFunction::Aggregate(kind) => self.tracer.aggregate(kind, &argument),
                    _ => argument,
                };
            }
        }
        for (column, expr) in &window_fns.computed {
            items[*column] = self.expr(expr, &row);
        }
    }
}
