//! The condition of a search box, `column LIKE '%text%'`. The evaluator would copy the text of every row for it.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use super::filter::contains_as_written;
use crate::dataflow::{Operand, RowScope};
use crate::sql::{Expr, Function, Operator};
use crate::value::cell::Dictionary;

#[derive(Debug, Clone)]
pub(super) struct TextSearch {
    column: usize,
    /// ASCII in lower case, without wildcards.
    lower: String,
    /// True for `ILIKE`, to which some other letters equal those of ASCII.
    folds_unicode: bool,
}

impl TextSearch {
    /// Returns the searches of a condition that is true if one of them finds its text, and has no other parts.
    pub(super) fn all_of(expr: &Expr<Operand>, dictionary: &Dictionary) -> Option<Vec<Self>> {
        match expr {
            Expr::Binary(Operator::Or, one, other) => {
                let mut all = Self::all_of(one, dictionary)?;
                all.append(&mut Self::all_of(other, dictionary)?);
                Some(all)
            }
            Expr::Call(function @ (Function::Like | Function::LikeInAnyCase), arguments) => {
                let [Expr::Leaf(Operand::Column(column)), Expr::Leaf(Operand::Constant(pattern))] =
                    &arguments[..]
                else {
                    return None;
                };
                let pattern = dictionary.text_at(pattern.text_code()?);
                let text = pattern.strip_prefix('%')?.strip_suffix('%')?;
                let is_plain = text.is_ascii() && !text.contains(['%', '_', '\\']);
                let folds_unicode = *function == Function::LikeInAnyCase;
                is_plain.then(|| {
                    vec![Self { column: *column, lower: text.to_ascii_lowercase(), folds_unicode }]
                })
            }
            _ => None,
        }
    }

    /// Returns true if a search finds its text in a row. Returns none if only the evaluator can tell.
    pub(super) fn any(searches: &[Self], scope: &RowScope<'_>) -> Option<bool> {
        for Self { column, lower, folds_unicode } in searches {
            let text = scope.dictionary.text_at(scope.row[*column].text_code()?);
            if contains_as_written(text, lower) {
                return Some(true);
            }
            if *folds_unicode && !text.is_ascii() {
                return None;
            }
        }
        Some(false)
    }
}
