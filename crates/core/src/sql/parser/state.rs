//! The state of the parser: its place in the tokens, and its limits.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use super::lexer::{Token, TokenKind, tokens};
use super::scope::NestedSelects;
use super::unsupported::explained;
use crate::sql::ast::expr::{Expr, Leaf, Operator};
use crate::sql::ast::function::Function;
use crate::sql::ast::select::{MAX_COLUMNS, too_many_columns};
use crate::sql::error::{SqlError, SqlProblem};

/// The deepest nesting of an expression. It bounds the stack, since functions recurse over the
/// tree.
const MAX_DEPTH: usize = 64;

/// The maximum number of nodes that [`Parser::copy`] may add to the expressions of a text.
const MAX_COPIED: usize = 10_000;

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
    pub(super) depth: usize,
    /// The number of nodes that were copied.
    copied: usize,
    pub(super) nested: NestedSelects,
}

impl<'a> Parser<'a> {
    pub(super) fn new(text: &'a str) -> Result<Self, SqlError> {
        let tokens = tokens(text)?;
        let nested = NestedSelects::default();
        Ok(Self { text, tokens, at: 0, depth: 0, copied: 0, nested })
    }

    pub(super) fn peek(&self) -> &TokenKind {
        &self.tokens[self.at].kind
    }

    /// Returns the token after the next one.
    pub(super) fn peek_second(&self) -> &TokenKind {
        self.peek_at(1)
    }

    /// Returns the token that is this many after the next one.
    pub(super) fn peek_at(&self, ahead: usize) -> &TokenKind {
        &self.tokens[(self.at + ahead).min(self.tokens.len() - 1)].kind
    }

    pub(super) fn skip(&mut self, tokens: usize) {
        self.at = (self.at + tokens).min(self.tokens.len() - 1);
    }

    /// Parses a whole text. An error names the form that was met, if it is one of another database.
    pub(super) fn all<T>(
        &mut self,
        parse: fn(&mut Self) -> Result<T, SqlError>,
    ) -> Result<T, SqlError> {
        let parsed = parse(self).and_then(|parsed| self.end().map(|()| parsed));
        parsed.map_err(|error| explained(error, &self.tokens))
    }

    /// Returns an error if a list has more columns than a view may have.
    pub(super) fn check_columns(&self, count: usize) -> Result<(), SqlError> {
        if count <= MAX_COLUMNS { Ok(()) } else { Err(too_many_columns(self.offset())) }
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
        self.is_word_at(0, keyword)
    }

    pub(super) fn is_word_at(&self, ahead: usize, keyword: &str) -> bool {
        matches!(self.peek_at(ahead), TokenKind::Word(word) if word.eq_ignore_ascii_case(keyword))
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

    fn end(&mut self) -> Result<(), SqlError> {
        self.take_symbol(";");
        if *self.peek() == TokenKind::End { Ok(()) } else { Err(self.unexpected("the end")) }
    }

    /// Parses a name of one part: a column, a view or an alias.
    pub(super) fn identifier(&mut self, expected: &'static str) -> Result<String, SqlError> {
        match self.peek() {
            TokenKind::Word(word) if !is_reserved(word) => {}
            TokenKind::Quoted(_) => {}
            TokenKind::Word(word) if self.is_used_as_name() => {
                let construct = alloc::format!("the keyword {word} as a name; write \"{word}\"");
                return Err(SqlError::unsupported(construct, self.offset()));
            }
            _ => return Err(self.unexpected(expected)),
        }
        match self.advance() {
            TokenKind::Word(name) | TokenKind::Quoted(name) => Ok(name),
            _ => Err(self.unexpected(expected)),
        }
    }

    /// Returns true if the token after the next one shows that the next one is meant as a name.
    fn is_used_as_name(&self) -> bool {
        match self.peek_second() {
            TokenKind::Symbol(symbol) => !["(", "-", "*", "+"].contains(symbol),
            TokenKind::End => true,
            _ => ["FROM", "AS", "IS", "IN", "WHERE"].iter().any(|word| self.is_word_at(1, word)),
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

    pub(super) fn deeper(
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
}

pub(super) fn is_reserved(word: &str) -> bool {
    RESERVED.iter().any(|reserved| word.eq_ignore_ascii_case(reserved))
}

pub(super) fn binary(operator: Operator, a: Expr<Leaf>, b: Expr<Leaf>) -> Expr<Leaf> {
    if matches!(operator, Operator::Equal | Operator::NotEqual)
        && (a.is_quoted_value() || b.is_quoted_value())
    {
        let operands = if b.is_quoted_value() { [a, b] } else { [b, a] };
        let is_equal = Expr::Call(Function::EqualsQuoted, operands.into());
        return negate_if(operator == Operator::NotEqual, is_equal);
    }
    Expr::Binary(operator, Box::new(a), Box::new(b))
}

pub(super) fn negate_if(negated: bool, expr: Expr<Leaf>) -> Expr<Leaf> {
    if negated { Expr::Not(Box::new(expr)) } else { expr }
}
