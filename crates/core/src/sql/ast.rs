//! The syntax trees that the parser makes, and that binders and the evaluator read.
//!
//! [`expr`] has expressions and [`select`] has statements. [`function`] lists the scalar functions
//! with their names and numbers of arguments, and [`nesting`] decides which expressions are JSON.
//! There is no node for a subquery, because the parser rewrites each into a join.

pub(super) mod aggregate;
pub(super) mod enum_labels;
pub(super) mod expr;
pub(super) mod function;
pub(super) mod json;
pub(super) mod modifier;
pub(super) mod nesting;
pub(super) mod number_type;
pub(super) mod quoted;
pub(super) mod select;
pub(super) mod time;
pub(super) mod window_fn;
pub(super) mod zone;
