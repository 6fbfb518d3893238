//! Writes the bound form of a query as JSON, for type inference.
//!
//! Group keys, aggregates and window functions are written in place, so each expression is over the
//! columns of the sources.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::window_fn::WindowOperator;
use super::{Dataflow, Operand, ResultPlan, SelectBranch};
use crate::sql::outline::{constant, flag, list, node, text};
use crate::sql::{Expr, WindowFunction};
use crate::value::cell::Dictionary;

impl Dataflow {
    /// Returns the outline of each SELECT. `sources` has the number and the width of each source.
    pub(crate) fn outline(&self, sources: &[(usize, usize)], dictionary: &Dictionary) -> String {
        let writer = OutlineWriter { query: self, dictionary };
        list(self.branches.iter().enumerate().map(|(number, branch)| {
            let own = self.inputs.iter().zip(sources).filter(|((of, _), _)| *of == number);
            writer.select(branch, &own.map(|(_, source)| *source).collect::<Vec<_>>())
        }))
    }
}

struct OutlineWriter<'a> {
    query: &'a Dataflow,
    dictionary: &'a Dictionary,
}

impl OutlineWriter<'_> {
    /// Writes an expression over a row, whose columns are written already.
    fn expr(&self, expr: &Expr<Operand>, row: &[String]) -> String {
        expr.outline(&|operand| match operand {
            Operand::Column(column) => row[*column].clone(),
            Operand::Constant(cell) => constant(&self.dictionary.value(*cell)),
        })
    }

    fn select(&self, branch: &SelectBranch, sources: &[(usize, usize)]) -> String {
        let (from, mut row) = self.sources(branch, sources);
        let (filter, group) = match &branch.plan {
            ResultPlan::Each(filter) => (filter.as_ref(), None),
            ResultPlan::Group(group) => (group.filter.as_ref(), Some(group)),
            ResultPlan::Unnest(_) => (None, None),
        };
        let filter = filter.map(|filter| self.expr(filter, &row));
        let mut having = None;
        if let Some(group) = group {
            let mut grouped: Vec<_> = group.keys.iter().map(|key| self.expr(key, &row)).collect();
            for (aggregation, argument) in group.aggregates.calls() {
                let call = [text(aggregation.outline_name()), grouped.len().to_string()];
                let argument = argument.map(|argument| self.expr(argument, &row));
                grouped.push(node("aggregate", call.into_iter().chain(argument)));
            }
            row = grouped;
            having = group.having.as_ref().map(|having| self.expr(having, &row));
        }
        let mut items: Vec<_> = branch.items.exprs.iter().map(|it| self.expr(it, &row)).collect();
        if let Some(window_fns) = self.query.result.window_fns() {
            self.add_window_fns(window_fns, &mut items);
        }
        let is_total = group.is_some_and(|group| group.keys.is_empty());
        let is_cut = self.query.result.may_cut();
        list([from, list(filter), list(having), list(items), flag(is_total), flag(is_cut)])
    }

    /// Returns the sources in the order in which they are joined, and the columns of a joined row.
    fn sources(&self, branch: &SelectBranch, sources: &[(usize, usize)]) -> (String, Vec<String>) {
        let mut from = Vec::new();
        let mut row = Vec::new();
        for place in 0..sources.len() {
            let source = branch.places.iter().position(|own| *own == place).unwrap_or(place);
            let (view, width) = sources[source];
            let start = row.len();
            let is_carried = |at: &usize| sources.len() == 1 || branch.reads[source].contains(at);
            for column in (0..width).filter(is_carried) {
                row.push(node("column", [place.to_string(), column.to_string()]));
            }
            let mut on = Vec::new();
            let mut outer = [false; 2];
            if let Some(join) = place.checked_sub(1).map(|before| &branch.joins[before]) {
                for (left, right) in join.equalities() {
                    on.push(node("=", [self.expr(left, &row), self.expr(right, &row[start..])]));
                }
                on.extend(join.residual().map(|residual| self.expr(residual, &row)));
                outer = join.keeps_unmatched();
            }
            from.push(list([view.to_string(), list(on), flag(outer[0]), flag(outer[1])]));
        }
        (list(from), row)
    }

    fn add_window_fns(&self, window_fns: &WindowOperator, items: &mut [String]) {
        let mut row = items.to_vec();
        row.resize(items.len() + window_fns.functions().count(), String::new());
        for (order, (_, calls)) in window_fns.orders.iter().enumerate() {
            for call in calls {
                let (name, distance) = match call.function {
                    WindowFunction::RowNumber
                    | WindowFunction::Rank
                    | WindowFunction::DenseRank => ("COUNT", 0),
                    WindowFunction::Lag(distance) => ("lag", distance),
                    WindowFunction::First | WindowFunction::Last => ("first", 0),
                    WindowFunction::Aggregate(aggregation) => (aggregation.outline_name(), 0),
                };
                let target = list([order.to_string(), distance.to_string()]);
                let parts = [text(name), call.number.to_string(), target];
                let argument = call.argument.map(|column| items[column].clone());
                row[items.len() + call.number] = node("over", parts.into_iter().chain(argument));
            }
        }
        for (column, expr) in &window_fns.computed {
            items[*column] = self.expr(expr, &row);
        }
    }
}
