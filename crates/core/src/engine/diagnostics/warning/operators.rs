//! Finds operators whose operands `PostgreSQL` would treat by their types, and which are only texts here.
//!
//! `PostgreSQL` reads many more forms of times, and it compares JSON by its content. No view can be
//! refused for this, because only its rows show that an operand is a time or JSON.

use super::operands::{OperandKind, OperandSampler};
use crate::Value;
use crate::encoding::json::Json;
use crate::sql::{Expr, Function, Leaf, Operator};
use crate::value::{amount_of, number_of};

const VALUE_AS_TEXT: &str = "this comparison does not read a text in quotes as a boolean, a number \
     or a length of time; write it without quotes, or as in later - earlier > INTERVAL '2 days'";
const TIME_AS_TEXT: &str = "`=` and `<` compare a time with a text in another form letter by letter; \
     write the form '2026-01-31' or '2026-01-31T09:00:00Z'";
const JSON_EQUALITY: &str = "`=` compares JSON as text, so spaces, quotes and the order of members \
     count; compare the values that `->>` gives";
pub(super) const JSON_ORDER: &str = "`<` and ORDER BY order JSON as text, so 10 comes before 9; write \
     `->>` instead of `->`, and compare its values";
const JSON_CONCAT: &str = "`||` merges only objects and lists, and joins other JSON as text; put \
     the value into json_array(…), or write concat(a, b) if a text is meant";

/// The words that `PostgreSQL` reads as times.
const TIME_WORDS: [&str; 7] =
    ["now", "today", "tomorrow", "yesterday", "epoch", "infinity", "-infinity"];

impl OperandSampler<'_> {
    /// Returns advice if a node is an operator that does not do with its operands what it does in `PostgreSQL`.
    pub(super) fn operator_advice(self, node: &Expr<Leaf>) -> Option<&'static str> {
        let compared = |a, b, is_ordering| {
            self.comparison_advice(a, b, is_ordering)
                .or_else(|| self.comparison_advice(b, a, is_ordering))
        };
        match node {
            Expr::Binary(Operator::Concat, a, b) => {
                let is_container =
                    |it| matches!(self.kind(it), Some(OperandKind::Object | OperandKind::List));
                let is_meant = self.merges(a, b) || self.merges(b, a);
                (is_meant && !(is_container(a) && is_container(b))).then_some(JSON_CONCAT)
            }
            Expr::Binary(operator, a, b) if operator.comparison().is_some() => {
                compared(a, b, operator.is_ordering())
            }
            // A long list is sampled, since each literal is checked against the rows.
            Expr::In(first, rest) => rest.iter().take(16).find_map(|it| compared(first, it, false)),
            Expr::Call(Function::EqualsQuoted, operands) => {
                let (first, rest) = operands.split_first()?;
                let advice = rest.iter().take(16).find_map(|it| compared(first, it, false));
                advice.filter(|advice| *advice != VALUE_AS_TEXT)
            }
            Expr::Call(Function::Is | Function::NullIf, operands) => {
                compared(operands.first()?, operands.get(1)?, false)
            }
            _ => None,
        }
    }

    /// Returns true if `json` is JSON, and `other` is no part of a sentence that is being built around it.
    fn merges(self, json: &Expr<Leaf>, other: &Expr<Leaf>) -> bool {
        let is_prose = match other {
            Expr::Literal(Value::Text(text)) => Json::parse(text).is_err(),
            other => matches!(other, Expr::Binary(Operator::Concat, ..)),
        };
        !is_prose
            && !matches!(json, Expr::Literal(_))
            && self.kind(json).is_some_and(OperandKind::is_json)
    }

    fn comparison_advice(
        self,
        operand: &Expr<Leaf>,
        other: &Expr<Leaf>,
        is_ordering: bool,
    ) -> Option<&'static str> {
        let literal = match (operand, other) {
            (_, Expr::Literal(Value::Text(text))) => &**text,
            (Expr::Literal(_), _) | (_, Expr::Literal(_)) => return None,
            _ => {
                let kind = self.kind(operand).filter(|kind| kind.is_json())?;
                let is_wrong = is_ordering || kind != OperandKind::JsonScalar;
                return (is_wrong && self.kind(other)?.is_json()).then_some(if is_ordering {
                    JSON_ORDER
                } else {
                    JSON_EQUALITY
                });
            }
        };
        let (advice, applies) = match self.kind(operand)? {
            OperandKind::Boolean => (VALUE_AS_TEXT, true),
            OperandKind::Number => (
                VALUE_AS_TEXT,
                !is_ordering && (is_span(operand, literal) || is_other_spelling(literal)),
            ),
            OperandKind::Time => (TIME_AS_TEXT, is_other_time(literal)),
            OperandKind::Text => return None,
            _ if is_ordering => (JSON_ORDER, true),
            OperandKind::Object => (JSON_EQUALITY, literal != "{}"),
            OperandKind::List => (JSON_EQUALITY, literal != "[]"),
            OperandKind::JsonScalar => {
                (JSON_EQUALITY, Json::parse(literal).is_err() || is_other_spelling(literal))
            }
        };
        applies.then_some(advice)
    }
}

/// Returns true if a difference is compared with a text such as `2 days`.
fn is_span(operand: &Expr<Leaf>, literal: &str) -> bool {
    matches!(operand, Expr::Binary(Operator::Subtract, ..)) && amount_of(literal.trim()).is_none()
}

/// Returns true for a number that is not written as it is printed, such as `09` or `2.50`.
fn is_other_spelling(literal: &str) -> bool {
    number_of(literal).is_none() && amount_of(literal.trim()).is_some()
}

/// Returns true for a text that may be a time elsewhere. The beginning of a time, such as `2026-01`,
/// is ordered among times as its author expects.
fn is_other_time(literal: &str) -> bool {
    const FORM: &[u8] = b"0000-00-00T00:00";
    let fits = |(found, wanted): (u8, &u8)| {
        if *wanted == b'0' { found.is_ascii_digit() } else { found == *wanted }
    };
    let is_beginning = literal.len() <= FORM.len() && literal.bytes().zip(FORM).all(fits);
    let may_be_time = literal.bytes().any(|byte| byte.is_ascii_digit())
        || TIME_WORDS.iter().any(|word| literal.eq_ignore_ascii_case(word));
    may_be_time && !is_beginning && OperandKind::of_text(literal) != OperandKind::Time
}
