//! Turns SELECTs within expressions (subqueries) into joins.
//!
//! Each subquery becomes a small view that is joined to the rows of the outer SELECT. For `IN`,
//! that view has each value once. For `EXISTS`, it has one row if there are any. For a SELECT used
//! as a value, it has that value. A correlated subquery names columns of the outer SELECT, and its
//! view has one result for each of their values.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use super::correlation::{CorrelatedSubquery, aggregate, column, items, key};
use super::outer::{FIRST_OF_EACH, has_name, is_named, plain};
use super::scope::{NestedSelects, Subquery, SubqueryKind};
use super::select::statement;
use super::state::{Parser, binary};
use crate::Value;
use crate::sql::ast::expr::{Aggregation, Expr, Leaf, Operator, PathStep, QualifiedName, SortTerm};
use crate::sql::ast::function::Function;
use crate::sql::ast::select::{
    FromItem, JoinClause, JoinConstraint, Qualify, Select, SelectItem, Statement,
};
use crate::sql::error::SqlError;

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

/// The columns of the views: `found` is not NULL if there is a match, `unsure` is true if NULL is
/// among the values, and `value` is the value of a SELECT.
const FOUND: &str = "(found)";
const UNSURE: &str = "(unsure)";
const VALUE: &str = "(value)";

impl Parser<'_> {
    /// Parses `(SELECT …)` as a value. The opening parenthesis is already taken.
    #[inline(never)]
    pub(super) fn value_of_select(&mut self) -> Result<Expr<Leaf>, SqlError> {
        let offset = self.offset();
        let statement = self.enclosed()?;
        self.value_of(statement, offset)
    }

    fn value_of(
        &mut self,
        mut statement: Statement,
        offset: usize,
    ) -> Result<Expr<Leaf>, SqlError> {
        if let [select] = statement.selects.as_mut_slice() {
            select.move_having_into_value()?;
        }
        let nothing = self.of_nothing(&statement);
        let name = self.subquery(SubqueryKind::Value, statement, offset);
        let value = column(&name, VALUE, offset);
        let Some(nothing) = nothing else { return Ok(value) };
        let is_nothing = Expr::IsNull(Box::new(column(&name, FOUND, offset)));
        Ok(Expr::Case(vec![(is_nothing, nothing)], Box::new(value)))
    }

    /// Returns the value of an aggregate over no rows, or `None` if the subquery is not an aggregate
    /// over all rows, or if its view has a row even then.
    fn of_nothing(&self, statement: &Statement) -> Option<Expr<Leaf>> {
        let [select] = statement.selects.as_slice() else { return None };
        let [SelectItem::Column { expr, .. }] = select.items.as_slice() else { return None };
        let is_cut = statement.limit == Some(0) || statement.skipped > 0;
        if !select.group.is_empty() || !expr.has_aggregate() || is_cut {
            return None;
        }
        let outer = self.nested.foreign_names(select, &statement.order);
        let nothing = expr.try_map(&mut |node| {
            Ok::<_, SqlError>(match node {
                Expr::Leaf(Leaf::Aggregate(
                    Aggregation::Count | Aggregation::CountDistinct,
                    ..,
                )) => Some(Expr::Literal(Value::Int(0))),
                Expr::Leaf(Leaf::Name(name)) if outer.contains(name) => Some(node.clone()),
                Expr::Leaf(Leaf::Aggregate(Aggregation::List(list), ..)) => Some(list.of_nothing()),
                Expr::Leaf(_) => Some(Expr::Literal(Value::Null)),
                _ => None,
            })
        });
        // A division by zero leaves the row out.
        let mut may_lack_row = !outer.is_empty();
        expr.for_each_node(&mut |node| {
            may_lack_row |= matches!(node, Expr::Binary(Operator::Divide | Operator::Remainder, _, by)
                if by.has_aggregate());
        });
        nothing.ok().filter(|_| may_lack_row)
    }

    /// Parses `EXISTS (SELECT …)`. The keyword is already taken.
    #[inline(never)]
    pub(super) fn exists(&mut self) -> Result<Expr<Leaf>, SqlError> {
        self.expect_symbol("(", "`(`")?;
        let offset = self.offset();
        let statement = self.enclosed()?;
        let name = self.subquery(SubqueryKind::Exists, statement, offset);
        Ok(is_not_null(column(&name, FOUND, offset)))
    }

    /// Parses `first IN (SELECT …)`. The opening parenthesis is already taken.
    #[inline(never)]
    pub(super) fn in_select(&mut self, first: Expr<Leaf>) -> Result<Expr<Leaf>, SqlError> {
        let offset = self.offset();
        let kind = SubqueryKind::Holds(self.copy(&first)?);
        let statement = self.enclosed()?;
        if let [select] = statement.selects.as_slice()
            && select.having.is_none()
            && self.of_nothing(&statement).is_some()
            && !self.nested.foreign_names(select, &[]).is_empty()
        {
            // An aggregate over all rows is exactly one value.
            return Ok(binary(Operator::Equal, first, self.value_of(statement, offset)?));
        }
        let name = self.subquery(kind, statement, offset);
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

    /// Parses a SELECT and the parenthesis after it.
    fn enclosed(&mut self) -> Result<Statement, SqlError> {
        let statement = statement(self)?;
        self.expect_symbol(")", "`)`")?;
        Ok(statement)
    }

    /// Notes a subquery to be joined later. Returns the name of its view.
    fn subquery(&mut self, kind: SubqueryKind, statement: Statement, offset: usize) -> String {
        let name = self.new_name();
        self.nested.subqueries.push(Subquery { kind, statement, name: name.clone(), offset });
        name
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
                .any(|expr| has_name(expr, &|name| name.qualifier() == Some(&unsure)));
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
        let (mut body, mut order) = self.body(statement, &kind, select, offset)?;
        let asks_for_any = matches!(kind, SubqueryKind::Exists);
        if !matches!(kind, SubqueryKind::Value) {
            order.clear();
        }
        if asks_for_any && !body.is_grouped() {
            body.items.clear();
        }
        if !asks_for_any && matches!(*body.items, [SelectItem::Everything(..)]) {
            body.items = items(&[(VALUE.into(), body.value(offset)?)], offset);
        }
        let names = &self.nested.outer_names(&body, &order, select);
        let subquery =
            CorrelatedSubquery { body: &mut body, order: &mut order, names, asks_for_any, offset };
        let (keys, domain) = self.decorrelate(subquery, select)?;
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
            if let Some(domain) = domain {
                use_in_groups(&mut body, &domain, &self.nested)?;
            }
        }
        let columns =
            (0..).zip(&keys).map(|(number, (_, inner))| (key(number), inner.clone())).collect();
        let outside = keys.into_iter().map(|(outer, _)| outer).collect();
        let view = SubqueryView { name, body, columns, outside, offset };
        let view = match kind {
            SubqueryKind::Value => self.value(view, order, is_alone)?,
            SubqueryKind::Exists => self.existence(view),
            SubqueryKind::Holds(first) => {
                let view = self.values(view)?;
                if is_unsure {
                    self.join(select, view.of_null());
                }
                self.join(select, view.membership(first));
                return Ok(());
            }
        };
        if select.is_grouped() && names.iter().all(|name| is_group_key(select, name)) {
            use_in_groups(select, &view.name, &self.nested)?;
        }
        self.join(select, view);
        Ok(())
    }

    /// Builds the view for a SELECT used as a value. If it has several rows, the first one counts.
    fn value(
        &mut self,
        view: SubqueryView,
        order: Vec<SortTerm>,
        is_alone: bool,
    ) -> Result<SubqueryView, SqlError> {
        let SubqueryView { name, mut body, mut columns, outside, offset } = view;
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
                *value = aggregate(Aggregation::Max, value.clone(), offset);
            }
        }
        Ok(SubqueryView { name, body, columns, outside, offset })
    }

    /// Builds the view for `EXISTS`.
    fn existence(&mut self, view: SubqueryView) -> SubqueryView {
        let SubqueryView { name, mut body, mut columns, outside, offset } = view;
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
    fn values(&mut self, view: SubqueryView) -> Result<SubqueryView, SqlError> {
        let SubqueryView { name, mut body, mut columns, outside, offset } = view;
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
        around: &Select,
        offset: usize,
    ) -> Result<(Select, Vec<SortTerm>), SqlError> {
        self.nested.refuse_limit_for_each(&statement, around)?;
        let is_cut = match kind {
            SubqueryKind::Holds(_) => statement.limit.is_some(),
            SubqueryKind::Exists | SubqueryKind::Value => statement.limit == Some(0),
        };
        let is_more = |select: &Select| select.qualify.is_some() || !select.window_fns.is_empty();
        if statement.skipped == 0
            && !is_cut
            && matches!(&*statement.selects, [select] if !is_more(select))
        {
            let select = statement.selects.remove(0);
            return Ok((Select { is_distinct: false, ..select }, statement.order));
        }
        for select in &statement.selects {
            if let Some(name) = self.nested.outer_names(select, &[], around).first() {
                let construct = format!(
                    "the outer column `{name}` in a SELECT with UNION, LIMIT, OFFSET, QUALIFY or \
                     OVER; write a JOIN, with {FIRST_OF_EACH}"
                );
                return Err(SqlError::unsupported(construct, name.offset));
            }
        }
        Ok((self.all_of(statement, offset), Vec::new()))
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

    fn join(&mut self, select: &mut Select, view: SubqueryView) {
        let SubqueryView { name, body, columns, outside, .. } = view;
        let offset = body.offset;
        let equal = outside.into_iter().zip(&columns);
        let equal = equal.map(|(outer, (inner, _))| {
            binary(Operator::Equal, outer, column(&name, inner, offset))
        });
        let on = Expr::all_of(equal.collect());
        let body = Select { items: items(&columns, offset), ..body };
        let source = self.source_of(Statement::new(vec![body]), Some(name), offset);
        select.joins.push(JoinClause {
            source: FromItem { is_helper: true, ..source },
            is_left: true,
            is_right: false,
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

impl Select {
    /// Returns the expression of its only column.
    fn value(&self, offset: usize) -> Result<Expr<Leaf>, SqlError> {
        match self.items.as_slice() {
            [SelectItem::Column { expr, .. }] => Ok(expr.clone()),
            // The number of columns is checked when the view is known.
            [SelectItem::Everything(..)] if self.joins.is_empty() => {
                let steps = vec![PathStep::Field(self.from.qualifier.clone()), PathStep::ONLY];
                Ok(Expr::Leaf(Leaf::Name(QualifiedName { steps, offset })))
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
        let is_alias = |of: &QualifiedName| matches!(&*of.steps, [PathStep::Field(field)] if field.eq_ignore_ascii_case(name));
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
            let is_found = |name: &QualifiedName| {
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

/// Returns true if a SELECT groups by this column, with or without the name of its view.
fn is_group_key(select: &Select, name: &QualifiedName) -> bool {
    select.group.iter().any(|term| {
        matches!(term, Expr::Leaf(Leaf::Name(key))
            if key.steps.ends_with(&name.steps) || name.steps.ends_with(&key.steps))
    })
}

/// Makes the columns of a view usable in a SELECT with groups. Each is the same for all rows of a
/// group, so `MAX` of it is the value.
fn use_in_groups(select: &mut Select, name: &str, nested: &NestedSelects) -> Result<(), SqlError> {
    let is_it = |of: &QualifiedName| of.qualifier() == Some(name);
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
                    Some(aggregate(Aggregation::Max, node.clone(), of.offset))
                }
                Expr::Leaf(_) => Some(node.clone()),
                _ => None,
            })
        })
    };
    for index in 0..select.items.len() {
        // A column that GROUP BY names is a key already.
        let is_key = group.iter().any(|term| match term {
            Expr::Leaf(Leaf::Name(alias)) => {
                plain(alias).is_some_and(|alias| is_named(&select.items[index], alias))
                    && !nested.is_own(select, alias)
            }
            Expr::Literal(Value::Int(number)) => usize::try_from(*number) == Ok(index + 1),
            _ => false,
        });
        if let (SelectItem::Column { expr, .. }, false) = (&mut select.items[index], is_key) {
            *expr = known(expr)?;
        }
    }
    select.having = select.having.as_ref().map(known).transpose()?;
    Ok(())
}
