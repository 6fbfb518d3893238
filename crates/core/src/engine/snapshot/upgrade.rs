//! Finds the views for which 0.1.1 may compute other rows. Only the definitions are read, so whether
//! a row does change depends on the events.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::engine::define::expressions::for_each_in_upcaster;
use crate::engine::{Engine, FoldStrategy, ViewState};
use crate::sql::{CastType, Expr, Function, Leaf, NumberType, Operator};
use crate::{Value, ViewDefinition};

const QUOTIENT: &str = "`/` keeps the fraction unless both sides are known integers";
const EQUAL_KEYS: &str = "keys such as 42 and '42' name one row";
const AUDIT: &str = "\"*\" leaves out the events of the audit";

impl Engine {
    /// Returns the views whose rows may differ from those of 0.1.1, each with the reasons. `has_audit`
    /// is true if the log may have events that a server wrote about itself.
    #[doc(hidden)]
    pub fn views_changed_by_upgrade(&self, has_audit: bool) -> Vec<(&str, String)> {
        let views = || self.views.all.iter().filter(|view| view.outer_view.is_none());
        let own = views().filter_map(|view| {
            let mut causes = self.upgrade_causes(view);
            let reads_all = |(types, _): &(String, _)| types.trim() == "*";
            if has_audit
                && let Some(ViewDefinition::Table(table)) = self.definitions.view(&view.name)
                && table.on.iter().any(reads_all)
            {
                causes.push(AUDIT);
            }
            (!causes.is_empty()).then(|| (&*view.name, causes.join("; ")))
        });
        let own: Vec<(&str, String)> = own.collect();
        let readers = views().filter_map(|view| {
            let basis = self.basis(&[&view.name]);
            let is_read = |name: &str| basis.names().any(|read| read == name);
            let is_named = own.iter().any(|(name, _)| *name == view.name);
            let (source, _) = own.iter().find(|(name, _)| !is_named && is_read(name))?;
            Some((&*view.name, format!("it reads `{source}`")))
        });
        let readers: Vec<_> = readers.collect();
        own.into_iter().chain(readers).collect()
    }

    /// Returns the reasons why the expressions of a view, or of its upcasters, may give other values.
    pub(super) fn upgrade_causes(&self, view: &ViewState) -> Vec<&'static str> {
        let mut parts = self.views.all.iter().filter(|part| part.definition() == view.name);
        let divides = parts.any(|part| match &part.fold {
            FoldStrategy::Declared(declared) => declared.divides_unknown_types,
            FoldStrategy::Query { query, .. } => query.divides_unknown_types,
            FoldStrategy::Projector(_) | FoldStrategy::Batched(_) | FoldStrategy::Copied(_) => {
                false
            }
        });
        let mut causes = Vec::from_iter(divides.then_some(QUOTIENT));
        if matches!(&view.fold, FoldStrategy::Declared(declared) if declared.may_merge_keys()) {
            causes.push(EQUAL_KEYS);
        }
        let mut add = |cause: Option<_>| causes.extend(cause.filter(|it| !causes.contains(it)));
        self.for_each_own_node(&view.name, &mut |node| add(cause(node)));
        for (from, upcaster) in &self.definitions.upcasters {
            let ends = self.views.upcasters.around(from);
            if !view.is_derived() && ends.iter().any(|end| view.clauses(end).is_some()) {
                for_each_in_upcaster(upcaster, &mut |node| {
                    add(divides_fields(node).then_some(QUOTIENT).or_else(|| cause(node)));
                });
            }
        }
        causes
    }

    /// Returns true if a table view may order a text against a number.
    pub(super) fn orders_values(&self, view: &ViewState) -> bool {
        let Some(ViewDefinition::Table(table)) = self.definitions.view(&view.name) else {
            return false;
        };
        table.on.iter().any(|(_, clause)| !clause.max.is_empty() || !clause.min.is_empty())
            || self.has_node(view, |node| match node {
                Expr::Binary(operator, ..) => operator.is_ordering(),
                Expr::Call(Function::Greatest { .. } | Function::Least { .. }, _) => true,
                _ => false,
            })
    }
}

/// Returns true for a division in an upcaster that is not known to have kept its fraction.
fn divides_fields(node: &Expr<Leaf>) -> bool {
    matches!(node, Expr::Binary(Operator::Divide, ..))
        && node.clone().mark_integer_divisions(&|_| NumberType::Unknown)
}

/// Returns the way in which the value of a node may have changed. Divisions need the types of names.
fn cause(node: &Expr<Leaf>) -> Option<&'static str> {
    let is_prose = |operand: &Expr<Leaf>| match operand {
        Expr::Literal(Value::Text(text)) => !text.starts_with(['{', '[']),
        other => matches!(other, Expr::Literal(_)),
    };
    let may_be_negative =
        |it: Option<&Expr<Leaf>>| it.is_some_and(|it| !matches!(it, Expr::Literal(_)));
    let (cause, applies) = match node {
        Expr::Binary(Operator::Concat, ..) => (
            "`||` merges two objects or lists",
            !node.operands(Operator::Concat).into_iter().any(is_prose),
        ),
        Expr::Call(Function::Lower | Function::Upper, _) => {
            ("`lower` and `upper` change all letters", true)
        }
        Expr::Call(Function::EqualsQuoted, _) => {
            ("`=` reads a quoted boolean or number as one", true)
        }
        Expr::Call(Function::Greatest { skips_null } | Function::Least { skips_null }, _) => {
            ("`greatest` and `least` skip NULL", *skips_null)
        }
        Expr::Call(Function::Cast(CastType::RoundedInteger), _) => ("`::INTEGER` rounds", true),
        Expr::Call(Function::Like | Function::LikeInAnyCase, arguments) => (
            "a backslash in LIKE is an escape",
            match &**arguments {
                [_, Expr::Literal(Value::Text(pattern))] => pattern.contains('\\'),
                other => other.len() == 2,
            },
        ),
        Expr::Call(
            Function::Left | Function::Right | Function::Round | Function::Truncate,
            all,
        ) => ("a negative length or number of digits counts", may_be_negative(all.get(1))),
        _ => return None,
    };
    applies.then_some(cause)
}
