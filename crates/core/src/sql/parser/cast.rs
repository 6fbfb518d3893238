//! Parses `CAST` and the names of its types.

use alloc::vec::Vec;
use alloc::{format, vec};

use super::state::{Parser, binary};
use crate::Value;
use crate::sql::ast::expr::{Expr, Leaf, Operator};
use crate::sql::ast::function::{CastType, Function, WORDS};
use crate::sql::ast::json::JsonFunction;
use crate::sql::ast::time::{DatePart, SECOND, TimeSpan};
use crate::sql::error::SqlError;

impl Parser<'_> {
    /// Parses `CAST(expression AS type)`. The opening parenthesis is already taken.
    pub(super) fn cast(&mut self) -> Result<Expr<Leaf>, SqlError> {
        let expr = self.expr()?;
        self.expect_word("AS")?;
        let cast = self.cast_to(expr)?;
        self.expect_symbol(")", "`)`")?;
        Ok(cast)
    }

    /// Parses a type and returns the cast of `expr` to it.
    pub(super) fn cast_to(&mut self, expr: Expr<Leaf>) -> Result<Expr<Leaf>, SqlError> {
        let offset = self.offset();
        let name = self.identifier("a type")?;
        if name.eq_ignore_ascii_case("INTERVAL") {
            let construct = "CAST AS INTERVAL; write moment + INTERVAL '1 day', or moment + days";
            return Err(SqlError::unsupported(construct, offset));
        }
        if name.eq_ignore_ascii_case("JSON") || name.eq_ignore_ascii_case("JSONB") {
            return Ok(Expr::Call(Function::Json(JsonFunction::Parse, 0), vec![expr]));
        }
        let Some(mut kind) = CastType::find(&name) else {
            let known = "INTEGER, DECIMAL, REAL, TEXT, BOOLEAN, DATE and TIMESTAMP";
            let construct = format!("CAST AS {name}; there are {known}");
            return Err(SqlError::unsupported(construct, offset));
        };
        let _ =
            self.take_word("PRECISION") || self.take_word("VARYING") || self.take_word("INTEGER");
        let sizes = self.sizes()?;
        let has_zone = self.is_word("WITH");
        if matches!(kind, CastType::Moment | CastType::ZonedMoment)
            && (self.take_word("WITH") || self.take_word("WITHOUT"))
        {
            kind = if has_zone { CastType::ZonedMoment } else { kind };
            self.expect_word("TIME")?;
            self.expect_word("ZONE")?;
        }
        let cast = Expr::Call(Function::Cast(kind), vec![expr]);
        let cut = |function, size: i64| {
            Expr::Call(function, vec![cast.clone(), Expr::Literal(Value::Int(size))])
        };
        let is_exact = ["DECIMAL", "NUMERIC", "DEC"].iter().any(|is| name.eq_ignore_ascii_case(is));
        Ok(match (kind, sizes.as_slice()) {
            (CastType::Decimal, [_, digits]) if is_exact => cut(Function::Round, *digits),
            (CastType::Decimal, [_]) if is_exact => cut(Function::Round, 0),
            (CastType::Text, [length]) => cut(Function::Left, *length),
            (CastType::Moment | CastType::ZonedMoment, [0]) => {
                let half = Function::Shift(TimeSpan::of_micros(SECOND / 2));
                let later = Expr::Call(half, vec![cast]);
                Expr::Call(Function::DateTrunc(DatePart::Second), vec![later])
            }
            _ => cast,
        })
    }

    /// Returns the condition of `iif(x < 1e30, CAST(x AS DECIMAL), …)` so that it is false for a text
    /// that is no number. Proposed views skip odd cells in this way, and servers and sessions store them.
    pub(super) fn guard_of_cast(
        &mut self,
        when: Expr<Leaf>,
        then: &Expr<Leaf>,
    ) -> Result<Expr<Leaf>, SqlError> {
        let (Expr::Binary(Operator::Less, value, limit), Expr::Call(function, cast)) =
            (&when, then)
        else {
            return Ok(when);
        };
        let is_limit = matches!(&**limit, Expr::Literal(Value::Decimal(it)) if "1e30".parse().ok() == Some(*it));
        if !is_limit || *function != Function::Cast(CastType::Decimal) || cast[0] != **value {
            return Ok(when);
        }
        let class = Expr::Call(Function::OrderClass, vec![self.copy(value)?]);
        let is_number = binary(Operator::NotEqual, class, Expr::Literal(WORDS.into()));
        Ok(binary(Operator::And, is_number, when))
    }

    /// Parses the sizes in parentheses after a type, if there are any.
    fn sizes(&mut self) -> Result<Vec<i64>, SqlError> {
        let mut sizes = Vec::new();
        if !self.take_symbol("(") {
            return Ok(sizes);
        }
        loop {
            let refused = self.unexpected("a whole number");
            sizes.push(self.number().and_then(|text| text.parse().ok()).ok_or(refused)?);
            if !self.take_symbol(",") {
                self.expect_symbol(")", "`,` or `)`")?;
                return Ok(sizes);
            }
        }
    }
}
