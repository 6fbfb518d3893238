//! Finds spellings that `PostgreSQL` has too, with another meaning.

use alloc::vec::Vec;

use super::WarningKind;
use super::operands::{OperandKind, OperandSampler};
use super::operators::JSON_ORDER;
use crate::engine::define::expressions::{
    for_each_in_expr, for_each_in_select, for_each_in_upcaster,
};
use crate::engine::{Engine, ViewState};
use crate::sql::{Expr, Leaf, SourceKind, parse_select};
use crate::{Selection, ViewDefinition, dataflow};

impl Engine {
    /// Returns a warning for each kind of such spellings in a view.
    pub(super) fn other_meanings(&self, view: &ViewState) -> Vec<WarningKind> {
        let views = self.read_by(view);
        let mut concerns = Vec::new();
        self.for_each_own_node(&view.name, &mut |node| {
            let concern =
                self.advice(&views, node).map(|advice| WarningKind::OtherMeaning { advice });
            concerns.extend(concern.filter(|concern| !concerns.contains(concern)));
        });
        if let Some(ViewDefinition::Query(sql)) = self.definitions.view(&view.name) {
            let concern =
                self.order_advice(&views, sql).map(|advice| WarningKind::OtherMeaning { advice });
            concerns.extend(concern.filter(|concern| !concerns.contains(concern)));
        }
        concerns
    }

    /// Returns a warning for each kind of such spellings in each upcaster.
    pub(super) fn other_meanings_in_upcasters(&self) -> Vec<WarningKind> {
        let mut concerns = Vec::new();
        for (from, upcaster) in &self.definitions.upcasters {
            for_each_in_upcaster(upcaster, &mut |node| {
                let advice = self.advice(&[], node);
                let concern = advice.map(|advice| WarningKind::OtherMeaningInUpcaster {
                    from: from.clone(),
                    advice,
                });
                concerns.extend(concern.filter(|concern| !concerns.contains(concern)));
            });
        }
        concerns
    }

    /// Returns advice for each kind of spelling in a selection that means something else in `PostgreSQL`.
    /// [`Engine::warnings`] has those of the views.
    ///
    /// ```
    /// use everview::engine::Engine;
    /// use everview::Selection;
    ///
    /// let selection = Selection::select("SELECT json_array(9) < json_array(10)");
    /// let advice = Engine::default().spelling_advice(&selection);
    /// assert!(advice[0].starts_with("`<` and ORDER BY order JSON as text"));
    /// ```
    #[doc(hidden)]
    pub fn spelling_advice(&self, selection: &Selection) -> Vec<&'static str> {
        let filtering = selection.subquery_select();
        let sql = selection.select.as_deref().or(filtering.as_deref()).unwrap_or_default();
        let selects = parse_select(sql).unwrap_or_default();
        let sources = selects.iter().flat_map(|select| dataflow::sources(&select.statement));
        let names = sources.filter_map(|(reads, _)| match reads {
            SourceKind::View(name) => Some(&**name),
            _ => None,
        });
        let numbers = names.chain([selection.view()]).filter_map(|it| self.views.number(it).ok());
        let views: Vec<_> = numbers.map(|view| &self.views.all[view]).collect();
        let mut all = Vec::new();
        let mut see = |node: &Expr<Leaf>| {
            all.extend(self.advice(&views, node).filter(|advice| !all.contains(advice)));
        };
        for_each_in_select(sql, &mut see);
        if let Some(text) = &selection.read.filter {
            for_each_in_expr(text, &mut see);
        }
        all.extend(self.order_advice(&views, sql).filter(|advice| !all.contains(advice)));
        all
    }

    /// Returns advice if a `SELECT` sorts by the result of `->`.
    fn order_advice(&self, views: &[&ViewState], sql: &str) -> Option<&'static str> {
        let sampler = OperandSampler { engine: self, views };
        let selects = parse_select(sql).unwrap_or_default();
        let mut terms = selects.iter().flat_map(|inner| {
            let window_fns = inner.statement.selects.iter().flat_map(|select| &select.window_fns);
            inner.statement.order.iter().chain(window_fns.flat_map(|over| &over.order))
        });
        terms
            .any(|term| sampler.kind(&term.expr) == Some(OperandKind::JsonScalar))
            .then_some(JSON_ORDER)
    }

    fn advice(&self, views: &[&ViewState], node: &Expr<Leaf>) -> Option<&'static str> {
        OperandSampler { engine: self, views }.operator_advice(node)
    }
}
