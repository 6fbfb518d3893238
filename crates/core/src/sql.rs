//! The SQL subset in which views are written: scalar expressions and `SELECT`.
//!
//! ```text
//!  text ─► parser ─► AST with names ─► binder ─► AST with columns ─► eval ─► cell
//! ```
//!
//! An [`Expr`] is generic over its leaves, which are names and aggregates after parsing. Binding
//! them is left to the user of the expression: `dataflow/bind.rs` binds to the columns of views,
//! and `projection/declared/compile/bind.rs` to events and rows. [`eval`] then reads each leaf from
//! an [`EvalScope`]. So table views, derived views and filters share one meaning of SQL. A
//! [`Statement`] is not executed here; `dataflow` turns it into operators.
//!
//! A construct outside the subset is a [`SqlError`] with its name and its position in the text. A
//! value that cannot be computed is an [`EvaluateError`] of that row or event. The parser is the
//! project's own, because the usual crate is larger than the whole engine.
//!
//! Invariants:
//!
//! - Imports go one way. The parser and the evaluator import the AST and the errors, but never each
//!   other, and no file here is in a cycle of imports. `cargo xtask lint` checks this.
//! - Evaluation is deterministic. No function reads a clock, since a replay must give the same
//!   rows.
//! - The height of a tree is limited, because the text is untrusted and functions recurse over
//!   trees.

mod ast;
mod error;
mod eval;
pub(crate) mod outline;
mod parser;
mod state_index;

pub(crate) use ast::aggregate::{
    ListAggregate, ListForm, Percentile, PercentileChoice, VarianceKind,
};
pub(crate) use ast::enum_labels::EnumLabels;
pub(crate) use ast::expr::{Aggregation, Expr, Leaf, Operator, PathStep, QualifiedName, SortTerm};
pub(crate) use ast::function::{CastType, Function};
pub(crate) use ast::json::JsonFunction;
pub(crate) use ast::nesting::{JsonNesting, OF_EACH, VALUE_AS_JSON};
pub(crate) use ast::number_type::NumberType;
pub(crate) use ast::quoted::quoted_values;
pub(crate) use ast::select::{
    FromItem, HIDDEN, InnerSelect, JoinConstraint, MAX_COLUMNS, Select, SelectItem, SourceKind,
    Statement, too_many_columns,
};
pub(crate) use ast::window_fn::{WindowCall, WindowFrame, WindowFunction, first_window_fn};
pub use error::{SqlError, SqlProblem};
pub use eval::error::EvaluateError;
pub(crate) use eval::error::fits;
pub(crate) use eval::expr::EvalScope;
pub(crate) use eval::operator::binary;
pub(crate) use eval::time_step::StepTime;
pub use parser::clauses::{SelectClauses, ViewSource};
pub(crate) use parser::condition::{has_subquery, operations};
pub(crate) use parser::expression::parse_expr;
pub use parser::facts::SelectFacts;
pub use parser::paths::{SqlPath, sql_paths};
pub(crate) use parser::quoting::bind_parameter;
pub use parser::quoting::{quote_name, sql_enclosed, sql_literal, sql_name};
pub use parser::rollup::{Rollup, RollupColumn, RollupKind};
pub(crate) use parser::select::{parse_select, parse_select_over};
pub(crate) use parser::source::changed_view;
pub(crate) use parser::terms::parse_order;
pub use state_index::STATE_INDEX;
pub(crate) use state_index::{has_state_index, known_columns};

#[cfg(test)]
mod tests;
