//! Keeps the SELECTs nested in another one. Each becomes a view of its own, which the outer SELECT
//! reads.

use alloc::string::{String, ToString as _};
use alloc::{format, vec};

use super::lexer::TokenKind;
use super::state::Parser;
use crate::sql::ast::expr::{Aggregation, Expr, Leaf, SUBQUERY};
use crate::sql::ast::select::{FromItem, HIDDEN, Select, SelectItem, SourceKind, Statement};
use crate::sql::error::{SqlError, SqlProblem};

/// The deepest nesting of SELECTs.
const MAX_DEPTH: usize = 8;

impl Parser<'_> {
    /// Returns true if a SELECT comes next.
    pub(super) fn is_select(&self) -> bool {
        self.is_word("SELECT")
            || self.is_word("WITH")
            || self.is_word("VALUES") && *self.peek_second() == TokenKind::Symbol("(")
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
        let reads = SourceKind::Inner(self.nested.add(qualifier.clone(), statement));
        FromItem { reads, qualifier, offset, is_helper: false }
    }

    /// Returns the source of a SELECT without FROM. It is a count, which always has one row.
    pub(super) fn one_row(&mut self, offset: usize) -> FromItem {
        let from = |reads| FromItem { reads, qualifier: HIDDEN.into(), offset, is_helper: false };
        let inner = self.nested.one_row.unwrap_or_else(|| {
            let expr = Expr::Leaf(Leaf::Aggregate(Aggregation::Count, None, offset));
            let items = vec![SelectItem::Column { expr, name: HIDDEN.into(), offset }];
            let count = Select::new(items, from(SourceKind::Nothing), offset);
            self.nested.add("(one row)".into(), Statement::new(vec![count]))
        });
        self.nested.one_row = Some(inner);
        from(SourceKind::Inner(inner))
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
    pub(super) fn without_window_fns(&mut self, select: Select) -> Select {
        if select.window_fns.is_empty() {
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
