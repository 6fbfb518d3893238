//! Finds spellings that `PostgreSQL` has too, with another meaning.

use alloc::vec::Vec;

use super::WarningKind;
use super::operands::{OperandKind, OperandSampler};
use super::operators::{BOOLEAN_AS_TEXT, JSON_ORDER};
use crate::engine::define::expressions::{
    for_each_in_expr, for_each_in_select, for_each_in_upcaster,
};
use crate::engine::{Engine, ViewState};
use crate::sql::{Aggregation, CastType, Expr, Function, Leaf, Operator, SourceKind, parse_select};
use crate::{Selection, Value, ViewDefinition, dataflow};

const BACKSLASH: &str = "a backslash in LIKE is a character like any other; write ESCAPE '\\'";
const NEGATIVE_LENGTH: &str = "left and right give an empty text for a negative length; write \
                               length(text) - n";
const NEGATIVE_DIGITS: &str = "round and trunc take a negative number of digits as 0; write \
                               round(n / 100.0) * 100";
const NULL_DECIDES: &str = "greatest and least are NULL if an argument is; write coalesce around \
                            it, or max(a, b) or min(a, b) if NULL is meant";
const FRACTION_IS_CUT: &str =
    "::INTEGER cuts off the fraction; write round(…) or trunc(…) before it";
const PRECISION_IS_IGNORED: &str =
    "::TIMESTAMP(0) keeps the fraction of a second; write date_trunc('second', …)";

impl Engine {
    /// Returns a warning for each kind of such spellings in a view.
    pub(super) fn other_meanings(&self, view: &ViewState) -> Vec<WarningKind> {
        let views = self.read_by(view);
        let mut concerns = Vec::new();
        self.for_each_own_node(&view.name, &mut |node, text| {
            let concern =
                self.advice(&views, node, text).map(|advice| WarningKind::OtherMeaning { advice });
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
            for_each_in_upcaster(upcaster, &mut |node, text| {
                let advice = self.advice(&[], node, text);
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
    /// use everview_core::{Engine, Selection};
    ///
    /// let advice = Engine::default().spelling_advice(&Selection::select("SELECT round(1250, -2)"));
    /// assert!(advice[0].starts_with("round and trunc take a negative number of digits as 0"));
    /// ```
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
        let mut see = |node: &Expr<Leaf>, text| {
            all.extend(self.advice(&views, node, text).filter(|advice| !all.contains(advice)));
        };
        for_each_in_select(sql, &mut |node| see(node, sql));
        if let Some(text) = &selection.read.filter {
            for_each_in_expr(text, &mut |node| see(node, text));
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

    fn advice(&self, views: &[&ViewState], node: &Expr<Leaf>, text: &str) -> Option<&'static str> {
        let sampler = OperandSampler { engine: self, views };
        if let Some(advice) = sampler.operator_advice(node) {
            return Some(advice);
        }
        let has = |expr: &Expr<Leaf>, is_it: fn(&Value) -> bool| {
            sampler.values(expr).any(|value| is_it(&value))
        };
        let may_be_boolean = |expr: &Expr<Leaf>| {
            matches!(expr, Expr::Call(Function::Member, _))
                || has(expr, |value| matches!(value, Value::Bool(_)))
        };
        let may_be_negative = |expr: &Expr<Leaf>| {
            matches!(expr, Expr::Negate(_)) || has(expr, |it| matches!(it, Value::Int(..0)))
        };
        // The tree is the same for the spellings of SQLite, which mean what they mean here.
        let is_spelt = |spelling| text.to_ascii_lowercase().contains(spelling);
        let (advice, applies) = match node {
            Expr::Binary(Operator::Equal | Operator::NotEqual, a, b) => (
                BOOLEAN_AS_TEXT,
                names_boolean(b) && may_be_boolean(a) || names_boolean(a) && may_be_boolean(b),
            ),
            Expr::In(first, rest) => {
                (BOOLEAN_AS_TEXT, rest.iter().any(names_boolean) && may_be_boolean(first))
            }
            Expr::Call(Function::Like | Function::LikeInAnyCase, arguments) => {
                (BACKSLASH, matches!(&**arguments, [_, pattern] if has(pattern, has_backslash)))
            }
            Expr::Call(Function::Left | Function::Right, arguments) => {
                (NEGATIVE_LENGTH, matches!(&**arguments, [_, length] if may_be_negative(length)))
            }
            Expr::Call(Function::Round | Function::Truncate, arguments) => {
                (NEGATIVE_DIGITS, matches!(&**arguments, [_, digits] if may_be_negative(digits)))
            }
            Expr::Call(function @ (Function::Greatest | Function::Least), arguments) => (
                NULL_DECIDES,
                is_spelt(function.name())
                    && arguments.iter().any(|argument| {
                        has(argument, |it| *it == Value::Null) && !tests_for_null(text, argument)
                    }),
            ),
            Expr::Call(Function::Cast(CastType::Integer), arguments) => (
                FRACTION_IS_CUT,
                ["::int", "::bigint", "::smallint"].into_iter().any(is_spelt)
                    && (matches!(
                        arguments[0],
                        Expr::Leaf(Leaf::Aggregate(Aggregation::Average, ..))
                    ) || has(&arguments[0], has_fraction)),
            ),
            Expr::Call(Function::Cast(CastType::Moment | CastType::ZonedMoment), _) => {
                (PRECISION_IS_IGNORED, is_spelt("timestamp(0)") || is_spelt("timestamptz(0)"))
            }
            _ => return None,
        };
        applies.then_some(advice)
    }
}

/// Returns true if a `SELECT` or an expression asks whether an operand is NULL. Its author has then thought of that.
fn tests_for_null(text: &str, operand: &Expr<Leaf>) -> bool {
    let mut is_tested = false;
    let mut see = |node: &Expr<Leaf>| {
        is_tested |= matches!(node, Expr::IsNull(tested) if **tested == *operand);
    };
    for_each_in_select(text, &mut see);
    for_each_in_expr(text, &mut see);
    is_tested
}

fn names_boolean(expr: &Expr<Leaf>) -> bool {
    matches!(expr, Expr::Literal(Value::Text(text)) if matches!(&**text, "true" | "false" | "t" | "f"))
}

fn has_fraction(value: &Value) -> bool {
    matches!(value, Value::Decimal(number) if number.trunc() != *number)
}

fn has_backslash(value: &Value) -> bool {
    matches!(value, Value::Text(pattern) if pattern.contains('\\'))
}
