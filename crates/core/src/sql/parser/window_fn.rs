//! Parses window functions: `RANK() OVER (PARTITION BY … ORDER BY …)`.

use alloc::vec::Vec;

use super::select::whole;
use super::state::Parser;
use super::terms::partition_and_order;
use crate::Value;
use crate::sql::ast::expr::{Aggregation, Expr, Leaf, QualifiedName};
use crate::sql::ast::function::Function;
use crate::sql::ast::window_fn::{WindowCall, WindowFrame, WindowFunction};
use crate::sql::error::SqlError;

impl WindowFunction {
    /// Returns the function with this name, and the minimum and maximum number of arguments that it
    /// takes.
    fn find(word: &str) -> Option<(Self, (usize, usize))> {
        Some(match word.to_ascii_lowercase().as_str() {
            "row_number" => (Self::RowNumber, (0, 0)),
            "rank" => (Self::Rank, (0, 0)),
            "dense_rank" => (Self::DenseRank, (0, 0)),
            "lag" => (Self::Lag(1), (1, 3)),
            "lead" => (Self::Lag(-1), (1, 3)),
            "first_value" => (Self::First, (1, 1)),
            "last_value" => (Self::Last, (1, 1)),
            _ => return None,
        })
    }
}

impl Parser<'_> {
    /// Parses the call of a function that needs OVER. Returns `None` for other functions.
    pub(super) fn over_only(
        &mut self,
        word: &str,
        offset: usize,
    ) -> Result<Option<Expr<Leaf>>, SqlError> {
        let Some((mut function, (min_count, max_count))) = WindowFunction::find(word) else {
            return Ok(None);
        };
        let mut arguments = if self.take_symbol(")") { Vec::new() } else { self.list()? };
        if !(min_count..=max_count).contains(&arguments.len()) {
            let construct = "this number of arguments before OVER; ranks take none, FIRST_VALUE and \
                             LAST_VALUE one, LAG and LEAD a value, a distance and a default";
            return Err(SqlError::unsupported(construct, offset));
        }
        let default = if arguments.len() == 3 { arguments.pop() } else { None };
        if let WindowFunction::Lag(distance) = &mut function
            && arguments.len() == 2
        {
            let Some(Expr::Literal(Value::Int(rows @ 0..))) = arguments.pop() else {
                let construct = "a distance that is not a whole number";
                return Err(SqlError::unsupported(construct, offset));
            };
            *distance *= rows;
        }
        self.expect_word("OVER")?;
        let value = self.over(function, arguments.pop(), offset)?;
        let (Some(default), Some(call)) = (default, self.nested.window_fns.last().cloned()) else {
            return Ok(Some(value));
        };
        require_plain(&default, offset)?;
        // The default stands in for a missing row, not for a NULL in a row. A second call, of a
        // constant, tells them apart.
        let number = self.nested.next_number();
        let argument = Some(Expr::Literal(true.into()));
        self.nested.window_fns.push(WindowCall { number, argument, ..call });
        let is_missing =
            Expr::IsNull(Expr::Leaf(Leaf::Name(QualifiedName::of_over(number, offset))).into());
        let default = Expr::Case([(is_missing, default)].into(), Expr::Literal(Value::Null).into());
        Ok(Some(Expr::Call(Function::Coalesce, [value, default].into())))
    }

    /// Parses `OVER (…)` after an aggregate. The word is already taken.
    pub(super) fn over_aggregate(
        &mut self,
        expr: Expr<Leaf>,
        offset: usize,
    ) -> Result<Expr<Leaf>, SqlError> {
        let Expr::Leaf(Leaf::Aggregate(aggregate, argument, _)) = expr else {
            return Err(SqlError::unsupported("OVER after this function", offset));
        };
        if let Aggregation::List(_) | Aggregation::Percentile(_) | Aggregation::Spread(_) =
            aggregate
        {
            let construct =
                "OVER after this aggregate; write it with GROUP BY, and join that SELECT";
            return Err(SqlError::unsupported(construct, offset));
        }
        if aggregate.of_distinct() == aggregate
            && !matches!(aggregate, Aggregation::Min | Aggregation::Max)
        {
            return Err(SqlError::unsupported("DISTINCT before OVER", offset));
        }
        self.over(WindowFunction::Aggregate(aggregate), argument.map(|argument| *argument), offset)
    }

    fn over(
        &mut self,
        function: WindowFunction,
        argument: Option<Expr<Leaf>>,
        offset: usize,
    ) -> Result<Expr<Leaf>, SqlError> {
        if !self.nested.is_allowed() {
            let construct = "a window function here; write it in the `sql` of a view";
            return Err(SqlError::unsupported(construct, offset));
        }
        self.expect_symbol("(", "`(`")?;
        let (partition, order) = partition_and_order(self)?;
        let frame = self.frame()?;
        self.expect_symbol(")", "`)`")?;
        let terms = order.iter().map(|term| &term.expr);
        for expr in argument.iter().chain(&partition).chain(terms) {
            require_plain(expr, offset)?;
        }
        let number = self.nested.next_number();
        self.nested.window_fns.push(WindowCall {
            number,
            function,
            argument,
            partition,
            order,
            frame,
            offset,
        });
        Ok(Expr::Leaf(Leaf::Name(QualifiedName::of_over(number, offset))))
    }

    fn frame(&mut self) -> Result<WindowFrame, SqlError> {
        self.refuse(&["RANGE; write ROWS", "GROUPS; write ROWS"])?;
        if !self.take_word("ROWS") {
            return Ok(WindowFrame::ToEqual);
        }
        let is_between = self.take_word("BETWEEN");
        let rows = if self.take_word("UNBOUNDED") { u64::MAX } else { whole(self)? };
        self.expect_word("PRECEDING")?;
        if is_between {
            self.expect_word("AND")?;
            self.expect_word("CURRENT")?;
            self.expect_word("ROW")?;
        }
        Ok(WindowFrame::Rows(rows))
    }
}

/// Returns an error if a part of a window function has another one, or a SELECT.
fn require_plain(expr: &Expr<Leaf>, offset: usize) -> Result<(), SqlError> {
    let mut is_plain = true;
    expr.for_each_leaf(&mut |leaf| {
        is_plain &=
            !matches!(leaf, Leaf::Name(name) if name.over().is_some() || name.is_of_subquery());
    });
    let construct = "a SELECT or a window function within another one; name it in a SELECT in FROM";
    if is_plain { Ok(()) } else { Err(SqlError::unsupported(construct, offset)) }
}
