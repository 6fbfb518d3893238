//! Decides which values are JSON.
//!
//! JSON is held as text. The expression decides if a text is JSON, never its content: a customer
//! who is called `[1]` stays a string.

use alloc::vec;

use super::aggregate::ListAggregate;
use super::expr::{Aggregation, Expr, Leaf, Operator, QualifiedName};
use super::function::Function;
use super::json::JsonFunction;
use super::select::{Select, SelectItem};
use crate::Value;
use crate::encoding::json::Json;

/// Begins the names of columns that only the parser reads. `*` leaves them out.
pub(crate) const OF_EACH: &str = "(json_each ";

/// The place of a column with JSON in a `json_each`, counted from that of `value`.
pub(crate) const VALUE_AS_JSON: usize = 3;

/// The extent to which the texts of a column or an expression are JSON.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum JsonNesting {
    #[default]
    Plain,
    /// A number for SQL and for programs, but a text for serde, which has written it as one.
    Numeral,
    /// A text for SQL and for programs, but JSON for a Rust type that takes anything. The columns of a
    /// `Projection` with such types are so.
    ForSerde,
    /// The `value` of `json_each`, which is JSON only if it is an object or an array.
    Element,
    /// JSON within other JSON, but a text for programs: the results of `->` and `append`.
    Text,
    /// JSON everywhere.
    Nested,
}

/// Returns the object or the array in a text.
pub(in crate::sql) fn container_in(value: &Value) -> Option<Json<'_>> {
    matches!(value, Value::Text(text) if text.starts_with(['{', '['])).then(|| value.as_json())?
}

impl JsonFunction {
    /// Returns the function for these arguments, with the bits of those that are JSON.
    pub(crate) fn over(
        self,
        arguments: &[Expr<Leaf>],
        of: &dyn Fn(&QualifiedName) -> JsonNesting,
    ) -> Function {
        let is_json = |index: &usize| arguments[*index].nesting(of) >= JsonNesting::Text;
        let json = (0..arguments.len()).filter(is_json);
        Function::Json(self, json.fold(0, |bits, index| bits | self.bit(index)))
    }
}

impl Select {
    /// Returns true if it numbers rows for a `json_each`. Only then `*` has the hidden columns.
    pub(crate) fn is_numbering(&self) -> bool {
        let last = self.items.last().and_then(SelectItem::expr);
        matches!(last, Some(Expr::Call(Function::Json(JsonFunction::RowNumber, _), _)))
    }
}

impl ListAggregate {
    /// Returns the list of no rows.
    pub(crate) fn of_nothing(self) -> Expr<Leaf> {
        let empty = Expr::Literal(self.empty().map_or(Value::Null, Value::text));
        if self.is_json() {
            Expr::Call(Function::Json(JsonFunction::Parse, 0), vec![empty])
        } else {
            empty
        }
    }
}

impl Expr<Leaf> {
    /// Returns the extent to which the values are JSON. `of` returns that for names.
    pub(crate) fn nesting(&self, of: &dyn Fn(&QualifiedName) -> JsonNesting) -> JsonNesting {
        let most = |exprs: &mut dyn Iterator<Item = &Self>| {
            exprs.map(|expr| expr.nesting(of)).max().unwrap_or_default()
        };
        match self {
            Self::Leaf(Leaf::Name(name)) => of(name),
            Self::Leaf(Leaf::Aggregate(Aggregation::Min | Aggregation::Max, Some(value), _)) => {
                value.nesting(of)
            }
            Self::Leaf(Leaf::Aggregate(Aggregation::List(list), ..)) if list.is_json() => {
                JsonNesting::Nested
            }
            Self::Case(arms, otherwise) => {
                most(&mut arms.iter().map(|(_, then)| then).chain([&**otherwise]))
            }
            Self::Binary(Operator::Concat, a, b) => {
                let [first, second] = [a.nesting(of), b.nesting(of)];
                let is_json = |expr: &Self, nesting| {
                    JsonNesting::Text <= nesting
                        || matches!(expr, Self::Literal(value) if container_in(value).is_some())
                };
                let is_merged = is_json(a, first) && is_json(b, second);
                if is_merged { first.max(second) } else { JsonNesting::Plain }
            }
            Self::Call(Function::Coalesce, values) => most(&mut values.iter()),
            Self::Call(Function::Common | Function::NullIf, values) => values[0].nesting(of),
            Self::Call(Function::Part, values) => values[0].nesting(of).max(JsonNesting::Text),
            Self::Call(Function::Json(function, _), _) => match function {
                JsonFunction::Each | JsonFunction::Length | JsonFunction::RowNumber => {
                    JsonNesting::Plain
                }
                _ => JsonNesting::Nested,
            },
            _ => JsonNesting::Plain,
        }
    }
}
