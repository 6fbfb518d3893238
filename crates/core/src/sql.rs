//! The SQL subset in which views are written: scalar expressions and `SELECT`.
//!
//! [`syntax`] turns text into a [`tree`] whose leaves are names. The caller binds those names to
//! columns, and [`evaluation`] computes the result. Both know the tree, and neither knows the other.
//! A construct outside the subset is refused with its name and its position in the text.

mod error;
mod evaluation;
mod syntax;
mod tree;

pub use error::{SqlError, SqlProblem};
pub use evaluation::error::EvaluateError;
pub(crate) use evaluation::error::fits;
pub(crate) use evaluation::expr::Scope;
pub(crate) use evaluation::operator::binary;
pub(crate) use evaluation::step::StepTime;
pub(crate) use syntax::expression::parse_expr;
pub use syntax::rollup::{Rollup, RollupColumn, RollupKind};
pub(crate) use syntax::select::{parse_select, parse_select_over};
pub(crate) use syntax::source::changed_view;
pub(crate) use syntax::terms::parse_order;
pub(crate) use syntax::writing::bind_parameter;
pub use syntax::writing::{quote_name, sql_enclosed, sql_literal, sql_name};
pub(crate) use tree::aggregate::{Choice, ListAggregate, ListForm, Percentile, Spread};
pub(crate) use tree::expr::{Aggregation, Expr, Leaf, Name, Operator, PathStep, SortTerm};
pub(crate) use tree::function::{CastType, Function};
pub(crate) use tree::json::JsonFunction;
pub(crate) use tree::nesting::{Nesting, OF_EACH, VALUE_AS_JSON};
pub(crate) use tree::over::{Frame, OverCall, OverFunction, first_over};
pub(crate) use tree::select::{
    FromItem, HIDDEN, Inner, JoinConstraint, MAX_COLUMNS, Reads, Select, SelectItem, Statement,
    too_many_columns,
};
pub(crate) use tree::zone::ZoneStep;

#[cfg(test)]
mod tests;
