//! The nested SELECTs and the names that the parser has met so far.

use alloc::string::String;
use alloc::vec::Vec;

use crate::sql::ast::expr::{Expr, Leaf};
use crate::sql::ast::select::{InnerSelect, Statement};
use crate::sql::ast::window_fn::WindowCall;

/// The state of nested SELECTs while a text is parsed.
#[derive(Debug, Default)]
pub(super) struct NestedSelects {
    /// False if the text is a lone expression, in which no SELECT may stand.
    pub(super) is_allowed: bool,
    pub(super) depth: usize,
    /// The nested SELECTs parsed so far.
    pub(super) made: Vec<InnerSelect>,
    /// The names from WITH that are visible here, with their indexes in `made`.
    pub(super) named: Vec<(String, usize)>,
    /// The SELECTs within expressions that are not joined yet.
    pub(super) subqueries: Vec<Subquery>,
    /// The window functions in the columns of the SELECT that is parsed.
    pub(super) window_fns: Vec<WindowCall>,
    /// The index in `made` of the one row that SELECTs without FROM read.
    pub(super) one_row: Option<usize>,
    /// The views that the text reads with their columns, as far as they are known.
    pub(super) views: Vec<(String, Vec<String>)>,
    /// The calls of `json_each` whose views are not known yet.
    pub(super) unnestings: Vec<JsonEachCall>,
    /// The number of names that the parser made.
    count: usize,
}

impl NestedSelects {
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

    pub(super) fn add(&mut self, name: String, statement: Statement) -> usize {
        self.made.push(InnerSelect { name, statement });
        self.made.len() - 1
    }
}

/// A call of `json_each`.
#[derive(Debug)]
pub(super) struct JsonEachCall {
    pub(super) list: Expr<Leaf>,
    /// The index of the SELECT with the numbered rows. That of the elements comes next.
    pub(super) numbered: usize,
    pub(super) offset: usize,
    /// True if its own SELECT has the condition for it.
    pub(super) is_joined: bool,
}

/// A subquery that was parsed but not yet joined.
#[derive(Debug)]
pub(super) struct Subquery {
    /// The kind of the subquery.
    pub(super) kind: SubqueryKind,
    pub(super) statement: Statement,
    /// The name of the view that holds its result.
    pub(super) name: String,
    pub(super) offset: usize,
}

#[derive(Debug)]
pub(super) enum SubqueryKind {
    Exists,
    /// `IN`, with the expression on its left.
    Holds(Expr<Leaf>),
    Value,
}
