//! Parses tokens into expressions, by precedence.

use alloc::boxed::Box;
use alloc::vec;
use alloc::vec::Vec;

use super::lexer::TokenKind;
use super::literal::number;
use super::state::{Parser, binary, is_reserved};
use crate::Value;
use crate::sql::ast::expr::{Expr, Leaf, Operator, PathStep, QualifiedName};
use crate::sql::ast::function::{CastType, Function};
use crate::sql::ast::time::TimeSpan;
use crate::sql::error::SqlError;

const LONE_INTERVAL: &str = "INTERVAL; write it after a moment and a + or -, or as in \
                             later - earlier > INTERVAL '1 day'";

/// Parses a text that consists of one scalar expression.
pub(crate) fn parse_expr(text: &str) -> Result<Expr<Leaf>, SqlError> {
    Parser::new(text)?.all(Parser::expr)
}

impl Parser<'_> {
    pub(super) fn expr(&mut self) -> Result<Expr<Leaf>, SqlError> {
        self.deeper(Self::or)
    }

    /// Parses operands joined by operators of one precedence, which associate to the left.
    fn chain(
        &mut self,
        operand: fn(&mut Self) -> Result<Expr<Leaf>, SqlError>,
        operator: fn(&mut Self) -> Option<Operator>,
    ) -> Result<Expr<Leaf>, SqlError> {
        let first = operand(self)?;
        let mut rest = Vec::new();
        while let Some(operator) = operator(self) {
            rest.push((operator, operand(self)?));
        }
        self.row(first, &mut rest)
    }

    fn or(&mut self) -> Result<Expr<Leaf>, SqlError> {
        self.chain(Self::and, |parser| parser.take_word("OR").then_some(Operator::Or))
    }

    fn and(&mut self) -> Result<Expr<Leaf>, SqlError> {
        self.chain(Self::not, |parser| parser.take_word("AND").then_some(Operator::And))
    }

    fn not(&mut self) -> Result<Expr<Leaf>, SqlError> {
        if self.take_word("NOT") {
            return Ok(Expr::Not(Box::new(self.deeper(Self::not)?)));
        }
        self.comparison()
    }

    pub(super) fn sum(&mut self) -> Result<Expr<Leaf>, SqlError> {
        let mut expr = if self.is_word("INTERVAL") { self.after_span()? } else { self.product()? };
        let depth = self.depth;
        let mut rest = Vec::new();
        while let Some(operator) = self.one_of(&[("+", Operator::Add), ("-", Operator::Subtract)]) {
            if self.is_word("INTERVAL") {
                self.deepen()?;
                let is_sum = operator == Operator::Add;
                let span = self.span(if is_sum { Some } else { TimeSpan::negated })?;
                if self.is_at("TIME") {
                    let construct = "AT TIME ZONE after an INTERVAL; put the sum in parentheses";
                    return Err(SqlError::unsupported(construct, self.offset()));
                }
                expr = Expr::Call(Function::Shift(span), vec![self.row(expr, &mut rest)?]);
            } else {
                rest.push((operator, self.product()?));
            }
        }
        self.depth = depth;
        self.row(expr, &mut rest)
    }

    /// Parses `INTERVAL '1 day' + moment`.
    #[inline(never)]
    fn after_span(&mut self) -> Result<Expr<Leaf>, SqlError> {
        let offset = self.offset();
        let span = self.span(Some)?;
        if !self.take_symbol("+") {
            return Err(SqlError::unsupported(LONE_INTERVAL, offset));
        }
        Ok(Expr::Call(Function::Shift(span), vec![self.product()?]))
    }

    fn product(&mut self) -> Result<Expr<Leaf>, SqlError> {
        self.chain(Self::concat, |parser| {
            parser.one_of(&[
                ("*", Operator::Multiply),
                ("/", Operator::Divide),
                ("%", Operator::Remainder),
            ])
        })
    }

    fn concat(&mut self) -> Result<Expr<Leaf>, SqlError> {
        let mut expr = self.unary()?;
        let depth = self.depth;
        let mut rest = Vec::new();
        loop {
            expr = self.at_zones(expr)?;
            let function = if self.take_symbol("||") {
                let other = self.unary()?;
                rest.push((Operator::Concat, self.at_zones(other)?));
                continue;
            } else if self.take_symbol("->>") {
                Function::Member
            } else if self.take_symbol("->") {
                Function::Part
            } else {
                self.depth = depth;
                return self.row(expr, &mut rest);
            };
            self.deepen()?;
            expr = Expr::Call(function, vec![self.row(expr, &mut rest)?, self.unary()?]);
        }
    }

    fn one_of(&mut self, operators: &[(&str, Operator)]) -> Option<Operator> {
        let (symbol, operator) = *operators.iter().find(|(symbol, _)| self.is_symbol(symbol))?;
        self.take_symbol(symbol);
        Some(operator)
    }

    pub(super) fn unary(&mut self) -> Result<Expr<Leaf>, SqlError> {
        if self.take_symbol("-") {
            return Ok(Expr::Negate(Box::new(self.deeper(Self::unary)?)));
        }
        if self.take_symbol("+") {
            return self.deeper(Self::unary);
        }
        let mut expr = self.primary()?;
        let depth = self.depth;
        while self.take_symbol("::") {
            self.deepen()?;
            expr = self.cast_to(expr)?;
            if let Expr::Call(Function::Cast(kind @ CastType::Integer), _) = &mut expr {
                *kind = CastType::RoundedInteger;
            }
        }
        self.depth = depth;
        Ok(expr)
    }

    #[inline(never)]
    fn primary(&mut self) -> Result<Expr<Leaf>, SqlError> {
        let offset = self.offset();
        match self.peek().clone() {
            TokenKind::Number(text) => {
                self.advance();
                number(text, offset).map(Expr::Literal)
            }
            TokenKind::Text(text) => {
                self.advance();
                Ok(Expr::Literal(Value::text(&text)))
            }
            TokenKind::Symbol("(") => {
                self.advance();
                if self.is_select() {
                    return self.value_of_select();
                }
                let expr = self.expr()?;
                if self.take_symbol(",") {
                    return self.tuple(expr, offset);
                }
                self.expect_symbol(")", "`)`")?;
                Ok(expr)
            }
            TokenKind::Word(word) => {
                for (keyword, value) in [
                    ("NULL", Value::Null),
                    ("TRUE", Value::Bool(true)),
                    ("FALSE", Value::Bool(false)),
                ] {
                    if self.take_word(keyword) {
                        return Ok(Expr::Literal(value));
                    }
                }
                if self.take_word("CASE") {
                    return self.case();
                }
                if self.take_word("EXISTS") {
                    return self.exists();
                }
                self.refuse(&["NOT; write (NOT …) in parentheses here", LONE_INTERVAL])?;
                let is_call = *self.peek_second() == TokenKind::Symbol("(");
                let is_function = ["CAST", "LEFT", "RIGHT"].iter().any(|name| self.is_word(name));
                if is_call && (is_function || !is_reserved(&word)) {
                    self.advance();
                    self.advance();
                    return self.call(&word, offset);
                }
                if self.is_word("ARRAY")
                    && *self.peek_second() == TokenKind::Symbol("[")
                    && !matches!(
                        (self.peek_at(2), self.peek_at(3)),
                        (TokenKind::Number(_), TokenKind::Symbol("]"))
                    )
                {
                    return Err(self.unexpected("a value"));
                }
                if !is_reserved(&word)
                    && let Some(literal) = self.typed(&word)?
                {
                    return Ok(literal);
                }
                self.name()
            }
            TokenKind::Quoted(_) => self.name(),
            TokenKind::Symbol(_) | TokenKind::Sign(_) | TokenKind::End => {
                Err(self.unexpected("a value"))
            }
        }
    }

    #[inline(never)]
    fn name(&mut self) -> Result<Expr<Leaf>, SqlError> {
        let offset = self.offset();
        let mut steps = vec![PathStep::Field(self.identifier("a value")?)];
        loop {
            if self.take_symbol(".") {
                // After a dot, a keyword is a name too, as in `data.group`.
                match self.advance() {
                    TokenKind::Word(field) | TokenKind::Quoted(field) => {
                        steps.push(PathStep::Field(field));
                    }
                    _ => return Err(self.unexpected("a name")),
                }
            } else if self.take_symbol("[") {
                let index = self.number().and_then(|text| text.parse().ok());
                let Some(index) = index else { return Err(self.unexpected("an index")) };
                self.expect_symbol("]", "`]`")?;
                steps.push(PathStep::Element(index));
            } else {
                return Ok(Expr::Leaf(Leaf::Name(QualifiedName { steps, offset })));
            }
        }
    }

    #[inline(never)]
    fn case(&mut self) -> Result<Expr<Leaf>, SqlError> {
        let subject = if self.is_word("WHEN") { None } else { Some(self.expr()?) };
        let mut arms = Vec::new();
        while self.take_word("WHEN") {
            let when = match &subject {
                Some(subject) => binary(Operator::Equal, self.copy(subject)?, self.expr()?),
                None => self.expr()?,
            };
            self.expect_word("THEN")?;
            arms.push((when, self.expr()?));
        }
        if arms.is_empty() {
            return Err(self.unexpected("WHEN"));
        }
        let otherwise =
            if self.take_word("ELSE") { self.expr()? } else { Expr::Literal(Value::Null) };
        self.expect_word("END")?;
        Ok(Expr::Case(arms, Box::new(otherwise)))
    }

    /// Parses expressions up to the closing parenthesis.
    pub(super) fn list(&mut self) -> Result<Vec<Expr<Leaf>>, SqlError> {
        let mut list = vec![self.expr()?];
        while self.take_symbol(",") {
            list.push(self.expr()?);
        }
        self.expect_symbol(")", "`,` or `)`")?;
        Ok(list)
    }
}
