//! Parses the terms of ORDER BY, GROUP BY and PARTITION BY.

use alloc::vec::Vec;
use alloc::{format, vec};

use super::state::Parser;
use crate::Value;
use crate::sql::ast::expr::{Expr, Leaf, SortTerm};
use crate::sql::ast::function::Function;
use crate::sql::error::SqlError;

/// The names of the default order, which is that of code points.
const PLAIN_ORDERS: [&str; 5] = ["binary", "c", "default", "posix", "ucs_basic"];

/// The names of Unicode's order, and the languages that use it unchanged.
const UNICODE_ORDERS: [&str; 8] = ["unicode", "und", "de", "en", "fr", "it", "nl", "pt"];

/// Parses what may stand first after `OVER (`.
pub(super) fn partition_and_order(
    parser: &mut Parser<'_>,
) -> Result<(Vec<Expr<Leaf>>, Vec<SortTerm>), SqlError> {
    let partition = if parser.take_word("PARTITION") {
        parser.expect_word("BY")?;
        terms(parser, "PARTITION BY")?
    } else {
        Vec::new()
    };
    let mut order = Vec::new();
    if parser.take_word("ORDER") {
        parser.expect_word("BY")?;
        order = order_terms(parser, false)?;
    }
    Ok((partition, order))
}

pub(super) fn terms(
    parser: &mut Parser<'_>,
    clause: &'static str,
) -> Result<Vec<Expr<Leaf>>, SqlError> {
    let mut terms = Vec::new();
    loop {
        terms.push(term(parser, clause, clause == "GROUP BY")?);
        parser.check_columns(terms.len())?;
        if !parser.take_symbol(",") {
            return Ok(terms);
        }
    }
}

/// Parses an expression to group, partition or sort by. Only some clauses accept the number of a
/// column.
fn term(
    parser: &mut Parser<'_>,
    clause: &'static str,
    may_be_number: bool,
) -> Result<Expr<Leaf>, SqlError> {
    let offset = parser.offset();
    let term = parser.expr()?;
    let is_number = |expr: &Expr<Leaf>| matches!(expr, Expr::Literal(_));
    if may_be_number && matches!(term, Expr::Literal(Value::Int(_))) {
        return Ok(term);
    }
    if is_number(&term) || matches!(&term, Expr::Negate(inner) if is_number(inner)) {
        return Err(SqlError::unsupported(
            format!("a constant in {clause}; write a column or an expression"),
            offset,
        ));
    }
    Ok(term)
}

/// Parses a text that consists of the terms of an ORDER BY.
pub(crate) fn parse_order(text: &str) -> Result<Vec<SortTerm>, SqlError> {
    Parser::new(text)?.all(|parser| order_terms(parser, false))
}

pub(super) fn order_terms(
    parser: &mut Parser<'_>,
    has_numbers: bool,
) -> Result<Vec<SortTerm>, SqlError> {
    let mut terms = Vec::new();
    loop {
        let offset = parser.offset();
        let expr = term(parser, "ORDER BY", has_numbers)?;
        let expr = if parser.take_word("COLLATE") { collated(parser, expr)? } else { expr };
        let is_downwards = !parser.take_word("ASC") && parser.take_word("DESC");
        let place = parser.offset();
        let mut nulls = None;
        if parser.take_word("NULLS") {
            let is_last = parser.take_word("LAST");
            if !is_last {
                parser.expect_word("FIRST")?;
            }
            // NULL is the least value, so it comes last in descending order.
            nulls = (is_last != is_downwards).then_some(place);
        }
        terms.push(SortTerm { expr, is_downwards, offset, nulls });
        parser.check_columns(terms.len())?;
        if !parser.take_symbol(",") {
            return Ok(terms);
        }
    }
}

/// Parses the name after `COLLATE`, and returns the expression that sorts as it says.
fn collated(parser: &mut Parser<'_>, expr: Expr<Leaf>) -> Result<Expr<Leaf>, SqlError> {
    let offset = parser.offset();
    let name = parser.identifier("the name of an order, such as unicode")?;
    let lower = name.to_ascii_lowercase();
    if PLAIN_ORDERS.contains(&&*lower) {
        return Ok(expr);
    }
    let language = lower.split(['-', '_']).next().unwrap_or_default();
    // After `-u-` or `@`, a name asks for other rules, such as those of a telephone book.
    let has_rules = lower.contains("-u-") || lower.contains('@');
    let construct = if has_rules || !UNICODE_ORDERS.contains(&language) {
        format!("COLLATE {name}; write COLLATE unicode")
    } else if matches!(expr, Expr::Literal(_)) {
        "COLLATE after the number of a column; write the column".into()
    } else {
        return Ok(Expr::Call(Function::Collate, vec![expr]));
    };
    Err(SqlError::unsupported(construct, offset))
}
