//! A recursive-descent parser that also rewrites SQL into the few forms that binders know.
//!
//! The result for a `SELECT` is a flat list of statements, each of which may read earlier ones and
//! becomes a view. Subqueries become joins ([`subquery`], [`correlation`]), and `EXCEPT` and
//! `INTERSECT` become groups ([`compound`]), so none of them needs an incremental operator.
//! [`unsupported`] recognises forms of other databases, and suggests what to write instead.

mod aggregate;
mod call;
mod cast;
pub(super) mod clauses;
mod compare;
mod compound;
pub(super) mod condition;
mod correlation;
pub(super) mod expression;
pub(super) mod facts;
mod having;
mod json_each;
mod lexer;
mod literal;
mod nested;
mod operator_chain;
mod outer;
pub(super) mod paths;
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
