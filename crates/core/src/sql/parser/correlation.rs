//! Decorrelation: removes the outer names from a subquery, so that it can be a view of its own.
//!
//! If it has them only in equalities of its WHERE, their other sides become its keys. Otherwise it
//! is joined with its domain, a view that has each combination of the outer values once, and the
//! name of a combination is its key.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use super::outer::has_name;
use super::state::{Parser, binary};
use crate::Value;
use crate::sql::ast::expr::{Aggregation, Expr, Leaf, Operator, QualifiedName, SortTerm};
use crate::sql::ast::function::Function;
use crate::sql::ast::select::{JoinClause, JoinConstraint, Qualify, Select, SelectItem, Statement};
use crate::sql::error::SqlError;

/// The size of the largest condition that is copied to make a domain smaller.
const MAX_NARROWING: usize = 200;

/// A subquery with its outer names.
pub(super) struct CorrelatedSubquery<'a> {
    pub(super) body: &'a mut Select,
    pub(super) order: &'a mut [SortTerm],
    pub(super) names: &'a [QualifiedName],
    /// True for `EXISTS`.
    pub(super) asks_for_any: bool,
    pub(super) offset: usize,
}

/// An expression over the outer SELECT and the expression of the subquery that equals it.
pub(super) type KeyPair = (Expr<Leaf>, Expr<Leaf>);

/// The operands of the ANDs in the WHERE of a subquery.
#[derive(Default)]
struct SubqueryConjuncts {
    own: Vec<Expr<Leaf>>,
    keys: Vec<KeyPair>,
    /// The other comparisons of the two, each read from the inner expression to the outer one.
    comparisons: Vec<(Operator, KeyPair)>,
    has_others: bool,
}

impl Parser<'_> {
    /// Removes the outer names from a subquery. Returns its keys, and the name of its domain if it
    /// has one.
    pub(super) fn decorrelate(
        &mut self,
        subquery: CorrelatedSubquery<'_>,
        around: &Select,
    ) -> Result<(Vec<KeyPair>, Option<String>), SqlError> {
        let CorrelatedSubquery { body, order, names, asks_for_any, offset } = subquery;
        if names.is_empty() {
            return Ok((Vec::new(), None));
        }
        let filter = body.filter.take();
        let mut parts = SubqueryConjuncts::of(filter.as_ref(), names);
        for expr in body.exprs().chain(order.iter().map(|term| &term.expr)) {
            parts.has_others |= has_name(expr, &|name| names.contains(name));
        }
        if !parts.has_others && parts.comparisons.is_empty() {
            body.filter = Expr::all_of(parts.own);
            return Ok((parts.keys, None));
        }
        if let Some(name) = names.iter().find(|name| !self.nested.is_own(around, name)) {
            let construct = format!(
                "`{name}` from two levels out in a SELECT that is not correlated by equalities \
                 alone; write a JOIN"
            );
            return Err(SqlError::unsupported(construct, name.offset));
        }
        body.filter = filter;
        if asks_for_any && !parts.has_others && parts.comparisons.len() == 1 && !body.is_more() {
            *body = self.witnesses(body.clone(), parts);
        }
        // A right join would not pair its rows without a partner with a domain before it.
        let is_last = body.joins.iter().any(|join| join.is_right);
        let is_outer = |join: &JoinClause| matches!(&join.on, JoinConstraint::Condition(on) if has_name(on, &|name| names.contains(name)));
        if is_last && body.joins.iter().any(is_outer) {
            let construct = "an outer column in ON, beside a RIGHT or FULL JOIN; write it in WHERE";
            return Err(SqlError::unsupported(construct, offset));
        }
        let domain = self.new_name();
        for expr in body.exprs_mut().chain(order.iter_mut().map(|term| &mut term.expr)) {
            read_from(&domain, names, expr)?;
        }
        let values = names.iter().map(|name| Expr::Leaf(Leaf::Name(name.clone())));
        let identity = Expr::Call(Function::Identity, values.clone().collect());
        let mut columns = vec![(key(0), identity.clone())];
        for (number, value) in (1..).zip(values) {
            // Unlike GROUP BY, MAX keeps `1.0` a decimal.
            columns.push((key(number), aggregate(Aggregation::Max, value, offset)));
        }
        let rows = self.rows_of(around)?;
        let select =
            Select { items: items(&columns, offset), group: vec![identity.clone()], ..rows };
        let first = self.source_of(Statement::new(vec![select]), Some(domain.clone()), offset);
        let (place, source) = if is_last {
            (body.joins.iter().take_while(|join| !join.source.is_helper).count(), first)
        } else {
            (0, core::mem::replace(&mut body.from, first))
        };
        body.joins.insert(
            place,
            JoinClause { source, is_left: false, is_right: false, on: JoinConstraint::Every },
        );
        Ok((vec![(identity, column(&domain, &key(0), offset))], Some(domain)))
    }

    /// Returns a SELECT without columns that has at least the rows that pass the WHERE of another.
    fn rows_of(&mut self, around: &Select) -> Result<Select, SqlError> {
        let mut rows = Select::new(Vec::new(), around.from.clone(), around.offset);
        for join in around.joins.iter().filter(|join| !join.source.is_helper) {
            // Each subquery has a copy of the joins, so they count as copied operands.
            self.copy(match &join.on {
                JoinConstraint::Condition(on) => on,
                _ => &Expr::Literal(Value::Null),
            })?;
            rows.joins.push(join.clone());
        }
        let mut narrowing = Vec::new();
        for part in
            around.filter.iter().flat_map(|all| all.operands(Operator::And)).take(MAX_NARROWING)
        {
            if part.size() <= MAX_NARROWING
                && !has_name(part, &|name| !self.nested.is_own(&rows, name))
            {
                narrowing.push(self.copy(part)?);
            }
        }
        Ok(Select { filter: Expr::all_of(narrowing), ..rows })
    }

    /// Returns a SELECT that has rows whenever `body` has, but reads only a few for each key: some
    /// value is greater than `x` if the greatest is, and one differs from `x` if one of any two does.
    fn witnesses(&mut self, mut body: Select, parts: SubqueryConjuncts) -> Select {
        let SubqueryConjuncts { own, mut keys, mut comparisons, .. } = parts;
        let (operator, (outside, value)) = comparisons.remove(0);
        let offset = body.offset;
        body.group = keys.iter().map(|(_, inside)| inside.clone()).collect();
        body.filter = Expr::all_of(own);
        let witness = if operator == Operator::NotEqual {
            let value = Expr::Call(Function::Common, vec![value]);
            let last_null =
                SortTerm { expr: value.clone(), is_downwards: false, offset, nulls: Some(offset) };
            let partition = body.group.clone();
            let order = vec![last_null];
            body.qualify = Some(Qualify { partition, order, limit: 2 });
            body.group.push(value.clone());
            value
        } else {
            body.group.push(Expr::Call(Function::OrderClass, vec![value.clone()]));
            let is_greater = matches!(operator, Operator::Greater | Operator::GreaterOrEqual);
            aggregate(if is_greater { Aggregation::Max } else { Aggregation::Min }, value, offset)
        };
        let name = self.new_name();
        let last = keys.len();
        keys.push((outside, witness));
        let mut columns = Vec::new();
        let mut conditions = Vec::new();
        for (number, (outside, inside)) in keys.into_iter().enumerate() {
            let operator = if number == last { operator } else { Operator::Equal };
            conditions.push(binary(operator, column(&name, &key(number), offset), outside));
            columns.push((key(number), inside));
        }
        body.items = items(&columns, offset);
        let from = self.source_of(Statement::new(vec![body]), Some(name), offset);
        Select { filter: Expr::all_of(conditions), ..Select::new(Vec::new(), from, offset) }
    }
}

impl SubqueryConjuncts {
    fn of(filter: Option<&Expr<Leaf>>, names: &[QualifiedName]) -> Self {
        let has_outer = |expr: &Expr<Leaf>| has_name(expr, &|name| names.contains(name));
        let is_outer = |expr: &Expr<Leaf>| !has_name(expr, &|name| !names.contains(name));
        let mut parts = Self::default();
        for part in filter.into_iter().flat_map(|all| all.operands(Operator::And)) {
            if !has_outer(part) {
                parts.own.push(part.clone());
                continue;
            }
            let comparison = match part {
                Expr::Binary(operator, a, b) if is_outer(b) && !has_outer(a) => {
                    operator.mirrored().map(|_| (*operator, b, a))
                }
                Expr::Binary(operator, a, b) if is_outer(a) && !has_outer(b) => {
                    operator.mirrored().map(|mirrored| (mirrored, a, b))
                }
                _ => None,
            };
            match comparison.map(|(operator, a, b)| (operator, (**a).clone(), (**b).clone())) {
                Some((Operator::Equal, outside, inside)) => {
                    parts.keys.push((outside, Expr::Call(Function::Common, vec![inside])));
                }
                Some((operator, outside, inside)) => {
                    parts.comparisons.push((operator, (outside, inside)));
                }
                None => parts.has_others = true,
            }
        }
        parts
    }
}

/// Replaces outer names with the columns of their domain.
fn read_from(domain: &str, names: &[QualifiedName], expr: &mut Expr<Leaf>) -> Result<(), SqlError> {
    let mut result = Ok(());
    expr.for_each_leaf_mut(&mut |leaf| match leaf {
        Leaf::Name(name) => {
            if let Some(place) = names.iter().position(|outer| outer == name) {
                *name = QualifiedName::of(vec![domain.into(), key(place + 1)], name.offset);
            }
        }
        Leaf::Aggregate(_, Some(argument), offset) if result.is_ok() => {
            // In the standard, such an aggregate belongs to the outer SELECT.
            let is_outer = has_name(argument, &|name| names.contains(name))
                && !has_name(argument, &|name| !names.contains(name));
            let construct = "an aggregate of outer columns alone; write it in the outer SELECT";
            result = if is_outer {
                Err(SqlError::unsupported(construct, *offset))
            } else {
                read_from(domain, names, argument)
            };
        }
        Leaf::Aggregate(..) => {}
    });
    result
}

pub(super) fn aggregate(of: Aggregation, argument: Expr<Leaf>, offset: usize) -> Expr<Leaf> {
    Expr::Leaf(Leaf::Aggregate(of, Some(Box::new(argument)), offset))
}

pub(super) fn items(columns: &[(String, Expr<Leaf>)], offset: usize) -> Vec<SelectItem> {
    let item = |(name, expr): &(String, Expr<Leaf>)| SelectItem::Column {
        expr: expr.clone(),
        name: name.clone(),
        offset,
    };
    columns.iter().map(item).collect()
}

pub(super) fn column(of: &str, name: &str, offset: usize) -> Expr<Leaf> {
    Expr::Leaf(Leaf::Name(QualifiedName::of(vec![of.into(), name.into()], offset)))
}

pub(super) fn key(number: usize) -> String {
    format!("key {number}")
}
