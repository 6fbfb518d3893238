//! The SQL subset in which views are written: scalar expressions and `SELECT`.
//!
//! [`syntax`] turns text into a [`tree`] whose leaves are names. The caller binds those names to
//! columns, and [`evaluation`] computes the result. Both know the tree, and neither knows the other.
//! A construct outside the subset is refused with its name and its position in the text.

mod ast;
mod error;
mod eval;
mod parser;

pub(crate) use ast::aggregate::{
    ListAggregate, ListForm, Percentile, PercentileChoice, VarianceKind,
};
pub(crate) use ast::expr::{Aggregation, Expr, Leaf, Operator, PathStep, QualifiedName, SortTerm};
pub(crate) use ast::function::{CastType, Function};
pub(crate) use ast::json::JsonFunction;
pub(crate) use ast::nesting::{JsonNesting, OF_EACH, VALUE_AS_JSON};
pub(crate) use ast::select::{
    FromItem, HIDDEN, InnerSelect, JoinConstraint, MAX_COLUMNS, Select, SelectItem, SourceKind,
    Statement, too_many_columns,
};
pub(crate) use ast::window_fn::{WindowCall, WindowFrame, WindowFunction, first_window_fn};
pub(crate) use ast::zone::ZoneStep;
pub use error::{SqlError, SqlProblem};
pub use eval::error::EvaluateError;
pub(crate) use eval::error::fits;
pub(crate) use eval::expr::EvalScope;
pub(crate) use eval::operator::binary;
pub(crate) use eval::time_step::StepTime;
pub(crate) use parser::expression::parse_expr;
pub(crate) use parser::quoting::bind_parameter;
pub use parser::quoting::{quote_name, sql_enclosed, sql_literal, sql_name};
pub use parser::rollup::{Rollup, RollupColumn, RollupKind};
pub(crate) use parser::select::{parse_select, parse_select_over};
pub(crate) use parser::source::changed_view;
pub(crate) use parser::terms::parse_order;

#[cfg(test)]
mod tests;
