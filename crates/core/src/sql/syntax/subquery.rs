//! Turns SELECTs within expressions (subqueries) into joins.
//!
//! Each subquery becomes a small view that is joined to the rows of the outer SELECT. For `IN`,
//! that view has each value once. For `EXISTS`, it has one row if there are any. For a SELECT used
//! as a value, it has that value. A correlated subquery names columns of the outer SELECT, and its
//! view has one result for each of their values.

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use super::parser::{Parser, binary};
use super::scope::{Subquery, SubqueryKind};
use super::select::statement;
use crate::Value;
use crate::sql::error::SqlError;
use crate::sql::tree::expr::{Aggregation, Expr, Leaf, Name, Operator, PathStep, SortTerm};
use crate::sql::tree::function::Function;
use crate::sql::tree::select::{
    FromItem, JoinClause, JoinConstraint, Qualify, Select, SelectItem, Statement,
};

/// The view that holds the result of a subquery.
#[derive(Debug, Clone)]
struct SubqueryView {
    name: String,
    body: Select,
    /// The columns with their names. The first ones equal the expressions in `outside`, in their
    /// order.
    columns: Vec<(String, Expr<Leaf>)>,
    /// The expressions over columns of the outer SELECT.
    outside: Vec<Expr<Leaf>>,
    /// The position of the subquery in the text.
    offset: usize,
}

/// Pairs of an expression over the outer SELECT and the expression of the subquery that equals it.
type Pairs = Vec<(Expr<Leaf>, Expr<Leaf>)>;

/// The columns of the views: `found` is not NULL if there is a match, `unsure` is true if NULL is
/// among the values, and `value` is the value of a SELECT.
const FOUND: &str = "found";
const UNSURE: &str = "unsure";
const VALUE: &str = "value";

impl Parser<'_> {
    /// Parses `(SELECT …)` as a value. The opening parenthesis is already taken.
    #[inline(never)]
    pub(super) fn value_of_select(&mut self) -> Result<Expr<Leaf>, SqlError> {
        let offset = self.offset();
        let name = self.subquery(SubqueryKind::Value)?;
        let value = column(&name, VALUE, offset);
        let Some(nothing) = self.nested.subqueries.last().and_then(Subquery::of_nothing) else {
            return Ok(value);
        };
        let is_nothing = Expr::IsNull(Box::new(column(&name, FOUND, offset)));
        Ok(Expr::Case(vec![(is_nothing, nothing)], Box::new(value)))
    }

    /// Parses `EXISTS (SELECT …)`. The keyword is already taken.
    #[inline(never)]
    pub(super) fn exists(&mut self) -> Result<Expr<Leaf>, SqlError> {
        self.expect_symbol("(", "`(`")?;
        let offset = self.offset();
        let name = self.subquery(SubqueryKind::Exists)?;
        Ok(is_not_null(column(&name, FOUND, offset)))
    }

    /// Parses `first IN (SELECT …)`. The opening parenthesis is already taken.
    #[inline(never)]
    pub(super) fn in_select(&mut self, first: Expr<Leaf>) -> Result<Expr<Leaf>, SqlError> {
        let offset = self.offset();
        let kind = SubqueryKind::Holds(self.copy(&first)?);
        let name = self.subquery(kind)?;
        let truth = |truth: bool| Expr::Literal(Value::Bool(truth));
        let unsure = column(&null_view(&name), UNSURE, offset);
        let arms = vec![
            (is_not_null(column(&name, FOUND, offset)), truth(true)),
            // Nothing is in an empty set, not even NULL.
            (Expr::IsNull(Box::new(unsure.clone())), truth(false)),
            (
                binary(Operator::Or, unsure, Expr::IsNull(Box::new(first))),
                Expr::Literal(Value::Null),
            ),
        ];
        Ok(Expr::Case(arms, Box::new(truth(false))))
    }

    fn subquery(&mut self, kind: SubqueryKind) -> Result<String, SqlError> {
        let offset = self.offset();
        let mut statement = statement(self)?;
        self.expect_symbol(")", "`)`")?;
        if let (SubqueryKind::Value, [select]) = (&kind, statement.selects.as_mut_slice()) {
            select.move_having_into_value()?;
        }
        let name = self.new_name();
        self.nested.subqueries.push(Subquery { kind, statement, name: name.clone(), offset });
        Ok(name)
    }

    /// Joins the subqueries of a SELECT to it. They are those from the index `first` on.
    pub(super) fn join_subqueries(
        &mut self,
        mut select: Select,
        first: usize,
    ) -> Result<Select, SqlError> {
        let mut subqueries = self.nested.subqueries.split_off(first);
        if subqueries.is_empty() {
            return Ok(select);
        }
        select.filter = select.filter.map(without_null_test);
        while !subqueries.is_empty() {
            let subquery = subqueries.remove(0);
            let later = subqueries.iter().filter_map(|later| match &later.kind {
                SubqueryKind::Holds(first) => Some(first),
                SubqueryKind::Exists | SubqueryKind::Value => None,
            });
            let unsure = null_view(&subquery.name);
            let is_unsure = select
                .exprs()
                .chain(later)
                .any(|expr| mentions(expr, core::slice::from_ref(&unsure)));
            self.join_subquery(&mut select, subquery, is_unsure)?;
        }
        Ok(select)
    }

    fn join_subquery(
        &mut self,
        select: &mut Select,
        subquery: Subquery,
        is_unsure: bool,
    ) -> Result<(), SqlError> {
        let Subquery { kind, statement, name, offset } = subquery;
        let around: Vec<String> = select.qualifiers().map(Into::into).collect();
        let (mut body, order) = self.body(statement, &kind, offset);
        let keys = correlation(&mut body, &around, offset)?;
        let is_alone = body.is_grouped() && body.group.is_empty();
        if is_alone {
            // HAVING keeps the SELECT an aggregate over all rows, whichever columns it gets.
            body.having.get_or_insert(Expr::Literal(Value::Bool(true)));
        }
        if !keys.is_empty() && is_alone && !matches!(kind, SubqueryKind::Value) {
            let construct = "an aggregate in a SELECT that names columns of the one around it; \
                             write GROUP BY";
            return Err(SqlError::unsupported(construct, offset));
        }
        if body.is_grouped() {
            body.group.extend(keys.iter().map(|(_, inner)| inner.clone()));
        }
        let columns =
            (0..).zip(&keys).map(|(number, (_, inner))| (key(number), inner.clone())).collect();
        let outside = keys.into_iter().map(|(outer, _)| outer).collect();
        let answer = SubqueryView { name, body, columns, outside, offset };
        let answer = match kind {
            SubqueryKind::Value => self.value(answer, order, is_alone)?,
            SubqueryKind::Exists => self.existence(answer),
            SubqueryKind::Holds(first) => {
                let answer = self.values(answer)?;
                if is_unsure {
                    self.join(select, answer.of_null());
                }
                self.join(select, answer.membership(first));
                return Ok(());
            }
        };
        if answer.outside.is_empty() && select.is_grouped() {
            use_in_groups(select, &answer.name)?;
        }
        self.join(select, answer);
        Ok(())
    }

    /// Builds the view for a SELECT used as a value. If it has several rows, the first one counts.
    fn value(
        &mut self,
        answer: SubqueryView,
        order: Vec<SortTerm>,
        is_alone: bool,
    ) -> Result<SubqueryView, SqlError> {
        let SubqueryView { name, mut body, mut columns, outside, offset } = answer;
        let value = body.value(offset)?;
        let order = body.order_of_value(order, &value);
        columns.push((VALUE.into(), value));
        columns.push((FOUND.into(), Expr::Literal(Value::Bool(true))));
        if !is_alone {
            let partition = columns[..outside.len()].iter().map(|(_, expr)| expr.clone());
            let partition = partition.collect();
            body.qualify = Some(Qualify { partition, order, limit: 1 });
            // A group is one row of the result whichever of its rows comes first.
            body = self.nest(body, &mut columns);
            let (keys, values) = columns.split_at_mut(outside.len());
            body.group_by(keys);
            for (_, value) in values {
                let only = Some(Box::new(value.clone()));
                *value = Expr::Leaf(Leaf::Aggregate(Aggregation::Max, only, offset));
            }
        }
        Ok(SubqueryView { name, body, columns, outside, offset })
    }

    /// Builds the view for `EXISTS`.
    fn existence(&mut self, answer: SubqueryView) -> SubqueryView {
        let SubqueryView { name, mut body, mut columns, outside, offset } = answer;
        let found = (FOUND.into(), Expr::Literal(Value::Bool(true)));
        if body.is_more() {
            columns.push(found.clone());
            body = self.nest(body, &mut columns);
            columns.pop();
        }
        body.group_by(&columns);
        columns.push(found);
        SubqueryView { name, body, columns, outside, offset }
    }

    /// Builds a view with the values of a SELECT as its last column. Equal values are not yet
    /// merged.
    fn values(&mut self, answer: SubqueryView) -> Result<SubqueryView, SqlError> {
        let SubqueryView { name, mut body, mut columns, outside, offset } = answer;
        columns.push((FOUND.into(), body.value(offset)?));
        if body.is_more() {
            body = self.nest(body, &mut columns);
        }
        Ok(SubqueryView { name, body, columns, outside, offset })
    }

    /// Returns the subquery as a single SELECT, and the order of its rows. A statement that is more
    /// than that becomes a nested SELECT.
    fn body(
        &mut self,
        mut statement: Statement,
        kind: &SubqueryKind,
        offset: usize,
    ) -> (Select, Vec<SortTerm>) {
        let is_cut = match kind {
            SubqueryKind::Holds(_) => statement.limit.is_some(),
            SubqueryKind::Exists | SubqueryKind::Value => statement.limit == Some(0),
        };
        if statement.selects.len() > 1 || statement.skipped > 0 || is_cut {
            return (self.all_of(statement, offset), Vec::new());
        }
        let first = &statement.selects[0];
        if first.qualify.is_some() || !first.overs.is_empty() {
            return (self.all_of(statement, offset), Vec::new());
        }
        let order = core::mem::take(&mut statement.order);
        match statement.selects.pop() {
            Some(select) => (Select { is_distinct: false, ..select }, order),
            None => (self.all_of(statement, offset), order),
        }
    }

    /// Moves a SELECT with these columns into a nested one. Returns the outer SELECT and lets
    /// `columns` refer to the nested columns.
    fn nest(&mut self, select: Select, columns: &mut [(String, Expr<Leaf>)]) -> Select {
        let offset = select.offset;
        let items = items(columns, offset);
        let outer = self.all_of(Statement::new(vec![Select { items, ..select }]), offset);
        for (name, expr) in columns {
            *expr = column(&outer.from.qualifier, name, offset);
        }
        outer
    }

    fn join(&mut self, select: &mut Select, answer: SubqueryView) {
        let SubqueryView { name, body, columns, outside, .. } = answer;
        let offset = body.offset;
        let equal = outside.into_iter().zip(&columns);
        let equal = equal.map(|(outer, (inner, _))| {
            binary(Operator::Equal, outer, column(&name, inner, offset))
        });
        let on = equal.reduce(|a, b| binary(Operator::And, a, b));
        let body = Select { items: items(&columns, offset), ..body };
        let source = self.source_of(Statement::new(vec![body]), Some(name), offset);
        select.joins.push(JoinClause {
            source: FromItem { is_helper: true, ..source },
            is_left: true,
            on: on.map_or(JoinConstraint::Every, JoinConstraint::Condition),
        });
    }
}

impl SubqueryView {
    /// Returns the view that tells whether NULL is among the values in the last column.
    fn of_null(&self) -> Self {
        let Self { name, mut body, mut columns, outside, offset } = self.clone();
        let value = columns.pop().map(|(_, value)| value);
        body.group_by(&columns);
        let count = |argument: Option<Expr<Leaf>>| {
            Expr::Leaf(Leaf::Aggregate(Aggregation::Count, argument.map(Box::new), offset))
        };
        columns.push((UNSURE.into(), binary(Operator::Greater, count(None), count(value))));
        Self { name: null_view(&name), body, columns, outside, offset }
    }

    /// Returns the view that tells whether `first` is among the values in the last column.
    fn membership(self, first: Expr<Leaf>) -> Self {
        let Self { name, mut body, mut columns, mut outside, offset } = self;
        if let Some((_, value)) = columns.last_mut() {
            *value = Expr::Call(Function::Common, vec![value.clone()]);
        }
        body.group_by(&columns);
        outside.push(first);
        Self { name, body, columns, outside, offset }
    }
}

impl Subquery {
    /// Returns the value of an aggregate over no rows, or `None` if the subquery is not an
    /// aggregate over all rows.
    fn of_nothing(&self) -> Option<Expr<Leaf>> {
        let [select] = self.statement.selects.as_slice() else { return None };
        let [SelectItem::Column { expr, .. }] = select.items.as_slice() else { return None };
        let is_cut = self.statement.limit == Some(0) || self.statement.skipped > 0;
        if !select.group.is_empty() || !expr.has_aggregate() || is_cut {
            return None;
        }
        let nothing = expr.try_map(&mut |node| {
            Ok::<_, SqlError>(match node {
                Expr::Leaf(Leaf::Aggregate(
                    Aggregation::Count | Aggregation::CountDistinct,
                    ..,
                )) => Some(Expr::Literal(Value::Int(0))),
                Expr::Leaf(_) => Some(Expr::Literal(Value::Null)),
                _ => None,
            })
        });
        nothing.ok()
    }
}

impl Select {
    /// Returns the expression of its only column.
    fn value(&self, offset: usize) -> Result<Expr<Leaf>, SqlError> {
        match self.items.as_slice() {
            [SelectItem::Column { expr, .. }] => Ok(expr.clone()),
            // The number of columns is checked when the view is known.
            [SelectItem::Everything(..)] if self.joins.is_empty() => {
                let steps = vec![PathStep::Field(self.from.qualifier.clone()), PathStep::ONLY];
                Ok(Expr::Leaf(Leaf::Name(Name { steps, offset })))
            }
            _ => Err(SqlError::unsupported(
                "a SELECT of several columns; name the one that is meant",
                offset,
            )),
        }
    }

    /// Turns `SELECT x … HAVING c` without groups into `SELECT CASE WHEN c THEN x END …`, which is
    /// the same value. A missing result then always means that there were no rows.
    fn move_having_into_value(&mut self) -> Result<(), SqlError> {
        let [SelectItem::Column { expr, name, .. }] = self.items.as_mut_slice() else {
            return Ok(());
        };
        let is_aggregate = |having: &mut Expr<Leaf>| having.has_aggregate() || expr.has_aggregate();
        let Some(having) = self.having.take_if(|it| self.group.is_empty() && is_aggregate(it))
        else {
            return Ok(());
        };
        let is_alias = |of: &Name| matches!(&*of.steps, [PathStep::Field(field)] if field.eq_ignore_ascii_case(name));
        let having = having.try_map(&mut |node| {
            Ok::<_, SqlError>(match node {
                Expr::Leaf(Leaf::Name(of)) if is_alias(of) => Some(expr.clone()),
                Expr::Leaf(_) => Some(node.clone()),
                _ => None,
            })
        })?;
        *expr = Expr::Case(vec![(having, expr.clone())], Box::new(Expr::Literal(Value::Null)));
        Ok(())
    }

    /// Returns the order of its rows. A term may name the value by its number or alias.
    fn order_of_value(&self, order: Vec<SortTerm>, value: &Expr<Leaf>) -> Vec<SortTerm> {
        let is_value = |expr: &Expr<Leaf>| match (expr, self.items.as_slice()) {
            (Expr::Literal(_), _) => true,
            (Expr::Leaf(Leaf::Name(term)), [SelectItem::Column { name, .. }]) => {
                matches!(term.steps.as_slice(), [PathStep::Field(field)] if field == name)
            }
            _ => false,
        };
        let meant = |term: SortTerm| {
            if is_value(&term.expr) { SortTerm { expr: value.clone(), ..term } } else { term }
        };
        order.into_iter().map(meant).collect()
    }

    /// Groups the rows so that equal values in these columns give one row.
    fn group_by(&mut self, columns: &[(String, Expr<Leaf>)]) {
        self.group = columns.iter().map(|(_, expr)| expr.clone()).collect();
        if columns.is_empty() {
            let count = Expr::Leaf(Leaf::Aggregate(Aggregation::Count, None, self.offset));
            self.having = Some(binary(Operator::Greater, count, Expr::Literal(Value::Int(0))));
        }
    }
}

fn items(columns: &[(String, Expr<Leaf>)], offset: usize) -> Vec<SelectItem> {
    let item = |(name, expr): &(String, Expr<Leaf>)| SelectItem::Column {
        expr: expr.clone(),
        name: name.clone(),
        offset,
    };
    columns.iter().map(item).collect()
}

fn column(of: &str, name: &str, offset: usize) -> Expr<Leaf> {
    Expr::Leaf(Leaf::Name(Name::of(vec![of.into(), name.into()], offset)))
}

fn key(number: usize) -> String {
    format!("key {number}")
}

/// Returns the name of the second view for `IN`. It has a row if there are any values, and tells
/// whether NULL is among them.
fn null_view(name: &str) -> String {
    format!("{name} all")
}

fn is_not_null(expr: Expr<Leaf>) -> Expr<Leaf> {
    Expr::Not(Box::new(Expr::IsNull(Box::new(expr))))
}

/// Simplifies the `IN` tests of a WHERE condition. WHERE treats false and NULL alike, so the test
/// for NULL among the values is not needed.
fn without_null_test(condition: Expr<Leaf>) -> Expr<Leaf> {
    match condition {
        Expr::Binary(operator @ (Operator::And | Operator::Or), a, b) => {
            binary(operator, without_null_test(*a), without_null_test(*b))
        }
        Expr::Case(mut arms, otherwise) => {
            let is_found = |name: &Name| {
                name.is_of_subquery() && name.steps.last() == Some(&PathStep::Field(FOUND.into()))
            };
            match arms.as_slice() {
                [(Expr::Not(there), _), (_, _), (_, Expr::Literal(Value::Null))]
                    if matches!(&**there, Expr::IsNull(found)
                        if matches!(&**found, Expr::Leaf(Leaf::Name(name)) if is_found(name))) =>
                {
                    arms.swap_remove(0).0
                }
                _ => Expr::Case(arms, otherwise),
            }
        }
        condition => condition,
    }
}

fn see_names(expr: &Expr<Leaf>, see: &mut dyn FnMut(&Name)) {
    expr.for_each_leaf(&mut |leaf| match leaf {
        Leaf::Name(name) => see(name),
        Leaf::Aggregate(_, Some(argument), _) => see_names(argument, see),
        Leaf::Aggregate(_, None, _) => {}
    });
}

/// Returns true if an expression names a column of one of these views.
fn mentions(expr: &Expr<Leaf>, views: &[String]) -> bool {
    let mut found = false;
    see_names(expr, &mut |name| {
        let is_it = |view: &str| views.iter().any(|known| known.eq_ignore_ascii_case(view));
        found |= name.qualifier().is_some_and(is_it);
    });
    found
}

/// Removes the equalities with columns of the outer SELECT from WHERE and returns their two sides.
fn correlation(select: &mut Select, outer: &[String], offset: usize) -> Result<Pairs, SqlError> {
    let own: Vec<String> = select.qualifiers().map(Into::into).collect();
    let is_own = |view: &String| own.iter().any(|own| own.eq_ignore_ascii_case(view));
    let outer: Vec<String> = outer.iter().filter(|view| !is_own(view)).cloned().collect();
    let mut keys = Vec::new();
    let mut rest = None;
    let mut waiting: Vec<Expr<Leaf>> = select.filter.take().into_iter().collect();
    while let Some(part) = waiting.pop() {
        match part {
            Expr::Binary(Operator::And, a, b) => waiting.extend([*b, *a]),
            Expr::Binary(Operator::Equal, a, b) if mentions(&a, &outer) != mentions(&b, &outer) => {
                let (outside, inside) = if mentions(&a, &outer) { (*a, *b) } else { (*b, *a) };
                keys.push((outside, Expr::Call(Function::Common, vec![inside])));
            }
            part => {
                rest = Some(match rest {
                    Some(rest) => binary(Operator::And, rest, part),
                    None => part,
                });
            }
        }
    }
    select.filter = rest;
    let is_mixed = |(outside, _): &(Expr<Leaf>, Expr<Leaf>)| {
        let mut is_mixed = false;
        let is_outer = |view: &str| outer.iter().any(|known| known.eq_ignore_ascii_case(view));
        see_names(outside, &mut |name| is_mixed |= !name.qualifier().is_some_and(is_outer));
        is_mixed
    };
    if keys.iter().any(is_mixed) || select.exprs().any(|expr| mentions(expr, &outer)) {
        let construct = "a SELECT that names columns of the one around it, but for equalities joined \
                         by AND in its WHERE; write a JOIN";
        return Err(SqlError::unsupported(construct, offset));
    }
    Ok(keys)
}

/// Makes the result of an uncorrelated subquery usable in a SELECT with groups. It is the same for
/// all rows, so `MAX` of it is the value.
fn use_in_groups(select: &mut Select, name: &str) -> Result<(), SqlError> {
    let is_it = |of: &Name| of.qualifier() == Some(name);
    let mut is_asked = false;
    let items = select.items.iter().filter_map(SelectItem::expr);
    for expr in items.chain(&select.having) {
        expr.for_each_leaf(&mut |leaf| is_asked |= matches!(leaf, Leaf::Name(of) if is_it(of)));
    }
    if !is_asked {
        return Ok(());
    }
    if select.group.is_empty() {
        let construct = "a SELECT beside an aggregate without GROUP BY; write the aggregate in a \
                         SELECT in FROM";
        return Err(SqlError::unsupported(construct, select.offset));
    }
    let group = &select.group;
    let known = |expr: &Expr<Leaf>| {
        expr.try_map(&mut |node| {
            Ok::<_, SqlError>(match node {
                node if group.contains(node) => Some(node.clone()),
                Expr::Leaf(Leaf::Name(of)) if is_it(of) => {
                    let argument = Some(Box::new(node.clone()));
                    Some(Expr::Leaf(Leaf::Aggregate(Aggregation::Max, argument, of.offset)))
                }
                Expr::Leaf(_) => Some(node.clone()),
                _ => None,
            })
        })
    };
    for item in &mut select.items {
        if let SelectItem::Column { expr, .. } = item {
            *expr = known(expr)?;
        }
    }
    select.having = select.having.as_ref().map(known).transpose()?;
    Ok(())
}
