//! Builds the tree of a row of operators of one precedence, such as `a + b - c`.

use alloc::vec::Vec;

use super::state::{Parser, binary};
use crate::sql::ast::expr::{Expr, Leaf, Operator};
use crate::sql::error::{SqlError, SqlProblem};

/// The maximum number of operators in a row that are computed one after the other. The tree of a
/// longer row is balanced, so that its height does not limit its length.
const MAX_UNBALANCED: usize = 64;

/// The greatest height of a tree. It bounds the stack, since functions recurse over trees.
const MAX_HEIGHT: usize = 256;

/// Operands, each with the operator before it.
pub(super) type OperatorChain = Vec<(Operator, Expr<Leaf>)>;

impl Parser<'_> {
    /// Returns the tree of `first` and the operands after it, which it takes out of `rest`.
    #[inline(never)]
    pub(super) fn row(
        &self,
        first: Expr<Leaf>,
        rest: &mut OperatorChain,
    ) -> Result<Expr<Leaf>, SqlError> {
        if rest.is_empty() {
            return Ok(first);
        }
        let mut rest = core::mem::take(rest);
        let is_ordered = |(operator, _): &(Operator, _)| {
            matches!(operator, Operator::Divide | Operator::Multiply | Operator::Remainder)
        };
        if rest.len() > MAX_UNBALANCED && !rest.iter().any(is_ordered) {
            while rest.len() > 1 {
                rest = in_pairs(rest);
            }
        }
        if rest.len() < MAX_HEIGHT {
            let tree = rest.into_iter().fold(first, |a, (operator, b)| binary(operator, a, b));
            if tree.height() <= MAX_HEIGHT {
                return Ok(tree);
            }
        }
        Err(SqlError { offset: self.offset(), problem: SqlProblem::TooDeep { limit: MAX_HEIGHT } })
    }
}

/// Joins each second operand with the one before it. `- a + b` becomes `- (a - b)`.
fn in_pairs(operands: OperatorChain) -> OperatorChain {
    let mut pairs = Vec::new();
    let mut operands = operands.into_iter();
    while let Some((before, a)) = operands.next() {
        let pair = match (before, operands.next()) {
            (_, None) => a,
            (Operator::Subtract, Some((Operator::Subtract, b))) => binary(Operator::Add, a, b),
            (Operator::Subtract, Some((_, b))) => binary(Operator::Subtract, a, b),
            (_, Some((between, b))) => binary(between, a, b),
        };
        pairs.push((before, pair));
    }
    pairs
}
