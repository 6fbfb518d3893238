//! Turns text into trees. Many forms become simpler ones here, which is all that binding has to know.

mod call;
mod cast;
mod compare;
pub(super) mod expression;
mod lexer;
mod nested;
mod over;
mod parser;
mod scope;
pub(super) mod select;
mod subquery;
