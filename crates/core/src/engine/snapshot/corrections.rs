//! Finds the views for which an earlier release may compute other rows.

use crate::engine::{Engine, ViewState};
use crate::sql::{Expr, Function, Leaf};
use crate::value::time::moment;
use crate::{Value, upcast};

/// A correction of results.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ResultCorrection {
    /// Dates are compared with moments, and texts are ordered beside numbers.
    Comparisons,
    /// `ILIKE` knows all scripts, and a local time stays one.
    LettersAndLocalTimes,
    /// Upcasters compute objects and lists, and rename all fields at once.
    Upcasters,
    /// Digits do not decide a type, and the spellings of `PostgreSQL` give its results.
    Types,
}

impl ResultCorrection {
    /// Returns true if a node of an expression may have had another value before.
    fn concerns(self, node: &Expr<Leaf>) -> bool {
        match self {
            Self::Comparisons => compares(node),
            Self::LettersAndLocalTimes => {
                matches!(node, Expr::Call(Function::LikeInAnyCase, _)) || may_be_local(node)
            }
            Self::Upcasters | Self::Types => false,
        }
    }
}

impl Engine {
    /// Returns true if a correction may have changed an expression of a view.
    pub(super) fn is_corrected(&self, view: &ViewState, correction: ResultCorrection) -> bool {
        self.has_node(view, |node| correction.concerns(node))
            || correction == ResultCorrection::Upcasters && self.reads_corrected_upcaster(view)
            // Any derived view may have had two groups for equal keys.
            || correction == ResultCorrection::Types
                && (view.is_derived() || !self.upgrade_causes(view).is_empty() || self.orders_values(view))
    }

    fn reads_corrected_upcaster(&self, view: &ViewState) -> bool {
        self.definitions.upcasters.iter().any(|(from, upcaster)| {
            self.views.upcasters.ends(from).iter().any(|end| view.clauses(end).is_some())
                && upcast::is_corrected(upcaster)
        })
    }

    pub(super) fn has_node(&self, view: &ViewState, is_it: impl Fn(&Expr<Leaf>) -> bool) -> bool {
        let mut is_found = false;
        self.for_each_node(&view.name, &mut |node| is_found |= is_it(node));
        is_found
    }
}

/// Returns true if a value is a local time, as functions write it.
fn is_local(value: &Value) -> bool {
    matches!(value, Value::Text(text) if moment::is_local_form(text.as_bytes()))
}

/// Returns true if a node may give a local time where it gave a moment.
fn may_be_local(node: &Expr<Leaf>) -> bool {
    match node {
        Expr::Literal(value) => is_local(value),
        Expr::Call(function, arguments) if function.keeps_kind() => {
            // The time of an event is a moment, and an inner step is looked at by itself.
            match &arguments[0] {
                Expr::Leaf(Leaf::Name(name)) => {
                    !matches!(&*name.steps, [it] if it.is_field("time"))
                }
                Expr::Call(inner, _) => !inner.is_step(),
                _ => true,
            }
        }
        _ => false,
    }
}

/// Returns true if a node may compare a date with a moment, or order a text and a number.
fn compares(node: &Expr<Leaf>) -> bool {
    let is_no_time = |expr: &Expr<Leaf>| match expr {
        Expr::Literal(Value::Text(text)) => moment::edges(text).is_none(),
        other => matches!(other, Expr::Literal(_)),
    };
    match node {
        Expr::Binary(operator, a, b) if operator.comparison().is_some() => {
            operator.is_ordering() || !is_no_time(a) && !is_no_time(b)
        }
        Expr::In(_, rest) => !rest.iter().all(is_no_time),
        Expr::Call(Function::Is | Function::NullIf, arguments) => !arguments.iter().any(is_no_time),
        Expr::Call(Function::Least { .. } | Function::Greatest { .. }, _) => true,
        _ => false,
    }
}
