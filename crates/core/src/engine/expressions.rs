//! Walks through the expressions of a view's definition.

use super::Engine;
use super::unmatched::expressions;
use crate::ViewDefinition;
use crate::sql::{Expr, Leaf, parse_expr, parse_select};

impl Engine {
    /// Calls `see` with each node of the expressions that decide the rows of a view, and with the
    /// text that has it. For a table view, those of the upcasters count too.
    pub(super) fn for_each_node(&self, view: &str, see: &mut dyn FnMut(&Expr<Leaf>, &str)) {
        match self.definitions.view(view) {
            Some(ViewDefinition::Table(table)) => {
                let upcasters = self.definitions.upcasters.iter();
                let lifted = upcasters.flat_map(|(_, it)| it.compute.iter().chain(&it.default));
                let clauses = table.on.iter().flat_map(|(_, clause)| expressions(clause));
                let texts = lifted.map(|(_, text)| text).chain(&table.key).map(|text| &**text);
                for text in texts.chain(clauses.map(|(_, text)| text)) {
                    if let Ok(expr) = parse_expr(text) {
                        expr.for_each_node(&mut |node| see(node, text));
                    }
                }
            }
            Some(ViewDefinition::Query(sql)) => for_each_in_select(sql, &mut |node| see(node, sql)),
            None => {}
        }
    }
}

/// Calls `see` with each node of the expressions in a `SELECT`.
pub(super) fn for_each_in_select(sql: &str, see: &mut dyn FnMut(&Expr<Leaf>)) {
    for inner in parse_select(sql).unwrap_or_default() {
        let order = inner.statement.order.iter().map(|term| &term.expr);
        for select in &inner.statement.selects {
            let overs = select.overs.iter().flat_map(|over| {
                let order = over.order.iter().map(|term| &term.expr);
                over.argument.iter().chain(&over.partition).chain(order)
            });
            for expr in select.exprs().chain(overs).chain(order.clone()) {
                expr.for_each_node(&mut |node| see(node));
            }
        }
    }
}
