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
pub(super) mod step;
mod text;
mod time;
