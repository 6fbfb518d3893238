//! Binds the joins of a SELECT to the columns of its sources.

use alloc::boxed::Box;
use alloc::string::ToString as _;
use alloc::vec::Vec;

use super::{Branch, SelectNames, SourceShape, names};
use crate::order;
use crate::query::join::{Join, JoinParts};
use crate::query::{JOINED, Operand, ResultPlan};
use crate::sql::{Expr, JoinConstraint, Leaf, Operator, Select, SqlError};

/// The joins of a SELECT, over the columns of all its inputs.
pub(super) struct Joins {
    joins: Vec<BoundJoin>,
}

struct BoundJoin {
    /// Pairs of expressions that must be equal: those over the left side and those over the right.
    equal: [Vec<Expr<Operand>>; 2],
    /// The rest of the condition.
    residual: Option<Expr<Operand>>,
    is_left: bool,
}

impl Joins {
    pub(super) fn bind(select: &Select, names: &mut SelectNames<'_>) -> Result<Self, SqlError> {
        let mut joins = Vec::new();
        let mut later = names.inputs.split_off(1);
        for clause in &select.joins {
            let mut input = later.remove(0);
            let border = input.start;
            let (mut equal, mut residual) = ([Vec::new(), Vec::new()], None);
            let same = match &clause.on {
                JoinConstraint::Using(same) => same.clone(),
                JoinConstraint::Natural => names.shared(&input),
                JoinConstraint::Condition(_) | JoinConstraint::Every => Vec::new(),
            };
            for name in &same {
                let left = names.column(name)?;
                let right = names::find(input.columns, &name.to_string())
                    .ok_or_else(|| SqlError::unknown_column(name, input.columns))?;
                equal[0].push(Expr::Leaf(Operand::Column(left)));
                equal[1].push(Expr::Leaf(Operand::Column(border + right)));
                input.merged.push(right);
            }
            names.inputs.push(input);
            let mut parts = Vec::new();
            match (&clause.on, &select.filter) {
                (JoinConstraint::Condition(on), _) => conjuncts(on, &mut parts),
                // Equalities in WHERE serve as join conditions, so that not all pairs of rows are
                // compared.
                (JoinConstraint::Every, Some(filter)) if !clause.source.is_helper => {
                    conjuncts(filter, &mut parts);
                }
                _ => {}
            }
            let is_condition = matches!(clause.on, JoinConstraint::Condition(_));
            for part in parts {
                let part = match names.scalar(part) {
                    // The part may name a source that is joined later.
                    Err(_) if !is_condition => continue,
                    part => part?,
                };
                match equality(part, border) {
                    Ok([left, right]) => {
                        equal[0].push(left);
                        equal[1].push(right);
                    }
                    Err(part) if is_condition => residual = Some(and(residual, part)),
                    Err(_) => {}
                }
            }
            joins.push(BoundJoin { equal, residual, is_left: clause.is_left });
        }
        Ok(Self { joins })
    }

    /// Adds the joins to the branch and renumbers the columns, so that joins carry only the columns
    /// in use.
    pub(super) fn finish(self, branch: &mut Branch, shapes: &[SourceShape<'_>]) {
        let mut joins = self.joins;
        let mut used = Vec::new();
        for_each_expr(branch, &mut joins, &mut |expr| {
            expr.for_each_leaf(&mut |operand| {
                if let Operand::Column(column) = operand {
                    used.push(*column);
                }
            });
        });
        order::sort(&mut used, Ord::cmp);
        used.dedup();
        let mut start = 0;
        branch.reads = shapes
            .iter()
            .map(|shape| {
                let (from, end) = (start, start + shape.columns.len());
                start = end;
                let here = used.iter().filter(|column| (from..end).contains(*column));
                here.map(|column| column - from).collect()
            })
            .collect();
        if joins.is_empty() {
            return;
        }
        for_each_expr(branch, &mut joins, &mut |expr| {
            expr.for_each_leaf_mut(&mut |operand| {
                if let Operand::Column(column) = operand {
                    *column = used.partition_point(|other| other < column);
                }
            });
        });
        let (mut key, mut width) = (shapes[0].key_width, branch.reads[0].len());
        let count = joins.len();
        for (index, join) in joins.into_iter().enumerate() {
            let (right_key, right_width) =
                (shapes[index + 1].key_width, branch.reads[index + 1].len());
            let [left_equal, mut right_equal] = join.equal;
            for expr in &mut right_equal {
                // On the right side, columns count from the start of that side.
                expr.for_each_leaf_mut(&mut |operand| {
                    if let Operand::Column(column) = operand {
                        *column -= width;
                    }
                });
            }
            branch.joins.push(Join::new(JoinParts {
                sides: [(key, width, left_equal), (right_key, right_width, right_equal)],
                residual: join.residual,
                is_left: join.is_left,
                is_last: index + 1 == count,
                stage: JOINED + 3 * u16::try_from(index).unwrap_or(0),
            }));
            key += right_key;
            width += right_width;
        }
    }
}

/// Calls `see` with each expression over the columns of the sources.
fn for_each_expr(
    branch: &mut Branch,
    joins: &mut [BoundJoin],
    see: &mut impl FnMut(&mut Expr<Operand>),
) {
    for join in joins {
        join.equal.iter_mut().flatten().chain(&mut join.residual).for_each(&mut *see);
    }
    match &mut branch.plan {
        ResultPlan::Each(filter) => filter.iter_mut().chain(&mut branch.items.exprs).for_each(see),
        ResultPlan::Group(group) => {
            group.filter.iter_mut().chain(&mut group.keys).for_each(&mut *see);
            group.aggregates.arguments().for_each(see);
        }
    }
}

/// Collects the operands of the ANDs in a condition.
fn conjuncts<'e>(expr: &'e Expr<Leaf>, parts: &mut Vec<&'e Expr<Leaf>>) {
    if let Expr::Binary(Operator::And, a, b) = expr {
        conjuncts(a, parts);
        conjuncts(b, parts);
    } else {
        parts.push(expr);
    }
}

/// Returns the two sides of an equality between the columns before `border` and those from there
/// on. Returns other expressions unchanged as the error.
fn equality(expr: Expr<Operand>, border: usize) -> Result<[Expr<Operand>; 2], Expr<Operand>> {
    let side = |expr: &Expr<Operand>| {
        let (mut left, mut right) = (false, false);
        expr.for_each_leaf(&mut |operand| {
            if let Operand::Column(column) = operand {
                left |= *column < border;
                right |= *column >= border;
            }
        });
        (left, right)
    };
    match expr {
        Expr::Binary(Operator::Equal, a, b) => match (side(&a), side(&b)) {
            ((true, false), (false, true)) => Ok([*a, *b]),
            ((false, true), (true, false)) => Ok([*b, *a]),
            _ => Err(Expr::Binary(Operator::Equal, a, b)),
        },
        expr => Err(expr),
    }
}

fn and(known: Option<Expr<Operand>>, more: Expr<Operand>) -> Expr<Operand> {
    match known {
        Some(known) => Expr::Binary(Operator::And, Box::new(known), Box::new(more)),
        None => more,
    }
}
