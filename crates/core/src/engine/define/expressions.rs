//! Walks through the expressions of a view's definition.

use crate::engine::Engine;
use crate::engine::diagnostics::unmatched_names::expressions;
use crate::sql::{Expr, Leaf, parse_expr, parse_select};
use crate::{Upcaster, ViewDefinition};

impl Engine {
    /// Calls `see` with each node of the expressions that decide the rows of a view.
    /// For a table view, those of the upcasters count too.
    pub(crate) fn for_each_node(&self, view: &str, see: &mut dyn FnMut(&Expr<Leaf>)) {
        if let Some(ViewDefinition::Table(_)) = self.definitions.view(view) {
            for (_, upcaster) in &self.definitions.upcasters {
                for_each_in_upcaster(upcaster, see);
            }
        }
        self.for_each_own_node(view, see);
    }

    /// Like [`Engine::for_each_node`], but without the upcasters.
    pub(crate) fn for_each_own_node(&self, view: &str, see: &mut dyn FnMut(&Expr<Leaf>)) {
        match self.definitions.view(view) {
            Some(ViewDefinition::Table(table)) => {
                let clauses = table.on.iter().flat_map(|(_, clause)| expressions(clause));
                let keys = table.key.iter().map(|text| &**text);
                for text in keys.chain(clauses.map(|(_, text)| text)) {
                    for_each_in_expr(text, see);
                }
            }
            Some(ViewDefinition::Query(sql)) => for_each_in_select(sql, see),
            None => {}
        }
    }
}

/// Calls `see` with each node of the expressions of an upcaster.
pub(crate) fn for_each_in_upcaster(upcaster: &Upcaster, see: &mut dyn FnMut(&Expr<Leaf>)) {
    for (_, text) in upcaster.compute.iter().chain(&upcaster.default) {
        for_each_in_expr(text, see);
    }
}

/// Calls `see` with each node of one expression.
pub(crate) fn for_each_in_expr(text: &str, see: &mut dyn FnMut(&Expr<Leaf>)) {
    if let Ok(expr) = parse_expr(text) {
        expr.for_each_node(see);
    }
}

/// Calls `see` with each node of the expressions in a `SELECT`.
pub(crate) fn for_each_in_select(sql: &str, see: &mut dyn FnMut(&Expr<Leaf>)) {
    for inner in parse_select(sql).unwrap_or_default() {
        let order = inner.statement.order.iter().map(|term| &term.expr);
        for select in &inner.statement.selects {
            let window_fns = select.window_fns.iter().flat_map(|over| {
                let order = over.order.iter().map(|term| &term.expr);
                over.argument.iter().chain(&over.partition).chain(order)
            });
            for expr in select.exprs().chain(window_fns).chain(order.clone()) {
                expr.for_each_node(&mut |node| see(node));
            }
        }
    }
}
