//! Finds the names in a subquery that mean columns of a SELECT around it (outer names).

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use super::scope::NestedSelects;
use crate::sql::ast::expr::{Expr, Leaf, PathStep, QualifiedName, SortTerm};
use crate::sql::ast::select::{
    FromItem, JoinConstraint, Select, SelectItem, SourceKind, Statement,
};
use crate::sql::error::SqlError;

/// The maximum number of outer names of a subquery. Further ones are refused as unknown columns.
const MAX_OUTER: usize = 256;

/// The form that replaces a LIMIT for each outer row.
pub(super) const FIRST_OF_EACH: &str =
    "QUALIFY ROW_NUMBER() OVER (PARTITION BY … ORDER BY …) <= n for the first rows of each";

impl NestedSelects {
    /// Returns the names in a SELECT and its order that are no columns of its sources or its result.
    pub(super) fn foreign_names(&self, select: &Select, order: &[SortTerm]) -> Vec<QualifiedName> {
        let mut foreign = Vec::new();
        let mut add = |expr: &Expr<Leaf>, may_be_alias: bool| {
            see_names(expr, &mut |name| {
                let is_alias = |item| plain(name).is_some_and(|name| is_named(item, name));
                let is_known = may_be_alias && select.items.iter().any(is_alias)
                    || foreign.contains(name)
                    || self.is_own(select, name);
                if !is_known && foreign.len() < MAX_OUTER {
                    foreign.push(name.clone());
                }
            });
        };
        let ons = select.joins.iter().filter_map(|join| match &join.on {
            JoinConstraint::Condition(on) => Some(on),
            _ => None,
        });
        for expr in
            select.items.iter().filter_map(SelectItem::expr).chain(ons).chain(&select.filter)
        {
            add(expr, false);
        }
        for expr in select.exprs().chain(order.iter().map(|term| &term.expr)) {
            add(expr, true);
        }
        foreign
    }

    /// Returns the outer names of a subquery that stands in `around`. A name that can be no column
    /// of an outer SELECT is left for the subquery to refuse.
    pub(super) fn outer_names(
        &self,
        select: &Select,
        order: &[SortTerm],
        around: &Select,
    ) -> Vec<QualifiedName> {
        let is_known = |name: &str| {
            let mut columns = self.views.iter().flat_map(|(_, columns)| columns);
            columns.any(|column| column.eq_ignore_ascii_case(name))
        };
        let mut names = self.foreign_names(select, order);
        names.retain(|name| {
            self.is_own(around, name) || self.depth > 1 && plain(name).is_none_or(is_known)
        });
        names
    }

    /// Returns an error if a subquery of `around` reads a SELECT with a LIMIT for each outer row.
    pub(super) fn refuse_limit_for_each(
        &self,
        subquery: &Statement,
        around: &Select,
    ) -> Result<(), SqlError> {
        let sources = subquery.selects.iter().flat_map(Select::sources);
        let limited = sources.filter_map(|source| match source.reads {
            SourceKind::Inner(inner) => {
                Some(&self.made[inner].statement).filter(|it| it.limit.is_some())
            }
            _ => None,
        });
        let selects = limited.flat_map(|statement| &statement.selects);
        let mut names = selects.flat_map(|select| self.foreign_names(select, &[]));
        let outer = names.find(|name| name.qualifier().is_some() && self.is_own(around, name));
        outer.map_or(Ok(()), |name| {
            let construct = alloc::format!(
                "the outer column `{name}` in a SELECT in FROM; move the condition out of it, and \
                 write {FIRST_OF_EACH}"
            );
            Err(SqlError::unsupported(construct, name.offset))
        })
    }

    /// Returns true if a name means a column of a source of this SELECT.
    pub(super) fn is_own(&self, select: &Select, name: &QualifiedName) -> bool {
        let mut sources = select.sources();
        match (plain(name), name.qualifier()) {
            (Some(name), _) => sources.any(|source| !source.is_helper && self.has(source, name)),
            (_, Some(view)) if name.over().is_none() => {
                sources.any(|source| source.qualifier.eq_ignore_ascii_case(view))
            }
            _ => true,
        }
    }

    /// Returns true if a source has a column, or if its columns are not known.
    fn has(&self, source: &FromItem, name: &str) -> bool {
        let is_it = |column: &String| column.eq_ignore_ascii_case(name);
        // Each source comes with the number of its first columns that have got other names.
        let mut waiting = vec![(source, 0)];
        let mut is_seen = vec![false; self.made.len()];
        while let Some((source, renamed)) = waiting.pop() {
            let select = match &source.reads {
                SourceKind::View(view) => {
                    let known = self.views.iter().find(|(known, _)| known == view);
                    if known.is_none_or(|(_, columns)| columns.iter().skip(renamed).any(is_it)) {
                        return true;
                    }
                    continue;
                }
                SourceKind::Inner(inner) if !is_seen[*inner] => {
                    is_seen[*inner] = renamed == 0;
                    &self.made[*inner].statement.selects[0]
                }
                SourceKind::Inner(_) | SourceKind::Nothing => continue,
            };
            if select.names.iter().skip(renamed).any(is_it) {
                return true;
            }
            let renamed = renamed.max(select.names.len());
            let is_single = select.joins.is_empty() && select.items.len() == 1;
            for (place, item) in select.items.iter().enumerate() {
                if let SelectItem::Everything(of, _) = item {
                    let sources = select.sources().filter(|source| match of {
                        Some(of) => source.qualifier.eq_ignore_ascii_case(of),
                        None => !source.is_helper,
                    });
                    waiting.extend(sources.map(|it| (it, if is_single { renamed } else { 0 })));
                } else if is_named(item, name)
                    && (place >= renamed || select.items.iter().any(|it| it.expr().is_none()))
                {
                    return true;
                }
            }
        }
        false
    }
}

/// Returns a name of one part as a text.
pub(super) fn plain(name: &QualifiedName) -> Option<&str> {
    match name.steps.as_slice() {
        [PathStep::Field(field)] => Some(field),
        _ => None,
    }
}

pub(super) fn is_named(item: &SelectItem, wanted: &str) -> bool {
    matches!(item, SelectItem::Column { name, .. } if name.eq_ignore_ascii_case(wanted))
}

/// Calls `see` with each name, also with those in the arguments of aggregates.
pub(super) fn see_names(expr: &Expr<Leaf>, see: &mut dyn FnMut(&QualifiedName)) {
    expr.for_each_node(&mut |node| {
        if let Expr::Leaf(Leaf::Name(name)) = node {
            see(name);
        }
    });
}

/// Returns true if an expression has a name that passes a test.
pub(super) fn has_name(expr: &Expr<Leaf>, test: &dyn Fn(&QualifiedName) -> bool) -> bool {
    let mut found = false;
    see_names(expr, &mut |name| found = found || test(name));
    found
}
