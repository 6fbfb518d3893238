//! Parses function calls, from the opening parenthesis on.

use alloc::boxed::Box;
use alloc::vec::Vec;
use alloc::{format, vec};

use super::lexer::TokenKind;
use super::state::Parser;
use super::unsupported::no_function;
use super::zone::zoned;
use crate::Value;
use crate::sql::ast::enum_labels::EnumLabels;
use crate::sql::ast::expr::{Aggregation, Expr, Leaf};
use crate::sql::ast::function::Function;
use crate::sql::ast::json::JsonFunction;
use crate::sql::ast::modifier::DateModifier;
use crate::sql::ast::nesting::JsonNesting;
use crate::sql::ast::time::{DatePart, TimeSpan, unknown_format};
use crate::sql::ast::zone::ZoneStep;
use crate::sql::error::{NO_CLOCK, SqlError, SqlProblem};

/// The largest number of overlapping windows that `hop` may assign to one moment.
const MAX_WINDOWS: i64 = 1_000;

impl Parser<'_> {
    /// Parses the call of `word`, which begins at `offset`. The opening parenthesis is already
    /// taken.
    #[inline(never)]
    pub(super) fn call(&mut self, word: &str, offset: usize) -> Result<Expr<Leaf>, SqlError> {
        let expr = match word.to_ascii_lowercase().as_str() {
            "avg" => self.aggregate(Aggregation::Average, offset),
            "count" => self.aggregate(Aggregation::Count, offset),
            "sum" => self.aggregate(Aggregation::Sum, offset),
            name @ ("min" | "max") => self.extreme(name == "min", offset),
            "cast" => self.cast(),
            "enum" => self.enum_call(offset),
            "extract" => self.extract(),
            "position" => self.position(),
            "substr" | "substring" => self.substring(offset),
            "trim" => self.trim(offset),
            "any_value" | "bool_and" | "every" => self.aggregate(Aggregation::Min, offset),
            "bool_or" => self.aggregate(Aggregation::Max, offset),
            "count_if" | "countif" => {
                let [when] = self.arguments("count_if", "1 argument", offset)?;
                let counted = vec![(when, Expr::Literal(Value::Int(1)))];
                let argument = Expr::Case(counted, Box::new(Expr::Literal(Value::Null)));
                Ok(Expr::Leaf(Leaf::Aggregate(
                    Aggregation::Count,
                    Some(Box::new(argument)),
                    offset,
                )))
            }
            "locate" => {
                let [part, text] = self.arguments("locate", "2 arguments", offset)?;
                Ok(Expr::Call(Function::Instr, vec![text, part]))
            }
            "if" | "iif" => {
                let [when, then, otherwise] = self.arguments("iif", "3 arguments", offset)?;
                Ok(Expr::Case(vec![(self.guard_of_cast(when, &then)?, then)], Box::new(otherwise)))
            }
            "date_part" | "date_trunc" => self.date_call(word, offset),
            "timezone" => self.timezone(),
            "tumble" | "hop" => self.window(word, offset),
            _ => match self.over_only(word, offset)? {
                Some(expr) => return Ok(expr),
                None => self
                    .collection(word, offset)
                    .transpose()
                    .unwrap_or_else(|| self.function(word, offset)),
            },
        }?;
        let expr = if self.take_word("FILTER") { self.filtered(expr)? } else { expr };
        self.refuse(&["WITHIN"])?;
        if self.take_word("OVER") { self.over_aggregate(expr, offset) } else { Ok(expr) }
    }

    /// Parses `FILTER (WHERE …)` after an aggregate. The result aggregates a CASE that is NULL in
    /// the rows that do not match.
    fn filtered(&mut self, expr: Expr<Leaf>) -> Result<Expr<Leaf>, SqlError> {
        self.expect_symbol("(", "`(`")?;
        let offset = self.offset();
        self.expect_word("WHERE")?;
        let condition = self.expr()?;
        self.expect_symbol(")", "`)`")?;
        let Expr::Leaf(Leaf::Aggregate(aggregate, argument, place)) = expr else {
            let construct = "FILTER after what is no aggregate; write CASE WHEN … THEN … END";
            return Err(SqlError::unsupported(construct, offset));
        };
        let counted = argument.map_or(Expr::Literal(Value::Int(1)), |argument| *argument);
        let otherwise = Box::new(Expr::Literal(Value::Null));
        let argument = Some(Box::new(Expr::Case(vec![(condition, counted)], otherwise)));
        Ok(Expr::Leaf(Leaf::Aggregate(aggregate, argument, place)))
    }

    #[inline(never)]
    fn function(&mut self, word: &str, offset: usize) -> Result<Expr<Leaf>, SqlError> {
        let Some(function) = Function::find(word) else { return Err(no_function(word, offset)) };
        self.refuse(&["DISTINCT"])?;
        let place = self.offset();
        let arguments = if self.take_symbol(")") { Vec::new() } else { self.list()? };
        let (min_count, max_count, expected) = function.arguments();
        if !(min_count..=max_count).contains(&arguments.len()) {
            return Err(miscounted(function.name(), expected, arguments.len(), offset));
        }
        if function.takes_modifiers() {
            check_moment(function, &arguments, place)?;
        }
        if let Function::Json(json, _) = function {
            if json == JsonFunction::Object && arguments.len() % 2 == 1 {
                return Err(miscounted(json.name(), expected, arguments.len(), offset));
            }
            return Ok(Expr::Call(json.over(&arguments, &|_| JsonNesting::Plain), arguments));
        }
        Ok(Expr::Call(function, arguments))
    }

    #[inline(never)]
    fn enum_call(&mut self, offset: usize) -> Result<Expr<Leaf>, SqlError> {
        let mut arguments = self.list()?;
        let value = arguments.remove(0);
        let construct = "enum in this form; write a value and 1 to 9999 labels in quotes";
        let labels = EnumLabels::listed(&arguments)
            .ok_or_else(|| SqlError::unsupported(construct, offset))?;
        Ok(labels.call(Function::Enum, value))
    }

    fn arguments<const N: usize>(
        &mut self,
        function: &'static str,
        expected: &'static str,
        offset: usize,
    ) -> Result<[Expr<Leaf>; N], SqlError> {
        let arguments = if self.take_symbol(")") { Vec::new() } else { self.list()? };
        let found = arguments.len();
        arguments.try_into().map_err(|_| miscounted(function, expected, found, offset))
    }

    fn aggregate(&mut self, aggregate: Aggregation, offset: usize) -> Result<Expr<Leaf>, SqlError> {
        let mut aggregate = aggregate;
        let argument =
            if aggregate == Aggregation::Count && (self.take_symbol("*") || self.is_symbol(")")) {
                None
            } else {
                if self.is_word("DISTINCT") {
                    self.advance();
                    aggregate = aggregate.of_distinct();
                } else if self.is_word("ALL")
                    && matches!(self.peek_second(), TokenKind::Quoted(_) | TokenKind::Word(_))
                    && *self.peek_at(2) == TokenKind::Symbol(")")
                {
                    self.advance();
                }
                Some(Box::new(self.expr()?))
            };
        if self.is_symbol(",") {
            let construct = "an aggregate of several values; count the rows of a SELECT DISTINCT \
                             in FROM";
            return Err(SqlError::unsupported(construct, offset));
        }
        self.expect_symbol(")", "`)`")?;
        Ok(Expr::Leaf(Leaf::Aggregate(aggregate, argument, offset)))
    }

    /// Parses `min` or `max`. With one argument it is an aggregate over rows, with several it
    /// compares them within a row.
    fn extreme(&mut self, is_least: bool, offset: usize) -> Result<Expr<Leaf>, SqlError> {
        // DISTINCT does not change a minimum or maximum.
        self.take_word("DISTINCT");
        let mut arguments = self.list()?;
        if arguments.len() == 1 {
            let aggregate = if is_least { Aggregation::Min } else { Aggregation::Max };
            let argument = arguments.pop().map(Box::new);
            return Ok(Expr::Leaf(Leaf::Aggregate(aggregate, argument, offset)));
        }
        let skips_null = false;
        let function = if is_least {
            Function::Least { skips_null }
        } else {
            Function::Greatest { skips_null }
        };
        let (_, max_count, expected) = function.arguments();
        if arguments.len() > max_count {
            return Err(miscounted(function.name(), expected, arguments.len(), offset));
        }
        Ok(Expr::Call(function, arguments))
    }

    /// Parses `extract(year FROM t)`.
    fn extract(&mut self) -> Result<Expr<Leaf>, SqlError> {
        let offset = self.offset();
        let name = if let TokenKind::Text(name) = self.peek().clone() {
            self.advance();
            name
        } else {
            self.identifier("a part of a date")?
        };
        self.expect_word("FROM")?;
        let moment = self.expr()?;
        self.expect_symbol(")", "`)`")?;
        let unit = unit(&name, DatePart::is_part, offset)?;
        Ok(Expr::Call(Function::DatePart(unit), vec![moment]))
    }

    /// Parses `position(part IN text)`.
    fn position(&mut self) -> Result<Expr<Leaf>, SqlError> {
        let part = self.sum()?;
        self.expect_word("IN")?;
        let text = self.sum()?;
        self.expect_symbol(")", "`)`")?;
        Ok(Expr::Call(Function::Instr, vec![text, part]))
    }

    /// Parses `substring(text, 2, 3)` or `substring(text FROM 2 FOR 3)`.
    fn substring(&mut self, offset: usize) -> Result<Expr<Leaf>, SqlError> {
        let mut arguments = vec![self.expr()?];
        if self.is_word("FROM") || self.is_word("FOR") {
            let first = Expr::Literal(Value::Int(1));
            arguments.push(if self.take_word("FROM") { self.expr()? } else { first });
            if self.take_word("FOR") {
                arguments.push(self.expr()?);
            }
        }
        if let [_, Expr::Literal(Value::Text(_)), ..] = arguments.as_slice() {
            let construct = "substring with a pattern; write split_part, or positions from instr";
            return Err(SqlError::unsupported(construct, offset));
        }
        self.rest_of_call(Function::Substr, arguments, offset)
    }

    /// Parses `trim(text, 'x')` or `trim(LEADING 'x' FROM text)`.
    fn trim(&mut self, offset: usize) -> Result<Expr<Leaf>, SqlError> {
        let ends = [
            ("BOTH", Function::Trim),
            ("LEADING", Function::TrimStart),
            ("TRAILING", Function::TrimEnd),
        ];
        // Before a symbol, such a word is a column.
        let is_keyword = !matches!(self.peek_second(), TokenKind::Symbol(_));
        let end = ends.into_iter().find(|(word, _)| is_keyword && self.take_word(word));
        let mut arguments = if self.is_word("FROM") { Vec::new() } else { vec![self.expr()?] };
        if self.take_word("FROM") {
            arguments.insert(0, self.expr()?);
        }
        self.rest_of_call(end.map_or(Function::Trim, |(_, function)| function), arguments, offset)
    }

    /// Parses the arguments after the first ones.
    fn rest_of_call(
        &mut self,
        function: Function,
        mut arguments: Vec<Expr<Leaf>>,
        offset: usize,
    ) -> Result<Expr<Leaf>, SqlError> {
        while self.take_symbol(",") {
            arguments.push(self.expr()?);
        }
        self.expect_symbol(")", "`,` or `)`")?;
        let (min_count, max_count, expected) = function.arguments();
        if !(min_count..=max_count).contains(&arguments.len()) {
            return Err(miscounted(function.name(), expected, arguments.len(), offset));
        }
        Ok(Expr::Call(function, arguments))
    }

    fn date_call(&mut self, word: &str, offset: usize) -> Result<Expr<Leaf>, SqlError> {
        let place = self.offset();
        let truncates = word.eq_ignore_ascii_case("date_trunc");
        let name = if truncates { "date_trunc" } else { "date_part" };
        let expected = if truncates { "2 or 3 arguments" } else { "2 arguments" };
        let mut arguments = if self.take_symbol(")") { Vec::new() } else { self.list()? };
        let found = arguments.len();
        let zone = arguments.pop_if(|_| truncates && found == 3);
        let [part, moment] =
            arguments.try_into().map_err(|_| miscounted(name, expected, found, offset))?;
        let Expr::Literal(Value::Text(part)) = part else {
            let construct = format!("{name} of anything but a part in quotes, such as 'hour',");
            return Err(SqlError::unsupported(construct, place));
        };
        let function = if truncates {
            let unit = unit(&part, DatePart::truncates, place)?;
            if let Some(zone) = zone {
                return zoned(ZoneStep::Truncate(unit), moment, zone, offset);
            }
            Function::DateTrunc(unit)
        } else {
            Function::DatePart(unit(&part, DatePart::is_part, place)?)
        };
        Ok(Expr::Call(function, vec![moment]))
    }

    /// Parses `tumble(t, '1 minute')` or `hop(t, '1 minute', '5 minutes')`.
    fn window(&mut self, word: &str, offset: usize) -> Result<Expr<Leaf>, SqlError> {
        let moment = self.expr()?;
        self.expect_symbol(",", "`,`")?;
        let first = self.length()?;
        if word.eq_ignore_ascii_case("tumble") {
            if self.take_symbol(",") {
                let place = self.offset();
                let zone = self.expr()?;
                self.expect_symbol(")", "`)`")?;
                return zoned(ZoneStep::Tumble(first), moment, zone, place);
            }
            self.expect_symbol(")", "`)`")?;
            return Ok(Expr::Call(Function::Tumble(first), vec![moment]));
        }
        self.expect_symbol(",", "`,`")?;
        let size = self.length()?;
        if self.is_symbol(",") {
            let construct = "a zone in hop; write hop(t AT TIME ZONE '…', step, size)";
            return Err(SqlError::unsupported(construct, self.offset()));
        }
        self.expect_symbol(")", "`)`")?;
        let windows = size.micros() / first.micros();
        if size.micros() % first.micros() != 0 || windows > MAX_WINDOWS {
            let construct = "hop with a size that is not 1 to 1000 times its step";
            return Err(SqlError::unsupported(construct, offset));
        }
        Ok(Expr::Call(Function::Hop { slide: first, size }, vec![moment]))
    }

    /// Parses a length of time that is fixed and above zero.
    fn length(&mut self) -> Result<TimeSpan, SqlError> {
        self.span(|span| (span.is_fixed() && span.micros() > 0).then_some(span))
    }

    /// Parses `INTERVAL '5 minutes'`, `INTERVAL 5 MINUTES` or, without the keyword, `'5 minutes'`.
    /// `convert` returns the span to use, or `None` to refuse it.
    pub(super) fn span(
        &mut self,
        convert: fn(TimeSpan) -> Option<TimeSpan>,
    ) -> Result<TimeSpan, SqlError> {
        let has_keyword = self.take_word("INTERVAL");
        let text = match (self.peek(), self.peek_second()) {
            (TokenKind::Text(text) | TokenKind::Number(text), TokenKind::Word(unit))
                if has_keyword =>
            {
                let with_unit = format!("{text} {unit}");
                let is_unit_separate = TimeSpan::parse(&with_unit).is_some();
                if is_unit_separate { Some((with_unit, 2)) } else { Some((text.clone(), 1)) }
            }
            (TokenKind::Text(text), _) => Some((text.clone(), 1)),
            _ => None,
        };
        let span = text
            .and_then(|(text, tokens)| Some((TimeSpan::parse(&text).and_then(convert)?, tokens)));
        let (span, tokens) = span.ok_or_else(|| not_a_span(self.peek(), self.offset()))?;
        self.skip(tokens);
        // The number in `INTERVAL '90' DAY (3)` only says how many digits there may be.
        if tokens == 2 && self.take_symbol("(") {
            self.number();
            self.expect_symbol(")", "`)`")?;
        }
        if has_keyword && (self.is_symbol("*") || self.is_symbol("/")) {
            let construct = "a multiple of an INTERVAL; write moment + days, or datetime(moment, hours \
                             || ' hours')";
            return Err(SqlError::unsupported(construct, self.offset()));
        }
        Ok(span)
    }
}

/// Checks the literal arguments of a function of moments. An unknown format or modifier would
/// otherwise fail for every row.
fn check_moment(
    function: Function,
    arguments: &[Expr<Leaf>],
    offset: usize,
) -> Result<(), SqlError> {
    let written = |argument: &Expr<Leaf>| match argument {
        Expr::Literal(Value::Text(text)) => Some(text.clone()),
        _ => None,
    };
    let (format, rest) = arguments.split_at(usize::from(function == Function::Strftime));
    if let Some(found) = format.first().and_then(written).and_then(|text| unknown_format(&text)) {
        let construct = format!("`{found}` in strftime; there are {}", Function::FORMATS);
        return Err(SqlError::unsupported(construct, offset));
    }
    for (number, argument) in rest.iter().enumerate() {
        let Some(text) = written(argument) else { continue };
        if number > 0 && DateModifier::parse(&text).is_none() {
            let construct = if text.eq_ignore_ascii_case("localtime") {
                format!("the modifier '{text}'; write moment AT TIME ZONE 'Europe/Berlin'")
            } else {
                format!("the modifier '{text}'; there are {}", DateModifier::KNOWN)
            };
            return Err(SqlError::unsupported(construct, offset));
        }
        if number == 0 && text.eq_ignore_ascii_case("now") {
            return Err(SqlError::unsupported(format!("'now'; {NO_CLOCK}"), offset));
        }
    }
    Ok(())
}

fn unit(name: &str, is_known: fn(DatePart) -> bool, offset: usize) -> Result<DatePart, SqlError> {
    let unit = DatePart::find(name).filter(|unit| is_known(*unit));
    unit.ok_or_else(|| SqlError::unsupported(format!("the part `{name}` of a date"), offset))
}

fn miscounted(
    function: &'static str,
    expected: &'static str,
    found: usize,
    offset: usize,
) -> SqlError {
    SqlError { offset, problem: SqlProblem::Arguments { function, expected, found } }
}

/// Returns the error for a token at `offset` that is not a length of time, or not one allowed here.
fn not_a_span(found: &TokenKind, offset: usize) -> SqlError {
    let expected = "a length of time such as '5 minutes' or '1 hour 30 seconds'";
    SqlError { offset, problem: SqlProblem::Unexpected { expected, found: found.describe() } }
}
