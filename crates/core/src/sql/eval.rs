//! A tree-walking evaluator for expressions whose names are bound.
//!
//! [`expr`] walks the tree, [`operator`] compares and calculates, and [`call`] dispatches the
//! scalar functions. Numbers are integers or decimals, and an overflow is an error. Aggregates and
//! window functions have state, so `dataflow` computes them.

mod argument;
mod call;
mod days;
pub(super) mod error;
pub(super) mod expr;
mod json;
pub(super) mod nesting;
mod number;
pub(super) mod operator;
mod text;
mod time;
pub(super) mod time_step;
