//! Moves the comparisons of HAVING with subqueries into an outer SELECT.
//!
//! A subquery is joined to the rows before they are grouped, so each change of its value would
//! touch them all. Around the groups, it touches only the groups that come or go.

use alloc::vec::Vec;
use alloc::{format, vec};

use super::correlation::{column, items};
use super::outer::{has_name, is_named, plain};
use super::state::{Parser, binary};
use crate::sql::ast::expr::{Aggregation, Expr, Leaf, Operator, QualifiedName, SUBQUERY, SortTerm};
use crate::sql::ast::select::{JoinClause, JoinConstraint, Select, SelectItem, Statement};

impl Parser<'_> {
    /// Returns a statement with the same rows, keys and order.
    pub(super) fn with_outer_having(&mut self, mut statement: Statement) -> Statement {
        if let [select] = statement.selects.as_mut_slice()
            && select
                .having
                .as_ref()
                .is_some_and(|having| has_name(having, &QualifiedName::is_of_subquery))
            && !select.group.is_empty()
            && !select.is_distinct
            && select.qualify.is_none()
            && select.window_fns.is_empty()
            && select.items.iter().all(|item| item.expr().is_some())
            && self.nested.foreign_names(select, &statement.order).is_empty()
        {
            self.move_having(select, &mut statement.order);
        }
        statement
    }

    fn move_having(&mut self, select: &mut Select, order: &mut [SortTerm]) {
        let name = self.new_name();
        let offset = select.offset;
        let mut groups = select.clone();
        let mut hide = |expr: &Expr<Leaf>| {
            let hidden = format!("{SUBQUERY} {})", groups.items.len());
            groups.items.extend(items(&[(hidden.clone(), expr.clone())], offset));
            column(&name, &hidden, offset)
        };
        let mut moved = Vec::new();
        let mut kept = Vec::new();
        let mut joins = Vec::new();
        for part in select.having.iter().flat_map(|all| all.operands(Operator::And)) {
            let compared = match part {
                Expr::Binary(operator, a, b) => operator.mirrored().and_then(|mirrored| {
                    let ways = [(*operator, a, b), (mirrored, b, a)].into_iter();
                    ways.filter(|(_, own, _)| !has_name(own, &QualifiedName::is_of_subquery))
                        .find_map(|(operator, own, other)| {
                            Some((operator, own, of_subqueries(select, other)?))
                        })
                }),
                _ => None,
            };
            match compared {
                Some((operator, own, other)) => moved.push(binary(operator, hide(own), other)),
                None => kept.push(part.clone()),
            }
        }
        if moved.is_empty() {
            return;
        }
        let mut shown = Vec::new();
        for item in &select.items {
            if let SelectItem::Column { name: own, offset, .. } = item {
                shown.push((own.clone(), column(&name, own, *offset)));
            }
        }
        for SortTerm { expr, .. } in order {
            let is_alias = matches!(expr, Expr::Leaf(Leaf::Name(of))
                if plain(of).is_some_and(|of| select.items.iter().any(|item| is_named(item, of))));
            if !is_alias && !matches!(expr, Expr::Literal(_)) {
                let place = select.items.iter().position(|item| item.expr() == Some(expr));
                *expr = place.map_or_else(|| hide(expr), |place| shown[place].1.clone());
            }
        }
        groups.having = Expr::all_of(kept);
        let filter = Expr::all_of(moved);
        for JoinClause { source, .. } in &select.joins {
            let reads = |expr: &Expr<Leaf>| {
                source.is_helper && has_name(expr, &|of| of.qualifier() == Some(&source.qualifier))
            };
            if filter.as_ref().is_some_and(reads) {
                let on = JoinConstraint::Every;
                joins.push(JoinClause {
                    source: source.clone(),
                    is_left: true,
                    is_right: false,
                    on,
                });
                if !groups.exprs().any(reads) {
                    groups.joins.retain(|join| join.source.qualifier != source.qualifier);
                }
            }
        }
        let from = self.source_of(Statement::new(vec![groups]), Some(name), offset);
        *select = Select { joins, filter, ..Select::new(items(&shown, offset), from, offset) };
    }
}

/// Returns an expression of HAVING as one over uncorrelated subqueries, if it reads nothing else.
fn of_subqueries(select: &Select, expr: &Expr<Leaf>) -> Option<Expr<Leaf>> {
    let is_uncorrelated = |name: &QualifiedName| {
        select.joins.iter().any(|JoinClause { source, on, .. }| {
            source.is_helper
                && matches!(on, JoinConstraint::Every)
                && name.qualifier() == Some(&source.qualifier)
        })
    };
    let mut expr = expr.clone();
    let mut count = 0;
    let mut has_others = false;
    expr.for_each_leaf_mut(&mut |leaf| {
        if let Leaf::Aggregate(Aggregation::Max, Some(argument), _) = leaf
            && let Expr::Leaf(Leaf::Name(name)) = &**argument
            && is_uncorrelated(name)
        {
            *leaf = Leaf::Name(name.clone());
            count += 1;
        } else {
            has_others = true;
        }
    });
    (count > 0 && !has_others).then_some(expr)
}
