//! Finds spellings that `PostgreSQL` has too, with another meaning.

use alloc::vec::Vec;

use super::Concern;
use crate::Value;
use crate::engine::{Engine, ViewState};
use crate::sql::{Aggregation, CastType, Expr, Function, Leaf, Operator, PathStep};

const BOOLEAN_AS_TEXT: &str = "a boolean equals no text, and `->>` gives a boolean for true and \
                               false; write TRUE or FALSE without quotes";
const BACKSLASH: &str = "a backslash in LIKE is a character like any other; write ESCAPE '\\'";
const NEGATIVE_LENGTH: &str = "left and right give an empty text for a negative length; write \
                               length(text) - n";
const NULL_DECIDES: &str = "greatest and least are NULL if an argument is; write coalesce around \
                            it, or max(a, b) or min(a, b) if NULL is meant";
const FRACTION_IS_CUT: &str =
    "::INTEGER cuts off the fraction; write round(…) or trunc(…) before it";

impl Engine {
    /// Returns a concern for each kind of such spellings in a view.
    pub(super) fn other_meanings(&self, view: &ViewState) -> Vec<Concern> {
        let mut concerns = Vec::new();
        self.for_each_node(&view.name, &mut |node, text| {
            let concern =
                self.advice(view, node, text).map(|advice| Concern::OtherMeaning { advice });
            concerns.extend(concern.filter(|concern| !concerns.contains(concern)));
        });
        concerns
    }

    fn advice(&self, view: &ViewState, node: &Expr<Leaf>, text: &str) -> Option<&'static str> {
        let has = |expr: &Expr<Leaf>, is_it: fn(&Value) -> bool| {
            let Expr::Leaf(Leaf::Name(name)) = expr else { return false };
            let Some(PathStep::Field(column)) = name.steps.last() else { return false };
            self.samples(view, column).any(|values| values.iter().any(is_it))
        };
        let may_be_boolean = |expr: &Expr<Leaf>| {
            matches!(expr, Expr::Call(Function::Member, _))
                || has(expr, |value| matches!(value, Value::Bool(_)))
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
            Expr::Call(Function::Like | Function::LikeInAnyCase, arguments) => (
                BACKSLASH,
                matches!(&**arguments, [_, Expr::Literal(Value::Text(pattern))]
                    if pattern.contains("\\%") || pattern.contains("\\_")),
            ),
            Expr::Call(Function::Left | Function::Right, arguments) => {
                (NEGATIVE_LENGTH, matches!(&**arguments, [_, Expr::Negate(_)]))
            }
            Expr::Call(function @ (Function::Greatest | Function::Least), arguments) => (
                NULL_DECIDES,
                is_spelt(function.name())
                    && arguments.iter().any(|argument| has(argument, |it| *it == Value::Null)),
            ),
            Expr::Call(Function::Cast(CastType::Integer), arguments) => (
                FRACTION_IS_CUT,
                ["::int", "::bigint", "::smallint"].into_iter().any(is_spelt)
                    && (matches!(
                        arguments[0],
                        Expr::Leaf(Leaf::Aggregate(Aggregation::Average, ..))
                    ) || has(&arguments[0], has_fraction)),
            ),
            _ => return None,
        };
        applies.then_some(advice)
    }
}

fn names_boolean(expr: &Expr<Leaf>) -> bool {
    matches!(expr, Expr::Literal(Value::Text(text)) if matches!(&**text, "true" | "false" | "t" | "f"))
}

fn has_fraction(value: &Value) -> bool {
    matches!(value, Value::Decimal(number) if number.trunc() != *number)
}
