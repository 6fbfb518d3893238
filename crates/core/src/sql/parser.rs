//! Turns text into trees. Many forms become simpler ones here, which is all that binding has to know.

mod aggregate;
mod call;
mod cast;
mod compare;
mod compound;
mod correlation;
pub(super) mod expression;
mod having;
mod json_each;
mod lexer;
mod literal;
mod nested;
mod operator_chain;
mod outer;
pub(super) mod quoting;
pub(super) mod rollup;
mod scope;
pub(super) mod select;
pub(super) mod source;
mod state;
mod subquery;
pub(super) mod terms;
mod unsupported;
mod window_fn;
mod zone;
