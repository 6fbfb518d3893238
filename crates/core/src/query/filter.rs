//! Splits the condition of a query into parts that an index can answer.

use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use memchr::memchr2_iter;

use super::Selection;
use super::interval::{IntervalSet, OpenKinds};
use super::run::ReadSource;
use super::selection::is_excluded;
use super::sql_code::{CONDITIONS, ConditionCode};
use super::text_search::TextSearch;
use crate::collections::sort;
use crate::dataflow::{Operand, RowScope};
use crate::encoding::json::Json;
use crate::sql::{
    EnumLabels, EvaluateError, Expr, Function, Leaf, NumberType, Operator, PathStep, QualifiedName,
    SqlError, quoted_values,
};
use crate::stale::StaleSearch;
use crate::value::cell::{Cell, Dictionary};
pub(super) use crate::value::collation::has_only_ascii_cases;
use crate::{Row, SqlProblem, Value, sql};

/// The parts of a condition, which must all hold.
#[derive(Debug, Clone, Default)]
pub(super) struct QueryFilter {
    pub(super) parts: Vec<FilterPart>,
}

#[derive(Debug, Clone)]
pub(super) struct FilterPart {
    test: RowTest,
    /// The values that it allows, if it is about a single column.
    on: Option<ColumnFilter>,
}

#[derive(Debug, Clone)]
enum RowTest {
    /// A condition, with its searches if it is nothing but searches for a text, joined by `OR`.
    Sql(Expr<Operand>, Option<Vec<TextSearch>>, &'static ConditionCode),
    /// A column has one of these cells, given by their bits in ascending order.
    Among(usize, Vec<u64>),
    /// The row is none of these.
    Except(Arc<[Row]>),
    /// A cell contains this text, which is in lower case.
    Contains(String),
}

/// The values of one column that a condition allows.
#[derive(Debug, Clone)]
struct ColumnFilter {
    column: usize,
    /// The intervals that contain the allowed values.
    intervals: IntervalSet,
    /// True if the condition holds for all values in the intervals. Otherwise each row must be
    /// checked.
    is_exact: bool,
    /// The kinds of values in the intervals that must be checked even so.
    open: OpenKinds,
}

impl ColumnFilter {
    const fn new(column: usize, intervals: IntervalSet, is_exact: bool) -> Self {
        Self { column, intervals, is_exact, open: OpenKinds::NONE }
    }
}

impl QueryFilter {
    /// Compiles the conditions of a selection over the columns of its view.
    pub(super) fn new(
        selection: &Selection,
        source: &ReadSource<'_>,
        dictionary: &mut Dictionary,
    ) -> Result<Self, SqlError> {
        let columns = &*source.table.columns;
        let mut filter = Self::default();
        if let Some((name, values)) = &selection.within {
            let column = columns.iter().position(|column| column == name).ok_or_else(|| {
                let name = name.clone();
                let known = columns.join(", ");
                SqlError { offset: 0, problem: SqlProblem::UnknownColumn { name, known } }
            })?;
            filter.add_among(column, values, dictionary);
        }
        if !selection.excluded.is_empty() {
            let test = RowTest::Except(Arc::clone(&selection.excluded));
            filter.parts.push(FilterPart { test, on: None });
        }
        if let Some(text) = selection.read.filter.as_ref().filter(|_| !selection.has_subquery()) {
            (selection.code.conditions()?.compile)(&mut filter, text, source, dictionary)?;
        }
        let contains =
            |text: &String| FilterPart { test: RowTest::Contains(text.clone()), on: None };
        filter.parts.extend(selection.texts.iter().map(contains));
        Ok(filter)
    }

    fn add_among(&mut self, column: usize, values: &[Value], dictionary: &mut Dictionary) {
        let cells: Vec<Cell> = values.iter().map(|it| dictionary.cell(&it.canonical())).collect();
        let on = ColumnFilter::new(column, IntervalSet::points(&cells, dictionary), true);
        let mut bits: Vec<u64> = cells.into_iter().map(Cell::bits).collect();
        sort::sort(&mut bits, Ord::cmp);
        self.parts.push(FilterPart { test: RowTest::Among(column, bits), on: Some(on) });
    }

    pub(super) fn add_condition(
        &mut self,
        text: &str,
        source: &ReadSource<'_>,
        dictionary: &mut Dictionary,
    ) -> Result<(), SqlError> {
        let view = source.name;
        let columns = &*source.table.columns;
        let labels = |name: &QualifiedName| {
            EnumLabels::of_column(source.enums, column(name, view, columns).ok()?)
        };
        let mut parsed = sql::parse_expr(text)?.in_enum_order(&labels)?;
        parsed.mark_integer_divisions(&|name| {
            let found = column(name, view, columns);
            found.map_or_default(|it| NumberType::of_column(source.numbers, it))
        });
        let bound = parsed.try_map(&mut |node| match node {
            Expr::Literal(value) => Ok(Some(Expr::Leaf(Operand::Constant(dictionary.cell(value))))),
            Expr::Leaf(Leaf::Name(name)) => {
                column(name, view, columns).map(|column| Some(Expr::Leaf(Operand::Column(column))))
            }
            Expr::Leaf(Leaf::Aggregate(_, _, offset)) => {
                Err(SqlError::unsupported("an aggregate here", *offset))
            }
            Expr::Call(Function::Hop { .. }, _) => {
                Err(SqlError::unsupported("hop outside of GROUP BY", 0))
            }
            _ => Ok(None),
        })?;
        split(bound, dictionary, &mut self.parts);
        Ok(())
    }

    /// Returns the values of a column that all parts about it allow. Returns `None` if there is no
    /// such part.
    pub(super) fn of_column(&self, column: usize, dictionary: &Dictionary) -> Option<IntervalSet> {
        let on = self.parts.iter().filter_map(|part| part.on.as_ref());
        let all = on.filter(|on| on.column == column).map(|on| on.intervals.clone());
        all.reduce(|a, b| a.and(&b, dictionary))
    }

    /// Returns the numbers of the parts that an index on these columns answers completely.
    pub(super) fn numbers(&self, columns: &[usize]) -> impl Iterator<Item = usize> {
        let is_on = |on: &ColumnFilter| on.is_exact && columns.contains(&on.column);
        let parts = self.parts.iter().enumerate();
        parts.filter(move |(_, part)| part.on.as_ref().is_some_and(is_on)).map(|(number, _)| number)
    }

    /// Returns true if a row meets all parts, of which an index has served some.
    pub(super) fn passes(
        &self,
        row: &[Cell],
        served: &[usize],
        dictionary: &mut Dictionary,
    ) -> Result<bool, EvaluateError> {
        let mut scope = RowScope { row, dictionary };
        for (number, part) in self.parts.iter().enumerate() {
            let is_open = |on: &ColumnFilter| on.open.has(row[on.column]);
            let is_checked = !served.contains(&number) || part.on.as_ref().is_some_and(is_open);
            if is_checked && !part.test.holds(&mut scope)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns false if no row with these known values meets all parts.
    pub(super) fn may_pass(&self, row: &[Option<Value>], search: &mut StaleSearch<'_>) -> bool {
        self.parts.iter().all(|part| match &part.test {
            RowTest::Sql(expr, _, code) => (code.may_hold)(expr, row, search),
            RowTest::Among(column, bits) => row[*column].as_ref().is_none_or(|value| {
                let cell = search.dictionary.find(&value.canonical());
                cell.is_some_and(|cell| bits.binary_search(&cell.bits()).is_ok())
            }),
            RowTest::Except(_) => true,
            RowTest::Contains(lower) => {
                row.iter().any(|value| value.as_ref().is_none_or(|value| value.contains(lower)))
            }
        })
    }
}

impl RowTest {
    fn holds(&self, scope: &mut RowScope<'_>) -> Result<bool, EvaluateError> {
        if let Self::Sql(_, Some(searches), _) = self
            && let Some(is_found) = TextSearch::any(searches, scope)
        {
            return Ok(is_found);
        }
        Ok(match self {
            Self::Sql(expr, _, code) => {
                // The texts that a condition computes would otherwise add up over all rows.
                let mark = scope.dictionary.mark();
                let computed = scope.dictionary.computed();
                let holds = (code.holds)(expr, scope);
                if computed != scope.dictionary.computed() {
                    scope.dictionary.forget_since(mark);
                }
                holds?
            }
            Self::Among(column, bits) => {
                bits.binary_search(&scope.dictionary.canonical(scope.row[*column]).bits()).is_ok()
            }
            Self::Except(rows) => !is_excluded(rows, scope.row, scope.dictionary),
            Self::Contains(lower) => scope.row.iter().any(|cell| match cell.text_code() {
                Some(code) => contains_in_any_case(scope.dictionary.text_at(code), lower),
                None => scope.dictionary.value(*cell).contains(lower),
            }),
        })
    }
}

impl Value {
    /// Returns true if the value, as it is displayed, contains a text in any case. That text must be in
    /// lower case. NULL is displayed as `–`.
    pub fn contains(&self, lower: &str) -> bool {
        match self {
            Self::Null => contains_in_any_case("–", lower),
            Self::Text(text) => contains_in_any_case(text, lower),
            other => contains_in_any_case(&other.to_string(), lower),
        }
    }
}

/// Returns true if a text contains another one in any case. The other one must be in lower case.
/// In JSON, an escape also counts as the character for which it stands.
pub fn contains_in_any_case(text: &str, lower: &str) -> bool {
    contains_as_written(text, lower)
        || text.contains('\\')
            && Json::parse(text).is_ok_and(|json| contains_as_written(&json.unescaped(), lower))
}

pub(super) fn contains_as_written(text: &str, lower: &str) -> bool {
    let Some(&first) = lower.as_bytes().first() else { return true };
    if !lower.is_ascii() {
        return text.to_lowercase().contains(lower);
    }
    let bytes = text.as_bytes();
    let wanted = lower.as_bytes();
    memchr2_iter(first, first.to_ascii_uppercase(), bytes).any(|at| {
        bytes.get(at..at + wanted.len()).is_some_and(|found| found.eq_ignore_ascii_case(wanted))
    })
}

/// Returns the index of the column with this name. An exact match comes before one that ignores
/// case.
pub(super) fn column(
    name: &QualifiedName,
    view: &str,
    columns: &[String],
) -> Result<usize, SqlError> {
    let field = match name.steps.as_slice() {
        [PathStep::Field(field)] => Some(field),
        [PathStep::Field(of), PathStep::Field(field)] if of.eq_ignore_ascii_case(view) => {
            Some(field)
        }
        _ => None,
    };
    let exact = |field: &&String| columns.iter().position(|column| column == *field);
    let any_case =
        |field: &String| columns.iter().position(|column| column.eq_ignore_ascii_case(field));
    field
        .and_then(|field| exact(&field).or_else(|| any_case(field)))
        .ok_or_else(|| SqlError::unknown_column(name, columns))
}

fn split(expr: Expr<Operand>, dictionary: &mut Dictionary, parts: &mut Vec<FilterPart>) {
    match expr {
        Expr::Binary(Operator::And, a, b) => {
            split(*a, dictionary, parts);
            split(*b, dictionary, parts);
        }
        expr => {
            let on = served(&expr, dictionary);
            let searches = TextSearch::all_of(&expr, dictionary);
            parts.push(FilterPart { test: RowTest::Sql(expr, searches, &CONDITIONS), on });
        }
    }
}

/// Returns the values that a condition allows, if it is about a single column.
fn served(expr: &Expr<Operand>, dictionary: &mut Dictionary) -> Option<ColumnFilter> {
    match expr {
        Expr::Binary(operator @ (Operator::And | Operator::Or), a, b) => {
            let a = served(a, dictionary)?;
            let b = served(b, dictionary)?;
            let intervals = match operator {
                Operator::And => a.intervals.and(&b.intervals, dictionary),
                _ => a.intervals.or(b.intervals, dictionary),
            };
            (a.column == b.column).then_some(ColumnFilter {
                column: a.column,
                intervals,
                is_exact: a.is_exact && b.is_exact,
                open: a.open.or(b.open),
            })
        }
        Expr::Call(Function::Like, arguments) => like(arguments, |_| true, dictionary),
        Expr::Call(Function::LikeInAnyCase, arguments) => {
            like(arguments, has_only_ascii_cases, dictionary)
        }
        Expr::Binary(Operator::Equal, a, b) if matches!(**a, Expr::Call(..)) => {
            prefix(a, b, dictionary)
        }
        // A part of a text is a text, so the constant stands for nothing else.
        Expr::Call(Function::EqualsQuoted, arguments)
            if let [call @ Expr::Call(..), text] = &**arguments =>
        {
            prefix(call, text, dictionary)
        }
        _ => compared(expr, dictionary),
    }
}

fn compared(expr: &Expr<Operand>, dictionary: &mut Dictionary) -> Option<ColumnFilter> {
    match expr {
        Expr::Binary(operator, a, b) => {
            let (column, operator, other) = match (column_of(a), column_of(b)) {
                (Some(column), None) => (column, *operator, b),
                (None, Some(column)) => (column, operator.mirrored()?, a),
                _ => return None,
            };
            let constant = constant(other, dictionary)?;
            let intervals = IntervalSet::compared(operator, constant, dictionary)?;
            let open = OpenKinds::of(operator, constant, dictionary);
            Some(ColumnFilter { column, intervals, is_exact: true, open })
        }
        Expr::In(first, rest) => one_of(first, rest, false, dictionary),
        Expr::Call(Function::EqualsQuoted, arguments) => {
            one_of(arguments.first()?, &arguments[1..], true, dictionary)
        }
        Expr::IsNull(inner) => {
            Some(ColumnFilter::new(column_of(inner)?, IntervalSet::null(true), true))
        }
        Expr::Not(inner) => match &**inner {
            Expr::IsNull(inner) => {
                Some(ColumnFilter::new(column_of(inner)?, IntervalSet::null(false), true))
            }
            _ => None,
        },
        _ => None,
    }
}

/// Handles a column that equals one of some constants, or one of their [`quoted_values`].
fn one_of(
    column: &Expr<Operand>,
    constants: &[Expr<Operand>],
    are_quoted: bool,
    dictionary: &mut Dictionary,
) -> Option<ColumnFilter> {
    let column = column_of(column)?;
    let mut any = IntervalSet(Vec::new());
    for expr in constants {
        let constant = constant(expr, dictionary)?;
        any = any.or(IntervalSet::compared(Operator::Equal, constant, dictionary)?, dictionary);
        if are_quoted && let Value::Text(text) = dictionary.value(constant) {
            let cells: Vec<Cell> = quoted_values(&text).map(|it| dictionary.cell(&it)).collect();
            any = any.or(IntervalSet::points(&cells, dictionary), dictionary);
        }
    }
    Some(ColumnFilter::new(column, any, true))
}

fn column_of(expr: &Expr<Operand>) -> Option<usize> {
    match expr {
        Expr::Leaf(Operand::Column(column)) => Some(*column),
        _ => None,
    }
}

/// Handles `substr(column, 1, n) = text` and `left(column, n) = text`, where the text has n
/// characters.
fn prefix(
    call: &Expr<Operand>,
    text: &Expr<Operand>,
    dictionary: &mut Dictionary,
) -> Option<ColumnFilter> {
    let Expr::Call(function, arguments) = call else { return None };
    let (column, count) = match (function, arguments.as_slice()) {
        (Function::Left, [column, count]) => (column, count),
        (Function::Substr, [column, first, count])
            if constant(first, dictionary)?.small_integer() == Some(1) =>
        {
            (column, count)
        }
        _ => return None,
    };
    let column = column_of(column)?;
    let count = constant(count, dictionary)?;
    let text = constant(text, dictionary)?;
    let Value::Text(text) = dictionary.value(text) else { return None };
    let is_prefix = count.small_integer() == i64::try_from(text.chars().count()).ok();
    // The interval of a date prefix can contain other texts.
    let is_exact = !begins_number(&text) && !text.starts_with(|c: char| c.is_ascii_digit());
    let intervals = IntervalSet::prefixed(&text, dictionary);
    let intervals = with_numbers(intervals, begins_number(&text), dictionary);
    is_prefix.then_some(ColumnFilter::new(column, intervals, is_exact))
}

/// Returns true if the text of a number or boolean may begin with this prefix.
fn begins_number(text: &str) -> bool {
    let digits = text.strip_prefix('-').unwrap_or(text);
    let is_word = |word: &str| word.starts_with(&text.to_ascii_lowercase());
    digits.chars().all(|c| c.is_ascii_digit() || c == '.') || is_word("true") || is_word("false")
}

/// Adds all values that are not texts, if `include` is true.
fn with_numbers(intervals: IntervalSet, include: bool, dictionary: &mut Dictionary) -> IntervalSet {
    let first = dictionary.text("");
    match IntervalSet::compared(Operator::Less, first, dictionary).filter(|_| include) {
        Some(numbers) => intervals.or(numbers, dictionary),
        None => intervals,
    }
}

/// Handles `column LIKE pattern`. The text before the first wildcard is a prefix in any combination
/// of upper and lower case, as far as `is_known` accepts its letters.
fn like(
    arguments: &[Expr<Operand>],
    is_known: fn(char) -> bool,
    dictionary: &mut Dictionary,
) -> Option<ColumnFilter> {
    const MAX_PREFIXES: usize = 64;
    let [column, pattern] = arguments else { return None };
    let column = column_of(column)?;
    let pattern = constant(pattern, dictionary)?;
    let Value::Text(pattern) = dictionary.value(pattern) else { return None };
    let mut prefixes = alloc::vec![String::new()];
    for letter in pattern
        .chars()
        .take_while(|letter| !matches!(letter, '%' | '_' | '\\') && is_known(*letter))
    {
        let lower = letter.to_ascii_lowercase();
        let upper = letter.to_ascii_uppercase();
        let cases = if lower == upper { &[lower][..] } else { &[lower, upper] };
        if prefixes.len() * cases.len() > MAX_PREFIXES {
            break;
        }
        let with = |prefix: &String, letter: char| alloc::format!("{prefix}{letter}");
        let all = prefixes.iter().flat_map(|prefix| cases.iter().map(|case| with(prefix, *case)));
        prefixes = all.collect();
    }
    if prefixes.iter().any(String::is_empty) {
        return None;
    }
    let mut any = IntervalSet(Vec::new());
    for prefix in &prefixes {
        let with = IntervalSet::prefixed(prefix, dictionary);
        any = any.or(with, dictionary);
    }
    let any = with_numbers(any, prefixes.iter().any(|prefix| begins_number(prefix)), dictionary);
    Some(ColumnFilter::new(column, any, false))
}

/// Returns the value of an expression that reads no column.
fn constant(expr: &Expr<Operand>, dictionary: &mut Dictionary) -> Option<Cell> {
    let mut reads_row = false;
    expr.for_each_leaf(&mut |leaf| reads_row |= matches!(leaf, Operand::Column(_)));
    if reads_row {
        return None;
    }
    expr.evaluate(&mut RowScope { row: &[], dictionary }).ok()
}
