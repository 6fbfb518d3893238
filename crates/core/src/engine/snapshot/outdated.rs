//! Snapshots of releases whose comparisons were corrected since.
//!
//! Derived views are computed anew from any snapshot. The rows of table views are stored, so those
//! that may be wrong are folded again from the snapshot's events. Without events, they get a warning.

use crate::engine::unmatched::expressions;
use crate::engine::{Engine, RestoreError};
use crate::sql::{Expr, Function, Leaf, parse_expr};
use crate::time::moment;
use crate::{Value, ViewDefinition};

/// The revision of the rules of expressions, as a source with a sequence number. Earlier releases
/// pass over such an entry, so they can still read the snapshot.
pub(super) const RULES: (&str, Option<u64>) = ("everview:rules", Some(1));

impl Engine {
    /// Returns the engine that a snapshot of earlier rules and its events lead to.
    pub(super) fn corrected(mut self, events: &[u8]) -> Result<Self, RestoreError> {
        let mut lifted =
            self.definitions.upcasters.iter().flat_map(|(_, upcaster)| &upcaster.compute);
        let is_lifted = lifted.any(|(_, text)| may_differ(text));
        for view in &mut self.views.all {
            if let Some(ViewDefinition::Table(table)) = self.definitions.view(&view.name) {
                let mut clauses = table.on.iter().flat_map(|(_, clause)| expressions(clause));
                view.is_outdated = is_lifted
                    || table.key.iter().any(|text| may_differ(text))
                    || clauses.any(|(_, text)| may_differ(text));
            }
        }
        if events.is_empty() || !self.views.all.iter().any(|view| view.is_outdated) {
            return Ok(self);
        }
        let mut folded = self.emptied()?;
        // The events may begin after an even earlier snapshot.
        if folded.read_stored(events).is_err() || folded.head() != self.head() {
            return Ok(self);
        }
        if folded.digest() == self.digest()
            && folded.quarantine().count() == self.quarantine().count()
        {
            for view in &mut self.views.all {
                view.is_outdated = false;
            }
            return Ok(self);
        }
        for receipt in self.log.receipts().iter() {
            folded.log.keep_receipt(receipt.clone());
        }
        Ok(folded)
    }
}

/// Returns true if an expression may compare a date with a moment, or order a text and a number.
fn may_differ(text: &str) -> bool {
    let is_no_time = |expr: &Expr<Leaf>| match expr {
        Expr::Literal(Value::Text(text)) => moment::edges(text).is_none(),
        other => matches!(other, Expr::Literal(_)),
    };
    let mut differs = false;
    let Ok(expr) = parse_expr(text) else { return false };
    expr.for_each_node(&mut |node| {
        differs |= match node {
            Expr::Binary(operator, a, b) if operator.comparison().is_some() => {
                operator.is_ordering() || !is_no_time(a) && !is_no_time(b)
            }
            Expr::In(_, rest) => !rest.iter().all(is_no_time),
            Expr::Call(Function::Is | Function::NullIf, arguments) => {
                !arguments.iter().any(is_no_time)
            }
            Expr::Call(Function::Least | Function::Greatest, _) => true,
            _ => false,
        };
    });
    differs
}
