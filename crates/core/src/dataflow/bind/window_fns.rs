//! Binds the window functions of a SELECT.

use alloc::vec::Vec;

use super::{Operand, SqlError, TopK, WideRowPlan, WindowOperator};
use crate::dataflow::top_k::TopKSortKey;
use crate::dataflow::window_fn::WindowColumn;
use crate::sql::{Aggregation, Expr, Leaf, Select, WindowCall, WindowFunction, first_window_fn};

/// The number of the first function's value, until the width of a row is known.
const VALUES: usize = 1 << 30;

/// Binds the window functions in these columns, if there are any. Also returns the index of the
/// first expression that defines partitions.
pub(super) fn bind(
    wide: &mut WideRowPlan<'_>,
    select: &Select,
    items: &[Expr<Leaf>],
) -> Result<Option<(WindowOperator, usize)>, SqlError> {
    if select.window_fns.is_empty() {
        return Ok(None);
    }
    let mut bound = Vec::new();
    for (number, call) in select.window_fns.iter().enumerate() {
        let argument = call.argument.as_ref().map(|argument| {
            if let WindowFunction::Aggregate(Aggregation::Min | Aggregation::Max) = call.function
                && wide.names.enum_labels(argument).is_some()
            {
                let construct = "MIN or MAX of an enum with OVER; write FIRST_VALUE with ORDER BY";
                return Err(SqlError::unsupported(construct, call.offset));
            }
            let argument = wide.names.over_row(argument)?;
            Ok(wide.column(argument))
        });
        let WindowCall { function, frame, .. } = *call;
        let is_it = |item: &Expr<Leaf>| matches!(item, Expr::Leaf(Leaf::Name(name)) if name.over() == Some(call.number));
        let argument = argument.transpose()?;
        let column = items.iter().position(is_it);
        let column = WindowColumn { function, argument, frame, number, column, max_rank: i64::MAX };
        bound.push((order(wide, call)?, column));
    }
    let mut computed = Vec::new();
    for (column, item) in items.iter().enumerate() {
        if first_window_fn(item).is_some() {
            computed.push((column, over_values(wide, select, item)?));
        }
    }
    let partitions = wide.exprs.len();
    let mut orders: Vec<(TopK, Vec<WindowColumn>)> = Vec::new();
    for (call, (terms, column)) in select.window_fns.iter().zip(bound) {
        let known = orders.iter_mut().find(|(top, columns)| {
            top.terms() == terms && select.window_fns[columns[0].number].partition == call.partition
        });
        if let Some((_, columns)) = known {
            columns.push(column);
            continue;
        }
        let start = wide.exprs.len();
        for expr in &call.partition {
            let expr = wide.names.over_row(expr)?;
            wide.exprs.push(expr);
        }
        let top = TopK::new((start..wide.exprs.len()).collect(), terms, None);
        orders.push((top, Vec::from([column])));
    }
    let width = wide.exprs.len();
    for (_, expr) in &mut computed {
        expr.for_each_leaf_mut(&mut |operand| {
            if let Operand::Column(column @ VALUES..) = operand {
                *column = *column - VALUES + width;
            }
        });
    }
    Ok(Some((WindowOperator::new(orders, computed), partitions)))
}

/// Returns the terms of ORDER BY. Names in it mean columns of the sources first.
fn order(wide: &mut WideRowPlan<'_>, call: &WindowCall) -> Result<Vec<TopKSortKey>, SqlError> {
    let mut terms = Vec::new();
    for term in &call.order {
        let expr = wide.names.over_row(&term.expr)?;
        wide.sort_by(expr, wide.names.enum_labels(&term.expr), term, &mut terms);
    }
    Ok(terms)
}

/// Returns the expression of a column over a row and the values of the window functions.
fn over_values(
    wide: &mut WideRowPlan<'_>,
    select: &Select,
    item: &Expr<Leaf>,
) -> Result<Expr<Operand>, SqlError> {
    wide.names.typed(item)?.try_map(&mut |node| {
        if let Expr::Leaf(Leaf::Name(name)) = node
            && let Some(number) = name.over()
        {
            let place = select.window_fns.iter().position(|call| call.number == number);
            return Ok(Some(Expr::Leaf(Operand::Column(VALUES + place.unwrap_or(0)))));
        }
        if first_window_fn(node).is_some() {
            return Ok(None);
        }
        let expr = wide.names.over_row(node)?;
        Ok(Some(Expr::Leaf(Operand::Column(wide.column(expr)))))
    })
}
