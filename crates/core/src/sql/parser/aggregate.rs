//! Parses the aggregates that make lists and statistics.

use alloc::boxed::Box;
use alloc::vec::Vec;
use alloc::{format, vec};

use super::state::Parser;
use super::terms::order_terms;
use crate::sql::ast::aggregate::{
    ListAggregate, ListForm, Percentile, PercentileChoice, VarianceKind,
};
use crate::sql::ast::expr::{Aggregation, Expr, Leaf, SortTerm};
use crate::sql::ast::function::Function;
use crate::sql::ast::json::JsonFunction;
use crate::sql::ast::nesting::JsonNesting;
use crate::sql::error::{SqlError, SqlProblem};
use crate::{Decimal, Value};

/// The parts of a call: `(DISTINCT arguments ORDER BY order)` or `(arguments) WITHIN GROUP (ORDER BY
/// order)`.
struct AggregateCall {
    is_distinct: bool,
    arguments: Vec<Expr<Leaf>>,
    order: Vec<SortTerm>,
    offset: usize,
}

impl Parser<'_> {
    /// Parses the call of an aggregate that makes a list or a statistic. Returns `None` for other
    /// functions. The opening parenthesis is already taken.
    #[inline(never)]
    pub(super) fn collection(
        &mut self,
        word: &str,
        offset: usize,
    ) -> Result<Option<Expr<Leaf>>, SqlError> {
        let name = &*word.to_ascii_lowercase();
        let list = |form, is_nullable| {
            Aggregation::List(ListAggregate { form, is_nullable, is_distinct: false, downwards: 0 })
        };
        let spread = |is_root, is_sample| Aggregation::Spread(VarianceKind { is_root, is_sample });
        let percentile = |choice| {
            let fraction = Percentile::WHOLE / 2;
            Aggregation::Percentile(Percentile { fraction, choice, is_downwards: false })
        };
        let aggregate = match name {
            "json_group_array" | "jsonb_group_array" => list(ListForm::Array, false),
            "json_agg" | "jsonb_agg" | "array_agg" => list(ListForm::Array, true),
            "json_group_object" | "jsonb_group_object" => list(ListForm::Object, false),
            "json_object_agg" | "jsonb_object_agg" => list(ListForm::Object, true),
            "group_concat" | "string_agg" | "listagg" => list(ListForm::Joined, true),
            "stddev" | "stddev_samp" => spread(true, true),
            "stddev_pop" => spread(true, false),
            "variance" | "var_samp" | "variance_samp" => spread(false, true),
            "var_pop" | "variance_pop" => spread(false, false),
            "median" | "percentile" | "percentile_cont" | "quantile_cont" => {
                percentile(PercentileChoice::Interpolated)
            }
            "percentile_disc" | "quantile_disc" | "quantile" => {
                percentile(PercentileChoice::Reaching)
            }
            _ => return Ok(None),
        };
        let call = self.aggregate_call(offset)?;
        let (aggregate, argument) = match aggregate {
            Aggregation::List(list) => self.entry(list, call)?,
            _ if call.is_distinct => {
                let construct = format!("DISTINCT in {name}; write SELECT DISTINCT in FROM");
                return Err(SqlError::unsupported(construct, offset));
            }
            Aggregation::Percentile(percentile) if name != "median" => {
                call.percentile(percentile, name)?
            }
            _ if name == "median" => (aggregate, call.only("median")?),
            _ => (aggregate, call.only(aggregate.name())?),
        };
        Ok(Some(Expr::Leaf(Leaf::Aggregate(aggregate, Some(Box::new(argument)), offset))))
    }

    fn aggregate_call(&mut self, offset: usize) -> Result<AggregateCall, SqlError> {
        let is_distinct = self.take_word("DISTINCT");
        if self.is_symbol("*") {
            let construct = "`*` here; name the columns, as in json_object('sku', sku)";
            return Err(SqlError::unsupported(construct, self.offset()));
        }
        let mut arguments = vec![self.expr()?];
        while self.take_symbol(",") {
            arguments.push(self.expr()?);
        }
        let mut order = self.order_in_call()?;
        if self.take_word("SEPARATOR") {
            arguments.push(self.expr()?);
        }
        self.expect_symbol(")", "`,`, ORDER BY or `)`")?;
        if order.is_empty() && self.take_word("WITHIN") {
            self.expect_word("GROUP")?;
            self.expect_symbol("(", "`(`")?;
            order = self.order_in_call()?;
            self.expect_symbol(")", "ORDER BY or `)`")?;
        }
        Ok(AggregateCall { is_distinct, arguments, order, offset })
    }

    fn order_in_call(&mut self) -> Result<Vec<SortTerm>, SqlError> {
        if !self.take_word("ORDER") {
            return Ok(Vec::new());
        }
        self.expect_word("BY")?;
        order_terms(self, false)
    }

    /// Returns a list with its one argument, which holds all expressions of the call.
    fn entry(
        &mut self,
        list: ListAggregate,
        call: AggregateCall,
    ) -> Result<(Aggregation, Expr<Leaf>), SqlError> {
        let AggregateCall { is_distinct, mut arguments, order, offset } = call;
        let mut list = ListAggregate { is_distinct, ..list };
        match (list.form, arguments.len()) {
            (ListForm::Array | ListForm::Joined, 1) => arguments.push(Expr::Literal(",".into())),
            (ListForm::Object, 2) => arguments.swap(0, 1),
            (ListForm::Joined, 2) => {}
            (form, found) => {
                let expected = match form {
                    ListForm::Array => "1 argument",
                    ListForm::Object => "a name and a value",
                    ListForm::Joined => "a value and at most a separator",
                };
                let problem = SqlProblem::Arguments { function: list.name(), expected, found };
                return Err(SqlError { offset, problem });
            }
        }
        // A term with NULLS becomes two.
        let limit = ListAggregate::MAX_TERMS / 2;
        if order.len() > limit {
            let problem =
                SqlProblem::TooMany { limit, parts: "terms in the order of an aggregate" };
            return Err(SqlError { offset, problem });
        }
        for SortTerm { expr, is_downwards, nulls, .. } in order {
            let is_null = nulls.map(|_| self.copy(&expr)).transpose()?;
            for term in is_null.map(|expr| Expr::IsNull(Box::new(expr))).into_iter().chain([expr]) {
                list.downwards |=
                    u64::from(is_downwards) << (arguments.len() - ListAggregate::VALUES);
                arguments.push(term);
            }
        }
        let entry = JsonFunction::Entry.over(&arguments, &|_| JsonNesting::Plain);
        Ok((Aggregation::List(list), Expr::Call(entry, arguments)))
    }
}

impl AggregateCall {
    /// Returns the only argument. An order does not change such an aggregate.
    fn only(mut self, function: &'static str) -> Result<Expr<Leaf>, SqlError> {
        let problem =
            SqlProblem::Arguments { function, expected: "1 argument", found: self.arguments.len() };
        let only = self.arguments.pop().filter(|_| self.arguments.is_empty());
        only.ok_or(SqlError { offset: self.offset, problem })
    }

    /// Returns the percentile of `(value, fraction)` or `(fraction) WITHIN GROUP (ORDER BY value)`,
    /// with the value.
    fn percentile(
        mut self,
        mut percentile: Percentile,
        name: &str,
    ) -> Result<(Aggregation, Expr<Leaf>), SqlError> {
        let refused = |what: &str| SqlError::unsupported(format!("{name} {what}"), self.offset);
        let fraction = self.arguments.pop();
        let value = match (self.arguments.pop(), self.order.pop()) {
            (Some(value), None) => {
                // Only SQLite has this form, and it chooses otherwise than the standard.
                if name == "percentile_disc" {
                    percentile.choice = PercentileChoice::Former;
                }
                Some(value)
            }
            (None, Some(SortTerm { expr: Expr::Call(Function::Collate, _), .. })) => {
                return Err(refused("with COLLATE; write ORDER BY with LIMIT and OFFSET"));
            }
            (None, Some(term)) => {
                percentile.is_downwards = term.is_downwards;
                Some(term.expr)
            }
            _ => None,
        };
        let value = value.filter(|_| self.arguments.is_empty() && self.order.is_empty());
        let value = value.ok_or_else(|| {
            refused(
                "in this form; write (value, fraction) or (fraction) WITHIN GROUP (ORDER BY value)",
            )
        })?;
        let is_percent = name == "percentile";
        let parts = |fraction: Decimal| {
            let digits = Percentile::DIGITS - if is_percent { 2 } else { 0 };
            let unit = 10_u64.pow(digits.checked_sub(fraction.scale())?);
            let parts = u64::try_from(fraction.mantissa()).ok()?.checked_mul(unit)?;
            (parts <= Percentile::WHOLE && fraction.exponent() == 0).then_some(parts)
        };
        let fraction = match fraction {
            Some(Expr::Literal(number @ (Value::Int(_) | Value::Decimal(_)))) => {
                number.as_decimal()
            }
            _ => None,
        };
        percentile.fraction = fraction.and_then(parts).ok_or_else(|| {
            refused(if is_percent {
                "at this place; write a number from 0 to 100, such as 95"
            } else {
                "at this place; write a number from 0 to 1, such as 0.95"
            })
        })?;
        Ok((Aggregation::Percentile(percentile), value))
    }
}
