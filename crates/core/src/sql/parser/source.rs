//! Parses the sources in FROM that have no SELECT in them, and aliases.

use alloc::string::String;
use alloc::vec::Vec;

use super::lexer::TokenKind;
use super::state::Parser;
use super::unsupported::no_form;
use crate::sql::ast::select::{Select, SelectItem, Statement};
use crate::sql::error::SqlError;

/// Parses the rows after `VALUES`. Their columns are called `column1` and so on.
pub(super) fn values(parser: &mut Parser<'_>) -> Result<Statement, SqlError> {
    let mut rows = Vec::new();
    loop {
        let offset = parser.offset();
        let mut items = Vec::new();
        parser.take_word("ROW");
        parser.expect_symbol("(", "`(`")?;
        for expr in parser.without_subqueries("VALUES; write it without VALUES", Parser::list)? {
            let name = alloc::format!("column{}", items.len() + 1);
            items.push(SelectItem::Column { expr, name, offset });
        }
        rows.push(Select::new(items, parser.one_row(offset), offset));
        if !parser.take_symbol(",") {
            return Ok(Statement::new(rows));
        }
    }
}

/// Returns the view whose changes a name in `FROM` stands for.
pub(crate) fn changed_view(name: &str) -> Option<&str> {
    name.strip_prefix("changes(")?.strip_suffix(')')
}

/// Parses the name of a view, or `changes(view)`.
pub(super) fn view(parser: &mut Parser<'_>) -> Result<String, SqlError> {
    let offset = parser.offset();
    let is_lateral = parser.is_word("LATERAL");
    let view = parser.identifier("the name of a view")?;
    if view.eq_ignore_ascii_case("changes") && parser.take_symbol("(") {
        let changed = parser.identifier("the name of a view")?;
        parser.expect_symbol(")", "`)`")?;
        return Ok(alloc::format!("changes({changed})"));
    }
    let construct = match parser.peek() {
        TokenKind::Symbol("(") if is_lateral => return Err(parser.unexpected("the end")),
        TokenKind::Symbol("(") => {
            "this function in FROM; write a view, json_each, VALUES or a SELECT, and windows as \
             GROUP BY tumble(moment, '1 minute')"
        }
        TokenKind::Symbol(".") => "a schema; write the name of the view alone",
        _ if parser.is_word("FOR") && parser.is_word_at(1, "SYSTEM_TIME") => {
            "FOR SYSTEM_TIME; leave it out to join the present rows"
        }
        _ => return Ok(view),
    };
    Err(SqlError::unsupported(construct, offset))
}

/// Parses an alias, with `AS` or without. After `AS`, a keyword or a text is a name too.
pub(super) fn alias(parser: &mut Parser<'_>) -> Result<Option<String>, SqlError> {
    if !parser.take_word("AS") {
        // As an alias, the first word of `SEMI JOIN` would give other rows.
        if parser.is_word_at(1, "JOIN")
            && let Some(word) =
                ["ANTI", "ASOF", "SEMI"].into_iter().find(|word| parser.is_word(word))
            && let Some(error) = no_form(word, parser.offset())
        {
            return Err(error);
        }
        return Ok(parser.identifier("").ok());
    }
    match parser.peek().clone() {
        TokenKind::Word(name) | TokenKind::Text(name) if !parser.is_word("FROM") => {
            parser.advance();
            Ok(Some(name))
        }
        _ => parser.identifier("an alias").map(Some),
    }
}
