//! Takes apart a `SELECT` that only groups the rows of one view.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::lexer::{TokenKind, tokens};
use super::select::parse_select;
use super::state::Parser;
use crate::sql::ast::expr::{Aggregation, Expr, Leaf};
use crate::sql::ast::select::{InnerSelect, SelectItem, SourceKind};

/// The parts of `SELECT … FROM view WHERE … GROUP BY …`, with which its aggregates can be computed for other groups.
///
/// ```
/// use everview_core::{Rollup, RollupKind};
///
/// let sql = "SELECT region, SUM(cents) AS revenue FROM orders WHERE is_paid GROUP BY region";
/// let rollup = Rollup::of(sql).unwrap();
/// assert_eq!((&*rollup.view, rollup.filter.as_deref()), ("orders", Some("is_paid")));
/// assert_eq!(rollup.column("revenue").unwrap().kind, RollupKind::Sum("cents".into()));
/// assert_eq!(Rollup::of(&format!("{sql} LIMIT 3")), None);
/// ```
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Rollup {
    /// The view that it reads.
    pub view: String,
    /// The name that qualifies that view's columns.
    pub alias: String,
    /// The condition after `WHERE`.
    pub filter: Option<String>,
    /// The columns of the result.
    pub columns: Vec<RollupColumn>,
}

/// A column of a [`Rollup`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct RollupColumn {
    /// Its name.
    pub name: String,
    /// Its expression.
    pub sql: String,
    /// The kind of that expression.
    pub kind: RollupKind,
}

/// The kind of a [`RollupColumn`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum RollupKind {
    /// It has no aggregate.
    Group,
    /// It is the sum of this expression. `COUNT(*)` is the sum of `1`.
    Sum(String),
    /// It has other aggregates, such as an average.
    Other,
}

impl Rollup {
    /// Returns the parts of a `SELECT`, unless it does not group, reads more than one view, or leaves groups out.
    pub fn of(sql: &str) -> Option<Self> {
        let [InnerSelect { statement, .. }] = &*parse_select(sql).ok()? else { return None };
        let [select] = &*statement.selects else { return None };
        let SourceKind::View(view) = &select.from.reads else { return None };
        let has_all_groups = statement.limit.is_none()
            && statement.skipped == 0
            && select.having.is_none()
            && select.qualify.is_none()
            && !select.is_distinct;
        let tokens = tokens(sql).ok()?;
        let word = |wanted: &str, after: usize| {
            tokens.iter().find(|it| {
                after <= it.offset
                    && matches!(&it.kind, TokenKind::Word(word) if word.eq_ignore_ascii_case(wanted))
            })
        };
        // With `hop`, a row counts in several groups.
        let is_plain =
            select.joins.is_empty() && select.window_fns.is_empty() && word("hop", 0).is_none();
        if !select.is_grouped() || !has_all_groups || !is_plain {
            return None;
        }
        let filter = match select.filter {
            Some(_) => Some(expression(&sql[word("WHERE", select.from.offset)?.offset + 5..])?.1),
            None => None,
        };
        let columns = select.items.iter().map(|item| column(sql, item)).collect::<Option<_>>()?;
        Some(Self { view: view.clone(), alias: select.from.qualifier.clone(), filter, columns })
    }

    /// Returns the names of the columns in any `SELECT` whose sum over groups means nothing, such as averages, maxima,
    /// distinct counts and ratios of sums.
    pub fn columns_without_sum(sql: &str) -> Vec<String> {
        let all = parse_select(sql).unwrap_or_default();
        let items = all.iter().flat_map(|it| &it.statement.selects).flat_map(|it| &it.items);
        let has_no_sum = |item: &SelectItem| {
            let SelectItem::Column { name, offset, .. } = item else { return None };
            let (expr, text) = expression(sql.get(*offset..)?)?;
            let mut are_sums = Vec::new();
            let _ = expr.try_map(&mut |node| {
                if let Expr::Leaf(Leaf::Aggregate(kind, ..)) = node {
                    are_sums.push(matches!(kind, Aggregation::Count | Aggregation::Sum));
                }
                Ok::<_, crate::SqlError>(matches!(node, Expr::Leaf(_)).then(|| node.clone()))
            });
            (are_sums.contains(&false) || 1 < are_sums.len() && text.contains('/'))
                .then(|| name.clone())
        };
        items.filter_map(has_no_sum).collect()
    }

    /// Returns the column with a name, in any case.
    pub fn column(&self, name: &str) -> Option<&RollupColumn> {
        self.columns.iter().find(|column| column.name.eq_ignore_ascii_case(name))
    }

    /// Turns a condition on the result into one on the rows that are read.
    ///
    /// # Errors
    ///
    /// Returns a column with an aggregate, if the condition names one.
    pub fn condition(&self, condition: &str) -> Result<String, &RollupColumn> {
        let mut turned = String::from(condition);
        for pair in tokens(condition).unwrap_or_default().windows(2).rev() {
            if let TokenKind::Word(name) | TokenKind::Quoted(name) = &pair[0].kind
                && !matches!(pair[1].kind, TokenKind::Symbol("(" | "."))
                && let Some(column) = self.column(name)
            {
                if column.kind != RollupKind::Group {
                    return Err(column);
                } else if column.sql != *name {
                    turned.replace_range(
                        pair[0].offset..pair[1].offset,
                        &format!("({}) ", column.sql),
                    );
                }
            }
        }
        Ok(turned)
    }
}

/// Returns the expression with which a text begins, and its text.
fn expression(text: &str) -> Option<(Expr<Leaf>, String)> {
    let mut parser = Parser::new(text).ok()?;
    let expr = parser.expr().ok()?;
    let written = text[..parser.offset()].trim();
    // A comment at its end must not take in what follows.
    Some((expr, format!("{written}{}", if written.contains("--") { "\n" } else { "" })))
}

fn column(sql: &str, item: &SelectItem) -> Option<RollupColumn> {
    let SelectItem::Column { name, offset, .. } = item else { return None };
    let (expr, sql) = expression(sql.get(*offset..)?)?;
    let kind = match &expr {
        Expr::Leaf(Leaf::Aggregate(Aggregation::Count, None, _)) => RollupKind::Sum("1".into()),
        Expr::Leaf(Leaf::Aggregate(Aggregation::Sum, Some(argument), _)) => {
            // With `FILTER`, the argument is not the one that is written.
            let written = sql.split_once('(').and_then(|(_, rest)| expression(rest));
            let written = written.filter(|(written, _)| written == &**argument);
            written.map_or(RollupKind::Other, |(_, text)| RollupKind::Sum(text))
        }
        _ if expr.has_aggregate() => RollupKind::Other,
        _ => RollupKind::Group,
    };
    Some(RollupColumn { name: name.clone(), sql, kind })
}
