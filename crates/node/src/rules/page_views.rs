//! The views of a module that only pages have: its function views, and the SQL views that read them.

use everview_core::Definitions;
use serde::Deserialize;

/// A view that a module computes in JavaScript.
#[derive(Debug, Deserialize)]
pub(super) struct FunctionView {
    name: String,
    is_projection: bool,
}

/// Returns the names of these views.
///
/// A server may have a view in Rust for which pages run a projector of the same name. The SQL over that stays on the
/// node. No view in Rust can stand for a `projection`, whose rows are objects.
pub(super) fn page_views(
    functions: &[FunctionView],
    definitions: &Definitions,
    may_be_in_rust: impl Fn(&str) -> bool,
) -> Vec<String> {
    let absent = functions.iter().filter(|view| view.is_projection || !may_be_in_rust(&view.name));
    definitions.with_readers(absent.map(|view| view.name.clone()).collect())
}

/// Explains why a decider cannot read such a view.
pub(super) fn read_hint(view: &str) -> String {
    format!(
        "only pages have `{view}`, since it is or reads a function view: let the rule read a view with `on` clauses"
    )
}
