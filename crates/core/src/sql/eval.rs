//! Computes the values of expressions whose names are bound.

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
