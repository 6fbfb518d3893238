//! Turns text into trees. Many forms become simpler ones here, which is all that binding has to know.

mod aggregate;
mod call;
mod cast;
mod compare;
mod compound;
mod correlation;
mod each;
pub(super) mod expression;
mod having;
mod lexer;
mod literal;
mod nested;
mod outer;
mod over;
mod parser;
mod refusal;
pub(super) mod rollup;
mod row;
mod scope;
pub(super) mod select;
pub(super) mod source;
mod subquery;
pub(super) mod terms;
pub(super) mod writing;
mod zone;
