//! The trees that the parser makes, and that binding and evaluation read.

pub(super) mod aggregate;
pub(super) mod expr;
pub(super) mod function;
pub(super) mod json;
pub(super) mod modifier;
pub(super) mod nesting;
pub(super) mod select;
pub(super) mod time;
pub(super) mod window_fn;
pub(super) mod zone;
