//! The tree of a `SELECT`.

use alloc::string::String;
use alloc::vec::Vec;

use super::expr::{Expr, Leaf, QualifiedName, SortTerm};
use super::window_fn::WindowCall;
use crate::sql::error::{SqlError, SqlProblem};

/// The maximum number of columns of a view.
pub(crate) const MAX_COLUMNS: usize = 4_096;

/// The name of a column that the parser adds for its own use. `*` leaves it out.
pub(crate) const HIDDEN: &str = "(hidden)";

pub(crate) const fn too_many_columns(offset: usize) -> SqlError {
    SqlError { offset, problem: SqlProblem::TooMany { limit: MAX_COLUMNS, parts: "columns" } }
}

/// `SELECT … UNION ALL SELECT … ORDER BY … LIMIT … OFFSET …`.
#[derive(Debug, Clone)]
pub(crate) struct Statement {
    /// The SELECTs joined by UNION ALL, or a single one.
    pub(crate) selects: Vec<Select>,
    pub(crate) order: Vec<SortTerm>,
    pub(crate) limit: Option<u64>,
    /// The number of rows skipped by OFFSET.
    pub(crate) skipped: u64,
}

/// `SELECT items FROM source JOIN … WHERE … GROUP BY … HAVING … QUALIFY …`.
#[derive(Debug, Clone)]
pub(crate) struct Select {
    /// The position in the text.
    pub(crate) offset: usize,
    pub(crate) is_distinct: bool,
    pub(crate) items: Vec<SelectItem>,
    /// Other names for the first columns. Only a `SELECT *` without any other clause has them.
    pub(crate) names: Vec<String>,
    pub(crate) from: FromItem,
    pub(crate) joins: Vec<JoinClause>,
    pub(crate) filter: Option<Expr<Leaf>>,
    pub(crate) group: Vec<Expr<Leaf>>,
    pub(crate) having: Option<Expr<Leaf>>,
    pub(crate) qualify: Option<Qualify>,
    /// The window functions in its columns.
    pub(crate) window_fns: Vec<WindowCall>,
}

/// An entry of FROM or JOIN.
#[derive(Debug, Clone)]
pub(crate) struct FromItem {
    pub(crate) reads: SourceKind,
    /// The qualifier of its columns: the alias or the name of the view.
    pub(crate) qualifier: String,
    /// The position of the entry in the text.
    pub(crate) offset: usize,
    /// True if the parser added the entry to evaluate a subquery. It then matches each row at most
    /// once, and a name without a qualifier never refers to it.
    pub(crate) is_helper: bool,
}

#[derive(Debug, Clone)]
pub(crate) enum SourceKind {
    View(String),
    /// A SELECT nested in the text, by its index.
    Inner(usize),
    /// A source without rows and columns. A SELECT without FROM reads the count of its rows.
    Nothing,
}

#[derive(Debug, Clone)]
pub(crate) struct JoinClause {
    pub(crate) source: FromItem,
    /// True if rows of the left side that match nothing stay in the result.
    pub(crate) is_left: bool,
    /// The same for the right side.
    pub(crate) is_right: bool,
    pub(crate) on: JoinConstraint,
}

/// The condition for two rows to match.
#[derive(Debug, Clone)]
pub(crate) enum JoinConstraint {
    Condition(Expr<Leaf>),
    /// Rows match if they are equal in these columns. The result has each of them once.
    Using(Vec<QualifiedName>),
    /// Rows match if they are equal in all columns of the same name.
    Natural,
    /// All rows match.
    Every,
}

/// `QUALIFY ROW_NUMBER() OVER (PARTITION BY … ORDER BY …) <= limit`.
#[derive(Debug, Clone)]
pub(crate) struct Qualify {
    pub(crate) partition: Vec<Expr<Leaf>>,
    pub(crate) order: Vec<SortTerm>,
    pub(crate) limit: u64,
}

/// An entry of the list after `SELECT`.
#[derive(Debug, Clone)]
pub(crate) enum SelectItem {
    /// `*` or `view.*`, with its position.
    Everything(Option<String>, usize),
    Column {
        expr: Expr<Leaf>,
        /// The alias, or the expression as written if it has none.
        name: String,
        offset: usize,
    },
}

/// A SELECT of a text. It can read the SELECTs before it, by their indexes.
#[derive(Debug, Clone)]
pub(crate) struct InnerSelect {
    /// Its name in the text.
    pub(crate) name: String,
    pub(crate) statement: Statement,
}

impl Statement {
    pub(in crate::sql) const fn new(selects: Vec<Select>) -> Self {
        Self { selects, order: Vec::new(), limit: None, skipped: 0 }
    }
}

impl SelectItem {
    /// Returns the expression of a column, or `None` for `*`.
    pub(in crate::sql) const fn expr(&self) -> Option<&Expr<Leaf>> {
        match self {
            Self::Column { expr, .. } => Some(expr),
            Self::Everything(..) => None,
        }
    }
}

impl Select {
    pub(in crate::sql) const fn new(items: Vec<SelectItem>, from: FromItem, offset: usize) -> Self {
        Self {
            offset,
            is_distinct: false,
            items,
            names: Vec::new(),
            from,
            joins: Vec::new(),
            filter: None,
            group: Vec::new(),
            having: None,
            qualify: None,
            window_fns: Vec::new(),
        }
    }

    /// Returns true if each row of the result is a group.
    pub(crate) fn is_grouped(&self) -> bool {
        let has_aggregate = |item: &SelectItem| item.expr().is_some_and(Expr::has_aggregate);
        !self.group.is_empty() || self.having.is_some() || self.items.iter().any(has_aggregate)
    }

    /// Returns true if the SELECT groups rows, or has QUALIFY or a window function, so that it does
    /// more than filter rows.
    pub(crate) fn is_more(&self) -> bool {
        self.is_grouped() || self.qualify.is_some() || !self.window_fns.is_empty()
    }

    pub(crate) fn sources(&self) -> impl Iterator<Item = &FromItem> {
        core::iter::once(&self.from).chain(self.joins.iter().map(|join| &join.source))
    }

    /// Returns the expressions of all its clauses but QUALIFY, for changing.
    pub(in crate::sql) fn exprs_mut(&mut self) -> impl Iterator<Item = &mut Expr<Leaf>> {
        let mut all: Vec<_> = self.group.iter_mut().collect();
        for item in &mut self.items {
            if let SelectItem::Column { expr, .. } = item {
                all.push(expr);
            }
        }
        for join in &mut self.joins {
            if let JoinConstraint::Condition(on) = &mut join.on {
                all.push(on);
            }
        }
        all.extend(&mut self.filter);
        all.extend(&mut self.having);
        all.into_iter()
    }

    /// Returns the expressions of all its clauses.
    pub(crate) fn exprs(&self) -> impl Iterator<Item = &Expr<Leaf>> {
        let items = self.items.iter().filter_map(SelectItem::expr);
        let ons = self.joins.iter().filter_map(|join| match &join.on {
            JoinConstraint::Condition(on) => Some(on),
            JoinConstraint::Using(_) | JoinConstraint::Natural | JoinConstraint::Every => None,
        });
        let parts = self.qualify.iter().flat_map(|qualify| {
            qualify.partition.iter().chain(qualify.order.iter().map(|term| &term.expr))
        });
        let conditions = self.filter.iter().chain(&self.having).chain(&self.group);
        items.chain(ons).chain(conditions).chain(parts)
    }

    /// Returns the window function with this number.
    pub(crate) fn over(&self, number: usize) -> Option<&WindowCall> {
        self.window_fns.iter().find(|call| call.number == number)
    }
}
