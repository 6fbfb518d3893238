//! Parses comparisons, which are the operands of `AND`, `OR` and `NOT`.

use alloc::boxed::Box;
use alloc::vec;
use alloc::vec::Vec;

use super::lexer::TokenKind;
use super::state::{Parser, binary, negate_if};
use crate::Value;
use crate::sql::ast::expr::{Expr, Leaf, Operator};
use crate::sql::ast::function::Function;
use crate::sql::ast::time::TimeSpan;
use crate::sql::error::SqlError;

impl Parser<'_> {
    #[inline(never)]
    pub(super) fn comparison(&mut self) -> Result<Expr<Leaf>, SqlError> {
        let first = self.sum()?;
        if self.take_word("IS") {
            return self.is(first);
        }
        let negated = self.take_word("NOT");
        if negated && self.take_word("NULL") || self.take_word("NOTNULL") {
            return Ok(Expr::Not(Box::new(Expr::IsNull(Box::new(first)))));
        }
        if !negated && self.take_word("ISNULL") {
            return Ok(Expr::IsNull(Box::new(first)));
        }
        if !negated && self.take_symbol("<=>") {
            return Ok(Expr::Call(Function::Is, vec![first, self.sum()?]));
        }
        if self.take_word("IN") {
            self.expect_symbol("(", "`(`")?;
            if self.take_symbol(")") {
                // The operand stays, so that its names are checked.
                let first = Expr::IsNull(Box::new(first));
                let never = Expr::Literal(false.into());
                return Ok(negate_if(negated, binary(Operator::And, first, never)));
            }
            if self.is_select() {
                return Ok(negate_if(negated, self.in_select(first)?));
            }
            let mut rest = self.list()?;
            if rest.iter().any(Expr::is_quoted_value)
                && rest.iter().all(|it| matches!(it, Expr::Literal(_)))
            {
                rest.insert(0, first);
                return Ok(negate_if(negated, Expr::Call(Function::EqualsQuoted, rest)));
            }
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
        let like = if self.is_word("LIKE") { Function::Like } else { Function::LikeInAnyCase };
        if self.take_word("LIKE") || self.take_word("ILIKE") {
            let mut arguments = vec![first, self.sum()?];
            if self.take_word("ESCAPE") {
                arguments.push(self.sum()?);
            }
            return Ok(negate_if(negated, Expr::Call(like, arguments)));
        }
        self.refuse(&[
            "GLOB; write LIKE with % and _",
            "REGEXP; write LIKE with % and _",
            "MATCH; write LIKE with % and _",
            "SIMILAR; write LIKE with % and _",
        ])?;
        if negated {
            return Err(self.unexpected("IN, LIKE or BETWEEN"));
        }
        let Some(operator) = self.comparison_operator() else { return Ok(first) };
        self.compared_by(operator, first)
    }

    /// Parses what follows an operator such as `=`.
    fn compared_by(
        &mut self,
        operator: Operator,
        first: Expr<Leaf>,
    ) -> Result<Expr<Leaf>, SqlError> {
        let is_all = self.is_word("ALL");
        if (is_all || self.is_word("ANY") || self.is_word("SOME"))
            && *self.peek_second() == TokenKind::Symbol("(")
        {
            return self.quantified(first, operator, is_all);
        }
        let comparison = match first {
            // No value is a length of time, so `a - b > INTERVAL …` becomes `a > b + INTERVAL …`.
            Expr::Binary(Operator::Subtract, later, earlier) if self.is_span() => {
                let shift = Function::Shift(self.span(Some)?);
                binary(operator, *later, Expr::Call(shift, vec![*earlier]))
            }
            first => binary(operator, first, self.sum()?),
        };
        let offset = self.offset();
        if self.is_word("IS") || self.comparison_operator().is_some() {
            let construct = "a row of comparisons; write AND between them, or parentheses";
            return Err(SqlError::unsupported(construct, offset));
        }
        Ok(comparison)
    }

    /// Returns true before a length of time. Beside a difference, a text such as `'2 days'` is one too.
    fn is_span(&self) -> bool {
        self.is_word("INTERVAL")
            || matches!(self.peek(), TokenKind::Text(text) if TimeSpan::parse(text).is_some())
    }

    /// Parses `= ANY (SELECT …)` or `<> ALL (SELECT …)`. The operator is already taken.
    #[inline(never)]
    fn quantified(
        &mut self,
        first: Expr<Leaf>,
        operator: Operator,
        is_all: bool,
    ) -> Result<Expr<Leaf>, SqlError> {
        let offset = self.offset();
        self.skip(2);
        let construct = if !self.is_select() {
            "ANY or ALL of a list; write IN (…) or NOT IN (…)"
        } else if operator == if is_all { Operator::NotEqual } else { Operator::Equal } {
            return Ok(negate_if(is_all, self.in_select(first)?));
        } else {
            "ANY or ALL after this operator; compare with (SELECT MIN(…) …) or (SELECT MAX(…) …), \
             or write EXISTS"
        };
        Err(SqlError::unsupported(construct, offset))
    }

    /// Parses `(a, b) = (c, d)` or `(a, b) IN ((c, d), …)` after the first comma.
    #[inline(never)]
    pub(super) fn tuple(
        &mut self,
        first: Expr<Leaf>,
        offset: usize,
    ) -> Result<Expr<Leaf>, SqlError> {
        let mut left = self.list()?;
        left.insert(0, first);
        let negated = self.take_word("NOT");
        let is_list = self.take_word("IN") && self.take_symbol("(");
        let operator = if is_list { Some(Operator::Equal) } else { self.comparison_operator() };
        let refused = || {
            let construct = "a list of values here; write each by itself, or compare them in \
                             EXISTS (SELECT … WHERE …)";
            SqlError::unsupported(construct, offset)
        };
        let Some(operator) = operator.filter(|_| is_list || !negated) else {
            return Err(refused());
        };
        let mut others = Vec::new();
        loop {
            if !self.take_symbol("(") || self.is_select() {
                return Err(refused());
            }
            let right = self.list()?;
            if right.len() != left.len() {
                let construct = "a list of another length; write as many values on both sides";
                return Err(SqlError::unsupported(construct, offset));
            }
            others.push((Operator::Or, self.pairwise(&left, operator, right)?));
            if !is_list || !self.take_symbol(",") {
                break;
            }
        }
        if is_list {
            self.expect_symbol(")", "`,` or `)`")?;
        }
        let (_, first) = others.remove(0);
        Ok(negate_if(negated, self.row(first, &mut others)?))
    }

    /// Compares two lists of one length. The first pair that differs decides their order.
    fn pairwise(
        &mut self,
        left: &[Expr<Leaf>],
        operator: Operator,
        right: Vec<Expr<Leaf>>,
    ) -> Result<Expr<Leaf>, SqlError> {
        let strictly = match operator {
            Operator::LessOrEqual => Operator::Less,
            Operator::GreaterOrEqual => Operator::Greater,
            operator => operator,
        };
        let mut later = None;
        for (a, b) in left.iter().zip(right).rev() {
            let a = self.copy(a)?;
            later = Some(match (later, operator) {
                (None, _) => binary(operator, a, b),
                (Some(later), Operator::Equal) => {
                    self.row(binary(operator, a, b), &mut vec![(Operator::And, later)])?
                }
                (Some(later), Operator::NotEqual) => {
                    self.row(binary(operator, a, b), &mut vec![(Operator::Or, later)])?
                }
                (Some(later), _) => {
                    let equal = binary(Operator::Equal, self.copy(&a)?, self.copy(&b)?);
                    let tied = (Operator::Or, binary(Operator::And, equal, later));
                    self.row(binary(strictly, a, b), &mut vec![tied])?
                }
            });
        }
        Ok(later.unwrap_or(Expr::Literal(Value::Null)))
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
