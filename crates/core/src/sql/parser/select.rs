//! Parses the `SELECT` statements that define derived views.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use super::lexer::TokenKind;
use super::scope::NestedSelects;
use super::source::{alias, changed_view, values, view};
use super::state::Parser;
use super::terms::{order_terms, partition_and_order, terms};
use crate::Value;
use crate::sql::ast::expr::{Expr, Leaf, PathStep, SortTerm};
use crate::sql::ast::select::{
    FromItem, InnerSelect, JoinClause, JoinConstraint, Qualify, Select, SelectItem, SourceKind,
    Statement,
};
use crate::sql::error::{SqlError, SqlProblem};

/// The maximum number of SELECTs in a text that are kept as views of their own.
const MAX_NESTED: usize = 4_096;

/// The words that may follow the columns of a SELECT without FROM.
const AFTER_COLUMNS: [&str; 8] =
    ["WHERE", "GROUP", "HAVING", "UNION", "EXCEPT", "INTERSECT", "ORDER", "LIMIT"];

/// Parses a text that is a SELECT. Returns the SELECTs nested in it and, as the last one, the
/// whole.
pub(crate) fn parse_select(text: &str) -> Result<Vec<InnerSelect>, SqlError> {
    parse_select_over(text, Vec::new())
}

/// Parses a SELECT over views with these columns. Only they tell whether a name without a qualifier
/// in a subquery means a column of the outer SELECT.
pub(crate) fn parse_select_over(
    text: &str,
    views: Vec<(String, Vec<String>)>,
) -> Result<Vec<InnerSelect>, SqlError> {
    let mut parser = Parser::new(text)?;
    parser.nested = NestedSelects::allowed();
    parser.nested.views = views;
    let statement = parser.all(statement)?;
    if let Some(inner) = parser.nested.made.get(MAX_NESTED) {
        let problem = SqlProblem::TooMany { limit: MAX_NESTED, parts: "nested SELECTs" };
        return Err(SqlError { offset: inner.statement.selects[0].offset, problem });
    }
    if let Some(over) = parser.nested.window_fns.first() {
        let construct = "a window function outside of the columns; name it there, and use the name in \
                         an outer SELECT";
        return Err(SqlError::unsupported(construct, over.offset));
    }
    if let Some(unnesting) = parser.nested.unnestings.first() {
        return Err(unnesting.unnamed());
    }
    let mut all = parser.nested.made;
    all.push(InnerSelect { name: String::new(), statement });
    Ok(all)
}

/// Parses a SELECT with its WITH, UNION, ORDER BY and LIMIT.
pub(super) fn statement(parser: &mut Parser<'_>) -> Result<Statement, SqlError> {
    let named = parser.begin_select()?;
    if parser.take_word("WITH") {
        with(parser)?;
    }
    let statement = compound(parser)?;
    parser.end_select(named);
    Ok(parser.with_outer_having(statement))
}

/// Parses `name AS (SELECT …), …` after `WITH`.
fn with(parser: &mut Parser<'_>) -> Result<(), SqlError> {
    parser.refuse(&["RECURSIVE; a view cannot read itself"])?;
    loop {
        let name = parser.identifier("a name")?;
        let columns = parser.column_names()?;
        parser.expect_word("AS")?;
        parser.take_word("NOT");
        parser.take_word("MATERIALIZED");
        parser.expect_symbol("(", "`(`")?;
        let inner = statement(parser)?;
        parser.expect_symbol(")", "`)`")?;
        let inner = parser.renamed(inner, &columns, true)?;
        parser.name_select(name, inner);
        if !parser.take_symbol(",") {
            return Ok(());
        }
    }
}

fn compound(parser: &mut Parser<'_>) -> Result<Statement, SqlError> {
    let first = select(parser)?;
    let items = first.items.clone();
    let mut is_apart = !first.window_fns.is_empty() || (first.is_distinct && first.is_more());
    is_apart |= parser.is_word("INTERSECT");
    let mut selects = vec![intersection(parser, first)?];
    while parser.is_word("UNION") || parser.is_word("EXCEPT") {
        let offset = parser.offset();
        let is_union = parser.is_word("UNION");
        let is_all = set_operator(parser)?;
        if let Some(last) = selects.pop() {
            selects.push(parser.without_window_fns(last));
        }
        let next = select(parser)?;
        let next = intersection(parser, next)?;
        let next = parser.without_window_fns(next);
        is_apart = true;
        if !is_union {
            selects = vec![if is_all {
                parser.compared_with_copies(selects, next, false, &items)?
            } else {
                parser.compared(selects, next, false)
            }];
            continue;
        }
        selects.push(next);
        if !is_all {
            let all = Statement::new(core::mem::take(&mut selects));
            selects.push(Select { is_distinct: true, ..parser.all_of(all, offset) });
        }
    }
    let offset = parser.offset();
    let mut order = Vec::new();
    if parser.take_word("ORDER") {
        order = parser.without_subqueries("ORDER BY; name it as a column", |parser| {
            parser.expect_word("BY")?;
            order_terms(parser, true)
        })?;
    }
    if let ([Select { qualify: Some(first), .. }], false) = (selects.as_mut_slice(), is_apart)
        && first.order.is_empty()
    {
        // DISTINCT ON keeps the row that comes first in the result.
        first.order.clone_from(&order);
    }
    if is_apart {
        for term in &mut order {
            term.expr = by_number(&term.expr, &items);
        }
        let is_column = |term: &SortTerm| {
            matches!(term.expr, Expr::Leaf(Leaf::Name(_)) | Expr::Literal(_))
                && term.nulls.is_none()
        };
        if selects.len() > 1 && !order.iter().all(is_column) {
            let all = Statement::new(core::mem::take(&mut selects));
            selects.push(parser.all_of(all, offset));
        }
    }
    let (limit, skipped) = cut(parser)?;
    parser.refuse(&[
        "UNION; write the SELECT with ORDER BY or LIMIT before it in parentheses",
        "EXCEPT; write the SELECT with ORDER BY or LIMIT before it in parentheses",
        "INTERSECT; write the SELECT with ORDER BY or LIMIT before it in parentheses",
        "FOR; a view locks nothing, so leave it out",
    ])?;
    if !order.is_empty() || limit.is_some() || skipped > 0 {
        selects = selects.into_iter().map(|select| parser.without_window_fns(select)).collect();
    }
    Ok(Statement { selects, order, limit, skipped })
}

/// Parses the `INTERSECT`s after a SELECT. They bind more tightly than `UNION` and `EXCEPT`.
fn intersection(parser: &mut Parser<'_>, first: Select) -> Result<Select, SqlError> {
    let items = if parser.is_word("INTERSECT") { first.items.clone() } else { Vec::new() };
    let mut left = parser.without_copies(first);
    while parser.is_word("INTERSECT") {
        let is_all = set_operator(parser)?;
        let right = select(parser)?;
        let right = parser.without_copies(right);
        let first = vec![parser.without_window_fns(left)];
        let right = parser.without_window_fns(right);
        left = if is_all {
            parser.compared_with_copies(first, right, true, &items)?
        } else {
            parser.compared(first, right, true)
        };
    }
    Ok(left)
}

/// Parses `UNION`, `EXCEPT` or `INTERSECT`. Returns true if `ALL` follows.
fn set_operator(parser: &mut Parser<'_>) -> Result<bool, SqlError> {
    parser.advance();
    let is_all = !parser.take_word("DISTINCT") && parser.take_word("ALL");
    parser.refuse(&["BY; write the columns of all SELECTs in one order"])?;
    Ok(is_all)
}

/// Returns the number of the column that an expression refers to, or the expression itself. A name
/// refers to an alias first.
fn by_number(expr: &Expr<Leaf>, items: &[SelectItem]) -> Expr<Leaf> {
    let is_alias = |item: &SelectItem| match (item, expr) {
        (SelectItem::Column { name: alias, .. }, Expr::Leaf(Leaf::Name(name))) => {
            let steps = name.steps.as_slice();
            matches!(steps, [PathStep::Field(field)] if field.eq_ignore_ascii_case(alias))
        }
        _ => false,
    };
    if items.iter().any(is_alias) {
        return expr.clone();
    }
    let is_it =
        |item: &SelectItem| matches!(item, SelectItem::Column { expr: known, .. } if known == expr);
    let is_plain = items.iter().all(|item| matches!(item, SelectItem::Column { .. }));
    let place = items.iter().position(is_it).filter(|_| is_plain);
    let number = place.and_then(|place| i64::try_from(place + 1).ok());
    number.map_or_else(|| expr.clone(), |number| Expr::Literal(Value::Int(number)))
}

fn select(parser: &mut Parser<'_>) -> Result<Select, SqlError> {
    let offset = parser.offset();
    if parser.take_symbol("(") {
        let inner = statement(parser)?;
        parser.expect_symbol(")", "`)`")?;
        return Ok(parser.all_of(inner, offset));
    }
    if parser.take_word("VALUES") {
        let rows = values(parser)?;
        return Ok(parser.all_of(rows, offset));
    }
    let subqueries = parser.nested.subqueries.len();
    let window_fns = parser.nested.window_fns.len();
    let unnestings = parser.nested.unnestings.len();
    parser.expect_word("SELECT")?;
    let mut is_distinct = parser.take_word("DISTINCT");
    let mut qualified = None;
    if is_distinct && parser.take_word("ON") {
        parser.expect_symbol("(", "`(`")?;
        let partition = terms(parser, "DISTINCT ON")?;
        parser.expect_symbol(")", "`,` or `)`")?;
        is_distinct = false;
        qualified = Some(Qualify { partition, order: Vec::new(), limit: 1 });
    } else if !is_distinct {
        parser.take_word("ALL");
    }
    parser.refuse(&["TOP; write LIMIT after ORDER BY"])?;
    let mut items = Vec::new();
    loop {
        items.push(item(parser)?);
        parser.check_columns(items.len())?;
        if !parser.take_symbol(",") || parser.is_word("FROM") {
            break;
        }
    }
    let window_fns = parser.nested.window_fns.split_off(window_fns);
    let is_end = matches!(parser.peek(), TokenKind::End | TokenKind::Symbol(")" | ";"))
        || AFTER_COLUMNS.iter().any(|word| parser.is_word(word));
    let from = if is_end && items.iter().all(|item| item.expr().is_some()) {
        parser.one_row(offset)
    } else {
        parser.refuse(&["EXCEPT; after `*`, write the columns that are wanted"])?;
        parser.expect_word("FROM")?;
        source(parser)?
    };
    let joins = joins(parser)?;
    let filter = if parser.take_word("WHERE") { Some(parser.expr()?) } else { None };
    let group = if parser.take_word("GROUP") { group(parser, &items)? } else { Vec::new() };
    let having = if parser.take_word("HAVING") { Some(parser.expr()?) } else { None };
    parser.refuse(&["WINDOW; write the window after OVER"])?;
    let qualify = if qualified.is_none() && parser.take_word("QUALIFY") {
        Some(qualify(parser)?)
    } else {
        qualified
    };
    if let (Some(_), Some(over)) = (&qualify, window_fns.first()) {
        let construct =
            "a window function beside QUALIFY or DISTINCT ON; write that in an outer SELECT";
        return Err(SqlError::unsupported(construct, over.offset));
    }
    let mut select = Select {
        is_distinct,
        joins,
        filter,
        group,
        having,
        qualify,
        window_fns,
        ..Select::new(items, from, offset)
    };
    parser.join_elements(&mut select, unnestings)?;
    parser.join_subqueries(select, subqueries)
}

/// Parses the rest of GROUP BY. `ALL` stands for the columns without an aggregate.
fn group(parser: &mut Parser<'_>, items: &[SelectItem]) -> Result<Vec<Expr<Leaf>>, SqlError> {
    parser.expect_word("BY")?;
    if parser.is_symbol("(") && *parser.peek_second() == TokenKind::Symbol(")") {
        return Err(SqlError::unsupported("GROUP BY (); leave it out", parser.offset()));
    }
    let mut is_all = parser.is_word("ALL")
        && matches!(
            parser.peek_second(),
            TokenKind::Word(_) | TokenKind::End | TokenKind::Symbol(")" | ";")
        );
    let mut numbers = Vec::new();
    for (number, item) in (1..).zip(items) {
        // A column may be called `all`.
        is_all &=
            matches!(item, SelectItem::Column { name, .. } if !name.eq_ignore_ascii_case("ALL"));
        if item.expr().is_some_and(|expr| !expr.has_aggregate()) {
            numbers.push(Expr::Literal(Value::Int(number)));
        }
    }
    if is_all && !numbers.is_empty() {
        parser.advance();
        return Ok(numbers);
    }
    let terms = terms(parser, "GROUP BY")?;
    if parser.is_word("WITH") && parser.is_word_at(1, "ROLLUP") {
        parser.advance();
    }
    Ok(terms)
}

fn source(parser: &mut Parser<'_>) -> Result<FromItem, SqlError> {
    let offset = parser.offset();
    let (inner, name) = if parser.take_symbol("(") {
        if !parser.is_select() && !parser.is_symbol("(") {
            return Err(SqlError::unsupported("a join in parentheses; write it without", offset));
        }
        let inner = statement(parser)?;
        parser.expect_symbol(")", "`)`")?;
        (inner, alias(parser)?)
    } else {
        let elements = parser.elements(offset)?;
        let view = if elements.is_some() { "json_each".into() } else { view(parser)? };
        let qualifier =
            alias(parser)?.unwrap_or_else(|| changed_view(&view).unwrap_or(&view).into());
        let reads = match elements.or_else(|| parser.nested.named(&view)) {
            Some(inner) => SourceKind::Inner(inner),
            None => SourceKind::View(view),
        };
        let from = FromItem { reads, qualifier: qualifier.clone(), offset, is_helper: false };
        if !parser.is_symbol("(") {
            return Ok(from);
        }
        let all = Select::new(vec![SelectItem::Everything(None, offset)], from, offset);
        (Statement::new(vec![all]), Some(qualifier))
    };
    let columns = parser.column_names()?;
    let inner = parser.renamed(inner, &columns, false)?;
    Ok(parser.source_of(inner, name, offset))
}

fn joins(parser: &mut Parser<'_>) -> Result<Vec<JoinClause>, SqlError> {
    let mut joins = Vec::new();
    let mut has_comma = false;
    loop {
        if parser.take_symbol(",") {
            has_comma = true;
            joins.push(JoinClause {
                source: source(parser)?,
                is_left: false,
                is_right: false,
                on: JoinConstraint::Every,
            });
            continue;
        }
        let is_cross = parser.take_word("CROSS");
        let is_natural = !is_cross && parser.take_word("NATURAL");
        let offset = parser.offset();
        let side =
            ["LEFT", "RIGHT", "FULL"].into_iter().find(|it| !is_cross && parser.take_word(it));
        let is_left = matches!(side, Some("LEFT" | "FULL"));
        let is_right = matches!(side, Some("RIGHT" | "FULL"));
        if is_right && has_comma {
            // Databases disagree on which of the two comes first.
            let construct =
                "RIGHT or FULL JOIN after a comma; write CROSS JOIN, or this join first";
            return Err(SqlError::unsupported(construct, offset));
        }
        if side.is_some() {
            parser.take_word("OUTER");
        }
        if is_cross || side.is_some() || parser.take_word("INNER") || is_natural {
            parser.expect_word("JOIN")?;
        } else if !parser.take_word("JOIN") {
            return Ok(joins);
        }
        let source = source(parser)?;
        let is_elements =
            parser.nested.unnestings.last().is_some_and(|it| it.offset == source.offset);
        let on = if (is_cross || is_elements) && !parser.is_word("ON") && !parser.is_word("USING") {
            JoinConstraint::Every
        } else if is_natural {
            JoinConstraint::Natural
        } else if parser.take_word("USING") {
            if !parser.is_symbol("(") {
                return Err(parser.unexpected("`(`"));
            }
            JoinConstraint::Using(parser.column_names()?)
        } else {
            if !parser.take_word("ON") {
                return Err(parser.unexpected("ON or USING, or CROSS JOIN for all pairs"));
            }
            JoinConstraint::Condition(
                parser.without_subqueries("ON; write it in WHERE", Parser::expr)?,
            )
        };
        joins.push(JoinClause { source, is_left, is_right, on });
    }
}

fn item(parser: &mut Parser<'_>) -> Result<SelectItem, SqlError> {
    let offset = parser.offset();
    if parser.take_symbol("*") {
        return Ok(SelectItem::Everything(None, offset));
    }
    if let Some(view) = parser.take_all_of() {
        return Ok(SelectItem::Everything(Some(view), offset));
    }
    let expr = parser.expr()?;
    let written = parser.text[offset..parser.offset()].trim_end();
    let name = if let Some(name) = alias(parser)? {
        name
    } else if let Expr::Leaf(Leaf::Name(name)) = &expr
        && let Some(PathStep::Field(last)) = name.steps.last()
        && !name.is_of_subquery()
    {
        last.clone()
    } else {
        written.into()
    };
    Ok(SelectItem::Column { expr, name, offset })
}

fn qualify(parser: &mut Parser<'_>) -> Result<Qualify, SqlError> {
    let offset = parser.offset();
    let form = "QUALIFY by anything but ROW_NUMBER() OVER (…) <= number; write the window \
                function as a column, and the condition in an outer SELECT";
    if !parser.is_word("ROW_NUMBER") {
        return Err(SqlError::unsupported(form, offset));
    }
    parser.advance();
    parser.expect_symbol("(", "`(`")?;
    parser.expect_symbol(")", "`)`")?;
    parser.expect_word("OVER")?;
    parser.expect_symbol("(", "`(`")?;
    let (partition, order) = partition_and_order(parser)?;
    if order.is_empty() {
        return Err(parser.unexpected("ORDER BY"));
    }
    parser.refuse(&["ROWS", "RANGE", "GROUPS"])?;
    parser.expect_symbol(")", "`)`")?;
    let is_strict = parser.is_symbol("<");
    let is_equal = parser.is_symbol("=");
    if !is_strict && !is_equal && !parser.is_symbol("<=") {
        return Err(SqlError::unsupported(form, offset));
    }
    parser.advance();
    let number = whole(parser)?;
    if is_equal && number != 1 {
        return Err(SqlError::unsupported(form, offset));
    }
    Ok(Qualify { partition, order, limit: number.saturating_sub(is_strict.into()) })
}

/// Parses `LIMIT count OFFSET skipped` or one of its other forms. Returns the count and the number
/// of rows to skip.
fn cut(parser: &mut Parser<'_>) -> Result<(Option<u64>, u64), SqlError> {
    let mut limit = None;
    let mut skipped = 0;
    let is_skipped_first = parser.take_word("OFFSET");
    if is_skipped_first {
        skipped = rows(parser)?;
    }
    if parser.take_word("LIMIT") && !parser.take_word("ALL") {
        if parser.take_symbol("-") {
            // As in `SQLite`, a negative limit means no limit.
            whole(parser)?;
        } else {
            limit = Some(whole(parser)?);
        }
        if parser.take_symbol(",") {
            skipped = limit.unwrap_or(0);
            limit = Some(whole(parser)?);
        }
    }
    if !is_skipped_first && parser.take_word("OFFSET") {
        skipped = rows(parser)?;
    }
    if parser.take_word("FETCH") {
        let _ = parser.take_word("FIRST") || parser.take_word("NEXT");
        limit = Some(if parser.take_word("ROW") { 1 } else { rows(parser)? });
        if parser.is_word("WITH") && parser.is_word_at(1, "TIES") {
            parser.advance();
        }
        parser.expect_word("ONLY")?;
    }
    Ok((limit, skipped))
}

/// Parses a number of rows.
fn rows(parser: &mut Parser<'_>) -> Result<u64, SqlError> {
    let rows = whole(parser)?;
    let _ = parser.take_word("ROWS") || parser.take_word("ROW");
    Ok(rows)
}

pub(super) fn whole(parser: &mut Parser<'_>) -> Result<u64, SqlError> {
    let refused = parser.unexpected("a whole number");
    parser.number().and_then(|text| text.parse().ok()).ok_or(refused)
}
