//! The binder and planner: turns a parsed `SELECT` into a [`Dataflow`].
//!
//! [`names`] resolves columns and collects aggregates. [`conditions`] splits `WHERE` and `ON` into
//! conjuncts, [`join_order`] orders the sources, and [`join`] pushes each conjunct down. Planning
//! uses no statistics of rows, so every engine makes the same plan.

mod conditions;
mod enums;
mod identity;
mod join;
mod join_order;
mod names;
mod nesting;
mod numbers;
mod ranks;
mod window_fns;

use alloc::boxed::Box;
use alloc::rc::Rc;
use alloc::string::{String, ToString as _};
use alloc::vec;
use alloc::vec::Vec;

use super::group::GroupOperator;
use super::result::{ResultItems, ResultRows};
use super::top_k::{TopK, TopKSortKey};
use super::window_fn::WindowOperator;
use super::{Dataflow, Operand, ResultPlan, SelectBranch, Unnest};
use crate::Value;
use crate::sql::{
    EnumLabels, Expr, FromItem, JsonNesting, Leaf, NumberType, PathStep, Select, SortTerm,
    SourceKind, SqlError, SqlProblem, Statement, first_window_fn,
};
use crate::value::cell::Dictionary;
use join::WrittenJoins;
use names::{SelectInput, SelectNames};

/// The maximum number of sources of a statement. Each of them takes up to three stages, and their
/// numbers have 16 bits.
const MAX_SOURCES: usize = 21_845;

/// The shape of a source.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct SourceShape<'a> {
    pub(crate) columns: &'a [String],
    pub(crate) key_width: usize,
    /// The number of its first columns that are known to identify a row, or 0.
    pub(crate) key_columns: usize,
    /// A bit for each of the columns that together identify a row, or 0 if none are known.
    pub(crate) identity: u64,
    /// The extent to which the first columns are JSON. The others are plain.
    pub(crate) nesting: &'a [JsonNesting],
    /// The labels of each of the first columns that is an enum.
    pub(crate) enums: &'a [Option<EnumLabels>],
    /// The types of the numbers in the first columns. Those of the others are unknown.
    pub(crate) numbers: &'a [NumberType],
    /// The columns that it is sorted by before its keys, or none if it is sorted by more.
    pub(crate) order: Option<&'a [TopKSortKey]>,
}

/// Returns the sources of a statement with their positions in the text. A view that is read twice
/// is listed twice.
pub(crate) fn sources(statement: &Statement) -> impl Iterator<Item = (&SourceKind, usize)> {
    let sources = statement.selects.iter().flat_map(Select::sources);
    sources.map(|source| (&source.reads, source.offset))
}

/// Returns the query of a statement and the names of its columns. The shapes are those of the
/// [`sources`], in the same order.
pub(crate) fn bind(
    statement: &Statement,
    shapes: &[SourceShape<'_>],
    dictionary: &mut Dictionary,
) -> Result<(Dataflow, Vec<String>), SqlError> {
    if let Some((_, offset)) = sources(statement).nth(MAX_SOURCES) {
        let problem = SqlProblem::TooMany { limit: MAX_SOURCES, parts: "views in FROM and JOIN" };
        return Err(SqlError { offset, problem });
    }
    let mut bound: Vec<BoundSelect> = Vec::new();
    let mut inputs = Vec::new();
    let mut rest = shapes;
    for (number, select) in statement.selects.iter().enumerate() {
        let (shapes, after) = rest.split_at(1 + select.joins.len());
        rest = after;
        inputs.extend((0..shapes.len()).map(|input| (number, input)));
        let order = if statement.selects.len() == 1 { &*statement.order } else { &[] };
        bound.push(bind_select(select, shapes, order, number == 0, dictionary)?);
        let expected = bound[0].columns.len();
        let found = bound[number].columns.len();
        if expected != found {
            let [expected, found] = [0, number].map(|at| names::shown(&bound[at].columns));
            let problem = SqlProblem::Columns { expected, found };
            return Err(SqlError { offset: select.offset, problem });
        }
    }
    let columns = bound[0].columns.clone();
    let enums = common_enums(statement, &mut bound)?;
    let terms = if bound.len() == 1 {
        core::mem::take(&mut bound[0].terms)
    } else {
        column_terms(statement, &columns, &enums)?
    };
    let skipped = statement.skipped;
    let limit = statement.limit.map(|limit| limit.saturating_add(skipped));
    let top = |limit| TopK::new(Vec::new(), terms.clone(), limit);
    let is_ordered = !terms.is_empty() || limit.is_some() || skipped > 0;
    let order = is_ordered.then(|| top(limit));
    let skipped = (skipped > 0).then(|| top(Some(skipped)));
    let width = bound.iter().map(|bound| bound.branch.items.exprs.len()).max().unwrap_or(0);
    let identity = if let [only] = bound.as_slice() { only.identity } else { 0 };
    let shows_key = matches!(bound.as_slice(), [only] if only.shows_key);
    let mut branches = Vec::new();
    let mut qualify = Vec::new();
    let mut window_fns = None;
    let mut nesting = vec![JsonNesting::Plain; columns.len()];
    let mut numbers = bound[0].numbers.clone();
    let divides_unknown_types = bound.iter().any(|one| one.divides_unknown_types);
    for one in bound {
        for (all, own) in numbers.iter_mut().zip(one.numbers) {
            *all = all.or(own);
        }
        for (all, own) in nesting.iter_mut().zip(one.nesting) {
            *all = own.max(*all);
        }
        branches.push(one.branch);
        qualify.push(one.qualify);
        // The parser puts window functions into a SELECT of their own.
        window_fns = window_fns.or(one.window_fns);
    }
    number(&mut branches, dictionary);
    let result = ResultRows::new(columns.len(), width, qualify, [order, skipped], window_fns);
    let errors = Rc::default();
    Ok((
        Dataflow {
            branches,
            inputs,
            nesting,
            enums,
            numbers,
            divides_unknown_types,
            identity,
            shows_key,
            result,
            errors,
            is_new: true,
            computed: 0,
            work: 0,
        },
        columns,
    ))
}

/// Returns the labels of each column that is an enum in any branch.
fn common_enums(
    statement: &Statement,
    bound: &mut [BoundSelect],
) -> Result<Vec<Option<EnumLabels>>, SqlError> {
    let mut enums = vec![None; bound[0].columns.len()];
    for (one, select) in bound.iter_mut().zip(&statement.selects) {
        for (all, own) in enums.iter_mut().zip(&mut one.enums) {
            *all = EnumLabels::common(all.take(), own.take(), select.offset)?;
        }
    }
    Ok(enums)
}

/// Sets what distinguishes the branches of a UNION ALL: the prefixes of their keys and the numbers
/// of their stages. Pads all keys to one width.
fn number(branches: &mut [SelectBranch], dictionary: &mut Dictionary) {
    let is_union = branches.len() > 1;
    let width = branches.iter().map(|branch| branch.key_width).max().unwrap_or(0);
    let mut stage = 0;
    for (number, branch) in branches.iter_mut().enumerate() {
        let stages = 2 + 3 * branch.joins.len();
        branch.key_width = width + usize::from(is_union);
        branch.items.branch = number;
        branch.stage = stage;
        for join in &mut branch.joins {
            join.shift_stages(stage);
        }
        stage += u16::try_from(stages).unwrap_or(0);
        if is_union {
            branch.prefix = vec![dictionary.integer(i64::try_from(number).unwrap_or(0))];
        }
        if let ResultPlan::Group(group) = &mut branch.plan {
            group.prefix.clone_from(&branch.prefix);
            group.key_width = branch.key_width;
        }
    }
}

/// Returns the columns by which a UNION ALL is sorted.
fn column_terms(
    statement: &Statement,
    columns: &[String],
    enums: &[Option<EnumLabels>],
) -> Result<Vec<TopKSortKey>, SqlError> {
    let term = |term: &SortTerm| {
        let key = |column| {
            TopKSortKey::new(column, term.is_downwards, EnumLabels::of_column(enums, column))
        };
        if let Expr::Literal(number) = &term.expr {
            return numbered(number, columns.len(), term.offset).map(key);
        }
        let Expr::Leaf(Leaf::Name(name)) = &term.expr else {
            let construct = "anything but a column in ORDER BY after UNION ALL";
            return Err(SqlError::unsupported(construct, term.offset));
        };
        let column = match name.steps.as_slice() {
            [PathStep::Field(field)] => names::find(columns, field),
            _ => None,
        };
        column.map(key).ok_or_else(|| SqlError::unknown_column(name, columns))
    };
    statement.order.iter().map(term).collect()
}

/// Returns the index of the column with this number in GROUP BY or ORDER BY.
fn numbered(number: &Value, columns: usize, offset: usize) -> Result<usize, SqlError> {
    let place = match number {
        Value::Int(number) => {
            usize::try_from(*number).ok().and_then(|number| number.checked_sub(1))
        }
        _ => None,
    };
    place.filter(|place| *place < columns).ok_or_else(|| {
        let found = number.to_string();
        let expected = "the number of a column, from 1";
        SqlError { offset, problem: SqlProblem::Unexpected { expected, found } }
    })
}

/// A branch, with the parts of its SELECT that apply to the whole result.
struct BoundSelect {
    branch: SelectBranch,
    columns: Vec<String>,
    nesting: Vec<JsonNesting>,
    enums: Vec<Option<EnumLabels>>,
    numbers: Vec<NumberType>,
    divides_unknown_types: bool,
    identity: u64,
    shows_key: bool,
    qualify: Option<TopK>,
    window_fns: Option<WindowOperator>,
    terms: Vec<TopKSortKey>,
}

fn bind_select(
    select: &Select,
    shapes: &[SourceShape<'_>],
    order: &[SortTerm],
    is_first: bool,
    dictionary: &mut Dictionary,
) -> Result<BoundSelect, SqlError> {
    let mut names = SelectNames::new(inputs(select, shapes)?, dictionary, select);
    names.learn(shapes);
    let joins = WrittenJoins::bind(select, &mut names)?;
    let (columns, items) = names.items(select, is_first)?;
    let items =
        items.iter().map(|item| names.marked(select, item)).collect::<Result<Vec<_>, _>>()?;
    let nesting = names.nestings(select, &items);
    let enums = items.iter().map(|item| names.enum_labels(item)).collect();
    let numbers = items.iter().map(|item| names.number_type(item)).collect();
    names.aliases = Some((columns.clone(), items.clone()));
    let filter = select.filter.as_ref().map(|filter| names.scalar(filter)).transpose()?;
    let mut keeps_decimal = Vec::new();
    if select.is_distinct || select.is_grouped() {
        let terms = if select.is_distinct { &items } else { &select.group };
        let mut key = |term: &Expr<Leaf>| {
            let term = match term {
                Expr::Literal(number) if !select.is_distinct => {
                    &items[numbered(number, items.len(), select.offset)?]
                }
                term => term,
            };
            keeps_decimal.push(names.number_type(term) == NumberType::Integer);
            names.group_key(term)
        };
        let keys = terms.iter().map(&mut key).collect::<Result<_, _>>()?;
        names.group = Some(names::one_hop(keys, select.offset)?);
    }
    let mut wide = WideRowPlan { exprs: Vec::new(), names };
    for item in &items {
        // The value of a window function comes later. Until then, the column has what it reads.
        let over = first_window_fn(item).and_then(|number| select.over(number));
        let read = over.map(|over| over.read().cloned().unwrap_or(Expr::Literal(Value::Null)));
        let item = wide.names.over_row(read.as_ref().unwrap_or(item))?;
        wide.exprs.push(item);
    }
    let having = select.having.as_ref().map(|having| wide.names.over_row(having)).transpose()?;
    let terms = wide.terms(order)?;
    let (qualify, qualified_from) = wide.qualify(select)?;
    let (window_fns, canonical_from) = match window_fns::bind(&mut wide, select, &items)? {
        Some((window_fns, partitions)) => (Some(window_fns), partitions),
        None => (None, qualified_from),
    };
    let WideRowPlan { exprs, names } = wide;
    let divides_unknown_types = names.divides_unknown_types;
    let identity = if window_fns.is_none() { names.identity(&exprs[..columns.len()]) } else { 0 };
    let shows_key =
        identity != 0 || window_fns.is_none() && names.has_keys(&exprs[..columns.len()]);
    // Views joined for subqueries are last in a key, and match each row at most once. So the keys
    // of the other sources identify a row.
    let own = select.sources().zip(shapes).filter(|(source, _)| !source.is_helper);
    let marks = select.joins.iter().filter(|join| join.is_right).count();
    let source_key = own.map(|(_, shape)| shape.key_width).sum::<usize>() + marks;
    let (plan, key_width) = match names.group {
        Some(keys) => {
            let width = keys.len();
            let mut group = GroupOperator::new(filter, keys, names.aggregates, having);
            group.keeps_decimal = keeps_decimal;
            (ResultPlan::Group(Box::new(group)), width)
        }
        None => match Unnest::of(&exprs) {
            Some(part) => {
                (ResultPlan::Unnest(part), source_key + usize::from(part == Unnest::Elements))
            }
            None => (ResultPlan::Each(filter), source_key),
        },
    };
    let items = ResultItems::new(exprs, canonical_from, 0);
    let mut branch = SelectBranch {
        reads: Vec::new(),
        places: Vec::new(),
        written_sources: select.sources().filter(|source| !source.is_helper).count(),
        joins: Vec::new(),
        plan,
        items,
        group_row: Vec::new(),
        prefix: Vec::new(),
        key_width,
        stage: 0,
    };
    joins.finish(&mut branch, shapes);
    Ok(BoundSelect {
        branch,
        columns,
        nesting,
        enums,
        numbers,
        divides_unknown_types,
        identity,
        shows_key,
        qualify,
        window_fns,
        terms,
    })
}

fn inputs<'a>(
    select: &Select,
    shapes: &[SourceShape<'a>],
) -> Result<Vec<SelectInput<'a>>, SqlError> {
    let mut inputs: Vec<SelectInput<'a>> = Vec::new();
    let mut start = 0;
    for (source, shape) in select.sources().zip(shapes) {
        let FromItem { qualifier, offset, is_helper, .. } = source;
        let name = qualifier.clone();
        let offset = *offset;
        if inputs.iter().any(|input| input.qualifier.eq_ignore_ascii_case(&name)) {
            return Err(SqlError { offset, problem: SqlProblem::SameQualifier { name } });
        }
        let columns = shape.columns;
        let is_helper = *is_helper;
        let merged = Vec::new();
        inputs.push(SelectInput {
            qualifier: name,
            columns,
            start,
            is_helper,
            merged,
            identity: shape.identity,
            enums: shape.enums,
            numbers: shape.numbers,
        });
        start += shape.columns.len();
    }
    Ok(inputs)
}

/// The expressions to compute for each row: the columns of the result, followed by those for
/// sorting and partitioning.
struct WideRowPlan<'a> {
    exprs: Vec<Expr<Operand>>,
    names: SelectNames<'a>,
}

impl WideRowPlan<'_> {
    fn terms(&mut self, order: &[SortTerm]) -> Result<Vec<TopKSortKey>, SqlError> {
        let mut terms = Vec::new();
        for term in order {
            let (expr, labels) = if let Expr::Literal(number) = &term.expr {
                // The first expressions are the columns of the result.
                let items = self.names.aliases.as_ref().map_or(&[][..], |(_, items)| items);
                let column = numbered(number, items.len(), term.offset)?;
                (self.exprs[column].clone(), self.names.enum_labels(&items[column]))
            } else {
                let expr = self.names.resolve_alias(&term.expr);
                (self.names.over_row(&expr)?, self.names.enum_labels(&expr))
            };
            self.sort_by(expr, labels, term, &mut terms);
        }
        Ok(terms)
    }

    /// Adds the sort keys for a term, whose expression is bound.
    fn sort_by(
        &mut self,
        expr: Expr<Operand>,
        labels: Option<EnumLabels>,
        term: &SortTerm,
        terms: &mut Vec<TopKSortKey>,
    ) {
        if term.nulls.is_some() {
            // `… IS NULL` is sorted by first: false comes before true.
            let column = self.column(Expr::IsNull(Box::new(expr.clone())));
            terms.push(TopKSortKey::new(column, term.is_downwards, None));
        }
        terms.push(TopKSortKey::new(self.column(expr), term.is_downwards, labels));
    }

    /// Returns the index of an expression. Adds the expression if it is new.
    fn column(&mut self, expr: Expr<Operand>) -> usize {
        let known = self.exprs.iter().position(|known| *known == expr);
        known.unwrap_or_else(|| {
            self.exprs.push(expr);
            self.exprs.len() - 1
        })
    }

    /// Returns the limit of QUALIFY, and the index of the first expression that defines partitions.
    fn qualify(&mut self, select: &Select) -> Result<(Option<TopK>, usize), SqlError> {
        let Some(qualify) = &select.qualify else { return Ok((None, self.exprs.len())) };
        let terms = self.terms(&qualify.order)?;
        let start = self.exprs.len();
        for expr in &qualify.partition {
            let expr = self.names.over_row(expr)?;
            self.exprs.push(expr);
        }
        let partition = (start..self.exprs.len()).collect();
        Ok((Some(TopK::new(partition, terms, Some(qualify.limit))), start))
    }
}
