//! Parses comparisons, which are the operands of `AND`, `OR` and `NOT`.

use alloc::boxed::Box;
use alloc::vec;

use super::lexer::TokenKind;
use super::parser::{Parser, binary, negate_if};
use crate::Value;
use crate::sql::error::SqlError;
use crate::sql::tree::expr::{Expr, Leaf, Operator};
use crate::sql::tree::function::Function;

impl Parser<'_> {
    #[inline(never)]
    pub(super) fn comparison(&mut self) -> Result<Expr<Leaf>, SqlError> {
        let first = self.sum()?;
        if self.take_word("IS") {
            return self.is(first);
        }
        let negated = self.take_word("NOT");
        if self.take_word("IN") {
            self.expect_symbol("(", "`(`")?;
            if self.is_select() {
                return Ok(negate_if(negated, self.in_select(first)?));
            }
            let rest = self.list()?;
            return Ok(negate_if(negated, Expr::In(Box::new(first), rest)));
        }
        if self.take_word("BETWEEN") {
            let copy = self.copy(&first)?;
            let low = self.sum()?;
            self.expect_word("AND")?;
            let high = self.sum()?;
            let above = binary(Operator::GreaterOrEqual, copy, low);
            let below = binary(Operator::LessOrEqual, first, high);
            return Ok(negate_if(negated, binary(Operator::And, above, below)));
        }
        // `LIKE` ignores the case of letters already.
        if self.take_word("LIKE") || self.take_word("ILIKE") {
            let mut arguments = vec![first, self.sum()?];
            if self.take_word("ESCAPE") {
                arguments.push(self.sum()?);
            }
            return Ok(negate_if(negated, Expr::Call(Function::Like, arguments)));
        }
        self.refuse(&[
            "GLOB; write LIKE with % and _",
            "REGEXP; write LIKE with % and _",
            "MATCH; write LIKE with % and _",
            "SIMILAR; write LIKE with % and _",
            "COLLATE; write lower(…) on both sides",
        ])?;
        if negated {
            return Err(self.unexpected("IN, LIKE or BETWEEN"));
        }
        let Some(operator) = self.comparison_operator() else { return Ok(first) };
        Ok(binary(operator, first, self.sum()?))
    }

    /// Parses the rest of a comparison after `IS`.
    fn is(&mut self, first: Expr<Leaf>) -> Result<Expr<Leaf>, SqlError> {
        let mut negated = self.take_word("NOT");
        let known = |truth: bool| Expr::Literal(Value::Bool(truth));
        let holds = |when| Expr::Case(vec![(when, known(true))], Box::new(known(false)));
        let expr = if self.take_word("NULL") || self.take_word("UNKNOWN") {
            Expr::IsNull(Box::new(first))
        } else if self.take_word("TRUE") {
            holds(first)
        } else if self.take_word("FALSE") {
            holds(Expr::Not(Box::new(first)))
        } else {
            if self.take_word("DISTINCT") {
                self.expect_word("FROM")?;
                negated = !negated;
            }
            Expr::Call(Function::Is, vec![first, self.sum()?])
        };
        Ok(negate_if(negated, expr))
    }

    fn comparison_operator(&mut self) -> Option<Operator> {
        let TokenKind::Symbol(symbol) = self.peek() else { return None };
        let operator = match *symbol {
            "=" | "==" => Operator::Equal,
            "<>" | "!=" => Operator::NotEqual,
            "<" => Operator::Less,
            "<=" => Operator::LessOrEqual,
            ">" => Operator::Greater,
            ">=" => Operator::GreaterOrEqual,
            _ => return None,
        };
        self.advance();
        Some(operator)
    }
}
