//! Parses numbers, and texts with their type before them, such as `DATE '2026-01-31'`.

use alloc::format;
use alloc::string::{String, ToString as _};

use super::lexer::TokenKind;
use super::state::Parser;
use crate::sql::ast::expr::{Expr, Leaf};
use crate::sql::ast::function::{CastType, Function};
use crate::sql::error::{NO_CLOCK, SqlError, SqlProblem};
use crate::value::time::parse::has_offset;
use crate::{Decimal, Timestamp, Value};

pub(super) fn number(text: String, offset: usize) -> Result<Value, SqlError> {
    let value = if text.contains(['.', 'e', 'E']) {
        let zero = if text.starts_with('.') { "0" } else { "" };
        format!("{zero}{}", text.trim_end_matches('.')).parse().map(Value::Decimal).ok()
    } else {
        // As in events, an integer beyond 64 bits is a decimal. One that would be rounded is refused.
        let wide = || Decimal::new(text.parse().ok()?, 0).map(Value::Decimal);
        text.parse().map(Value::Int).ok().or_else(wide)
    };
    value.ok_or(SqlError { offset, problem: SqlProblem::Number { text } })
}

impl Parser<'_> {
    /// Parses a text with its type, which is the next word. Returns `None` if no text follows.
    #[inline(never)]
    pub(super) fn typed(&mut self, word: &str) -> Result<Option<Expr<Leaf>>, SqlError> {
        let start = self.offset();
        let kind = CastType::find(word);
        let has_zone = kind == Some(CastType::Moment)
            && (self.is_word_at(1, "WITH") || self.is_word_at(1, "WITHOUT"))
            && self.is_word_at(2, "TIME")
            && self.is_word_at(3, "ZONE");
        let kind =
            if has_zone && self.is_word_at(1, "WITH") { Some(CastType::ZonedMoment) } else { kind };
        let words = if has_zone { 4 } else { 1 };
        let TokenKind::Text(text) = self.peek_at(words).clone() else { return Ok(None) };
        self.skip(words);
        if ["now", "today"].iter().any(|clock| text.eq_ignore_ascii_case(clock)) {
            return Err(SqlError::unsupported(format!("'{text}'; {NO_CLOCK}"), self.offset()));
        }
        let moment = |text: &str, expected| {
            let time = text.trim().parse::<Timestamp>();
            time.map(|time| time.to_string()).map_err(|_| self.unexpected(expected))
        };
        let literal = |text: Option<&str>| Expr::Literal(Value::text(text.unwrap_or_default()));
        let expr = match kind {
            Some(CastType::Date) => {
                literal(moment(&text, "a date such as '2026-01-31'")?.get(..10))
            }
            Some(kind @ (CastType::Moment | CastType::ZonedMoment)) => {
                let usual = moment(&text, "a moment such as '2026-01-31 10:00:00'")?;
                let is_local = kind == CastType::Moment && !has_offset(text.as_bytes());
                literal(if is_local { usual.strip_suffix('Z') } else { Some(&usual) })
            }
            Some(kind) => Expr::Call(Function::Cast(kind), alloc::vec![literal(Some(&text))]),
            None if word.eq_ignore_ascii_case("TIME") => {
                let day = format!("1970-01-01 {text}");
                literal(moment(&day, "a time of day such as '10:00:00'")?.get(11..19))
            }
            None if word.len() == 1 || word.eq_ignore_ascii_case("JSON") => {
                let construct = format!("{word} before a text; write the text alone, as it is");
                return Err(SqlError::unsupported(construct, start));
            }
            None => return Err(self.unexpected("an operator")),
        };
        self.advance();
        Ok(Some(expr))
    }
}
