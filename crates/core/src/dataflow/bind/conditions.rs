//! The conditions of a SELECT with joins, and what follows from them.

use alloc::boxed::Box;
use alloc::vec;
use alloc::vec::Vec;

use crate::dataflow::Operand;
use crate::dataflow::join::RangeExprs;
use crate::sql::{Expr, Function, Operator};
use crate::value::cell::Cell;

/// The maximum number of operands of one `AND` that are compared with others.
const MAX_COMPARED: usize = 64;

/// The maximum number of branches of an `OR` that each get an index.
const MAX_BRANCHES: usize = 8;

/// An operand of the ANDs in WHERE or ON, or something that follows from one.
pub(super) struct Conjunct {
    pub(super) expr: Expr<Operand>,
    /// The sources whose columns it reads.
    pub(super) sources: Vec<usize>,
    /// The source in whose ON it stands, or none for WHERE.
    pub(super) clause: Option<usize>,
    /// False if it only follows from another condition.
    pub(super) is_written: bool,
}

/// The number of each source's first column.
#[derive(Clone, Copy)]
pub(super) struct SourceOffsets<'a>(pub(super) &'a [usize]);

/// An expression over the sources before a join and one over the joined source.
pub(super) type ComparedPair<'e> = [&'e Expr<Operand>; 2];

/// A comparison across a join.
pub(super) type JoinComparison<'e> = (Operator, ComparedPair<'e>);

impl SourceOffsets<'_> {
    pub(super) fn source(self, column: usize) -> usize {
        self.0.partition_point(|start| *start <= column).saturating_sub(1)
    }

    pub(super) fn sources(self, expr: &Expr<Operand>) -> Vec<usize> {
        let mut sources = Vec::new();
        for_each_column(expr, &mut |column| {
            let source = self.source(column);
            if !sources.contains(&source) {
                sources.push(source);
            }
        });
        sources
    }

    /// Adds the operands of the ANDs in a condition, and what follows from those that are ORs.
    pub(super) fn add(self, expr: &Expr<Operand>, clause: Option<usize>, all: &mut Vec<Conjunct>) {
        let mut add = |expr: Expr<Operand>, is_written| {
            all.push(Conjunct { sources: self.sources(&expr), expr, clause, is_written });
        };
        for part in expr.operands(Operator::And) {
            add(part.clone(), true);
            let sources = self.sources(part);
            if matches!(part, Expr::Binary(Operator::Or, ..)) && sources.len() > 1 {
                for shared in self.shared(part) {
                    add(shared.clone(), false);
                }
                for source in sources.into_iter().take(MAX_COMPARED) {
                    self.about(part, source).into_iter().for_each(|own| add(own, false));
                }
            }
        }
    }

    /// Returns the conditions over several sources that every branch of a condition has.
    fn shared(self, expr: &Expr<Operand>) -> Vec<&Expr<Operand>> {
        let Expr::Binary(operator @ (Operator::And | Operator::Or), a, b) = expr else {
            return if self.sources(expr).len() > 1 { vec![expr] } else { Vec::new() };
        };
        let mut a = self.shared(a);
        let b = self.shared(b);
        if *operator == Operator::And {
            a.extend(b);
            a.truncate(MAX_COMPARED);
        } else {
            a.retain(|a| b.iter().any(|b| is_same(a, b)));
        }
        a
    }

    /// Returns the condition on one source alone that a condition implies.
    fn about(self, expr: &Expr<Operand>, source: usize) -> Option<Expr<Operand>> {
        let Expr::Binary(operator @ (Operator::And | Operator::Or), a, b) = expr else {
            return (self.sources(expr) == [source]).then(|| expr.clone());
        };
        match (self.about(a, source), self.about(b, source)) {
            (Some(a), Some(b)) => Some(Expr::Binary(*operator, Box::new(a), Box::new(b))),
            (a, b) => a.or(b).filter(|_| *operator == Operator::And),
        }
    }

    /// Returns true if a condition cannot hold while all columns of a source are NULL.
    pub(super) fn rejects_null(self, expr: &Expr<Operand>, source: usize) -> bool {
        let rejects = |expr| self.rejects_null(expr, source);
        match expr {
            Expr::Binary(Operator::And, a, b) => rejects(a) || rejects(b),
            Expr::Binary(Operator::Or, a, b) => rejects(a) && rejects(b),
            Expr::Not(inner) => match &**inner {
                Expr::IsNull(inner) => self.is_null_with(inner, source),
                inner => self.is_null_with(inner, source),
            },
            expr => self.is_null_with(expr, source),
        }
    }

    /// Returns true if an expression is NULL while all columns of a source are.
    fn is_null_with(self, expr: &Expr<Operand>, source: usize) -> bool {
        let is_null = |expr: &Expr<Operand>| self.is_null_with(expr, source);
        match expr {
            Expr::Leaf(Operand::Column(column)) => self.source(*column) == source,
            Expr::Leaf(Operand::Constant(cell)) => *cell == Cell::NULL,
            Expr::Not(inner) | Expr::Negate(inner) | Expr::In(inner, _) => is_null(inner),
            Expr::Binary(Operator::And | Operator::Or, a, b) => is_null(a) && is_null(b),
            Expr::Binary(_, a, b) => is_null(a) || is_null(b),
            Expr::Case(arms, otherwise) => {
                arms.iter().all(|(_, then)| is_null(then)) && is_null(otherwise)
            }
            Expr::Call(
                Function::Abs
                | Function::Cast(_)
                | Function::Ceil
                | Function::Date
                | Function::DateTime
                | Function::DateTrunc(_)
                | Function::EqualsQuoted
                | Function::Floor
                | Function::Like
                | Function::LikeInAnyCase
                | Function::Lower
                | Function::Round
                | Function::Shift(_)
                | Function::Upper,
                arguments,
            ) => arguments.first().is_some_and(is_null),
            _ => false,
        }
    }

    /// Returns an expression as a comparison of other sources with `source`, if it is one.
    pub(super) fn comparison(
        self,
        expr: &Expr<Operand>,
        source: usize,
    ) -> Option<JoinComparison<'_>> {
        let Expr::Binary(operator, a, b) = expr else { return None };
        let mirrored = operator.mirrored()?;
        if self.are_apart([a, b], source) {
            Some((*operator, [a, b]))
        } else {
            self.are_apart([b, a], source).then_some((mirrored, [b, a]))
        }
    }

    fn are_apart(self, [left, right]: ComparedPair<'_>, source: usize) -> bool {
        let others = self.sources(left);
        !others.is_empty() && !others.contains(&source) && self.sources(right) == [source]
    }

    /// Returns the bounds of both sides for each branch of an `OR` or `IN`, if each has some. The
    /// `known` equalities are met anyway.
    pub(super) fn branches(
        self,
        expr: &Expr<Operand>,
        source: usize,
        known: &[ComparedPair<'_>],
    ) -> Option<Vec<[RangeExprs; 2]>> {
        let mut all = Vec::new();
        for branch in expr.operands(Operator::Or) {
            if let Expr::In(first, rest) = branch {
                for other in rest.iter().take(MAX_BRANCHES + 1) {
                    let ways = [[&**first, other], [other, &**first]];
                    let sides = ways.into_iter().find(|sides| self.are_apart(*sides, source))?;
                    all.push(bounds(&[(Operator::Equal, sides)])?);
                }
            } else {
                let parts = branch.operands(Operator::And).into_iter();
                let parts = parts.filter_map(|part| self.comparison(part, source));
                let parts: Vec<_> = parts.filter(|(_, sides)| !known.contains(sides)).collect();
                all.push(bounds(&parts)?);
            }
            if all.len() > MAX_BRANCHES {
                return None;
            }
        }
        Some(all).filter(|all| all.len() > 1)
    }
}

/// Returns the bounds of both sides that narrow most: those of an equality, or else of two
/// inequalities that enclose one value, or else of any.
pub(super) fn bounds(comparisons: &[JoinComparison<'_>]) -> Option<[RangeExprs; 2]> {
    let mut less = Vec::new();
    let mut greater = Vec::new();
    for (operator, sides) in comparisons.iter().take(MAX_COMPARED) {
        match operator {
            Operator::Equal => return Some(sides.map(|it| [Some(it.clone()), Some(it.clone())])),
            Operator::Less | Operator::LessOrEqual => less.push(*sides),
            Operator::Greater | Operator::GreaterOrEqual => greater.push(*sides),
            _ => {}
        }
    }
    let mut chosen = (less.first(), greater.first());
    for a in less.iter().rev() {
        if let Some(b) = greater.iter().find(|b| a[0] == b[0] || a[1] == b[1]) {
            chosen = (Some(a), Some(b));
        }
    }
    let (less, greater) = chosen;
    let bound =
        |sides: Option<&ComparedPair<'_>>, side: usize| sides.map(|sides| sides[side].clone());
    less.or(greater)?;
    Some([[bound(less, 0), bound(greater, 0)], [bound(greater, 1), bound(less, 1)]])
}

pub(super) fn for_each_column(expr: &Expr<Operand>, see: &mut dyn FnMut(usize)) {
    expr.for_each_leaf(&mut |operand| {
        if let Operand::Column(column) = operand {
            see(*column);
        }
    });
}

fn is_same(a: &Expr<Operand>, b: &Expr<Operand>) -> bool {
    a == b
        || matches!((a, b), (Expr::Binary(one, a, b), Expr::Binary(other, c, d))
            if one.mirrored() == Some(*other) && a == d && b == c)
}
