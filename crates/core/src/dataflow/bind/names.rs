//! Resolves the names in a statement.

use alloc::borrow::Cow;
use alloc::string::{String, ToString as _};
use alloc::vec;
use alloc::vec::Vec;

use crate::Value;
use crate::dataflow::aggregate::AggregateStates;
use crate::dataflow::{Operand, TopKSortKey};
use crate::sql::{
    Aggregation, EnumLabels, Expr, Function, HIDDEN, JsonNesting, Leaf, MAX_COLUMNS, NumberType,
    OF_EACH, PathStep, QualifiedName, STATE_INDEX, Select, SelectItem, SqlError, SqlProblem,
    too_many_columns,
};
use crate::value::cell::Dictionary;

/// A source of the SELECT.
#[derive(Debug)]
pub(super) struct SelectInput<'a> {
    pub(super) qualifier: String,
    pub(super) columns: &'a [String],
    /// The number of columns of the sources before it.
    pub(super) start: usize,
    /// True if it was joined for a subquery.
    pub(super) is_helper: bool,
    /// The columns that USING merged with those of an earlier source.
    pub(super) merged: Vec<usize>,
    /// See [`super::SourceShape::identity`].
    pub(super) identity: u64,
    pub(super) enums: &'a [Option<EnumLabels>],
    pub(super) numbers: &'a [NumberType],
}

impl SelectInput<'_> {
    /// Returns true if a name without a qualifier can refer to this column.
    fn is_plain(&self, column: usize) -> bool {
        !self.is_helper && !self.merged.contains(&column)
    }
}

/// Resolves the names of a `SELECT`, and collects its aggregates.
pub(super) struct SelectNames<'a> {
    pub(super) inputs: Vec<SelectInput<'a>>,
    dictionary: &'a mut Dictionary,
    pub(super) select: &'a Select,
    /// The names and expressions of the result's columns, once names can refer to them.
    pub(super) aliases: Option<(Vec<String>, Vec<Expr<Leaf>>)>,
    /// The expressions to group by, if the SELECT has groups.
    pub(super) group: Option<Vec<Expr<Operand>>>,
    pub(super) aggregates: AggregateStates,
    /// The pairs of columns that USING merged in a RIGHT or FULL JOIN, in which the first may be missing.
    pub(super) stand_ins: Vec<[usize; 2]>,
    /// The extent to which each column of the sources is JSON.
    pub(super) nesting: Vec<JsonNesting>,
    /// The order of the first source.
    pub(super) order: Option<&'a [TopKSortKey]>,
    /// True once a division has operands whose types are unknown.
    pub(super) divides_unknown_types: bool,
}

impl<'a> SelectNames<'a> {
    pub(super) fn new(
        inputs: Vec<SelectInput<'a>>,
        dictionary: &'a mut Dictionary,
        select: &'a Select,
    ) -> Self {
        let aliases = None;
        let group = None;
        let aggregates = AggregateStates::default();
        Self {
            inputs,
            dictionary,
            select,
            aliases,
            group,
            aggregates,
            stand_ins: Vec::new(),
            nesting: Vec::new(),
            order: None,
            divides_unknown_types: false,
        }
    }

    /// Returns the names and expressions of the result's columns, with `*` expanded. `is_named` is
    /// false if another SELECT gives the names, so that these may repeat.
    pub(super) fn items(
        &self,
        select: &Select,
        is_named: bool,
    ) -> Result<(Vec<String>, Vec<Expr<Leaf>>), SqlError> {
        let mut columns: Vec<String> = Vec::new();
        let mut exprs = Vec::new();
        let mut add = |name: &String, expr, offset| {
            if columns.len() > MAX_COLUMNS {
                return Err(too_many_columns(offset));
            }
            let name = select.names.get(columns.len()).unwrap_or(name);
            if is_named && columns.contains(name) {
                let problem = SqlProblem::DuplicateColumn { name: name.clone() };
                return Err(SqlError { offset, problem });
            }
            columns.push(name.clone());
            exprs.push(expr);
            Ok(())
        };
        for item in &select.items {
            match item {
                SelectItem::Everything(of, offset) => {
                    let of = of.as_ref();
                    let is_meant = |input: &&SelectInput<'_>| match of {
                        Some(of) => input.qualifier.eq_ignore_ascii_case(of),
                        None => !input.is_helper,
                    };
                    if let Some(name) = of
                        && !self.inputs.iter().any(|input| is_meant(&input))
                    {
                        let own = self.inputs.iter().filter(|input| !input.is_helper);
                        let known: Vec<_> = own.map(|input| input.qualifier.clone()).collect();
                        let steps =
                            vec![PathStep::Field(name.clone()), PathStep::Field("*".into())];
                        let name = QualifiedName { steps, offset: *offset };
                        return Err(SqlError::unknown_column(&name, &known));
                    }
                    for input in self.inputs.iter().filter(is_meant) {
                        for (column, name) in input.columns.iter().enumerate() {
                            if of.is_none() && input.merged.contains(&column)
                                || (name == HIDDEN
                                    || name == STATE_INDEX
                                    || name.starts_with(OF_EACH))
                                    && !select.is_numbering()
                            {
                                continue;
                            }
                            let mut steps = vec![PathStep::Field(name.clone())];
                            let is_it = |[first, _]: &[usize; 2]| *first == input.start + column;
                            if of.is_some() || !self.stand_ins.iter().any(is_it) {
                                steps.insert(0, PathStep::Field(input.qualifier.clone()));
                            }
                            let leaf = Leaf::Name(QualifiedName { steps, offset: *offset });
                            add(name, Expr::Leaf(leaf), *offset)?;
                        }
                    }
                }
                SelectItem::Column { expr, name, offset } => add(name, expr.clone(), *offset)?,
            }
        }
        if columns.is_empty() {
            return Err(SqlError::unsupported("`*` without a column", select.offset));
        }
        if columns.len() < select.names.len() {
            let problem = SqlProblem::Names { expected: columns.len(), found: select.names.len() };
            return Err(SqlError { offset: select.offset, problem });
        }
        if shown(&columns) > MAX_COLUMNS {
            return Err(too_many_columns(select.offset));
        }
        Ok((columns, exprs))
    }

    /// Returns the expression of the result column that a term of ORDER BY names, or the term
    /// itself.
    pub(super) fn resolve_alias<'e>(&self, term: &'e Expr<Leaf>) -> Cow<'e, Expr<Leaf>> {
        match term {
            Expr::Leaf(Leaf::Name(name)) => match self.alias(name) {
                Some(expr) => Cow::Owned(expr.clone()),
                None => Cow::Borrowed(term),
            },
            _ => Cow::Borrowed(term),
        }
    }

    pub(super) fn alias(&self, name: &QualifiedName) -> Option<&Expr<Leaf>> {
        let (columns, exprs) = self.aliases.as_ref()?;
        let [PathStep::Field(field)] = name.steps.as_slice() else { return None };
        Some(&exprs[find(columns, field)?])
    }

    /// Returns the index of a column among those of all sources.
    pub(super) fn column(&self, name: &QualifiedName) -> Result<usize, SqlError> {
        if name.over().is_some() {
            let construct = "a window function here; name it in a SELECT in FROM";
            return Err(SqlError::unsupported(construct, name.offset));
        }
        if let [PathStep::Field(view), only] = name.steps.as_slice()
            && *only == PathStep::ONLY
            && let Some(input) = self.inputs.iter().find(|input| input.qualifier == *view)
        {
            let [_] = input.columns else {
                let construct = "a SELECT of several columns; name the one that is meant";
                return Err(SqlError::unsupported(construct, name.offset));
            };
            return Ok(input.start);
        }
        let (view, field) = match name.steps.as_slice() {
            [PathStep::Field(field)] => (None, Some(field)),
            [PathStep::Field(view), PathStep::Field(field)] => (Some(view), Some(field)),
            _ => (None, None),
        };
        let is_meant = |input: &&SelectInput<'_>| {
            view.is_none_or(|view| input.qualifier.eq_ignore_ascii_case(view))
        };
        let mut found = self.inputs.iter().filter(is_meant).filter_map(|input| {
            let column = find(input.columns, field?)?;
            let is_meant = view.is_some() || input.is_plain(column);
            is_meant.then_some(input.start + column)
        });
        match (found.next(), found.next()) {
            (Some(column), None) => Ok(column),
            (Some(_), Some(_)) => {
                let problem = SqlProblem::Ambiguous { name: name.to_string() };
                Err(SqlError { offset: name.offset, problem })
            }
            (None, _) => {
                let own = self.inputs.iter().filter(|input| !input.is_helper);
                let known = own.flat_map(|input| &input.columns[..shown(input.columns)]);
                let known: Vec<String> =
                    known.filter(|name| !name.starts_with(OF_EACH)).cloned().collect();
                if let (Some(view), Some(field)) = (view, field)
                    && !self.inputs.iter().any(|input| is_meant(&input))
                    && find(&known, view).is_none()
                    && find(&known, field).is_some()
                {
                    let expected = "the name or alias of a view in FROM";
                    let found = alloc::format!("`{view}`");
                    let problem = SqlProblem::Unexpected { expected, found };
                    return Err(SqlError { offset: name.offset, problem });
                }
                Err(SqlError::unknown_column(name, &known))
            }
        }
    }

    /// Returns the names of the columns that an earlier source has too.
    pub(super) fn shared(&self, input: &SelectInput<'_>) -> Vec<QualifiedName> {
        let is_shared = |name: &&String| {
            self.inputs
                .iter()
                .any(|other| find(other.columns, name).is_some_and(|column| other.is_plain(column)))
        };
        let shared = input.columns.iter().filter(|name| *name != STATE_INDEX).filter(is_shared);
        shared.map(|name| QualifiedName::of(vec![name.clone()], self.select.offset)).collect()
    }

    /// Returns the value of a column that is named without its view.
    pub(super) fn merged(&self, column: usize) -> Expr<Operand> {
        let read = |column| Expr::Leaf(Operand::Column(column));
        let mut all = vec![read(column)];
        for [_, other] in self.stand_ins.iter().filter(|[first, _]| *first == column) {
            all.push(read(*other));
        }
        if all.len() == 1 { read(column) } else { Expr::Call(Function::Coalesce, all) }
    }

    fn constant(&mut self, value: &Value) -> Expr<Operand> {
        Expr::Leaf(Operand::Constant(self.dictionary.cell(value)))
    }

    /// Binds a name to a column of the sources. If there is none, binds the expression of the
    /// result column with this name.
    fn resolve(
        &mut self,
        name: &QualifiedName,
        bind: fn(&mut Self, &Expr<Leaf>) -> Result<Expr<Operand>, SqlError>,
    ) -> Result<Expr<Operand>, SqlError> {
        let error = match self.column(name) {
            Ok(column) if name.steps.len() == 1 => return Ok(self.merged(column)),
            Ok(column) => return Ok(Expr::Leaf(Operand::Column(column))),
            Err(error) => error,
        };
        let Some(expr) = self.alias(name).cloned() else { return Err(error) };
        // Aliases are disabled inside an aliased expression, because they could refer to each other
        // in a cycle.
        let aliases = self.aliases.take();
        let bound = bind(self, &expr);
        self.aliases = aliases;
        if let (
            Err(SqlError { offset, problem: SqlProblem::UnknownColumn { name, .. } }),
            Some((columns, exprs)),
        ) = (&bound, &self.aliases)
            && find(columns, name)
                .is_some_and(|other| !matches!(exprs[other], Expr::Leaf(Leaf::Name(_))))
        {
            let construct =
                "a column of the result through another one; name it in a SELECT in FROM";
            return Err(SqlError::unsupported(construct, *offset));
        }
        bound
    }

    /// Binds an expression over a row of the sources.
    pub(super) fn scalar(&mut self, expr: &Expr<Leaf>) -> Result<Expr<Operand>, SqlError> {
        self.typed(expr)?.try_map(&mut |node| match node {
            Expr::Literal(value) => Ok(Some(self.constant(value))),
            Expr::Leaf(Leaf::Name(name)) => self.resolve(name, Self::scalar).map(Some),
            Expr::Leaf(Leaf::Aggregate(_, _, offset)) => {
                Err(SqlError::unsupported("an aggregate here", *offset))
            }
            Expr::Call(Function::Hop { .. }, _) => {
                Err(SqlError::unsupported("hop outside of GROUP BY", self.place(node)))
            }
            _ => self.json(node, false),
        })
    }

    /// Binds a term of GROUP BY, which may be the windows of `hop`.
    pub(super) fn group_key(&mut self, expr: &Expr<Leaf>) -> Result<Expr<Operand>, SqlError> {
        match expr {
            Expr::Call(hop @ Function::Hop { .. }, arguments) => {
                let arguments = arguments.iter().map(|argument| self.scalar(argument));
                Ok(Expr::Call(*hop, arguments.collect::<Result<_, _>>()?))
            }
            Expr::Leaf(Leaf::Name(name)) => self.resolve(name, Self::group_key),
            _ => self.scalar(expr),
        }
    }

    /// Returns the position of the first name or aggregate in an expression.
    fn place(&self, expr: &Expr<Leaf>) -> usize {
        expr.offset().unwrap_or(self.select.offset)
    }

    /// Binds an expression over the rows that form the result: groups, or rows of the sources.
    pub(super) fn over_row(&mut self, expr: &Expr<Leaf>) -> Result<Expr<Operand>, SqlError> {
        if self.group.is_some() { self.grouped(expr) } else { self.scalar(expr) }
    }

    /// Binds an expression over the keys of a group followed by its aggregates.
    fn grouped(&mut self, expr: &Expr<Leaf>) -> Result<Expr<Operand>, SqlError> {
        self.typed(expr)?.try_map(&mut |node| {
            if let Expr::Leaf(Leaf::Aggregate(aggregate, argument, _)) = node {
                return self.aggregate(*aggregate, argument.as_deref()).map(Some);
            }
            // A node with an aggregate inside is not a key, but its parts may be.
            let key =
                if matches!(node, Expr::Literal(_)) { None } else { self.group_key(node).ok() };
            let keys = self.group.as_deref().unwrap_or_default();
            if let Some(index) = keys.iter().position(|known| Some(known) == key.as_ref()) {
                return Ok(Some(Expr::Leaf(Operand::Column(index))));
            }
            match node {
                Expr::Literal(value) => Ok(Some(self.constant(value))),
                Expr::Leaf(Leaf::Name(name)) => {
                    if name.is_of_subquery() {
                        let construct = "a SELECT about single rows beside groups; write the groups \
                                         in a SELECT in FROM";
                        return Err(SqlError::unsupported(construct, name.offset));
                    }
                    if let Ok(column) = self.column(name) {
                        if self.is_fixed_by_group(column) {
                            // All rows of the group have the same value.
                            return self.aggregate(Aggregation::Min, Some(node)).map(Some);
                        }
                        let problem = SqlProblem::NotGrouped { name: name.to_string() };
                        return Err(SqlError { offset: name.offset, problem });
                    }
                    self.resolve(name, Self::grouped).map(Some)
                }
                Expr::Call(Function::Hop { .. }, _) => {
                    Err(SqlError::unsupported("hop outside of GROUP BY", self.place(node)))
                }
                _ => self.json(node, true),
            }
        })
    }

    fn aggregate(
        &mut self,
        mut aggregate: Aggregation,
        argument: Option<&Expr<Leaf>>,
    ) -> Result<Expr<Operand>, SqlError> {
        let labels = argument.and_then(|entry| self.listed_labels(entry));
        let mut argument = argument.map(|argument| self.scalar(argument)).transpose()?;
        if let (Aggregation::List(list), Some(entry)) = (&mut aggregate, &mut argument) {
            self.sort_by_default(list, entry, labels)?;
        }
        let keys = self.group.as_ref().map_or(0, Vec::len);
        Ok(Expr::Leaf(Operand::Column(keys + self.aggregates.add_measure(aggregate, argument))))
    }
}

/// Returns the number of columns, without the hidden one at their end.
pub(super) fn shown(columns: &[String]) -> usize {
    columns.len() - usize::from(columns.last().is_some_and(|last| last == HIDDEN))
}

/// Returns the index of the column with this name. An exact match comes before one that ignores
/// case.
pub(super) fn find(columns: &[String], name: &str) -> Option<usize> {
    let exact = columns.iter().position(|column| column == name);
    exact.or_else(|| columns.iter().position(|column| column.eq_ignore_ascii_case(name)))
}

/// Returns the keys, or an error if more than one of them is a `hop`.
pub(super) fn one_hop(
    keys: Vec<Expr<Operand>>,
    offset: usize,
) -> Result<Vec<Expr<Operand>>, SqlError> {
    let is_hop = |key: &&Expr<Operand>| matches!(key, Expr::Call(Function::Hop { .. }, _));
    if keys.iter().filter(is_hop).count() > 1 {
        return Err(SqlError::unsupported("a second hop in GROUP BY", offset));
    }
    Ok(keys)
}
