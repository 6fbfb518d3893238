//! Parses tokens into expressions, by precedence.

use alloc::boxed::Box;
use alloc::string::{String, ToString as _};
use alloc::vec;
use alloc::vec::Vec;

use super::expr::{Expr, Leaf, Name, Operator, PathStep};
use super::function::{Function, TimeSpan};
use super::lexer::{Token, TokenKind, tokens};
use super::nested::Nested;
use super::{SqlError, SqlProblem};
use crate::Value;

/// The deepest nesting of an expression. It bounds the stack, since functions recurse over the
/// tree.
const MAX_DEPTH: usize = 64;

/// The most nodes that [`Parser::copy`] may add to the expressions of a text.
const MAX_COPIED: usize = 10_000;

/// Parses a text that consists of one scalar expression.
pub(crate) fn parse_expr(text: &str) -> Result<Expr<Leaf>, SqlError> {
    let mut parser = Parser::new(text)?;
    let expr = parser.expr()?;
    parser.end()?;
    Ok(expr)
}

/// Keywords that cannot be names of columns unless they are quoted.
const RESERVED: [&str; 46] = [
    "AND",
    "AS",
    "ASC",
    "BETWEEN",
    "BY",
    "CASE",
    "CAST",
    "CROSS",
    "DESC",
    "DISTINCT",
    "ELSE",
    "END",
    "EXCEPT",
    "EXISTS",
    "FETCH",
    "FROM",
    "FULL",
    "GROUP",
    "HAVING",
    "IN",
    "INNER",
    "INTERSECT",
    "IS",
    "JOIN",
    "LEFT",
    "LIKE",
    "LIMIT",
    "NATURAL",
    "NOT",
    "NULL",
    "OFFSET",
    "ON",
    "OR",
    "ORDER",
    "OUTER",
    "OVER",
    "QUALIFY",
    "RIGHT",
    "SELECT",
    "THEN",
    "UNION",
    "USING",
    "WHEN",
    "WHERE",
    "WINDOW",
    "WITH",
];

/// A recursive-descent parser.
///
/// The functions for the kinds of expressions are not inlined into each other. In WebAssembly, a
/// browser takes large recursive functions for hot ones and compiles them a second time.
pub(super) struct Parser<'a> {
    pub(super) text: &'a str,
    tokens: Vec<Token>,
    at: usize,
    depth: usize,
    /// The number of nodes that were copied.
    copied: usize,
    pub(super) nested: Nested,
}

impl<'a> Parser<'a> {
    pub(super) fn new(text: &'a str) -> Result<Self, SqlError> {
        let (tokens, nested) = (tokens(text)?, Nested::default());
        Ok(Self { text, tokens, at: 0, depth: 0, copied: 0, nested })
    }

    pub(super) fn peek(&self) -> &TokenKind {
        &self.tokens[self.at].kind
    }

    /// Returns the token after the next one.
    pub(super) fn peek_second(&self) -> &TokenKind {
        let last = self.tokens.len() - 1;
        &self.tokens[(self.at + 1).min(last)].kind
    }

    pub(super) fn offset(&self) -> usize {
        self.tokens[self.at].offset
    }

    pub(super) fn advance(&mut self) -> TokenKind {
        let kind = self.tokens[self.at].kind.clone();
        // The last token marks the end and is never passed.
        self.at = (self.at + 1).min(self.tokens.len() - 1);
        kind
    }

    pub(super) fn unexpected(&self, expected: &'static str) -> SqlError {
        let problem = SqlProblem::Unexpected { expected, found: self.peek().describe() };
        SqlError { offset: self.offset(), problem }
    }

    /// Returns true if the next token is this keyword.
    pub(super) fn is_word(&self, keyword: &str) -> bool {
        matches!(self.peek(), TokenKind::Word(word) if word.eq_ignore_ascii_case(keyword))
    }

    pub(super) fn take_word(&mut self, keyword: &str) -> bool {
        let found = self.is_word(keyword);
        if found {
            self.advance();
        }
        found
    }

    pub(super) fn expect_word(&mut self, keyword: &'static str) -> Result<(), SqlError> {
        if self.take_word(keyword) { Ok(()) } else { Err(self.unexpected(keyword)) }
    }

    pub(super) fn is_symbol(&self, symbol: &str) -> bool {
        matches!(self.peek(), TokenKind::Symbol(found) if *found == symbol)
    }

    pub(super) fn take_symbol(&mut self, symbol: &str) -> bool {
        let found = self.is_symbol(symbol);
        if found {
            self.advance();
        }
        found
    }

    pub(super) fn expect_symbol(
        &mut self,
        symbol: &str,
        expected: &'static str,
    ) -> Result<(), SqlError> {
        if self.take_symbol(symbol) { Ok(()) } else { Err(self.unexpected(expected)) }
    }

    /// Returns an error if the next word is one of these. What to write instead may follow the word
    /// after a semicolon.
    pub(super) fn refuse(&self, words: &[&str]) -> Result<(), SqlError> {
        let is_next = |word: &&&str| self.is_word(word.split(';').next().unwrap_or_default());
        match words.iter().find(is_next) {
            Some(word) => Err(SqlError::unsupported(*word, self.offset())),
            None => Ok(()),
        }
    }

    pub(super) fn end(&mut self) -> Result<(), SqlError> {
        self.take_symbol(";");
        if *self.peek() == TokenKind::End { Ok(()) } else { Err(self.unexpected("the end")) }
    }

    /// Parses a name of one part: a column, a view or an alias.
    pub(super) fn identifier(&mut self, expected: &'static str) -> Result<String, SqlError> {
        match self.peek() {
            TokenKind::Word(word) if !is_reserved(word) => {}
            TokenKind::Quoted(_) => {}
            _ => return Err(self.unexpected(expected)),
        }
        match self.advance() {
            TokenKind::Word(name) | TokenKind::Quoted(name) => Ok(name),
            _ => Err(self.unexpected(expected)),
        }
    }

    /// Takes `view.*` if that comes next, and returns the name of the view.
    pub(super) fn take_all_of(&mut self) -> Option<String> {
        let [view, dot, star] = self.tokens.get(self.at..self.at + 3)? else { return None };
        let (TokenKind::Word(name) | TokenKind::Quoted(name)) = &view.kind else { return None };
        if dot.kind != TokenKind::Symbol(".") || star.kind != TokenKind::Symbol("*") {
            return None;
        }
        let name = name.clone();
        self.at += 3;
        Some(name)
    }

    pub(super) fn number(&mut self) -> Option<String> {
        let TokenKind::Number(text) = self.peek() else { return None };
        let text = text.clone();
        self.advance();
        Some(text)
    }

    pub(super) fn expr(&mut self) -> Result<Expr<Leaf>, SqlError> {
        self.deeper(Self::or)
    }

    fn deeper(
        &mut self,
        parse: impl FnOnce(&mut Self) -> Result<Expr<Leaf>, SqlError>,
    ) -> Result<Expr<Leaf>, SqlError> {
        self.deepen()?;
        let expr = parse(self);
        self.depth -= 1;
        expr
    }

    pub(super) fn deepen(&mut self) -> Result<(), SqlError> {
        if self.depth == MAX_DEPTH {
            let problem = SqlProblem::TooDeep { limit: MAX_DEPTH };
            return Err(SqlError { offset: self.offset(), problem });
        }
        self.depth += 1;
        Ok(())
    }

    /// Returns a copy of an operand that is written once but used several times. Each level of
    /// nesting can double the copies, so their total size has a limit.
    pub(super) fn copy(&mut self, operand: &Expr<Leaf>) -> Result<Expr<Leaf>, SqlError> {
        self.copied += operand.size();
        if self.copied > MAX_COPIED {
            let parts = "values and operators repeated by BETWEEN, CASE and IN";
            let problem = SqlProblem::TooMany { limit: MAX_COPIED, parts };
            return Err(SqlError { offset: self.offset(), problem });
        }
        Ok(operand.clone())
    }

    /// Parses operands joined by operators of one precedence, which associate to the left. Each
    /// operator makes the tree deeper.
    fn chain(
        &mut self,
        operand: fn(&mut Self) -> Result<Expr<Leaf>, SqlError>,
        operator: fn(&mut Self) -> Option<Operator>,
    ) -> Result<Expr<Leaf>, SqlError> {
        let mut expr = operand(self)?;
        let depth = self.depth;
        while let Some(operator) = operator(self) {
            self.deepen()?;
            expr = Expr::Binary(operator, Box::new(expr), Box::new(operand(self)?));
        }
        self.depth = depth;
        Ok(expr)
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
        let mut expr = self.product()?;
        let depth = self.depth;
        while let Some(operator) = self.one_of(&[("+", Operator::Add), ("-", Operator::Subtract)]) {
            self.deepen()?;
            expr = if self.is_word("INTERVAL") {
                let is_sum = operator == Operator::Add;
                let span = self.span(if is_sum { Some } else { TimeSpan::negated })?;
                Expr::Call(Function::Shift(span), vec![expr])
            } else {
                binary(operator, expr, self.product()?)
            };
        }
        self.depth = depth;
        Ok(expr)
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
        loop {
            let function = if self.take_symbol("||") {
                None
            } else if self.take_symbol("->>") {
                Some(Function::Member)
            } else if self.take_symbol("->") {
                Some(Function::Part)
            } else {
                self.depth = depth;
                return Ok(expr);
            };
            self.deepen()?;
            let other = self.unary()?;
            expr = match function {
                None => binary(Operator::Concat, expr, other),
                Some(function) => Expr::Call(function, vec![expr, other]),
            };
        }
    }

    fn one_of(&mut self, operators: &[(&str, Operator)]) -> Option<Operator> {
        let (symbol, operator) = *operators.iter().find(|(symbol, _)| self.is_symbol(symbol))?;
        self.take_symbol(symbol);
        Some(operator)
    }

    fn unary(&mut self) -> Result<Expr<Leaf>, SqlError> {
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
                self.refuse(&["NOT", "INTERVAL; write it after a moment and a + or -"])?;
                let is_call = self.tokens[self.at + 1].kind == TokenKind::Symbol("(");
                let is_function = ["CAST", "LEFT", "RIGHT"].iter().any(|name| self.is_word(name));
                if is_call && (is_function || !is_reserved(&word)) {
                    self.advance();
                    self.advance();
                    return self.call(&word, offset);
                }
                self.name()
            }
            TokenKind::Quoted(_) => self.name(),
            TokenKind::Symbol(_) | TokenKind::End => Err(self.unexpected("a value")),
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
                return Ok(Expr::Leaf(Leaf::Name(Name { steps, offset })));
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

fn is_reserved(word: &str) -> bool {
    RESERVED.iter().any(|reserved| word.eq_ignore_ascii_case(reserved))
}

pub(super) fn binary(operator: Operator, a: Expr<Leaf>, b: Expr<Leaf>) -> Expr<Leaf> {
    Expr::Binary(operator, Box::new(a), Box::new(b))
}

pub(super) fn negate_if(negated: bool, expr: Expr<Leaf>) -> Expr<Leaf> {
    if negated { Expr::Not(Box::new(expr)) } else { expr }
}

fn number(text: String, offset: usize) -> Result<Value, SqlError> {
    let value = if text.contains(['.', 'e', 'E']) {
        text.trim_end_matches('.').to_string().parse().map(Value::Decimal).ok()
    } else {
        text.parse().map(Value::Int).ok()
    };
    value.ok_or(SqlError { offset, problem: SqlProblem::Number { text } })
}
