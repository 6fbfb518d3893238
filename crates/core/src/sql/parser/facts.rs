//! Says what a `SELECT` reads and computes, without the views that it is about.

use alloc::vec::Vec;

use super::select::parse_select;
use crate::sql::ast::expr::{Aggregation, Expr, Leaf, Operator, PathStep};
use crate::sql::ast::select::{InnerSelect, Select, SelectItem, SourceKind};

/// A parsed `SELECT`.
///
/// ```
/// use everview_core::SelectFacts;
///
/// let facts = SelectFacts::of("SELECT city, SUM(cents) AS revenue FROM orders GROUP BY city -- no limit");
/// assert_eq!(facts.views().collect::<Vec<_>>(), ["orders"]);
/// assert!(facts.is_sum("revenue") && !facts.is_computed("city") && !facts.has_limit());
/// ```
#[derive(Debug, Clone)]
pub struct SelectFacts(Vec<InnerSelect>);

impl SelectFacts {
    /// Parses a text. An invalid one reads nothing, and has no columns.
    pub fn of(sql: &str) -> Self {
        Self(parse_select(sql).unwrap_or_default())
    }

    /// Returns the views that it names, also in nested SELECTs.
    pub fn views(&self) -> impl Iterator<Item = &str> {
        self.selects().flat_map(Select::sources).filter_map(|source| match &source.reads {
            SourceKind::View(view) => Some(view.as_str()),
            SourceKind::Inner(_) | SourceKind::Nothing => None,
        })
    }

    /// Returns true if it or a nested SELECT has a `LIMIT`.
    pub fn has_limit(&self) -> bool {
        self.0.iter().any(|select| select.statement.limit.is_some())
    }

    /// Returns true if a column is anything else than the column of that name in a view.
    pub fn is_computed(&self, column: &str) -> bool {
        self.expression(column).is_some()
    }

    /// Returns true if a column is made of sums and counts, so that its sum over groups means something.
    pub fn is_sum(&self, column: &str) -> bool {
        let Some(expr) = self.expression(column).filter(|it| it.has_aggregate()) else {
            return false;
        };
        let mut is_sum = true;
        expr.for_each_node(&mut |node| {
            is_sum &= match node {
                Expr::Leaf(Leaf::Aggregate(kind, ..)) => {
                    matches!(kind, Aggregation::Count | Aggregation::Sum)
                }
                Expr::Binary(operator, ..) => *operator != Operator::Divide,
                _ => true,
            };
        });
        is_sum
    }

    /// Returns all SELECTs, the outermost first.
    fn selects(&self) -> impl Iterator<Item = &Select> {
        self.0.iter().rev().flat_map(|select| &select.statement.selects)
    }

    /// Returns the outermost expression that computes a column.
    fn expression(&self, column: &str) -> Option<&Expr<Leaf>> {
        let is_passed_on = |expr: &Expr<Leaf>| {
            matches!(expr, Expr::Leaf(Leaf::Name(name))
                if matches!(name.steps.last(), Some(PathStep::Field(it)) if it.eq_ignore_ascii_case(column)))
        };
        self.selects().flat_map(|select| &select.items).find_map(|item| match item {
            SelectItem::Column { expr, name, .. } if name.eq_ignore_ascii_case(column) => {
                Some(expr).filter(|expr| !is_passed_on(expr))
            }
            _ => None,
        })
    }
}
