//! Rewrites `EXCEPT` and `INTERSECT`, and the lists of names after `WITH t` and `AS t`.

use alloc::boxed::Box;
use alloc::string::{String, ToString as _};
use alloc::vec;
use alloc::vec::Vec;

use super::state::{Parser, binary};
use crate::Value;
use crate::sql::ast::expr::{Aggregation, Expr, Leaf, Operator, PathStep, QualifiedName};
use crate::sql::ast::select::{HIDDEN, Select, SelectItem, Statement};
use crate::sql::ast::window_fn::{WindowCall, WindowFrame, WindowFunction};
use crate::sql::error::{SqlError, SqlProblem};

impl Parser<'_> {
    /// Returns the distinct rows of `left` that `right` has too, or those that it does not have.
    ///
    /// The rows of both are grouped together, each with the number of its side. So NULL equals
    /// NULL, and a change of a row touches one group.
    #[inline(never)]
    pub(super) fn compared(
        &mut self,
        left: Vec<Select>,
        mut right: Select,
        is_in_both: bool,
    ) -> Select {
        let offset = right.offset;
        let side =
            |side| SelectItem::Column { expr: Expr::Literal(side), name: HIDDEN.into(), offset };
        let mut both = left;
        for select in &mut both {
            select.items.push(side(Value::Int(0)));
        }
        right.items.push(side(Value::Int(1)));
        both.push(right);
        let is = |aggregate, side| {
            let sides = Expr::Leaf(Leaf::Name(QualifiedName::of(vec![HIDDEN.into()], offset)));
            let found = Expr::Leaf(Leaf::Aggregate(aggregate, Some(Box::new(sides)), offset));
            binary(Operator::Equal, found, Expr::Literal(Value::Int(side)))
        };
        let having =
            binary(Operator::And, is(Aggregation::Min, 0), is(Aggregation::Max, is_in_both.into()));
        let mut groups = self.all_of(Statement::new(both), offset);
        groups.is_distinct = true;
        groups.having = Some(having);
        // Everywhere else, DISTINCT applies after HAVING.
        self.all_of(Statement::new(vec![groups]), offset)
    }

    /// Rewrites `EXCEPT ALL` and `INTERSECT ALL`, which count equal rows. `items` are the
    /// columns of the first SELECT. Each row gets its number among its equals, which makes it distinct.
    #[inline(never)]
    pub(super) fn compared_with_copies(
        &mut self,
        left: Vec<Select>,
        right: Select,
        is_in_both: bool,
        items: &[SelectItem],
    ) -> Result<Select, SqlError> {
        let offset = right.offset;
        let mut names = Vec::new();
        let mut columns = Vec::new();
        for item in items {
            let SelectItem::Column { name, .. } = item else {
                let construct = "EXCEPT ALL or INTERSECT ALL after `*` or parentheses; write the \
                                 columns, as in SELECT a, b FROM (…)";
                return Err(SqlError::unsupported(construct, offset));
            };
            let column = QualifiedName::of(vec![name.clone()], offset);
            let expr = self.copy(&Expr::Leaf(Leaf::Name(column.clone())))?;
            columns.push(SelectItem::Column { expr, name: name.clone(), offset });
            names.push(column);
        }
        let mut numbered = |selects| {
            let side = self.renamed(Statement::new(selects), &names, false)?;
            let mut all = self.all_of(side, offset);
            let number = self.nested.next_number();
            all.window_fns.push(WindowCall {
                number,
                function: WindowFunction::RowNumber,
                argument: None,
                partition: columns.iter().filter_map(SelectItem::expr).cloned().collect(),
                order: Vec::new(),
                frame: WindowFrame::ToEqual,
                offset,
            });
            let expr = Expr::Leaf(Leaf::Name(QualifiedName::of_over(number, offset)));
            all.items.push(SelectItem::Column { expr, name: "(copy)".into(), offset });
            Ok::<_, SqlError>(self.without_window_fns(all))
        };
        let left = numbered(left)?;
        let right = numbered(vec![right])?;
        Ok(Select { items: columns, ..self.compared(vec![left], right, is_in_both) })
    }

    /// Parses `(a, b)` if that comes next, and returns the names.
    pub(super) fn column_names(&mut self) -> Result<Vec<QualifiedName>, SqlError> {
        let mut names = Vec::new();
        let mut has_more = self.take_symbol("(");
        while has_more {
            let offset = self.offset();
            names.push(QualifiedName::of(vec![self.identifier("a column")?], offset));
            self.check_columns(names.len())?;
            has_more = self.take_symbol(",");
            if !has_more {
                self.expect_symbol(")", "`,` or `)`")?;
            }
        }
        Ok(names)
    }

    /// Returns a statement whose first columns have these names. `sees_them` is true if its own
    /// clauses may use the new names.
    #[inline(never)]
    pub(super) fn renamed(
        &mut self,
        mut statement: Statement,
        names: &[QualifiedName],
        sees_them: bool,
    ) -> Result<Statement, SqlError> {
        let Some(offset) = names.first().map(|name| name.offset) else { return Ok(statement) };
        let names: Vec<String> = names.iter().map(QualifiedName::to_string).collect();
        // An outer SELECT takes the memory of the rows once more, so it is the last resort.
        if !is_renamable(&statement, &names, sees_them) {
            let mut outer = self.all_of(statement, offset);
            outer.names = names;
            return Ok(Statement::new(vec![outer]));
        }
        let items = &mut statement.selects[0].items;
        if items.len() < names.len() {
            let problem = SqlProblem::Names { expected: items.len(), found: names.len() };
            return Err(SqlError { offset, problem });
        }
        for (item, new) in items.iter_mut().zip(names) {
            if let SelectItem::Column { name, .. } = item {
                *name = new;
            }
        }
        Ok(statement)
    }
}

/// Returns true if the items of a statement can get other names without a change to what the names
/// in it mean.
fn is_renamable(statement: &Statement, names: &[String], sees_them: bool) -> bool {
    let first = &statement.selects[0];
    let is_new = |word: &str| names.iter().any(|name| name.eq_ignore_ascii_case(word));
    let mut is_safe = first.window_fns.is_empty() || statement.order.is_empty();
    let mut see = |word: &str, is_order: bool| {
        let mut is_kept = false;
        for (item, new) in first.items.iter().zip(names) {
            let SelectItem::Column { expr, name, .. } = item else { continue };
            if name.eq_ignore_ascii_case(word) {
                let is_column = matches!(expr, Expr::Leaf(Leaf::Name(of))
                    if of.steps.last().is_some_and(|last| last.is_field(name)));
                is_kept = new.eq_ignore_ascii_case(word);
                is_safe &= is_kept || is_column && !is_order;
            }
        }
        is_safe &= is_kept || !is_order || sees_them || !is_new(word);
    };
    let order = statement.order.iter().map(|term| (&term.expr, true));
    for (expr, is_order) in first.exprs().map(|expr| (expr, false)).chain(order) {
        expr.for_each_node(&mut |node| {
            if let Expr::Leaf(Leaf::Name(name)) = node
                && let [PathStep::Field(word)] = name.steps.as_slice()
            {
                see(word, is_order);
            }
        });
    }
    is_safe && first.items.iter().all(|item| item.expr().is_some())
}
