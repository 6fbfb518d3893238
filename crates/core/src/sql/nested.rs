//! Keeps the SELECTs nested in another one. Each becomes a view of its own, which the outer SELECT
//! reads.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec;
use alloc::vec::Vec;

use super::expr::{Expr, Leaf, SUBQUERY};
use super::over::OverCall;
use super::parser::Parser;
use super::select::{FromItem, Inner, Reads, Select, SelectItem, Statement};
use super::subquery::Subquery;
use super::{SqlError, SqlProblem};

/// The deepest nesting of SELECTs.
const MAX_DEPTH: usize = 8;

/// The state of nested SELECTs while a text is parsed.
#[derive(Debug, Default)]
pub(super) struct Nested {
    /// False if the text is a lone expression, in which no SELECT may stand.
    is_allowed: bool,
    depth: usize,
    /// The nested SELECTs parsed so far.
    pub(super) made: Vec<Inner>,
    /// The names from WITH that are visible here, with their indexes in `made`.
    named: Vec<(String, usize)>,
    /// The SELECTs within expressions that are not joined yet.
    pub(super) subqueries: Vec<Subquery>,
    /// The window functions in the columns of the SELECT that is parsed.
    pub(super) overs: Vec<OverCall>,
    /// The number of names that the parser made.
    count: usize,
}

impl Nested {
    pub(super) fn allowed() -> Self {
        Self { is_allowed: true, ..Self::default() }
    }

    /// Returns false if the text is a lone expression.
    pub(super) const fn is_allowed(&self) -> bool {
        self.is_allowed
    }

    /// Returns a number for a new name.
    pub(super) const fn next_number(&mut self) -> usize {
        self.count += 1;
        self.count
    }

    /// Returns the index of the SELECT to which WITH gave this name.
    pub(super) fn named(&self, name: &str) -> Option<usize> {
        let is_it = |(known, _): &&(String, usize)| known.eq_ignore_ascii_case(name);
        self.named.iter().rev().find(is_it).map(|(_, inner)| *inner)
    }

    fn add(&mut self, name: String, statement: Statement) -> usize {
        self.made.push(Inner { name, statement });
        self.made.len() - 1
    }
}

impl Statement {
    pub(super) const fn new(selects: Vec<Select>) -> Self {
        Self { selects, order: Vec::new(), limit: None, skipped: 0 }
    }
}

impl SelectItem {
    /// Returns the expression of a column, or `None` for `*`.
    pub(super) const fn expr(&self) -> Option<&Expr<Leaf>> {
        match self {
            Self::Column { expr, .. } => Some(expr),
            Self::Everything(..) => None,
        }
    }
}

impl Select {
    pub(super) const fn new(items: Vec<SelectItem>, from: FromItem, offset: usize) -> Self {
        Self {
            offset,
            is_distinct: false,
            items,
            from,
            joins: Vec::new(),
            filter: None,
            group: Vec::new(),
            having: None,
            qualify: None,
            overs: Vec::new(),
        }
    }

    /// Returns true if each row of the result is a group.
    pub(crate) fn is_grouped(&self) -> bool {
        let has_aggregate = |item: &SelectItem| item.expr().is_some_and(Expr::has_aggregate);
        !self.group.is_empty() || self.having.is_some() || self.items.iter().any(has_aggregate)
    }

    /// Returns true if the SELECT groups rows, or has QUALIFY or a window function, so that it does
    /// more than filter rows.
    pub(super) fn is_more(&self) -> bool {
        self.is_grouped() || self.qualify.is_some() || !self.overs.is_empty()
    }
}

impl Expr<Leaf> {
    pub(crate) fn has_aggregate(&self) -> bool {
        let mut found = false;
        self.for_each_leaf(&mut |leaf| found |= matches!(leaf, Leaf::Aggregate(..)));
        found
    }
}

impl Parser<'_> {
    /// Returns true if a SELECT comes next.
    pub(super) fn is_select(&self) -> bool {
        self.is_word("SELECT") || self.is_word("WITH")
    }

    /// Enters a SELECT. Returns the value that [`Parser::end_select`] takes.
    pub(super) fn begin_select(&mut self) -> Result<usize, SqlError> {
        if !self.nested.is_allowed {
            let construct = "a SELECT here; write it in the `sql` of a view";
            return Err(SqlError::unsupported(construct, self.offset()));
        }
        if self.nested.depth == MAX_DEPTH {
            let problem = SqlProblem::TooDeep { limit: MAX_DEPTH };
            return Err(SqlError { offset: self.offset(), problem });
        }
        self.nested.depth += 1;
        Ok(self.nested.named.len())
    }

    pub(super) fn end_select(&mut self, named: usize) {
        self.nested.depth -= 1;
        self.nested.named.truncate(named);
    }

    /// Makes a SELECT visible under a name from WITH.
    pub(super) fn name_select(&mut self, name: String, statement: Statement) {
        let inner = self.nested.add(name.clone(), statement);
        self.nested.named.push((name, inner));
    }

    /// Returns a new name for a SELECT without one.
    pub(super) fn new_name(&mut self) -> String {
        format!("{SUBQUERY} {})", self.nested.next_number())
    }

    /// Adds a nested SELECT and returns the FROM entry that reads it.
    pub(super) fn source_of(
        &mut self,
        statement: Statement,
        name: Option<String>,
        offset: usize,
    ) -> FromItem {
        let qualifier = name.unwrap_or_else(|| self.new_name());
        let reads = Reads::Inner(self.nested.add(qualifier.clone(), statement));
        FromItem { reads, qualifier, offset, is_helper: false }
    }

    /// Returns `SELECT * FROM (statement)`.
    pub(super) fn all_of(&mut self, statement: Statement, offset: usize) -> Select {
        let from = self.source_of(statement, None, offset);
        Select::new(vec![SelectItem::Everything(None, offset)], from, offset)
    }

    /// Moves the DISTINCT of a SELECT with groups or QUALIFY into an outer SELECT, because it
    /// applies to their result.
    pub(super) fn without_copies(&mut self, select: Select) -> Select {
        if !select.is_distinct || !select.is_more() {
            return select;
        }
        let offset = select.offset;
        let all = Statement::new(vec![Select { is_distinct: false, ..select }]);
        Select { is_distinct: true, ..self.all_of(all, offset) }
    }

    /// Moves a SELECT with window functions into an outer SELECT, which can sort and combine their
    /// values.
    pub(super) fn without_overs(&mut self, select: Select) -> Select {
        if select.overs.is_empty() {
            return select;
        }
        let offset = select.offset;
        self.all_of(Statement::new(vec![select]), offset)
    }

    /// Parses a part of the text in which no SELECT may stand.
    pub(super) fn without_subqueries<T>(
        &mut self,
        place: &str,
        parse: impl FnOnce(&mut Self) -> Result<T, SqlError>,
    ) -> Result<T, SqlError> {
        let before = self.nested.subqueries.len();
        let parsed = parse(self)?;
        match self.nested.subqueries.get(before) {
            Some(subquery) => {
                let construct = "a SELECT in ".to_string() + place;
                Err(SqlError::unsupported(construct, subquery.offset))
            }
            None => Ok(parsed),
        }
    }
}
