//! Finds the highest rank that is read of a nested SELECT, as in
//! `SELECT * FROM (SELECT ROW_NUMBER() OVER (…) AS n …) WHERE n <= 10`. The nested SELECT then hides
//! the other rows. The condition stays where it is, so a limit that is not found only costs time.

use alloc::string::String;

use super::{Dataflow, names};
use crate::Value;
use crate::sql::{
    Expr, FromItem, HIDDEN, InnerSelect, JoinConstraint, Leaf, Operator, PathStep, Select,
    SelectItem, SourceKind, Statement,
};

/// The maximum number of SELECTs that may hand a rank on before one limits it.
const MAX_BETWEEN: usize = 8;

impl Dataflow {
    /// Hides the rows whose ranks the later `selects` do not read. `self` computes the SELECT with
    /// the number `inner`, and has these columns.
    pub(crate) fn limit_ranks(
        &mut self,
        selects: &[InnerSelect],
        inner: usize,
        columns: &[String],
    ) {
        if let Some(window_fns) = self.result.window_fns_mut() {
            window_fns.limit_ranks(&|column| {
                RankColumn { inner, name: &columns[column], columns }.highest(selects, MAX_BETWEEN)
            });
        }
    }
}

/// A column of a nested SELECT that is a rank.
#[derive(Clone, Copy)]
struct RankColumn<'a> {
    inner: usize,
    name: &'a str,
    /// All columns of that SELECT. Where they are unknown, only the exact name is recognised.
    columns: &'a [String],
}

impl<'a> RankColumn<'a> {
    /// Returns the highest rank that any SELECT reads, or `None` if one of them has no limit.
    #[cold]
    fn highest(self, selects: &'a [InnerSelect], between: usize) -> Option<i64> {
        let mut highest = None;
        for (number, InnerSelect { statement, .. }) in
            selects.iter().enumerate().skip(self.inner + 1)
        {
            for select in &statement.selects {
                for (place, source) in select.sources().enumerate() {
                    if !matches!(source.reads, SourceKind::Inner(read) if read == self.inner) {
                        continue;
                    }
                    let later = || {
                        self.handed_on(statement, number)?.highest(selects, between.checked_sub(1)?)
                    };
                    highest =
                        highest.max(Some(self.limit_in(select, place, source).or_else(later)?));
                }
            }
        }
        highest
    }

    /// Returns the limit that a SELECT puts on the rank in its source at a place.
    ///
    /// A LEFT JOIN may have a row without a partner once rows are hidden. It has NULL as its rank,
    /// which meets no limit either.
    fn limit_in(self, select: &Select, place: usize, source: &FromItem) -> Option<i64> {
        let mut limit = select.filter.as_ref().and_then(|filter| self.limit(filter, source));
        for (joined, join) in (1..).zip(&select.joins) {
            if let JoinConstraint::Condition(on) = &join.on
                && !join.is_right
                && (joined == place || joined > place && !join.is_left)
            {
                limit = lower(limit, self.limit(on, source));
            }
        }
        limit
    }

    /// Returns the highest rank for which a condition can be true.
    fn limit(self, condition: &Expr<Leaf>, source: &FromItem) -> Option<i64> {
        let whole = |expr: &Expr<Leaf>| match expr {
            Expr::Literal(Value::Int(number)) => Some(*number),
            _ => None,
        };
        let (operator, low, high) = match condition {
            Expr::Binary(Operator::And, a, b) => {
                return lower(self.limit(a, source), self.limit(b, source));
            }
            Expr::Binary(Operator::Or, a, b) => {
                return Some(self.limit(a, source)?.max(self.limit(b, source)?));
            }
            Expr::In(rank, ranks) if self.is(rank, source) => {
                return ranks.iter().try_fold(0, |most, rank| Some(whole(rank)?.max(most)));
            }
            Expr::Binary(Operator::Equal, a, b) if whole(a).is_some() => (Operator::Equal, b, a),
            Expr::Binary(Operator::Greater, a, b) => (Operator::Less, b, a),
            Expr::Binary(Operator::GreaterOrEqual, a, b) => (Operator::LessOrEqual, b, a),
            Expr::Binary(operator, a, b) => (*operator, a, b),
            _ => return None,
        };
        let number = whole(high).filter(|_| self.is(low, source))?;
        match operator {
            Operator::Less => Some(number.saturating_sub(1)),
            Operator::LessOrEqual | Operator::Equal => Some(number),
            _ => None,
        }
    }

    /// Returns true if an expression is the rank in a source. A name that another source has too is
    /// refused later.
    fn is(self, expr: &Expr<Leaf>, source: &FromItem) -> bool {
        let Expr::Leaf(Leaf::Name(name)) = expr else { return false };
        let field = match name.steps.as_slice() {
            [PathStep::Field(field)] if !source.is_helper => field,
            [PathStep::Field(view), PathStep::Field(field)]
                if view.eq_ignore_ascii_case(&source.qualifier) =>
            {
                field
            }
            _ => return false,
        };
        *names::find(self.columns, field).map_or(field, |column| &self.columns[column]) == self.name
    }

    /// Returns the rank as a column of a statement that reads it, if each row of that statement
    /// comes from one ranked row alone.
    fn handed_on(self, statement: &'a Statement, inner: usize) -> Option<Self> {
        let ([select], None, 0) = (&*statement.selects, statement.limit, statement.skipped) else {
            return None;
        };
        if !select.joins.is_empty() || select.is_more() {
            return None;
        }
        if !select.names.is_empty() {
            let mut shown = self.columns.iter().filter(|name| *name != HIDDEN);
            let column = shown.position(|name| name == self.name)?;
            let name = select.names.get(column).map_or(self.name, String::as_str);
            return Some(Self { inner, name, columns: &[] });
        }
        let name = select.items.iter().find_map(|item| match item {
            SelectItem::Everything(..) => Some(self.name),
            SelectItem::Column { expr, name, .. } => self.is(expr, &select.from).then_some(&**name),
        })?;
        let is_all = matches!(*select.items, [SelectItem::Everything(..)]);
        Some(Self { inner, name, columns: if is_all { self.columns } else { &[] } })
    }
}

fn lower(a: Option<i64>, b: Option<i64>) -> Option<i64> {
    a.zip(b).map(|(a, b)| a.min(b)).or(a).or(b)
}
